// Dialogs, toasts, and the box that shows a command line.
import { refresh } from "../api.js";
import { h, patch } from "../dom.js";
import { shellLine } from "../quote.js";
import { button, field, input } from "./controls.js";
import { icon } from "./icon.js";
import { code, notice, sentence } from "./layout.js";

/** @typedef {import("../dom.js").Child} Child */
/** @typedef {readonly import("../quote.js").Word[]} Words */

const TOAST_MS = 6000;
const TOASTS_MAX = 3;
const toasts = h("div.toasts", { role: "status", popover: "manual" });

/** @param {Child} text @param {import("./layout.js").Tone} [tone] */
export function toast(text, tone = "ok") {
  const node = h("div.toast", { class: tone }, icon(tone === "ok" ? "ok" : "error"), h("span", text));
  // As a popover that was shown last, the toasts lie above an open dialog.
  document.body.append(toasts);
  /** @type {any} */ (toasts).showPopover();
  toasts.append(node);
  if (toasts.children.length > TOASTS_MAX) toasts.firstChild?.remove();
  setTimeout(() => node.remove(), TOAST_MS);
}

/** @param {string} text */
export async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
    toast("Copied");
  } catch {
    toast("The browser does not allow copying here. Select the text, and copy it with the keyboard.", "warn");
  }
}

/**
 * A command line with a button to copy it.
 * @param {Words} words they are quoted for the shell
 */
export function command(words) {
  // A shell would drop the NUL, and so the command would act on another name.
  if (String(words).includes("\0")) return h("div.hint", "A command line cannot contain the NUL character of this text.");
  return commandLine(shellLine(words));
}

/**
 * The same for a line that the broker has quoted.
 * @param {string} line
 */
export function commandLine(line) {
  return h("div.command", code(line),
    button("", { icon: "copy", label: "Copy the command", kind: "quiet", small: true, onclick: () => copy(line) }));
}

/**
 * A name as the user sees and types it: without invisible characters, and with single blanks.
 * @param {string} name
 */
const typable = (name) => name.replace(/\s/g, " ").replace(/\p{C}/gu, "").replace(/ +/g, " ").trim();

/**
 * @typedef {object} DialogOptions
 * @property {string} title
 * @property {Child} body
 * @property {string} [action] the text of the main button; without it, the dialog only shows something
 * @property {() => unknown} [onSubmit] If it throws, the dialog shows the error. If it returns false, the dialog stays open.
 *   Otherwise the dialog closes and the page refreshes.
 * @property {boolean} [danger]
 * @property {string} [confirmName] the user must type this name
 * @property {() => boolean} [isReady] whether the main button works
 * @property {() => Words | null} [command] the command line that does the same
 * @property {boolean} [wide]
 */

/**
 * Opens a dialog. `isReady` and `command` are called again after each input, and by update(). `signal` aborts when it closes.
 * @param {DialogOptions} options
 */
export function dialog({ title, body, action, onSubmit, danger, confirmName, isReady, command: words, wide }) {
  const closed = new AbortController();
  const typed = input();
  const line = h("div.field");
  const message = h("div");
  const submit = button(action, { kind: danger ? "danger" : "primary", type: "submit" });
  let isBusy = false;
  /** @returns {void} */
  const close = () => node.close();
  const cancel = button(action ? "Cancel" : "Close", { onclick: close });
  const update = () => {
    const current = words?.();
    patch(line, current && [h("div.hint", "The same on the command line"), command(current)]);
    submit.disabled = isReady?.() === false || isBusy || (confirmName !== undefined && typable(typed.value) !== typable(confirmName));
    submit.setAttribute("aria-busy", String(isBusy));
  };
  /** @param {Event} event */
  const onsubmit = async (event) => {
    event.preventDefault();
    if (!action || submit.disabled) return;
    isBusy = true;
    update();
    patch(message);
    try {
      if ((await onSubmit?.()) !== false) {
        close();
        refresh();
      }
    } catch (error) {
      if (node.open) patch(message, notice({ tone: "bad" }, sentence(error.message)));
      else if (error.name !== "AbortError") toast(sentence(error.message), "bad");
      message.scrollIntoView({ block: "nearest" });
    }
    isBusy = false;
    update();
  };
  const onclose = () => {
    closed.abort();
    node.remove();
  };
  const node = h("dialog.dialog", { class: wide && "wide", "aria-label": title, onclose },
    h("form", { onsubmit, oninput: update, onchange: update, onclick: update },
      h("header", h("h2", title)),
      h("div.dialog-body", body, line, message),
      // The footer never scrolls away, so the user sees why the button waits.
      h("footer", confirmName !== undefined && field(["Type ", code(typable(confirmName)), " to confirm"], typed), cancel, action && submit)));
  update();
  document.body.append(node);
  node.showModal();
  // The browser takes the first control, which may be only the button that copies the command.
  const first = document.activeElement;
  if (first instanceof HTMLInputElement) first.select();
  else if (line.contains(first)) (confirmName === undefined ? cancel : typed).focus();
  return { node, close, update, signal: closed.signal };
}
