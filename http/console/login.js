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
            h("small", { class: "quiet", title: "The servers accept any digest password. "
                + "The password is verified only when an ACL names this user." },
            " (unverified)"));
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
 * Logs in if the URL ends in "#login=USER:PASSWORD", and removes the password
 * from the address bar. Returns true in that case.
 */
export function logInFromLink() {
    const link = /^#login=([^:]+):(.+)$/u.exec(location.hash);

    if (link !== null) {
        api.setLogin({ user: link[1], password: link[2], kind: "digest" });
        history.replaceState(null, "", "#/");
    }
    return link !== null;
}

/**
 * Returns a hint with a login button.
 * @param {string} text explains which user has access
 */
export function logInHint(text) {
    const { login } = api;

    return h("div", { class: "login-hint" },
        login !== null && h("p", { class: "notice" },
            `The user ${escapeInvisible(login.user)} does not have permission, or the `
            + "password is incorrect. The password in operator.auth changes each time "
            + "the server starts."),
        h("p", { class: "hint" }, text),
        button("person", login === null ? "Log in" : "Log in again",
            () => document.dispatchEvent(new Event("login"))));
}

/**
 * Returns a hint that some information requires an administrator login.
 * @param {string} what the restricted action, such as "see client addresses"
 */
export function adminOnlyHint(what) {
    return logInHint(`Only administrators can ${what}. To log in as an administrator, `
        + "paste the contents of the operator.auth file from a server’s data directory "
        + "into the login dialog.");
}
