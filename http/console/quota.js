/* The Quota tab of a znode, which shows and edits the limits of its subtree. */
import { api, ApiError, apiPath, linkTo } from "./api.js";
import { field, formValue, runAndReportErrors, showToast } from "./dialogs.js";
import { button, h, patchChildren } from "./dom.js";
import { Panel } from "./panel.js";
import { escapeInvisible, formatCount, formatSize } from "./text.js";

/** @type {[string, string][]} */
const LIMITS = [["hard_count", "Hard limit (znodes)"],
    ["hard_bytes", "Hard limit (bytes)"], ["count", "Soft limit (znodes)"],
    ["bytes", "Soft limit (bytes)"]];

/** @param {string} path */
export function quotaPanel(path) {
    if (path === "/") {
        return h("p", { class: "empty" }, "A quota cannot be set on the root znode.");
    }
    const usage = h("div"), inherited = h("div");
    /** @type {Panel} */
    const panel = new Panel(path, "quota", async (signal) => {
        const quota = await fetchQuota(path, signal);
        /** @type {{quotas: (Record<string, number> & {path: string})[]}} */
        const { quotas } = await api.json(apiPath("quota", path),
            { query: { covering: true }, signal });

        patchChildren(usage, quota.used_count !== undefined && renderUsage(quota));
        patchChildren(inherited, quotas.filter((one) => one.path !== path).map((one) =>
            h("div", { class: "inherited" }, h("p", {}, "The quota of ",
                h("a", { href: linkTo(one.path, "quota") }, escapeInvisible(one.path)),
                " also applies to this znode:"), renderUsage(one))));
        panel.drawForm(JSON.stringify([quota.path, LIMITS.map(([key]) => quota[key])]),
            () => [usage, renderForm(panel, quota), h("p", { class: "hint" },
                "A quota applies to this znode and all of its descendants. Exceeding a "
                + "soft limit only logs a warning."), inherited]);
    });

    panel.element.classList.add("quota");
    panel.reset();
    return panel.element;
}

/**
 * Fetches the limits and usage of a quota. Returns {} if no quota is set.
 * @param {string} path
 * @param {AbortSignal} [signal]
 * @returns {Promise<Record<string, number>>}
 */
async function fetchQuota(path, signal) {
    try {
        return await api.json(apiPath("quota", path), { signal });
    } catch (error) {
        if (error instanceof ApiError && error.status === 404) {
            return {};
        }
        throw error;
    }
}

/**
 * Renders the form that edits the limits.
 * @param {Panel} panel
 * @param {Record<string, number>} limits
 */
function renderForm(panel, limits) {
    const call = apiPath("quota", panel.path);
    const save = async () => {
        /* Send only the edited limits, so that other clients' changes to the
         * remaining limits are kept. The value -1 removes a limit. */
        const body = LIMITS.map(([key]) => [key, Number(formValue(form, key) || -1)])
            .filter(([key, value]) => value !== (limits[key] ?? -1));

        await api.call(call, { method: "PUT", query: { merge: true },
            body: JSON.stringify(Object.fromEntries(body)) });
        showToast("Quota saved.");
        await panel.reset();
    };
    const remove = async () => {
        await api.call(call, { method: "DELETE" });
        await panel.reset();
    };
    /** @type {HTMLFormElement} */
    const form = h("form", { oninput: () => panel.markEdited(),
        onsubmit: (/** @type {Event} */ event) => {
            event.preventDefault();
            runAndReportErrors(save);
        } }, LIMITS.map(([key, label]) => field(label, key, { type: "number", min: 0,
        placeholder: "Not set on this znode", value: limits[key] })),
    h("div", { class: "bar" }, h("button", { class: "primary" }, "Save"),
        button(null, "Cancel", () => panel.reset()),
        limits.used_count !== undefined &&
            button("trash", "Remove", () => runAndReportErrors(remove), { class: "danger" })));

    return form;
}

/** @param {Record<string, number>} quota */
function renderUsage(quota) {
    return h("div", { class: "use" },
        usageMeter("Znodes", quota.used_count, quota.hard_count ?? quota.count, formatCount),
        usageMeter("Data", quota.used_bytes, quota.hard_bytes ?? quota.bytes, formatSize));
}

/**
 * Renders a usage meter.
 * @param {string} name
 * @param {number} used
 * @param {number | undefined} most the limit, if there is one
 * @param {(value: number) => string} format
 */
function usageMeter(name, used, most, format) {
    return h("div", {}, h("b", {}, name), ` ${format(used)}${most === undefined
        ? "" : ` of ${format(most)}`}`, most !== undefined &&
        h("meter", { min: 0, max: most, high: most * 0.9, value: used }));
}
