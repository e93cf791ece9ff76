// The list of topics.
import {
  button, card, checkbox, command, empty, format, h, href, isStale, moment, page, pagedQuery, patch, session, sql, table, tile, tiles,
} from "../ui.js";
import { LEADERLESS, lagText } from "./group-lag.js";
import { HEALTH, HEALTHY, healthBadge } from "./copies.js";
import { createTopic, lacksCreate } from "./topic-actions.js";
import { kindBadges } from "./topic-frame.js";

/** @typedef {import("../ui.js").Row} Row */

/**
 * One row for each topic, with the totals of all rows. Below feature level 8, `topics` lacks view_of, and the inner query
 * finds the outer one.
 * @param {string} search @param {boolean} showsInternal
 */
function listOf(search, showsInternal) {
  const matches = sql`instr(lower(topic), lower(${search.trim()})) and (${showsInternal} or topic not glob '__lanes.*')`;
  return sql`select *, sum(bytes) over () as all_bytes, total(rate) over () as all_rate, total(byte_rate) over () as all_byte_rate,
      total(iif(view_of is null, partitions, 0)) over () as all_partitions, count(view_of) over () as all_views,
      total(health < ${HEALTHY}) over () as all_unhealthy
    from (select name as topic, partitions, (select view_of from topics where name = t.name) as view_of
      from topics t, (select null as view_of) where ${matches})
    left join (select topic, sum(bytes) as bytes, sum(high_watermark - log_start) as records, max(newest_at) as newest_at,
      sum(tiered_bytes) as tiered_bytes, min(${HEALTH}) as health from partitions where ${matches} group by topic) using (topic)
    left join (select topic, count(*) as readers, max(lag) as lag, max(leaderless) as leaderless
      from (select topic, sum(lag) as lag, ${LEADERLESS} from lag where ${matches} group by group_id, topic) group by topic) using (topic)
    left join (select topic, max(value) filter (where metric = 'records_in_per_second') as rate,
      max(value) filter (where metric = 'bytes_in_per_second') as byte_rate from history_latest group by topic) using (topic)`;
}

/** @param {Row} row */
const nameCell = ({ topic, view_of, health }) => h("span.toolbar",
  h("a.clip", { href: href(["topics", topic]), title: topic }, h("strong", topic)),
  kindBadges({ name: topic, view_of }), health != null && health < HEALTHY && healthBadge(health));

/** @param {Row} row */
const sizeCell = ({ bytes, tiered_bytes }) => [format.bytes(bytes), tiered_bytes > 0 && h("div.muted", `${format.bytes(tiered_bytes)} tiered`)];

/** @type {import("../ui/table.js").Column[]} */
const COLUMNS = [
  { key: "topic", label: "Topic", sortable: true, cell: nameCell },
  { key: "partitions", label: "Partitions", numeric: true, sortable: true, wide: true },
  { key: "records", label: "Records", hint: "Counted by offsets", numeric: true, sortable: true, wide: true },
  { key: "bytes", label: "Size", hint: "On disk, without copies", numeric: true, sortable: true, cell: sizeCell },
  { key: "rate", label: "Produced", hint: "Records a second", numeric: true, sortable: true, wide: true, format: format.rate },
  { key: "newest_at", label: "Last record", numeric: true, sortable: true, wide: true, format: moment },
  { key: "readers", label: "Groups", hint: "Consumer groups that read it", numeric: true, sortable: true, wide: true },
  { key: "lag", label: "Lag", hint: "Unread records of the group that is furthest behind", numeric: true, sortable: true, cell: lagText },
];

/** @param {Row} row any row of the list @param {number} total @param {string} search */
function tilesOf({ all_bytes, all_rate, all_byte_rate, all_partitions, all_views, all_unhealthy }, total, search) {
  const views = all_views > 0 && `and ${format.plural(all_views, "view")}`;
  return tiles(
    tile({ label: "Topics", value: format.count(total - all_views), hint: search ? [views, " matching your search"] : views }),
    tile({
      label: "Partitions",
      value: format.count(all_partitions),
      hint: all_unhealthy > 0 ? `not healthy in ${format.plural(all_unhealthy, "topic")}` : !isStale() && "all healthy",
      tone: all_unhealthy > 0 ? "warn" : null,
    }),
    tile({ label: "Size", value: format.bytes(all_bytes), hint: "without copies" }),
    tile({ label: "Produced", value: format.rate(all_rate), hint: format.byteRate(all_byte_rate) }));
}

function noTopics() {
  const text = session.superuser ? "Create one here, on the command line, or with any Kafka client."
    : "The cluster has no topic that you may describe.";
  return empty({ title: "No topics yet", icon: "topics", text }, !lacksCreate() && command(["tidemark", "topic", "create", "orders"]));
}

/** @param {import("../ui.js").View} view */
export default function (view) {
  const totals = h("div");
  const internal = checkbox("Show internal topics", {
    checked: view.query.has("internal"),
    onchange: () => {
      view.setQuery({ internal: internal.control.checked ? 1 : null, page: null });
      list.reload();
    },
  });
  const list = table(view, {
    search: "Search topics",
    sort: "topic",
    tools: internal,
    columns: COLUMNS,
    empty: noTopics,
    load: async (state) => {
      const { rows, total } = await pagedQuery(listOf(state.search, view.query.has("internal")), state);
      const none = { all_bytes: 0, all_rate: 0, all_byte_rate: 0, all_partitions: 0, all_views: 0 };
      patch(totals, (total > 0 || state.search !== "") && tilesOf(rows[0] ?? none, total, state.search));
      return { rows, total };
    },
  });
  const actions = button("Create topic", { kind: "primary", icon: "plus", changes: true, denied: lacksCreate(), onclick: createTopic });
  return page({ title: "Topics", actions }, totals, card({ flush: true }, list));
}
