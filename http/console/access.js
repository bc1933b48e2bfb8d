/* The ACL tab of a znode, and the ACL editor that it shares with
 * fences.js. */
import { api, ApiError, apiPath } from "./api.js";
import { messageOf, runAndReportErrors, showDialog, showToast } from "./dialogs.js";
import { button, h, labelCells, setChildren } from "./dom.js";
import { Panel } from "./panel.js";
import { escapeInvisible, fromBase64 } from "./text.js";

/** @typedef {import("./api.js").Permission} Permission */

/** @type {Record<string, string>} */
const PERMISSIONS = { r: "Read", w: "Write", c: "Create", d: "Delete", a: "Admin" };
const SCHEMES = new Map([["digest", "User"], ["ip", "Address"],
    ["sasl", "SASL user"], ["x509", "Certificate"]]);
export const ACL_HELP = "Schemes: “world” with the ID “anyone” matches all clients, "
    + "“ip” matches an address or a network, “digest” matches a user name and password, "
    + "and “sasl” and “x509” match an authenticated principal. Create and Delete apply "
    + "to children. Admin allows changing the ACL.";
const HINT = "This ACL applies only to this znode and is not inherited by its "
    + `children. ${ACL_HELP} Enter a digest ID as USER:PASSWORD. Only a hash of the `
    + "password is stored.";

/**
 * The causes of the errors that have a special meaning for an ACL.
 * @type {Record<string, string>}
 */
const SAVE_ERRORS = {
    BAD_VERSION: "another client changed the ACL after you started editing",
    NO_NODE: "the znode has been deleted",
    NO_AUTH: "you do not have the Admin permission",
};

/**
 * Replaces an ACL, and asks first if the user would lose access. Returns false
 * if the user cancels.
 * @param {string} path
 * @param {Permission[]} acl
 * @param {string} tag the ETag of the ACL on which the edit is based
 */
async function saveAcl(path, acl, tag) {
    const shown = escapeInvisible(path);
    const write = async (/** @type {boolean} */ keepAccess) => {
        try {
            await api.call(apiPath("acl", path), { method: "PUT", tag,
                query: { keep_access: keepAccess }, body: JSON.stringify(acl) });
            return true;
        } catch (error) {
            const name = error instanceof ApiError ? error.name : "";

            if (name === "LOCKOUT") {
                return false;
            }
            throw new Error(`Cannot save the ACL of ${shown}: ${
                SAVE_ERRORS[name] ?? messageOf(error).replace(`: ${path}`, "")}.`);
        }
    };

    return await write(true) || await showDialog("Remove your own access?", [
        h("p", {}, `The new ACL of ${shown} does not give you both the Read and the Admin `
            + "permission. You may be unable to view this znode or to change its ACL "
            + "again. If the ACL names you, check the password."),
    ], "Save anyway", () => write(false), "danger") !== null;
}

/**
 * Returns a panel that shows and edits the ACL of a znode.
 * @param {string} path
 */
export function accessPanel(path) {
    /** @type {Panel} */
    const panel = new Panel(path, "acl", async (signal) => {
        const { acl, stat, tag } = await api.getWithEtag(apiPath("acl", path), { signal });
        const save = async () => {
            if (await saveAcl(path, acl, tag)) {
                showToast("ACL saved.");
                await panel.reset();
            }
        };

        panel.drawForm(`${stat.czxid} ${stat.aversion}`, () => [
            aclEditor(acl, { note: () => panel.markEdited(), buttons: [
                button(null, "Save", () => runAndReportErrors(save), { class: "primary" }),
                button(null, "Cancel", () => panel.reset())] }),
            h("p", { class: "hint" }, HINT)]);
    });

    panel.element.classList.add("access");
    panel.reset();
    return panel.element;
}

/**
 * Returns the user name of a digest entry, without the password hash.
 * @param {Permission} entry
 */
function digestUser(entry) {
    return idOf(entry).split(":")[0];
}

/**
 * Describes an ACL entry in words, without its password hash.
 * @param {Permission} entry
 */
export function describeEntry(entry) {
    const { scheme, perms } = entry;
    const id = scheme === "digest" ? digestUser(entry) : idOf(entry);
    const granted = Object.entries(PERMISSIONS).filter(([letter]) => perms.includes(letter));
    const kind = scheme === "ip" && id.includes("/") ? "Network" : SCHEMES.get(scheme);

    return h("div", { class: "entry" },
        h("span", {}, scheme === "world" ? h("b", {}, "Anyone")
            : [`${kind ?? escapeInvisible(scheme)} `, h("b", {}, escapeInvisible(id))]), " ",
        h("span", { class: "quiet" }, granted.length === Object.keys(PERMISSIONS).length
            ? "All permissions"
            : granted.map(([, name]) => name).join(", ") || "No permissions"));
}

/**
 * Returns an editable table of ACL entries, with a button that adds an entry.
 * @param {Permission[]} acl modified in place
 * @param {object} options
 * @param {() => void} [options.note] called after each modification
 * @param {HTMLElement[]} [options.buttons] placed after the "Add" button
 * @param {Set<Permission>} [options.hashed]
 *     the digest entries whose password hashes are hidden
 * @param {HTMLElement} [element] the container to render into
 */
export function aclEditor(acl, options, element = h("div")) {
    const { note = () => { }, buttons = [], hashed = new Set() } = options;
    const redraw = () => {
        note();
        aclEditor(acl, options, element);
    };
    const changePassword = (/** @type {Permission} */ entry) => {
        entry.id = `${digestUser(entry)}:`;
        hashed.delete(entry);
        redraw();

        const input = /** @type {HTMLInputElement} */ (element.querySelector(
            `tbody tr:nth-child(${acl.indexOf(entry) + 1}) [name=id]`));

        input.focus();
        input.setSelectionRange(entry.id.length, entry.id.length);
    };
    const titles = ["Scheme", "ID", ...Object.values(PERMISSIONS), ""];
    const body = h("tbody", { oninput: note }, acl.map((entry, i) =>
        labelCells(titles, h("tr", {},
            h("td", {}, hashed.has(entry) ? entry.scheme
                : entryInput(entry, "scheme", "world")),
            h("td", {}, !hashed.has(entry) ? entryInput(entry, "id", "anyone")
                : h("div", { class: "user" }, h("b", {}, escapeInvisible(digestUser(entry))),
                    entry.id !== undefined &&
                        button(null, "Change password", () => changePassword(entry)))),
            Object.keys(PERMISSIONS).map((letter) => h("td", {}, h("input", {
                type: "checkbox", checked: entry.perms.includes(letter),
                "aria-label": `${escapeInvisible(entry.scheme === "digest"
                    ? digestUser(entry) : idOf(entry))}: ${PERMISSIONS[letter]}`,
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
