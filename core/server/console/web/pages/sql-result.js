// The result of a query, as a table or a chart.
import {
  barChart, button, card, codeBlock, copy, dialog, download, empty, format, h, href, lineChart, link, pager, patch,
  plainTable, segmented, select, toHex, toolbar,
} from "../ui.js";
import { toCsv } from "./sql-csv.js";

/** @typedef {import("../query.js").Result} Result */

export const ROWS_MAX = 10_000;
const PAGE_ROWS = 100;
const CELL_CHARS = 120;
const BARS_MAX = 60;
const LINES_MAX = 6;
/** As on the command line, these names mean a time. */
const TIME_COLUMN = /^(at|timestamp|\w+_at)$/;

/** @param {unknown} value */
const isNumber = (value) => typeof value === "number" || typeof value === "bigint";

/** @param {Result} result @param {number} index */
const isNumeric = ({ rows, times }, index) =>
  !times.has(index) && rows.some((row) => isNumber(row[index])) && rows.every((row) => row[index] === null || isNumber(row[index]));

/** @param {unknown} value @param {number} [bytesMax] */
function textOf(value, bytesMax) {
  if (value instanceof Uint8Array) return `x'${toHex(value.subarray(0, bytesMax))}'`;
  return String(typeof value === "number" && !Number.isInteger(value) ? Number(value.toPrecision(15)) : value ?? "NULL");
}

/** @param {string} column @param {unknown} value */
function showValue(column, value) {
  const text = textOf(value);
  dialog({ title: column, wide: true, body: [codeBlock(text), toolbar(button("Copy", { icon: "copy", onclick: () => copy(text) }))] });
}

/** @param {string} column @param {any} value @param {boolean} isTime */
function cellOf(column, value, isTime) {
  if (value === null) return h("span.faint", "NULL");
  if (isTime && isNumber(value)) return h("time", { title: `${value} ms` }, format.time(value));
  const text = textOf(value, CELL_CHARS);
  if (text.length > CELL_CHARS) {
    return h("button.sql-long.mono.clip", { title: "Show the whole value", onclick: () => showValue(column, value) }, `${text.slice(0, CELL_CHARS)}…`);
  }
  const list = column === "topic" ? "topics" : column === "group_id" ? "groups" : null;
  return list && typeof value === "string" ? link(value, href([list, value])) : text;
}

/** @param {Result} result */
function tableOf(result) {
  const node = h("div.sql-rows");
  const columns = result.columns.map((label, index) => ({
    label,
    numeric: isNumeric(result, index),
    cell: (/** @type {any[]} */ row) => cellOf(label, row[index], result.times.has(index)),
  }));
  /** @param {number} page */
  const go = (page) => {
    const offset = (page - 1) * PAGE_ROWS;
    patch(node, plainTable(columns, result.rows.slice(offset, offset + PAGE_ROWS)),
      pager({ offset, limit: PAGE_ROWS }, result.rows.length, go),
      result.rows.length === 0 && empty({ title: "The query returned no rows" }));
    node.firstElementChild?.scrollTo({ top: 0 });
  };
  go(1);
  return node;
}

/** @param {any[]} row @param {number[]} indexes */
const nameOf = (row, indexes) =>
  indexes.filter((index) => row[index] !== null).map((index) => textOf(row[index], CELL_CHARS).slice(0, CELL_CHARS)).join(" · ");

/**
 * A line for each name, over the times of the first column.
 * @param {Result} result @param {number[]} names @param {number} value
 */
function linesOf({ columns, rows }, names, value) {
  /** @type {Map<string, any[][]>} */
  const lines = new Map();
  for (const row of rows.filter(([at]) => isNumber(at)).sort(([a], [b]) => Number(a) - Number(b))) {
    const label = nameOf(row, names) || columns[value];
    if (!lines.has(label)) lines.set(label, []);
    lines.get(label)?.push([row[0], row[value]]);
  }
  return [...lines].map(([label, points]) => ({ label, points }));
}

/**
 * Lines if the first column has times, and otherwise a bar for each row.
 * @param {Result} result
 */
function chartOf(result) {
  const { columns, rows, times } = result;
  const indexes = [...columns.keys()];
  const names = indexes.filter((index) => !times.has(index) &&
    (!isNumeric(result, index) || (columns.length > 1 && (index === 0 || columns[index] === "partition"))));
  const values = indexes.filter((index) => isNumeric(result, index) && !names.includes(index));
  if (values.length === 0) {
    return empty({ title: "A chart needs a column of numbers", icon: "chart", text: "Select a name and a number for bars. For lines, begin with a time." });
  }
  const options = { label: "The result as a chart", height: 320 };
  const [lines, bars] = times.has(0) ? [lineChart(options), null] : [null, barChart(options)];
  const note = h("span.hint");
  const draw = () => {
    const value = Number(choice.value);
    const all = lines ? linesOf(result, names, value) : [];
    const shown = rows.slice(0, BARS_MAX);
    lines?.set(all.slice(0, LINES_MAX));
    bars?.set(shown.map((row) => nameOf(row, names)), [{ label: columns[value], values: shown.map((row) => row[value]) }]);
    patch(note, all.length > LINES_MAX && `The first ${LINES_MAX} of ${format.count(all.length)} lines`,
      bars && rows.length > BARS_MAX && `The first ${BARS_MAX} of ${format.count(rows.length)} rows`);
  };
  const choice = select(values.map((index) => [index, columns[index]]), { "aria-label": "Column to draw", onchange: draw });
  draw();
  return h("div.card-body", toolbar(choice, note), (lines ?? bars)?.node);
}

/** @param {import("../ui.js").View} view @param {Result} all @param {number} ms how long the query took */
export function resultCard(view, all, ms) {
  const named = [...all.columns.keys()].filter((index) => TIME_COLUMN.test(all.columns[index]));
  const result = { ...all, rows: all.rows.slice(0, ROWS_MAX), times: new Set([...all.times, ...named]) };
  const body = h("div");
  /** @param {string} form */
  const show = (form) => body.replaceChildren(form === "chart" ? chartOf(result) : tableOf(result));
  const first = view.query.get("show") === "chart" ? "chart" : "table";
  const forms = segmented([["table", "Table"], ["chart", "Chart"]], first, (form) => {
    view.setQuery({ show: form === "chart" ? form : null });
    show(form);
  });
  const rows = all.rows.length > ROWS_MAX
    ? h("span.toned.warn", `Only the first ${format.count(ROWS_MAX)} rows; the command line can return more`)
    : format.plural(result.rows.length, "row");
  show(first);
  return card({
    title: "Result",
    hint: [rows, ` · ${format.duration(Math.round(ms))}`],
    actions: [forms, button("CSV", { icon: "download", small: true, onclick: () => download("result.csv", toCsv(result)) })],
    flush: true,
  }, body);
}
