// One consumer group: its lag, and the tabs with its partitions, members, rebalances and resets.
import {
  badge, button, call, card, code, empty, format, h, href, lacks, live, moment, notice, page, patch, queries, sql, stack, tabs, tile, tiles,
} from "../ui.js";
import { deleteDialog, resetDialog, undoDialog } from "./group-change.js";
import { LAG_SUMS, lagText, stateBadge, trendOf } from "./group-lag.js";
import { CHANGE_NAMES, memberTable, partitionTable, rebalanceTable, resetTable, topicTable } from "./group-tables.js";
import { historyCharts } from "./history.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").View} View */
/** @typedef {{group?: Row, sums: Row, last?: Row}} Summary `last` is the last reset, undo or deletion. */

/** `count` names a column of the group's row or of its sums. */
const TABS = [
  { name: "", label: "Overview", draw: overview },
  { name: "topics", label: "Topics", count: "topics", draw: topicTable },
  { name: "members", label: "Members", count: "members", draw: memberTable },
  { name: "rebalances", label: "Rebalances", draw: rebalanceTable },
  { name: "resets", label: "Resets", draw: resetTable },
];

/** @param {View} view */
function overview(view) {
  return stack(historyCharts(view, { group: view.params.group }), partitionTable(view));
}

/** @param {string} id @param {AbortSignal} signal @returns {Promise<Summary>} */
async function loadSummary(id, signal) {
  const [[group], [sums], [last]] = await queries([
    sql`select state, type, protocol, protocol_type, generation, (select count(*) from group_members where group_id = ${id}) as members
      from groups where group_id = ${id}`,
    sql`select ${LAG_SUMS}, count(distinct topic) as topics, count(*) as partitions,
      (select group_concat(distinct topic) from offsets where group_id = ${id} and live_has_left(group_id, topic)) as left_topics
      from lag where group_id = ${id}`,
    sql`select kind, at, by_principal from offsets_history where group_id = ${id} and kind != 'growth'
      order by number desc limit 1`,
  ], { signal });
  // SQL leaves out a group that the user may not describe. This verb names the missing right.
  if (!group) await call("group.offsets", { group: id, topics: [] }, { signal });
  return { group, sums, last };
}

/** @param {Row} sums */
function lagTiles(sums) {
  const { text, hint, tone } = trendOf(sums);
  return tiles(
    tile({ label: "Lag", value: lagText(sums), hint: `${sums.lag === 1 ? "record" : "records"} in ${format.plural(sums.partitions, "partition")}, counting transaction markers` }),
    tile({ label: "Time behind", value: format.duration(sums.behind_ms), hint: "age of the oldest unread record" }),
    tile({ label: "Trend", value: text, hint, tone }),
    tile({ label: "Reads", value: format.rate(sums.consumed), hint: sums.produced != null && `${format.rate(sums.produced)} are written` }));
}

/** @param {Summary} summary */
function warnings({ group, sums }) {
  return [
    group?.state === null && notice({ tone: "warn", title: "The controller does not answer" }, "The state and the members of the group are not known."),
    sums.leaderless > 0 && notice({ tone: "warn", title: `${format.plural(sums.leaderless, "partition")} without a leader` },
      "Their lag is not known, and is missing from the sums."),
    sums.left_topics && notice({ title: "Offsets without a reader" }, "No pipeline of this name reads ", code(sums.left_topics),
      " now, so the group has no lag there. The offsets stay until you delete them."),
    sums.lost > 0 && notice({ tone: "bad", title: `${format.plural(sums.lost, "record")} lost` },
      "Retention or a trim has deleted them before this group read them."),
  ];
}

/** @param {string} id @param {Row} [last] */
function missing(id, last) {
  const wasDeleted = last?.kind === "delete";
  return card({}, empty({
    title: wasDeleted ? "This group was deleted" : "There is no such group",
    icon: wasDeleted ? "trash" : "groups",
    text: last && wasDeleted ? [last.by_principal ?? "Somebody", " deleted it ", moment(last.at), ". An undo brings its offsets back."]
      : "A group appears when its first consumer joins, or commits an offset.",
  }, wasDeleted && button("Bring it back", { icon: "undo", kind: "primary", changes: true, denied: lacks("read", "group", id), onclick: () => undoDialog(id, last) }),
  button("Show all groups", { href: href(["groups"]), kind: "quiet" })));
}

/** @param {string} id @param {Row} group */
function subtitleOf(id, { type, protocol, protocol_type: kind, generation }) {
  if (type === "share") return ["Share group · ", h("a", { href: href(["queues"], { search: id }) }, "Show its queues")];
  const isClassic = type === "classic";
  return [
    isClassic ? "Classic protocol" : "Consumer protocol",
    protocol && [isClassic ? " · strategy " : " · assignor ", code(protocol)],
    generation != null && ` · ${isClassic ? "generation" : "epoch"} ${format.count(generation)}`,
    kind && kind !== "consumer" && [" · ", badge(kind)],
  ];
}

/** @param {string} id @param {Row} [last] */
function actionsOf(id, last) {
  const denied = lacks("read", "group", id);
  return [
    button("Reset offsets", { kind: "primary", changes: true, denied, onclick: () => resetDialog(id) }),
    last && button(`Undo ${CHANGE_NAMES[last.kind].toLowerCase()}`, { icon: "undo", changes: true, denied, "data-key": "undo", onclick: () => undoDialog(id, last) }),
    button("Delete", { icon: "trash", kind: "danger", changes: true, denied: lacks("delete", "group", id), "data-key": "delete", onclick: () => deleteDialog(id) }),
  ];
}

/** @param {View} view */
export default function (view) {
  const id = view.params.group;
  const tab = TABS.find(({ name }) => name === view.query.get("tab")) ?? TABS[0];
  const [badges, subtitle, actions, bar] = [h("span"), h("span"), h("div.toolbar"), h("div")];
  const content = h("div", { hidden: true }, tab.draw(view));
  /** @param {Row} counts */
  const showTabs = (counts) => patch(bar, tabs(TABS.map(({ name, label, count }) =>
    ({ label, href: href(["groups", id], { tab: name }), active: name === tab.name, count: count ? counts[count] : null }))));
  const summary = live(view, (signal) => loadSummary(id, signal), ({ group, sums, last }) => {
    patch(badges, group && stateBadge(group.state));
    patch(subtitle, group && subtitleOf(id, group));
    patch(actions, group && actionsOf(id, last));
    showTabs({ ...group, ...sums });
    // The history of a deleted group is still there.
    content.hidden = (!group || (sums.left_topics !== null && sums.partitions === 0)) && tab.name !== "resets";
    return group ? [warnings({ group, sums }), tab === TABS[0] && lagTiles(sums)] : missing(id, last);
  });
  showTabs({});
  return page({ title: id, crumbs: [["Consumer groups", href(["groups"])]], badges, subtitle, actions }, bar, summary, content);
}
