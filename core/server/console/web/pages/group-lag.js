// The sums of the table `lag`, and the words for them. The list of groups and the page of a group share them.
import { badge, format, h, sql } from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */

/** A group that reads and is less far behind than this only has the lag of its commit interval. */
const KEEPS_UP_MS = 15_000;
/** Lag that shrinks more slowly than this, in offsets a second, has no end in sight. */
const SHRINKS_MIN = 0.05;

/** Counts the partitions that a sum of lag leaves out. */
export const LEADERLESS = sql`count(*) - count(end_offset) as leaderless`;

/** @param {Row} sums */
export const lagText = ({ lag, leaderless }) => `${leaderless > 0 && lag != null ? "at least " : ""}${format.count(lag)}`;

/** The columns that trendOf() needs. A rate is known only if all partitions have one. */
export const LAG_SUMS = sql`sum(lag) as lag, sum(lost) as lost, max(behind_ms) as behind_ms, ${LEADERLESS},
  iif(count(produced_per_second) = count(*), sum(produced_per_second), null) as produced,
  sum(consumed_per_second) as consumed, group_concat(distinct live_status(group_id, topic, partition)) as statuses`;

/** @param {string | null} state */
export function stateBadge(state) {
  if (state === null) return badge("Unknown");
  if (state === "Stable") return badge(state, "ok");
  return state === "Empty" ? badge(state) : h("span", { title: state }, badge("Rebalancing", "warn"));
}

/**
 * The worst status of the partitions, as the table `lag_status` has it. If all are ok, how long it takes to catch up.
 * @param {Row} sums
 * @returns {{text: string, hint?: string, tone?: "ok" | "warn"}}
 */
export function trendOf({ lag, lost, behind_ms: behindMs, produced, consumed, leaderless, statuses }) {
  if (leaderless > 0) return { text: "Unknown", hint: `${format.plural(leaderless, "partition")} without a leader`, tone: "warn" };
  if (lag == null) return { text: "–" };
  if (lag === 0) return { text: "Up to date", tone: "ok" };
  const growth = produced - consumed;
  const all = String(statuses).split(",");
  if (all.includes("stalled")) return { text: "Stalled", hint: "its offsets do not advance", tone: "warn" };
  if (all.includes("stopped")) return { text: "Stopped", hint: "no consumer reads on", tone: "warn" };
  if (all.includes("falling behind")) return { text: "Falling behind", hint: "it reads more slowly than the topic grows", tone: "warn" };
  if (statuses === "new") return { text: "New", hint: "it has not committed yet" };
  if (produced == null || consumed == null) return { text: "–", hint: "the rates are not known yet" };
  if (behindMs != null && behindMs < KEEPS_UP_MS) return { text: "Keeps up", tone: "ok" };
  if (growth > -SHRINKS_MIN) return { text: "OK", hint: "lag does not shrink just now" };
  const seconds = Math.ceil((Number(lag) - Number(lost)) / -growth);
  const rounded = seconds < 60 ? seconds : 60 * Math.round(seconds / 60);
  return { text: `Catches up in ${format.duration(1000 * rounded)}`, hint: `lag shrinks by ${format.rate(-growth)}` };
}

/** @type {import("../ui/table.js").Column} */
export const TREND_COLUMN = {
  label: "Trend",
  hint: "The status of its partitions, or an estimate from the rates of the last half minute",
  wide: true,
  cell: (row) => {
    const { text, hint, tone } = trendOf(row);
    return h("span.nowrap", { class: tone ? `toned ${tone}` : "muted", title: hint }, text);
  },
};

/** @type {import("../ui/table.js").Column} */
export const BEHIND_COLUMN = {
  key: "behind_ms",
  label: "Time behind",
  hint: "The age of the oldest unread record",
  numeric: true,
  wide: true,
  format: format.duration,
};

/** @type {import("../ui/table.js").Column} */
export const LAG_COLUMN = {
  key: "lag",
  label: "Lag",
  hint: "Records that the group has not read yet",
  numeric: true,
  sortable: true,
  cell: ({ lag, lost, leaderless }) => [lost > 0 && [badge(`${format.compact(lost)} lost`, "bad"), " "], lagText({ lag, leaderless })],
};
