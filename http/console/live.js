/* Live updates. One server-sent event stream watches all displayed znodes.
 * The stream is closed while the tab is hidden, because browsers allow only
 * six connections per server. */
import { api, readLines } from "./api.js";

const RETRY_MS = 2000;
// The debounce delay, so that expanding ten znodes reopens the stream only
// once.
const WAIT_MS = 150;
// The maximum query length in bytes. It also keeps the number of parameters
// below 1,000.
const QUERY_MAX = 6000;

/** @typedef {{type: "created" | "deleted" | "changed" | "children", path: string}} Change */

export class Live {
    /**
     * @param {(change: Change) => void} onchange
     * @param {(paths: string[]) => void} onbegun
     *     called with newly watched paths, which may have changed since they
     *     were read
     * @param {() => void} onlost called when everything must be reloaded
     * @param {(up: boolean) => void} onstate
     *     called when the stream connects or fails
     */
    constructor(onchange, onbegun, onlost, onstate) {
        this.onchange = onchange;
        this.onbegun = onbegun;
        this.onlost = onlost;
        this.onstate = onstate;
        /** @type {string[]} */
        this.paths = [];
        /**
         * The paths that the current stream watches.
         * @type {Set<string>}
         */
        this.known = new Set();
        /** @type {AbortController | null} */
        this.stream = null;
        this.timer = 0;
        this.missed = false;
        document.addEventListener("visibilitychange", () => {
            this.missed = this.missed || document.hidden;
            this.scheduleReconnect(0);
        });
    }

    /**
     * Sets the paths to watch.
     * @param {string[]} paths
     *     most important first, as the list may be truncated
     */
    watch(paths) {
        if (paths.join("\n") !== this.paths.join("\n")) {
            this.paths = paths;
            this.scheduleReconnect(WAIT_MS);
        }
    }

    /**
     * Reopens the stream after a delay.
     * @param {number} wait the delay in milliseconds
     */
    scheduleReconnect(wait) {
        clearTimeout(this.timer);
        this.timer = window.setTimeout(() => this.run(), wait);
    }

    async run() {
        const stream = new AbortController(), before = this.stream;

        this.stream = stream;
        if (!document.hidden && this.paths.length > 0) {
            try {
                await this.readStream(stream, () => before?.abort());
            } catch {
                /* The stream is reopened below. */
            }
            if (this.stream === stream) {
                this.missed = true;
                this.onstate(false);
                this.scheduleReconnect(RETRY_MS);
            }
        }
        before?.abort();
    }

    /**
     * Opens the stream and dispatches its events until it closes.
     * @param {AbortController} stream
     * @param {() => void} ready called once the watches are established
     */
    async readStream(stream, ready) {
        const query = new URLSearchParams();
        const watched = new Set();
        let length = 0, event = "";

        for (const path of this.paths) {
            length += new URLSearchParams({ path }).toString().length + 1;
            if (length < QUERY_MAX) {
                query.append("path", path);
                watched.add(path);
            }
        }
        if (api.ensembles.length > 1) {
            query.set("ensemble", api.ensemble);
        }
        const response = await fetch(`v1/watch?${query}`,
            { headers: api.headers(), signal: stream.signal });

        if (response.status === 403) {
            /* A new subtree ACL denies access, so reload to find what is
             * still readable. */
            this.onlost();
        }
        if (!response.ok) {
            throw new Error(`status ${response.status}`);
        }
        for await (const line of readLines(response)) {
            if (line.startsWith("event: ")) {
                event = line.slice(7).trim();
            } else if (line === "" && event !== "") {
                if (event === "ready") {
                    ready();
                }
                this.handleStatusEvent(event, watched);
                event = "";
            } else if (line.startsWith("data: ") && event === "change") {
                this.onchange(JSON.parse(line.slice(6)));
            }
        }
    }

    /**
     * Handles the "lost" and "ready" events of the stream.
     * @param {string} event
     * @param {Set<string>} watched
     */
    handleStatusEvent(event, watched) {
        if (event === "lost") {
            this.missed = true;
            this.onstate(false);
        } else if (event === "ready") {
            const fresh = [...watched].filter((path) => !this.known.has(path));

            this.known = watched;
            this.onstate(true);
            if (this.missed) {
                this.missed = false;
                this.onlost();
            } else {
                this.onbegun(fresh);
            }
        }
    }
}
