// The right half of the playground: the records of a run, and where a partitioner would put them.
import { badge, barChart, card, empty, format, h, notice, pager, patch, segmented, sentence } from "../ui.js";
import { emitLines, logLines, reasonLine, recordChange, routeLine, timerChange } from "./lua-change.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").Child} Child */
/** @typedef {{topic: string, loaded: Row, rows: Row[]}} Run */

const PAGE_RECORDS = 10;
const BARS_MAX = 48;
/** @type {Record<string, [string, "warn" | "bad"]>} */
const VERDICTS = { mark: ["marked", "warn"], drop: ["dropped", "warn"], dead_letter: ["dead letter", "warn"], reject: ["rejected", "bad"] };
// The filter for the records on which a plugin has an effect.
/** @type {Record<string, string>} */
const EFFECTS = { partitioner: "moved", serializer: "changed", processor: "emitted", router: "routed" };

/** @param {Row} row */
const isRefused = (row) => !row.error && ["drop", "dead_letter", "reject"].includes(row.verdict);
/** @param {Row} row */
const isMoved = (row) => row.to !== row.from;
/** @type {Record<string, (row: Row) => boolean>} */
const FILTERS = {
  all: () => true,
  changed: (row) => row.changed?.length > 0,
  moved: isMoved,
  emitted: (row) => row.emits_count > 0,
  routed: (row) => Object.values(row.route ?? {}).some((part) => part !== null),
  refused: isRefused,
  failed: (row) => Boolean(row.error),
};

/** @param {number} ns */
const timeOf = (ns) => (ns < 1e6 ? `${Number((ns / 1000).toFixed(ns < 10_000 ? 1 : 0))} µs` : format.duration(ns / 1e6));

/** @param {Row} row */
function verdictOf(row) {
  if (row.error) return badge("failed", "bad");
  if (row.verdict && row.verdict !== "keep") return badge(...(VERDICTS[row.verdict] ?? [row.verdict, "warn"]));
  if (row.route) return FILTERS.routed(row) ? badge("routed", "ok") : badge("any member, at once");
  if (row.emits) return row.emits_count > 0 ? badge(format.plural(row.emits_count, "emit"), "ok") : badge("no emit");
  if (isMoved(row)) return badge(`partition ${row.from} → ${row.to}`, "info");
  if (!row.changed) return badge(`stays in ${row.from}`);
  return row.changed.length > 0 ? badge("changed", "ok") : badge("unchanged");
}

/** @param {Run} run @param {Row} row */
function resultOf({ topic, loaded }, row) {
  const reason = row.error ?? row.reason;
  const notes = [emitLines(row), FILTERS.routed(row) && routeLine(row.route), reason && reasonLine(reason, row.error ? "bad" : "warn"), logLines(row)];
  if (!row.before) return timerChange(row, verdictOf(row), ...notes);
  const stored = loaded.hooks.includes("encode") && `stored in ${format.bytes(row.stored_bytes)} · `;
  return recordChange({ topic, before: row.before, after: row, changed: row.changed ?? [], verdict: verdictOf(row), aside: [stored, timeOf(row.ns)] },
    ...notes);
}

/**
 * The records of each partition, now and with the plugin. Of many partitions it takes the fullest.
 * @param {Row[]} records @param {number} partitions
 */
function barsOf(records, partitions) {
  const bars = Array.from({ length: partitions }, (_, partition) => ({ partition, now: 0, then: 0 }));
  for (const row of records) {
    bars[row.from].now++;
    if (!isRefused(row)) bars[row.to].then++;
  }
  return bars.sort((a, b) => Math.max(b.now, b.then) - Math.max(a.now, a.then)).slice(0, BARS_MAX).sort((a, b) => a.partition - b.partition);
}

/** @param {Row[]} records @param {boolean} isPartitioner */
function summaryOf(records, isPartitioner) {
  const times = records.map((row) => row.ns).sort((a, b) => a - b);
  const moved = isPartitioner && `${format.percent(records.filter(isMoved).length / records.length)} would move`;
  return [format.plural(records.length, "record"), moved, `median ${timeOf(times[times.length >> 1])} each`].filter(Boolean).join(" · ");
}

/** @param {import("../ui.js").View} view */
export function resultsCard(view) {
  const body = h("div.lua-results");
  const summary = h("span");
  const chart = barChart({ label: "Records in each partition", format: format.count });

  /** @param {Run} run */
  const show = (run) => {
    const isPartitioner = run.loaded.kind === "partitioner";
    const records = run.rows.filter((row) => row.before).reverse().sort((a, b) => Number(b.before.timestamp) - Number(a.before.timestamp));
    const calls = [...run.rows.filter((row) => "due" in row).reverse(), ...records];
    const start = /** @type {Row} */ (run.rows.find((row) => row.partitions));
    const stopped = run.rows.find((row) => row.stopped)?.stopped;
    const names = ["all", EFFECTS[run.loaded.kind], "refused", "failed"];
    const filter = names.find((name) => name === view.query.get("show")) ?? "all";
    const shown = calls.filter(FILTERS[filter]);
    const pages = Math.ceil(shown.length / PAGE_RECORDS);
    const offset = PAGE_RECORDS * Math.max(Math.min(Number.parseInt(view.query.get("page") ?? "") || 1, pages) - 1, 0);
    /** @param {import("../routes.js").Query} changes */
    const change = (changes) => {
      view.setQuery(changes);
      show(run);
    };
    if (records.length === 0) {
      return showState(empty({ title: "No records to try", text: "The plugin loads. Choose more records or another topic, or produce some." }));
    }
    if (isPartitioner) {
      const bars = barsOf(records, start.partitions);
      chart.set(bars.map((bar) => bar.partition),
        [{ label: "Records in each partition now", values: bars.map((bar) => bar.now) }, { label: "With the plugin", values: bars.map((bar) => bar.then) }]);
    }
    patch(summary, summaryOf(records, isPartitioner), isPartitioner && start.partitions > BARS_MAX && ` · the ${BARS_MAX} fullest partitions`);
    patch(body,
      h("div.toolbar.table-tools", segmented(
        names.map((name) => [name, `${name[0].toUpperCase()}${name.slice(1)} ${format.count(calls.filter(FILTERS[name]).length)}`]),
        filter, (name) => change({ show: name === "all" ? null : name, page: null }))),
      isPartitioner && chart.node,
      stopped && notice({ tone: "warn", title: "The run stopped early" }, sentence(stopped)),
      logLines(start),
      shown.length === 0 ? empty({ title: filter === "failed" ? "No record failed" : `No record was ${filter}`, icon: "filter" })
        : h("ul.changes", shown.slice(offset, offset + PAGE_RECORDS).map((row) => resultOf(run, row))),
      pager({ offset, limit: PAGE_RECORDS }, shown.length, (page) => change({ page: page > 1 ? page : null })));
    body.classList.remove("stale");
  };

  /** @param {Child} state */
  const showState = (state) => {
    patch(summary);
    patch(body, state);
  };

  return {
    node: card({ title: "Records", hint: summary, flush: true }, body),
    show,
    showState,
    /** Keeps the records of the last good run, so that the page does not jump while the user types. */
    showStale() {
      body.classList.add("stale");
      if (!body.querySelector(".table-tools")) showState(empty({ title: "The plugin does not load", text: "The editor shows why.", icon: "error" }));
    },
    /** @param {boolean} isBusy */
    setBusy: (isBusy) => body.setAttribute("aria-busy", String(isBusy)),
  };
}
