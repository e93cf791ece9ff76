// Draws a graph from left to right.
// Boxes take the even columns of a grid. An edge takes a cell in each column that it passes, so nothing overlaps.
import { h } from "../ui.js";

/** @typedef {import("../ui.js").Child} Child */
/** @typedef {{key: string, name: string, href: string, kind: string, note: Child, title?: string}} Box */
/** @typedef {{from: Box, to: Box, kind: string, label: Child}} Edge Only the kind "lookup" may close a cycle. */
/** @typedef {{column: number, row: number}} Cell */

/** Widths are in units, which grow with the window. */
const BOX = 7;
const BEND = 1;
const LABEL = 3;
const UNIT_PX = { min: 20, max: 36 };
const ROW_PX = 72;
/** An edge that would climb further is hard to follow, so it ends at a copy of its box. */
const CLIMB_ROWS_MAX = 4;

/** @type {string | null | undefined} */
let litKey;
addEventListener("hashchange", () => (litKey = null));

/** @param {number} column */
const leftOf = (column) => Math.floor(column / 2) * (BOX + LABEL + 2 * BEND) + (column % 2) * (BOX + BEND);
/** @param {number} column */
const rightOf = (column) => leftOf(column) + (column % 2 ? LABEL : BOX);

/**
 * A lookup starts at a copy of its box if it would close a cycle, or repeat another edge.
 * @param {Edge[]} all
 */
function withoutCycles(all) {
  const edges = all.filter(({ kind }) => kind !== "lookup");
  for (const edge of all.filter(({ kind }) => kind === "lookup")) {
    const { from, to } = edge;
    const behind = new Set([to.key]);
    for (const key of behind) for (const next of edges) if (next.from.key === key) behind.add(next.to.key);
    const needsCopy = behind.has(from.key) || edges.some((other) => other.from.key === from.key && other.to.key === to.key);
    edges.push(needsCopy ? { ...edge, from: { ...from, key: `${from.key} for ${to.name}`, note: "lookup, shown twice" } } : edge);
  }
  return edges;
}

/**
 * Gives the cell of each box and label in reading order, and the cells that each edge connects.
 * @param {Edge[]} edges
 */
function layOut(edges) {
  /** @type {Map<string, Cell & {box?: Box, edge?: Edge}>} */
  const cells = new Map();
  /** @type {Map<Edge, Cell[]>} */
  const routes = new Map();
  /** @type {Map<string, number>} */
  const columns = new Map();
  /** @type {number[]} */
  const freeRows = [];
  /** @type {Map<string, Cell[]>} The lookups of a topic share their label, and their way. */
  const trunks = new Map();
  const unrouted = new Set(edges);
  /** @param {Box} box */
  const edgesFrom = (box) => edges.filter(({ from }) => from.key === box.key);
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
    if (!unrouted.delete(edge)) return;
    const climb = Math.max(start.row, freeRows[start.column + 1] ?? 0) - (cells.get(edge.to.key)?.row ?? Infinity);
    if (edge.kind !== "lookup" && climb > CLIMB_ROWS_MAX) {
      edge = { ...edge, to: { ...edge.to, key: `${edge.to.key} after ${edge.from.key}`, note: "also shown above" } };
      columns.set(edge.to.key, start.column + 2);
    }
    const last = columnOf(edge.to);
    const way = (edge.kind === "lookup" && trunks.get(edge.from.key)) || [start];
    if (way.length === 1) {
      way.push(take(start.column + 1, Math.max(start.row, cells.has(edge.to.key) ? 0 : freeRows[last] ?? 0)));
      cells.set(`${edge.from.key} > ${edge.to.key}`, { ...way[1], edge });
    }
    if (edge.kind === "lookup") trunks.set(edge.from.key, way);
    for (let column = start.column + way.length; column < last; column++) way.push(take(column, way[way.length - 1].row));
    const path = way.slice(0, Math.max(last - start.column, 2));
    routes.set(edge, [...path, place(edge.to, path[path.length - 1].row)]);
  };
  /**
   * A box without inputs. If it is only looked up, it stands right before its first reader.
   * @param {Box} box @param {number} row
   */
  const placeStart = (box, row) => {
    const column = Math.min(...edgesFrom(box).map(({ kind, to }) => (kind === "lookup" ? columnOf(to) - 2 : 0)));
    if (!cells.has(box.key)) cells.set(box.key, { ...take(column, Math.max(row, freeRows[column + 1] ?? 0)), box });
    return /** @type {Cell} */ (cells.get(box.key));
  };
  /** @param {Box} box @param {number} row @returns {Cell} */
  const place = (box, row) => {
    const known = cells.get(box.key);
    if (known) return known;
    const cell = { ...take(columnOf(box), Math.max(row, freeRows[columnOf(box) + 1] ?? 0)), box };
    cells.set(box.key, cell);
    // Its other inputs come next, so that they stay near it.
    for (const edge of edges) if (edge.to.key === box.key && columnOf(edge.from) === 0) route(edge, placeStart(edge.from, cell.row));
    for (const edge of edgesFrom(box)) route(edge, cell);
    return cell;
  };
  for (const { from } of edges.filter((edge) => columnOf(edge.from) === 0)) {
    for (const edge of edgesFrom(from)) route(edge, placeStart(from, Math.max(0, ...freeRows)));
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
  return `c${BEND * 0.7} 0 0 ${drop} ${BEND} ${drop}H${(index < path.length - 1 ? rightOf : leftOf)(column)}`;
}).join("");

/**
 * Splits a long name into two lines, after a separator if possible. The second line keeps the end, where names often differ.
 * @param {string} name @param {number} room the characters of a line
 */
function nameOf(name, room) {
  const end = name.length <= room ? "" : name.slice(-room).replace(/^[^._-]*[._-]/, "") || name.slice(-room);
  return [h("strong", name.slice(0, name.length - end.length)), h("strong", end)];
}

/**
 * Highlights the edges of the box that has the pointer or the focus.
 * @param {Event} event
 */
function highlight({ type, target, currentTarget }) {
  litKey = type.endsWith("out") ? null : /** @type {Element} */ (target).closest("a")?.dataset.key;
  for (const path of /** @type {Element} */ (currentTarget).querySelectorAll("path")) {
    path.classList.toggle("lit", path.dataset.from === litKey || path.dataset.to === litKey);
  }
}

/** @param {Edge[]} edges */
export function graph(edges) {
  const { cells, routes, width, height } = layOut(withoutCycles(edges));
  const ends = new Set([...routes.keys()].map(({ to }) => to.key));
  const size = { height: `${height}px`, minWidth: `${width * UNIT_PX.min}px`, maxWidth: `${width * UNIT_PX.max}px` };
  const drawing = h("div.graph", { style: size },
    svg("svg", { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: "none", "aria-hidden": "true" },
      [...routes].map(([{ from, to, kind }, path]) => svg("path",
        { class: from.key === litKey || to.key === litKey ? `${kind} lit` : kind, "data-from": from.key, "data-to": to.key, d: lineOf(path) }))),
    [...cells].map(([key, { column, row, box, edge }]) => {
      const style = { top: `${(row + 0.5) * ROW_PX}px`, left: `${100 * leftOf(column) / width}%`, right: `${100 - 100 * rightOf(column) / width}%` };
      if (edge) return h("div.graph-label", { "data-key": key, style, role: "group", title: edge.kind === "lookup" ? `written to ${edge.from.name}` : `${edge.from.name} to ${edge.to.name}` }, edge.label);
      return box && h("a.graph-box", { "data-key": key, style, href: box.href, title: box.title ?? box.name, class: `${box.kind} ${ends.has(key) ? "entered" : ""}` },
        nameOf(box.name, width * UNIT_PX.max > innerWidth ? 15 : 24), h("span.hint", box.note));
    }));
  for (const type of ["pointerover", "pointerout", "focusin", "focusout"]) drawing.addEventListener(type, highlight);
  return h("div.graph-scroll", { "data-key": "graph" }, drawing);
}
