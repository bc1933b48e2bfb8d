/* Modal dialogs, form fields, toast notifications and progress bars. */
import { button, h, setChildren } from "./dom.js";

/** @typedef {import("./dom.js").Child} Child */

/**
 * The textareas of cancelled dialogs, by title. They are reused when the dialog
 * is reopened, so that their text is not lost.
 * @type {Map<string, HTMLTextAreaElement>}
 */
const unsent = new Map();

/**
 * Shows a form in a modal dialog.
 * @template T
 * @param {string} title
 * @param {Child[]} fields
 * @param {string} action the label of the submit button
 * @param {(form: HTMLFormElement, status: HTMLElement, signal: AbortSignal) => Promise<T>} act
 *     called on submit. If it throws, the dialog stays open and shows the
 *     error.
 * @param {string} [kind] "danger", or "note" to omit the Cancel button
 * @param {Promise<unknown>} [ready] submitting is disabled until it resolves
 * @returns {Promise<T | null>} the result of act, or null if cancelled
 */
export function showDialog(title, fields, action, act, kind = "", ready = undefined) {
    return new Promise((resolve) => {
        const status = h("div", { class: "status", role: "status" });
        const submit = h("button", { class: `primary ${kind}` }, action);
        /** @type {AbortController | null} */
        let running = null;
        const cancel = button(null, "Cancel", () => running === null
            ? dialog.close() : running.abort());
        /** @type {HTMLFormElement} */
        const form = h("form", { method: "dialog" }, h("h2", {}, title), fields,
            status, h("div", { class: "buttons" }, kind !== "note" && cancel,
                submit));
        /** @type {HTMLDialogElement} */
        const dialog = h("dialog", { "aria-label": title }, form);
        const empty = form.querySelector("textarea"), area = unsent.get(title) ?? empty;
        /** @type {T | null} */
        let result = null;

        submit.disabled = ready !== undefined;
        ready?.then(() => {
            submit.disabled = false;
        });
        if (area !== null && area !== empty) {
            empty?.replaceWith(area);
        }
        form.addEventListener("submit", async (event) => {
            event.preventDefault();
            if (submit.disabled) {
                return;
            }
            running = new AbortController();
            dialog.classList.add("busy");
            submit.disabled = true;
            setChildren(status);
            try {
                result = await act(form, status, running.signal);
                unsent.delete(title);
                dialog.close("sent");
            } catch (error) {
                setChildren(status, h("p", { class: "error" }, error instanceof Error &&
                    error.name === "AbortError" ? "Canceled." : messageOf(error)));
            }
            running = null;
            dialog.classList.remove("busy");
            submit.disabled = false;
        });
        dialog.addEventListener("cancel", (event) => {
            if (running !== null) {
                /* Do not let Escape hide an operation that is still running. */
                event.preventDefault();
            }
        });
        dialog.addEventListener("close", () => {
            if (area !== null && dialog.returnValue !== "sent") {
                unsent.set(title, area);
            }
            dialog.remove();
            resolve(result);
        });
        document.body.append(dialog);
        dialog.showModal();

        /** @type {HTMLElement} */
        const first = form.querySelector("input, textarea, select") ?? submit;

        first.focus();
        if (first instanceof HTMLInputElement && first.type === "text") {
            first.setSelectionRange(first.value.length, first.value.length);
        }
    });
}

/** Closes all dialogs, except those whose operation is still running. */
export function closeDialogs() {
    for (const dialog of document.querySelectorAll("dialog:not(.busy)")) {
        /** @type {HTMLDialogElement} */ (dialog).close();
    }
}

/**
 * Returns the value of a form field, or "" if the field is absent.
 * @param {HTMLFormElement} form
 * @param {string} name
 */
export function formValue(form, name) {
    return String(new FormData(form).get(name) ?? "");
}

/**
 * @param {string} label
 * @param {string} name
 * @param {Record<string, unknown>} [attributes]
 */
export function field(label, name, attributes = {}) {
    return h("label", {}, h("span", {}, label),
        h("input", { name, autocomplete: "off", spellcheck: "false",
            ...attributes }));
}

/**
 * Returns a labelled drop-down list.
 * @param {string} label
 * @param {string} name
 * @param {Record<string, string>} choices maps values to their labels
 */
export function selectField(label, name, choices) {
    return h("label", {}, h("span", {}, label), h("select", { name },
        Object.entries(choices).map(([value, text]) =>
            h("option", { value }, text))));
}

/** @param {unknown} error */
export function messageOf(error) {
    return error instanceof Error ? error.message : String(error);
}

/**
 * Shows a toast notification that disappears after a few seconds.
 * @param {string} text
 * @param {string} [kind] "error" for an error message
 */
export function showToast(text, kind = "") {
    /** @type {HTMLElement} */
    const line = h("div", { class: `toast ${kind}`, role: "status" }, text,
        button("close", "", () => line.remove(), { title: "Close" }));

    document.querySelector("#toasts")?.append(line);
    setTimeout(() => line.remove(), kind === "error" ? 12000 : 4000);
}

/** @param {string} text */
export async function copyText(text) {
    const area = h("textarea", { class: "unseen" });

    area.value = text;
    document.body.append(area);
    area.select();
    /* Use execCommand(), because navigator.clipboard requires HTTPS. */
    const done = document.execCommand("copy");

    area.remove();
    showToast(done ? "Copied to the clipboard."
        : "Cannot copy: the browser denied access to the clipboard.",
        done ? "" : "error");
}

/**
 * Runs an action and shows any error as a toast notification.
 * @param {() => Promise<unknown>} act
 */
export async function runAndReportErrors(act) {
    try {
        await act();
    } catch (error) {
        showToast(messageOf(error), "error");
    }
}

/**
 * Renders a progress bar and a message into the status element.
 * @param {HTMLElement} status
 * @param {string} text
 * @param {number} part the completed fraction from 0 to 1, or NaN if unknown
 */
export function showProgress(status, text, part) {
    setChildren(status, h("progress", { max: 1,
        value: Number.isNaN(part) ? null : part }), h("p", {}, text));
}
