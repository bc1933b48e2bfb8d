/* The console's entry point: routing, login, ensemble selection,
 * watches and keyboard shortcuts. */
import { api, ApiError, isUnavailable, linkTo, parentOf } from "./api.js";
import { DeletedNodes } from "./deleted_nodes.js";
import { deleted } from "./deletion.js";
import { closeDialogs, field, formValue, messageOf, selectField, showDialog,
    showToast } from "./dialogs.js";
import { button, h, icon, patchChildren, setChildren } from "./dom.js";
import { Ensemble } from "./ensemble.js";
import { Fences } from "./fences.js";
import { health } from "./health.js";
import { Live } from "./live.js";
import { isLoginLink, logInFromLink, pasteLogin, renderIdentity, takeLoginLink }
    from "./login.js";
import { Node, TABS } from "./node.js";
import { searchBox } from "./search.js";
import { Sessions } from "./sessions.js";
import { Tree } from "./tree.js";
import { escapeInvisible } from "./text.js";
import { unsaved } from "./unsaved.js";
import { cancelHiddenLoads, outdatedBanner, startUpdates } from "./updater.js";
import { Usage } from "./usage.js";

const THEME = "corral-theme";

/** @param {string} path */
function navigate(path) {
    location.hash = linkTo(path);
}

const tree = new Tree(openNode);

/**
 * Navigates to a znode, and reloads it if it is already displayed.
 * @param {string} path
 * @param {string | null} [tab] if omitted, the selected tab is kept
 */
function openNode(path, tab = path === node.path ? node.wanted : null) {
    const before = location.hash;

    location.hash = linkTo(path, tab);
    if (location.hash === before) {
        route();
    }
}

const node = new Node(navigate);
const ensemble = new Ensemble();
const sessions = new Sessions();
const fences = new Fences();
const usage = new Usage();
const deletedNodes = new DeletedNodes(navigate);
const dot = h("a", { class: "dot", href: "#ensemble" });
const alarm = h("div", { class: "alarm", role: "alert", hidden: true });
const names = h("span", { class: "ensembles" });
const who = button("person", "Log in", logInOrOut, { id: "login" });
const left = button("pencil", "", openUnsaved, { class: "unsaved", hidden: true,
    title: "Go to unsaved changes" });
const live = new Live((path) => {
    tree.updater.invalidate();
    if (path === null || path === node.path) {
        node.updater.invalidate();
    }
}, () => health.updater.invalidate());
// Whether the initial load has succeeded, and whether it is in progress.
let begun = false, entering = false;

tree.onshown = updateWatches;
deleted.onback = navigate;
node.ontab = () => recordNodeLocation(location.hash === linkTo(node.path, node.wanted)
    ? "replaceState" : "pushState");
unsaved.onchange = () => {
    left.hidden = unsaved.all.length === 0;
    setChildren(left, icon("pencil"), h("span", {}, `${unsaved.all.length} unsaved`));
    tree.draw();
};

/** @type {Record<string, {show: (wanted?: string) => unknown, hide?: () => void, element: HTMLElement}>} */
const PAGES = { deleted: deletedNodes, ensemble, fences, sessions, usage };

// The URL fragment, icon and label of each link in the header.
const LINKS = [["#/", "tree", "Znodes"], ["#deleted", "trash", "Deleted"],
    ["#ensemble", "servers", "Ensemble"], ["#sessions", "plug", "Sessions"],
    ["#usage", "chart", "Usage"], ["#fences", "fence", "Subtree ACLs"]];

/* ---- Routing ---- */

function updateWatches() {
    const shown = node.forbidden ? [] : [node.path, parentOf(node.path)];

    live.watch([...new Set([...shown, ...tree.watched])]);
}

/**
 * Sets the window title.
 * @param {...(string | undefined | null)} parts empty parts are omitted
 */
function setTitle(...parts) {
    document.title = [...parts, "Corral"].filter(Boolean)
        .map((part) => escapeInvisible(part ?? "")).join(" – ");
}

/**
 * Writes the displayed znode and its tab to the URL and the window title.
 * @param {"pushState" | "replaceState"} method
 */
function recordNodeLocation(method) {
    const { path, wanted } = node;

    history[method]({ visited: true }, "", linkTo(path, wanted));
    setTitle(path, wanted && TABS[wanted]);
}

/**
 * Decodes part of the URL fragment. Invalid escapes are left as they are.
 * @param {string} text
 */
function decodeFragment(text) {
    try {
        return decodeURIComponent(text);
    } catch {
        return text;
    }
}

/**
 * Shows the page that the URL fragment names. Returns false if the fragment
 * names a znode instead.
 * @returns {boolean}
 */
function showPage() {
    // The fragment has the form PAGE or PAGE=ARGUMENT.
    const [hash, encoded] = location.hash.slice(1).split("=");
    const page = Object.keys(PAGES).includes(hash) ? PAGES[hash] : undefined;
    const wanted = encoded && decodeFragment(encoded);

    for (const [name, other] of Object.entries(PAGES)) {
        other.element.hidden = name !== hash;
        if (name !== hash) {
            other.hide?.();
        }
    }
    for (const link of document.querySelectorAll("nav.pages a")) {
        link.classList.toggle("here", link.getAttribute("href") ===
            (page ? `#${hash}` : "#/"));
    }
    document.body.classList.toggle("at-page", page !== undefined);
    document.body.dataset.page = page === undefined ? "" : hash;
    cancelHiddenLoads();
    setTitle(page?.element.getAttribute("aria-label") ?? "Znodes", page && wanted);
    /* The initial load shows the page again when it finishes. Wait for that
     * instead of scanning the subtree twice. */
    if (page !== usage || begun || !entering) {
        Promise.resolve(page?.show(wanted))
            .catch((error) => showToast(messageOf(error), "error"));
    }
    return page !== undefined;
}

async function route() {
    // A znode's fragment has the form PATH or PATH?tab=TAB.
    const [encoded, tab] = location.hash.slice(1).split("?tab=");
    const path = decodeFragment(encoded) || "/";

    closeDialogs();
    if (showPage() || !begun) {
        return;
    }
    /* Narrow screens show either the tree or the znode, so switch to the
     * znode. */
    document.body.classList.add("at-node");

    /* A link without a tab keeps the selected tab. However, the Back and Forward
     * buttons must restore the default tab if that was displayed. */
    const loaded = node.show(path, Object.keys(TABS).includes(tab) ? tab
        : history.state?.visited ? null : undefined);

    recordNodeLocation("replaceState");
    await Promise.all([tree.show(path).catch((error) =>
        showToast(messageOf(error), "error")), loaded]);
    updateWatches();
}

/* ---- Ensemble health ---- */

function showHealth() {
    const { state, text, help } = health.verdict;

    dot.className = `dot ${state}`;
    dot.title = text;
    dot.setAttribute("aria-label", dot.title);
    alarm.hidden = state !== "bad";
    if (state === "bad") {
        patchChildren(alarm, h("b", {}, text), h("ul", {}, help.map((line) =>
            h("li", {}, line))));
    }
}

health.listeners.add(() => {
    showHealth();
    if (!begun && !entering && ["good", "warn"].includes(health.verdict.state)) {
        loadOrPromptLogin();
    }
});

/* ---- Login and ensemble selection ---- */

async function showLogin() {
    const { ids } = await api.json("/whoami");

    api.superuser = ids.some((/** @type {{scheme: string}} */ id) =>
        id.scheme === "super");
    setChildren(who, icon("person"), renderIdentity(ids));
}

/** Navigates to the most recent unsaved edit. */
async function openUnsaved() {
    const { ensemble: other, path, side } = unsaved.all[unsaved.all.length - 1];
    const select = /** @type {HTMLSelectElement | null} */ (
        document.querySelector("select.ensemble"));

    if (other !== api.ensemble && select !== null) {
        select.value = api.ensemble = other;
        await reloadAll();
    }
    openNode(path, side);
}

async function logInOrOut() {
    if (api.login === null) {
        return logIn();
    }
    if (unsaved.all.length > 0 && !await showDialog("Log out?", [
        h("p", {}, "Your unsaved changes to these znodes will be lost:"),
        ...unsaved.all.map(({ path }) =>
            h("p", { class: "mono" }, escapeInvisible(path))),
    ], "Log out", async () => true, "danger")) {
        return null;
    }
    unsaved.clear();
    deleted.clear();
    document.querySelector("#toasts")?.replaceChildren();
    api.setLogin(null);
    showToast("Logged out.");
    return loadOrPromptLogin();
}

/**
 * Shows the login dialog.
 * @param {boolean} [required] the servers reject anonymous clients
 */
async function logIn(required = false) {
    const digest = { digest: "Digest" };
    const sasl = { sasl: "SASL (DIGEST-MD5)" };

    await showDialog("Log in", [
        required && h("p", {}, "These servers require authentication."),
        field("User", "user", { required: true, autocomplete: "username",
            pattern: "[^:]+", title: "The user name must not contain a colon.",
            onpaste: pasteLogin }),
        field("Password", "password", { type: "password", required: true,
            autocomplete: "current-password", onpaste: pasteLogin }),
        selectField("Authentication method", "kind", required ? { ...sasl, ...digest }
            : { ...digest, ...sasl }),
        h("p", { class: "hint" }, "To log in as an administrator, paste the contents of a "
            + "server’s operator.auth file into the User field. An incorrect digest "
            + "password is not rejected, but grants no permissions. If your browser "
            + "presents a client certificate, you do not need to log in."),
    ], "Log in", async (form) => {
        api.setLogin({ user: formValue(form, "user"),
            password: formValue(form, "password"),
            kind: formValue(form, "kind") });
        try {
            await reloadAll();
        } catch (error) {
            api.setLogin(null);
            throw error;
        }
        return true;
    });
}

function ensembleSelector() {
    const { ensembles: all } = api;

    if (all.length < 2) {
        return h("span", { class: "ensemble", title: all[0].servers },
            escapeInvisible(all[0].name));
    }
    const select = h("select", { class: "ensemble", "aria-label": "Ensemble",
        onchange: async () => {
            api.ensemble = select.value;
            health.updater.restart();
            navigate("/");
            await reloadAll();
        } }, all.map(({ name }) => h("option", { value: name,
        selected: name === api.ensemble }, escapeInvisible(name))));

    return select;
}

function toggleTheme() {
    const dark = getComputedStyle(document.documentElement)
        .getPropertyValue("color-scheme").trim() === "dark";

    document.documentElement.dataset.theme = dark ? "light" : "dark";
    localStorage.setItem(THEME, dark ? "light" : "dark");
}

/* ---- Keyboard shortcuts ---- */

/** @type {Record<string, string>} */
const KEYS = { n: "#new", e: "#edit", Delete: ".actions" };

function showShortcuts() {
    showDialog("Keyboard shortcuts", [h("dl", {}, [["/", "Search or go to a path"],
        ["↑ ↓ ← →", "Navigate, expand and collapse the tree"], ["N", "Create a znode"],
        ["E", "Edit the data"], ["Ctrl+S", "Save the data"],
        ["Del", "Delete the znode that is selected in the tree"],
        ["?", "Show this list"]].map(([key, text]) => h("div", {}, h("dt", {},
        h("kbd", {}, key)), h("dd", {}, text))))], "Close", async () => true, "note");
}

/**
 * Runs the shortcut for a key, provided that its button is visible and belongs
 * to the displayed znode. Returns true if the key was handled.
 * @param {string} key
 * @returns {boolean}
 */
function runShortcut(key) {
    const element = KEYS[key] === undefined ? null
        : /** @type {HTMLElement | null} */ (document.querySelector(KEYS[key]));
    const focused = document.activeElement;
    const here = tree.element.contains(focused) || key !== "Delete" &&
        (focused === document.body || node.element.contains(focused));

    if (element === null || !here || element.getClientRects().length === 0 ||
        element.closest("[inert]") !== null) {
        return false;
    }
    if (key === "Delete") {
        node.remove();
    } else {
        /* Leave the focus unchanged, so that the arrow keys still move in
         * the tree. */
        element.click();
    }
    return true;
}

document.addEventListener("keydown", (event) => {
    const target = /** @type {HTMLElement} */ (event.target);

    if (event.ctrlKey || event.metaKey || event.altKey || event.repeat &&
        !event.key.startsWith("Arrow") ||
        target.matches("input, textarea, select") ||
        document.querySelector("dialog[open]") !== null) {
        return;
    }
    if (event.key === "?") {
        showShortcuts();
    } else if (event.key === "/") {
        event.preventDefault();
        document.getElementById("search")?.focus();
    } else if (runShortcut(event.key)) {
        event.preventDefault();
    } else if (target === document.body && event.key.startsWith("Arrow") &&
        !document.body.classList.contains("at-page")) {
        tree.element.focus();
        tree.handleKey(event);
    }
});

/* ---- Startup ---- */

/** Reloads everything for the current user and ensemble. */
async function reloadAll() {
    await api.loadInfo();
    setChildren(names, ensembleSelector());
    await logInFromLink();
    await showLogin();
    node.reset();
    await tree.reset();
    begun = true;
    await route();
}

/** Loads the console, and prompts for a login if the servers require one. If
 * there is no quorum, the health listener retries once a quorum has formed. */
async function loadOrPromptLogin() {
    entering = true;
    try {
        await reloadAll();
    } catch (error) {
        if (!(error instanceof ApiError) || error.status !== 401) {
            node.showError(`Cannot load the znodes${isUnavailable(error)
                ? ". They will appear when the ensemble is available" : `: ${messageOf(error)}`}.`);
            return;
        }
        api.setLogin(null);
        setChildren(who, icon("person"), h("span", {}, "Log in"));
        // Discard the znodes that were loaded for the previous user.
        await tree.reset().catch(() => { });
        await node.show("/");
        await logIn(true);
    } finally {
        entering = false;
    }
}

async function start() {
    const theme = localStorage.getItem(THEME);

    if (theme !== null) {
        document.documentElement.dataset.theme = theme;
    }
    document.body.append(
        h("header", { class: "top" },
            h("a", { href: "#/", class: "brand" }, "Corral"), dot, names,
            searchBox(navigate),
            h("nav", { class: "pages", "aria-label": "Pages" },
                LINKS.map(([href, picture, text]) =>
                    h("a", { href, title: text }, icon(picture), h("span", {}, text)))),
            left, who, button("moon", "", toggleTheme,
                { title: "Switch between light and dark theme", class: "theme" }),
            button(null, "?", showShortcuts, { title: "Keyboard shortcuts",
                class: "help" })),
        outdatedBanner, alarm,
        h("main", {}, tree.element, node.element, ensemble.element,
            deletedNodes.element, fences.element, sessions.element, usage.element),
        deleted.element, h("div", { id: "toasts" }));
    takeLoginLink();
    window.addEventListener("hashchange",
        () => isLoginLink() ? location.reload() : route());
    document.addEventListener("login", () => logIn());
    entering = true;
    showPage();
    showHealth();
    startUpdates();
    health.updater.restart();
    node.showError("Connecting…");
    await loadOrPromptLogin();
    if (!begun && !usage.element.hidden) {
        showPage();
    }
    tree.element.focus();
}

start().catch((error) => document.body.append(h("p", { class: "empty" },
    messageOf(error))));
