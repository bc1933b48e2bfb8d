/* Brings back what the history has. The plan is shown first, and the API carries
 * out only the plan that was shown. */
import { idOf } from "./access.js";
import { api, at, Refusal } from "./api.js";
import { ask, field, messageOf, say } from "./dialogs.js";
import { difference } from "./difference.js";
import { fill, h } from "./dom.js";
import { missingNotice, when, who } from "./history.js";
import { bytesOf } from "./saving.js";
import { count, counted, visible } from "./text.js";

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
 * @property {string | null} refused
 * @property {Step[]} steps
 */

const SHOWN = 200, OPENED = 3; // steps

/** @type {Record<string, string>} */
const VERBS = { create: "create", set: "write", "set-acl": "change the access of",
    delete: "delete" };

/**
 * @param {State | null} old null: no node
 * @param {State | null} changed
 */
export function dataDifference(old, changed) {
    if (changed?.data_missing) {
        return missingNotice(changed, "The data");
    }
    if (old?.data_missing) {
        return h("div", {}, missingNotice(old, "The data before"),
            changed !== null && difference(new Uint8Array(), bytesOf(changed)));
    }
    return difference(bytesOf(old ?? {}), bytesOf(changed ?? {}));
}

/**
 * @param {State | null} old
 * @param {State | null} changed
 */
export function aclDifference(old, changed) {
    const text = (/** @type {State | null} */ state) => new TextEncoder().encode(
        (state?.acl ?? []).map((entry) =>
            `${visible(`${entry.scheme}:${idOf(entry)}:${entry.perms}`)}\n`).join(""));

    return difference(text(old), text(changed));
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
                    : h("p", { class: "hint" }, "It has no data."));
        }
    } }, h("summary", {},
        h("b", { class: action === "delete" ? "error" : null }, VERBS[action]), " ",
        h("span", { class: "mono" }, visible(path)),
        because !== null && h("span", { class: "warning" }, `: ${because}`)));

    return details;
}

/**
 * @param {Step[]} steps
 * @param {(step: Step) => HTMLElement} draw
 */
function drawSome(steps, draw) {
    return [...steps.slice(0, SHOWN).map(draw),
        steps.length > SHOWN && `and ${count(steps.length - SHOWN)} more`];
}

/** @param {Plan} plan */
function drawPlan({ zxid, clock_went_back: wentBack, cause, refused, steps: all }) {
    const steps = all.filter(({ action }) => action !== "stays");
    const staying = all.filter(({ action }) => action === "stays");
    const numbers = Object.entries(VERBS).flatMap(([action, verb]) => {
        const { length } = steps.filter((step) => step.action === action);

        return length === 0 ? [] : [`${verb} ${counted(length, "node")}`];
    });
    const author = cause !== null && who(cause);

    return [
        wentBack && h("p", { class: "notice" }, "The leader’s clock went back, and "
            + `passed this time more than once. This is the first time: zxid ${zxid}.`),
        cause !== null && h("p", { class: "hint" }, "This takes back what was done at ",
            when(cause), author && [", by ", author], "."),
        h("p", {}, steps.length === 0 ? "There is nothing to do."
            : `The plan: ${numbers.join(", ")}.`),
        h("div", { class: "steps" }, drawSome(steps, (step) =>
            drawStep(step, steps.length <= OPENED))),
        staying.length > 0 && h("div", { class: "notice chosen" },
            h("p", {}, "These stay as they are:"),
            drawSome(staying, ({ path, because }) => h("div", {},
                h("span", { class: "mono" }, visible(path)), `: ${because}`))),
        refused !== null && h("p", { class: "error" }, `It cannot be done: ${refused}.`),
    ];
}

/** The plan that a dialog shows. */
class ShownPlan {
    /** @param {string} call as "/revert/app" */
    constructor(call) {
        this.call = call;
        /** @type {Record<string, string | boolean>} */
        this.query = {};
        /** @type {Plan | null} */
        this.plan = null;
        this.element = h("div", { class: "plan" }, h("p", {}, "Making the plan…"));
    }

    /** @param {Record<string, string | boolean>} query */
    async load(query) {
        this.query = query;
        this.plan = null;
        try {
            const plan = await api.json(this.call, { query });

            if (query === this.query) {
                this.plan = plan;
                fill(this.element, drawPlan(plan));
            }
        } catch (error) {
            if (query === this.query) {
                fill(this.element, h("p", { class: "error" }, messageOf(error)));
            }
        }
    }

    /** Somebody types another moment. */
    drop() {
        this.query = {};
        this.plan = null;
        fill(this.element, h("p", { class: "hint" }, "Press Enter for its plan."));
    }

    async carryOut() {
        const { plan, query } = this;

        if (plan === null || plan.changes === 0 || plan.refused !== null) {
            throw new Error("There is no plan to carry out.");
        }
        try {
            await api.call(this.call, { method: "POST", query: { ...query,
                at: "at" in query && plan.zxid, base: plan.base, nodata: true } });
        } catch (error) {
            if (!(error instanceof Refusal) || error.status !== 412) {
                throw error;
            }
            await this.load(query);
            throw new Error("Somebody has changed these nodes meanwhile, so nothing "
                + "was done. Above is the new plan: look again.");
        }
        say(`Done: ${counted(plan.changes, "change")}.`);
        return true;
    }
}

/**
 * @param {string} title
 * @param {string} call
 * @param {string | false} first the moment; false: the API chooses it
 * @returns {Promise<boolean>} it is done
 */
async function bringBack(title, call, first) {
    const shown = new ShownPlan(call);
    const moment = field("As it was at: a zxid, an age as 10m, or a time as "
        + "2026-01-31T14:30:00Z", "at", { value: first, oninput: () => shown.drop() });
    const input = /** @type {HTMLInputElement} */ (moment.querySelector("input"));
    const loaded = shown.load({ at: first }).then(() => {
        input.value = input.value || (shown.plan?.zxid ?? "");
    });

    /* Enter shows the plan of that moment, and does not carry it out unseen. */
    input.addEventListener("keydown", (event) => {
        if (event.key === "Enter") {
            event.preventDefault();
            shown.load({ at: input.value.trim() });
        }
    });
    return await ask(title, [moment, shown.element], "Bring back",
        () => shown.carryOut(), "", loaded) ?? false;
}

/**
 * Makes one node what it was.
 * @param {string} path
 * @param {string} zxid
 */
export function revert(path, zxid) {
    return bringBack(`Bring back ${visible(path)}?`, at("revert", path), zxid);
}

/**
 * Creates a deleted node again, with all that was deleted with it.
 * @param {string} path
 */
export function undelete(path) {
    return bringBack(`Bring back ${visible(path)}, with all below?`,
        at("undelete", path), false);
}

/**
 * Takes back a whole transaction.
 * @param {string} zxid
 * @returns {Promise<boolean>} it is done
 */
export async function undo(zxid) {
    const shown = new ShownPlan("/undo");

    return await ask(`Undo transaction ${zxid}?`, [shown.element], "Undo",
        () => shown.carryOut(), "", shown.load({ zxid })) ?? false;
}
