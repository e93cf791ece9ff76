// The parts of a page that only show something. None has state.
import { session } from "../api.js";
import { h } from "../dom.js";
import * as format from "../format.js";
import { icon } from "./icon.js";

/** @typedef {import("../dom.js").Child} Child */
/** @typedef {"ok" | "warn" | "bad" | "info" | "" | null | undefined} Tone */

/**
 * The heading of a page, and its content. It also sets the title of the window.
 * @param {{title: string, crumbs?: string[][], subtitle?: Child, badges?: Child, actions?: Child}} heading
 *   each crumb is [text, url]
 * @param {Child[]} children
 */
export function page({ title, crumbs, subtitle, badges, actions }, ...children) {
  document.title = `${title} · ${session.cluster} · Tidemark`;
  return h("div.stack",
    h("header.heading",
      h("div.heading-text",
        crumbs && h("nav.crumbs", { "aria-label": "Path" }, crumbs.map(([text, url]) => [link(text, url), icon("right")])),
        h("div.heading-title", h("h1", title), badges),
        subtitle && h("div.muted", subtitle)),
      actions && h("div.toolbar", actions)),
    children);
}

/**
 * @param {{title?: Child, hint?: Child, actions?: Child, flush?: boolean}} options flush: no padding, for a table
 * @param {Child[]} children
 */
export function card({ title, hint, actions, flush }, ...children) {
  return h("section.card", { "aria-label": typeof title === "string" && title || null },
    (title || actions) && h("header.card-head",
      h("div", h("h2", title), hint && h("div.hint", hint)), actions && h("div.toolbar", actions)),
    h("div.card-body", { class: flush && "flush" }, children));
}

/**
 * One below the other.
 * @param {Child[]} children
 */
export const stack = (...children) => h("div.stack", children);

/**
 * Side by side in equal widths, or stacked in a narrow window.
 * @param {Child[]} children
 */
export const columns = (...children) => h("div.columns", children);

/**
 * A row of controls that wraps.
 * @param {Child[]} children
 */
export const toolbar = (...children) => h("div.toolbar", children);

/** @param {Child[]} children */
export const tiles = (...children) => h("div.tiles", children);

/** @param {{label: string, value: Child, hint?: Child, tone?: Tone, href?: string}} options */
export function tile({ label, value, hint, tone, href }) {
  return h(href ? "a.tile" : "div.tile", { href, class: tone, "data-key": label },
    h("div.tile-label", label), h("div.tile-value", value), hint && h("div.hint", hint));
}

/** @param {{label: string, href: string, active?: boolean, count?: number | null, denied?: string}[]} list a denied tab is left out */
export function tabs(list) {
  return h("nav.tabs", { "aria-label": "Tabs" }, list.map(({ label, href, active, count, denied }) => (active || !denied) &&
    h("a", { href, "aria-current": active ? "page" : null }, label, count != null && badge(format.count(count)))));
}

/**
 * Names with values.
 * @param {(Child[] | false | null | undefined)[]} pairs each is [name, value]
 */
export const facts = (pairs) =>
  h("dl.facts", pairs.map((pair) => pair && [h("dt", pair[0]), h("dd", pair[1] ?? "–")]));

/** @param {Child} text @param {Tone} [tone] */
export const badge = (text, tone) => h("span.badge", { class: tone }, text);

/** @param {{tone?: Tone, title?: Child}} options @param {Child[]} children */
export function notice({ tone, title }, ...children) {
  const name = { ok: "ok", warn: "warning", bad: "error", info: "info" }[tone || "info"];
  return h("div.notice", { class: tone || "info", role: tone === "bad" ? "alert" : null },
    icon(name), h("div.notice-text", title && h("strong.notice-title", title), children));
}

/**
 * A small bar.
 * @param {number} fraction from 0 to 1 @param {Tone} [tone]
 */
export function meter(fraction, tone) {
  const width = `${Math.round(100 * Math.min(Math.max(fraction || 0, 0), 1))}%`;
  return h("span.meter", { class: tone, role: "img", "aria-label": width }, h("span", { style: { width } }));
}

/** @param {Child} text @param {string} url from href() */
export const link = (text, url) => h("a", { href: url }, text);

/** @param {Child} text */
export const code = (text) => h("code", text);

/** @param {Child} text */
export const codeBlock = (text) => h("pre.code-block", { tabindex: 0 }, text);

/**
 * A message of the broker, with its `commands` as code. A backtick in a quoted name does not end a command.
 * @param {string} text
 */
export const prose = (text) => text.split(/`((?:'[^']*'|\\.|[^`'\\])*)`/).map((part, index) => (index % 2 ? code(part) : part));

/**
 * The same as a sentence, with a capital and a full stop.
 * @param {string} text
 */
export const sentence = (text) =>
  prose(text.replace(/^[a-z](?=[a-z]*[ :,])/, (first) => first.toUpperCase()) + (/[.?!]$/.test(text) ? "" : "."));

/**
 * "3 min ago", with the local time as a tooltip.
 * @param {import("../format.js").Amount} ms
 */
export const moment = (ms) => h("time", { title: ms == null ? null : format.time(ms) }, format.ago(ms));
