/* Dialogs that revert, undelete and undo changes from the history. Each
 * dialog previews a plan, and the API executes the plan only if it is still
 * the same. */
import { idOf } from "./access.js";
import { api, ApiError, apiPath } from "./api.js";
import { field, messageOf, showDialog, showToast } from "./dialogs.js";
import { renderDiff } from "./difference.js";
import { button, h, setChildren } from "./dom.js";
import { missingNotice, renderAuthor, renderTime } from "./history.js";
import { bytesOf } from "./saving.js";
import { escapeInvisible, formatCount, pluralize } from "./text.js";

/** @typedef {import("./history.js").Change} Change */
/** @typedef {import("./history.js").State} State */
/**
 * @typedef {object} Step
 * @property {string} action
 * @property {string} path
 * @property {string | null} because
 * @property {State | null} then
 * @property {State | null} now
 */
/**
 * @typedef {object} Plan
 * @property {string} zxid
 * @property {string} base
 * @property {boolean} clock_went_back
 * @property {Change | null} cause
 * @property {number} changes
 * @property {number} transactions
 * @property {string | null} refused
 * @property {Step[]} steps
 */
/** @typedef {Record<string, string | number | boolean>} Query */

// The number of steps that are listed initially, and the largest plan whose
// steps start expanded.
const SHOWN = 200, OPENED = 3;
// The delay after which a dialog explains why the preview is slow.
const SLOW_MS = 2000;
// The longest interval between two deletions of the same recursive delete.
export const PAUSE_MS = 10000;

/** @type {Record<string, string>} */
const VERBS = { create: "create", set: "update", "set-acl": "change the ACL of",
    delete: "delete" };

/**
 * Renders the diff of the data of two versions. A null version means that the
 * znode did not exist.
 * @param {State | null} old
 * @param {State | null} changed
 */
export function dataDifference(old, changed) {
    if (changed?.data_missing) {
        return missingNotice(changed, "The data");
    }
    if (old?.data_missing) {
        return h("div", {}, missingNotice(old, "The previous data"),
            changed !== null && renderDiff(new Uint8Array(), bytesOf(changed)));
    }
    return renderDiff(bytesOf(old ?? {}), bytesOf(changed ?? {}));
}

/**
 * @param {State | null} old
 * @param {State | null} changed
 */
export function aclDifference(old, changed) {
    const text = (/** @type {State | null} */ state) => new TextEncoder().encode(
        (state?.acl ?? []).map((entry) =>
            `${escapeInvisible(`${entry.scheme}:${idOf(entry)}:${entry.perms}`)}\n`).join(""));

    return renderDiff(text(old), text(changed));
}

/**
 * @param {Step} step
 * @param {boolean} open
 */
function drawStep({ action, path, because, then, now }, open) {
    const [old, changed] = action === "create" ? [null, then]
        : action === "delete" ? [now, null] : [now, then];
    /** @type {HTMLDetailsElement} */
    const details = h("details", { open, ontoggle: () => {
        if (details.childNodes.length === 1) {
            details.append(action === "set-acl" ? aclDifference(old, changed)
                : old?.stat.bytes || changed?.stat.bytes ? dataDifference(old, changed)
                    : h("p", { class: "hint" }, "This znode has no data."));
        }
    } }, h("summary", {},
        h("b", { class: action === "delete" ? "error" : null }, VERBS[action]), " ",
        h("span", { class: "mono" }, escapeInvisible(path)),
        because !== null && h("span", { class: "warning" }, `: ${because}`)));

    return details;
}

/**
 * Renders the first SHOWN steps, followed by a button that shows the others.
 * @param {Step[]} steps
 * @param {(step: Step) => HTMLElement} draw
 */
function drawFirstSteps(steps, draw) {
    const rest = h("div");

    if (steps.length > SHOWN) {
        setChildren(rest, `and ${formatCount(steps.length - SHOWN)} more `,
            button(null, "Show all", () => setChildren(rest, steps.slice(SHOWN).map(draw))));
    }
    return [...steps.slice(0, SHOWN).map(draw), rest];
}

/**
 * Returns a notice if a step puts old data under an ACL that it did not have.
 * @param {Step[]} steps
 */
function keptAclNotice(steps) {
    const step = steps.find(({ action, then, now }) =>
        action === "set" && JSON.stringify(then?.acl) !== JSON.stringify(now?.acl));

    return step !== undefined && !steps.some(({ action }) => action === "set-acl") &&
        h("div", { class: "notice" }, h("p", {}, "The ACL has changed as follows since "
            + "then. The restored data will have the current ACL."),
        aclDifference(step.then, step.now));
}

/** @param {Plan} plan */
function drawPlan(plan) {
    const { zxid, clock_went_back: wentBack, cause, refused, steps: all } = plan;
    const steps = all.filter(({ action }) => action !== "stays");
    const staying = all.filter(({ action }) => action === "stays");
    const numbers = Object.entries(VERBS).flatMap(([action, verb]) => {
        const { length } = steps.filter((step) => step.action === action);

        return length === 0 ? [] : [`${verb} ${pluralize(length, "znode")}`];
    });
    const author = cause !== null && renderAuthor(cause);

    return [
        wentBack && h("p", { class: "notice" }, "The leader’s clock was set back "
            + `across this time. The plan uses the state at zxid ${zxid}, so check that `
            + "this is the state that you want."),
        cause !== null && h("p", { class: "hint" }, "This reverts the change made at ",
            renderTime(cause), author && [", by ", author], "."),
        h("p", {}, steps.length === 0 ? "No changes are needed."
            : `Planned changes: ${numbers.join(", ")}.`),
        plan.transactions > 1 && h("p", { class: "notice" }, "These changes are too large "
            + `to be atomic, and need ${pluralize(plan.transactions, "transaction")}. If they `
            + "are interrupted, repeat this action with the same point in time."),
        h("div", { class: "steps" }, drawFirstSteps(steps, (step) =>
            drawStep(step, steps.length <= OPENED))),
        keptAclNotice(steps),
        staying.length > 0 && h("div", { class: "notice chosen" },
            h("p", {}, "These znodes will not be changed:"),
            drawFirstSteps(staying, ({ path, because }) => h("div", {},
                h("span", { class: "mono" }, escapeInvisible(path)), `: ${because}`))),
        refused !== null && h("p", { class: "error" },
            `Cannot apply these changes: ${refused}.`),
    ];
}

/** Loads, displays and executes the plan of one dialog. */
class ShownPlan {
    /** @param {string} call the API route, such as "/revert/app" */
    constructor(call) {
        this.call = call;
        /** @type {Query} */
        this.query = {};
        /** @type {Plan | null} */
        this.plan = null;
        this.element = h("div", { class: "plan" }, h("p", {}, "Preparing a preview…"));
    }

    /** @param {Query} query */
    async load(query) {
        const timer = setTimeout(() => {
            if (query === this.query) {
                setChildren(this.element, h("p", {}, "Preparing a preview… This can "
                    + "take a while if the server has to index the history first."));
            }
        }, SLOW_MS);

        this.query = query;
        this.plan = null;
        try {
            const plan = await api.json(this.call, { query });

            if (query === this.query) {
                this.plan = plan;
                setChildren(this.element, drawPlan(plan));
            }
        } catch (error) {
            if (query === this.query) {
                setChildren(this.element, h("p", { class: "error" }, messageOf(error)));
            }
        } finally {
            clearTimeout(timer);
        }
    }

    /** Discards the plan, because the user is entering another point in time. */
    discard() {
        this.query = {};
        this.plan = null;
        setChildren(this.element,
            h("p", { class: "hint" }, "Press Enter or select Restore to preview the changes."));
    }

    async execute() {
        const { plan, query } = this;

        if (plan === null || plan.changes === 0 || plan.refused !== null) {
            throw new Error("There are no changes that can be applied.");
        }
        /* Keep the previewed point in time, because a relative age or "the latest
         * deletion" can select a different one in the next request. */
        const pinned = { ...query, pause: false, at: "at" in query && plan.zxid };

        try {
            await api.call(this.call, { method: "POST",
                query: { ...pinned, base: plan.base, nodata: true } });
        } catch (error) {
            if (!(error instanceof ApiError) || (error.status !== 412 && !error.partial)) {
                throw error;
            }
            await this.load(pinned);
            const outcome = error.partial
                ? `The plan stopped after applying changes: ${error.message}.`
                : "No changes were applied because another client modified these znodes.";

            throw new Error(`${outcome} Review the updated preview and try again.`);
        }
        showToast(`Applied ${pluralize(plan.changes, "change")}.`);
        return true;
    }
}

/**
 * Shows the dialog that restores znodes. Returns true if the plan was executed.
 * @param {string} title
 * @param {string} call
 * @param {Query} first the initial query; "at" is false to let the API choose
 * @returns {Promise<boolean>}
 */
async function showRestoreDialog(title, call, first) {
    const shown = new ShownPlan(call);
    const moment = field("Point in time (a zxid, an age such as 10m, or a timestamp such "
        + "as 2026-01-31T14:30:00Z)", "at",
        { value: first.at, oninput: () => shown.discard() });
    const input = /** @type {HTMLInputElement} */ (moment.querySelector("input"));
    /** @type {HTMLInputElement} */
    const withAcl = h("input", { type: "checkbox", name: "acl", onchange: () => preview() });
    const preview = () => shown.load({ ...first, at: input.value.trim(),
        keep_acls: Boolean(first.keep_acls) && !withAcl.checked });
    const loaded = shown.load(first).then(() => {
        input.value = input.value || (shown.plan?.zxid ?? "");
    });

    /* Make Enter load the new plan instead of submitting the form, so that
     * no plan is executed before the user has seen it. */
    input.addEventListener("keydown", (event) => {
        if (event.key === "Enter") {
            event.preventDefault();
            preview();
        }
    });
    return await showDialog(title, [moment, Boolean(first.keep_acls) &&
        h("label", { class: "check" }, withAcl, "Also restore the ACL"), shown.element,
    ], "Restore", async () => {
        if (shown.plan !== null) {
            return shown.execute();
        }
        await preview();
        throw new Error("Nothing has been restored yet. Review the preview first.");
    }, "", loaded) ?? false;
}

/**
 * Shows the dialog that reverts the data of one znode to its state at a zxid.
 * @param {string} path
 * @param {string} zxid
 */
export function revert(path, zxid) {
    return showRestoreDialog(`Restore ${escapeInvisible(path)}?`,
        apiPath("revert", path), { at: zxid, keep_acls: true });
}

/**
 * Shows the dialog that restores a deleted znode, together with the descendants
 * that were deleted with it.
 * @param {string} path
 */
export function undelete(path) {
    return showRestoreDialog(`Restore ${escapeInvisible(path)} and its descendants?`,
        apiPath("undelete", path), { at: false, pause: PAUSE_MS });
}

/**
 * Shows the dialog that undoes a transaction. Returns true if it was undone.
 * @param {string} zxid
 * @returns {Promise<boolean>}
 */
export async function undo(zxid) {
    const shown = new ShownPlan("/undo");

    return await showDialog(`Undo transaction ${zxid}?`, [shown.element], "Undo",
        () => shown.execute(), "", shown.load({ zxid })) ?? false;
}
