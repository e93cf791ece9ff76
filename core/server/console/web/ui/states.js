// The empty, loading and error states, and the parts of a page that refresh.
import { ApiError, poll } from "../api.js";
import { h, patch } from "../dom.js";
import { isStale } from "../query.js";
import { button } from "./controls.js";
import { icon } from "./icon.js";
import { notice, sentence } from "./layout.js";

/** @typedef {import("../dom.js").Child} Child */

/** @param {{title: Child, text?: Child, icon?: string}} options @param {Child[]} children the next steps */
export function empty({ title, text, icon: name = "inbox" }, ...children) {
  return h("div.state", h("div.state-icon", icon(name)), h("h3", title), text && h("p.muted", text), children);
}

/**
 * Good news in place of an empty list, unless the broker cannot know it.
 * @param {{title: Child, text?: Child}} options
 */
export const allClear = ({ title, text }) => empty(isStale()
  ? { title: "This is not known now", text: "The controller does not answer.", icon: "warning" }
  : { title, text, icon: "ok" });

export const loading = () => h("div.loading", { role: "status", "aria-label": "Loading" }, h("span"), h("span"), h("span"));

/** @param {any} error @param {() => unknown} [retry] */
export function failure(error, retry) {
  const state = empty({
    title: error.isDenied ? "You do not have the right to see this" : "This could not be loaded",
    text: sentence(String(error.message ?? error)),
    icon: error.isDenied ? "lock" : "error",
  }, retry && button("Try again", { icon: "refresh", onclick: retry }));
  state.classList.add(error.isDenied ? "denied" : "failed");
  state.setAttribute("role", "alert");
  return state;
}

/**
 * An element that loads its data every 2 s, and updates itself in place. If a later load fails, the old data stays.
 * `draw` must not contain components with state, such as table(), charts and inputs; it may update them.
 * @template T
 * @param {{signal: AbortSignal}} view
 * @param {(signal: AbortSignal) => Promise<T>} load
 * @param {(data: T) => Child} draw
 * @param {number} [everyMs]
 * @returns {HTMLElement & {reload: () => void}}
 */
export function live(view, load, draw, everyMs) {
  const warning = h("div.live-warning");
  const content = h("div.stack", loading());
  const node = h("div.live", { "data-own": true, "aria-busy": true }, warning, content);
  let hasData = false;
  const reload = poll(view.signal, async (signal) => {
    try {
      const data = await load(signal);
      if (signal.aborted) return;
      patch(content, draw(data));
      patch(warning);
      hasData = true;
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof ApiError)) reportError(error);
      hasData &&= !error.isDenied;
      if (!hasData) patch(content, failure(error));
      patch(warning, hasData && !error.isLost && notice({ tone: "warn", title: "This may be out of date" }, sentence(error.message)));
    }
    node.setAttribute("aria-busy", "false");
  }, everyMs);
  return Object.assign(node, { reload });
}
