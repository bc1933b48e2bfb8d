/* Lines over time, small enough to stand beside one another. */
import { h, shape } from "./dom.js";

const WIDTH = 320, HEIGHT = 88;

/** A series: one value for each look, NaN where there was none. */
export class Series {
    /** @param {number} length looks that are kept */
    constructor(length) {
        /** @type {number[]} */
        this.values = new Array(length).fill(NaN);
    }

    /** @param {number} value */
    push(value) {
        this.values.shift();
        this.values.push(value);
    }

    get last() {
        return this.values[this.values.length - 1];
    }
}

/**
 * The next round number: 1, 2 or 5 times a power of ten.
 * @param {number} value
 */
function roundUp(value) {
    const power = 10 ** Math.floor(Math.log10(value));

    return ([1, 2, 5, 10].find((step) => step * power >= value) ?? 10) * power;
}

/**
 * @param {string} title
 * @param {(value: number) => string} format
 * @param {[string, Series][]} lines
 * @param {number} seconds that the picture covers
 * @param {number} [least] the scale goes up to this, or further
 */
export function chart(title, format, lines, seconds, least = 1) {
    const known = lines.flatMap(([, series]) => series.values)
        .filter((value) => !Number.isNaN(value));
    const top = roundUp(Math.max(least, ...known));
    const svg = shape("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`,
        preserveAspectRatio: "none", role: "img", "aria-label": title });

    for (const part of [0.5, 1]) {
        svg.append(shape("line", { x1: 0, x2: WIDTH, y1: HEIGHT * part,
            y2: HEIGHT * part, class: "grid" }));
    }
    lines.forEach(([, series], number) => {
        svg.append(shape("path", { d: path(series.values, top),
            class: `line line-${number}` }));
    });
    return h("figure", { class: "chart" },
        h("figcaption", {}, h("b", {}, title), lines.map(([name, series], number) =>
            h("span", { class: `key key-${number}` }, `${name} `,
                h("strong", {}, Number.isNaN(series.last) ? "–"
                    : format(series.last))))),
        h("div", { class: "plot" }, h("span", { class: "top" }, format(top)), svg),
        h("div", { class: "times" }, h("span", {}, `${seconds / 60} min ago`),
            h("span", {}, "now")));
}

/** @param {number} part from 0 to 1 */
export function bar(part) {
    return h("span", { class: "part" }, h("i", { style:
        `width: ${(Math.min(1, part || 0) * 100).toFixed(1)}%` }));
}

/**
 * @param {number[]} values
 * @param {number} top
 */
function path(values, top) {
    let text = "", drawn = false;

    values.forEach((value, i) => {
        if (Number.isNaN(value)) {
            drawn = false;
            return;
        }
        const x = (i / (values.length - 1)) * WIDTH;
        const y = HEIGHT - (Math.min(value, top) / top) * (HEIGHT - 4) - 1;
        const point = `${x.toFixed(1)} ${y.toFixed(1)}`;

        text += drawn ? `L${point}` : `M${point}h0`; /* a single one is a dot */
        drawn = true;
    });
    return text;
}
