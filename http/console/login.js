/* Login status and hints. Servers have no list of digest users, so a wrong
 * password is accepted and simply yields a different identity. */
import { api } from "./api.js";
import { button, h } from "./dom.js";
import { escapeInvisible } from "./text.js";

/**
 * Renders the user's identities for the page header.
 * @param {{scheme: string, id: string}[]} ids the identities from /v1/whoami
 */
export function renderIdentity(ids) {
    const own = ids.filter(({ scheme }) => scheme !== "ip" && scheme !== "world");
    const names = new Set(own.map(({ scheme, id }) => escapeInvisible(id || scheme)));

    return h("span", {}, [...names].join(", ") || "Log in",
        own.length > 0 && own.every(({ scheme }) => scheme === "digest") &&
            h("small", { class: "quiet", title: "The servers take any password. "
                + "An ACL checks it when it names this user." }, " (unchecked)"));
}

/**
 * Fills in the user and the password when the line from operator.auth is
 * pasted.
 * @param {ClipboardEvent} event
 */
export function pasteLogin(event) {
    const line = /^digest:([^:]+):(.+)$/u.exec(
        event.clipboardData?.getData("text").trim() ?? "");
    const { form } = /** @type {HTMLInputElement} */ (event.target);

    if (line !== null && form !== null) {
        event.preventDefault();
        form.user.value = line[1];
        form.password.value = line[2];
        form.kind.value = "digest";
    }
}

/**
 * Returns a hint with a login button.
 * @param {string} text explains which user has access
 */
export function logInHint(text) {
    const { login } = api;

    return h("div", { class: "login-hint" },
        login !== null && h("p", { class: "notice" },
            `${escapeInvisible(login.user)} may not `
            + "see this, or the password is wrong. The one in operator.auth changes "
            + "at each start of its server."),
        h("p", { class: "hint" }, text),
        button("person", login === null ? "Log in" : "Log in again",
            () => document.dispatchEvent(new Event("login"))));
}

/**
 * Returns a hint that some information requires an administrator login.
 * @param {string} what
 */
export function adminOnlyHint(what) {
    return logInHint(`Administrators see ${what} here. To log in as one, paste the `
        + "line of the file operator.auth in a server's data directory.");
}
