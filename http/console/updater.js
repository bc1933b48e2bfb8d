/* Keeps every displayed view up to date, and tells the user when that is not
 * possible. The README explains how a view uses an Updater. */
import { api, isUnavailable } from "./api.js";
import { messageOf } from "./dialogs.js";
import { h, patchChildren, setChildren } from "./dom.js";
import { noAnswer, silenceMs } from "./request.js";
import { formatAge, formatDate, pluralize } from "./text.js";

/**
 * @typedef {object} Options
 * @property {number} [interval] the pause between two loads, in milliseconds
 * @property {boolean} [paced] the cost of a load grows with the amount of data,
 *     so the pause grows with the time that a load takes
 * @property {boolean} [volatile] outdated data must not remain visible, so
 *     "fail" is called during an outage too
 * @property {(error: unknown) => void} [fail] displays an error instead of the
 *     data. By default, the message replaces the children of the element.
 */

const TICK_MS = 100, INTERVAL_MS = 2000;
// The shortest pause before a load that a change has triggered.
const SETTLE_MS = 200;
// The pause of a paced view as a multiple of the time that its load took, if
// the data is known to have changed and otherwise.
const CHANGED_FACTOR = 5, IDLE_FACTOR = 20;
// A load is overdue if it takes this much longer than the view's interval.
const OVERDUE_MS = 500;
// The sum of these two times must be less than five seconds.
const HEARTBEAT_MS = 1000, LOST_MS = 3000;

/**
 * The updater of each element that has the attribute "data-updated".
 * @type {WeakMap<Element, Updater>}
 */
const updaters = new WeakMap();
/**
 * The updaters with a load in progress.
 * @type {Set<Updater>}
 */
const loading = new Set();

/** Reloads one view for as long as its element is displayed. */
export class Updater {
    /**
     * @param {HTMLElement} element
     * @param {(signal: AbortSignal) => Promise<unknown>} load fetches and draws
     *     the data. It must pass the signal to every request.
     * @param {Options} [options]
     */
    constructor(element, load, options = {}) {
        this.element = element;
        this.load = load;
        this.interval = options.interval ?? INTERVAL_MS;
        this.paced = options.paced ?? false;
        this.volatile = options.volatile ?? false;
        this.fail = options.fail ?? ((/** @type {unknown} */ error) =>
            setChildren(element, h("p", { class: "empty" }, messageOf(error))));
        /** @type {AbortController | null} */
        this.controller = null;
        // When the latest load began and ended, according to performance.now().
        // Both are NaN until the first call of refresh() or restart().
        this.began = NaN;
        this.ended = NaN;
        // The durations of the latest two loads. An outage counts as 0.
        this.durations = [0, 0];
        this.changed = false; // The data may have changed since the latest load began.
        /**
         * When the displayed data was loaded, in milliseconds since the Unix
         * epoch, or null if the view displays no data.
         * @type {number | null}
         */
        this.loaded = null;
        /**
         * The error of the latest load, or null if it was successful.
         * @type {unknown}
         */
        this.error = null;
        // A view with long pauses displays this element.
        this.age = h("p", { class: "hint age" });
        element.toggleAttribute("data-updated", true);
        updaters.set(element, this);
    }

    /** Loads the view now, because it has a new subject, such as another path. */
    restart() {
        this.loaded = null;
        this.error = null;
        return this.refresh();
    }

    /** Loads the view now, and cancels any load in progress. Never rejects. */
    async refresh() {
        const controller = new AbortController();

        this.cancel();
        this.controller = controller;
        this.began = performance.now();
        this.changed = false;
        loading.add(this);

        const error = await this.load(controller.signal).then(() => null, (why) => why);

        if (!controller.signal.aborted) {
            this.finish(error);
        }
    }

    /** Loads the view soon, because its data may have changed. */
    invalidate() {
        this.changed = true;
    }

    /** Cancels any load in progress. It is repeated when the view is displayed. */
    cancel() {
        if (loading.delete(this)) {
            this.controller?.abort();
            this.ended = -Infinity;
        }
    }

    /** @param {unknown} error null if the load was successful */
    finish(error) {
        const repeated = this.error !== null && messageOf(this.error) === messageOf(error);

        loading.delete(this);
        this.ended = performance.now();
        this.durations = [this.durations[1], isUnavailable(error) ? 0 : this.ended - this.began];
        this.error = error;
        if (error === null) {
            this.loaded = Date.now();
        } else if (!isUnavailable(error)) {
            this.loaded = null;
        }
        if (error !== null && !repeated && (this.loaded === null || this.volatile)) {
            this.fail(error);
        }
    }

    /** Returns true if it is time for the next load. */
    get due() {
        /* Ignore a single slow load, which may have waited for a leader election. */
        const cost = this.paced ? Math.min(...this.durations) : 0;

        return !loading.has(this) && performance.now() - this.ended >= (this.changed
            ? Math.max(SETTLE_MS, CHANGED_FACTOR * cost)
            : Math.max(this.interval, IDLE_FACTOR * cost));
    }

    /** Returns why the view's data is outdated, or null if it is current. */
    get problem() {
        const overdue = !this.paced && loading.has(this) &&
            performance.now() - this.began > this.interval + OVERDUE_MS;

        return this.loaded === null || this.volatile ? null
            : this.error !== null ? messageOf(this.error)
                : overdue ? "the servers are not responding" : null;
    }

    /** Stops waiting for the lost server, and reloads as soon as it is back. */
    suspend() {
        if (!Number.isNaN(this.began)) {
            this.cancel();
            this.finish(noAnswer());
            this.invalidate();
        }
    }
}

/** The banner that reports a lost server or outdated data. */
export const outdatedBanner = h("div", { class: "outdated", hidden: true });

/* The route /v1 needs no session, so the server answers even without a quorum. */
const heartbeat = new Updater(h("div"),
    (signal) => api.json("", { signal, timeout: LOST_MS }), { interval: HEARTBEAT_MS });

/** @param {number} time milliseconds since the Unix epoch */
function formatDataAge(time) {
    const seconds = Math.max(0, Math.floor((Date.now() - time) / 1000));

    return seconds < 60 ? `${pluralize(seconds, "second")} ago` : formatAge(time);
}

/**
 * @param {Updater[]} views the displayed views
 * @param {boolean} lost
 */
function drawBanner(views, lost) {
    const outdated = views.filter((view) => lost || view.problem !== null);
    const oldest = Math.min(...outdated.map(({ loaded }) => loaded ?? Infinity));

    outdatedBanner.hidden = !lost && outdated.length === 0;
    document.body.classList.toggle("lost", lost);
    if (!outdatedBanner.hidden) {
        patchChildren(outdatedBanner, h("b", { role: "alert" }, lost
            ? "Cannot reach the server that hosts this console."
            : `This page is not up to date: ${outdated[0].problem}.`),
        oldest < Infinity && h("span", { title: formatDate(oldest) },
            ` The data on this page was loaded ${formatDataAge(oldest)}.`),
        lost && " If other servers are running, open the console on one of them.");
    }
}

/** @param {Element} element */
function isDisplayed(element) {
    return element.getClientRects().length > 0;
}

/** Cancels the loads of the views that are no longer displayed. */
export function cancelHiddenLoads() {
    for (const view of loading) {
        if (view !== heartbeat && !isDisplayed(view.element)) {
            view.cancel();
        }
    }
}

function tick() {
    const views = [...document.querySelectorAll("[data-updated]")].filter(isDisplayed)
        .flatMap((element) => updaters.get(element) ?? []);
    /* A heartbeat can also time out in the browser's queue of requests, so other
     * responses count as signs of life. */
    const lost = heartbeat.error !== null && silenceMs() > LOST_MS;

    cancelHiddenLoads();
    if (heartbeat.due) {
        heartbeat.refresh();
    }
    for (const view of views) {
        if (lost) {
            view.suspend();
        } else if (view.due) {
            view.refresh();
        }
        patchChildren(view.age,
            view.loaded !== null && `Updated ${formatDataAge(view.loaded)}.`);
    }
    drawBanner(views, lost);
}

/** Starts updating the views. Updates pause while the browser tab is hidden. */
export function startUpdates() {
    heartbeat.refresh();
    setInterval(() => document.hidden || tick(), TICK_MS);
}
