// A topic: its overview and its partitions. topic-setup.js has the other tabs.
import {
  button, card, code, columns, command, empty, facts, format, h, href, lacks, link, live, meter, moment, pagedQuery, patch, plainTable,
  queries, query, sql, table, tile, tiles,
} from "../ui.js";
import { COPY_COLUMNS, HEALTH, HEALTHY, healthBadge } from "./copies.js";
import { BEHIND_COLUMN, LAG_COLUMN, LAG_SUMS, TREND_COLUMN, stateBadge } from "./group-lag.js";
import { historyCharts } from "./history.js";
import { topicPage } from "./topic-frame.js";
import { authorOf, changesTab, configsTab, pluginsTab } from "./topic-setup.js";

/** @typedef {import("../ui.js").Row} Row */

// Each query is a process on the broker. Consumers commit only every few seconds, and the charts bring the rates.
const READERS_EVERY_MS = 4000;
const DETAILS_EVERY_MS = 10_000;
/** @typedef {import("../ui.js").View} View */

const READER_ROWS = 10;

/** The queries of this page run with `onlyTopic`, so `partitions` has no other topic. */
const SUMS = sql`select count(*) as partitions, sum(bytes) as bytes, sum(high_watermark - log_start) as records,
  sum(tiered_bytes) as tiered_bytes, max(newest_at) as newest_at, max(last_read_at) as last_read_at, min(json_array_length(replicas) - json_array_length(adding)) as copies,
  max(min_insync) as min_insync, min(${HEALTH}) as health from partitions`;
/** Below feature level 8, `topics` lacks view_definition, and the inner query finds the outer one. */
const TOPICS = sql`select t.*, (select json_remove(nullif(view_definition, ''), '$.from', '$.on_error', '$.tombstones')
  from topics where name = t.name) as shows from topics t, (select null as view_definition) order by name`;
const PARTITIONS = sql`select partition, *, high_watermark - log_start as records, ${HEALTH} as health,
  1.0 * bytes / max(bytes) over () as share from partitions`;

/** @param {View} view */
function readersCard(view) {
  const { topic } = view.params;
  const readers = sql`select * from (select group_id, ${LAG_SUMS}, max(committed_at) as committed_at
    from lag where topic = ${topic} group by group_id)
    left join (select group_id, state from groups) using (group_id)`;
  return card({ title: "Readers", hint: "The consumer groups that read this topic", flush: true }, table(view, {
    everyMs: READERS_EVERY_MS,
    name: "readers",
    sort: "lag",
    descending: true,
    pageSize: READER_ROWS,
    columns: [
      { key: "group_id", label: "Group", sortable: true, format: (id) => h("a.clip", { href: href(["groups", id]), title: id }, id) },
      { key: "state", label: "State", sortable: true, cell: ({ state }) => stateBadge(state) },
      LAG_COLUMN,
      BEHIND_COLUMN,
      { key: "committed_at", label: "Last commit", numeric: true, sortable: true, wide: true, format: moment },
      TREND_COLUMN,
    ],
    load: (state) => pagedQuery(readers, state, { onlyTopic: topic }),
    empty: () => empty({ title: "No group reads this topic", text: "Consumers without a group are not listed.", icon: "groups" },
      command(["tidemark", "consume", "--group", "GROUP", topic.startsWith("-") && "--", topic])),
  }));
}

/** @param {string} name @param {Row} sums @param {import("./history.js").Latest} latest */
function tilesOf(name, { partitions, bytes, tiered_bytes, records, newest_at, copies, health }, latest) {
  return tiles(
    tile({
      label: "Records",
      value: format.count(records),
      hint: records == null ? "no leader answers" : newest_at == null ? "none yet" : ["newest: ", moment(newest_at)],
      href: lacks("read", "topic", name) ? undefined : href(["topics", name, "records"]),
    }),
    tile({ label: "Size", value: format.bytes(bytes), hint: tiered_bytes > 0 ? `on disk; ${format.bytes(tiered_bytes)} tiered` : "without copies" }),
    tile({
      label: "Partitions",
      value: format.count(partitions),
      hint: health < HEALTHY ? healthBadge(health) : `${format.plural(copies, "copy", "copies")} of each`,
      href: href(["topics", name], { tab: "partitions" }),
    }),
    tile({ label: "Produced", value: format.rate(latest.records_in_per_second), hint: format.byteRate(latest.bytes_in_per_second) }),
    tile({ label: "Fetched", value: format.rate(latest.records_out_per_second), hint: format.byteRate(latest.bytes_out_per_second) }));
}

/** @param {Row} topic @param {Row} sums @param {Row[]} subjects */
const detailsCard = (topic, { min_insync, last_read_at }, subjects) => card({ title: "Details" }, facts([
  ["Created", format.time(topic.created_at)],
  ["Created by", authorOf(topic)],
  ["Topic id", code(topic.topic_id)],
  subjects.length > 0 && ["Schemas", subjects.map(({ subject }) => h("div", link(subject, href(["schemas", subject]))))],
  topic.view_of == null && ["Last read", last_read_at == null ? "Not since the broker was started" : moment(last_read_at)],
  topic.view_of == null && ["A write needs", `${format.plural(min_insync, "copy", "copies")} in sync`],
]));

/**
 * A view's definition, by its keys. The texts stay as they are, because they may have large integers.
 * @param {Row} view @param {Row[]} keys
 */
const definitionCard = ({ view_of }, keys) => card({ title: "Definition", hint: "A view shows records of its source, and stores nothing" },
  view_of === "" ? h("p.muted", "You do not have the right to describe the source of this view.")
  : facts(keys.map(({ key, value }) => [key, key === "from" ? link(value, href(["topics", value])) : code(value)])));

/** @param {Row[]} views */
const viewsCard = (views) => card({ title: "Views", hint: "Read-only topics that show some of these records", flush: true }, plainTable([
  { key: "name", label: "View", format: (name) => link(name, href(["topics", name])) },
  { key: "shows", label: "Shows", format: (text) => h("span.clip.mono.muted", { title: text }, text) },
], views, { rowKey: (row) => row.name }));

/** @param {View} view @param {boolean} isView @param {boolean} hasRegistry false below feature level 9 */
function overviewTab(view, isView, hasRegistry) {
  const { topic: name } = view.params;
  const numbers = h("div");
  /** @type {{sums?: Row, latest: import("./history.js").Latest}} */
  const shown = { latest: {} };
  const drawTiles = () => patch(numbers, shown.sums && shown.sums.partitions > 0 && tilesOf(name, shown.sums, shown.latest));
  /** @param {import("./history.js").Latest} latest */
  const onLatest = (latest) => {
    shown.latest = latest;
    drawTiles();
  };
  const list = [TOPICS, SUMS, !hasRegistry ? sql`select 1 where false`
    : sql`select distinct subject from schema_versions where subject in ${[`${name}-key`, `${name}-value`]} and not deleted order by 1`];
  if (isView) list.push(sql`select key, iif(type in ('true', 'false'), type, j.value) as value
    from topics, json_each(nullif(view_definition, '')) j where name = ${name}`);
  const details = live(view, (signal) => queries(list, { signal, onlyTopic: name }), ([topics, [sums], subjects, keys]) => {
    const topic = topics.find((row) => row.name === name);
    const views = topics.filter((row) => row.view_of === name);
    shown.sums = sums;
    drawTiles();
    return topic && columns(isView && definitionCard(topic, keys), detailsCard(topic, sums, subjects), views.length > 0 && viewsCard(views));
  }, DETAILS_EVERY_MS);
  const charts = historyCharts(view, { topic: name, charts: isView ? ["lag", "behind"] : ["records", "bytes", "lag"], onLatest });
  return isView ? [details, charts, readersCard(view)] : [numbers, charts, readersCard(view), details];
}

/** @param {Row} row */
function endCell({ high_watermark, last_stable_offset }) {
  const title = `An open transaction holds readers of committed records at offset ${format.count(last_stable_offset)}`;
  return last_stable_offset < high_watermark
    ? h("a.toned.warn", { href: href(["transactions"]), title }, format.count(high_watermark))
    : format.count(high_watermark);
}

/** @param {Row} row */
const sizeCell = ({ bytes, share, local_start, tiered_end, tiered_bytes }) => [
  format.bytes(bytes), h("span.wide-only", "\u2002", meter(share)),
  tiered_end != null && h("div.muted",
    { title: `The disk has the offsets from ${format.count(local_start)} on, and the store those below ${format.count(tiered_end)}` },
    `${format.bytes(tiered_bytes)} tiered`)];

/** @param {View} view @param {string | null} source of a view; empty if it is hidden */
function partitionsTab(view, source) {
  const { topic } = view.params;
  return card({ flush: true }, table(view, {
    sort: "partition",
    columns: [
      {
        key: "partition",
        label: "Partition",
        sortable: true,
        format: (partition) => (lacks("read", "topic", topic) ? partition : link(partition, href(["topics", topic, "records"], { partition }))),
      },
      ...COPY_COLUMNS,
      { key: "log_start", label: "First offset", numeric: true, wide: true },
      { key: "high_watermark", label: "End offset", numeric: true, wide: true, cell: endCell },
      { key: "records", label: "Records", hint: "Counted by offsets", numeric: true, sortable: true },
      { key: "bytes", label: "Size", numeric: true, sortable: true, cell: sizeCell },
      { key: "newest_at", label: "Last record", numeric: true, sortable: true, wide: true, format: moment },
    ],
    load: (state) => pagedQuery(PARTITIONS, state, { onlyTopic: topic }),
    empty: () => empty({ title: "A view has the partitions of its source", icon: "topics" },
      source && button(`Show the partitions of ${source}`, { href: href(["topics", source], { tab: "partitions" }) })),
  }));
}

/** @param {View} view */
export default async function (view) {
  const { topic } = view.params;
  const tab = view.query.get("tab") ?? "";
  if (tab === "configs") return topicPage(view, tab, configsTab(view));
  if (tab === "plugins") return topicPage(view, tab, pluginsTab(view));
  if (tab === "changes") return topicPage(view, tab, changesTab(view));
  // If this fails, the parts of the page show the error, and try again.
  const [row] = await query(sql`select *, (select max(version) from migrations) as level
    from topics where name = ${topic}`, { signal: view.signal, onlyTopic: topic }).catch(() => []);
  const source = row?.view_of ?? null;
  return tab === "partitions" ? topicPage(view, tab, partitionsTab(view, source)) : topicPage(view, "", overviewTab(view, source !== null, row?.level >= 9));
}
