/* Tracks panels with unsaved edits. The edits survive navigation within the
 * console, and the browser asks for confirmation before leaving the page. */
import { api } from "./api.js";

/**
 * The content of one tab of a znode's page.
 * @typedef {{element: HTMLElement}} Panel
 */
/** @typedef {{ensemble: string, path: string, side: string, panel: Panel}} Kept */

class Unsaved {
    constructor() {
        /** @type {Kept[]} */
        this.all = [];
        this.onchange = () => { };
        window.addEventListener("beforeunload", (event) => {
            const typed = [...document.querySelectorAll("dialog textarea")].some(
                (area) => /** @type {HTMLTextAreaElement} */ (area).value !== "");

            if (this.all.length > 0 || typed) {
                event.preventDefault();
                /* Older browsers require this in addition to
                 * preventDefault(). */
                event.returnValue = "";
            }
        });
    }

    /**
     * @param {string} path
     * @param {string} side
     * @returns {Panel | undefined}
     */
    find(path, side) {
        return this.all.find((one) => one.path === path && one.side === side &&
            one.ensemble === api.ensemble)?.panel;
    }

    /**
     * Registers a panel as having unsaved edits.
     * @param {string} path
     * @param {string} side the name of the tab
     * @param {Panel} panel
     */
    add(path, side, panel) {
        if (this.find(path, side) === undefined) {
            this.all.push({ ensemble: api.ensemble, path, side, panel });
            this.onchange();
        }
    }

    /**
     * Unregisters a panel after its edits were saved or discarded.
     * @param {Panel} panel
     */
    remove(panel) {
        this.all = this.all.filter((one) => one.panel !== panel);
        this.onchange();
    }

    clear() {
        this.all = [];
        this.onchange();
    }
}

export const unsaved = new Unsaved();
