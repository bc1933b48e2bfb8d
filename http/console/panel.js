/* The frame of a tab that edits a setting of a znode, such as its ACL. The tab
 * follows the stored setting until the user starts editing. */
import { messageOf } from "./dialogs.js";
import { h, setChildren } from "./dom.js";
import { unsaved } from "./unsaved.js";
import { Updater } from "./updater.js";

export class Panel {
    /**
     * @param {string} path
     * @param {string} side the name of the tab
     * @param {(signal: AbortSignal) => Promise<void>} load calls drawForm()
     */
    constructor(path, side, load) {
        this.path = path;
        this.side = side;
        this.version = ""; // Identifies the setting on which the form is based.
        this.notice = h("p", { class: "notice", hidden: true }, "Another client changed "
            + "this setting after you started editing. Select Cancel to load it.");
        this.form = h("div");
        this.element = h("div", {}, this.notice, this.form);
        this.updater = new Updater(this.element, load, { fail: (error) => {
            if (!this.edited) {
                this.version = "";
                setChildren(this.form, h("p", { class: "empty" }, messageOf(error)));
            }
        } });
    }

    get edited() {
        return unsaved.all.some(({ panel }) => panel === this);
    }

    markEdited() {
        unsaved.add(this.path, this.side, this);
    }

    /** Discards any edits, and loads the stored setting. */
    reset() {
        unsaved.remove(this);
        this.version = "";
        this.notice.hidden = true;
        return this.updater.restart();
    }

    /**
     * Replaces the form if the stored setting has changed, unless the form has
     * been edited.
     * @param {string} version identifies the stored setting
     * @param {() => HTMLElement[]} render
     */
    drawForm(version, render) {
        if (version !== this.version && !this.edited) {
            this.version = version;
            setChildren(this.form, render());
        }
        this.notice.hidden = version === this.version;
    }
}
