/* Watches the displayed znodes through one server-sent event stream, so that
 * their views are reloaded without waiting for the next interval. The stream is
 * closed while the tab is hidden, because browsers allow only six connections
 * per server. */
import { api } from "./api.js";
import { readLines, request } from "./request.js";

const RETRY_MS = 2000;
// The debounce delay, so that expanding ten znodes reopens the stream only
// once.
const WAIT_MS = 150;
// The server sends a keep-alive comment every 15 seconds.
const TIMEOUT_MS = 40000;
// The maximum query length in bytes. It also keeps the number of parameters
// below 1,000.
const QUERY_MAX = 6000;

export class Live {
    /**
     * @param {(path: string | null) => void} onchange called with the path of a
     *     changed znode, or with null if any znode may have changed
     * @param {() => void} onlost called when the stream or its session fails
     */
    constructor(onchange, onlost) {
        this.onchange = onchange;
        this.onlost = onlost;
        /** @type {string[]} */
        this.paths = [];
        this.stream = new AbortController();
        this.timer = 0;
        document.addEventListener("visibilitychange", () => this.scheduleReconnect(0));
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
        const stream = new AbortController();

        this.stream.abort();
        this.stream = stream;
        if (!document.hidden && this.paths.length > 0) {
            /* Ignore errors, because the stream is reopened below. */
            await this.readStream(stream.signal).catch(() => { });
            if (!stream.signal.aborted) {
                this.onlost();
                this.scheduleReconnect(RETRY_MS);
            }
        }
    }

    /**
     * Opens the stream and dispatches its events until it closes.
     * @param {AbortSignal} signal
     */
    async readStream(signal) {
        const query = new URLSearchParams();
        let length = 0, event = "";

        for (const path of this.paths) {
            length += new URLSearchParams({ path }).toString().length + 1;
            if (length < QUERY_MAX) {
                query.append("path", path);
            }
        }
        if (api.ensembles.length > 1) {
            query.set("ensemble", api.ensemble);
        }
        const response = await request(`v1/watch?${query}`,
            { headers: api.headers(), signal }, TIMEOUT_MS);

        for await (const line of readLines(response)) {
            if (line.startsWith("event: ")) {
                event = line.slice(7).trim();
            } else if (line.startsWith("data: ") && event === "lost") {
                this.onlost();
            } else if (line.startsWith("data: ")) {
                /* The event "ready" has no path. It follows a period in which
                 * changes were not reported. */
                this.onchange(JSON.parse(line.slice(6)).path ?? null);
            }
        }
    }
}
