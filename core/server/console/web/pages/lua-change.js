// One record before and after a plugin.
import { format, h, href, link, stringifyJson } from "../ui.js";
import { faultOf } from "./lua-bench.js";
import { difference } from "./lua-diff.js";
import { fieldOf, fieldText, visible } from "./record-fields.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").Child} Child */

/** @type {Record<string, (record: Row) => string>} */
const PARTS = {
  key: (record) => fieldText(record, "key"),
  value: (record) => fieldText(record, "value"),
  headers: (record) =>
    record.headers.map((/** @type {Row} */ header) => `${fieldText(header, "name")}=${fieldText(header, "value")}`).join(", ") || "none",
  timestamp: (record) => `${format.time(record.timestamp)} (${record.timestamp})`,
};

/** @param {Row} record @param {string} part */
const membersOf = (record, part) => stringifyJson(["", "_base64", "_bytes", "_count"].map((suffix) => record[part + suffix]));

/**
 * The parts in which two records differ. It misses a difference behind the cut of a field.
 * @param {Row} before @param {Row} after
 */
export const changedParts = (before, after) => Object.keys(PARTS).filter((part) => membersOf(before, part) !== membersOf(after, part));

/** @param {string} part @param {Row} before @param {Row} after */
function partChange(part, before, after) {
  const label = part !== "value" && h("span.muted", `${part}: `);
  const [left, right] = difference(PARTS[part](before), PARTS[part](after));
  return [
    h("div.change-line.before", { "aria-label": `${part} before` }, label, left.map(({ text, differs }) => (differs ? h("del", text) : text))),
    h("div.change-line.after", { "aria-label": `${part} after` }, label, right.map(({ text, differs }) => (differs ? h("ins", text) : text))),
  ];
}

/**
 * "line 12: text" for a message about the main file of a plugin.
 * @param {string} message @param {string} tone @param {string} [label]
 */
export function reasonLine(message, tone, label) {
  const { file, line, message: text } = faultOf(message);
  const place = [file?.replace(/^.*\//, ""), line || null].filter(Boolean).join(":");
  return h("div.change-reason", h("span.toned", { class: tone }, label && `${label}: `, visible(text)), place && h("span.faint", ` ${place}`));
}

/**
 * The lines that a plugin has printed.
 * @param {Row} row
 */
export function logLines({ log, log_left_out: leftOut }) {
  return log && h("div.change-log",
    log.map((/** @type {Row} */ { level, text }) => h("div", h("span.faint", `${level} `), visible(text))),
    leftOut > 0 && h("div.faint", `and ${format.plural(leftOut, "more line")}`));
}

/**
 * @param {{topic: string, before: Row, after: Row, changed: string[], verdict: Child, aside?: Child}} change
 *   `before` has the partition and the offset in `topic`
 * @param {Child[]} notes
 */
export function recordChange({ topic, before, after, changed, verdict, aside }, ...notes) {
  const { partition, offset } = before;
  return h("li.change", { "data-key": `${partition}:${offset}` },
    h("div.change-head", verdict, h("span.change-key.mono", fieldOf(before, "key") && PARTS.key(before)),
      h("span.hint.nowrap", link(`partition ${partition}, offset ${offset}`, href(["topics", topic, "records"], { partition, offset })),
        aside && [" · ", aside])),
    h("div.change-lines.mono",
      !changed.includes("value") && h("div.change-line", PARTS.value(before)),
      changed.map((part) => partChange(part, before, after))),
    notes);
}

/**
 * The records that one call of a processor has emitted.
 * @param {Row} row
 */
export function emitLines({ emits, emits_count: count }) {
  /** @param {Row} emit */
  const labelOf = (emit) => [emit.topic && `to ${visible(emit.topic)}`, "partition" in emit && `partition ${emit.partition}`,
    fieldOf(emit, "key") && `key ${PARTS.key(emit)}`, emit.headers.length > 0 && PARTS.headers(emit)].filter(Boolean).join(" · ");
  return count > 0 && h("div.change-lines.mono",
    emits.map((/** @type {Row} */ emit) => h("div.change-line.after", h("div.muted", labelOf(emit)), PARTS.value(emit))),
    count > emits.length && h("div.change-line.faint", `and ${format.plural(count - emits.length, "more emit")}`));
}

/** @param {Row} route the answer of a router */
export const routeLine = (route) => h("div.change-lines.mono", h("div.change-line.after", [
  fieldOf(route, "key") && `key ${PARTS.key(route)}`, route.at && `not before ${format.time(route.at)}`, route.to && `to ${visible(route.to)}`,
].filter(Boolean).join(" · ")));

/**
 * One call of on_due.
 * @param {Row} row @param {Child} verdict @param {Child[]} notes
 */
export const timerChange = (row, verdict, ...notes) => h("li.change",
  h("div.change-head", verdict, h("span.change-key.mono", PARTS.key(row)), h("span.hint.nowrap", `timer, due ${format.time(row.due)}`)), notes);
