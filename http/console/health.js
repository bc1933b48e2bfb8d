/* Polls the ensemble's health, and formats the gateway's verdict. Each server
 * is queried directly, so this also works without a quorum. */
import { api } from "./api.js";
import { messageOf } from "./dialogs.js";
import { escapeInvisible } from "./text.js";
import { Updater } from "./updater.js";

/**
 * The status of one server. Unknown values are null.
 * @typedef {object} Server
 * @property {string} server the server's address
 * @property {string | null} role "leader", "follower", "observer", "standalone"
 * @property {number | null} number the server ID, which is N in "server.N"
 * @property {boolean} reachable the server replied to the status query
 * @property {string | null} problem
 * @property {string | null} warning a condition that will become a problem
 * @property {{message: string, advice: string | null}[]} findings
 * @property {string | null} version
 * @property {string | null} zxid in hexadecimal
 * @property {number | null} lag transactions behind the leader
 * @property {number | null} leader_uptime_ms the time since it became the leader
 * @property {number | null} connections
 * @property {number | null} outstanding
 * @property {number | null} received packets received since startup
 * @property {number | null} latency_ms the average latency
 * @property {number | null} nodes
 * @property {number | null} watches
 * @property {number | null} ephemerals
 * @property {number | null} data_bytes
 * @property {number | null} disk_free_bytes
 */

/**
 * The response of /v1/ensemble.
 * @typedef {object} Report
 * @property {boolean} serves the ensemble has a quorum
 * @property {{severity: keyof typeof STATES, summary: string, notes: string[]}} verdict
 * @property {{message: string} | null} newest_data set only if there is no quorum
 * @property {{message: string} | null} lock_wait set while a recovery holds back locks
 * @property {{message: string} | null} non_members set if non-members are connected
 * @property {Server[]} servers
 */

/** @typedef {"good" | "warn" | "bad" | "unknown"} State */
/** @typedef {{state: State, text: string, help: string[]}} Verdict */
/**
 * A leader election. If "exact" is false, the time is when it was noticed.
 * @typedef {{time: number, exact: boolean, leader: string, epoch: bigint}} Election
 */

const STATES = /** @type {const} */ ({ ok: "good", warning: "warn", critical: "bad" });
const ELECTIONS_KEPT = 200;
const POLL_MS = 10000;
// The polling interval while the Ensemble page is open or during an outage.
export const FAST_POLL_MS = 2000;

/** @param {Server} server */
function nameOfServer({ number, server }) {
    return number === null ? escapeInvisible(server)
        : `Server ${number} (${escapeInvisible(server)})`;
}

/**
 * Returns one message for each distinct finding, with the affected servers and
 * the suggested remedy.
 * @param {Server[]} servers
 */
function describeFindings(servers) {
    /** @type {Map<string, string[]>} */
    const lines = new Map();

    for (const server of servers) {
        for (const { message, advice } of server.findings) {
            const line = `${message}${advice === null ? "" : `.\nSuggested action: ${advice}`}.`;

            lines.set(line, [...lines.get(line) ?? [], nameOfServer(server)]);
        }
    }
    return [...lines].map(([line, names]) => `${names.join(", ")}: ${line}`);
}

/**
 * Arranges the report's verdict, findings and notes for display.
 * @param {Report} report
 * @returns {Verdict}
 */
export function formatVerdict(report) {
    const { severity, summary, notes } = report.verdict;

    return { state: STATES[severity], text: summary,
        help: [...notes, ...describeFindings(report.servers),
            ...[report.newest_data, report.lock_wait, report.non_members]
                .flatMap((note) => note?.message.split("\n") ?? [])] };
}

class Health {
    constructor() {
        /** @type {Verdict} */
        this.verdict = { state: "unknown", text: "Checking the servers…", help: [] };
        /** @type {Report | null} */
        this.report = null;
        /**
         * The last known server ID for each address.
         * @type {Map<string, number | null>}
         */
        this.numbers = new Map();
        /**
         * The elections of the current leader and of all leaders seen before.
         * @type {Election[]}
         */
        this.elections = [];
        /** @type {bigint | null} */
        this.epoch = null;
        // The name of the ensemble to which the fields above belong.
        this.ensemble = "";
        /** @type {Set<(health: Health) => void>} */
        this.listeners = new Set();
        // Poll more often, because the Ensemble page is open.
        this.closely = false;
        this.updater = new Updater(document.body, (signal) => this.fetchReport(signal),
            { volatile: true, fail: (error) => {
                this.report = null;
                this.publish({ state: "unknown", help: [],
                    text: `Cannot check the servers: ${messageOf(error)}.` });
            } });
    }

    /**
     * Stores the health summary and notifies the listeners.
     * @param {Verdict} verdict
     */
    publish(verdict) {
        this.verdict = verdict;
        this.updater.interval = this.closely || this.report === null ||
            verdict.state === "bad" ? FAST_POLL_MS : POLL_MS;
        this.listeners.forEach((listener) => listener(this));
    }

    /**
     * Returns the label of a server in a chart.
     * @param {string} address
     */
    labelOf(address) {
        const number = this.numbers.get(address) ?? null;

        return number === null ? escapeInvisible(address) : `Server ${number}`;
    }

    /**
     * Records an election if the leader's epoch, the upper half of its zxid, has
     * changed.
     * @param {Report} report
     */
    recordElection({ servers }) {
        const leaders = servers.filter(({ role }) => role === "leader");

        /* A deposed leader may still report its role for a few seconds. */
        if (leaders.length !== 1) {
            return;
        }
        const [{ server, zxid, leader_uptime_ms: uptime }] = leaders;
        const epoch = BigInt(zxid ?? 0) >> 32n;

        if (epoch !== this.epoch && (uptime !== null || this.epoch !== null) &&
            !this.elections.some((one) => one.epoch === epoch)) {
            this.elections = [...this.elections.slice(1 - ELECTIONS_KEPT),
                { time: Date.now() - (uptime ?? 0), exact: uptime !== null,
                    leader: this.labelOf(server), epoch }];
        }
        this.epoch = epoch;
    }

    /** @param {AbortSignal} signal */
    async fetchReport(signal) {
        const ensemble = api.selection;
        /** @type {Report} */
        const report = await api.json("/ensemble", { signal });

        if (ensemble !== this.ensemble) {
            this.ensemble = ensemble;
            this.elections = [];
            this.epoch = null;
        }
        for (const server of report.servers) {
            /* A server that is down cannot report its ID, so use the last known
             * ID. */
            const { server: address, number } = server;

            server.number = number ?? this.numbers.get(address) ?? null;
            this.numbers.set(address, server.number);
        }
        this.recordElection(report);
        this.report = report;
        this.publish(formatVerdict(report));
    }
}

export const health = new Health();
