/* The Ensemble page, which shows the role, lag and load of each server. */
import { api } from "./api.js";
import { Chart, periodSince } from "./chart.js";
import { h, labelCells, patchChildren } from "./dom.js";
import { FAST_POLL_MS, health } from "./health.js";
import { formatWhole, Load } from "./load.js";
import { escapeInvisible, formatCount, formatSize, pluralize } from "./text.js";

/** @typedef {import("./health.js").Server} Server */

const SAMPLES_KEPT = 1800, SERVERS_SHOWN = 8;
// A longer pause between two polls appears as a gap in the charts.
const PAUSE_MAX_MS = 5 * FAST_POLL_MS;
const TITLES = ["Server", "Role", "Lag", "Last zxid", "Connections", "Outstanding",
    "Avg. latency", "Free disk", "Version"];

/**
 * The charts for servers that do not record their load, such as ZooKeeper.
 * @type {[string, (value: number) => string][]}
 */
const CHARTS = [["Requests per second", formatWhole], ["Average latency", formatMs],
    ["Connections", formatWhole], ["Outstanding requests", formatWhole]];

/** The metrics of one server, sampled while this page is open. */
class History {
    constructor() {
        /**
         * Each sample has one value for each entry of CHARTS.
         * @type {{start: number, end: number, values: (number | null)[]}[]}
         */
        this.samples = [];
        this.received = NaN;
    }

    /**
     * @param {Server} server
     * @param {number} now
     */
    push(server, now) {
        const last = this.samples[this.samples.length - 1]?.end ?? 0;
        const continues = now - last <= PAUSE_MAX_MS;
        const received = server.received ?? NaN;
        const rate = (received - this.received) / (now - last) * 1000;

        /* A negative rate means that the server restarted. */
        this.samples.push({ start: continues ? last : now - FAST_POLL_MS, end: now,
            values: [continues && rate >= 0 && rate < Infinity ? rate : null,
                server.latency_ms, server.connections, server.outstanding] });
        this.samples.splice(0, this.samples.length - SAMPLES_KEPT);
        this.received = received;
    }
}

export class Ensemble {
    constructor() {
        this.servers = h("div");
        this.load = new Load();
        this.charts = CHARTS.map(([title, format]) => new Chart(title, format));
        this.grid = h("div", { class: "charts", hidden: true },
            this.charts.map(({ element }) => element));
        this.element = h("section", { class: "page", "aria-label": "Ensemble" },
            h("h1", {}, "Ensemble"), this.servers, this.load.element, this.grid);
        /** @type {Map<string, History>} */
        this.histories = new Map();
        this.ensemble = ""; // The ensemble to which the histories belong.
        this.listener = () => {
            this.sample();
            this.draw();
        };
    }

    sample() {
        const now = Date.now();

        for (const server of health.report?.servers ?? []) {
            const history = this.histories.get(server.server) ?? new History();

            this.histories.set(server.server, history);
            history.push(server, now);
        }
    }

    show() {
        if (this.ensemble !== api.selection) {
            this.ensemble = api.selection;
            this.histories.clear();
        }
        health.closely = true;
        health.listeners.add(this.listener);
        health.updater.refresh();
        this.load.show().then(() => this.draw());
        this.draw();
    }

    hide() {
        health.closely = false;
        health.listeners.delete(this.listener);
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
        if (this.load.known && health.report?.serves !== true &&
            health.verdict.state === "bad") {
            /* Do not wait for the pending request for the load to time out. */
            this.load.drawFailure(null);
        }
        this.load.drawCharts();
        this.drawSampledCharts();
    }

    /** Draws the page's own samples if the servers provide no past metrics. */
    drawSampledCharts() {
        const known = [...this.histories].slice(0, SERVERS_SHOWN);
        const all = known.flatMap(([, { samples }]) => samples);

        this.grid.hidden = this.load.known || !this.load.asked ||
            all.every(({ values }) => values.every((value) => value === null));
        if (this.grid.hidden) {
            return;
        }
        const period = periodSince(Math.min(...all.map(({ start }) => start)));
        /* Extend the latest sample to the present, so that the legend shows it. */
        const endOf = (/** @type {number} */ end, /** @type {boolean} */ isLast) =>
            isLast && period.end - end <= PAUSE_MAX_MS ? period.end : end;

        this.charts.forEach((chart, i) => chart.draw(known.map(([server, { samples }]) => ({
            name: health.labelOf(server),
            samples: samples.map(({ start, end, values }, k) => ({ start,
                end: endOf(end, k === samples.length - 1), value: values[i] })),
        })), period, health.elections));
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
            server.role ?? (server.reachable ? "not serving" : "down")),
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
