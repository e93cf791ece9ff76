// The charts of the broker's history, for the overview, a topic and a group. The broker's memory has one day since the
// console started. Earlier points of lag come from lag_history.
import { call, card, format, h, lineChart, live, notice, query, segmented, sql } from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {Record<string, number | null>} Latest the newest value of each metric; null if it is unknown */
/** @typedef {{first_at: number, step_ms: number} & Record<string, any>} Stored the result of live_lag_chart() */

const MINUTE_MS = 60_000;
const DAY_MS = 1440 * MINUTE_MS;
/** Stored points are older than those in memory, so they rarely change. */
const STORED_REFRESH_MS = 5 * MINUTE_MS;
/** The time axis of a history that has just begun. */
const SHOWN_MIN_MS = 2 * MINUTE_MS;
/** @type {Record<string, {label: string, ms: number}>} */
const RANGES = {
  "15m": { label: "15 min", ms: 15 * MINUTE_MS },
  "1h": { label: "1 hour", ms: 60 * MINUTE_MS },
  "1d": { label: "1 day", ms: DAY_MS },
  all: { label: "All", ms: 3650 * DAY_MS },
};
const DEFAULT_RANGE = "15m";

const BYTE_UNITS = [1024, 1024 ** 2, 1024 ** 3];
const TIME_UNITS = [MINUTE_MS, 60 * MINUTE_MS, DAY_MS];

/** @typedef {{title: string, write: (value: number) => string, units?: number[], lines: string[][]}} Chart Each line is [metric, label]. */
/** @type {Record<"records" | "bytes" | "lag" | "behind" | "rates", Chart>} */
const CHARTS = {
  records: { title: "Records", write: format.rate, lines: [["records_in_per_second", "Produced"], ["records_out_per_second", "Fetched"]] },
  bytes: { title: "Bytes", write: format.byteRate, units: BYTE_UNITS, lines: [["bytes_in_per_second", "Produced"], ["bytes_out_per_second", "Fetched"]] },
  lag: { title: "Lag in records", write: format.compact, lines: [["lag", "Lag"]] },
  behind: { title: "Time behind", write: format.duration, units: TIME_UNITS, lines: [["behind_ms", "Age of the oldest unread record"]] },
  rates: { title: "Records", write: format.rate, lines: [["produced_per_second", "Produced"], ["consumed_per_second", "Consumed"]] },
};

/** @param {(number | null)[]} values @param {Row} times @returns {[number, number | null][]} */
const pointsOf = (values, { first_at, step_ms }) => values.map((value, index) => [first_at + index * step_ms, value]);

/**
 * The stored points from before those in memory, and a gap if they end earlier.
 * @param {Row} row of history.chart @param {Stored | null} stored
 */
function earlierPoints(row, stored) {
  if (!stored?.[row.metric]) return [];
  const until = row.values.length > 0 ? row.first_at : Infinity;
  const points = pointsOf([...stored[row.metric], null], stored).filter(([at]) => at < until);
  return points.some(([, value]) => value != null) ? points : [];
}

/**
 * The times are the broker's, because the browser's clock may differ.
 * @param {(number | null)[][]} points
 */
function timesOf(points) {
  const to = Number(points.at(-1)?.[0]);
  return points.length === 0 ? {} : { from: Math.min(Number(points[0][0]), to - SHOWN_MIN_MS), to };
}

/**
 * It draws the values in the largest unit that fits, so that the axis has round numbers.
 * @param {Chart} chart
 */
function chartOf({ title, write, units = [], lines }) {
  let unit = 1;
  const { node, set } = lineChart({ label: title, format: (value) => write(value * unit), height: 170, empty: "Waiting for the next sample" });
  /** @param {Record<string, Row>} byMetric the rows of history.chart @param {Stored | null} stored */
  const update = (byMetric, stored) => {
    const all = lines.map(([metric]) => [...earlierPoints(byMetric[metric], stored), ...pointsOf(byMetric[metric].values, byMetric[metric])]);
    const largest = Math.max(...all.flat().map(([, value]) => value ?? 0));
    unit = Math.max(1, ...units.filter((size) => 2 * size <= largest));
    set(lines.map(([, label], index) => ({ label, points: all[index].map(([at, value]) => [at, value && value / unit]) })), timesOf(all[0]));
  };
  return { node: h("div", h("h3", title), node), update, metric: lines[0][0] };
}

/** @param {Row} row of history.chart @param {number} rangeMs */
const covers = ({ values, step_ms }, rangeMs) => values.length * step_ms >= rangeMs;

/** @param {Row} lag its row of history.chart @param {number} rangeMs @param {Stored | null} stored */
function describeRange(lag, rangeMs, stored) {
  const every = `A point every ${format.duration(lag.step_ms)}`;
  if (stored && earlierPoints(lag, stored).length > 0) return `${every}; earlier lag every ${format.duration(stored.step_ms)}`;
  if (lag.values.length === 0 || covers(lag, Math.min(rangeMs, DAY_MS))) return every;
  return `${every}, since the console started at ${format.clock(lag.first_at).slice(0, 5)}`;
}

/**
 * Gives a function that has the stored points of a range. It reads them in the background, because a long history takes
 * seconds, and keeps them or their failure for a while.
 * @param {import("../ui.js").View} view @param {string | undefined} topic @param {string | undefined} group
 * @param {() => void} onRead
 */
function storedLag(view, topic, group, onRead) {
  /** @type {{rangeMs: number, at: number, stored?: Stored, failure?: string}} */
  let last = { rangeMs: 0, at: 0 };
  return (/** @type {number} */ rangeMs) => {
    if (last.rangeMs !== rangeMs || Date.now() - last.at > STORED_REFRESH_MS) {
      const read = { rangeMs, at: Date.now(), stored: last.rangeMs === rangeMs ? last.stored : undefined };
      last = read;
      query(sql`select live_lag_chart(${rangeMs}, ${topic}, ${group}) as chart`, { signal: view.signal })
        .then(([{ chart }]) => ({ stored: JSON.parse(chart) }), (error) => ({ failure: error.message }))
        .then((result) => {
          Object.assign(read, result);
          if (read === last && !view.signal.aborted) onRead();
        });
    }
    return last;
  };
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

  const storedOf = storedLag(view, topic, group, () => status.reload());

  /** @param {Row[]} rows */
  const draw = (rows) => {
    const needsStored = !covers(rows[0], RANGES[range].ms) && shown.some(({ metric }) => metric === "lag");
    const { stored = null, failure = "" } = needsStored ? storedOf(RANGES[range].ms) : {};
    const byMetric = Object.fromEntries(rows.map((row) => [row.metric, row]));
    grid.hidden = false;
    hint.textContent = describeRange(byMetric.lag, RANGES[range].ms, stored);
    for (const { update } of shown) update(byMetric, stored);
    onLatest?.(Object.fromEntries(rows.map((row) => [row.metric, row.values.at(-1) ?? null])));
    if (failure) return notice({ tone: "warn", title: "The earlier lag could not be read" }, failure);
    return shown.some(({ metric }) => byMetric[metric].is_partial)
      && notice({ tone: "info" }, "The history has room only for the busiest topics and groups, so these charts may be incomplete.");
  };
  const status = live(view, (signal) => call("history.chart", { topic, group, span_ms: Math.min(RANGES[range].ms, DAY_MS) }, { signal }), draw);
  const picker = segmented(Object.entries(RANGES).map(([value, { label }]) => [value, label]), range, (value) => {
    range = value;
    view.setQuery({ range: value === DEFAULT_RANGE ? null : value });
    status.reload();
  });
  picker.setAttribute("aria-label", "Time range");
  return card({ title: "Over time", hint, actions: picker }, status, grid);
}
