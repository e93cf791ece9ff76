// The health of brokers and of the copies of partitions, in the words of `tidemark cluster status`.
import { badge, h, sql } from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */

/**
 * The worst comes first.
 * @type {[string, "bad" | "warn" | "info" | "ok", string][]}
 */
const HEALTHS = [
  ["offline", "bad", "It has no leader, so clients can neither write nor read"],
  ["read-only", "bad", "Too few copies are in sync, so writes with acks=all are refused"],
  ["under-replicated", "warn", "A copy is out of sync; clients are served"],
  ["moving", "info", "Its copies move to other brokers; clients are served"],
  ["healthy", "ok", "All copies are in sync"],
];
export const MOVING = 3;
export const HEALTHY = 4;

/** Counts of partitions leave out the internal topics, as the list of topics does. */
export const IS_COUNTED = sql`topic not glob '__lanes.*'`;

/** The health of a row of `partitions`, as a number. Equal lists spare most rows the parsing. */
export const HEALTH = sql`case when leader < 0 then 0
  when isr = replicas and min_insync = 1 and adding = '[]' and removing = '[]' then 4
  when json_array_length(isr) < min_insync then 1
  when json_array_length(isr) < json_array_length(replicas) - json_array_length(adding) then 2
  when adding != '[]' or removing != '[]' then 3 else 4 end`;

/** @param {number} health */
export function healthBadge(health) {
  const [text, tone, title] = HEALTHS[health];
  return h("span", { title }, badge(text, tone));
}

/** @param {Row} partition */
function copiesOf({ replicas, isr, adding, removing, damaged }) {
  /** @param {string | undefined} list @param {number} id */
  const has = (list, id) => JSON.parse(list ?? "[]").includes(id);
  return h("span.toolbar", JSON.parse(replicas).map((/** @type {number} */ id) =>
    has(damaged, id) ? badge(`broker ${id} damaged`, "bad")
    : has(adding, id) ? badge(`to broker ${id}`, "info")
    : !has(isr, id) ? badge(`broker ${id} out of sync`, "warn")
    : has(removing, id) ? badge(`from broker ${id}`, "info")
    : badge(id)));
}

/** @type {import("../ui/table.js").Column[]} For rows of `partitions` with a `health`. */
export const COPY_COLUMNS = [
  { key: "health", label: "State", sortable: true, format: healthBadge },
  { key: "leader", label: "Leader", sortable: true, wide: true, format: (id) => (id < 0 ? h("span.toned.bad", "none") : `Broker ${id}`) },
  { label: "Copies", hint: "The brokers that store the partition; the preferred leader comes first", wide: true, cell: copiesOf },
];

/**
 * Without a controller, nobody updates the stored state of a broker.
 * @param {Row} broker @param {Row[]} quorum the rows of cluster.quorum
 * @returns {Row}
 */
export function withHealth(broker, [{ controller }, ...members]) {
  let health = broker.state === "fenced" ? "down" : broker.leaving ? "leaving" : broker.stepped_back ? "stepped back" : broker.state;
  if (controller === null) health = members.find(({ id }) => id === broker.broker_id)?.reachable ? "live" : "unreachable";
  return { ...broker, health, isUp: !["down", "unreachable"].includes(health), isController: controller === broker.broker_id };
}

/** @param {Row} broker from withHealth() */
export const brokerBadge = ({ health, isUp }) => badge(health, health === "live" ? "ok" : isUp ? "warn" : "bad");
