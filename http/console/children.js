/* The Children tab of a znode: a sortable, filterable list in which several
 * children can be selected for a bulk operation. */
import { copyNodes, exportNodes, moveNodes } from "./actions.js";
import { api, apiPath, join, linkTo } from "./api.js";
import { deleteNodes } from "./deletion.js";
import { copyText, messageOf, runAndReportErrors } from "./dialogs.js";
import { button, h, nodeIcon, isNarrow, patchChildren, setChildren } from "./dom.js";
import { menu } from "./menu.js";
import { RecipeView } from "./recipe.js";
import { Rows } from "./rows.js";
import { escapeInvisible, formatAge, formatCount, formatDate, formatSize }
    from "./text.js";
import { Updater } from "./updater.js";

/** @typedef {import("./api.js").ChildNode} ChildNode */
/** @typedef {"name" | "bytes" | "children" | "mtime" | "owner"} Column */

// Row heights in pixels. Narrow screens use taller rows for touch input.
const ROW = 32, ROW_NARROW = 44;
// The size of a page. Only the first page is loaded unless the user asks for all.
const PAGE = 10000;
// An empty filter field is hidden if there are fewer children than this.
const FILTER_FROM = 12;
// A list of this length can have long pauses between updates, so it shows its age.
const AGE_FROM = 1000;

/** @type {[Column, string][]} */
const COLUMNS = [["name", "Name"], ["children", "Children"], ["bytes", "Size"],
    ["mtime", "Modified"], ["owner", "Owner session"]];

/**
 * @param {ChildNode} child
 * @param {Column} column
 */
function sortKey({ name, stat }, column) {
    return column === "name" ? name : stat?.[column] ?? "";
}

/**
 * Splits a name into a prefix and its numeric suffix, so that the sequence
 * number stays visible when the name is truncated.
 * @param {string} name
 */
function splitNumericSuffix(name) {
    const end = /\d{4,10}$/u.exec(name)?.[0] ?? "";

    return [h("span", {}, name.slice(0, name.length - end.length)),
        h("span", { class: "end" }, end)];
}

export class Children {
    /**
     * @param {string} path
     * @param {(path: string) => void} go
     */
    constructor(path, go) {
        this.path = path;
        this.go = go;
        /** @type {ChildNode[]} */
        this.all = [];
        /**
         * The children that match the filter, in display order.
         * @type {ChildNode[]}
         */
        this.shown = [];
        this.left = 0;
        this.loadsAll = false;
        /** @type {Column} */
        this.column = "name";
        this.down = false;
        /**
         * The names of the selected children.
         * @type {Set<string>}
         */
        this.chosen = new Set();
        this.height = isNarrow() ? ROW_NARROW : ROW;
        // Identify what the list and the bar display. Unchanged parts are not
        // redrawn, because that would move the focus and close menus.
        this.listDrawn = "";
        this.barDrawn = "";
        this.rows = new Rows(this.height, (index) => this.renderRow(this.shown[index]),
            { class: "children" });
        this.head = h("div", { class: "row head", role: "row" });
        this.bar = h("div", { class: "bar chosen-bar" });
        this.filter = h("input", { type: "search", placeholder: "Filter by name",
            "aria-label": "Filter by name", oninput: () => this.draw() });
        this.note = h("p", { class: "hint" }, "Loading…");
        this.recipe = new RecipeView(path);
        this.list = h("div", { class: "child-list" }, this.bar, this.head,
            this.rows.element, this.note);
        this.element = h("div", {}, this.recipe.element, this.list);
        this.updater = new Updater(this.element, (signal) => this.load(signal),
            { paced: true, fail: (error) => {
                this.all = [];
                this.listDrawn = "";
                this.draw();
                setChildren(this.note, messageOf(error));
            } });
        this.updater.age.hidden = true;
        this.list.append(this.updater.age);
    }

    /** @param {AbortSignal} signal */
    async load(signal) {
        /** @type {ChildNode[]} */
        let children = [];
        let page;

        do {
            page = await api.json(apiPath("children", this.path), { signal, query:
                { stat: true, limit: PAGE, after: children[children.length - 1]?.name ?? false } });
            children = children.concat(page.children);
        } while (this.loadsAll && page.left > 0 && page.children.length > 0);
        /* Include the current minute, because the rows display ages. */
        const wanted = JSON.stringify([children, page.left, new Date().getMinutes()]);

        if (wanted !== this.listDrawn) {
            this.listDrawn = wanted;
            this.all = children;
            this.left = page.left;
            this.draw();
            this.recipe.updater.invalidate();
        }
    }

    draw() {
        const wanted = this.filter.value.trim().toLowerCase();
        const sign = this.down ? -1 : 1;

        this.shown = this.all.filter(({ name }) =>
            name.toLowerCase().includes(wanted));
        /* Deselect hidden rows, so that an action affects only what the user sees. */
        this.chosen = new Set(this.shown.map(({ name }) => name)
            .filter((name) => this.chosen.has(name)));
        if (this.column !== "name" || this.down) {
            this.shown.sort((a, b) => {
                const one = sortKey(a, this.column), other = sortKey(b, this.column);

                return one === other ? 0 : one < other ? -sign : sign;
            });
        }
        patchChildren(this.head, h("input", { type: "checkbox", "aria-label": "Select all",
            disabled: this.shown.length === 0,
            checked: this.chosen.size > 0 && this.chosen.size === this.shown.length,
            onchange: () => this.toggleSelectAll() }),
        COLUMNS.map(([column, title]) => h("button", { type: "button",
            class: column, "aria-sort": column !== this.column ? null
                : this.down ? "descending" : "ascending",
            onclick: () => this.sort(column) }, title)));
        this.drawBar();
        this.updater.age.hidden = this.all.length < AGE_FROM;
        patchChildren(this.note, this.left > 0 ? this.partialNotice()
            : this.shown.length === 0 ? "No children match the filter." : "");
        this.list.classList.toggle("owned", this.all.some(({ stat }) =>
            stat?.owner));
        this.list.classList.toggle("leaves", this.all.every(({ stat }) =>
            !stat?.children));
        this.rows.show(this.shown.length);
        this.rows.element.style.height = `${this.shown.length * this.height}px`;
    }

    /** Explains that only some children are loaded, and offers to load all. */
    partialNotice() {
        return [`The list, the filter and the sort order cover only the first ${
            formatCount(this.all.length)} of ${formatCount(this.all.length + this.left)
        } children by name. `, button(null, "Load all", () => {
            this.loadsAll = true;
            setChildren(this.note, "Loading…");
            this.updater.refresh();
        })];
    }

    /** Returns the paths of the selected children. */
    get paths() {
        return [...this.chosen].map((name) => join(this.path, name));
    }

    drawBar() {
        const { paths } = this;

        this.filter.hidden = this.all.length < FILTER_FROM && this.filter.value === "";
        this.bar.hidden = paths.length === 0 && this.filter.hidden;
        if (!this.bar.contains(this.filter)) {
            this.bar.prepend(this.filter);
        }
        if (this.barDrawn === JSON.stringify(paths)) {
            return;
        }
        this.barDrawn = JSON.stringify(paths);
        while (this.bar.lastChild !== this.filter) {
            this.bar.lastChild?.remove();
        }
        if (paths.length > 0) {
            this.bar.append(h("b", {}, `${formatCount(paths.length)} selected`),
                button("copy", "Copy paths", () => copyText(paths.join("\n"))),
                button("trash", "Delete", () => runAndReportErrors(async () => {
                    await deleteNodes(paths);
                }), { class: "danger" }),
                menu("More actions", [
                    { icon: "copy", text: "Copy…",
                        act: () => this.runOnSelection(copyNodes) },
                    { icon: "move", text: "Move…",
                        act: () => this.runOnSelection(moveNodes) },
                    { icon: "down", text: "Export…", act: () => exportNodes(paths) },
                ]),
                button(null, "Clear selection", () => {
                    this.chosen.clear();
                    this.draw();
                }));
        }
    }

    /**
     * Runs an action on the selected children and navigates to the resulting
     * path.
     * @param {(paths: string[]) => Promise<string | null>} act
     */
    async runOnSelection(act) {
        const target = await act(this.paths);

        if (target !== null) {
            this.go(target);
        }
    }

    /** @param {Column} column */
    sort(column) {
        /* Sort all columns except the name in descending order at first,
         * because users usually want the largest or newest znodes. */
        this.down = column === this.column ? !this.down : column !== "name";
        this.column = column;
        this.draw();
    }

    toggleSelectAll() {
        if (this.chosen.size < this.shown.length) {
            this.shown.forEach(({ name }) => this.chosen.add(name));
        } else {
            this.chosen.clear();
        }
        this.draw();
    }

    /** @param {ChildNode} child */
    renderRow({ name, stat }) {
        const path = join(this.path, name);

        return h("div", { class: "row", role: "row", "data-key": name, onclick:
            (/** @type {MouseEvent} */ event) => {
                if (!(event.target instanceof HTMLInputElement)) {
                    event.preventDefault();
                    this.go(path);
                }
            } },
        h("input", { type: "checkbox", checked: this.chosen.has(name),
            "aria-label": `Select ${escapeInvisible(name)}`, onchange: () => {
                if (!this.chosen.delete(name)) {
                    this.chosen.add(name);
                }
                this.draw();
            } }),
        h("a", { class: "name", title: escapeInvisible(name), href:
            linkTo(path) },
        nodeIcon(stat),
        splitNumericSuffix(escapeInvisible(name))),
        h("span", { class: "children" },
            stat?.children ? formatCount(stat.children) : ""),
        h("span", { class: "bytes" }, stat ? formatSize(stat.bytes) : ""),
        h("span", { class: "mtime",
            title: stat?.mtime ? formatDate(stat.mtime) : null },
            stat?.mtime ? formatAge(stat.mtime) : ""),
        h("span", { class: "owner mono" }, stat?.owner ?? ""));
    }
}
