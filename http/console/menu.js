/* A button that opens a drop-down menu of actions. */
import { button, h, icon } from "./dom.js";

/** @typedef {{icon: string, text: string, act: () => void, danger?: boolean, key?: string}} Action */

/**
 * @param {string} title
 * @param {(Action | false)[]} actions
 * @returns {HTMLElement}
 */
export function menu(title, actions) {
    const list = h("div", { class: "menu", role: "menu", hidden: true },
        actions.map((action) => action !== false && h("button", { type: "button",
            role: "menuitem", class: action.danger ? "danger" : null,
            onclick: () => {
                open(false);
                action.act();
            } }, icon(action.icon), h("span", {}, action.text),
        action.key !== undefined && h("kbd", {}, action.key))));
    const opener = button("more", "", () => open(Boolean(list.hidden)),
        { title, "aria-haspopup": "menu", "aria-expanded": "false" });
    const open = (/** @type {boolean} */ shown) => {
        list.hidden = !shown;
        opener.setAttribute("aria-expanded", String(shown));
        if (shown) {
            list.querySelector("button")?.focus();
        } else if (list.contains(document.activeElement)) {
            opener.focus();
        }
    };
    /** @type {(event: KeyboardEvent) => void} */
    const press = (event) => {
        const items = [...list.querySelectorAll("button")];
        const at = items.findIndex((item) => item === document.activeElement);
        const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];

        if (event.key === "Escape") {
            open(false);
        } else if (step !== undefined && !list.hidden) {
            event.preventDefault();
            items[(at + step + items.length) % items.length].focus();
        }
    };

    return h("span", { class: "menu-place", onkeydown: press,
        onfocusout: (/** @type {FocusEvent} */ event) => {
            const to = /** @type {HTMLElement | null} */ (event.relatedTarget);

            if (to === null || !list.parentElement?.contains(to)) {
                list.hidden = true;
            }
        } }, opener, list);
}
