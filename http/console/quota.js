/* The Quota tab of a znode, which shows and edits the limits of its subtree. */
import { api, ApiError, apiPath } from "./api.js";
import { field, formValue, messageOf, runAndReportErrors, showToast }
    from "./dialogs.js";
import { button, h, setChildren } from "./dom.js";
import { formatCount, formatSize } from "./text.js";
import { unsaved } from "./unsaved.js";

/** @type {[string, string][]} */
const LIMITS = [["hard_count", "Hard limit (znodes)"],
    ["hard_bytes", "Hard limit (bytes)"], ["count", "Soft limit (znodes)"],
    ["bytes", "Soft limit (bytes)"]];

/**
 * @param {string} path
 * @returns {Promise<HTMLElement>}
 */
export async function quotaPanel(path) {
    const element = h("div", { class: "quota" });
    const panel = { element };
    const load = async () => {
        unsaved.remove(panel);
        try {
            drawQuotaForm(element, path, await fetchQuota(path), load);
        } catch (error) {
            setChildren(element, h("p", { class: "empty" }, messageOf(error)));
        }
    };

    if (path === "/") {
        setChildren(element, h("p", { class: "empty" },
            "A quota cannot be set on the root znode."));
        return element;
    }
    element.addEventListener("input", () => unsaved.add(path, "quota", panel));
    await load();
    return element;
}

/**
 * Fetches the limits and usage of a quota. Returns {} if no quota is set.
 * @param {string} path
 * @param {AbortSignal} [signal]
 * @returns {Promise<Record<string, number>>}
 */
export async function fetchQuota(path, signal) {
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
 * Renders the quota's usage and the form that edits its limits.
 * @param {HTMLElement} element
 * @param {string} path
 * @param {Record<string, number>} limits
 * @param {() => Promise<void>} load reloads the panel, discarding edits
 */
function drawQuotaForm(element, path, limits, load) {
    const limited = limits.used_count !== undefined;
    const form = h("form", { onsubmit: (/** @type {Event} */ event) => {
        event.preventDefault();
        runAndReportErrors(async () => {
            const body = LIMITS.map(([key]) => [key, formValue(form, key)])
                .filter(([, value]) => value !== "")
                .map(([key, value]) => [key, Number(value)]);

            await api.call(apiPath("quota", path), { method: "PUT",
                body: JSON.stringify(Object.fromEntries(body)) });
            showToast("Quota saved.");
            await load();
        });
    } }, LIMITS.map(([key, label]) => field(label, key, { type: "number", min: 0,
        placeholder: "No limit", value: limits[key] })),
    h("div", { class: "bar" }, h("button", { class: "primary" }, "Save"),
        button(null, "Cancel", () => runAndReportErrors(load)),
        limited && button("trash", "Remove", () => runAndReportErrors(async () => {
            await api.call(apiPath("quota", path), { method: "DELETE" });
            await load();
        }), { class: "danger" })));

    setChildren(element, limited && h("div", { class: "use" },
        usageMeter("Znodes", limits.used_count, limits.hard_count ?? limits.count,
            formatCount),
        usageMeter("Data", limits.used_bytes, limits.hard_bytes ?? limits.bytes,
            formatSize)),
    form, h("p", { class: "hint" }, "A quota applies to this znode and all of its "
        + "descendants. Exceeding a soft limit only logs a warning."));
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
