/* The Load section of the Ensemble page: the last hour's metrics, the
 * busiest clients and the slowest requests. The servers record these
 * metrics, so they are available as soon as the page opens. */
import { api, isUnavailable, linkTo, linkToSessions, parentOf } from "./api.js";
import { Chart, percentBar, periodSince } from "./chart.js";
import { messageOf } from "./dialogs.js";
import { h, labelCells, patchChildren, setChildren } from "./dom.js";
import { health } from "./health.js";
import { adminOnlyHint } from "./login.js";
import { escapeInvisible, formatAge, formatCount, formatSize } from "./text.js";
import { Updater } from "./updater.js";

/** @typedef {{count: number, p50_ms: number | null, p99_ms: number | null}} Times */
/** @typedef {{time: number, period_ms: number, requests: number, connections: number, reads: Times, writes: Times}} Point */
/** @typedef {{server: string, problem: string | null, time?: number, history?: Point[]}} Server */
/** @typedef {{address?: string | null, identity?: string | null, path?: string | null, share: number, requests_per_second: number, bytes_per_second: number}} Loud */
/** @typedef {"queue_ms" | "disk_ms" | "quorum_ms" | "apply_ms"} Step */

/**
 * A slow request. Values that are unknown or hidden from this user are null.
 * @typedef {object} SlowFields
 * @property {string} server
 * @property {number} time
 * @property {number} ms
 * @property {string} operation
 * @property {string | null} path
 * @property {string | null} address
 * @property {string | null} identity
 */
/** @typedef {SlowFields & Record<Step, number | null>} Slow */

/**
 * @typedef {object} Report
 * @property {string} summary
 * @property {boolean} has_finding the summary reports something unusual
 * @property {number} requests_per_second
 * @property {Record<string, number>} operations_per_second
 * @property {{addresses: Loud[], identities: Loud[], subtrees: Loud[]} | null} loudest
 * @property {Slow[]} slowest
 * @property {Server[]} servers
 */

const POLL_MS = 10000, POINT_MS = 10000, HOUR_MS = 3600000;
// A sample newer than this is extended to the present, because the next sample
// is still being collected.
const LATE_MS = 2.5 * POINT_MS;
const SERVERS_SHOWN = 8, RANKS_SHOWN = 6;
// The smallest y-axis range of latency charts, so that noise does not look like
// a spike.
const MIN_SCALE_MS = 10;
const TITLES = ["Latency", "Time", "Operation", "Slowest stage", "Path", "Client",
    "Server"];

/** @type {Record<Step, string>} */
const STEPS = { queue_ms: "Queue", disk_ms: "Disk", quorum_ms: "Quorum",
    apply_ms: "Apply" };

/** @type {[string, (value: number) => string, (point: Point) => number | null][]} */
const CHARTS = [
    ["Requests per second", formatWhole, ({ requests, period_ms: ms }) =>
        requests / ms * 1000],
    ["Connections", formatWhole, ({ connections }) => connections],
    ["Read latency (p50)", formatMs, ({ reads }) => reads.p50_ms],
    ["Read latency (p99)", formatMs, ({ reads }) => reads.p99_ms],
    ["Write latency (p50)", formatMs, ({ writes }) => writes.p50_ms],
    ["Write latency (p99)", formatMs, ({ writes }) => writes.p99_ms]];

/**
 * Combines a server's new points with those that were loaded earlier, so that
 * they remain visible after the server has stopped or restarted. The times are
 * converted to the browser's clock.
 * @param {Point[]} earlier
 * @param {Server} server
 */
function mergePoints(earlier, { time = 0, history = [] }) {
    const now = Date.now();
    const points = history.map((point) => ({ ...point, time: point.time + now - time }));

    return [...earlier.filter((point) => point.time > now - HOUR_MS &&
        point.time + point.period_ms / 2 < (points[0]?.time ?? now)), ...points];
}

/** @param {number} value */
export function formatWhole(value) {
    return formatCount(Math.round(value));
}

/** @param {number} value */
function formatMs(value) {
    return `${value < 10 ? +value.toFixed(1) : formatCount(Math.round(value))} ms`;
}

/** @param {number} value */
function formatRate(value) {
    return `${value < 10 ? +value.toFixed(1) : formatCount(Math.round(value))}/s`;
}

/**
 * Renders the report's summary, with links to the busiest client and znode.
 * @param {Report} report
 */
function renderSummary({ summary, loudest: all }) {
    /** @type {Map<string | null | undefined, (name: string) => Node>} */
    const links = new Map([[all?.addresses[0]?.address, clientLink],
        [all?.identities[0]?.identity, clientLink],
        [all?.subtrees[0]?.path, nodeLink]]);

    return summary.split(" ").flatMap((word) => {
        const name = word.replace(/[.,:;)]+$/u, "");
        const link = name === "" ? undefined : links.get(name);

        return link === undefined ? `${escapeInvisible(word)} `
            : [link(name), `${word.slice(name.length)} `];
    });
}

/**
 * Returns a link to a znode. A sequential prefix such as "/queue/job-" links to
 * its parent.
 * @param {string} path
 */
function nodeLink(path) {
    return h("a", { class: "mono", href: linkTo(path.endsWith("-") ? parentOf(path)
        : path) }, escapeInvisible(path));
}

/** @param {string} client */
function clientLink(client) {
    return h("a", { href: linkToSessions(client) }, escapeInvisible(client));
}

/**
 * Renders a ranking of the top items, with a bar for each item's share.
 * @param {string} title
 * @param {{name: Node | string, share: number, text: string, more?: string}[]} items
 */
function renderRanking(title, items) {
    const shown = items.slice(0, RANKS_SHOWN).sort((a, b) => b.share - a.share);

    return h("section", {}, h("h3", {}, title), items.length === 0
        ? h("p", { class: "hint" }, "No requests in the last minute.")
        : h("ol", {}, shown.map(({ name, share, text, more }) =>
            h("li", { title: more }, h("span", {}, name), h("b", {}, text),
                percentBar(share)))));
}

/**
 * Renders the rankings of addresses, identities, paths and operations.
 * @param {Report} report
 */
function renderTopUsage({ loudest: all, operations_per_second: operations }) {
    const sum = Object.values(operations).reduce((a, b) => a + b, 0);
    /** @type {(title: string, list: Loud[], nameOf: (one: Loud) => Node | string) => HTMLElement} */
    const clients = (title, list, nameOf) => renderRanking(title, list.map((one) => ({
        name: nameOf(one), share: one.share,
        text: `${Math.round(one.share * 100)}%`,
        more: `${formatRate(one.requests_per_second)}, ${formatSize(one.bytes_per_second)}/s` })));

    return h("div", { class: "ranks" },
        all !== null && [
            clients("Addresses", all.addresses, ({ address }) => address
                ? clientLink(address) : "unknown"),
            clients("Identities", all.identities, ({ identity }) => identity
                ? clientLink(identity) : "unauthenticated"),
            clients("Paths", all.subtrees, ({ path }) => path
                ? nodeLink(path) : "no path")],
        renderRanking("Operations", Object.entries(operations)
            .sort(([, a], [, b]) => b - a).map(([name, much]) => ({ name,
                share: much / sum, text: formatRate(much) }))));
}

/**
 * Describes the processing stage in which a slow request spent the most time.
 * @param {Slow} one
 */
function slowestStage(one) {
    const steps = /** @type {Step[]} */ (Object.keys(STEPS))
        .sort((a, b) => (one[b] ?? 0) - (one[a] ?? 0));
    const most = one[steps[0]];

    return most ? `${STEPS[steps[0]]}: ${formatMs(most)}` : "";
}

/** @param {Slow[]} all */
function slowRequestTable(all) {
    return all.length > 0 &&
        h("div", { class: "wide" }, h("table", { class: "slowest" },
        h("thead", {}, h("tr", {}, TITLES.map((title) => h("th", {}, title)))),
        h("tbody", {}, all.map((one) => labelCells(TITLES, h("tr", {},
            h("th", { scope: "row" }, formatMs(one.ms)),
            h("td", {}, formatAge(one.time)),
            h("td", {}, one.operation),
            h("td", {}, slowestStage(one)),
            h("td", {}, one.path && nodeLink(one.path)),
            h("td", {}, one.address && clientLink(one.address),
                one.identity && ` ${escapeInvisible(one.identity)}`),
            h("td", {}, escapeInvisible(one.server))))))));
}

export class Load {
    constructor() {
        this.summary = h("div");
        this.charts = CHARTS.map(([title, format]) =>
            new Chart(title, format, format === formatMs ? MIN_SCALE_MS : undefined));
        this.grid = h("div", { class: "charts", hidden: true },
            this.charts.map(({ element }) => element));
        this.details = h("div");
        this.element = h("div", { class: "load" }, this.summary, this.grid, this.details);
        /**
         * The points of each server, by address.
         * @type {Map<string, Point[]>}
         */
        this.points = new Map();
        /**
         * The servers that responded to the most recent request.
         * @type {Set<string>}
         */
        this.responding = new Set();
        this.ensemble = ""; // The ensemble to which the points belong.
        this.asked = false; // A request for this ensemble has completed.
        this.updater = new Updater(this.element, async (signal) => this.draw(
            await api.json("/load", { query: { history: true }, signal })),
        { interval: POLL_MS, volatile: true, fail: (error) => this.drawFailure(error) });
    }

    /** Returns true if at least one server has provided load metrics. */
    get known() {
        return this.points.size > 0;
    }

    async show() {
        /* The previous report may be outdated or belong to another user. */
        setChildren(this.summary);
        setChildren(this.details);
        if (this.ensemble !== api.selection) {
            this.ensemble = api.selection;
            this.asked = false;
            this.points.clear();
            this.drawCharts();
        }
        await this.updater.restart();
    }

    drawCharts() {
        const servers = [...this.points].slice(0, SERVERS_SHOWN);
        const period = periodSince(Math.min(...servers.map(([, points]) =>
            points[0]?.time ?? Infinity)));
        /** @type {(server: string, point: Point, isLast: boolean) => number} */
        const endOf = (server, { time, period_ms: ms }, isLast) =>
            isLast && this.responding.has(server) && period.end - time - ms < LATE_MS
                ? period.end : time + ms;

        this.grid.hidden = !this.known;
        this.charts.forEach((chart, i) => chart.draw(servers.map(([server, points]) => ({
            name: health.labelOf(server),
            samples: points.map((point, k) => ({ start: point.time,
                end: endOf(server, point, k === points.length - 1),
                value: CHARTS[i][2](point) })) })), period, health.elections));
    }

    /**
     * Reports that no new metrics are available, and keeps the charts.
     * @param {unknown} error null if no server responded
     */
    drawFailure(error) {
        /* The Ensemble page already explains why the servers are unavailable. */
        const outage = error === null || isUnavailable(error);

        this.asked = true;
        this.responding.clear();
        patchChildren(this.summary, this.known && h("h2", {}, "Load"),
            !outage ? h("p", { class: "hint" },
                `Cannot load the metrics of the last hour: ${messageOf(error)}.`)
            : this.known && h("p", { class: "notice" }, "No new metrics are available. "
                + "The charts show the last values that were received."));
        setChildren(this.details);
        this.drawCharts();
    }

    /** @param {Report} report */
    draw(report) {
        const silent = report.servers.filter(({ problem }) => problem !== null);
        const problems = silent.map(({ server, problem }) => h("li", {},
            `${escapeInvisible(server)}: ${escapeInvisible(problem ?? "")}.`));

        this.asked = true;
        if (silent.length === report.servers.length) {
            this.drawFailure(null);
            if (!this.known && health.verdict.state !== "bad") {
                setChildren(this.summary,
                    h("div", { class: "hint" }, "No server provides past metrics, so the "
                    + "charts start when you open this page.", h("ul", {}, problems)));
            }
            return;
        }
        /* Include unresponsive servers, so that each server keeps its color. */
        this.points = new Map(report.servers.map((one) =>
            [one.server, mergePoints(this.points.get(one.server) ?? [], one)]));
        this.responding = new Set(report.servers.filter(({ problem }) => problem === null)
            .map(({ server }) => server));
        patchChildren(this.summary, h("h2", {}, "Load"),
            h("div", { class: `summary ${report.has_finding ? "warn" : "good"}` },
                h("p", {}, report.has_finding ? renderSummary(report)
                    : "No unusual load detected."),
                silent.length > 0 && h("ul", {}, problems),
                h("p", { class: "facts" }, `${formatWhole(report.requests_per_second)
                } requests per second in the last minute`)));
        this.drawCharts();
        patchChildren(this.details, h("h2", {}, "Top request sources in the last minute"),
            report.loudest === null && adminOnlyHint(
                "see the top addresses, identities and paths"),
            renderTopUsage(report),
            h("h2", {}, "Slowest requests in the last hour"),
            slowRequestTable(report.slowest) ||
                h("p", { class: "hint" }, "No slow requests were recorded."));
    }
}
