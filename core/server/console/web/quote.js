// Quotes text for the languages that pages show. query.js does it for SQL.

/** Control characters, and those that change the direction of text. */
const INVISIBLE = /[\0-\x1f\x7f-\x9f\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/** @param {string} char */
const escapeBytes = (char) =>
  Array.from(new TextEncoder().encode(char), (byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join("");

/** @typedef {string | number | bigint | false | null | undefined | readonly any[]} Word Arrays are flattened. Null and false are left out. */

/** @param {string} word */
function shellWord(word) {
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word;
  // A terminal would act on a pasted control character, even between quotes. Only a line feed is harmless there.
  const visible = word.replace(INVISIBLE, (char) => (char === "\n" ? char : `\0${escapeBytes(char)}\0`)).split("\0");
  return visible.map((part, index) => (index % 2 ? `$'${part}'` : `'${part.replaceAll("'", "'\\''")}'`)).join("");
}

/** @param {readonly Word[]} words */
export function shellLine(words) {
  const all = /** @type {unknown[]} */ (words).flat(8);
  return all.filter((word) => word != null && word !== false).map((word) => shellWord(String(word))).join(" ");
}

/**
 * A string of Lua.
 * @param {string} text
 */
export const luaText = (text) => `"${text.replace(/["\\]/g, "\\$&").replace(INVISIBLE, escapeBytes)}"`;
