/* The Fences page, which lists and edits subtree ACLs (fences) and shows the
 * requests that each has denied. A trial is a subtree ACL in dry-run mode. */
import { aclEditor, idOf } from "./access.js";
import { api, ApiError, apiPath, isForbidden, linkTo, linkToSessions }
    from "./api.js";
import { field, formValue, messageOf, runAndReportErrors, showDialog, showToast }
    from "./dialogs.js";
import { button, h, icon, labelCells, setChildren } from "./dom.js";
import { logInHint } from "./login.js";
import { escapeInvisible, formatAge, formatCount, pluralize } from "./text.js";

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
        ? await api.json(apiPath("fences", path)).catch(() => null) : null;

    return (report?.fences ?? []).filter((fence) => fence.path === "/" ||
        `${path}/`.startsWith(`${fence.path}/`)).map((fence) =>
        h("a", { class: "badge", href: "#fences" }, icon("fence"),
            `${fence.trial ? "trial" : "fence"} at ${escapeInvisible(fence.path)}`));
}

/**
 * Renders the number of requests that a subtree ACL has denied, by client.
 * @param {Fence} fence
 */
function renderDenials({ refused: all, clients, trial }) {
    const others = clients.reduce((rest, { requests }) => rest - requests, all);

    return all === 0 ? h("span", { class: "quiet" }, "none") : [
        h("div", {}, h("b", {}, formatCount(all)), trial && " would have been"),
        ...clients.map(({ client, requests }) =>
            h("div", {}, `${formatCount(requests)} from `,
            h("a", { href: linkToSessions(client.replace(/^ip:/u, "")) },
                escapeInvisible(client)))),
        others > 0 && h("div", {}, `${formatCount(others)} from others`),
    ];
}

/**
 * Sets a subtree ACL, and warns if its znode does not exist, because a
 * misspelled path would leave the intended subtree unprotected.
 * @param {string} path
 * @param {import("./api.js").Options} options
 */
async function setFence(path, options) {
    await api.call(apiPath("fences", path), options);
    await api.call(apiPath("acl", path)).catch((error) => {
        if (error instanceof ApiError && error.name === "NO_NODE") {
            showToast(`There is no node “${escapeInvisible(path)}” yet. Is the path right?`, "error");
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
            setChildren(this.body, isForbidden(error)
                ? logInHint(NO_PERMISSION)
                : h("p", { class: "empty" }, messageOf(error)));
        }
    }

    hide() { }

    /** @param {Report} report */
    draw({ fences, servers, missing }) {
        setChildren(this.body,
            !api.superuser ? logInHint(NO_PERMISSION) : h("div", { class: "bar" },
                button("plus", "New fence…", () => this.edit(null),
                    { class: "primary" }),
                button("refresh", "Count again", () => this.show())),
            servers.filter(({ problem }) => problem !== null).map((one) =>
                h("p", { class: "notice" },
                    `Not counted: ${escapeInvisible(one.server)}: ${one.problem}.`)),
            missing > 0 && h("p", { class: "notice" },
                `Not counted: ${pluralize(missing,
                "server")}, as it is not known where clients reach them.`),
            fences.length === 0 ? h("p", { class: "empty" }, "There are no fences.")
                : h("div", { class: "wide" }, h("table", { class: "fences" },
                    h("thead", {}, h("tr", {}, TITLES.map((title) =>
                        h("th", {}, title)))),
                    h("tbody", {}, fences.map((fence) => this.renderRow(fence))))));
    }

    /** @param {Fence} fence */
    renderRow(fence) {
        return labelCells(TITLES, h("tr", {},
            h("th", { scope: "row" }, h("a", { class: "path",
                href: linkTo(fence.path) }, escapeInvisible(fence.path))),
            h("td", {}, h("div", {}, h("b", {}, fence.trial ? "trial" : "fence"),
                h("div", { class: "quiet" }, `set ${formatAge(fence.time)}`))),
            h("td", {}, fence.closed ? h("span", { class: "error" },
                "Only the superuser, as a newer release has made it: set it again.")
                : h("div", {}, fence.acl.map((entry) => h("div", { class: "mono" },
                    escapeInvisible(`${entry.scheme}:${idOf(entry)}:${entry.perms}`))))),
            h("td", {}, h("div", {}, renderDenials(fence))),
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
    async finishDialog(asked, done) {
        if (await asked !== null) {
            showToast(done);
            await runAndReportErrors(() => this.show());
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

        return this.finishDialog(showDialog(fence === null ? "New fence"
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
        ], "Save", (form) => setFence(formValue(form, "path"), {
            method: "PUT", query: { trial: formValue(form, "trial") !== "" },
            body: JSON.stringify(acl) })), "Saved.");
    }

    /** @param {Fence} trial */
    enforce({ path, refused: requests }) {
        return this.finishDialog(showDialog(`Enforce the trial at ${escapeInvisible(path)}?`, [
            h("p", {}, "It becomes the fence of this subtree. It would have refused "
                + `${pluralize(requests, "request")} so far.`),
        ], "Enforce", () => setFence(path, { method: "POST" })),
        "The fence is in force.");
    }

    /** @param {Fence} fence */
    remove({ path, trial }) {
        return this.finishDialog(showDialog(`Remove the ${trial ? "trial" : "fence"} at ${
            escapeInvisible(path)}?`, [
            h("p", {}, trial ? "Its counts are lost. A fence at this path stays."
                : "The subtree is then open to all whom the ACLs of its nodes, and "
                + "other fences, allow. A trial at this path goes, too."),
        ], "Remove", () => api.call(apiPath("fences", path),
            { method: "DELETE", query: { trial } }), "danger"), "Removed.");
    }
}
