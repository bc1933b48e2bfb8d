/* What others change while the page looks: one event stream for all nodes that
 * it shows. It is closed while the page is hidden, as browsers open only six
 * connections to a server. */
import { api, linesOf } from "./api.js";

const AGAIN_MS = 2000;
const WAIT_MS = 150; // so that a click that opens ten nodes asks once
const QUERY_MAX = 6000; // bytes; this also keeps a query below 1,000 parameters

/** @typedef {{type: "created" | "deleted" | "changed" | "children", path: string}} Change */

export class Live {
    /**
     * @param {(change: Change) => void} onchange
     * @param {(paths: string[]) => void} onbegun from now on their changes are
     *     told: what was read of them before may be old
     * @param {() => void} onlost all must be read anew
     * @param {(up: boolean) => void} onstate
     */
    constructor(onchange, onbegun, onlost, onstate) {
        this.onchange = onchange;
        this.onbegun = onbegun;
        this.onlost = onlost;
        this.onstate = onstate;
        /** @type {string[]} */
        this.paths = [];
        /** @type {Set<string>} paths of the stream that is up */
        this.known = new Set();
        /** @type {AbortController | null} */
        this.stream = null;
        this.timer = 0;
        this.missed = false;
        document.addEventListener("visibilitychange", () => {
            this.missed = this.missed || document.hidden;
            this.begin(0);
        });
    }

    /** @param {string[]} paths in the order of their importance */
    watch(paths) {
        if (paths.join("\n") !== this.paths.join("\n")) {
            this.paths = paths;
            this.begin(WAIT_MS);
        }
    }

    /** @param {number} wait in ms */
    begin(wait) {
        clearTimeout(this.timer);
        this.timer = window.setTimeout(() => this.run(), wait);
    }

    async run() {
        const stream = new AbortController(), before = this.stream;

        this.stream = stream;
        if (!document.hidden && this.paths.length > 0) {
            try {
                await this.read(stream, () => before?.abort());
            } catch {
                /* tried again */
            }
            if (this.stream === stream) {
                this.missed = true;
                this.onstate(false);
                this.begin(AGAIN_MS);
            }
        }
        before?.abort();
    }

    /**
     * @param {AbortController} stream
     * @param {() => void} ready called when nothing is missed from now on
     */
    async read(stream, ready) {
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

        if (response.status === 403) { /* a new fence: see what is still open */
            this.onlost();
        }
        if (!response.ok) {
            throw new Error(`status ${response.status}`);
        }
        for await (const line of linesOf(response)) {
            if (line.startsWith("event: ")) {
                event = line.slice(7).trim();
            } else if (line === "" && event !== "") {
                if (event === "ready") {
                    ready();
                }
                this.take(event, watched);
                event = "";
            } else if (line.startsWith("data: ") && event === "change") {
                this.onchange(JSON.parse(line.slice(6)));
            }
        }
    }

    /**
     * @param {string} event
     * @param {Set<string>} watched
     */
    take(event, watched) {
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
