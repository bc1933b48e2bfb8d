/* What the pages say of a login. The servers have no list of digest users, and
 * take a wrong password for another user. */
import { api } from "./api.js";
import { button, h } from "./dom.js";
import { visible } from "./text.js";

/**
 * Who somebody is, for the head of the page.
 * @param {{scheme: string, id: string}[]} ids of /whoami
 */
export function whoAmI(ids) {
    const own = ids.filter(({ scheme }) => scheme !== "ip" && scheme !== "world");
    const names = new Set(own.map(({ scheme, id }) => visible(id || scheme)));

    return h("span", {}, [...names].join(", ") || "Log in",
        own.length > 0 && own.every(({ scheme }) => scheme === "digest") &&
            h("small", { class: "quiet", title: "The servers take any password. "
                + "An ACL checks it when it names this user." }, " (unchecked)"));
}

/**
 * The line of operator.auth fills both fields of the form.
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

/** @param {string} text says who should log in */
export function logInHint(text) {
    const { login } = api;

    return h("div", { class: "login-hint" },
        login !== null && h("p", { class: "notice" }, `${visible(login.user)} may not `
            + "see this, or the password is wrong. The one in operator.auth changes "
            + "at each start of its server."),
        h("p", { class: "hint" }, text),
        button("person", login === null ? "Log in" : "Log in again",
            () => document.dispatchEvent(new Event("login"))));
}

/**
 * Says how to see what is only for administrators.
 * @param {string} what
 */
export function forAdministrators(what) {
    return logInHint(`Administrators see ${what} here. To log in as one, paste the `
        + "line of the file operator.auth in a server's data directory.");
}
