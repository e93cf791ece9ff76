// Writes and runs SQL.
import { ANSWER_BYTES_MAX, ApiError, call, events } from "./api.js";
import { fromBase64, toHex } from "./json.js";

/** @typedef {import("./api.js").Row} Row */
/** @typedef {{columns: string[], rows: any[][], times: Set<number>}} Result `times` has the columns with times. */

/**
 * @typedef {object} Options
 * @property {AbortSignal} [signal]
 * @property {string} [onlyTopic] Stored tables have only the rows of this topic, which is much faster in a large cluster.
 *   `topics` also has its views and its dead letters, so a query of `lag` still needs `where topic = ...`.
 * @property {string} [onlyGroup] the same for a group
 */

const STALE = "this broker cannot reach the controller, so the rows may be old";
let wasStale = false;

/** Whether the broker could not reach the controller for the last query. An empty result then proves nothing. */
export const isStale = () => wasStale;

/** SQL in which all values are quoted. */
class Sql {
  /** @param {string} text */
  constructor(text) {
    this.text = text;
  }

  toString() {
    return this.text;
  }
}
/** @typedef {Sql} Query */

/** @param {unknown} value @returns {string} */
function quote(value) {
  if (value instanceof Sql) return value.text;
  if (value == null || Number.isNaN(value)) return "null";
  if (Array.isArray(value)) return `(${value.map(quote).join(", ")})`;
  if (value instanceof Uint8Array) return `x'${toHex(value)}'`;
  if (typeof value === "boolean") return value ? "1" : "0";
  // After a minus, a bare negative number would begin a comment.
  if (typeof value === "number" || typeof value === "bigint") return value < 0 ? `(${value})` : String(value);
  const text = String(value);
  if (text.includes("\0")) return `cast(${quote(new TextEncoder().encode(text))} as text)`;
  return `'${text.replaceAll("'", "''")}'`;
}

/**
 * sql`select * from lag where topic = ${name} and partition in ${[0, 1]} ${otherSql}` quotes its values.
 * @param {TemplateStringsArray} parts @param {unknown[]} values
 */
export function sql(parts, ...values) {
  return new Sql(parts.reduce((text, part, index) => text + quote(values[index - 1]) + part));
}

/**
 * Only for text of our own.
 * @param {string} text
 */
sql.raw = (text) => new Sql(text);

/**
 * The name of a column or table.
 * @param {string} name
 */
sql.identifier = (name) => new Sql(`"${name.replaceAll('"', '""')}"`);

/** @param {unknown[]} parts @param {string} [separator] */
sql.join = (parts, separator = ", ") => new Sql(parts.map(quote).join(separator));

/** @param {any} value */
function decode(value) {
  if (value === null || typeof value !== "object") return value;
  if ("real" in value) return Number(value.real.replace("inf", "Infinity"));
  if ("base64" in value) return fromBase64(value.base64);
  return new TextDecoder().decode(fromBase64(value.text_base64));
}

/**
 * Runs the statements of a text. The error of a wrong statement has its byte position in `row.at`.
 * @param {string} text
 * @param {Options & {rows?: number}} options a result with more than `rows` rows was cut
 */
export async function runSql(text, { signal, rows, onlyTopic, onlyGroup } = {}) {
  /** @type {Result[]} */
  const results = [];
  /** @type {string[]} */
  const warnings = [];
  /** @type {Row[]} */
  const mistakes = [];
  /** @param {Row} line */
  const onRow = (line) => {
    if (line.columns) results.push({ columns: line.columns, rows: [], times: new Set() });
    else if (line.warning) warnings.push(line.warning);
    else if (line.mistake) mistakes.push(line);
    else if (line.stale) warnings.push(STALE);
    else if (line.row) {
      const result = results[results.length - 1];
      result.rows.push(line.row.map(decode));
      for (const column of line.times ?? []) result.times.add(column);
    }
  };
  await call("sql", { query: text, rows, only_topic: onlyTopic, only_group: onlyGroup }, { signal, onRow, bytesMax: ANSWER_BYTES_MAX });
  if (mistakes.length > 0) throw new ApiError(mistakes[0].mistake, mistakes[0]);
  if (wasStale !== warnings.includes(STALE)) {
    wasStale = !wasStale;
    events.dispatchEvent(new Event("stale"));
  }
  return { results, warnings };
}

/**
 * Runs several queries in one job, and returns the rows of each as objects.
 * @param {Sql[]} list @param {Options} [options] @returns {Promise<Row[][]>}
 */
export async function queries(list, options) {
  const { results } = await runSql(list.join("\n;\n"), options);
  return results.map(({ columns, rows }) =>
    rows.map((row) => Object.fromEntries(columns.map((name, index) => [name, row[index]]))));
}

/** @param {Sql} text @param {Options} [options] */
export const query = async (text, options) => (await queries([text], options))[0];

/**
 * Sorts and pages a query for table(). The first column of the query breaks ties.
 * @param {Sql} text @param {import("./ui/table.js").TableState} state @param {Options} [options]
 */
export async function pagedQuery(text, { sort, descending, limit, offset, signal }, options) {
  const order = sql.raw(sort ? `order by ${sql.identifier(sort)} ${descending ? "desc" : "asc"} nulls last, 1` : "");
  const rows = await query(
    sql`select *, count(*) over () as total_rows from (${text}) ${order} limit ${limit} offset ${offset}`, { ...options, signal });
  return { rows, total: rows[0]?.total_rows ?? 0 };
}
