/* SVG line charts of time series, and percentage bars. */
import { h, patchChildren, setChildren, svgElement } from "./dom.js";

/**
 * A value that was measured over a period. All times in this module are in
 * milliseconds since the Unix epoch, according to the browser's clock.
 * @typedef {{start: number, end: number, value: number | null}} Sample
 */
/** @typedef {{name: string, samples: Sample[]}} Line */
/** @typedef {{start: number, end: number}} Period */
/** @typedef {import("./health.js").Election} Election */

const WIDTH = 320, HEIGHT = 100;
const MINUTE_MS = 60000;
// The possible lengths of the time axis, in minutes, and their tick intervals.
const TICK_MINUTES = new Map([[5, 1], [15, 3], [30, 5], [60, 10]]);
// Samples that are further apart than this are not connected.
const GAP_MS = 1000;
// The number of positions at which the arrow keys can place the cursor.
const CURSOR_STEPS = 60;

/**
 * Returns the shortest time axis that ends now and includes a start time.
 * @param {number} oldest
 * @returns {Period}
 */
export function periodSince(oldest) {
    const end = Date.now(), choices = [...TICK_MINUTES.keys()];
    const minutes = choices.find((one) => end - one * MINUTE_MS <= oldest) ??
        choices[choices.length - 1];

    return { start: end - minutes * MINUTE_MS, end };
}

/**
 * Rounds a value up to 1, 2, 4, 6 or 8 times a power of ten.
 * @param {number} value
 */
function roundUp(value) {
    const power = 10 ** Math.floor(Math.log10(value));

    return ([1, 2, 4, 6, 8].find((step) => step * power >= value) ?? 10) * power;
}

/**
 * Formats a local time of day as HH:MM:SS.
 * @param {number} time
 */
function formatTime(time) {
    return new Date(time).toLocaleTimeString("sv-SE");
}

/**
 * Returns the position of a time on the time axis, from 0 to 1.
 * @param {Period} period
 * @param {number} time
 */
function fractionOf({ start, end }, time) {
    return (time - start) / (end - start);
}

/**
 * Returns the CSS that positions an element on the time axis.
 * @param {Period} period
 * @param {number} time
 */
function styleAt(period, time) {
    return `left: ${(fractionOf(period, time) * 100).toFixed(2)}%`;
}

/**
 * Returns the labels of the time axis, which are placed at round minutes.
 * @param {Period} period
 */
function timeLabels(period) {
    const { start, end } = period;
    const step = (TICK_MINUTES.get((end - start) / MINUTE_MS) ?? 10) * MINUTE_MS;
    const labels = [];

    for (let time = Math.ceil(start / step) * step; time <= end; time += step) {
        labels.push(h("span", { style: styleAt(period, time) },
            formatTime(time).slice(0, 5)));
    }
    return labels;
}

/**
 * Returns a line's value at a time, or null if none was measured.
 * @param {Line} line
 * @param {number} time
 */
function valueAt({ samples }, time) {
    return samples.find(({ start, end }) => start <= time + GAP_MS && time <= end)
        ?.value ?? null;
}

/**
 * Returns the SVG path data for a line, with gaps where values are missing.
 * @param {Line} line
 * @param {Period} period
 * @param {number} top the maximum of the value axis
 */
function svgPathData({ samples }, period, top) {
    /** @type {(a?: Sample, b?: Sample) => boolean} */
    const connects = (a, b) => a !== undefined && b !== undefined &&
        a.value !== null && b.value !== null && b.start - a.end <= GAP_MS;

    return samples.map((sample, i) => {
        const { start, end, value } = sample;
        /** @type {(time: number) => string} */
        const point = (time) => `${
            (Math.max(0, fractionOf(period, time)) * WIDTH).toFixed(1)} ${
            (HEIGHT - (value ?? 0) / top * HEIGHT).toFixed(1)}`;

        return value === null ? ""
            : `${connects(samples[i - 1], sample) ? "" : `M${point(start)}`}L${
                point((start + end) / 2)}${
                connects(sample, samples[i + 1]) ? "" : `L${point(end)}`}`;
    }).join("");
}

/** @param {Election} election */
function describeElection({ time, leader, exact }) {
    return `${leader} elected leader ${exact ? "at" : "before"} ${formatTime(time)}`;
}

/** A line chart whose legend shows the current values. The pointer and the
 * arrow keys move a cursor that shows the values at an earlier time. */
export class Chart {
    /**
     * @param {string} title
     * @param {(value: number) => string} format
     * @param {number} [least] the smallest allowed maximum of the value axis
     */
    constructor(title, format, least = 2) {
        this.format = format;
        this.least = least;
        /** @type {Line[]} */
        this.lines = [];
        /** @type {Election[]} */
        this.elections = [];
        this.period = periodSince(Date.now());
        /**
         * The cursor's position from 0 to 1, or null if it is hidden.
         * @type {number | null}
         */
        this.position = null;
        this.legend = h("div", { class: "legend" });
        this.values = h("div", { class: "values" });
        this.times = h("div", { class: "times" });
        this.drawing = h("div");
        this.cursor = h("div", { class: "cursor", hidden: true });
        this.tooltip = h("div", { class: "tooltip", role: "status", hidden: true });

        const point = (/** @type {PointerEvent} */ { clientX }) => {
            const { left, width } = this.plot.getBoundingClientRect();

            this.moveCursor((clientX - left) / width);
        };

        /** @type {HTMLElement} */
        this.plot = h("div", { class: "plot", tabindex: 0, role: "group",
            "aria-label": `${title}. Use the arrow keys to read the values.`,
            onpointermove: point, onpointerdown: point,
            onpointerleave: (/** @type {PointerEvent} */ { pointerType }) =>
                pointerType === "touch" || this.moveCursor(null),
            onblur: () => this.moveCursor(null),
            onkeydown: (/** @type {KeyboardEvent} */ event) => this.handleKey(event),
        }, this.drawing, this.cursor, this.tooltip);
        this.element = h("figure", { class: "chart" }, h("figcaption", {}, title),
            this.values, this.plot, this.times, this.legend);
    }

    /**
     * @param {Line[]} lines
     * @param {Period} period
     * @param {Election[]} elections
     */
    draw(lines, period, elections) {
        this.period = period;
        this.lines = lines.map(({ name, samples }) =>
            ({ name, samples: samples.filter(({ end }) => end > period.start) }));
        this.elections = elections.filter(({ time }) => time >= period.start);

        const top = roundUp(Math.max(this.least, ...this.lines.flatMap(({ samples }) =>
            samples.map(({ value }) => value ?? 0))));
        const svg = svgElement("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`,
            preserveAspectRatio: "none", "aria-hidden": "true" });

        svg.append(...[0, HEIGHT / 2, HEIGHT].map((y) =>
            svgElement("line", { x1: 0, x2: WIDTH, y1: y, y2: y, class: "grid" })),
        ...this.lines.map((line, i) => svgElement("path",
            { d: svgPathData(line, period, top), class: `line line-${i}` })));
        setChildren(this.drawing, svg, this.elections.map((election) =>
            h("i", { class: "election", style: styleAt(period, election.time),
                role: "img", "aria-label": describeElection(election) })));
        patchChildren(this.values, [top, top / 2, 0].map((value) =>
            h("span", {}, this.format(value))));
        setChildren(this.times, timeLabels(period));
        patchChildren(this.legend, this.renderValues(period.end),
            this.elections.length > 0 &&
                h("span", { class: "key key-election" }, "Leader election"));
        this.moveCursor(this.position);
    }

    /**
     * Renders the name of each line and its value at a time.
     * @param {number} time
     */
    renderValues(time) {
        return this.lines.map((line, i) => {
            const value = valueAt(line, time);

            return h("span", { class: `key key-${i}` }, `${line.name} `,
                h("strong", {}, value === null ? "–" : this.format(value)));
        });
    }

    /** @param {number | null} wanted a position from 0 to 1, or null to hide */
    moveCursor(wanted) {
        this.position = wanted === null ? null : Math.max(0, Math.min(1, wanted));
        this.cursor.hidden = this.tooltip.hidden = this.position === null;
        if (this.position === null) {
            return;
        }
        const { start, end } = this.period;
        const time = start + this.position * (end - start);

        this.cursor.style.cssText = styleAt(this.period, time);
        patchChildren(this.tooltip, h("b", {}, formatTime(time)), this.renderValues(time),
            this.elections.filter((election) =>
                Math.abs(election.time - time) <= (end - start) / CURSOR_STEPS)
                .map((election) => h("span", {}, describeElection(election))));

        /* Place the tooltip on the side of the cursor that has more space. */
        const x = this.position * this.plot.clientWidth;
        const width = this.tooltip.offsetWidth, margin = 12;

        this.tooltip.style.left = `${this.position > 0.5 ? Math.max(0, x - width - margin)
            : Math.min(this.plot.clientWidth - width, x + margin)}px`;
    }

    /** @param {KeyboardEvent} event */
    handleKey(event) {
        const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];

        if (step !== undefined && !event.altKey) {
            event.preventDefault();
            this.moveCursor(this.position === null ? 1
                : this.position + step / CURSOR_STEPS);
        } else if (event.key === "Escape") {
            this.moveCursor(null);
        }
    }
}

/**
 * Returns a horizontal percentage bar.
 * @param {number} part the filled fraction, from 0 to 1
 */
export function percentBar(part) {
    return h("span", { class: "part" }, h("i", { style:
        `width: ${(Math.min(1, part || 0) * 100).toFixed(1)}%` }));
}
