/* The ACL tab of a znode, and the ACL editor that it shares with
 * fences.js. */
import { api, apiPath } from "./api.js";
import { messageOf, runAndReportErrors, showToast } from "./dialogs.js";
import { button, h, labelCells, setChildren } from "./dom.js";
import { escapeInvisible, fromBase64 } from "./text.js";
import { unsaved } from "./unsaved.js";

/** @typedef {import("./api.js").Permission} Permission */

/** @type {Record<string, string>} */
const PERMISSIONS = { r: "Read", w: "Write", c: "Create", d: "Delete", a: "Admin" };
export const ACL_HELP = "Schemes: “world” with the ID “anyone” matches all clients, "
    + "“ip” matches an address or a network, “digest” matches a user name and password, "
    + "and “sasl” and “x509” match an authenticated principal. Create and Delete apply "
    + "to children. Admin allows changing the ACL.";
const HINT = "This ACL applies only to this znode and is not inherited by its "
    + `children. ${ACL_HELP} A digest ID has the form USER:HASH.`;

/**
 * Loads the ACL of a znode and returns a panel for editing it.
 * @param {string} path
 * @returns {Promise<HTMLElement>}
 */
export async function accessPanel(path) {
    const element = h("div", { class: "access" });
    const panel = { element };
    const load = async () => {
        unsaved.remove(panel);
        try {
            const { acl, tag } = await api.getWithEtag(apiPath("acl", path));
            const save = async () => {
                await api.call(apiPath("acl", path), { method: "PUT", tag,
                    body: JSON.stringify(acl) });
                showToast("ACL saved.");
                await load();
            };

            setChildren(element,
                aclEditor(acl, () => unsaved.add(path, "access", panel), [
                button(null, "Save", () => runAndReportErrors(save),
                    { class: "primary" }),
                button(null, "Cancel", () => runAndReportErrors(load)),
            ]), h("p", { class: "hint" }, HINT));
        } catch (error) {
            setChildren(element, h("p", { class: "empty" }, messageOf(error)));
        }
    };

    await load();
    return element;
}

/**
 * Returns an editable table of ACL entries, with a button that adds an entry.
 * @param {Permission[]} acl modified in place
 * @param {() => void} [note] called after each modification
 * @param {HTMLElement[]} [buttons] placed after the "Add" button
 * @param {HTMLElement} [element] the container to render into
 */
export function aclEditor(acl, note = () => { }, buttons = [], element = h("div")) {
    const redraw = () => {
        note();
        aclEditor(acl, note, buttons, element);
    };
    const titles = ["Scheme", "ID", ...Object.values(PERMISSIONS), ""];
    const body = h("tbody", { oninput: note }, acl.map((entry, i) =>
        labelCells(titles, h("tr", {},
            h("td", {}, entryInput(entry, "scheme", "world")),
            h("td", {}, entryInput(entry, "id", "anyone")),
            Object.keys(PERMISSIONS).map((letter) => h("td", {}, h("input", {
                type: "checkbox", checked: entry.perms.includes(letter),
                "aria-label": `${escapeInvisible(idOf(entry))}: ${PERMISSIONS[letter]}`,
                onchange: () => {
                    /* The API writes an empty permission set as "-". */
                    entry.perms = entry.perms.includes(letter)
                        ? entry.perms.replace(letter, "") || "-"
                        : entry.perms.replace("-", "") + letter;
                } }))),
            h("td", {}, button("close", "", () => {
                acl.splice(i, 1);
                redraw();
            }, { title: "Remove this entry" }))))));

    setChildren(element, h("table", {}, h("thead", {}, h("tr", {},
        titles.map((title) => h("th", {}, title)))), body),
    h("div", { class: "bar" },
        button("plus", "Add entry", () => {
            acl.push({ scheme: "digest", id: "", perms: "r" });
            redraw();
        }), buttons));
    return element;
}

/**
 * Returns the ID of an ACL entry as text, even if it is not valid UTF-8.
 * @param {Permission} entry
 */
export function idOf({ id, id_base64: base64 }) {
    return id ?? new TextDecoder().decode(fromBase64(base64 ?? ""));
}

/**
 * Returns an input bound to one field of an ACL entry.
 * @param {Permission} entry
 * @param {"scheme" | "id"} key
 * @param {string} example the placeholder text
 */
function entryInput(entry, key, example) {
    const fixed = key === "id" && entry.id === undefined;
    const input = h("input", { value: key === "id" ? idOf(entry) : entry[key],
        placeholder: example, disabled: fixed, title: fixed
            ? "This ID cannot be edited because it is not valid UTF-8." : null,
        spellcheck: "false", name: key,
        "aria-label": key === "id" ? "ID" : "Scheme", oninput: () => {
            entry[key] = input.value;
        } });

    return input;
}
