/* The Data tab of a znode. It shows the data as text, formatted JSON or
 * hexadecimal. Editing preserves every byte that the user does not change. */
import { nameOf } from "./api.js";
import { codeView, COLOURS_MAX, Editor } from "./code.js";
import { renderDiff } from "./difference.js";
import { runAndReportErrors, showDialog, showToast } from "./dialogs.js";
import { button, download, h, isNarrow, setChildren } from "./dom.js";
import { isJson, prettyPrint } from "./json.js";
import { menu } from "./menu.js";
import { Rows } from "./rows.js";
import { bytesOf, save } from "./saving.js";
import { plainMapping, prettyJsonMapping } from "./shown.js";
import { asText, bytesEqual, describeLineEndings, escapeInvisible, explainBinary,
    formatCount, fromHex, hexLine, hexText, pluralize } from "./text.js";
import { unsaved } from "./unsaved.js";

/** @typedef {import("./api.js").Content} Content */
/** @typedef {import("./shown.js").TextMapping} Shown */
/** @typedef {"text" | "spread" | "hex"} Form */
/**
 * An edit in progress. "before" holds the bytes that saving will overwrite.
 * @typedef {{form: Form, shown: Shown, replaces: Content, before: Uint8Array, editor: Editor}} Draft
 */

const LINE = 20; // The height of a hex dump line, in pixels.
const EDIT_MAX = 1 << 20; // The largest data size that can be edited, in bytes.

const INVALID_HEX = "Invalid hexadecimal data: each byte must have two digits (0-9, a-f).";
const INVALID_JSON = "Cannot format the text because it is not valid JSON.";

export class Data {
    /** @param {() => Promise<void>} reread */
    constructor(reread) {
        this.reread = reread;
        /** @type {Content | null} */
        this.content = null;
        this.bytes = new Uint8Array();
        /**
         * The view mode that the user selected, or null to choose
         * automatically.
         * @type {Form | null}
         */
        this.wanted = null;
        /** @type {Draft | null} */
        this.draft = null;
        this.notice = h("p", { class: "notice", hidden: true },
            "Another client modified the data after you started editing. ",
            button(null, "Compare", () => showDialog("Changes by another client", [
                renderDiff(/** @type {Draft} */ (this.draft).before, this.bytes)],
            "Close", async () => true, "note")));
        this.element = h("div", { class: "data" });
    }

    /**
     * Displays the latest content of the znode, and warns if it conflicts with
     * an edit in progress. Each instance serves only one path.
     * @param {Content} content
     */
    show(content) {
        const before = this.content;

        this.content = content;
        if (before?.stat.mzxid !== content.stat.mzxid) {
            this.bytes = bytesOf(content);
            if (this.draft === null) {
                this.draw();
            } else if (!this.changed) {
                this.edit();
            }
        }
        this.notice.hidden = this.draft === null ||
            this.draft.replaces.stat.mzxid === content.stat.mzxid;
    }

    /* ---- Viewing ---- */

    /** @returns {Form} */
    get form() {
        const text = asText(this.bytes);

        if (text === null) {
            return "hex";
        }
        if (this.wanted !== null && (this.wanted !== "spread" || isJson(text))) {
            return this.wanted;
        }
        return isJson(text) && !text.trim().includes("\n") ? "spread" : "text";
    }

    draw() {
        this.notice.hidden = true;
        setChildren(this.element, h("div", { class: "bar" },
            this.viewModeButtons(this.form, this.bytes, (form) => {
                this.wanted = form;
                this.draw();
            }),
            button("pencil", "Edit", () => this.edit(), { id: "edit", class: "primary",
                disabled: this.bytes.length > EDIT_MAX,
                title: this.bytes.length > EDIT_MAX ? "The data is too large to edit "
                    + "here. Download it, edit the file and upload it." : "Edit (E)" }),
            menu("File actions", [{ icon: "down", text: "Download data", act: () =>
                download(new Blob([new Uint8Array(this.bytes)]),
                    nameOf(this.content?.path ?? "")) },
            { icon: "up", text: "Upload data…", act: () => this.loadFromFile() }])),
        this.renderContent());
    }

    /**
     * Returns the buttons that switch between the text, JSON and hex views.
     * @param {Form} form
     * @param {Uint8Array} bytes
     * @param {(form: Form) => void} choose
     */
    viewModeButtons(form, bytes, choose) {
        const text = asText(bytes);
        /** @type {[Form, string, boolean, string][]} */
        const forms = [["text", "Text", text !== null, "Show the text as it is stored"],
            ["spread", "Formatted", text !== null && isJson(text),
                "Show indented JSON without changing the stored data"],
            ["hex", "Hex", true, "Show the bytes in hexadecimal"]];

        return h("div", { class: "choice", role: "group", "aria-label": "View mode" },
            forms.map(([value, name, fits, title]) => h("button", { type: "button",
                disabled: !fits, "aria-pressed": String(form === value), title,
                onclick: () => choose(value) }, name)));
    }

    renderContent() {
        const { bytes, form } = this;
        const text = asText(bytes);

        if (bytes.length === 0) {
            return h("p", { class: "empty" }, this.content?.data === null
                ? "This znode has no data (null)." : "This znode’s data is empty.");
        }
        if (text === null || form === "hex") {
            return [text === null && h("p", { class: "hint" },
                `Shown in hexadecimal because ${explainBinary(bytes)}`), hexView(bytes)];
        }
        return [textView(form === "spread" ? prettyPrint(text) : text, isJson(text)),
            h("p", { class: "hint" }, describeLineEndings(text))];
    }

    /* ---- Editing ---- */

    edit() {
        if (this.content !== null) {
            this.openEditor(this.form, this.bytes, this.content);
        }
    }

    /**
     * Opens the editor with the given bytes.
     * @param {Form} form
     * @param {Uint8Array} bytes
     * @param {Content} replaces the znode version that saving will overwrite
     */
    openEditor(form, bytes, replaces) {
        const before = bytesOf(replaces);
        const text = form === "hex" ? null : asText(bytes);
        const shown = text === null ? plainMapping(hexText(bytes))
            : form === "spread" ? prettyJsonMapping(text) : plainMapping(text);
        const editor = new Editor(shown.value, text !== null &&
            isJson(asText(before) ?? ""), (value, caret) => {
            shown.applyEdit(value, caret);
            this.trackUnsaved();
        });
        const draft = { form: text === null ? /** @type {Form} */ ("hex") : form,
            shown, editor, replaces, before };

        this.draft = draft;
        editor.area.addEventListener("keydown", (event) => {
            if (event.key === "s" && (event.ctrlKey || event.metaKey)) {
                event.preventDefault();
                this.save();
            }
        });
        setChildren(this.element, h("div", { class: "bar" },
            this.viewModeButtons(draft.form, bytes,
                (other) => this.switchViewMode(other)),
            button(null, "Save", () => this.save(), { class: "primary",
                title: "Save (Ctrl+S)", id: "save" }),
            button(null, "Cancel", () => this.cancelEdit()),
            button(null, "Show changes", () => this.showChanges()),
            text !== null && isJson(text) && button(null, "Format…", () =>
                this.format(), { title: "Reformat the JSON with indentation" })),
        this.notice, editor.element);
        editor.area.focus({ preventScroll: true });
        editor.area.setSelectionRange(0, 0);
    }

    /**
     * Returns the edited bytes, or null if the hexadecimal input is invalid.
     * @returns {Uint8Array | null}
     */
    get edited() {
        const { form, shown } = /** @type {Draft} */ (this.draft);

        return form === "hex" ? fromHex(shown.text)
            : new TextEncoder().encode(shown.text);
    }

    /** Returns true if there are unsaved changes. */
    get changed() {
        if (this.draft === null) {
            return false;
        }
        const { edited } = this;

        return edited === null || !bytesEqual(edited, this.draft.before);
    }

    /** Records whether there are unsaved changes, so that the browser can
     * warn before the user leaves the page. */
    trackUnsaved() {
        if (this.changed) {
            unsaved.add(this.content?.path ?? "", "data", this);
        } else {
            unsaved.remove(this);
        }
    }

    /**
     * Switches the editor to another view mode, keeping the edited content.
     * @param {Form} form
     */
    switchViewMode(form) {
        const { edited, draft } = this;

        if (edited === null) {
            showToast(INVALID_HEX, "error");
        } else if (form === "spread" && !isJson(asText(edited) ?? "")) {
            showToast(INVALID_JSON, "error");
        } else if (draft !== null) {
            this.openEditor(form, edited, draft.replaces);
        }
    }

    showChanges() {
        const { draft, edited } = this;

        if (draft !== null && edited !== null) {
            showDialog("Unsaved changes", [
                renderDiff(draft.before, edited)], "Close",
            async () => true, "note");
        }
    }

    async format() {
        const { draft, edited } = this;
        const text = edited && asText(edited);

        if (draft === null || edited === null || !text || !isJson(text)) {
            showToast(INVALID_JSON, "error");
            return;
        }
        const formatted = new TextEncoder().encode(prettyPrint(text));

        if (await showDialog("Reformat the JSON?", [
            h("p", { class: "hint" }, "Only whitespace changes. The znode is not "
                + "modified until you save."), renderDiff(edited, formatted),
        ], "Format", async () => true)) {
            this.openEditor("text", formatted, draft.replaces);
            this.trackUnsaved();
        }
    }

    async cancelEdit() {
        if (!this.changed || await showDialog("Discard your changes?", [
            renderDiff(/** @type {Draft} */ (this.draft).before,
                this.edited ?? new Uint8Array())], "Discard", async () => true,
        "danger")) {
            this.closeEditor();
        }
    }

    closeEditor() {
        this.draft = null;
        unsaved.remove(this);
        this.draw();
    }

    /* ---- Saving ---- */

    async save() {
        const { draft, edited } = this;

        if (draft === null) {
            return;
        }
        if (edited === null) {
            showToast(INVALID_HEX, "error");
        } else if (!this.changed) {
            this.closeEditor();
        } else if (draft.editor.fault === null ||
            await showDialog("The data is no longer valid JSON", [
                h("p", {}, `${draft.editor.state.textContent} Save it anyway?`),
            ], "Save", async () => true)) {
            await runAndReportErrors(() => this.write(edited, draft.replaces));
        }
    }

    /**
     * Saves the bytes and closes the editor, unless a conflict is left
     * unresolved. The next attempt then reports that conflict again.
     * @param {Uint8Array} bytes
     * @param {Content} replaces
     */
    async write(bytes, replaces) {
        if (await save(replaces, bytes)) {
            this.closeEditor();
            showToast("Saved.");
            await this.reread();
        }
    }

    loadFromFile() {
        const { content } = this;
        const input = h("input", { type: "file", onchange: async () => {
            const file = input.files?.[0];

            if (file === undefined || content === null) {
                return;
            }
            const bytes = new Uint8Array(await file.arrayBuffer());

            if (await showDialog(`Replace the data of ${escapeInvisible(content.path)}?`, [
                h("p", {}, `${escapeInvisible(file.name)} contains ${
                    pluralize(bytes.length, "byte")}. The znode currently contains ${
                    pluralize(this.bytes.length, "byte")}.`),
                renderDiff(this.bytes, bytes)], "Replace", async () => true,
            "danger")) {
                await runAndReportErrors(() => this.write(bytes, content));
            }
        } });

        input.click();
    }
}

/** @param {Uint8Array} bytes */
function hexView(bytes) {
    const width = isNarrow() ? 8 : 16;
    const lines = Math.ceil(bytes.length / width);
    const rows = new Rows(LINE, (line) => h("div", { class: "row" },
        hexLine(bytes, line, width)), { class: "hex", tabindex: 0 });

    rows.show(lines);
    rows.element.style.height = `${Math.min(30, lines) * LINE}px`;
    return rows.element;
}

/**
 * @param {string} text
 * @param {boolean} json
 */
function textView(text, json) {
    if (text.length <= COLOURS_MAX) {
        return codeView(text.replace(/\r\n?/gu, "\n"), json);
    }
    const pre = h("pre", { tabindex: 0 }, text.slice(0, COLOURS_MAX));
    const more = button(null, `Show all ${formatCount(text.length)} characters`, () => {
        setChildren(pre, text);
        more.remove();
    });

    return h("div", {}, pre, more);
}
