// Tables: a plain one, and one that searches, sorts, pages and refreshes.
import { h } from "../dom.js";
import * as format from "../format.js";
import { button, input } from "./controls.js";
import { icon } from "./icon.js";
import { empty, live } from "./states.js";

/** @typedef {import("../api.js").Row} Row */
/** @typedef {import("../dom.js").Child} Child */
/**
 * @typedef {object} Column
 * @property {string} [key] the member of a row that the column shows and sorts by
 * @property {Child} label
 * @property {string} [hint] a tooltip for the label
 * @property {boolean} [numeric] aligns right, and sorts the largest first
 * @property {boolean} [sortable]
 * @property {boolean} [wide] is left out in a narrow window
 * @property {(value: any) => Child} [format] the default for a numeric column is format.count
 * @property {(row: any) => Child} [cell] replaces `format`
 */
/**
 * @typedef {object} TableState The rows that a table wants.
 * @property {string} search
 * @property {string} sort the key of a sortable column, or the default
 * @property {boolean} descending
 * @property {number} limit
 * @property {number} offset
 * @property {AbortSignal} [signal]
 */
/**
 * @typedef {object} TableOptions
 * @property {Column[]} columns the first one identifies a row, unless there is a `rowKey`
 * @property {(state: TableState) => Promise<{rows: Row[], total: number}> | {rows: Row[], total: number}} load
 * @property {(row: any) => string} [rowKey]
 * @property {string} [search] the placeholder of the search box; without it there is no box
 * @property {string} [sort]
 * @property {boolean} [descending]
 * @property {number} [pageSize]
 * @property {Child | (() => Child)} [empty]
 * @property {Child} [tools] controls beside the search box
 * @property {string} [name] a prefix for its URL parameters, if a page has several tables
 * @property {number} [everyMs]
 */

const PAGE_ROWS = 50;
const SEARCH_DELAY_MS = 200;

/** @param {Column} column */
const classOf = (column) => [column.numeric && "numeric", column.wide && "wide-only"].filter(Boolean).join(" ");

/** @param {Column} column @param {Row} row */
function cellOf(column, row) {
  if (column.cell) return column.cell(row);
  const value = row[column.key ?? ""];
  if (value == null) return h("span.faint", "–");
  return (column.format ?? (column.numeric ? format.count : String))(value);
}

/** @typedef {{sort: string, descending: boolean, onSort: (column: Column) => void}} Sorting */

/** @param {Column} column @param {Sorting} [sorting] */
function headOf(column, sorting) {
  const props = { scope: "col", class: classOf(column), title: column.hint };
  if (!sorting || !column.sortable) return h("th", props, column.label);
  const order = sorting.sort !== column.key ? null : sorting.descending ? "descending" : "ascending";
  return h("th", { ...props, "aria-sort": order },
    h("button", { type: "button", onclick: () => sorting.onSort(column) }, column.label, icon(order === "ascending" ? "up" : "down")));
}

/**
 * A table without state.
 * @param {Column[]} columns @param {readonly any[]} rows @param {{rowKey?: (row: any) => unknown, sorting?: Sorting}} options
 */
export function plainTable(columns, rows, { rowKey, sorting } = {}) {
  return h("div.table-scroll", h("table.table",
    h("thead", h("tr", columns.map((column) => headOf(column, sorting)))),
    h("tbody", rows.map((row) => h("tr", { "data-key": rowKey?.(row) },
      columns.map((column) => h("td", { class: classOf(column) }, cellOf(column, row))))))));
}

/**
 * The foot of a table with several pages.
 * @param {{offset: number, limit: number}} state @param {number} total @param {(page: number) => void} go pages count from 1
 */
export function pager({ offset, limit }, total, go) {
  const number = offset / limit + 1;
  const pages = Math.ceil(total / limit);
  return pages > 1 && h("div.pager",
    h("span", `${format.count(offset + 1)}–${format.count(Math.min(offset + limit, total))} of ${format.count(total)}`),
    h("div.toolbar",
      button("", { icon: "left", label: "Previous page", small: true, disabled: number <= 1, onclick: () => go(number - 1) }),
      h("span", `Page ${format.count(number)} of ${format.count(pages)}`),
      button("", { icon: "right", label: "Next page", small: true, disabled: number >= pages, onclick: () => go(number + 1) })));
}

/**
 * Searches, sorts and pages rows that are in memory.
 * @param {Row[]} all @param {TableState} state
 */
export function pageRows(all, { search, sort, descending, limit, offset }) {
  const wanted = search.toLowerCase();
  const rows = all.filter((row) => !wanted || Object.values(row).some((value) => String(value ?? "").toLowerCase().includes(wanted)));
  if (sort) {
    rows.sort(({ [sort]: a }, { [sort]: b }) =>
      a == null || b == null ? Number(a == null) - Number(b == null) : (descending ? -1 : 1) * (Number(a > b) - Number(a < b)));
  }
  return { rows: rows.slice(offset, offset + limit), total: rows.length };
}

/** @param {import("../routes.js").View} view @param {TableOptions} options @returns {TableState} */
function stateOf({ query }, { columns, name, sort = "", descending = false, pageSize = PAGE_ROWS }) {
  /** @param {string} key */
  const get = (key) => query.get(name ? `${name}.${key}` : key) ?? "";
  const column = columns.find(({ key, sortable }) => sortable && key === get("sort").replace(/^-/, ""));
  const page = /^[1-9]\d{0,6}$/.test(get("page")) ? Number(get("page")) : 1;
  return {
    search: get("search"),
    sort: column?.key ?? sort,
    descending: column ? get("sort").startsWith("-") : descending,
    limit: pageSize,
    offset: (page - 1) * pageSize,
  };
}

/**
 * A table that refreshes, and keeps its search, order and page in the URL. Put it into card({ flush: true }).
 * @param {import("../routes.js").View} view @param {TableOptions} options
 * @returns {HTMLElement & {reload: () => void}} call reload() when one of its `tools` has changed
 */
export function table(view, options) {
  const { columns, name, search, tools } = options;
  /** @param {import("../routes.js").Query} changes */
  const store = (changes) => view.setQuery(Object.fromEntries(
    Object.entries({ page: null, ...changes }).map(([key, value]) => [name ? `${name}.${key}` : key, value])));
  /** @param {import("../routes.js").Query} changes */
  const change = (changes) => {
    store(changes);
    body.reload();
  };
  /** @param {AbortSignal} signal @returns {Promise<{state: TableState, rows: Row[], total: number}>} */
  const load = async (signal) => {
    const state = { ...stateOf(view, options), signal };
    const { rows, total } = await options.load(state);
    if (rows.length > 0 || state.offset === 0 || signal.aborted) return { state, rows, total };
    store({}); // The page is beyond the end.
    return load(signal);
  };
  const body = live(view, load, ({ state, rows, total }) => {
    if (rows.length === 0 && state.search) return empty({ title: "Nothing matches your search", icon: "search" });
    if (rows.length === 0) return (typeof options.empty === "function" ? options.empty() : options.empty) ?? empty({ title: "Nothing here yet" });
    /** @param {Column} column */
    const onSort = ({ key, numeric }) => change({ sort: (key === state.sort ? !state.descending : numeric) ? `-${key}` : key });
    const rowKey = options.rowKey ?? ((/** @type {Row} */ row) => row[columns[0].key ?? ""]);
    return h("div", plainTable(columns, rows, { rowKey, sorting: { ...state, onSort } }),
      pager(state, Number(total), (page) => change({ page: page > 1 ? page : null })));
  }, options.everyMs);
  let timer = 0;
  const box = input({
    type: "search",
    placeholder: search,
    "aria-label": search,
    value: stateOf(view, options).search,
    oninput: () => {
      clearTimeout(timer);
      timer = setTimeout(() => change({ search: box.value }), SEARCH_DELAY_MS);
    },
  });
  const node = h("div", { "data-own": true },
    (search || tools) && h("div.toolbar.table-tools", search && h("div.search", icon("search"), box), tools), body);
  return Object.assign(node, { reload: body.reload });
}
