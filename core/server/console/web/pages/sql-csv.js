// A result as CSV. The rules for quotes and formulas are those of `tidemark sql --csv`.
import { toBase64 } from "../ui.js";

/** Some spreadsheets drop blanks at the start, or take the full-width signs. A guarded text gets a second apostrophe. */
const FORMULA = /^'* *[=+\-@\t\r\n\uff1d\uff0b\uff0d\uff20]/;
const NUMBER = /^'* *[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$/;
/** In many countries a spreadsheet splits at semicolons. The empty text has quotes, to differ from NULL. */
const NEEDS_QUOTES = /^$|^ | $|[,";\t\r\n\0]/;

/** @param {unknown} value */
function cell(value) {
  if (value === null) return "";
  if (value instanceof Uint8Array) return `base64:${toBase64(value)}`;
  const text = String(value);
  const guarded = FORMULA.test(text) && !NUMBER.test(text) ? `'${text}` : text;
  return NEEDS_QUOTES.test(text) ? `"${guarded.replaceAll('"', '""')}"` : guarded;
}

/** @param {import("../query.js").Result} result */
export const toCsv = ({ columns, rows }) => [columns, ...rows].map((row) => `${row.map(cell).join(",")}\n`).join("");
