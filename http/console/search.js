/* The search field. Input that starts with "/" is completed as a path. Other
 * input is searched for in znode names, and then in znode data. */
import { api, apiPath, join, parentOf } from "./api.js";
import { messageOf } from "./dialogs.js";
import { h, icon, setChildren } from "./dom.js";
import { escapeInvisible } from "./text.js";

const FOUND_MAX = 200, IN_DATA_MAX = 50, COMPLETED_MAX = 20;
const WAIT_MS = 250;

/**
 * @param {(path: string) => void} go
 * @returns {HTMLElement}
 */
export function searchBox(go) {
    const found = h("div", { class: "found", role: "listbox", onmousedown:
        (/** @type {Event} */ event) => event.preventDefault() });
    let running = new AbortController();
    let timer = 0;
    const close = () => {
        running.abort();
        setChildren(found);
    };
    const choose = (/** @type {string} */ path) => {
        close();
        input.value = "";
        go(path);
    };
    const input = h("input", { type: "search", id: "search", placeholder:
        "Search or enter a path", "aria-label": "Search", spellcheck:
        "false", autocomplete: "off", oninput: () => {
        clearTimeout(timer);
        close();
        if (input.value.trim() !== "") {
            timer = window.setTimeout(() => {
                running = new AbortController();
                runSearch(input.value.startsWith("/") ? completePath
                    : searchNamesAndData,
                    input.value, found, choose, running.signal);
            }, WAIT_MS);
        }
    }, onkeydown: (/** @type {KeyboardEvent} */ event) => {
        const first = found.querySelector("button");

        if (event.key === "Tab" && !event.shiftKey && first !== null &&
            input.value.startsWith("/")) {
            /* Tab completes the path, as it does in a shell. */
            event.preventDefault();
            input.value = `${first.dataset.path}${first.dataset.more ?? ""}`;
            input.dispatchEvent(new Event("input"));
        } else if (event.key === "Enter") {
            if (input.value.startsWith("/")) {
                choose(input.value.replace(/(?<=.)\/+$/u, ""));
            } else if (first !== null) {
                first.click();
            }
        }
    } });

    return h("div", { class: "search", onkeydown:
        (/** @type {KeyboardEvent} */ event) => {
            const places = [input, ...found.querySelectorAll("button")];
            const at = places.findIndex((one) => one === document.activeElement);

            if (event.key === "ArrowDown" || event.key === "ArrowUp") {
                event.preventDefault();
                places[at + (event.key === "ArrowDown" ? 1 : -1)]?.focus();
            } else if (event.key === "Escape") {
                close();
                places[at]?.blur();
            }
        }, onfocusout: (/** @type {FocusEvent} */ event) => {
        const to = /** @type {HTMLElement | null} */ (event.relatedTarget);

        if (!to?.closest(".search")) {
            close();
        }
    } }, icon("search"), input, found);
}

/**
 * Adds a search result.
 * @typedef {(path: string, children?: number) => void} Add
 */
/**
 * Starts a new section of search results.
 * @typedef {(title: string) => void} Begin
 */
/**
 * Performs a search and returns the status message to show after the results.
 * @typedef {(text: string, add: Add, begin: Begin, signal: AbortSignal) => Promise<string>} Look
 */

/**
 * Runs a search and renders its results as they arrive.
 * @param {Look} looks
 * @param {string} text
 * @param {HTMLElement} found
 * @param {(path: string) => void} choose
 * @param {AbortSignal} signal
 */
async function runSearch(looks, text, found, choose, signal) {
    const state = h("p", {}, "Searching…");

    setChildren(found, state);
    try {
        setChildren(state, await looks(text, (path, children = 0) => state.before(
            h("button", { type: "button", role: "option", "data-path": path,
                "data-more": children > 0 ? "/" : null,
                onclick: () => choose(path) }, escapeInvisible(path))),
        (title) => state.before(h("h3", {}, title)), signal));
    } catch (error) {
        if (!signal.aborted) {
            setChildren(state, messageOf(error));
        }
    }
}

/**
 * Lists the znodes that complete a partial path.
 * @type {Look}
 */
async function completePath(path, add, _begin, signal) {
    const parent = parentOf(path), name = path.slice(path.lastIndexOf("/") + 1);
    const itself = name === "" ? null : await api.json(apiPath("node", path),
        { query: { nodata: true }, signal }).catch(() => null);
    const page = await api.json(apiPath("children", parent), { signal, query:
        { stat: true, limit: COMPLETED_MAX, ...name === "" ? {} : { after: name } } });
    const children = page.children.filter(
        (/** @type {import("./api.js").ChildNode} */ child) =>
            child.name.startsWith(name));

    if (itself !== null) {
        add(path, itself.stat.children);
    }
    for (const child of children) {
        add(join(parent, child.name), child.stat?.children);
    }
    return itself === null && children.length === 0 ? "No matching znodes." : "";
}

/**
 * Searches for a text in znode names, and then in znode data.
 * @type {Look}
 */
async function searchNamesAndData(given, add, begin, signal) {
    const text = given.trim();
    let names = 0, data = 0;

    for await (const line of api.streamJson("/tree/", { signal,
        query: { match: text, limit: FOUND_MAX } })) {
        if (line.path !== undefined) {
            names++;
            add(line.path);
        }
    }
    for await (const line of api.streamJson("/find/", { signal,
        query: { text, limit: IN_DATA_MAX } })) {
        if (line.path !== undefined) {
            if (data++ === 0) {
                begin("Matches in data");
            }
            add(line.path);
        }
    }
    return names + data === 0 ? "No znode names or data match."
        : names >= FOUND_MAX || data >= IN_DATA_MAX
            ? "Showing the first matches. Use “corral find” to list all of them." : "";
}
