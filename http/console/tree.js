/* The navigation tree. Children are loaded one page at a time when a znode
 * is expanded, and only the visible rows are rendered. */
import { api, apiPath, isForbidden, isUnavailable, join, nameOf, parentOf }
    from "./api.js";
import { runAndReportErrors } from "./dialogs.js";
import { h, icon, isNarrow, nodeIcon } from "./dom.js";
import { Rows } from "./rows.js";
import { escapeInvisible, formatCount } from "./text.js";
import { unsaved } from "./unsaved.js";
import { Updater } from "./updater.js";

/** @typedef {import("./api.js").Stat} Stat */
/** @typedef {{stat: Stat, left: number, children: import("./api.js").ChildNode[]}} Page */

// Row heights in pixels. Narrow screens use taller rows for touch input.
const ROW = 28, ROW_NARROW = 42;
const PAGE = 300, PAGE_MAX = 10000;
const NEW_MS = 3000; // How long a changed row stays highlighted.

/**
 * Throws the error unless it concerns only the requested znode.
 * @param {unknown} error
 * @param {AbortSignal} [signal]
 */
function rethrowOutage(error, signal) {
    if (signal?.aborted || isUnavailable(error)) {
        throw error;
    }
}

/**
 * Returns the stat of a znode, or null if it is missing or unreadable.
 * @param {string} path
 * @param {AbortSignal} [signal]
 * @returns {Promise<Stat | null>}
 */
async function fetchStat(path, signal) {
    try {
        return (await api.json(apiPath("node", path),
            { query: { nodata: true }, signal })).stat;
    } catch (error) {
        rethrowOutage(error, signal);
        return null;
    }
}

/** A znode that has been loaded into the tree. */
class Item {
    /**
     * @param {string} path
     * @param {Stat | null} stat null if the user may not read the znode
     * @param {number} depth
     */
    constructor(path, stat, depth) {
        this.path = path;
        this.stat = stat;
        this.depth = depth;
        this.open = false;
        /** @type {Item[]} */
        this.children = [];
        this.left = 0; // The number of children that have not been loaded yet.
        // The name at which the loaded pages end. Children that were fetched
        // individually can be beyond this name.
        this.after = "";
        this.listing = ""; // Identifies the result of the latest reload.
        this.loading = false;
        // The sequence numbers of the latest reload that has started and of the
        // latest reload that has finished. Responses can arrive in any order.
        this.loadStarted = 0;
        this.loadFinished = 0;
        this.forbidden = false; // A request for the children has been denied.
        // When a change was last noticed, in milliseconds since the Unix epoch.
        this.changed = 0;
    }

    /**
     * Inserts a child in sorted order, unless another request has already loaded
     * that child. Returns the child's item in the tree.
     * @param {Item} child
     */
    add(child) {
        const known = this.children.find(({ path }) => path === child.path);

        if (known === undefined) {
            const next = this.children.findIndex(({ path }) => path > child.path);

            this.children.splice(next < 0 ? this.children.length : next, 0, child);
        }
        return known ?? child;
    }
}

/**
 * A row of the tree. If "more" is true, the row is a placeholder for the item's
 * unloaded children.
 * @typedef {{item: Item, more: boolean}} Row
 */

export class Tree {
    /** @param {(path: string) => void} onselect */
    constructor(onselect) {
        this.onselect = onselect;
        this.root = new Item("/", null, 0);
        this.selected = "/";
        /** @type {Row[]} */
        this.shown = [];
        /** @type {() => void} */
        this.onshown = () => { };
        this.rows = new Rows(isNarrow() ? ROW_NARROW : ROW,
            (index) => this.renderRow(index),
            { class: "tree", role: "tree", tabindex: 0, "aria-label": "Znodes",
                "aria-activedescendant": "selected",
                onkeydown: (/** @type {KeyboardEvent} */ event) =>
                    this.handleKey(event) });
        /**
         * The rows in the viewport.
         * @type {Row[]}
         */
        this.visible = [];
        this.rows.onseen = (first, last) => {
            this.visible = this.shown.slice(first, last + 1);
            this.readMore();
        };
        this.element = this.rows.element;
        /* The znode's page reports errors. */
        this.updater = new Updater(this.element, (signal) => this.update(signal),
            { paced: true, fail: () => { } });
    }

    /** Discards all loaded znodes and reloads the root, for example after
     * switching to another ensemble or user. */
    async reset() {
        this.root = new Item("/", null, 0);
        this.rows.show(0); // The listeners of the rows refer to the discarded items.
        this.updater.restart();
        this.draw();
        await this.expand(this.root);
    }

    /* ---- Loading ---- */

    /**
     * Returns the item for a path, or null if it has not been loaded.
     * @param {string} path
     * @returns {Item | null}
     */
    find(path) {
        let item = this.root;

        while (item.path !== path) {
            const next = item.children.find((child) => path === child.path ||
                path.startsWith(`${child.path}/`));

            if (next === undefined) {
                return null;
            }
            item = next;
        }
        return item;
    }

    /**
     * Fetches as many children as were loaded before, and at least one page. A
     * complete list may grow, so that it stays complete.
     * @param {Item} item
     * @param {AbortSignal} [signal]
     */
    async fetchLoadedChildren(item, signal) {
        const wanted = Math.max(PAGE, item.left === 0 ? item.children.length + 20
            : item.children.filter(({ path }) => nameOf(path) <= item.after).length);
        let page = await this.fetchChildren(item,
            { limit: Math.min(PAGE_MAX, wanted) }, signal);

        while (page.left > 0 && page.children.length > 0 && page.children.length < wanted) {
            const { children } = page;

            page = await this.fetchChildren(item, { after: children[children.length - 1].name,
                limit: Math.min(PAGE_MAX, wanted - children.length) }, signal);
            page.children = children.concat(page.children);
        }
        return page;
    }

    /**
     * Fetches the child on the way to the selected znode, if the tree displays
     * that child but the page ends before it.
     * @param {Item} item
     * @param {Page} page
     * @param {AbortSignal} [signal]
     */
    async fetchDistantChild(item, page, signal) {
        const child = item.children.find(({ path }) =>
            `${this.selected}/`.startsWith(`${path}/`));

        if (child === undefined || page.left === 0 ||
            page.children.some(({ name }) => name === nameOf(child.path))) {
            return null;
        }
        const stat = await fetchStat(child.path, signal);

        return stat && new Item(child.path, stat, child.depth);
    }

    /**
     * Reloads an item's children, and redraws the tree if they have changed.
     * @param {Item} item
     * @param {AbortSignal} [signal]
     */
    async load(item, signal) {
        const load = ++item.loadStarted;
        const page = await this.fetchLoadedChildren(item, signal).catch((error) => {
            if (!isForbidden(error)) {
                throw error;
            }
            return null;
        });
        const distant = page && await this.fetchDistantChild(item, page, signal);
        const listing = JSON.stringify([page, distant?.stat]);

        /* Discard the result if a later reload has finished. */
        if (load < item.loadFinished) {
            return;
        }
        item.loadFinished = load;
        if (listing === item.listing && item.children.length ===
            (page?.children.length ?? 0) + (distant === null ? 0 : 1)) {
            return;
        }
        item.listing = listing;
        if (page === null) {
            /* Collapse the item. The znode's page reports the permission
             * error. */
            item.open = false;
            item.stat = null;
            item.forbidden = true;
        }
        const old = new Map(item.children.map((child) => [child.path, child]));
        const children = page === null ? [] : this.applyPage(item, page);

        item.children = children.concat(distant ?? []).map((child) => {
            const known = old.get(child.path);

            if (known === undefined) {
                child.changed = old.size > 0 ? Date.now() : 0;
                return child;
            }
            if (known.stat?.mzxid !== child.stat?.mzxid) {
                known.changed = Date.now();
            }
            known.stat = child.stat;
            known.open = known.open && child.stat !== null;
            return known;
        });
        this.draw();
    }

    /**
     * @param {Item} item
     * @param {Record<string, string | number | boolean>} query
     * @param {AbortSignal} [signal]
     * @returns {Promise<Page>}
     */
    fetchChildren(item, query, signal) {
        return api.json(apiPath("children", item.path),
            { query: { stat: true, ...query }, signal });
    }

    /**
     * Updates an item from a page of its children, and returns new items for
     * those children.
     * @param {Item} item
     * @param {Page} page
     */
    applyPage(item, page) {
        item.stat = page.stat;
        item.left = page.left;
        item.after = page.children[page.children.length - 1]?.name ?? "";
        return page.children.map((child) =>
            new Item(join(item.path, child.name), child.stat, item.depth + 1));
    }

    /** Loads the next page of children if a placeholder is visible. */
    readMore() {
        const row = this.visible.find(({ more }) => more);

        if (row !== undefined && !row.item.loading) {
            const { item } = row, { after } = item;

            item.loading = true;
            runAndReportErrors(async () => {
                try {
                    const page = await this.fetchChildren(item, { limit: PAGE, after });

                    /* Discard the page if a reload has moved the end of the list. */
                    if (after === item.after) {
                        /* Reloads in progress would drop this page again. */
                        item.loadFinished = ++item.loadStarted;
                        this.applyPage(item, page).forEach((child) => item.add(child));
                    }
                } finally {
                    item.loading = false;
                }
                this.draw();
            });
        }
    }

    /** @param {Item} item */
    async expand(item) {
        item.open = true;
        item.listing = "";
        await this.load(item);
    }

    /** @param {Item} item */
    toggle(item) {
        if (item.open) {
            item.open = false;
            this.draw();
        } else {
            runAndReportErrors(() => this.expand(item));
        }
    }

    /**
     * Expands a znode if it has children. The count of a collapsed znode is not
     * watched, so a count of zero may be outdated.
     * @param {Item} item
     */
    async expandIfParent(item) {
        if (item.stat?.children === 0) {
            await this.refresh(item.path);
        }
        if ((item.stat?.children ?? 0) > 0 && !item.open) {
            await this.expand(item);
        }
    }

    /**
     * Expands the ancestors of a znode, selects it and scrolls it into view.
     * @param {string} path
     */
    async show(path) {
        const names = path.split("/").filter((name) => name !== "");
        let item = this.root;

        this.selected = path;
        for (const name of names) {
            const wanted = join(item.path, name);

            if (!item.open) {
                await this.expand(item);
            } else if (this.find(wanted) === null) {
                /* The child may be new. Reload the list first, because a later
                 * reload could move the child's row out of view. */
                await this.refresh(item.path);
            }
            let child = item.children.find((one) => one.path === wanted);

            if (child === undefined && item.left === 0) {
                break;
            }
            if (child === undefined) {
                /* The child may be on a page that is not loaded yet, so
                 * fetch it individually. */
                const stat = await fetchStat(wanted);

                if (stat === null) {
                    break;
                }
                child = item.add(new Item(wanted, stat, item.depth + 1));
            }
            item = child;
        }
        this.draw();
        if (path === this.selected) {
            this.rows.scrollToRow(this.shown.findIndex((row) =>
                row.item.path === path && !row.more));
        }
    }

    /* ---- Updates ---- */

    /** Returns the paths to watch, which are the expanded znodes in the tree. */
    get watched() {
        return this.shown.filter((row) => row.item.open && !row.more)
            .map((row) => row.item.path);
    }

    /**
     * Reloads a znode and, if it is expanded, its children. Throws only if the
     * servers are unavailable or the request is canceled.
     * @param {string} path
     * @param {AbortSignal} [signal]
     */
    async refresh(path, signal) {
        const item = this.find(path);

        if (item?.open) {
            await this.load(item, signal).catch(async (error) => {
                rethrowOutage(error, signal);
                if (path !== "/") {
                    await this.refresh(parentOf(path), signal);
                }
            });
        } else if (item !== null) {
            const stat = await fetchStat(path, signal) ?? item.stat;

            if (JSON.stringify(stat) !== JSON.stringify(item.stat)) {
                item.stat = stat;
                this.draw();
            }
        }
    }

    /**
     * Reloads the lists to which the visible rows belong.
     * @param {AbortSignal} signal
     */
    async update(signal) {
        const paths = this.visible.flatMap(({ item }) =>
            item.open ? [parentOf(item.path), item.path] : parentOf(item.path));

        for (const path of new Set(paths)) {
            await this.refresh(path, signal);
        }
    }

    /* ---- Rendering ---- */

    draw() {
        /** @type {Row[]} */
        const shown = [];
        /** @type {(item: Item) => void} */
        const add = (item) => {
            shown.push({ item, more: false });
            if (item.open) {
                item.children.forEach(add);
                if (item.left > 0) {
                    shown.push({ item, more: true });
                }
            }
        };

        add(this.root);
        this.shown = shown;
        this.rows.show(shown.length);
        this.onshown();
    }

    /** @param {number} index */
    renderRow(index) {
        const { item, more } = this.shown[index];
        const depth = item.depth + (more ? 1 : 0);
        const selected = !more && item.path === this.selected;
        const children = item.stat?.children ?? 0;
        const inside = `padding-left: ${6 + depth * 16}px`;

        if (more) {
            return h("div", { class: "row more", style: inside },
                `${formatCount(item.left)} more…`);
        }
        return h("div", { class: `row${selected ? " selected" : ""}${
            Date.now() - item.changed < NEW_MS ? " changed" : ""}`,
            "data-key": `${item.changed} ${item.path}`,
            style: inside, role: "treeitem", "aria-selected":
                String(selected), id: selected ? "selected" : null,
            "aria-level": depth + 1, "aria-expanded":
                children > 0 ? String(item.open) : null,
            title: escapeInvisible(item.path), onclick: () => {
                runAndReportErrors(() => this.expandIfParent(item));
                this.onselect(item.path);
            } },
            h("span", { class: `twist${children > 0 ? "" : " none"}${
                item.open ? " open" : ""}`,
                onclick: (/** @type {Event} */ event) => {
                    event.stopPropagation();
                    this.toggle(item);
                } }),
            /* The root has no stat until it has been loaded. */
            item === this.root && item.stat === null && !item.forbidden ? icon("folder")
                : nodeIcon(item.stat),
            h("span", { class: "name" }, item.path === "/" ? "/"
                : escapeInvisible(nameOf(item.path))),
            unsaved.all.some(({ path }) => path === item.path) && icon("pencil"),
            children > 0 && h("span", { class: "count" }, formatCount(children)));
    }

    /** @param {KeyboardEvent} event */
    handleKey(event) {
        const index = this.shown.findIndex((row) =>
            !row.more && row.item.path === this.selected);
        const item = this.shown[index]?.item ?? this.root;
        const step = { ArrowDown: 1, ArrowUp: -1, PageDown: 15, PageUp: -15,
            Home: -this.shown.length, End: this.shown.length }[event.key];

        if (step !== undefined) {
            let next = Math.max(0, Math.min(this.shown.length - 1, index + step));

            next -= this.shown[next].more ? 1 : 0;
            this.onselect(this.shown[next].item.path);
        } else if (event.key === "ArrowRight" && !item.open) {
            this.toggle(item);
        } else if (event.key === "ArrowLeft") {
            if (item.open) {
                this.toggle(item);
            } else {
                this.onselect(parentOf(item.path));
            }
        } else {
            return;
        }
        event.preventDefault();
    }
}
