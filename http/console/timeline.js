/* The History tab of a znode. It lists changes, newest first, with their
 * authors and with buttons that revert them. */
import { api, apiPath, linkTo, linkToDeleted } from "./api.js";
import { messageOf, runAndReportErrors } from "./dialogs.js";
import { button, h, setChildren } from "./dom.js";
import { gapText, hidesAuthors, historyErrorNotice, isDeletion, loadingNotice, Log,
    newerChangesNotice, previousZxid, renderAuthor, renderTime } from "./history.js";
import { adminOnlyHint } from "./login.js";
import { aclDifference, dataDifference, revert, undelete, undo } from "./plans.js";
import { escapeInvisible } from "./text.js";

/** @typedef {import("./history.js").Change} Change */

const PAGE = 20;

/** @type {Record<string, string>} */
const TITLES = { created: "Created", set: "Data changed",
    "acl-set": "ACL changed", deleted: "Deleted", expired: "Deleted" };

/**
 * Returns the state of a znode just before a change to its data or ACL.
 * @param {Change} change
 * @param {Change[]} older
 *     earlier changes, except those that the user may not read
 * @returns {Promise<import("./history.js").State>}
 */
async function stateBefore({ path, zxid, stat }, older) {
    const versions = (/** @type {import("./api.js").Stat} */ of) =>
        of.version + of.aversion;
    const last = older.find((one) => one.type !== "gap" && one.path === path);

    return last?.stat.czxid === stat.czxid && versions(last.stat) + 1 === versions(stat)
        ? last : api.json(apiPath("node", path), { query: { at: previousZxid(zxid) } });
}

/**
 * Renders the diff of a change.
 * @param {Change} change
 * @param {Change[]} older
 */
async function renderChangeDiff(change, older) {
    const compare = change.type === "acl-set" ? aclDifference : dataDifference;

    if (change.type === "created" || isDeletion(change)) {
        return (change.stat.bytes > 0 || change.data_missing !== undefined) &&
            (isDeletion(change) ? compare(change, null) : compare(null, change));
    }
    try {
        return compare(await stateBefore(change, older), change);
    } catch (error) {
        return [h("p", { class: "hint" }, `Cannot load the previous version: ${
            messageOf(error)}. The new version is:`), compare(null, change)];
    }
}

export class Timeline {
    /**
     * @param {string} path
     * @param {() => void} ondone called after znodes have been restored
     * @param {HTMLElement | null} [otherwise]
     *     for a missing znode, advice to show if the history cannot restore it
     */
    constructor(path, ondone, otherwise = null) {
        this.path = path;
        this.ondone = ondone;
        this.otherwise = otherwise;
        this.below = h("input", { type: "checkbox", onchange: () => this.reload() });
        this.log = new Log(path, {});
        this.list = h("ol");
        this.end = h("div");
        this.element = h("div", { class: "timeline" },
            otherwise === null && h("div", { class: "bar" },
                h("label", {}, this.below, " Include descendants"),
                h("a", { href: linkToDeleted(path) }, "Deleted znodes in this subtree")),
            newerChangesNotice(this), this.list, this.end);
        /** @type {Change[]} */
        this.changes = [];
        this.reload();
    }

    reload() {
        this.log = new Log(this.path,
            { values: true, limit: PAGE, recursive: this.below.checked });
        this.changes = [];
        setChildren(this.list);
        return this.loadMore();
    }

    async loadMore() {
        const { log } = this, status = loadingNotice();
        /** @type {Change[]} */
        let page = [];

        setChildren(this.end, status);
        try {
            while (page.length === 0 && !log.ended && log === this.log) {
                page = await log.nextPage(status);
            }
        } catch (error) {
            if (log === this.log) {
                setChildren(this.end, historyErrorNotice(error), this.otherwise);
            }
            return;
        }
        if (log === this.log) {
            this.changes.push(...page);
            this.list.append(...page.map((change, i) => this.renderChange(change,
                page.slice(i + 1))));
            this.drawEnd();
        }
    }

    drawEnd() {
        const last = this.changes.find(({ type }) => type !== "gap");

        setChildren(this.end,
            !this.log.ended && button(null, "Load older changes", () => this.loadMore()),
            last === undefined &&
                h("p", { class: "empty" }, "No changes are recorded "
                + `for this ${this.otherwise === null ? "znode" : "path"}.`),
            !(last !== undefined && isDeletion(last)) && this.otherwise,
            hidesAuthors(this.changes) && adminOnlyHint("see who made each change"));
    }

    /**
     * Returns a button that runs a restore action and then reloads the list.
     * @param {string} text
     * @param {() => Promise<boolean>} act
     */
    restoreButton(text, act) {
        return button(null, text, () => runAndReportErrors(async () => {
            if (await act()) {
                this.ondone();
                await this.reload();
            }
        }));
    }

    /**
     * Renders one change.
     * @param {Change} change
     * @param {Change[]} older the earlier changes of the same page
     */
    renderChange(change, older) {
        if (change.type === "gap") {
            return h("li", { class: "gap" }, gapText(change));
        }
        const { path, type, zxid, stat } = change;
        const last = change ===
            this.changes.find((one) => one.type !== "gap" && one.path === path);
        const comesBack = change.data_missing === undefined &&
            (isDeletion(change) ? stat.owner === null : !last);
        const bringBack = () => !isDeletion(change) ? revert(path, zxid)
            : last ? undelete(path) : revert(path, previousZxid(zxid));
        const author = renderAuthor(change), what = h("div");

        renderChangeDiff(change, older).then((shown) => setChildren(what, shown));
        return h("li", { class: `is-${type}` },
            h("div", { class: "event" }, h("div", {},
                h("div", {}, h("b", {}, TITLES[type]), " ", path !== this.path &&
                    [h("a", { class: "mono", href: linkTo(path) },
                        escapeInvisible(path)), " "],
                renderTime(change)),
                h("div", { class: "facts" }, author && ["by ", author, " · "],
                    `zxid ${zxid}`, stat.owner !== null && " · ephemeral")),
            h("div", { class: "bar" },
                comesBack && this.restoreButton("Restore…", bringBack),
                !isDeletion(change) && this.restoreButton("Undo…", () => undo(zxid)))),
            what);
    }
}
