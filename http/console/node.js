/* The znode page: its header, action menu and tabs. */
import { accessPanel } from "./access.js";
import { api, ApiError, apiPath, isForbidden, isUnavailable, linkTo, linkToSessions,
    nameOf, parentOf } from "./api.js";
import { copyNodes, createNode, explainBackup, exportNodes, importNodes, moveNodes }
    from "./actions.js";
import { Children } from "./children.js";
import { Data } from "./data.js";
import { deleteNodes } from "./deletion.js";
import { copyText, messageOf } from "./dialogs.js";
import { button, h, icon, padlock, patchChildren, setChildren } from "./dom.js";
import { healthSummary } from "./ensemble.js";
import { fenceBadges } from "./fences.js";
import { health } from "./health.js";
import { logInHint } from "./login.js";
import { menu } from "./menu.js";
import { quotaPanel } from "./quota.js";
import { sizesPanel } from "./sizes.js";
import { escapeInvisible, formatAge, formatCount, formatDate, formatSize, pluralize }
    from "./text.js";
import { Timeline } from "./timeline.js";
import { unsaved } from "./unsaved.js";
import { Updater } from "./updater.js";

/** @typedef {import("./api.js").Content} Content */

/** @type {Record<string, string>} */
export const TABS = { children: "Children", data: "Data", sizes: "Sizes",
    history: "History", acl: "ACL", quota: "Quota", details: "Details" };
const OF_PARENTS = ["children", "sizes"];

export class Node {
    /** @param {(path: string) => void} go navigates to another znode */
    constructor(go) {
        this.go = go;
        this.path = "/";
        /**
         * The selected tab. If null, the page shows the children if there are
         * any, and otherwise the data.
         * @type {string | null}
         */
        this.wanted = null;
        this.ontab = () => { }; // Called when the user selects a tab.
        /** @type {Content | null} */
        this.content = null;
        // Access was denied, so do not watch the znode: a subtree ACL would
        // deny the watch too.
        this.forbidden = false;
        this.data = this.dataPanelFor("/");
        this.children = new Children("/", go);
        this.health = h("div");
        this.facts = h("span", { class: "facts" });
        this.fences = h("span", { class: "facts" });
        this.tabs = h("div", { class: "tabs", role: "tablist" });
        this.headed = ""; // The path for which the header was last rendered.
        health.listeners.add(() => this.drawHealth());
        this.head = h("div");
        this.body = h("div", { class: "side" });
        // The tab and path for which the body was last rendered.
        this.drawn = "";
        this.details = h("div");
        this.element = h("section", { class: "node", "aria-label": "Znode" },
            this.head, this.body);
        this.updater = new Updater(this.element, (signal) => this.load(signal),
            { fail: (error) => this.drawFailure(error) });
    }

    /**
     * Returns the Data panel for a path, reusing the panel that holds unsaved
     * edits if there is one.
     * @param {string} path
     * @returns {Data}
     */
    dataPanelFor(path) {
        return /** @type {Data | undefined} */ (unsaved.find(path, "data")) ??
            new Data(() => this.updater.refresh());
    }

    /**
     * @param {string} path
     * @param {string | null} [tab]
     *     null for the default tab; if omitted, the selected tab is kept
     */
    async show(path, tab) {
        const isNew = path !== this.content?.path;

        if (path !== this.path) {
            this.path = path;
            this.reset();
            this.wanted = this.wanted === "children" ? null : this.wanted;
            /* Disable the header while it still belongs to the previous
             * znode. */
            this.head.toggleAttribute("inert", true);
        }
        this.wanted = tab === undefined ? this.wanted : tab;
        if (isNew) {
            await this.updater.restart();
        } else {
            this.draw();
            await this.updater.refresh();
        }
    }

    /** @param {AbortSignal} signal */
    async load(signal) {
        const { path, content } = this, call = apiPath("node", path);
        /* The data can be large, so read it only if the stat has changed. */
        const unchanged = content !== null && JSON.stringify(content.stat) === JSON.stringify(
            (await api.json(call, { query: { nodata: true }, signal })).stat);

        if (!unchanged) {
            const latest = await api.getWithEtag(call, { signal });

            this.forbidden = false;
            this.content = latest;
            this.data.show(latest);
            this.children.updater.invalidate();
        }
        this.draw();

        const badges = await fenceBadges(path, signal);

        if (!signal.aborted) {
            patchChildren(this.fences, badges);
        }
    }

    /** @param {unknown} error why the znode could not be loaded */
    drawFailure(error) {
        const { path } = this;

        this.forbidden = isForbidden(error);
        if (this.forbidden) {
            this.showError("You do not have permission to read this path.",
                logInHint("The znode’s ACL or a subtree ACL denies access. Log in as "
                    + "a user who has the Read permission."));
        } else if (error instanceof ApiError && error.name === "NO_NODE") {
            this.showError("This znode does not exist.",
                new Timeline(path, () => this.updater.refresh(), restoreHint(path)).element);
        } else {
            this.showError(isUnavailable(error) ? "Cannot load this znode because the "
                + "ensemble is unavailable." : messageOf(error));
        }
    }

    /**
     * Shows why the znode cannot be read, preserving any unsaved edits.
     * @param {string} why
     * @param {HTMLElement | false} [help]
     */
    showError(why, help = false) {
        const kept = unsaved.find(this.path, this.activeTab);

        this.content = null;
        this.headed = "";
        setChildren(this.head, this.breadcrumbs(),
            h("p", { class: "empty" }, this.forbidden && padlock(), why), help);
        this.head.toggleAttribute("inert", false);
        if (kept === undefined) {
            this.drawn = "";
            setChildren(this.body);
        } else if (!this.body.contains(kept.element)) {
            this.drawn = "";
            setChildren(this.body, kept.element);
        }
    }

    /** Returns the breadcrumb navigation for the current path. */
    breadcrumbs() {
        const names = this.path.split("/").filter((name) => name !== "");
        const root = names.length === 0;

        return h("nav", { class: "trail", "aria-label": "Path" },
            button("tree", "", () => document.body.classList.remove("at-node"),
                { title: "Back to the tree", class: "back" }),
            !root && h("a", { href: "#/" }, "/"),
            names.map((name, i) => [i > 0 && h("span", {}, "/"), h("a", { href:
                linkTo(`/${names.slice(0, i + 1).join("/")}`) },
                escapeInvisible(name))]).flat(),
            !root && button("copy", "", () => copyText(this.path),
                { title: "Copy path", class: "copy" }));
    }

    renderActions() {
        const { path } = this;
        const then = (/** @type {string | null} */ made) => made !== null &&
            this.go(made);

        return h("div", { class: "actions" },
            button("plus", "New", async () => then(await createNode(path)),
                { title: "Create a child znode (N)", id: "new" }),
            menu("More actions", [
                !this.isSystemNode && { icon: "copy", text: "Copy…", act: async () =>
                    then(await copyNodes([path])) },
                !this.isSystemNode && { icon: "move", text: "Move or rename…",
                    act: async () => then(await moveNodes([path])) },
                { icon: "down", text: "Export…", act: () => exportNodes([path]) },
                { icon: "up", text: "Import…", act: async () =>
                    then(await importNodes(path)) },
                path === "/" && { icon: "undo", text: "Backup and restore…",
                    act: explainBackup },
                !this.isSystemNode && { icon: "trash", text: "Delete…", key: "Del",
                    danger: true, act: () => this.remove() },
            ]));
    }

    /** Returns true for system znodes, which cannot be copied, moved or
     * deleted. */
    get isSystemNode() {
        return this.path === "/" || this.path === "/zookeeper" ||
            this.path.startsWith("/zookeeper/");
    }

    async remove() {
        const { path } = this;

        if (!this.isSystemNode && await deleteNodes([path])) {
            this.go(parentOf(path));
        }
    }

    /** Discards the loaded content, for example when the user changes. */
    reset() {
        this.content = null;
        this.drawn = "";
        this.data = this.dataPanelFor(this.path);
        this.children = new Children(this.path, this.go);
    }

    /** Shows the ensemble's health on the root znode's page. */
    drawHealth() {
        /* An outage is omitted here, because a banner reports it on every
         * page. */
        const { state } = health.verdict;

        patchChildren(this.health,
            this.path === "/" && state !== "bad" && healthSummary());
    }

    /** Returns the name of the active tab. */
    get activeTab() {
        const fits = this.content === null || this.content.stat.children === 0
            ? "data" : "children";

        return this.wanted === "children" || fits === "data" &&
            this.wanted === "sizes" ? fits
            : this.wanted ?? (this.data.draft === null ? fits : "data");
    }

    /** @param {Content} content */
    drawFacts({ path, stat }) {
        patchChildren(this.facts, stat.owner !== null && h("span", { class: "badge" },
            icon("clock"), "ephemeral, owned by session ",
            h("a", { href: linkToSessions(stat.owner) }, stat.owner)),
        path !== "/" && ` version ${formatCount(stat.version)}`,
        stat.mtime > 0 && `, modified ${formatAge(stat.mtime)}`);
    }

    /** @param {Content} content */
    drawTabs({ stat }) {
        const focused = this.tabs.contains(document.activeElement)
            ? document.activeElement?.id : "";
        /** @type {Record<string, string>} */
        const much = { children: formatCount(stat.children),
            data: stat.bytes > 0 ? formatSize(stat.bytes) : "" };

        patchChildren(this.tabs, Object.entries(TABS).map(([side, text]) =>
            (!OF_PARENTS.includes(side) || stat.children > 0) && h("button", {
                type: "button", role: "tab", id: `side-${side}`,
                "aria-selected": String(side === this.activeTab), onclick: () => {
                    this.wanted = side;
                    this.ontab();
                    this.draw();
                } }, `${text} ${much[side] ?? ""}`.trim())));
        if (focused) {
            document.getElementById(focused)?.focus();
        }

        const create = document.getElementById("new");

        create?.classList.toggle("primary", this.activeTab === "children");
        /* Ephemeral znodes cannot have children. */
        create?.toggleAttribute("hidden", stat.owner !== null);
    }

    draw() {
        const { content } = this;

        if (content === null) {
            return;
        }
        if (this.headed !== content.path) {
            /* Rebuild the header only for a new path, so that an open menu
             * stays open. */
            this.headed = content.path;
            setChildren(this.fences);
            setChildren(this.head, this.breadcrumbs(),
                h("header", {}, h("div", { class: "title" },
                h("h1", {}, escapeInvisible(nameOf(this.path)) || "/"), this.facts,
                this.fences), this.renderActions()), this.health, this.tabs);
        }
        this.drawFacts(content);
        this.drawTabs(content);
        this.drawHealth();
        this.head.toggleAttribute("inert", false);
        this.drawBody(content);
    }

    /**
     * Renders the active tab without replacing a form that may be in use.
     * @param {Content} content
     */
    drawBody({ path, stat }) {
        const wanted = `${this.activeTab} ${path}`;

        patchChildren(this.details, statTable(stat));
        if (wanted !== this.drawn) {
            this.drawn = wanted;
            setChildren(this.body, this.renderTab(path));
        }
    }

    /** @param {string} path */
    renderTab(path) {
        const kept = unsaved.find(path, this.activeTab);

        if (kept !== undefined) {
            return kept.element;
        }
        switch (this.activeTab) {
            case "acl":
                return accessPanel(path);
            case "quota":
                return quotaPanel(path);
            case "children":
                this.children.updater.refresh();
                this.children.recipe.updater.refresh();
                return this.children.element;
            case "sizes":
                return sizesPanel(path);
            case "history":
                return new Timeline(path, () => this.updater.refresh()).element;
            case "details":
                return this.details;
            default:
                return this.data.element;
        }
    }
}

/**
 * Returns instructions for restoring a missing znode from a backup.
 * @param {string} path
 */
function restoreHint(path) {
    const word = /^[\w./-]+$/u.test(path) ? path : "PATH";

    return h("div", { class: "hint" }, h("p", {}, "To recover a deleted znode and its "
        + "descendants from a backup, run:"),
    h("pre", {}, `corral backup export BACKUP ${word} | corral import`));
}

/** @param {import("./api.js").Stat} stat */
function statTable(stat) {
    const hex = (/** @type {number} */ zxid) => `0x${zxid.toString(16)}`;
    /** @type {[string, string, string][]} */
    const rows = [
        ["Created", stat.ctime > 0 ? formatDate(stat.ctime) : "With the ensemble",
            `zxid ${hex(stat.czxid)}`],
        ["Modified", stat.mtime > 0 ? formatDate(stat.mtime) : "Never",
            `zxid ${hex(stat.mzxid)}`],
        ["Data version", formatCount(stat.version), ""],
        ["Child version", formatCount(stat.cversion), `zxid ${hex(stat.pzxid)}`],
        ["ACL version", formatCount(stat.aversion), ""],
        ["Size", pluralize(stat.bytes, "byte"), ""],
        ["Children", formatCount(stat.children), ""],
        ["Owner session", stat.owner ?? "None (not ephemeral)", ""],
    ];

    return h("table", { class: "details" }, h("tbody", {}, rows.map((row) =>
        h("tr", {}, h("th", { scope: "row" }, row[0]), h("td", {}, row[1]),
            h("td", { class: "quiet" }, row[2])))));
}
