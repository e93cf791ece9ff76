// The brokers, and the partitions whose copies are out of sync or move.
import {
  badge, call, card, code, command, facts, format, h, href, link, live, meter, moment, page, pagedQuery, patch, plainTable, queries,
  session, sql, table, tile, tiles,
} from "../ui.js";
import { COPY_COLUMNS, HEALTH, IS_COUNTED, MOVING, brokerBadge, withHealth } from "./copies.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").View} View */

const PARTITION_ROWS = 20;
const DISK_WARN_SHARE = 0.85;

const BROKERS = sql`select *,
  (select iif(instr(host, ':'), '[' || host || ']', nullif(host, '')) || ':' || port
      from broker_listeners l where l.broker_id = b.broker_id order by place) as address
  from brokers b order by broker_id`;
/** Many partitions have the same brokers, so this has few rows. */
const PLACEMENTS = sql`select leader, replicas, isr, adding, ${HEALTH} as health, adding != '[]' or removing != '[]' as moves, count(*) as count,
  sum(${IS_COUNTED}) as counted from main.partitions group by leader, replicas, isr, adding, removing, min_insync`;
const CLUSTER = sql`select cluster_id, created_at, (select max(version) from migrations) as level from cluster`;

/** @param {Row[]} placements @param {(placement: Row) => unknown} counts @param {"count" | "counted"} column only "count" has internal topics */
const countOf = (placements, counts, column = "count") => placements.reduce((sum, row) => sum + (counts(row) ? row[column] : 0), 0);

/** @param {AbortSignal} signal */
export async function loadBrokers(signal) {
  const quorum = await call("cluster.quorum", {}, { signal });
  const [levels, [stored, placements, [cluster]], disks] = await Promise.all([
    call("cluster.levels", {}, { signal }),
    queries([BROKERS, PLACEMENTS, CLUSTER], { signal }),
    // It fails while a broker runs an older version, and the rest matters most then.
    call("live.disks", {}, { signal }).catch(() => []),
  ]);
  const brokers = stored.map((broker) => {
    const id = broker.broker_id;
    /** @param {string} list */
    const isIn = (list) => JSON.parse(list).includes(id);
    return {
      ...withHealth(broker, quorum),
      isVoter: quorum.some((member) => member.id === id && member.voter),
      level: levels.find((level) => level.id === id),
      disk: disks.find((disk) => disk.broker_id === id),
      leads: countOf(placements, ({ leader }) => leader === id, "counted"),
      copies: countOf(placements, ({ replicas }) => isIn(replicas), "counted"),
      behind: countOf(placements, ({ replicas, isr, adding }) => isIn(replicas) && !isIn(isr) && !isIn(adding)),
    };
  });
  return { brokers: /** @type {Row[]} */ (brokers), placements, cluster, controller: quorum[0].controller };
}

/** @param {Awaited<ReturnType<typeof loadBrokers>>} data */
function tilesOf({ brokers, placements, controller }) {
  const down = brokers.filter(({ isUp }) => !isUp).length;
  const offline = countOf(placements, ({ health }) => health === 0);
  const behind = countOf(placements, ({ health }) => health > 0 && health < MOVING);
  const moving = countOf(placements, ({ moves }) => moves);
  return tiles(
    tile({
      label: "Brokers",
      value: down > 0 ? `${brokers.length - down} of ${brokers.length}` : brokers.length,
      hint: down > 0 ? `${down} down` : "all up",
      tone: down > 0 ? "bad" : null,
    }),
    tile(controller === null ? { label: "Controller", value: "None", hint: "needs a majority of voters", tone: "bad" }
      : { label: "Controller", value: `Broker ${controller}`, hint: "decides the metadata" }),
    tile({ label: "Partitions", value: format.count(countOf(placements, () => true, "counted")), hint: moving > 0 ? `${format.count(moving)} moving` : "without internal topics" }),
    tile({ label: "Out of sync", value: controller === null ? "Unknown" : format.count(behind), hint: "partitions lack a copy", tone: behind > 0 ? "warn" : null }),
    tile({ label: "Offline", value: controller === null ? "Unknown" : format.count(offline), hint: "partitions lack a leader", tone: offline > 0 ? "bad" : null }));
}

/** @param {Row} broker */
function diskCell({ disk }) {
  if (!disk?.size_bytes) return h("span.faint", "–");
  const used = 1 - disk.free_bytes / disk.size_bytes;
  return h("span.nowrap", { title: `${format.percent(used)} of ${format.bytes(disk.size_bytes)} is used` },
    meter(used, disk.full ? "bad" : used > DISK_WARN_SHARE ? "warn" : null), "\u2002",
    disk.full ? badge("full", "bad") : `${format.bytes(disk.free_bytes)} free`);
}

/** @type {import("../ui/table.js").Column[]} */
const BROKER_COLUMNS = [
  {
    label: "Broker",
    cell: ({ broker_id, address, rack, isController, isVoter }) => [
      h("span.toolbar", link(h("strong.nowrap", `Broker ${broker_id}`), href(["brokers", broker_id])),
        isController ? badge("controller", "info") : isVoter && badge("voter")),
      h("div.hint", [address, rack && `rack ${rack}`].filter(Boolean).join(" · ")),
    ],
  },
  { label: "State", cell: brokerBadge },
  { key: "leads", label: "Leads", hint: "Partitions that it leads", numeric: true },
  {
    label: "Copies",
    hint: "Partitions that it stores",
    numeric: true,
    wide: true,
    cell: ({ copies, behind }) => [behind > 0 && [badge(`${format.count(behind)} out of sync`, "warn"), " "], format.count(copies)],
  },
  { label: "Disk", wide: true, cell: diskCell },
  { label: "Version", wide: true, cell: ({ level }) => level?.version || h("span.faint", "–") },
  { label: "Started", numeric: true, wide: true, cell: ({ registered_at, isUp }) => (isUp ? moment(registered_at) : h("span.faint", "–")) },
];

/** @param {Awaited<ReturnType<typeof loadBrokers>>} data */
function clusterCard({ cluster, brokers }) {
  const holding = brokers.filter(({ level }) => ["program", "setting"].includes(level?.hold)).map((broker) => broker.broker_id);
  const canRise = brokers.some(({ level }) => level?.supported_level > cluster.level);
  return card({ title: "Cluster" }, facts([
    ["Cluster id", code(cluster.cluster_id)],
    ["Created", format.time(cluster.created_at)],
    ["Feature level", [cluster.level, canRise && holding.length > 0 && `, held back by broker ${holding.join(", ")}`]],
    ["This console", `runs on broker ${session.broker}`],
  ]), command(["tidemark", "cluster", "status"]));
}

/** @param {View} view @param {string} name @param {import("../ui.js").Query} where @param {import("../ui/table.js").Column[]} more */
const partitionTable = (view, name, where, more) => table(view, {
  name,
  sort: "health",
  pageSize: PARTITION_ROWS,
  rowKey: (row) => row.place,
  columns: [
    {
      key: "place",
      label: "Partition",
      sortable: true,
      cell: ({ topic, partition }) => h("a.clip", { href: href(["topics", topic], { tab: "partitions" }) }, `${topic}-${partition}`),
    },
    ...COPY_COLUMNS,
    ...more,
  ],
  load: (state) => pagedQuery(
    sql`select printf('%s %7d', topic, partition) as place, *, ${HEALTH} as health from main.partitions where ${where}`, state),
});

/**
 * A card that exists, and so asks the broker, only while it has something to list.
 * @param {View} view @param {(view: View) => HTMLElement} build
 */
function whileNeeded(view, build) {
  const node = h("div");
  /** @type {AbortController | null} */
  let shown = null;
  view.signal.addEventListener("abort", () => shown?.abort());
  /** @param {boolean} isNeeded */
  const set = (isNeeded) => {
    if (isNeeded === (shown !== null)) return;
    shown?.abort();
    shown = isNeeded ? new AbortController() : null;
    node.replaceChildren(...(shown ? [build({ ...view, signal: shown.signal })] : []));
  };
  return { node, set };
}

/** @param {View} view */
export default function (view) {
  const troubles = whileNeeded(view, (own) => card(
    { title: "Copies out of sync", hint: "A broker that returns catches up automatically", flush: true },
    partitionTable(own, "copies", sql`health < ${MOVING}`, [])));
  const moves = whileNeeded(view, (own) => card(
    { title: "Moves", hint: "A copy leaves its old broker when the new one is in sync", flush: true },
    partitionTable(own, "moves", sql`adding != '[]' or removing != '[]'`, [
      { key: "move_bytes_per_second", label: "Limit", numeric: true, format: (rate) => (rate > 0 ? format.byteRate(rate) : "none") },
    ])));
  const foot = h("div");
  const head = live(view, loadBrokers, (data) => {
    troubles.set(data.placements.some(({ health }) => health < MOVING));
    moves.set(data.placements.some((row) => row.moves));
    patch(foot, clusterCard(data));
    return [tilesOf(data), card({ flush: true }, plainTable(BROKER_COLUMNS, data.brokers, { rowKey: (row) => row.broker_id }))];
  });
  return page({ title: "Brokers" }, head, troubles.node, moves.node, foot);
}
