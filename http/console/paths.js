/* Renders lists of znode paths as links. */
import { linkTo } from "./api.js";
import { h } from "./dom.js";
import { escapeInvisible, pluralize } from "./text.js";

// Lists with more paths than this are initially collapsed.
export const UNFOLDED = 3;

/**
 * Returns links to the paths, collapsed if there are many.
 * @param {string[]} all
 */
export function pathLinks(all) {
    const links = () => all.map((path) => h("a", { class: "path",
        href: linkTo(path) }, escapeInvisible(path)));

    return all.length > UNFOLDED ? collapsedList(all.length, async () => links())
        : links();
}

/**
 * Returns a collapsed list that shows a znode count and loads its contents when
 * it is first expanded.
 * @param {number} number
 * @param {() => Promise<(Node | string)[]>} look
 */
export function collapsedList(number, look) {
    /** @type {HTMLDetailsElement} */
    const details = h("details", { class: "lazy", ontoggle: async () => {
        if (details.open && details.childNodes.length === 1) {
            details.append(...await look());
        }
    } }, h("summary", {}, pluralize(number, "znode")));

    return details;
}
