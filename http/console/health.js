/* How the ensemble is, in the words of somebody who is to do something about it.
 * Asked of the servers themselves, so that it works without a quorum, too. */
import { api, Refusal } from "./api.js";
import { messageOf } from "./dialogs.js";
import { count, visible } from "./text.js";

/**
 * What is not known is null.
 * @typedef {object} Server
 * @property {string} server its address
 * @property {string | null} role "leader", "follower", "observer", "standalone"
 * @property {number | null} number its N in "server.N"
 * @property {string | null} problem
 * @property {string | null} warning what will be a problem
 * @property {string | null} advice what helps against it
 * @property {string | null} version
 * @property {string | null} zxid in hexadecimal
 * @property {number | null} lag transactions behind the leader
 * @property {number | null} connections
 * @property {number | null} outstanding
 * @property {number | null} received packets since its start
 * @property {number | null} latency_ms the average
 * @property {number | null} nodes
 * @property {number | null} watches
 * @property {number | null} ephemerals
 * @property {number | null} data_bytes
 * @property {number | null} disk_free_bytes
 */

/**
 * @typedef {object} Report
 * @property {boolean} serves a quorum is there
 * @property {boolean} whole all servers are known and well
 * @property {boolean} refuses_writes full disks keep it from taking more data
 * @property {number} missing members whose address for clients is not known
 * @property {number} voters 0: not known
 * @property {number} voters_up
 * @property {Server[]} servers
 */

/** @typedef {"good" | "warn" | "bad" | "unknown"} State */
/** @typedef {{state: State, text: string, help: string[]}} Verdict */

const LOOK_MS = 10000;
export const SOON_MS = 2000; // while somebody looks, or waits for a quorum

/** @param {Server} server */
export function isDown({ problem }) {
    return problem?.startsWith("no answer") ?? false;
}

/** @param {Server} server */
function nameOfServer({ number, server }) {
    return number === null ? visible(server) : `Server ${number} (${visible(server)})`;
}

/**
 * What is wrong with whom, and what helps: once for all that need the same.
 * @param {Server[]} servers
 */
function advise(servers) {
    /** @type {Map<string, string[]>} */
    const lines = new Map();

    for (const server of servers) {
        const wrong = server.problem ?? server.warning;

        if (wrong !== null) {
            const line = `${wrong}${server.advice === null ? ""
                : `.\nWhat helps: ${server.advice}`}.`;

            lines.set(line, [...lines.get(line) ?? [], nameOfServer(server)]);
        }
    }
    return [...lines].map(([line, names]) => `${names.join(", ")}: ${line}`);
}

/**
 * @param {Report} report
 * @returns {Verdict}
 */
export function judge(report) {
    const { servers, serves, whole, missing, voters, voters_up: up } = report;
    const help = advise(servers);
    const spare = up - Math.floor(voters / 2) - 1;
    /** @type {(state: State, text: string) => Verdict} */
    const verdict = (state, text) => ({ state, text, help });
    const warned = servers.some(({ warning }) => warning !== null);
    const has = (/** @type {string} */ name) => servers.some(({ role }) => role === name);

    if (!serves) {
        return verdict("bad", `Nobody serves clients${voters < 2 ? "."
            : !servers.some(isDown) ? ": each server says what it waits for."
            : `: ${Math.floor(voters / 2) + 1} of the ${count(voters)} voters have `
            + "to be up and to reach one another."}`);
    }
    if (report.refuses_writes) {
        return verdict("bad", "Disks are full: nothing more can be "
            + "stored. Reading and deleting go on.");
    }
    if (has("standalone") && !has("leader")) {
        return verdict(whole && !warned ? "good" : "warn",
            whole && !warned ? "One server, which is up."
                : "One server, which is up, but not all is well.");
    }
    if (missing > 0 || voters === 0) {
        return verdict("warn", missing === 0 ? "It serves."
            : `It serves. Servers not shown: ${count(missing)}. Where clients reach `
            + "them is not known.");
    }
    if (voters === 1 && servers.length > 1) {
        return verdict("warn", "Only one server votes: without it the ensemble stops. "
            + "“corral member promote N” gives another one a vote.");
    }
    if (spare <= 0) {
        return verdict("warn", `It serves with ${up} of ${voters} voters: the next `
            + "failure stops it.");
    }

    const lose = `can lose ${spare} server${spare === 1 ? "" : "s"}`;

    return whole && !warned ? verdict("good", `All well: it ${lose}.`)
        : verdict("warn", `It serves, and ${lose}, but not all are well.`);
}

class Health {
    constructor() {
        /** @type {Verdict} */
        this.verdict = { state: "unknown", text: "Not known yet.", help: [] };
        /** @type {Report | null} */
        this.report = null;
        /** @type {Map<string, number | null>} by address */
        this.numbers = new Map();
        /** @type {Set<(health: Health) => void>} */
        this.listeners = new Set();
        this.timer = 0;
        this.closely = false; // somebody looks at the servers
        this.looking = false;
        document.addEventListener("visibilitychange", () => this.look());
    }

    /** @param {Verdict} verdict */
    say(verdict) {
        this.verdict = verdict;
        this.listeners.forEach((listener) => listener(this));
    }

    async look() {
        clearTimeout(this.timer);
        if (this.looking) {
            return;
        }
        this.looking = true;
        if (!document.hidden) {
            await this.ask();
        }
        this.looking = false;
        this.timer = window.setTimeout(() => this.look(),
            this.closely || this.verdict.state === "bad" ? SOON_MS : LOOK_MS);
    }

    async ask() {
        try {
            /** @type {Report} */
            const report = await api.json("/ensemble");

            for (const server of report.servers) { /* who is down does not say it */
                const { server: address, number } = server;

                server.number = number ?? this.numbers.get(address) ?? null;
                this.numbers.set(address, server.number);
            }
            this.report = report;
            this.say(judge(report));
        } catch (error) {
            this.report = null;
            this.say(error instanceof Refusal && error.status === 0
                ? { state: "bad", text: "The server that this page came from does not "
                    + "answer.", help: ["Each other server has this console, too."] }
                : { state: "unknown", text: `${messageOf(error)}.`, help: [] });
        }
    }
}

export const health = new Health();
