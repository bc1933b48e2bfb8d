/* The Usage page, the console's counterpart of "corral usage". It shows the
 * size, request rate and quota of each subtree, and the activity of each
 * identity. */
import { api, ApiError, apiPath, isForbidden, linkTo, linkToSessions } from "./api.js";
import { percentBar } from "./chart.js";
import { field, formValue, messageOf, runAndReportErrors } from "./dialogs.js";
import { button, h, icon, labelCells, padlock, setChildren } from "./dom.js";
import { coversPath } from "./fences.js";
import { adminOnlyHint, logInHint } from "./login.js";
import { fetchQuota } from "./quota.js";
import { escapeInvisible, formatCount, formatSize, pluralize } from "./text.js";
import { Updater } from "./updater.js";

/** @typedef {import("./load.js").Report["loudest"]} Busiest */
/** @typedef {import("./fences.js").Fence} Fence */
/** @typedef {import("./sessions.js").Report} SessionReport */
/** @typedef {{path: string, nodes: number, data_bytes: number, unreadable?: number}} Sum */
/** @typedef {{readable: boolean, quota: Record<string, number> | null}} Details */
/** @typedef {{name: string, connections: number, watches: number, ephemerals: number}} Identity */

/**
 * The figures for one path. Parts that the user may not read are null.
 * @typedef {object} Report
 * @property {Sum} total
 * @property {Sum[]} children includes the top children of each sortable column
 * @property {number} childCount
 * @property {Fence[] | null} fences
 * @property {Busiest} busiest
 * @property {SessionReport | Error} sessions
 * @property {Map<string, Promise<Details>>} details loaded for the visible rows
 * @property {AbortSignal} signal cancels the requests for the details
 */

const ROWS_SHOWN = 50;
const POLL_MS = 10000;
// When this many children have been loaded, those that cannot appear in the
// table are discarded.
const CHILDREN_KEPT = 1000;
// The servers count requests by the first two components of the path.
const RATE_DEPTH = 2;
const SUBTREE_TITLES = ["Subtree", "Znodes", "Data", "Requests/s", "Quota",
    "Subtree ACL"];
const IDENTITY_TITLES = ["Identity", "Connections", "Watches", "Ephemeral znodes",
    "Requests/s"];
const UNAUTHENTICATED = "Unauthenticated", DISCONNECTED = "Disconnected sessions";

/** @param {string} path */
function linkToUsage(path) {
    return `#usage=${encodeURIComponent(path)}`;
}

/**
 * Returns the subtrees that the table shows when it is sorted by a column.
 * @param {Sum[]} sums
 * @param {Busiest} busiest
 * @param {number} column the index in SUBTREE_TITLES
 */
function topSubtrees(sums, busiest, column) {
    const key = (/** @type {Sum} */ { path, nodes, data_bytes: bytes }) =>
        column === 1 ? nodes : column === 2 ? bytes : subtreeRate(busiest, path) ?? 0;

    return sums.map((sum) => ({ sum, value: key(sum) }))
        .sort((a, b) => b.value - a.value).slice(0, ROWS_SHOWN).map(({ sum }) => sum);
}

/** Returns the chroot in the selected ensemble's server list, or "". */
function chroot() {
    const { servers = "" } = api.ensembles.find(({ name }) => name === api.ensemble) ?? {};

    return /\/.+/u.exec(servers)?.[0] ?? "";
}

/**
 * Loads the busiest identities and paths, or returns null if they are not
 * available. The servers report absolute paths, so the chroot is removed.
 * @param {AbortSignal} signal
 * @returns {Promise<Busiest>}
 */
async function fetchBusiest(signal) {
    /** @type {Busiest} */
    const busiest = await api.json("/load", { signal })
        .then(({ loudest }) => loudest, () => null);
    const root = chroot();

    return busiest && { ...busiest, subtrees: busiest.subtrees.flatMap((one) =>
        one.path && coversPath(root, one.path)
            ? [{ ...one, path: one.path.slice(root.length) || "/" }] : []) };
}

/**
 * Returns true if the sessions were refused because the user is not an
 * administrator.
 * @param {SessionReport | Error} sessions
 */
function requiresAdministrator(sessions) {
    return sessions instanceof ApiError && sessions.status === 403;
}

/**
 * Loads the figures for a path and its children.
 * @param {string} path
 * @param {AbortSignal} signal cancels all requests for this report
 * @returns {Promise<Report>}
 */
async function fetchReport(path, signal) {
    /* List the sessions first. The request for the load opens temporary
     * sessions, which would otherwise be counted. Those sessions cost two
     * transactions per server, so skip the request if the user may not see
     * the rates. */
    const sessions = await api.json("/sessions", { signal }).catch((error) => error);
    const others = Promise.all([
        api.superuser ? api.json(apiPath("fences", path), { signal }).catch(() => null)
            : null,
        requiresAdministrator(sessions) ? null : fetchBusiest(signal)]);
    /** @type {Sum[]} */
    let children = [];
    let lines = 0;

    for await (const line of api.streamJson(apiPath("du", path), { signal })) {
        if (children.length >= CHILDREN_KEPT) {
            const [, busiest] = await others;
            const top = new Set([1, 2, 3].flatMap((column) =>
                topSubtrees(children, busiest, column)));

            children = children.filter((sum) => top.has(sum));
        }
        children.push(line);
        lines++;
    }
    const total = children.pop(), [fences, busiest] = await others;

    if (total?.unreadable === undefined) {
        throw new Error("the connection was closed before all znodes were counted");
    }
    return { total, children, childCount: lines - 1, fences: fences?.fences ?? null,
        busiest, sessions, details: new Map(), signal };
}

/**
 * Loads a subtree's quota, and checks whether the user may read the subtree.
 * The quota is null if it cannot be loaded, so that a failure affects only one
 * cell of the table.
 * @param {Report} report
 * @param {Sum} sum
 * @returns {Promise<Details>}
 */
async function fetchDetails({ total, signal }, { path, nodes }) {
    /* An unreadable subtree is counted as a single znode. Try to list its
     * children, because older ZooKeeper servers return the stat to any client. */
    const readable = nodes > 1 || total.unreadable === 0 ||
        await api.json(apiPath("children", path), { query: { limit: 1 }, signal })
            .then(() => true, (error) => !isForbidden(error));
    const quota = !readable || chroot() !== "" ? null
        : path === "/" ? {} : await fetchQuota(path, signal).catch(() => null);

    return { readable, quota };
}

/**
 * Returns the sampled requests per second in a subtree, or null if the subtree
 * contains none of the busiest paths.
 * @param {Busiest} busiest
 * @param {string} subtree
 */
function subtreeRate(busiest, subtree) {
    const found = busiest?.subtrees.filter(({ path }) =>
        path && coversPath(subtree, path)) ?? [];

    return found.length === 0 || subtree.split("/").length - 1 > RATE_DEPTH ? null
        : found.reduce((sum, one) => sum + one.requests_per_second, 0);
}

/** @param {number | null} rate */
function formatRate(rate) {
    return rate === null ? "–" : rate < 10 ? rate.toFixed(1)
        : formatCount(Math.round(rate));
}

/**
 * Renders the usage of the hard limit that is closest to being reached. Uses
 * the soft limits if there is no hard limit.
 * @param {Record<string, number>} quota
 */
function renderQuota(quota) {
    for (const [kind, prefix] of [["hard", "hard_"], ["soft", ""]]) {
        const [fullest] = ["count", "bytes"].filter((key) => quota[prefix + key] >= 0)
            .map((key) => ({ key, limit: quota[prefix + key],
                percent: quota[prefix + key] === 0 ? 100
                    : quota[`used_${key}`] * 100 / quota[prefix + key] }))
            .sort((a, b) => b.percent - a.percent);

        if (fullest !== undefined) {
            const { key, limit, percent } = fullest;

            return h("div", { class: percent >= 90 ? "nearly-full" : null },
                `${Math.floor(percent)}% of ${key === "count"
                    ? pluralize(limit, "znode") : formatSize(limit)}`,
                kind === "soft" && " (soft)", percentBar(percent / 100));
        }
    }
    return h("span", { class: "quiet" }, "None");
}

/**
 * Describes the subtree ACLs that apply to a path.
 * @param {Fence[] | null} fences
 * @param {string} path
 */
function renderProtection(fences, path) {
    const covering = fences?.filter((fence) => coversPath(fence.path, path));

    return covering === undefined ? "–"
        : covering.length === 0 ? h("span", { class: "quiet" }, "None")
            : h("a", { href: "#fences" },
                covering.some(({ trial }) => !trial) ? "Enforced" : "Dry run");
}

/**
 * @param {Report} report
 * @param {Sum} sum
 */
async function subtreeRow(report, sum) {
    const { path } = sum, isTotal = sum === report.total;
    const details = report.details.get(path) ?? fetchDetails(report, sum);

    report.details.set(path, details);

    const { readable, quota } = await details;

    return labelCells(SUBTREE_TITLES, h("tr", { class: isTotal ? "total" : null },
        h("th", { scope: "row" }, h("a", { href: isTotal || sum.nodes === 1
            ? linkTo(path) : linkToUsage(path) }, readable
            ? icon(sum.nodes > 1 ? "folder" : "node") : padlock(), escapeInvisible(path))),
        h("td", { class: "number" }, readable ? formatCount(sum.nodes) : "–"),
        h("td", { class: "number" }, readable ? formatSize(sum.data_bytes) : "–"),
        h("td", { class: "number" }, formatRate(subtreeRate(report.busiest, path))),
        h("td", {}, quota === null ? "–" : renderQuota(quota)),
        h("td", {}, renderProtection(report.fences, path))));
}

/**
 * Groups the sessions by their first authenticated identity.
 * @param {SessionReport} report
 */
function groupByIdentity({ sessions }) {
    /** @type {Map<string, Identity>} */
    const groups = new Map();

    for (const { connected, ids, watches, ephemerals } of sessions) {
        const first = ids.find(({ scheme }) => scheme !== "ip" && scheme !== "world");
        const name = !connected ? DISCONNECTED : first === undefined ? UNAUTHENTICATED
            : `${first.scheme}${first.id ? `:${first.id}` : ""}`;
        const group = groups.get(name) ??
            { name, connections: 0, watches: 0, ephemerals: 0 };

        group.connections += connected ? 1 : 0;
        group.watches += watches ?? 0;
        group.ephemerals += ephemerals;
        groups.set(name, group);
    }
    return [...groups.values()];
}

/**
 * Returns an identity's sampled requests per second, or null if it is not one
 * of the busiest identities.
 * @param {Busiest} busiest
 * @param {string} name
 */
function identityRate(busiest, name) {
    return busiest?.identities.find(({ identity }) =>
        (identity || UNAUTHENTICATED) === name)?.requests_per_second ?? null;
}

/**
 * @param {Report} report
 * @param {Identity} identity
 */
function identityRow({ busiest }, { name, connections, watches, ephemerals }) {
    return labelCells(IDENTITY_TITLES, h("tr", {},
        h("th", { scope: "row" }, [UNAUTHENTICATED, DISCONNECTED].includes(name) ? name
            : h("a", { href: linkToSessions(name) }, escapeInvisible(name))),
        [...[connections, watches, ephemerals].map(formatCount),
            formatRate(identityRate(busiest, name))].map((text) =>
            h("td", { class: "number" }, text))));
}

/**
 * Returns a note about the rows that a table omits, or false if there are none.
 * @param {number} count the number of rows, including the omitted rows
 */
function omittedRowsHint(count) {
    return count > ROWS_SHOWN && h("p", { class: "hint" },
        `Showing the top ${ROWS_SHOWN} of ${formatCount(count)} rows.`);
}

export class Usage {
    constructor() {
        this.path = "/";
        /** @type {Report | null} */
        this.report = null;
        // The index of the column by which each table is sorted.
        this.sortedBy = { subtrees: 1, identities: 1 };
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
        this.updater = new Updater(this.body, async (signal) => {
            this.report = await fetchReport(this.path, signal);
            await this.draw();
        }, { interval: POLL_MS, paced: true, fail: (error) => setChildren(this.body,
            isForbidden(error) ? logInHint("You do not have permission to read this path.")
                : h("p", { class: "empty" }, `Cannot show the usage of ${
                    escapeInvisible(this.path)}: ${messageOf(error)}.`)) });
        this.element = h("section", { class: "page usage", "aria-label": "Usage" },
            h("h1", {}, "Usage"), this.form, this.body, this.updater.age);
    }

    show(path = "/") {
        this.path = this.form.path.value = path;
        this.report = null;
        setChildren(this.body, h("p", { class: "empty" }, "Counting…"));
        return this.updater.restart();
    }

    /**
     * Renders a table whose numeric columns can be sorted in descending order.
     * @param {"subtrees" | "identities"} name
     * @param {string[]} titles
     * @param {number} numeric the number of numeric columns after the first column
     * @param {HTMLElement[]} rows
     */
    renderTable(name, titles, numeric, rows) {
        const sort = (/** @type {number} */ column) => runAndReportErrors(async () => {
            this.sortedBy[name] = column;
            await this.draw();
            document.getElementById(`sort-${name}-${column}`)?.focus();
        });

        return h("div", { class: "wide" }, h("table", { class: name },
            h("thead", {}, h("tr", {}, titles.map((title, i) => i === 0 || i > numeric
                ? h("th", {}, title)
                : h("th", { class: "number" }, button(null, title, () => sort(i),
                    { id: `sort-${name}-${i}`, "aria-sort":
                        i === this.sortedBy[name] ? "descending" : null }))))),
            h("tbody", {}, rows)));
    }

    /** @param {Report} report */
    async renderSubtrees(report) {
        const { total, children, busiest } = report;
        const shown = [total, ...topSubtrees(children, busiest, this.sortedBy.subtrees)];

        return [this.renderTable("subtrees", SUBTREE_TITLES, 3, await Promise.all(
            shown.map((sum) => subtreeRow(report, sum)))),
        omittedRowsHint(report.childCount),
        Boolean(total.unreadable) && h("p", { class: "hint" }, "The totals exclude the "
            + `contents of ${pluralize(total.unreadable ?? 0, "subtree")} that you do not `
            + "have permission to read.")];
    }

    /** @param {Report} report */
    renderIdentities(report) {
        const { sessions, busiest } = report;

        if (sessions instanceof Error) {
            return [requiresAdministrator(sessions)
                ? adminOnlyHint("see identities and request rates")
                : h("p", { class: "hint" },
                    `Cannot list the sessions: ${messageOf(sessions)}.`)];
        }
        const key = (/** @type {Identity} */ one) => [one.connections, one.watches,
            one.ephemerals, identityRate(busiest, one.name) ?? 0][this.sortedBy.identities - 1];
        const all = groupByIdentity(sessions).sort((a, b) => key(b) - key(a));

        return [!sessions.whole && h("p", { class: "notice" },
            "The figures are incomplete because not all servers responded."),
        this.renderTable("identities", IDENTITY_TITLES, 4,
            all.slice(0, ROWS_SHOWN).map((one) => identityRow(report, one))),
        omittedRowsHint(all.length),
        h("p", { class: "hint" }, "Request rates are estimated from samples of the last "
            + "minute. They cover the ten busiest identities, and the ten busiest paths "
            + "in the top two levels of the tree. For the reads, writes, connections and "
            + "watches of any subtree, run “corral usage PATH”.")];
    }

    async draw() {
        const { report } = this, column = this.sortedBy.subtrees;

        if (report !== null) {
            const subtrees = await this.renderSubtrees(report);

            /* The user may have left or sorted again while the rows were loading. */
            if (report === this.report && column === this.sortedBy.subtrees) {
                setChildren(this.body, subtrees,
                    h("h2", {}, "Identities in the whole ensemble"),
                    this.renderIdentities(report));
            }
        }
    }
}
