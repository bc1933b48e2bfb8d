/* Login status and hints. Servers have no list of digest users, so a wrong
 * password is accepted and simply yields a different identity. */
import { api, ApiError } from "./api.js";
import { showToast } from "./dialogs.js";
import { button, h } from "./dom.js";
import { escapeInvisible } from "./text.js";

const LINK = /^#login=([^:]+):(.+)$/u;

/** @type {import("./api.js").Login | null} */
let linkLogin = null;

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

/** Returns true if the URL ends in "#login=USER:PASSWORD". */
export function isLoginLink() {
    return LINK.test(location.hash);
}

/** Saves the credentials of a login link for logInFromLink(), and removes them
 * from the address bar. */
export function takeLoginLink() {
    const link = LINK.exec(location.hash);

    if (link !== null) {
        linkLogin = { user: link[1], password: link[2], kind: "digest" };
        history.replaceState(null, "", "#/");
    }
}

/**
 * Returns true if the servers accept the credentials as those of a superuser.
 * Throws if the servers are unavailable.
 * @param {import("./api.js").Login | null} login
 */
async function isSuperuser(login) {
    try {
        const { ids } = await api.json("/whoami", { login });

        return ids.some((/** @type {{scheme: string}} */ id) => id.scheme === "super");
    } catch (error) {
        if (error instanceof ApiError && (error.status === 401 || error.status === 403)) {
            return false;
        }
        throw error;
    }
}

/**
 * Logs in with the saved credentials of a link, but only if they are what makes
 * the user a superuser. Any web page can link to the console, and could
 * otherwise make the user create znodes for an identity that the page chose.
 */
export async function logInFromLink() {
    const login = linkLogin;

    // With a superuser's certificate, any password would seem to be valid.
    if (login !== null && !await isSuperuser(null)) {
        if (await isSuperuser(login)) {
            api.setLogin(login);
        } else {
            showToast("The login link was ignored because it does not contain the "
                + "operator’s current password.");
        }
    }
    linkLogin = null;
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
