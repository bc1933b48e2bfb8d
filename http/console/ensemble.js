/* The Ensemble page, which shows the role, lag and load of each server. */
import { chart, Series } from "./chart.js";
import { h, labelCells, patchChildren, setChildren } from "./dom.js";
import { FAST_POLL_MS, health, isDown } from "./health.js";
import { Load } from "./load.js";
import { escapeInvisible, formatCount, formatSize, pluralize } from "./text.js";

/** @typedef {import("./health.js").Server} Server */

const SAMPLES = 150;
const TITLES = ["Server", "Role", "Lag", "Last zxid", "Connections", "Outstanding",
    "Avg. latency", "Free disk", "Version"];

/** The metrics of one server, sampled while this page is open. */
class History {
    constructor() {
        this.rate = new Series(SAMPLES);
        this.latency = new Series(SAMPLES);
        this.connections = new Series(SAMPLES);
        this.outstanding = new Series(SAMPLES);
        this.received = NaN;
        this.at = NaN;
    }

    /** @param {Server} server */
    push(server) {
        const now = performance.now();
        const received = server.received ?? NaN;
        const rate = (received - this.received) / (now - this.at) * 1000;

        /* A negative rate means that the server restarted. */
        this.rate.push(rate >= 0 ? rate : NaN);
        this.latency.push(server.latency_ms ?? NaN);
        this.connections.push(server.connections ?? NaN);
        this.outstanding.push(server.outstanding ?? NaN);
        this.received = received;
        this.at = now;
    }
}

export class Ensemble {
    constructor() {
        this.servers = h("div");
        this.figures = h("div");
        this.element = h("section", { class: "page", "aria-label": "Ensemble" },
            h("h1", {}, "Ensemble"), this.servers, this.figures);
        /** @type {Map<string, History>} */
        this.histories = new Map();
        this.load = new Load();
        this.listener = () => {
            for (const server of health.report?.servers ?? []) {
                this.historyOf(server).push(server);
            }
            this.draw();
        };
    }

    /** @param {Server} server */
    historyOf(server) {
        const history = this.histories.get(server.server) ?? new History();

        this.histories.set(server.server, history);
        return history;
    }

    show() {
        health.closely = true;
        health.listeners.add(this.listener);
        this.draw();
        health.poll();
        this.load.show().then(() => this.draw());
    }

    hide() {
        health.closely = false;
        health.listeners.delete(this.listener);
        this.load.hide();
    }

    draw() {
        const servers = health.report?.servers ?? [];

        patchChildren(this.servers, healthSummary(), servers.length > 0 &&
            h("div", { class: "wide" }, h("table", { class: "servers" },
                h("thead", {}, h("tr", {}, TITLES.map((title) =>
                    h("th", {}, title)))),
                h("tbody", {}, servers.map(serverRow)))),
        servers.length === 1 && servers[0].role === "standalone" &&
            h("p", { class: "hint" }, "To tolerate a server failure, run three servers. "
                + "See “Setting up an ensemble” in docs/operate/ensembles.md."));
        if (!this.load.known && health.verdict.state === "bad") {
            /* No metrics are available, and the summary already reports the
             * outage. */
            setChildren(this.figures);
        } else if (!this.load.known) {
            setChildren(this.figures, this.load.element,
                servers.length > 0 && this.renderCharts(servers));
        } else if (this.figures.childElementCount !== 1) {
            setChildren(this.figures, this.load.element);
        }
    }

    /** @param {Server[]} servers */
    renderCharts(servers) {
        const known = servers.slice(0, 8);
        /** @type {(key: "rate" | "latency" | "connections" | "outstanding") => [string, Series][]} */
        const lines = (key) => known.map((server) => [escapeInvisible(server.server),
            this.historyOf(server)[key]]);
        const seconds = SAMPLES * FAST_POLL_MS / 1000;
        const whole = (/** @type {number} */ value) => formatCount(Math.round(value));

        return h("div", { class: "charts" },
            chart("Requests per second", whole, lines("rate"), seconds),
            chart("Average latency", formatMs, lines("latency"), seconds),
            chart("Connections", whole, lines("connections"), seconds),
            chart("Outstanding requests", whole, lines("outstanding"), seconds));
    }
}

/** Returns a summary of the ensemble's health, suggested remedies and data
 * size. */
export function healthSummary() {
    const { state, text, help } = health.verdict;
    const servers = health.report?.servers ?? [];
    const one = servers.find(({ role }) => role === "leader") ??
        servers.find(({ role }) => role === "standalone" && health.report?.serves);
    /* Sum the watches, because each server counts only those of its own
     * clients. */
    const watches = servers.reduce((sum, server) => sum + (server.watches ?? 0), 0);

    return h("div", { class: `summary ${state}` }, h("p", {}, text),
        help.length > 0 && h("ul", {}, help.map((line) => h("li", {}, line))),
        one !== undefined && h("p", { class: "facts" }, [
            one.nodes !== null && pluralize(one.nodes, "znode"),
            one.data_bytes !== null && formatSize(one.data_bytes),
            one.ephemerals !== null && `${formatCount(one.ephemerals)} ephemeral`,
            one.watches !== null && pluralize(watches, "watch", "watches"),
        ].filter((fact) => fact !== false).join(" · ")));
}

/** @param {Server} server */
function serverRow(server) {
    const cells = [
        formatOptionalCount(server.lag), server.zxid,
        formatOptionalCount(server.connections),
            formatOptionalCount(server.outstanding),
        server.latency_ms !== null && formatMs(server.latency_ms),
        server.disk_free_bytes !== null && formatSize(server.disk_free_bytes),
        /* Show only Corral's version, without the ZooKeeper version prefix. */
        server.version?.replace(/^.*corral-/u, ""),
    ];

    return labelCells(TITLES, h("tr", {},
        h("th", { scope: "row" }, server.number !== null &&
            h("span", { class: "number" }, server.number),
                escapeInvisible(server.server)),
        h("td", {}, h("span", { class: `role ${server.role ?? "down"}` },
            server.role ?? (isDown(server) ? "down" : "not serving")),
        server.role !== null && server.problem !== null &&
            h("small", { class: "error" }, ` ${server.problem}`),
        server.problem === null && server.warning !== null &&
            h("small", { class: "warning" }, ` ${server.warning}`)),
        server.role === null
            ? h("td", { colspan: cells.length, class: "quiet" }, server.problem)
            : cells.map((cell) => h("td", {}, cell || "–"))));
}

/** @param {number} value */
function formatMs(value) {
    return `${value.toFixed(value < 10 ? 2 : 0)} ms`;
}

/** @param {number | null} value */
function formatOptionalCount(value) {
    return value === null ? "" : formatCount(value);
}
