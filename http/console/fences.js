/* The Fences page, which lists and edits subtree ACLs (fences) and shows the
 * requests that each has denied. A trial is a subtree ACL in dry-run mode. */
import { aclEditor, idOf } from "./access.js";
import { api, at, isForbidden, linkTo, linkToSessions, Refusal } from "./api.js";
import { ask, attempt, field, messageOf, say, valueOf } from "./dialogs.js";
import { button, fill, h, icon, titled } from "./dom.js";
import { logInHint } from "./login.js";
import { ago, count, counted, visible } from "./text.js";

/** @typedef {import("./api.js").Permission} Permission */
/**
 * @typedef {object} Fence
 * @property {string} path
 * @property {boolean} trial
 * @property {boolean} closed
 * @property {Permission[]} acl
 * @property {number} time
 * @property {number} refused
 * @property {{client: string, requests: number}[]} clients
 */
/** @typedef {{missing: number, servers: {server: string, problem: string | null}[], fences: Fence[]}} Report */

const TITLES = ["Subtree", "Kind", "Lets pass", "Refused requests", ""];
const NO_PERMISSION = "You have no permission: only the superuser sees and changes "
    + "fences. The file operator.auth in a server’s data directory has its login: "
    + "digest:USER:PASSWORD.";

/**
 * Returns a badge for each subtree ACL that covers a path. The list is empty
 * unless the user is a superuser.
 * @param {string} path
 * @returns {Promise<HTMLElement[]>}
 */
export async function fenceBadges(path) {
    /** @type {Report | null} */
    const report = api.superuser
        ? await api.json(at("fences", path)).catch(() => null) : null;

    return (report?.fences ?? []).filter((fence) => fence.path === "/" ||
        `${path}/`.startsWith(`${fence.path}/`)).map((fence) =>
        h("a", { class: "badge", href: "#fences" }, icon("fence"),
            `${fence.trial ? "trial" : "fence"} at ${visible(fence.path)}`));
}

/**
 * Renders the number of requests that a subtree ACL has denied, by client.
 * @param {Fence} fence
 */
function refused({ refused: all, clients, trial }) {
    const others = clients.reduce((rest, { requests }) => rest - requests, all);

    return all === 0 ? h("span", { class: "quiet" }, "none") : [
        h("div", {}, h("b", {}, count(all)), trial && " would have been"),
        ...clients.map(({ client, requests }) => h("div", {}, `${count(requests)} from `,
            h("a", { href: linkToSessions(client.replace(/^ip:/u, "")) },
                visible(client)))),
        others > 0 && h("div", {}, `${count(others)} from others`),
    ];
}

/**
 * Sets a subtree ACL, and warns if its znode does not exist, because a
 * misspelled path would leave the intended subtree unprotected.
 * @param {string} path
 * @param {import("./api.js").Options} options
 */
async function change(path, options) {
    await api.call(at("fences", path), options);
    await api.call(at("acl", path)).catch((error) => {
        if (error instanceof Refusal && error.name === "NO_NODE") {
            say(`There is no node “${visible(path)}” yet. Is the path right?`, "error");
        }
    });
}

export class Fences {
    constructor() {
        this.body = h("div");
        this.element = h("section", { class: "page", "aria-label": "Fences" },
            h("h1", {}, "Fences"),
            h("p", { class: "hint" }, "A fence is one ACL for a subtree: a request "
                + "there needs its permission, and that of the node’s own ACL. A "
                + "trial refuses nobody, but counts whom it would refuse."),
            this.body);
    }

    async show() {
        try {
            this.draw(await api.json("/fences", { query: { refused: true } }));
        } catch (error) {
            fill(this.body, isForbidden(error)
                ? logInHint(NO_PERMISSION)
                : h("p", { class: "empty" }, messageOf(error)));
        }
    }

    hide() { }

    /** @param {Report} report */
    draw({ fences, servers, missing }) {
        fill(this.body,
            !api.superuser ? logInHint(NO_PERMISSION) : h("div", { class: "bar" },
                button("plus", "New fence…", () => this.edit(null),
                    { class: "primary" }),
                button("refresh", "Count again", () => this.show())),
            servers.filter(({ problem }) => problem !== null).map((one) =>
                h("p", { class: "notice" },
                    `Not counted: ${visible(one.server)}: ${one.problem}.`)),
            missing > 0 && h("p", { class: "notice" }, `Not counted: ${counted(missing,
                "server")}, as it is not known where clients reach them.`),
            fences.length === 0 ? h("p", { class: "empty" }, "There are no fences.")
                : h("div", { class: "wide" }, h("table", { class: "fences" },
                    h("thead", {}, h("tr", {}, TITLES.map((title) =>
                        h("th", {}, title)))),
                    h("tbody", {}, fences.map((fence) => this.row(fence))))));
    }

    /** @param {Fence} fence */
    row(fence) {
        return titled(TITLES, h("tr", {},
            h("th", { scope: "row" }, h("a", { class: "path",
                href: linkTo(fence.path) }, visible(fence.path))),
            h("td", {}, h("div", {}, h("b", {}, fence.trial ? "trial" : "fence"),
                h("div", { class: "quiet" }, `set ${ago(fence.time)}`))),
            h("td", {}, fence.closed ? h("span", { class: "error" },
                "Only the superuser, as a newer release has made it: set it again.")
                : h("div", {}, fence.acl.map((entry) => h("div", { class: "mono" },
                    visible(`${entry.scheme}:${idOf(entry)}:${entry.perms}`))))),
            h("td", {}, h("div", {}, refused(fence))),
            h("td", {}, h("div", { class: "bar" },
                fence.trial && button(null, "Enforce…", () => this.enforce(fence)),
                button(null, "Change…", () => this.edit(fence)),
                button(null, "Remove…", () => this.remove(fence),
                    { class: "danger" })))));
    }

    /**
     * Waits for a dialog, and then reports success and reloads the list.
     * @param {Promise<unknown>} asked resolves to null if cancelled
     * @param {string} done the success message
     */
    async after(asked, done) {
        if (await asked !== null) {
            say(done);
            await attempt(() => this.show());
        }
    }

    /**
     * Shows the dialog that edits a subtree ACL, or creates one if fence is
     * null.
     * @param {Fence | null} fence
     */
    edit(fence) {
        const acl = fence?.acl.map((entry) => ({ ...entry })) ??
            [{ scheme: "digest", id: "", perms: "cdrwa" }];

        return this.after(ask(fence === null ? "New fence"
            : `Change the ${fence.trial ? "trial" : "fence"}`, [
            field("Subtree", "path", { required: true, value: fence?.path,
                readonly: fence !== null, placeholder: "/shop",
                pattern: "/|/.*[^\\/]", title: "a whole path, as /shop" }),
            h("div", { class: "access" }, aclEditor(acl)),
            h("p", { class: "hint" }, "“digest” is a user as NAME:PASSWORD, “sasl” "
                + "and “x509” who a login or a certificate names, “ip” an address "
                + "or network, “world” with “anyone” everybody."),
            h("label", { class: "check" }, h("input", { type: "checkbox",
                name: "trial", checked: fence?.trial ?? true }),
            "only a trial: refuse nobody, but count"),
        ], "Save", (form) => change(valueOf(form, "path"), {
            method: "PUT", query: { trial: valueOf(form, "trial") !== "" },
            body: JSON.stringify(acl) })), "Saved.");
    }

    /** @param {Fence} trial */
    enforce({ path, refused: requests }) {
        return this.after(ask(`Enforce the trial at ${visible(path)}?`, [
            h("p", {}, "It becomes the fence of this subtree. It would have refused "
                + `${counted(requests, "request")} so far.`),
        ], "Enforce", () => change(path, { method: "POST" })),
        "The fence is in force.");
    }

    /** @param {Fence} fence */
    remove({ path, trial }) {
        return this.after(ask(`Remove the ${trial ? "trial" : "fence"} at ${
            visible(path)}?`, [
            h("p", {}, trial ? "Its counts are lost. A fence at this path stays."
                : "The subtree is then open to all whom the ACLs of its nodes, and "
                + "other fences, allow. A trial at this path goes, too."),
        ], "Remove", () => api.call(at("fences", path),
            { method: "DELETE", query: { trial } }), "danger"), "Removed.");
    }
}
