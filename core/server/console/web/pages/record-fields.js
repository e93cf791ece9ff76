// The key, value and headers of a record as the verbs give them: bytes, JSON and hex.
import { format, fromBase64, h, toHex } from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {{bytes: Uint8Array, text: string | null, size: number, isCut: boolean}} Field `text` is null for binary data. */

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"?|[{}[\],:]|[^\s"{}[\],:]+|\s+/g;
/** Control characters, and those that change the direction of text. */
const INVISIBLE = /[\0-\x08\x0b-\x1f\x7f-\x9f\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;
const PREVIEW_CHARS = 200;
const PREVIEW_HEX_BYTES = 24;
const TEXT_HEX_BYTES = 48;
const COLORED_CHARS_MAX = 64 << 10;
const INDENT_MAX = 20;

/**
 * Returns null if the field is null.
 * @param {Row} row a record or a header @param {string} name @returns {Field | null}
 */
export function fieldOf(row, name) {
  const text = row[name] ?? null;
  const base64 = row[`${name}_base64`];
  if (text === null && base64 === undefined) return null;
  const bytes = text === null ? fromBase64(base64) : new TextEncoder().encode(text);
  const size = row[`${name}_bytes`];
  return { bytes, text, size: size ?? bytes.length, isCut: size !== undefined };
}

/**
 * The JSON of a key or value with a registered schema, or null.
 * @param {Row} row @param {string} name
 */
export const decodedOf = (row, name) => fieldOf(row, name === "key" ? "decoded_key" : "decoded");

/**
 * The id in a registry's prefix. Returns 0 if there is none, or if it is so high that the bytes are likely other data.
 * @param {Field} field
 */
export const schemaIdOf = ({ bytes }) =>
  (bytes.length >= 5 && bytes[0] === 0 && bytes[1] === 0 ? (bytes[2] << 16) | (bytes[3] << 8) | bytes[4] : 0);

/** @param {Row} row @returns {boolean} */
export const isCut = (row) =>
  Object.keys(row).some((name) => name.endsWith("_bytes") || name === "headers_count") || Boolean(row.headers?.some(isCut));

/** @param {string} text */
export const visible = (text) => text.replace(INVISIBLE, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);

/** @param {string | null} text */
export function isJson(text) {
  try {
    return typeof JSON.parse(text ?? "") === "object";
  } catch {
    return false;
  }
}

/**
 * Works on the tokens, so that numbers keep their digits, and names their order.
 * @param {string} json
 */
export function indentJson(json) {
  const tokens = (json.match(TOKEN) ?? []).filter((token) => token.trim() !== "");
  let depth = 0;
  const newline = (step = 0) => `\n${"  ".repeat(Math.min((depth += step), INDENT_MAX))}`;
  return tokens.map((token, index) => {
    if ("{[".includes(token)) return "}]".includes(tokens[index + 1]) ? token : token + newline(1);
    if ("}]".includes(token)) return "{[".includes(tokens[index - 1]) ? token : newline(-1) + token;
    return token === "," ? token + newline() : token === ":" ? ": " : token;
  }).join("");
}

/** @param {string} json it may end anywhere */
export function colorJson(json) {
  if (json.length > COLORED_CHARS_MAX) return json;
  const tokens = json.match(TOKEN) ?? [];
  return tokens.map((token, index) => {
    if (token.startsWith('"')) return h(tokens[index + 1] === ":" ? "span.cm-type" : "span.cm-string", token);
    return /^[\w-]/.test(token) ? h("span.cm-number", token) : token;
  });
}

/** @param {Uint8Array} bytes */
const spacedHex = (bytes) => toHex(bytes).replace(/..(?!$)/g, "$& ");

/** @param {Uint8Array} bytes */
export function hexDump(bytes) {
  return Array.from({ length: Math.ceil(bytes.length / 16) }, (_, line) => {
    const part = bytes.subarray(16 * line, 16 * line + 16);
    const chars = Array.from(part, (byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : "."));
    return `${(16 * line).toString(16).padStart(8, "0")}  ${spacedHex(part).padEnd(47)}  ${chars.join("")}`;
  }).join("\n");
}

/**
 * The size and the first bytes of a binary field.
 * @param {Field} field @param {number} count
 */
const binaryStart = ({ bytes, size }, count) => `binary, ${format.bytes(size)}: ${spacedHex(bytes.subarray(0, count))}${size > count ? " …" : ""}`;

/**
 * A field as plain text, for a comparison.
 * @param {Row} row @param {string} name
 */
export function fieldText(row, name) {
  const field = decodedOf(row, name) ?? fieldOf(row, name);
  if (!field) return "null";
  if (field.text === null) return binaryStart(field, TEXT_HEX_BYTES);
  return visible(field.text) + (field.isCut ? `… (${format.bytes(field.size)})` : "");
}

/**
 * The start of a field, for one line.
 * @param {Row} row @param {string} name
 */
export function preview(row, name) {
  const field = decodedOf(row, name) ?? fieldOf(row, name);
  if (!field || field.size === 0) return h("span.faint", field ? "empty" : "null");
  if (field.text === null) return h("span.muted", binaryStart(field, PREVIEW_HEX_BYTES));
  const start = visible(field.text.slice(0, PREVIEW_CHARS)) + (field.text.length > PREVIEW_CHARS ? "…" : "");
  return h("span", /^\s*[{[]/.test(start) ? colorJson(start) : start);
}
