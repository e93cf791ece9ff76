// Draws a graph without cycles, from left to right.
// Boxes take the even columns of a grid. An edge takes a cell in each column that it passes, so nothing overlaps.
import { h } from "../ui.js";

/** @typedef {import("../ui.js").Child} Child */
/** @typedef {{key: string, name: string, href: string, kind: string, note: Child, title?: string}} Box */
/**
 * @typedef {{from: Box, to: Box, kind: string, label: Child}} Edge
 * The start of a "lookup" has no other edge, and is placed right before its end.
 */
/** @typedef {{column: number, row: number}} Cell */

/** Widths are in units, which grow with the window. */
const BOX = 7;
const BEND = 1;
const LABEL = 3;
const UNIT_PX = { min: 20, max: 36 };
const ROW_PX = 72;

/** @param {number} column */
const leftOf = (column) => Math.floor(column / 2) * (BOX + LABEL + 2 * BEND) + (column % 2) * (BOX + BEND);
/** @param {number} column */
const rightOf = (column) => leftOf(column) + (column % 2 ? LABEL : BOX);

/**
 * Gives the cell of each box and label in reading order, and the cells that each edge connects.
 * @param {Edge[][]} groups each begins below the one before it
 */
function layOut(groups) {
  /** @type {Map<string, Cell & {box?: Box, edge?: Edge}>} */
  const cells = new Map();
  /** @type {Map<Edge, Cell[]>} */
  const routes = new Map();
  /** @type {Map<string, number>} */
  const columns = new Map();
  /** @type {number[]} */
  const freeRows = [];
  const edges = groups.flat();
  /** @param {Box} box @returns {number} */
  const columnOf = ({ key }) => {
    if (!columns.has(key)) {
      columns.set(key, 0); // Rows from two moments may form a cycle.
      columns.set(key, Math.max(0, ...edges.filter(({ to }) => to.key === key).map(({ from }) => columnOf(from) + 2)));
    }
    return columns.get(key) ?? 0;
  };
  /** @param {number} column @param {number} wanted */
  const take = (column, wanted) => {
    freeRows[column] = Math.max(freeRows[column] ?? 0, wanted) + 1;
    return { column, row: freeRows[column] - 1 };
  };
  /** @param {Edge} edge @param {Cell} start */
  const route = (edge, start) => {
    const last = columnOf(edge.to);
    const path = [start, take(start.column + 1, Math.max(start.row, cells.has(edge.to.key) ? 0 : freeRows[last] ?? 0))];
    cells.set(`${edge.from.key} > ${edge.to.key}`, { ...path[1], edge });
    for (let column = start.column + 2; column < last; column++) path.push(take(column, path[path.length - 1].row));
    routes.set(edge, [...path, place(edge.to, path[path.length - 1].row)]);
  };
  /** @param {Box} box @param {number} row @returns {Cell} */
  const place = (box, row, column = columnOf(box)) => {
    const known = cells.get(box.key);
    if (known) return known;
    const cell = { ...take(column, Math.max(row, freeRows[column + 1] ?? 0)), box };
    cells.set(box.key, cell);
    for (const { from } of edges.filter(({ to, kind }) => kind === "lookup" && to.key === box.key)) place(from, cell.row, column - 2);
    for (const edge of edges.filter(({ from }) => from.key === box.key)) route(edge, cell);
    return cell;
  };
  for (const group of groups) {
    const top = Math.max(0, ...freeRows);
    for (const { from, kind } of group) if (kind !== "lookup" && columnOf(from) === 0) place(from, top);
  }
  return { cells, routes, width: rightOf(freeRows.length - 1), height: ROW_PX * Math.max(0, ...freeRows) };
}

/** @param {string} tag @param {Record<string, string>} attributes @param {Element[]} children */
function svg(tag, attributes, children = []) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}

/** @param {Cell[]} path */
const lineOf = (path) => path.map(({ column, row }, index) => {
  if (index === 0) return `M${rightOf(column)} ${(row + 0.5) * ROW_PX}`;
  const drop = (row - path[index - 1].row) * ROW_PX;
  return `c${BEND * 0.7} 0 0 ${drop} ${BEND} ${drop}H${rightOf(column)}`;
}).join("");

/**
 * Long names often differ only at their end.
 * @param {string} name @param {number} half
 */
const shorten = (name, half) => (name.length > 2 * half + 1 ? `${name.slice(0, half)}…${name.slice(-half)}` : name);

/** @param {Edge[][]} groups */
export function graph(groups) {
  const { cells, routes, width, height } = layOut(groups);
  const ends = new Set(groups.flat().map(({ to }) => to.key));
  const size = { height: `${height}px`, minWidth: `${width * UNIT_PX.min}px`, maxWidth: `${width * UNIT_PX.max}px` };
  return h("div.graph-scroll", h("div.graph", { style: size },
    svg("svg", { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: "none", "aria-hidden": "true" },
      [...routes].map(([{ kind }, path]) => svg("path", { class: kind, d: lineOf(path) }))),
    [...cells].map(([key, { column, row, box, edge }]) => {
      const style = { top: `${(row + 0.5) * ROW_PX}px`, left: `${100 * leftOf(column) / width}%`, right: `${100 - 100 * rightOf(column) / width}%` };
      if (edge) return h("div.graph-label", { "data-key": key, style, role: "group", title: `${edge.from.name} to ${edge.to.name}` }, edge.label);
      return box && h("a.graph-box", { "data-key": key, style, href: box.href, title: box.title ?? box.name, class: `${box.kind} ${ends.has(key) ? "entered" : ""}` },
        h("strong", shorten(box.name, width > rightOf(4) ? 14 : 27)), h("span.hint", box.note));
    })));
}
