/* The "Subtree ACLs" page, which lists and edits subtree ACLs (fences) and shows
 * the requests that each has denied. A trial is a subtree ACL in dry-run mode. */
import { ACL_HELP, aclEditor, describeEntry } from "./access.js";
import { api, ApiError, apiPath, isForbidden, linkTo, linkToSessions }
    from "./api.js";
import { field, formValue, messageOf, showDialog, showToast } from "./dialogs.js";
import { button, h, icon, labelCells, patchChildren, setChildren } from "./dom.js";
import { logInHint } from "./login.js";
import { escapeInvisible, formatAge, formatCount, pluralize } from "./text.js";
import { Updater } from "./updater.js";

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

// Counting the denied requests opens a session on every server.
const POLL_MS = 5000;
const TITLES = ["Subtree", "Mode", "Allowed clients", "Denied requests", ""];
const NO_PERMISSION = "Only a superuser can view and change subtree ACLs. To log in as "
    + "a superuser, paste the contents of the operator.auth file from a server’s data "
    + "directory into the login dialog.";

/** @param {boolean} trial */
function kindOf(trial) {
    return trial ? "dry-run subtree ACL" : "subtree ACL";
}

/**
 * Returns true if a path is the root of a subtree or one of its descendants.
 * @param {string} subtree
 * @param {string} path
 */
export function coversPath(subtree, path) {
    return subtree === "/" || `${path}/`.startsWith(`${subtree}/`);
}

/**
 * Returns a badge for each subtree ACL that covers a path. The list is empty
 * unless the user is a superuser.
 * @param {string} path
 * @param {AbortSignal} signal
 * @returns {Promise<HTMLElement[]>}
 */
export async function fenceBadges(path, signal) {
    /** @type {Report | null} */
    const report = api.superuser
        ? await api.json(apiPath("fences", path), { signal }).catch(() => null) : null;

    return (report?.fences ?? []).filter((fence) => coversPath(fence.path, path))
        .map((fence) => h("a", { class: "badge", href: "#fences" }, icon("fence"),
            `${kindOf(fence.trial)} on ${escapeInvisible(fence.path)}`));
}

/**
 * Renders the number of requests that a subtree ACL has denied, by client.
 * @param {Fence} fence
 */
function renderDenials({ refused: all, clients, trial }) {
    const others = clients.reduce((rest, { requests }) => rest - requests, all);

    return all === 0 ? h("span", { class: "quiet" }, "None") : [
        h("div", {}, h("b", {}, formatCount(all)), trial ? " would be denied" : " denied"),
        ...clients.map(({ client, requests }) =>
            h("div", {}, `${formatCount(requests)} from `,
            h("a", { href: linkToSessions(client.replace(/^ip:/u, "")) },
                escapeInvisible(client)))),
        others > 0 && h("div", {}, `${formatCount(others)} from other clients`),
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
            showToast(`The subtree ACL was saved, but ${escapeInvisible(path)} does not `
                + "exist. Check that the path is correct.", "error");
        }
    });
}

export class Fences {
    constructor() {
        this.body = h("div");
        this.element = h("section", { class: "page", "aria-label": "Subtree ACLs" },
            h("h1", {}, "Subtree ACLs"),
            h("p", { class: "hint" }, "A subtree ACL protects a "
                + "znode and all of its descendants. A request must be allowed by both the "
                + "subtree ACL and the znode’s own ACL. In dry-run mode, requests are "
                + "counted instead of denied."),
            this.body);
        this.updater = new Updater(this.body, async (signal) => this.draw(
            await api.json("/fences", { query: { refused: true }, signal })),
        { interval: POLL_MS, fail: (error) => setChildren(this.body, isForbidden(error)
            ? logInHint(NO_PERMISSION) : h("p", { class: "empty" }, messageOf(error))) });
    }

    show() {
        /* The previous list may be outdated or belong to another user. */
        setChildren(this.body, h("p", { class: "empty" }, "Loading…"));
        return this.updater.restart();
    }

    /** @param {Report} report */
    draw({ fences, servers, missing }) {
        patchChildren(this.body,
            !api.superuser ? logInHint(NO_PERMISSION) : h("div", { class: "bar" },
                button("plus", "New subtree ACL…", () => this.edit(null),
                    { class: "primary" })),
            servers.filter(({ problem }) => problem !== null).map((one) =>
                h("p", { class: "notice" },
                    `The counts exclude ${escapeInvisible(one.server)}: ${one.problem}.`)),
            missing > 0 && h("p", { class: "notice" },
                `The counts exclude ${pluralize(missing, "server")} with no known client `
                + "address."),
            fences.length === 0 ? h("p", { class: "empty" }, "No subtree ACLs are set.")
                : h("div", { class: "wide" }, h("table", { class: "fences" },
                    h("thead", {}, h("tr", {}, TITLES.map((title) =>
                        h("th", {}, title)))),
                    h("tbody", {}, fences.map((fence) => this.renderRow(fence))))));
    }

    /** @param {Fence} fence */
    renderRow(fence) {
        return labelCells(TITLES, h("tr", { "data-key":
            JSON.stringify([fence.path, fence.trial, fence.time, fence.refused]) },
            h("th", { scope: "row" }, h("a", { class: "path",
                href: linkTo(fence.path) }, escapeInvisible(fence.path))),
            h("td", {}, h("div", {}, h("b", {}, fence.trial ? "Dry run" : "Enforced"),
                h("div", { class: "quiet" }, `set ${formatAge(fence.time)}`))),
            h("td", {}, fence.closed ? h("span", { class: "error" },
                "Superusers only. A newer release wrote this subtree ACL in an "
                + "unsupported format. Edit it to restore access.")
                : h("div", {}, fence.acl.map(describeEntry))),
            h("td", {}, h("div", {}, renderDenials(fence))),
            h("td", {}, h("div", { class: "bar" },
                fence.trial && button(null, "Enforce…", () => this.enforce(fence)),
                button(null, "Edit…", () => this.edit(fence)),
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
            await this.updater.refresh();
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

        return this.finishDialog(showDialog(fence === null ? "New subtree ACL"
            : `Edit ${kindOf(fence.trial)}`, [
            field("Subtree", "path", { required: true, value: fence?.path,
                readonly: fence !== null, placeholder: "/shop",
                pattern: "/|/.*[^\\/]", title: "Enter an absolute path, such as /shop." }),
            h("div", { class: "access" }, aclEditor(acl, { hashed: new Set(
                acl.filter(({ scheme }) => fence !== null && scheme === "digest")) })),
            h("p", { class: "hint" }, `${ACL_HELP} Enter a digest ID as USER:PASSWORD.`),
            h("label", { class: "check" }, h("input", { type: "checkbox",
                name: "trial", checked: fence?.trial ?? true }),
            "Dry run (count the requests that would be denied, but allow them)"),
        ], "Save", (form) => setFence(formValue(form, "path"), {
            method: "PUT", query: { trial: formValue(form, "trial") !== "" },
            body: JSON.stringify(acl) })), "Saved.");
    }

    /** @param {Fence} trial */
    enforce({ path, refused: requests }) {
        return this.finishDialog(showDialog(`Enforce the subtree ACL on ${
            escapeInvisible(path)}?`, [
            h("p", {}, "The servers will start denying requests that this subtree ACL "
                + "does not allow. The dry run would have denied "
                + `${pluralize(requests, "request")} so far.`),
        ], "Enforce", () => setFence(path, { method: "POST" })),
        "The subtree ACL is now enforced.");
    }

    /** @param {Fence} fence */
    remove({ path, trial }) {
        return this.finishDialog(showDialog(`Remove the ${kindOf(trial)} on ${
            escapeInvisible(path)}?`, [
            h("p", {}, trial ? "The dry run’s counts will be discarded. An enforced "
                + "subtree ACL on the same path is not affected."
                : "Only the znodes’ own ACLs and any other subtree ACLs will protect this "
                + "subtree. A dry run on the same path is also removed."),
        ], "Remove", () => api.call(apiPath("fences", path),
            { method: "DELETE", query: { trial } }), "danger"), "Removed.");
    }
}
