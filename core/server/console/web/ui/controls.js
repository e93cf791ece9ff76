// Buttons and the fields of forms.
import { session } from "../api.js";
import { h } from "../dom.js";
import { time } from "../format.js";
import { icon } from "./icon.js";

/** @typedef {import("../dom.js").Child} Child */
/** @typedef {import("../dom.js").Props} Props */

/**
 * A button, or a link that looks like one. Other options become attributes.
 * @param {Child} text
 * @param {{onclick?: (event: MouseEvent) => unknown, href?: string, kind?: "primary" | "danger" | "quiet",
 *   icon?: string, label?: string, small?: boolean, changes?: boolean, denied?: string} & Props} options
 *   `label` names a button without text. A read-only console hides a button that `changes` something.
 *   `denied` comes from lacks(): it disables the button, and is its tooltip.
 * @returns {HTMLButtonElement}
 */
export function button(text, { kind, icon: name, label, small, changes, denied, ...props } = {}) {
  const element = h(props.href ? "a.button" : "button.button", {
    type: props.href ? null : "button",
    class: [kind, small && "small", !text && "square"].filter(Boolean).join(" "),
    title: label,
    "aria-label": label,
    ...props,
    ...(denied && { disabled: true, title: denied }),
    hidden: props.hidden || (changes && session.read_only),
  }, name && icon(name), text);
  return /** @type {HTMLButtonElement} */ (element);
}

let fields = 0;

/**
 * A control with its label.
 * @param {Child} label @param {HTMLElement} control @param {Child} [hint]
 */
export function field(label, control, hint) {
  control.id ||= `field-${++fields}`;
  if (hint) control.setAttribute("aria-describedby", `${control.id}-hint`);
  return h("div.field", h("label", { for: control.id }, label), control,
    hint && h("div.hint", { id: `${control.id}-hint` }, hint));
}

const AS_TYPED = { autocomplete: "off", autocapitalize: "off", spellcheck: "false" };

/** @param {Props} [props] */
export const input = (props) => h("input.input", { type: "text", ...AS_TYPED, ...props });

/**
 * A local date and time. Without a `max`, the year would take six digits, which `Date` cannot parse.
 * @param {number} [ms] @param {Props} [props]
 */
export const timeInput = (ms, props) =>
  input({ type: "datetime-local", step: 1, max: "9999-12-31T23:59:59", value: ms === undefined ? null : time(ms).replace(" ", "T"), ...props });

/** @param {Props} [props] */
export const textarea = (props) => h("textarea.input.mono", { rows: 5, ...AS_TYPED, ...props });

/** @param {(string | number)[][]} options each is [value, label] @param {Props} [props] */
export const select = (options, props) =>
  h("select.input", props ?? {}, options.map(([value, label]) => h("option", { value }, label ?? value)));

/**
 * The result has the box itself as `control`.
 * @param {Child} label @param {Props} [props]
 */
export function checkbox(label, props) {
  const element = h("label.checkbox", h("input", { type: "checkbox", ...props }), label);
  return /** @type {HTMLLabelElement & {control: HTMLInputElement}} */ (element);
}

/**
 * A choice of one among a few.
 * @param {string[][]} options each is [value, label] @param {string} chosen @param {(value: string) => void} onchange
 */
export function segmented(options, chosen, onchange) {
  /** @param {HTMLElement} pressed @param {string} value */
  const choose = (pressed, value) => {
    for (const other of pressed.parentElement?.children ?? []) other.setAttribute("aria-pressed", String(other === pressed));
    onchange(value);
  };
  return h("div.segmented", { role: "group" }, options.map(([value, label]) =>
    h("button", {
      type: "button",
      "aria-pressed": value === chosen,
      onclick: (/** @type {any} */ event) => choose(event.currentTarget, value),
    }, label ?? value)));
}
