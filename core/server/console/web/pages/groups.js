// The list of consumer groups.
import {
  allClear, card, command, empty, format, h, href, live, moment, notice, page, pagedQuery, patch, plainTable, queries, query, segmented,
  sql, table, tile, tiles,
} from "../ui.js";
import { BEHIND_COLUMN, LAG_COLUMN, LAG_SUMS, LEADERLESS, TREND_COLUMN, stateBadge } from "./group-lag.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").View} View */

const FILTERS = [
  { name: "", label: "All", where: sql`1` },
  { name: "behind", label: "Behind", where: sql`lag > 0`, none: "No group is behind", text: "Only partitions with a leader are counted." },
  { name: "live", label: "With members", where: sql`members > 0`, none: "No group has members" },
  { name: "empty", label: "Without members", where: sql`state = 'Empty'`, none: "Every group has members" },
];

const COUNTS = sql`select count(*) as groups, total(state = 'Stable') as stable, total(state = 'Empty') as empty,
  total(state not in ('Stable', 'Empty')) as rebalancing, (select count(*) from group_members) as members from groups`;

const DELETED = sql`select group_id, max(at) as at, by_principal from offsets_history
  where kind = 'delete' and at > ago('7d') and group_id not in (select group_id from groups)
  group by group_id order by at desc limit 5`;

/** @param {string} id */
const groupLink = (id) => h("a.clip", { href: href(["groups", id]), title: id }, id);

/**
 * Times and rates cost more than lag, so they are read only for the groups on this page that are behind.
 * @param {import("../ui.js").Query} where @param {import("../ui/table.js").TableState} state
 */
async function loadGroups(where, state) {
  const { rows, total } = await pagedQuery(sql`select group_id, state, type, protocol_type, ifnull(members, 0) as members, topics, topic, lag, leaderless
    from groups
    left join (select group_id, count(distinct topic) as topics, min(topic) as topic, sum(lag) as lag, ${LEADERLESS}
      from lag group by group_id) using (group_id)
    left join (select group_id, count(*) as members from group_members group by group_id) using (group_id)
    where instr(lower(group_id), lower(${state.search})) and ${where}`, state);
  const behind = rows.filter(({ lag }) => lag > 0).map((row) => row.group_id);
  const sums = behind.length === 0 ? []
    : await query(sql`select group_id, ${LAG_SUMS} from lag where group_id in ${behind} group by group_id`, state);
  const byGroup = new Map(sums.map((row) => [row.group_id, row]));
  // The first lag stays, because the rows are sorted by it.
  return { total, rows: rows.map((row) => ({ behind_ms: row.lag === 0 && !row.leaderless ? 0 : null, ...byGroup.get(row.group_id), ...row })) };
}

/** @param {Row} row */
function topicsCell({ group_id: id, topics, topic, protocol_type: kind }) {
  if (topics === 1) return h("a.clip.muted", { href: href(["topics", topic]) }, topic);
  if (topics > 1) return h("a.muted", { href: href(["groups", id], { tab: "topics" }) }, format.plural(topics, "topic"));
  return h("span.faint", kind && kind !== "consumer" ? `a ${kind} group` : "–");
}

function noGroups() {
  return empty({ title: "No consumer groups yet", icon: "groups", text: "A group appears when its first consumer joins, or commits an offset." },
    command(["tidemark", "consume", "TOPIC", "--group", "GROUP"]));
}

/** @param {View} view */
function groupTable(view) {
  const filter = () => FILTERS.find(({ name }) => name === view.query.get("show")) ?? FILTERS[0];
  /** @type {ReturnType<typeof table>} */
  const list = table(view, {
    search: "Search groups",
    sort: "lag",
    descending: true,
    tools: segmented(FILTERS.map(({ name, label }) => [name, label]), filter().name, (show) => {
      view.setQuery({ show, page: null });
      list.reload();
    }),
    columns: [
      { key: "group_id", label: "Group", sortable: true, format: groupLink },
      { key: "state", label: "State", sortable: true, cell: ({ state, type }) => [stateBadge(state), type === "share" && h("span.muted", " share")] },
      { key: "topics", label: "Reads", wide: true, cell: topicsCell },
      { key: "members", label: "Members", numeric: true, sortable: true, wide: true },
      LAG_COLUMN,
      BEHIND_COLUMN,
      TREND_COLUMN,
    ],
    load: (state) => loadGroups(filter().where, state),
    empty: () => (filter().none ? allClear({ title: filter().none, text: filter().text }) : noGroups()),
  });
  return list;
}

/** @param {Row[]} rows */
function deletedCard(rows) {
  return card({ title: "Recently deleted", hint: "The page of a deleted group can bring its offsets back.", flush: true }, plainTable([
    { key: "group_id", label: "Group", format: groupLink },
    { key: "at", label: "Deleted", format: moment },
    { key: "by_principal", label: "By", wide: true },
  ], rows));
}

/** @param {View} view */
export default function (view) {
  const deleted = h("div");
  const summary = live(view, (signal) => queries([COUNTS, DELETED], { signal }), ([[counts], gone]) => {
    patch(deleted, gone.length > 0 && deletedCard(gone));
    if (counts.groups > 0 && counts.stable + counts.rebalancing + counts.empty === 0) {
      return notice({ tone: "warn", title: "The controller does not answer" }, "The states and the members of the groups are not known.");
    }
    return counts.groups > 0 && tiles(
      tile({ label: "Groups", value: format.count(counts.groups), hint: `with ${format.plural(counts.members, "member")}` }),
      tile({ label: "Stable", value: format.count(counts.stable), hint: "with assigned partitions" }),
      tile({ label: "Rebalancing", value: format.count(counts.rebalancing), hint: "with partitions on the move", tone: counts.rebalancing > 0 ? "warn" : "" }),
      tile({ label: "Empty", value: format.count(counts.empty), hint: "without members" }));
  });
  return page({ title: "Consumer groups" }, summary, card({ flush: true }, groupTable(view)), deleted);
}
