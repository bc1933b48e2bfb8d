/* Polls the ensemble's health and summarizes it for an operator. Each server
 * is queried directly, so this also works without a quorum. */
import { api } from "./api.js";
import { messageOf } from "./dialogs.js";
import { escapeInvisible, formatCount, pluralize } from "./text.js";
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
 * @property {string | null} advice the suggested remedy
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
 * @property {boolean} whole all servers are known and healthy
 * @property {boolean} refuses_writes writes are rejected because disks or memory are full
 * @property {number} missing the number of servers with no known client address
 * @property {number} voters the number of voters, or 0 if unknown
 * @property {number} voters_up
 * @property {number | null} tolerated_failures how many voters can be stopped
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
 * Returns one message for each distinct problem, with the affected servers and
 * the suggested remedy.
 * @param {Server[]} servers
 */
function describeProblems(servers) {
    /** @type {Map<string, string[]>} */
    const lines = new Map();

    for (const server of servers) {
        const wrong = server.problem ?? server.warning;

        if (wrong !== null) {
            const line = `${wrong}${server.advice === null ? ""
                : `.\nSuggested action: ${server.advice}`}.`;

            lines.set(line, [...lines.get(line) ?? [], nameOfServer(server)]);
        }
    }
    return [...lines].map(([line, names]) => `${names.join(", ")}: ${line}`);
}

/**
 * Classifies the ensemble's health and describes it in one message.
 * @param {Report} report
 * @returns {Verdict}
 */
export function assessHealth(report) {
    const { servers, serves, whole, missing, voters, voters_up: up } = report;
    const help = [...describeProblems(servers),
        ...[report.newest_data, report.lock_wait, report.non_members]
            .flatMap((note) => note?.message.split("\n") ?? [])];
    const spare = report.tolerated_failures;
    /** @type {(state: State, text: string) => Verdict} */
    const verdict = (state, text) => ({ state, text, help });
    const warned = servers.some(({ warning }) => warning !== null);
    const has = (/** @type {string} */ name) => servers.some(({ role }) => role === name);

    if (!serves) {
        return verdict("bad", `Unavailable: ${voters < 2
            ? "no server is accepting client requests."
            : servers.every(({ reachable }) => reachable)
                ? "all servers are running, but there is no quorum."
            : `there is no quorum. At least ${Math.floor(voters / 2) + 1} of the ${
                formatCount(voters)} voters must be running and able to reach each other.`}`);
    }
    if (report.refuses_writes) {
        return verdict("bad", "Out of disk space or memory: the servers reject writes "
            + "that add data. Reads and deletions still work.");
    }
    if (has("standalone") && !has("leader")) {
        return verdict(whole && !warned ? "good" : "warn",
            whole && !warned ? "Healthy: the standalone server is available."
                : "Degraded: the standalone server is available but needs attention.");
    }
    if (missing > 0 || voters === 0) {
        return verdict("warn", missing === 0 ? "The ensemble is available."
            : `The ensemble is available. The status of ${pluralize(missing, "server")} `
            + "cannot be checked because no client address is known.");
    }
    if (voters === 1 && servers.length > 1) {
        return verdict("warn", "At risk: the ensemble has only one voter and cannot "
            + "tolerate its failure. To add a voter, run “corral server promote ID”.");
    }
    if (spare === null) {
        return verdict("warn", "The ensemble is available, but its fault tolerance is "
            + "unknown because the leader did not reply.");
    }
    if (spare === 0) {
        return verdict("warn", `At risk: the ensemble is available with ${up} of ${voters} `
            + `voters and cannot tolerate ${up < voters ? "another" : "a"} failure.`);
    }

    return whole && !warned
        ? verdict("good", "Healthy: the ensemble is available and can tolerate "
            + `${pluralize(spare, "server failure")}.`)
        : verdict("warn", "Degraded: the ensemble is available and can tolerate "
            + `${pluralize(spare, "more failure")}.`);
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
        this.publish(assessHealth(report));
    }
}

export const health = new Health();
