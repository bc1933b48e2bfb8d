/* A virtual scrolling list. Only the visible rows have DOM elements, so a
 * list of 100,000 rows scrolls as fast as a short list. */
import { h, patchChildren } from "./dom.js";

// The number of extra rows rendered above and below the viewport.
const SPARE = 8;

export class Rows {
    /**
     * @param {number} height the row height in pixels
     * @param {(index: number) => HTMLElement} make
     *     creates the element for a row, under the rules of patchChildren()
     * @param {Record<string, unknown>} [attributes] for the scrolling element
     */
    constructor(height, make, attributes = {}) {
        this.height = height;
        this.make = make;
        this.count = 0;
        /**
         * Called after each redraw with the indexes of the first and last visible
         * rows.
         * @type {(first: number, last: number) => void}
         */
        this.onseen = () => { };
        this.space = h("div", { class: "rows-space" });
        this.element = h("div", { onscroll: () => this.draw(), ...attributes },
            this.space);
        this.element.classList.add("rows");
        new ResizeObserver(() => this.draw()).observe(this.element);
    }

    /**
     * Sets the number of rows and redraws the list.
     * @param {number} count
     */
    show(count) {
        this.count = count;
        this.space.style.height = `${count * this.height}px`;
        this.draw();
    }

    draw() {
        const top = this.element.scrollTop;
        const visible = Math.ceil(this.element.clientHeight / this.height);
        const first = Math.floor(top / this.height);
        const from = Math.max(0, first - SPARE);
        const to = Math.min(this.count, first + visible + SPARE);
        const shown = new Map([.../** @type {NodeListOf<HTMLElement>} */ (
            this.space.querySelectorAll(":scope > [data-key]"))]
            .map((row) => [row.dataset.key, row]));
        const rows = [];

        for (let i = from; i < to; i++) {
            const row = this.make(i);

            row.style.top = `${i * this.height}px`;
            row.style.height = `${this.height}px`;
            /* Move the displayed row, because it would otherwise be replaced. */
            shown.get(row.dataset.key)?.style.setProperty("top", row.style.top);
            rows.push(row);
        }
        patchChildren(this.space, rows);
        this.onseen(first, Math.min(this.count, first + visible) - 1);
    }

    /**
     * Scrolls a row into view if it is not visible.
     * @param {number} index
     */
    scrollToRow(index) {
        const top = index * this.height;
        const shown = this.element.clientHeight;

        if (top < this.element.scrollTop) {
            this.element.scrollTop = top;
        } else if (top + this.height > this.element.scrollTop + shown) {
            this.element.scrollTop = top + this.height - shown;
        }
    }
}
