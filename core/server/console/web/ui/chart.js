// Line and bar charts. This is the only file that uses Chart.js, which loads with the first chart.
import { events } from "../api.js";
import { h, loadScript, patch } from "../dom.js";
import * as formats from "../format.js";
import { failure } from "./states.js";

/** @typedef {{label: string, points: (number | null)[][]}} Line Each point is [x, y]. A y of null is a gap. */
/** @typedef {{label: string, values: (number | null)[]}} Bars */
/**
 * @typedef {object} ChartOptions
 * @property {string} label what the chart shows, for screen readers
 * @property {(value: number) => string} [format]
 * @property {number} [height] in pixels
 * @property {string} [empty] the text of a chart without data
 */

const SERIES_COLORS = 6;
const MINUTE_MS = 60_000;
const DAY_MS = 1440 * MINUTE_MS;
const TIME_STEPS_MS = [1 / 60, 1 / 12, 0.25, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 240, 360, 720, 1440].map((minutes) => minutes * MINUTE_MS);

/**
 * The charts that exist, each with the function that draws it again.
 * @type {Map<any, () => void>}
 */
const charts = new Map();
events.addEventListener("theme", () => charts.forEach((draw) => draw()));

/** @param {string} name */
const token = (name) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();

/** @param {number} index */
const colorOf = (index) => token(`series-${(index % SERIES_COLORS) + 1}`);

/** Frees the charts of pages that were left. */
function destroyDetached() {
  for (const chart of charts.keys()) {
    if (chart.canvas.isConnected) continue;
    charts.delete(chart);
    chart.destroy();
  }
}

/**
 * Ticks at round local times.
 * @param {{min: number, max: number, width: number, ticks: object[]}} axis
 */
function placeTimeTicks(axis) {
  const wanted = (axis.max - axis.min) / Math.max(2, Math.floor(axis.width / 70));
  const step = TIME_STEPS_MS.find((ms) => ms >= wanted) ?? Math.ceil(wanted / DAY_MS) * DAY_MS;
  const shift = new Date(axis.min).getTimezoneOffset() * MINUTE_MS;
  axis.ticks = [];
  for (let at = Math.ceil((axis.min - shift) / step) * step + shift; at <= axis.max; at += step) axis.ticks.push({ value: at });
}

/** @param {number} at @param {number} _ @param {{value: number}[]} ticks */
function timeTick(at, _, ticks) {
  const step = ticks.length > 1 ? ticks[1].value - ticks[0].value : MINUTE_MS;
  if (step >= DAY_MS) return formats.time(at).slice(0, 10);
  return formats.clock(at).slice(0, step < MINUTE_MS ? 8 : 5);
}

/** @param {(value: number) => string} format @param {Record<string, any>} x the x axis @param {Function} [title] of the tooltip */
function optionsOf(format, x, title) {
  const ticks = { color: token("text-muted"), font: { family: token("font"), size: 11 } };
  /** @param {any} item */
  const label = (item) => ` ${item.dataset.label}: ${format(item.parsed.y)}`;
  return {
    animation: false,
    maintainAspectRatio: false,
    interaction: { mode: "nearest", axis: "x", intersect: false },
    plugins: {
      legend: { display: false },
      tooltip: { backgroundColor: token("side"), padding: 10, boxWidth: 8, boxHeight: 8, callbacks: { label, ...(title && { title }) } },
    },
    scales: {
      x: { ...x, grid: { display: false, borderColor: token("border") }, ticks: { ...ticks, maxRotation: 0, ...x.ticks } },
      y: {
        beginAtZero: true,
        grid: { color: token("border-soft"), drawBorder: false, drawTicks: false },
        ticks: { ...ticks, padding: 8, maxTicksLimit: 5, callback: (/** @type {number} */ value) => format(value) },
      },
    },
  };
}

/** @param {"line" | "bar"} type @param {ChartOptions} options */
function chartOf(type, { label, height = 200, empty = "No data yet" }) {
  const canvas = h("canvas", { role: "img", "aria-label": label });
  const note = h("div.chart-note");
  const legend = h("div.legend");
  const node = h("div.chart", { "data-own": true }, h("div.chart-area", { style: { height: `${height}px` } }, canvas, note), legend);
  /** @type {any} */
  let chart;
  /** @param {() => {data: any, options: any}} configure @param {string[]} names @param {number} points */
  const show = async (configure, names, points) => {
    patch(legend, names.length > 1 && names.map((name, index) =>
      h("span", h("i", { style: { background: `var(--series-${(index % SERIES_COLORS) + 1})` } }), name)));
    try {
      await loadScript("lib/chart.js");
    } catch (error) {
      return patch(note, failure(error));
    }
    if (!charts.has(chart)) {
      destroyDetached();
      chart = new /** @type {any} */ (window).Chart(canvas, { type, options: { maintainAspectRatio: false } });
    }
    const draw = () => Object.assign(chart, configure()).update();
    charts.set(chart, draw);
    draw();
    patch(note, points === 0 && empty);
    node.dataset.points = String(points);
  };
  return { node, show };
}

/**
 * Values over time.
 * @param {ChartOptions} options
 */
export function lineChart(options) {
  const { node, show } = chartOf("line", options);
  /** @param {Line[]} lines @param {{from?: number, to?: number}} range */
  const set = (lines, { from, to } = {}) => {
    const x = { type: "linear", bounds: "data", min: from, max: to, afterBuildTicks: placeTimeTicks, ticks: { callback: timeTick } };
    const datasets = () => lines.map(({ label, points }, index) => ({
      label,
      data: points.map(([at, value]) => ({ x: Number(at), y: value == null ? null : Number(value) })),
      borderColor: colorOf(index),
      backgroundColor: `${colorOf(index)}1f`,
      pointBackgroundColor: colorOf(index),
      fill: lines.length <= 2,
      borderWidth: 2,
      // A point between two gaps has no line.
      pointRadius: points.map((_, at) => (points[at - 1]?.[1] == null && points[at + 1]?.[1] == null ? 3 : 0)),
    }));
    const title = (/** @type {any[]} */ items) => formats.time(items[0].parsed.x);
    show(() => ({ data: { datasets: datasets() }, options: optionsOf(options.format ?? formats.compact, x, title) }),
      lines.map((line) => line.label), lines.flatMap((line) => line.points).filter(([, value]) => value != null).length);
  };
  return { node, set };
}

/**
 * Values by category.
 * @param {ChartOptions} options
 */
export function barChart(options) {
  const { node, show } = chartOf("bar", options);
  /** @param {(string | number)[]} labels @param {Bars[]} series */
  const set = (labels, series) => {
    const datasets = () => series.map(({ label, values }, index) => ({
      label,
      data: values.map((value) => (value == null ? null : Number(value))),
      backgroundColor: colorOf(index),
      borderRadius: 3,
      maxBarThickness: 48,
    }));
    const callback = (/** @type {number} */ index) => String(labels[index]).replace(/^(.{20}).{2,}/su, "$1…");
    const x = { ticks: { callback, maxRotation: 45 } };
    show(() => ({ data: { labels: labels.map(String), datasets: datasets() }, options: optionsOf(options.format ?? formats.compact, x) }),
      series.map((bars) => bars.label), labels.length * series.length);
  };
  return { node, set };
}
