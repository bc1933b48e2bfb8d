/* Small SVG line charts of time series, and percentage bars. */
import { h, svgElement } from "./dom.js";

const WIDTH = 320, HEIGHT = 88;

/** A fixed-length time series. Missing samples are NaN. */
export class Series {
    /** @param {number} length the number of samples to keep */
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
 * Rounds a value up to 1, 2 or 5 times a power of ten.
 * @param {number} value
 */
function roundUp(value) {
    const power = 10 ** Math.floor(Math.log10(value));

    return ([1, 2, 5, 10].find((step) => step * power >= value) ?? 10) * power;
}

/**
 * Returns a line chart with a legend that shows each series' latest value.
 * @param {string} title
 * @param {(value: number) => string} format
 * @param {[string, Series][]} lines
 * @param {number} seconds the time span of the x axis
 * @param {number} [least] the smallest allowed maximum of the y axis
 */
export function chart(title, format, lines, seconds, least = 1) {
    const known = lines.flatMap(([, series]) => series.values)
        .filter((value) => !Number.isNaN(value));
    const top = roundUp(Math.max(least, ...known));
    const svg = svgElement("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`,
        preserveAspectRatio: "none", role: "img", "aria-label": title });

    for (const part of [0.5, 1]) {
        svg.append(svgElement("line", { x1: 0, x2: WIDTH, y1: HEIGHT * part,
            y2: HEIGHT * part, class: "grid" }));
    }
    lines.forEach(([, series], number) => {
        svg.append(svgElement("path", { d: svgPathData(series.values, top),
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

/**
 * Returns a horizontal percentage bar.
 * @param {number} part the filled fraction, from 0 to 1
 */
export function percentBar(part) {
    return h("span", { class: "part" }, h("i", { style:
        `width: ${(Math.min(1, part || 0) * 100).toFixed(1)}%` }));
}

/**
 * Returns the SVG path data for a series, with gaps at missing samples.
 * @param {number[]} values
 * @param {number} top the maximum of the y axis
 */
function svgPathData(values, top) {
    let text = "", drawn = false;

    values.forEach((value, i) => {
        if (Number.isNaN(value)) {
            drawn = false;
            return;
        }
        const x = (i / (values.length - 1)) * WIDTH;
        const y = HEIGHT - (Math.min(value, top) / top) * (HEIGHT - 4) - 1;
        const point = `${x.toFixed(1)} ${y.toFixed(1)}`;

        /* The zero-length segment "h0" draws an isolated sample as a dot. */
        text += drawn ? `L${point}` : `M${point}h0`;
        drawn = true;
    });
    return text;
}
