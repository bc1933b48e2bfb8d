/* The Sizes tab of a znode. It shows the space usage of each child's
 * subtree, and finds descendants by name, data, size, age or type. */
import { api, apiPath, linkTo, nameOf } from "./api.js";
import { percentBar } from "./chart.js";
import { messageOf } from "./dialogs.js";
import { button, h, icon, patchChildren, setChildren } from "./dom.js";
import { escapeInvisible, formatAge, formatCount, formatDate, formatSize, pluralize }
    from "./text.js";
import { Updater } from "./updater.js";

/** @typedef {{path: string, nodes: number, data_bytes: number, memory_bytes: number}} Sum */
/** @typedef {{path: string, kind: string | null, stat: import("./api.js").Stat | null}} Found */

const SUMS_SHOWN = 100, FOUND_MAX = 500;
const DRAW_MS = 300, POLL_MS = 10000;
const INCOMPLETE = "the connection was closed before all znodes were visited";
const HOUR = 3600000, DAY = 24 * HOUR;
/**
 * The title and CSS classes of each column. Narrow screens hide class "less".
 * @type {[string, string][]}
 */
const SUM_TITLES = [["Child", ""], ["", ""], ["Memory", "number"],
    ["Data", "number less"], ["Znodes", "number less"]];
/** @type {[string, string][]} */
const FOUND_TITLES = [["Path", ""], ["Size", "number"], ["Children", "number less"],
    ["Type", "less"], ["Modified", "less"]];

/**
 * The options of each filter, mapping a query parameter to its label.
 * @type {Record<string, Record<string, string>>}
 */
const CHOICES = {
    size: { "": "Any size", "larger=1000": "1 kB or more",
        "larger=10000": "10 kB or more", "larger=100000": "100 kB or more",
        "larger=1000000": "1 MB or more", "smaller=0": "Empty",
        "children=1000": "1,000 children or more" },
    age: { "": "Any age", [`changed_within=${HOUR}`]: "Modified in the last hour",
        [`changed_within=${DAY}`]: "Modified in the last day",
        [`unchanged=${DAY}`]: "Not modified for a day",
        [`unchanged=${30 * DAY}`]: "Not modified for 30 days",
        [`unchanged=${365 * DAY}`]: "Not modified for a year" },
    kind: { "": "Any type", "kind=persistent": "Persistent",
        "kind=ephemeral": "Ephemeral", "kind=sequential": "Sequential",
        "kind=container": "Container", "kind=ttl": "TTL" },
};

/**
 * Converts the filter form into an API query. A name without wildcards matches
 * as a substring.
 * @param {HTMLFormElement} form
 * @returns {Record<string, string>}
 */
function queryOf(form) {
    const query = new URLSearchParams();

    for (const [name, value] of new FormData(form)) {
        const text = String(value).trim();

        if (text !== "" && name in CHOICES) {
            query.set(...(/** @type {[string, string]} */ (text.split("="))));
        } else if (text !== "") {
            query.set(name, name === "name" && !/[*?[\\]/u.test(text) ? `*${text}*`
                : text);
        }
    }
    return Object.fromEntries(query);
}

/**
 * @param {[string, string][]} titles
 * @param {HTMLElement} body
 */
function table(titles, body) {
    return h("table", {}, h("thead", {}, h("tr", {}, titles.map(([title, kind]) =>
        h("th", { class: kind }, title)))), body);
}

/**
 * @param {[string, string][]} titles
 * @param {(Node | string | null)[]} cells
 */
function row(titles, cells) {
    return h("tr", {}, cells.map((cell, i) => h("td", { class: titles[i][1] }, cell)));
}

/**
 * Returns a note about unreadable znodes, or "" if there are none.
 * @param {number} unreadable
 */
function unreadableNote(unreadable) {
    return unreadable === 0 ? "" : " You do not have permission to read "
        + `${pluralize(unreadable, "znode")}, whose descendants are excluded.`;
}

/**
 * @param {string} path
 * @returns {HTMLElement}
 */
export function sizesPanel(path) {
    /** @type {Record<string, string>} */
    let query = {};
    const body = h("div");
    const everything = button("close", "Clear", () => {
        form.reset();
        refresh();
    }, { hidden: true, title: "Clear the filters" });
    const form = h("form", { class: "bar", onsubmit: (/** @type {Event} */ event) => {
        event.preventDefault();
        refresh();
    } },
    h("input", { type: "search", name: "name", placeholder: "Name, such as job-*",
        "aria-label": "Name", maxlength: 1000 }),
    h("input", { type: "search", name: "text", placeholder: "Data contains",
        "aria-label": "Data contains" }),
    Object.entries(CHOICES).map(([name, choices]) => h("select", { name,
        "aria-label": choices[""] }, Object.entries(choices).map(([value, text]) =>
        h("option", { value }, text)))),
    h("button", { type: "submit" }, icon("search"), h("span", {}, "Find")),
    everything);
    /** @type {Updater} */
    const updater = new Updater(body, (signal) => {
        /* Show partial results only while there are no complete ones. */
        const progress = updater.loaded === null && updater.error === null ? body : h("div");

        return (Object.keys(query).length > 0 ? findMatches(path, query, progress, signal)
            : measureChildren(path, progress, signal))
            .then((result) => patchChildren(body, result));
    }, { interval: POLL_MS, paced: true, fail: (error) =>
        setChildren(body, h("p", { class: "error" }, `${messageOf(error)}.`)) });
    const refresh = () => {
        query = queryOf(form);
        everything.hidden = Object.keys(query).length === 0;
        updater.restart();
    };

    refresh();
    return h("div", { class: "sizes" }, form, body, updater.age);
}

/**
 * Returns a table of the space usage of each child's subtree.
 * @param {string} path
 * @param {Element} progress receives the partial results
 * @param {AbortSignal} signal
 */
async function measureChildren(path, progress, signal) {
    /** @type {Sum[]} */
    const children = [];
    let drawn = Date.now();

    setChildren(progress, h("p", { class: "hint" }, "Counting…"));
    for await (const line of api.streamJson(apiPath("du", path), { signal })) {
        if (line.visited !== undefined) {
            return renderUsage(children, line, unreadableNote(line.unreadable));
        }
        children.push(line);
        if (Date.now() - drawn > DRAW_MS) {
            setChildren(progress, renderUsage(children, null, ""));
            drawn = Date.now();
        }
    }
    throw new Error(INCOMPLETE);
}

/**
 * Renders the space usage table, largest subtree first.
 * @param {Sum[]} children
 * @param {Sum | null} whole the total, or null while still counting
 * @param {string} note
 */
function renderUsage(children, whole, note) {
    /** @type {(key: "nodes" | "data_bytes" | "memory_bytes") => number} */
    const sum = (key) => children.reduce((much, one) => much + one[key], 0);
    const all = whole?.memory_bytes ?? sum("memory_bytes");
    const sorted = [...children].sort((a, b) => b.memory_bytes - a.memory_bytes);
    const own = (whole?.data_bytes ?? 0) - sum("data_bytes");

    return [h("p", { class: "hint" }, whole === null
        ? `Counting… ${formatCount(sum("nodes"))} znodes so far.`
        : `This subtree contains ${pluralize(whole.nodes, "znode")} with ${
            formatSize(whole.data_bytes)} of data, and uses about ${
            formatSize(whole.memory_bytes)} of memory on each server.${
            own > 0 ? ` This znode itself holds ${formatSize(own)}.` : ""}${note}`),
    children.length > 0 && table(SUM_TITLES, h("tbody", {},
        sorted.slice(0, SUMS_SHOWN).map((one) => row(SUM_TITLES, [
            h("a", { href: linkTo(one.path) }, escapeInvisible(nameOf(one.path))),
            percentBar(one.memory_bytes / all), formatSize(one.memory_bytes),
            formatSize(one.data_bytes), formatCount(one.nodes)])))),
    sorted.length > SUMS_SHOWN && h("p", { class: "hint" }, `${
        formatCount(sorted.length - SUMS_SHOWN)} more not shown, each using at most ${
        formatSize(sorted[SUMS_SHOWN].memory_bytes)}.`)];
}

/**
 * Returns a table of the znodes that match a query.
 * @param {string} path
 * @param {Record<string, string>} query
 * @param {Element} progress receives the partial results
 * @param {AbortSignal} signal
 */
async function findMatches(path, query, progress, signal) {
    const rows = h("tbody"), matches = table(FOUND_TITLES, rows);
    const status = (/** @type {string} */ text) =>
        h("p", { class: "hint", role: "status" }, text);

    setChildren(progress, status("Searching…"), matches);
    for await (const line of api.streamJson(apiPath("find", path),
        { signal, query: { ...query, limit: FOUND_MAX } })) {
        if (line.visited !== undefined) {
            return [status((line.limited
                ? `Showing the first ${formatCount(line.nodes)} matches. Use “corral find” `
                + "to list all of them."
                : `Found ${pluralize(line.nodes, "match", "matches")} in ${
                    pluralize(line.visited, "znode")}.`) + unreadableNote(line.unreadable)),
            matches];
        }
        rows.append(foundRow(line, path));
    }
    throw new Error(INCOMPLETE);
}

/**
 * Renders one search result, with its path relative to top.
 * @param {Found} found
 * @param {string} top
 */
function foundRow({ path, kind, stat }, top) {
    const rest = top === "/" ? path : path.slice(top.length + 1);

    return row(FOUND_TITLES, [
        h("a", { class: "path", title: escapeInvisible(path), href: linkTo(path) },
            escapeInvisible(rest || path)),
        stat && formatSize(stat.bytes),
            stat?.children ? formatCount(stat.children) : "", kind,
        stat?.mtime ? h("span", { title: formatDate(stat.mtime) },
            formatAge(stat.mtime)) : ""]);
}
