// One record in full: as JSON, text or hex, with its headers.
import { ApiError, button, call, codeBlock, copy, dialog, download, facts, failure, format, h, href, loadStyle, loading, patch,
  plainTable, query, segmented, sql, stack, toolbar } from "../ui.js";
import { colorJson, decodedOf, fieldOf, hexDump, indentJson, isCut, isJson, schemaIdOf, visible } from "./record-fields.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("./record-fields.js").Field} Field */

/** A viewer begins with so many bytes, and each "Show more" multiplies them. */
const SHOWN_BYTES = 16 << 10;
const SHOWN_GROWTH = 4;
const HEADERS_MAX = 200;

/**
 * The words of a command that takes a topic. A name that begins with "-" must follow "--".
 * @param {string | string[]} verb @param {string} topic @param {import("../quote.js").Word[]} options @param {string} [value]
 */
export const topicCommand = (verb, topic, options, value) => (topic.startsWith("-") || value?.startsWith("-")
  ? ["tidemark", verb, options, "--", topic, value]
  : ["tidemark", verb, topic, options, value]);

/**
 * The topic that a view reads, or null if this is not a view.
 * @param {string} topic @param {AbortSignal} signal @returns {Promise<string | null>}
 */
export async function sourceOf(topic, signal) {
  const [row] = await query(sql`select view_of from topics where name = ${topic}`, { signal, onlyTopic: topic });
  return row?.view_of ?? null;
}

/**
 * The record without any cut.
 * @param {Row} record it may have only its topic, partition and offset @param {AbortSignal} [signal]
 */
export async function wholeRecord(record, signal) {
  if (record.headers && !isCut(record)) return record;
  const { topic, partition, offset } = record;
  const rows = await call("records", { topic, partition, from: offset, whole: true }, { signal });
  const whole = rows.find((row) => String(row.offset) === String(offset));
  if (whole) return whole;
  throw new ApiError(`partition ${partition} shows no record at offset ${offset}: it may be deleted, compacted, ` +
    "not committed, or hidden by a view");
}

/** @param {Field} field @param {string} form @param {number} limit */
function contentOf(field, form, limit) {
  if (form === "hex") return hexDump(field.bytes.subarray(0, limit));
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(field.bytes.subarray(0, limit));
  return form === "json" ? colorJson(visible(indentJson(text))) : visible(text);
}

/** @param {Row} record @param {"key" | "value"} name @param {string} title */
function fieldViewer(record, name, title) {
  const field = fieldOf(record, name);
  if (!field) return toolbar(h("h3", title), h("span.faint", name === "key" ? "null" : "null (a tombstone)"));
  const decoded = decodedOf(record, name);
  const { text } = decoded ?? field;
  const isNamed = record.headers.some((/** @type {Row} */ header) => header.name === `__${name}_schema_id`);
  const id = isNamed ? 0 : schemaIdOf(field);
  const forms = [...(decoded || isJson(text) ? [["json", "JSON"]] : []), ["text", "Text"], ["hex", "Hex"]];
  const body = h("div.record-field");
  let form = text === null ? "hex" : forms[0][0];
  let limit = SHOWN_BYTES;
  /** @returns {void} */
  const draw = () => {
    const shown = (form === "json" && decoded) || field;
    patch(body,
      h("div", { class: `record-${form}` }, codeBlock(contentOf(shown, form, limit))),
      Math.min(limit, shown.bytes.length) < shown.size && toolbar(
        h("span.hint", `The first ${format.bytes(Math.min(limit, shown.bytes.length))} of ${format.bytes(shown.size)}`),
        limit < shown.bytes.length && button("Show more", { small: true, onclick: () => ((limit *= SHOWN_GROWTH), draw()) })));
  };
  const file = [record.topic, record.partition, record.offset, name].filter((part) => part != null).join("-");
  draw();
  return h("section.record-field", { "aria-label": title },
    toolbar(h("h3", title), h("span.hint.grow", format.bytes(field.size),
      id > 0 && (decoded ? ` · schema id ${id}` : ` · perhaps schema id ${id}, not decoded`)),
      segmented(forms, form, (chosen) => ((form = chosen), draw())),
      !field.isCut && [
        text !== null && !decoded?.isCut &&
          button("", { icon: "copy", label: `Copy the ${name}`, kind: "quiet", small: true, onclick: () => copy(text) }),
        button("", { icon: "download", label: `Download the ${name}`, kind: "quiet", small: true,
          onclick: () => download(`${file}.bin`, field.bytes) })]),
    body);
}

/** @param {Row} header @param {string} name */
function headerText(header, name) {
  const field = fieldOf(header, name);
  if (!field) return h("span.faint", "null");
  const text = field.text === null ? `base64: ${header[`${name}_base64`]}` : visible(field.text);
  return h("span.mono.record-header", text.slice(0, SHOWN_BYTES), (field.isCut || text.length > SHOWN_BYTES) && "…");
}

/**
 * Key, value and headers. It has state, and needs pages/records.css.
 * @param {Row} record
 */
export function recordViewer(record) {
  const shown = record.headers.slice(0, HEADERS_MAX);
  const count = record.headers_count ?? record.headers.length;
  return h("div.stack", { "data-own": true },
    fieldViewer(record, "key", "Key"),
    fieldViewer(record, "value", "Value"),
    h("section.record-field", { "aria-label": "Headers" },
      toolbar(h("h3", "Headers"), h("span.hint", count > shown.length ? `the first ${shown.length} of ${format.count(count)}` : count || "none")),
      count > 0 && plainTable([
        { label: "Name", cell: (header) => headerText(header, "name") },
        { label: "Value", cell: (header) => headerText(header, "value") },
      ], shown)));
}

/** @param {import("../format.js").Amount} ms */
export const recordTime = (ms) => (Number(ms) < 0 ? "–" : format.time(ms));

/**
 * Opens a record in a dialog, and loads it if it is cut.
 * @param {Row} record it may have only its topic, partition and offset
 */
export function showRecord(record) {
  const { topic, partition, offset } = record;
  const body = h("div", loading());
  const url = new URL(href(["topics", topic, "records"], { partition, offset }), location.href);
  const opened = dialog({
    title: `Partition ${partition}, offset ${offset}`,
    wide: true,
    body,
    command: () => topicCommand("consume", topic, ["--partition", partition, "--from", offset, "--count", 1, "--json"]),
  });
  Promise.all([wholeRecord(record, opened.signal), loadStyle("pages/records.css")]).then(
    ([whole]) => patch(body, stack(
      toolbar(h("div.grow", facts([["Time", [recordTime(whole.timestamp), h("span.faint", ` (${whole.timestamp})`)]]])),
        button("Copy link", { icon: "link", small: true, onclick: () => copy(url.href) })),
      recordViewer(whole))),
    (error) => patch(body, failure(error)));
  return opened;
}
