/* The Load section of the Ensemble page: the last hour's metrics, the
 * busiest clients and the slowest requests. The servers record these
 * metrics, so they are available as soon as the page opens. */
import { api, isUnavailable, linkTo, linkToSessions, parentOf } from "./api.js";
import { chart, percentBar, Series } from "./chart.js";
import { messageOf } from "./dialogs.js";
import { h, labelCells, patchChildren, setChildren } from "./dom.js";
import { adminOnlyHint } from "./login.js";
import { escapeInvisible, formatAge, formatCount, formatSize } from "./text.js";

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
 * @property {number} requests_per_second
 * @property {Record<string, number>} operations_per_second
 * @property {{addresses: Loud[], identities: Loud[], subtrees: Loud[]} | null} loudest
 * @property {Slow[]} slowest
 * @property {Server[]} servers
 */

const POLL_MS = 10000, POINT_MS = 10000, HOUR_S = 3600;
const POINTS = HOUR_S * 1000 / POINT_MS;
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

/**
 * Returns one value for each ten seconds of the last hour, according to the
 * server's clock.
 * @param {Server} server
 * @param {(point: Point) => number | null} valueOf
 */
function seriesOf({ time = 0, history = [] }, valueOf) {
    const series = new Series(POINTS);
    const at = (/** @type {number} */ ms) =>
        POINTS - Math.round((time - ms) / POINT_MS);

    for (const point of history) {
        const end = point.time + point.period_ms;

        series.values.fill(valueOf(point) ?? NaN, Math.max(0, at(point.time)),
            time - end < LATE_MS ? POINTS : Math.max(0, at(end)));
    }
    return series;
}

/** @param {Server[]} servers */
function loadCharts(servers) {
    /* Include unresponsive servers, so that each server keeps its color. */
    const known = servers.slice(0, SERVERS_SHOWN);
    /** @type {(title: string, format: (value: number) => string, valueOf: (point: Point) => number | null) => HTMLElement} */
    const draw = (title, format, valueOf) => chart(title, format,
        known.map((server) =>
            [escapeInvisible(server.server), seriesOf(server, valueOf)]),
        HOUR_S, format === formatMs ? MIN_SCALE_MS : 1);
    const whole = (/** @type {number} */ value) => formatCount(Math.round(value));

    return h("div", { class: "charts" },
        draw("Requests per second", whole, ({ requests, period_ms: ms }) =>
            requests / ms * 1000),
        draw("Connections", whole, ({ connections }) => connections),
        draw("Read latency (p50)", formatMs, ({ reads }) => reads.p50_ms),
        draw("Read latency (p99)", formatMs, ({ reads }) => reads.p99_ms),
        draw("Write latency (p50)", formatMs, ({ writes }) => writes.p50_ms),
        draw("Write latency (p99)", formatMs, ({ writes }) => writes.p99_ms));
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
        this.element = h("div", { class: "load" });
        this.known = false; // At least one server provides load metrics.
        // A request counter, used to discard outdated responses.
        this.shown = 0;
        this.timer = 0;
    }

    async show() {
        const shown = ++this.shown;

        clearTimeout(this.timer);
        if (!document.hidden) {
            try {
                const report = await api.json("/load", { query: { history: true } });

                if (shown === this.shown) {
                    this.draw(report);
                }
            } catch (error) {
                /* The Ensemble page already reports unavailable servers. */
                this.known = false;
                setChildren(this.element,
                    !isUnavailable(error) && h("p", { class: "hint" },
                    `Cannot load the metrics of the last hour: ${messageOf(error)}.`));
            }
        }
        if (shown === this.shown) {
            this.timer = window.setTimeout(() => this.show(), POLL_MS);
        }
    }

    hide() {
        this.shown++;
        clearTimeout(this.timer);
    }

    /** @param {Report} report */
    draw(report) {
        const silent = report.servers.filter(({ problem }) => problem !== null);
        const problems = silent.map(({ server, problem }) => h("li", {},
            `${escapeInvisible(server)}: ${escapeInvisible(problem ?? "")}.`));
        const hasFinding = !/^(?:Nothing|No unusual)/u.test(report.summary);

        this.known = silent.length < report.servers.length;
        if (!this.known) {
            setChildren(this.element,
                h("div", { class: "hint" }, "No server provides past metrics, so the "
                + "charts start when you open this page.", h("ul", {}, problems)));
            return;
        }
        patchChildren(this.element, h("h2", {}, "Load"),
            h("div", { class: `summary ${hasFinding ? "warn" : "good"}` },
            h("p", {}, hasFinding ? renderSummary(report)
                : "No load problems detected."),
                silent.length > 0 && h("ul", {}, problems),
            h("p", { class: "facts" }, `${formatCount(Math.round(
                report.requests_per_second))} requests per second in the last minute`)),
            loadCharts(report.servers),
            h("h2", {}, "Top request sources in the last minute"),
            report.loudest === null && adminOnlyHint(
                "see the top addresses, identities and paths"),
            renderTopUsage(report),
                h("h2", {}, "Slowest requests in the last hour"),
            slowRequestTable(report.slowest) ||
                h("p", { class: "hint" }, "No slow requests were recorded."));
    }
}
