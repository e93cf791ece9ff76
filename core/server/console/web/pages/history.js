// The charts of the broker's history, for the overview, a topic and a group.
import { call, card, format, h, lineChart, live, notice, segmented } from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {Record<string, number | null>} Latest the newest value of each metric; null if it is unknown */

const MINUTE_MS = 60_000;
/** The time axis of a history that has just begun. */
const SHOWN_MIN_MS = 2 * MINUTE_MS;
/** @type {Record<string, {label: string, ms: number}>} */
const RANGES = {
  "15m": { label: "15 min", ms: 15 * MINUTE_MS },
  "1h": { label: "1 hour", ms: 60 * MINUTE_MS },
  "1d": { label: "1 day", ms: 1440 * MINUTE_MS },
};
const DEFAULT_RANGE = "15m";

const BYTE_UNITS = [1024, 1024 ** 2, 1024 ** 3];
const TIME_UNITS = [MINUTE_MS, 60 * MINUTE_MS, 1440 * MINUTE_MS];

/** @typedef {{title: string, write: (value: number) => string, units?: number[], lines: string[][]}} Chart Each line is [metric, label]. */
/** @type {Record<"records" | "bytes" | "lag" | "behind" | "rates", Chart>} */
const CHARTS = {
  records: { title: "Records", write: format.rate, lines: [["records_in_per_second", "Produced"], ["records_out_per_second", "Fetched"]] },
  bytes: { title: "Bytes", write: format.byteRate, units: BYTE_UNITS, lines: [["bytes_in_per_second", "Produced"], ["bytes_out_per_second", "Fetched"]] },
  lag: { title: "Lag in records", write: format.compact, lines: [["lag", "Lag"]] },
  behind: { title: "Time behind", write: format.duration, units: TIME_UNITS, lines: [["behind_ms", "Age of the oldest unread record"]] },
  rates: { title: "Records", write: format.rate, lines: [["produced_per_second", "Produced"], ["consumed_per_second", "Consumed"]] },
};

/**
 * The times are the broker's, because the browser's clock may differ.
 * @param {Row} row of history.chart
 */
function timesOf({ values, first_at, step_ms }) {
  const to = first_at + (values.length - 1) * step_ms;
  return values.length === 0 ? {} : { from: Math.min(first_at, to - SHOWN_MIN_MS), to };
}

/**
 * It draws the values in the largest unit that fits, so that the axis has round numbers.
 * @param {Chart} chart
 */
function chartOf({ title, write, units = [], lines }) {
  let unit = 1;
  const { node, set } = lineChart({ label: title, format: (value) => write(value * unit), height: 170, empty: "Waiting for the next sample" });
  /** @param {Record<string, Row>} byMetric the rows of history.chart */
  const update = (byMetric) => {
    const largest = Math.max(...lines.flatMap(([metric]) => byMetric[metric].values));
    unit = Math.max(1, ...units.filter((size) => 2 * size <= largest));
    set(lines.map(([metric, label]) => {
      const { values, first_at, step_ms } = byMetric[metric];
      const points = values.map((/** @type {number | null} */ value, /** @type {number} */ index) =>
        [first_at + index * step_ms, value && value / unit]);
      return { label, points };
    }), timesOf(byMetric[lines[0][0]]));
  };
  return { node: h("div", h("h3", title), node), update, metric: lines[0][0] };
}

/** @param {Row} row of history.chart @param {number} rangeMs */
function describeRange({ values, first_at, step_ms }, rangeMs) {
  const every = `A point every ${format.duration(step_ms)}`;
  if (values.length === 0 || values.length * step_ms >= rangeMs) return every;
  return `${every}, since the console started at ${format.clock(first_at).slice(0, 5)}`;
}

/**
 * A card with charts and a picker of their range, which is the parameter `range` of the URL. It refreshes itself.
 * Without a topic and a group, it shows the whole cluster.
 * @param {import("../ui.js").View} view
 * @param {object} options
 * @param {string} [options.topic]
 * @param {string} [options.group]
 * @param {(keyof typeof CHARTS)[]} [options.charts] by default records and bytes; for a group lag, behind and rates
 * @param {(latest: Latest) => void} [options.onLatest] is called after each refresh
 */
export function historyCharts(view, { topic, group, charts, onLatest }) {
  const asked = view.query.get("range") ?? "";
  let range = Object.keys(RANGES).includes(asked) ? asked : DEFAULT_RANGE;
  const shown = (charts ?? (group == null ? ["records", "bytes"] : ["lag", "behind", "rates"])).map((name) => chartOf(CHARTS[name]));
  const hint = h("span");
  const grid = h("div.charts", { hidden: true }, shown.map(({ node }) => node));

  /** @param {Row[]} rows */
  const draw = (rows) => {
    const byMetric = Object.fromEntries(rows.map((row) => [row.metric, row]));
    grid.hidden = false;
    hint.textContent = describeRange(rows[0], RANGES[range].ms);
    for (const { update } of shown) update(byMetric);
    onLatest?.(Object.fromEntries(rows.map((row) => [row.metric, row.values.at(-1) ?? null])));
    return shown.some(({ metric }) => byMetric[metric].is_partial)
      && notice({ tone: "info" }, "The history has room only for the busiest topics and groups, so these charts may be incomplete.");
  };
  const status = live(view, (signal) => call("history.chart", { topic, group, span_ms: RANGES[range].ms }, { signal }), draw);
  const picker = segmented(Object.entries(RANGES).map(([value, { label }]) => [value, label]), range, (value) => {
    range = value;
    view.setQuery({ range: value === DEFAULT_RANGE ? null : value });
    status.reload();
  });
  picker.setAttribute("aria-label", "Time range");
  return card({ title: "Over time", hint, actions: picker }, status, grid);
}
