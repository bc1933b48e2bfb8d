/* The "Deleted znodes" page. It lists znodes that were deleted and not
 * recreated, shows who deleted them, and offers to restore them. A recursive
 * deletion appears as a single row, even if its root has been recreated. */
import { api, apiPath, isUnavailable, linkTo, parentOf } from "./api.js";
import { field, formValue, runAndReportErrors } from "./dialogs.js";
import { button, h, labelCells, setChildren } from "./dom.js";
import { gapText, hidesAuthors, historyErrorNotice, isDeletion, loadingNotice, Log,
    newerChangesNotice, previousZxid, renderAuthor, renderTime } from "./history.js";
import { adminOnlyHint } from "./login.js";
import { PAUSE_MS, undelete } from "./plans.js";
import { escapeInvisible, formatDate, pluralize } from "./text.js";

/** @typedef {import("./history.js").Change} Change */
/**
 * A deleted subtree. "top" is the deletion of its root, "first" is its oldest
 * deletion, and "below" counts its descendants. "recreated" is true if the root
 * exists again.
 * @typedef {{top: Change, first: Change, below: number, recreated?: boolean}} Deletion
 */

const TITLES = ["Znode", "Time", "Deleted by", ""];
// Each load stops after this many rows or log pages, whichever comes first.
const ROWS = 50, PAGES = 20;

/**
 * Returns true if two deletions appear to be part of the same recursive delete,
 * which may remove znodes one at a time, children first.
 * @param {Change} older
 * @param {Change} newer
 */
function isSameRecursiveDelete(older, newer) {
    return older.session === newer.session && newer.time - older.time <= PAUSE_MS;
}

/**
 * Returns the deletion that preceded the creation of an existing znode, if the
 * znode was created after the given change.
 * @param {string} path
 * @param {Change} change
 * @param {HTMLElement} status
 * @returns {Promise<Change | undefined>}
 */
async function findDeletionBeforeRecreation(path, change, status) {
    try {
        const { stat } = await api.json(apiPath("node", path), { query: { nodata: true } });

        if (BigInt(stat.czxid) < BigInt(change.zxid)) {
            return undefined;
        }
        const log = new Log(path, { at: previousZxid(String(stat.czxid)), limit: 1 });

        return (await log.nextPage(status)).find(isDeletion);
    } catch (error) {
        if (isUnavailable(error)) {
            throw error;
        }
        return undefined; /* The znode is missing or unreadable. */
    }
}

export class DeletedNodes {
    /** @param {(path: string) => void} go navigates to a znode */
    constructor(go) {
        this.go = go;
        /** @type {HTMLFormElement} */
        this.form = h("form", { class: "filters", onsubmit:
            (/** @type {Event} */ event) => {
                event.preventDefault();
                this.reload();
            } },
        field("Subtree", "path", { value: "/", required: true, pattern: "/|/.*[^\\/]",
            title: "Enter an absolute path, such as /app." }),
        field("Deleted by user", "user"),
        h("label", { class: "check" }, h("input", { type: "checkbox", name: "ephemeral",
            onchange: () => this.reload() }), "Include ephemeral znodes"),
        h("button", {}, "Search"));
        this.body = h("div");
        this.log = new Log("/", {});
        this.element = h("section", { class: "page", "aria-label": "Deleted znodes" },
            h("h1", {}, "Deleted znodes"), this.form, newerChangesNotice(this), this.body);
        /**
         * The table rows, newest first, including gaps in the history.
         * @type {Deletion[]}
         */
        this.rows = [];
        /**
         * The oldest deletion read so far for each path.
         * @type {Map<string, Deletion>}
         */
        this.byPath = new Map();
        /**
         * The last deletion of each recreated ancestor that has been looked up.
         * @type {Map<string, Change | undefined>}
         */
        this.ancestors = new Map();
        this.reached = 0; // The time of the oldest change read so far.
    }

    /**
     * Shows the page.
     * @param {string} [path] the subtree to search
     */
    show(path) {
        this.form.path.value = path ?? this.form.path.value;
        return this.reload();
    }

    reload() {
        this.log = new Log(formValue(this.form, "path"),
            { recursive: true, deleted: true,
            user: formValue(this.form, "user").trim() || false });
        this.rows = [];
        this.byPath.clear();
        this.ancestors = new Map();
        setChildren(this.body);
        return this.loadMore();
    }

    /**
     * Returns the deletion of the ancestor with which this znode was deleted,
     * if any.
     * @param {Change} change
     */
    findAncestorDeletion(change) {
        for (let path = change.path; path !== "/";) {
            path = parentOf(path);

            const whole = this.byPath.get(path);

            if (whole !== undefined && isSameRecursiveDelete(change, whole.first)) {
                return whole;
            }
        }
        return undefined;
    }

    /**
     * Returns the deletion of the highest ancestor that was deleted with this
     * znode and then recreated. The log of deleted znodes omits such ancestors.
     * @param {Change} change
     * @param {HTMLElement} status
     */
    async findRecreatedRoot(change, status) {
        const { ancestors } = this, scope = this.log.path;
        let top = change;

        while (top.path !== scope && parentOf(top.path) !== "/") {
            const path = parentOf(top.path);

            if (!ancestors.has(path)) {
                ancestors.set(path, await findDeletionBeforeRecreation(path, top, status));
            }
            const above = ancestors.get(path);

            if (above === undefined || !isSameRecursiveDelete(top, above)) {
                break;
            }
            top = above;
        }
        return top;
    }

    /**
     * @param {Change} change
     * @param {HTMLElement} status
     */
    async add(change, status) {
        const { log } = this;

        this.reached = change.time;
        if (change.type === "gap") {
            this.rows.push({ top: change, first: change, below: 0 });
            return;
        }
        const whole = this.findAncestorDeletion(change);

        if (whole !== undefined) {
            whole.first = change;
            whole.below++;
        } else if (change.stat.owner === null || this.form.ephemeral.checked) {
            const top = await this.findRecreatedRoot(change, status);
            const recreated = top !== change;
            const own = { top, first: change, below: Number(recreated), recreated };

            if (log === this.log) {
                this.rows.push(own);
                this.byPath.set(top.path, own);
            }
        }
    }

    async loadMore() {
        const { log } = this, wanted = this.rows.length + ROWS;
        const status = loadingNotice();

        this.body.append(status);
        try {
            for (let i = 0; i < PAGES && this.rows.length < wanted && !log.ended; i++) {
                for (const change of await log.nextPage(status)) {
                    if (log === this.log) {
                        await this.add(change, status);
                    }
                }
                if (log !== this.log) {
                    return;
                }
            }
            this.draw();
        } catch (error) {
            if (log === this.log) {
                setChildren(this.body, historyErrorNotice(error));
            }
        }
    }

    draw() {
        const { rows, log } = this, tops = rows.map(({ top }) => top);

        setChildren(this.body, tops.every(({ type }) => type === "gap") && log.ended &&
            h("p", { class: "empty" }, "No deleted znodes were found in the history."),
        rows.length > 0 && h("table", { class: "deletions" },
            h("thead", {}, h("tr", {}, TITLES.map((title) => h("th", {}, title)))),
            h("tbody", {}, rows.map((row) => this.renderRow(row)))),
        !log.ended && h("p", {}, button(null, "Load older deletions", (event) => {
            /** @type {HTMLButtonElement} */ (event.currentTarget).disabled = true;
            this.loadMore();
        }), this.reached > 0 && h("span", { class: "hint" },
            ` Searched back to ${formatDate(this.reached)}.`)),
        hidesAuthors(tops) && adminOnlyHint("see who deleted each znode"));
    }

    /**
     * Describes the descendants that were deleted with a znode. The count is
     * final only if the older part of the log cannot continue the deletion.
     * @param {Deletion} deletion
     */
    describeDescendants({ top, first, below, recreated }) {
        const partial = !this.log.ended && first.time - this.reached <= PAUSE_MS;

        if (below > 0) {
            return `${recreated ? "exists again, but lacks" : "and"} ${
                partial ? "at least " : ""}${pluralize(below, "descendant")}`;
        }
        return partial && top.stat.cversion > 0 && "and possibly descendants";
    }

    /** @param {Deletion} deletion */
    renderRow(deletion) {
        const { top } = deletion;

        if (top.type === "gap") {
            return h("tr", {}, h("td", { colspan: TITLES.length, class: "gap" },
                gapText(top)));
        }
        const descendants = this.describeDescendants(deletion);

        return labelCells(TITLES, h("tr", {},
            h("th", { scope: "row" }, h("div", {},
                h("a", { class: "path", href: linkTo(top.path) },
                    escapeInvisible(top.path)),
                descendants && h("div", { class: "quiet" }, descendants))),
            h("td", {}, renderTime(top)), h("td", {}, renderAuthor(top)),
            h("td", {}, top.stat.owner !== null
                ? h("span", { class: "quiet" }, "ephemeral")
                : button("undo", "Restore…", () => runAndReportErrors(async () => {
                    if (await undelete(top.path)) {
                        this.go(top.path);
                    }
                })))));
    }
}
