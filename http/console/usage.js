/* The Usage page, the console's counterpart of "corral usage". It shows the
 * size, request rates and quota of each subtree, and the activity of each
 * identity. */
import { api, apiPath, isForbidden, linkTo, linkToSessions } from "./api.js";
import { percentBar } from "./chart.js";
import { field, formValue, messageOf } from "./dialogs.js";
import { button, h, icon, labelCells, padlock, patchChildren, setChildren } from "./dom.js";
import { logInHint } from "./login.js";
import { escapeInvisible, formatCount, formatSize, pluralize } from "./text.js";
import { Updater } from "./updater.js";

/**
 * The figures of a subtree or an identity. Hidden values are null.
 * @typedef {Record<"nodes" | "data_bytes" | "reads_per_second" | "writes_per_second" | "connections" | "watches", number | null>} Figures
 */
/** @typedef {Record<string, number> & {fullest: string}} Quota */
/** @typedef {Figures & {path: string, quota?: Quota | null, fenced?: boolean, trial?: boolean}} Subtree */
/** @typedef {Figures & {identity: string | null}} Identity */
/**
 * The response of /v1/usage.
 * @typedef {object} Report
 * @property {Subtree[]} subtrees the whole subtree, followed by its top children
 * @property {number} children
 * @property {number} unreadable
 * @property {Identity[]} [identities]
 * @property {number} [identity_count]
 * @property {boolean} [whole]
 * @property {{error: string, message: string}} [activity_error]
 */

const POLL_MS = 10000;
/**
 * The numeric columns. "sort" is the column's name in the request.
 * @type {{title: string, sort: string, key: keyof Figures, format: (value: number) => string}[]}
 */
const COLUMNS = [
    { title: "Znodes", sort: "znodes", key: "nodes", format: formatCount },
    { title: "Data", sort: "data", key: "data_bytes", format: formatSize },
    { title: "Reads/s", sort: "reads", key: "reads_per_second", format: formatRate },
    { title: "Writes/s", sort: "writes", key: "writes_per_second", format: formatRate },
    { title: "Connections", sort: "connections", key: "connections", format: formatCount },
    { title: "Watches", sort: "watches", key: "watches", format: formatCount }];
const SUBTREE_TITLES = ["Subtree", ...COLUMNS.map(({ title }) => title), "Quota",
    "Subtree ACL"];
const IDENTITY_TITLES = ["Identity", "Ephemeral znodes",
    ...COLUMNS.slice(1).map(({ title }) => title)];

/** @param {string} path */
function linkToUsage(path) {
    return `#usage=${encodeURIComponent(path)}`;
}

/** @param {number} rate */
function formatRate(rate) {
    return rate > 0 && rate < 10 ? rate.toFixed(1) : formatCount(Math.round(rate));
}

/** @param {Figures} figures */
function figureCells(figures) {
    return COLUMNS.map(({ key, format }) => {
        const value = figures[key];

        return h("td", { class: "number" }, value === null ? "–" : format(value));
    });
}

/**
 * Renders the usage of the limit that is closest to being reached.
 * @param {Quota} quota
 */
function renderQuota(quota) {
    const { fullest, percent } = quota, limit = quota[fullest];

    return h("div", { class: percent >= 90 ? "nearly-full" : null },
        `${percent}% of ${fullest.endsWith("count") ? pluralize(limit, "znode")
            : formatSize(limit)}`,
        !fullest.startsWith("hard") && " (soft)", percentBar(percent / 100));
}

/**
 * @param {Subtree} subtree
 * @param {number} index 0 for the whole subtree
 */
function subtreeRow(subtree, index) {
    const { path, nodes, quota, fenced, trial } = subtree;
    const none = () => h("span", { class: "quiet" }, "None");

    return labelCells(SUBTREE_TITLES, h("tr", { class: index === 0 && "total" },
        h("th", { scope: "row" }, h("a", { href: index === 0 || (nodes ?? 1) === 1
            ? linkTo(path) : linkToUsage(path) }, nodes === null ? padlock()
            : icon(nodes > 1 ? "folder" : "node"), escapeInvisible(path))),
        figureCells(subtree),
        h("td", {}, quota === undefined ? "–" : quota === null ? none() : renderQuota(quota)),
        h("td", {}, fenced === undefined ? "–" : !fenced && !trial ? none()
            : h("a", { href: "#fences" }, fenced ? "Enforced" : "Dry run"))));
}

/** @param {Identity} row */
function identityRow(row) {
    const { identity } = row;

    return labelCells(IDENTITY_TITLES, h("tr", {},
        h("th", { scope: "row" }, identity === null ? "Disconnected sessions"
            : h("a", { href: linkToSessions(identity.replace(/^ip:/u, "")) },
                escapeInvisible(identity))),
        figureCells(row)));
}

/**
 * Returns a note about the rows that a table omits, or false if there are none.
 * @param {number} shown
 * @param {number} count the number of rows, including the omitted rows
 */
function omittedRowsHint(shown, count) {
    return count > shown && h("p", { class: "hint" },
        `Showing the top ${shown} of ${formatCount(count)} rows.`);
}

export class Usage {
    constructor() {
        this.path = "/";
        this.sort = COLUMNS[0].sort;
        /** @type {HTMLFormElement} */
        this.form = h("form", { class: "filters", onsubmit: (/** @type {Event} */ event) => {
            const path = formValue(this.form, "path");

            event.preventDefault();
            if (path === this.path) {
                this.show(path);
            } else {
                location.hash = linkToUsage(path);
            }
        } }, field("Subtree", "path", { required: true, pattern: "/|/.*[^\\/]",
            title: "Enter an absolute path, such as /app." }), h("button", {}, "Show"));
        this.body = h("div");
        this.updater = new Updater(this.body, async (signal) => this.draw(await api.json(
            apiPath("usage", this.path), { query: { sort: this.sort }, signal })),
        { interval: POLL_MS, paced: true, fail: (error) => this.drawFailure(error) });
        this.element = h("section", { class: "page usage", "aria-label": "Usage" },
            h("h1", {}, "Usage"), this.form, this.body, this.updater.age);
    }

    show(path = "/") {
        this.path = this.form.path.value = path;
        setChildren(this.body, h("p", { class: "empty" }, "Counting…"));
        return this.updater.restart();
    }

    /** @param {unknown} error */
    drawFailure(error) {
        setChildren(this.body, isForbidden(error)
            ? logInHint("You do not have permission to read this path.")
            : h("p", { class: "empty" }, `Cannot show the usage of ${
                escapeInvisible(this.path)}: ${messageOf(error)}.`));
    }

    /**
     * Renders a table. Its numeric columns sort both tables in descending order.
     * @param {"subtrees" | "identities"} name
     * @param {string[]} titles
     * @param {HTMLElement[]} rows
     */
    renderTable(name, titles, rows) {
        /** @type {(title: string, sort: string) => HTMLElement} */
        const heading = (title, sort) => h("th", { class: "number" },
            button(null, title, async () => {
                this.sort = sort;
                await this.updater.refresh();
                if (sort === this.sort) {
                    document.getElementById(`sort-${name}-${sort}`)?.focus();
                }
            }, { id: `sort-${name}-${sort}`,
                "aria-sort": sort === this.sort && "descending" }));

        return h("div", { class: "wide", "data-key": name }, h("table", { class: name },
            h("thead", {}, h("tr", {}, titles.map((title, i) => COLUMNS[i - 1] === undefined
                ? h("th", {}, title) : heading(title, COLUMNS[i - 1].sort)))),
            h("tbody", {}, rows)));
    }

    /** @param {Report} report */
    renderIdentities({ identities = [], identity_count: count = 0, whole,
        activity_error: failure }) {
        if (failure !== undefined) {
            const text = `Cannot show identities and request rates: ${failure.message}.`;

            return [failure.error === "NO_AUTH" ? logInHint(text)
                : h("p", { class: "hint" }, text)];
        }
        return [!whole && h("p", { class: "notice" },
            "The figures are incomplete because not all servers responded."),
        this.renderTable("identities", IDENTITY_TITLES, identities.map(identityRow)),
        omittedRowsHint(identities.length, count),
        h("p", { class: "hint" }, "Request rates are estimated from samples of the last "
            + "minute. An identity’s data is the data of its ephemeral znodes.")];
    }

    /** @param {Report} report */
    draw(report) {
        const { subtrees, children, unreadable } = report;

        patchChildren(this.body,
            this.renderTable("subtrees", SUBTREE_TITLES, subtrees.map(subtreeRow)),
            omittedRowsHint(subtrees.length - 1, children),
            unreadable > 0 && h("p", { class: "hint" }, "The totals exclude the contents of "
                + `${pluralize(unreadable, "subtree")} that you do not have permission to read.`),
            h("h2", {}, "Identities that use this subtree"), this.renderIdentities(report));
    }
}
