// The overview: problems first, then the cluster in numbers, its traffic, the groups furthest behind, and the brokers.
import {
  allClear, badge, button, call, card, columns, command, empty, format, h, href, isStale, lacks, link, live, page, patch, plainTable,
  queries, session, sql, tile, tiles,
} from "../ui.js";
import { BEHIND_COLUMN, LAG_COLUMN, LAG_SUMS, TREND_COLUMN } from "./group-lag.js";
import { IS_COUNTED, brokerBadge, withHealth } from "./copies.js";
import { historyCharts } from "./history.js";
import { listenersButton, problems } from "./overview-problems.js";
import { lacksCreate } from "./topic-actions.js";

/** @typedef {import("../ui.js").Row} Row */

const GROUPS_SHOWN = 6;
const BROKERS_SHOWN = 6;

const TOTALS = sql`select
  (select count(*) from topics where name not glob '__lanes.*' and view_of is null) as topics,
  (select count(*) from groups) as groups,
  (select count(*) from groups where state != 'Empty') as active_groups,
  count(*) as partitions, sum(bytes) as bytes from partitions where ${IS_COUNTED}`;

// Only the groups that are shown pay for the timestamps and the rates.
const BEHIND = sql`select group_id, ${LAG_SUMS}
  from lag where group_id in (
    select group_id from lag group by group_id having sum(lag) > 0 order by sum(lag) desc, group_id limit ${GROUPS_SHOWN})
  group by group_id order by lag desc, group_id`;

const BROKERS = sql`select *,
    (select iif(instr(host, ':'), '[' || host || ']', nullif(host, '')) || ':' || port
      from broker_listeners l where l.broker_id = b.broker_id order by place) as address,
    (select count(*) from partitions where leader = broker_id and ${IS_COUNTED}) as leads
  from brokers b order by state = 'live', broker_id`;

/**
 * Only users with describe on the cluster get its brokers.
 * @param {AbortSignal} signal
 */
async function load(signal) {
  const mayDescribe = !lacks("describe");
  const [quorum, [[totals], behind, brokers]] = await Promise.all([
    mayDescribe ? call("cluster.quorum", {}, { signal }) : [],
    queries(mayDescribe ? [TOTALS, BEHIND, BROKERS] : [TOTALS, BEHIND], { signal }),
  ]);
  return { totals, behind, brokers: brokers?.map((broker) => withHealth(broker, quorum)) };
}

/** @param {Row} totals @param {Row[] | undefined} brokers @param {import("./history.js").Latest} latest */
function tilesOf(totals, brokers, latest) {
  const down = brokers?.filter(({ isUp }) => !isUp).length ?? 0;
  return tiles(
    brokers && tile({
      label: "Brokers",
      value: down > 0 ? `${brokers.length - down} of ${brokers.length}` : brokers.length,
      hint: down > 0 ? `${down} down` : `Tidemark ${session.version}`,
      tone: down > 0 ? "bad" : null,
      href: href(["brokers"]),
    }),
    tile({ label: "Topics", value: format.count(totals.topics), hint: format.plural(totals.partitions, "partition"), href: href(["topics"]) }),
    tile({ label: "Groups", value: format.count(totals.groups), hint: !isStale() && `${format.count(totals.active_groups)} with members`, href: href(["groups"]) }),
    tile({ label: "Stored", value: format.bytes(totals.partitions === 0 ? 0 : totals.bytes), hint: "without copies" }),
    tile({ label: "Records produced", value: format.rate(latest.records_in_per_second), hint: format.byteRate(latest.bytes_in_per_second) }),
    tile({ label: "Records fetched", value: format.rate(latest.records_out_per_second), hint: format.byteRate(latest.bytes_out_per_second) }));
}

/** @param {Row[]} behind @param {number} groups */
function groupsCard(behind, groups) {
  const none = groups === 0
    ? empty({ title: "No groups yet", text: "A group appears when a consumer with a group id reads a topic.", icon: "groups" })
    : allClear({ title: "No group is behind", text: "Every group has read all records of the partitions that have a leader." });
  return card({ title: "Groups furthest behind", actions: groups > 0 && link("All groups", href(["groups"])), flush: true },
    behind.length === 0 ? none : plainTable([
      { key: "group_id", label: "Group", format: (id) => link(h("span.clip", { title: id }, id), href(["groups", id])) },
      LAG_COLUMN,
      BEHIND_COLUMN,
      TREND_COLUMN,
    ], behind, { rowKey: (row) => row.group_id }));
}

/** @param {Row[] | undefined} brokers */
function brokersCard(brokers) {
  if (!brokers) return null;
  return card({ title: "Brokers", actions: link(brokers.length > BROKERS_SHOWN ? `All ${brokers.length} brokers` : "Details", href(["brokers"])), flush: true },
    plainTable([
      { key: "broker_id", label: "Broker", cell: (row) => h("span.nowrap", link(h("strong", row.broker_id), href(["brokers", row.broker_id])), " ", row.isController && badge("controller", "info")) },
      { key: "health", label: "State", cell: brokerBadge },
      { key: "leads", label: "Leads", numeric: true, format: (count) => format.plural(count, "partition") },
      { key: "address", label: "Address", wide: true, format: (address) => h("span.mono.nowrap", address ?? "–") },
    ], brokers.slice(0, BROKERS_SHOWN), { rowKey: (row) => row.broker_id }));
}

/** @param {Row[] | undefined} brokers */
function firstSteps(brokers) {
  const address = brokers?.find((broker) => broker.broker_id === session.broker)?.address;
  const server = address ? ["--server", address] : [];
  const text = session.superuser
    ? "Point any Kafka client at this broker, or try the command line. This page updates as soon as there is a topic."
    : "The cluster has no topic that you may describe.";
  return card({}, empty({ title: "No topics yet", text, icon: "topics" }, !lacksCreate() && [
    h("div.stack",
      command(["tidemark", "topic", "create", "hello", ...server]),
      command(["tidemark", "produce", "hello", ...server]),
      command(["tidemark", "consume", "hello", "--group", "first", ...server])),
    button("Create a topic", { kind: "primary", icon: "plus", href: href(["topics"]), changes: true })]));
}

/** @param {import("../ui.js").View} view */
export default function (view) {
  /** @type {import("./history.js").Latest} */
  let latest = {};
  /** @type {Awaited<ReturnType<typeof load>> | undefined} */
  let last;
  const found = problems(view);
  const numbers = h("div");
  const drawTiles = () => last && patch(numbers, tilesOf(last.totals, last.brokers, latest));
  const charts = historyCharts(view, {
    charts: ["records", "bytes", "lag"],
    onLatest: (values) => {
      latest = values;
      drawTiles();
    },
  });
  /** @param {Row[] | undefined} brokers */
  const healthOf = (brokers) => String(brokers?.map(({ health }) => health));
  const lists = live(view, load, (data) => {
    const isEmpty = data.totals.topics === 0 && data.totals.groups === 0;
    if (last && healthOf(last.brokers) !== healthOf(data.brokers)) found.reload();
    last = data;
    drawTiles();
    charts.hidden = isEmpty;
    return isEmpty ? firstSteps(data.brokers) : columns(groupsCard(data.behind, data.totals.groups), brokersCard(data.brokers));
  });
  return page({ title: "Overview", actions: listenersButton() }, found, numbers, charts, lists);
}
