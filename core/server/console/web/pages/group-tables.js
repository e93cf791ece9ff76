// The tables on the page of a group.
import { badge, card, empty, format, h, href, moment, pagedQuery, parseJson, sql, table } from "../ui.js";
import { BEHIND_COLUMN, LAG_COLUMN, LAG_SUMS, LEADERLESS, TREND_COLUMN } from "./group-lag.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").View} View */

const MEMBER_TOPICS_SHOWN = 4;

/** @type {Record<string, string>} */
export const CHANGE_NAMES = { reset: "Reset", undo: "Undo", delete: "Deletion", growth: "New partitions" };

/**
 * No member of a share group owns a partition or its lag.
 * @param {string} id
 */
const isShare = (id) => sql`exists (select 1 from groups where group_id = ${id} and type = 'share')`;

/** @param {string} topic */
const topicLink = (topic) => h("a.clip", { href: href(["topics", topic]), title: topic }, topic);

/** @param {Row} row */
function offsetCell({ topic, partition, offset, lag, lost }) {
  if (offset === null) return h("span.faint", "none");
  if (!lag || lost > 0) return format.count(offset);
  return h("a", { href: href(["topics", topic, "records"], { partition, offset }), title: "Show the first unread record" }, format.count(offset));
}

/** @param {View} view */
export function partitionTable(view) {
  const id = view.params.group;
  return card({ title: "Offsets", flush: true }, table(view, {
    search: "Search topics and clients",
    sort: "place",
    columns: [
      { key: "place", label: "Topic", sortable: true, cell: ({ topic }) => topicLink(topic) },
      { key: "partition", label: "Partition", numeric: true },
      { key: "offset", label: "Committed", numeric: true, wide: true, cell: offsetCell },
      { key: "end_offset", label: "End", numeric: true, wide: true },
      LAG_COLUMN,
      { ...BEHIND_COLUMN, sortable: true },
      { key: "committed_at", label: "Last commit", sortable: true, wide: true, format: moment },
      { key: "reader", label: "Read by", sortable: true, wide: true, format: (name) => h("span.clip", { title: name }, name) },
    ],
    load: (state) => pagedQuery(sql`select printf('%s %10d', topic, partition) as place, topic, partition, "offset", end_offset,
        lag, lost, behind_ms, committed_at, iif(${isShare(id)}, 'any member', coalesce(nullif(m.client_id, ''), owner)) as reader
      from lag l left join group_members m on m.group_id = l.group_id and m.member_id = owner
      where l.group_id = ${id} and instr(lower(topic || ' ' || ifnull(m.client_id, '')), lower(${state.search}))`, state),
    empty: () => empty({ title: "No offsets yet", text: "The group has not committed an offset, and has no partitions assigned." }),
  }));
}

/** @param {View} view */
export function topicTable(view) {
  return card({ flush: true }, table(view, {
    search: "Search topics",
    sort: "lag",
    descending: true,
    columns: [
      { key: "topic", label: "Topic", sortable: true, format: topicLink },
      { key: "partitions", label: "Partitions", numeric: true, sortable: true },
      LAG_COLUMN,
      { ...BEHIND_COLUMN, sortable: true },
      { key: "produced", label: "Written", numeric: true, sortable: true, wide: true, format: format.rate },
      { key: "consumed", label: "Read", numeric: true, sortable: true, wide: true, format: format.rate },
      TREND_COLUMN,
    ],
    load: (state) => pagedQuery(sql`select topic, count(*) as partitions, ${LAG_SUMS} from lag
      where group_id = ${view.params.group} and instr(lower(topic), lower(${state.search})) group by topic`, state),
    empty: () => empty({ title: "The group reads no topics", icon: "topics" }),
  }));
}

/**
 * "0–3, 7"
 * @param {number[]} partitions
 */
function ranges(partitions) {
  const all = new Set(partitions);
  return [...all].sort((a, b) => a - b).filter((first) => !all.has(first - 1)).map((first) => {
    let last = first;
    while (all.has(last + 1)) last++;
    return last > first ? `${first}–${last}` : first;
  }).join(", ");
}

/**
 * How many partitions of the first assignment the second one lacks.
 * @param {Map<string, number[]>} one @param {Map<string, number[]>} other
 */
function countMissing(one, other) {
  return [...one].reduce((sum, [topic, partitions]) => {
    const there = new Set(other.get(topic));
    return sum + partitions.filter((partition) => !there.has(partition)).length;
  }, 0);
}

/** @param {string} json @returns {Map<string, number[]>} the partitions of each topic */
const readAssignment = (json) => new Map(Object.entries(parseJson(json)));

/** @param {Row} member */
function assignmentCell(member) {
  if (member.assignment === null) return h("span.faint", member.state === "Stable" ? "–" : "rebalancing");
  const owned = readAssignment(member.assignment);
  const target = readAssignment(member.target ?? member.assignment);
  const topics = [...owned].filter(([, partitions]) => partitions.length > 0);
  const [gains, losses] = [countMissing(target, owned), countMissing(owned, target)];
  return [
    topics.slice(0, MEMBER_TOPICS_SHOWN).map(([topic, partitions]) =>
      h("div.clip", h("a", { href: href(["topics", topic]) }, topic), " ", h("span.muted", ranges(partitions)))),
    topics.length > MEMBER_TOPICS_SHOWN && h("div.hint", `and ${format.plural(topics.length - MEMBER_TOPICS_SHOWN, "more topic")}`),
    topics.length + gains === 0 && h("span.faint", "none"),
    gains > 0 && badge(`waits for ${format.plural(gains, "partition")}`, "warn"),
    losses > 0 && badge(`gives up ${format.plural(losses, "partition")}`, "warn"),
  ];
}

/** @param {Row} member */
function memberCell({ client_id: client, member_id: id, instance_id: instance }) {
  return [
    h("div.clip", { title: client }, client || h("span.faint", "no client id")),
    h("div.clip.hint.mono.wide-only", { title: id }, id),
    instance !== null && badge(`static: ${instance}`, "info"),
  ];
}

/** @param {View} view */
export function memberTable(view) {
  const id = view.params.group;
  return card({ flush: true }, table(view, {
    search: "Search members",
    sort: "client_id",
    rowKey: (row) => row.member_id,
    columns: [
      { key: "client_id", label: "Member", sortable: true, cell: memberCell },
      { key: "client_host", label: "Host", sortable: true, wide: true, format: (host) => host.replace(/^\//, "") },
      { label: "Partitions", cell: assignmentCell },
      { ...LAG_COLUMN, hint: "Unread records in the partitions of this member" },
      { label: "Protocol", wide: true, cell: ({ epoch }) => (epoch === null ? "classic" : `epoch ${format.count(epoch)}`) },
      { key: "joined_at", label: "Joined", sortable: true, wide: true, format: moment },
    ],
    load: (state) => pagedQuery(sql`select member_id, client_id, client_host, instance_id, state, joined_at, assignment, target, epoch, lag, leaderless
      from members left join (select owner, sum(lag) as lag, ${LEADERLESS} from lag where group_id = ${id} and not ${isShare(id)} group by owner)
        on owner = member_id
      where group_id = ${id}
        and instr(lower(printf('%s %s %s %s', client_id, member_id, client_host, instance_id)), lower(${state.search}))`, state),
    empty: () => empty({ title: "No members", icon: "groups", text: "No consumer of this group is running. Its offsets stay until one joins." }),
  }));
}

/** @param {View} view */
export function rebalanceTable(view) {
  return card({ flush: true }, table(view, {
    sort: "at",
    descending: true,
    rowKey: ({ at, generation }) => `${at} ${generation}`,
    columns: [
      { key: "at", label: "Time", sortable: true, format: (at) => h("span.nowrap", format.time(at)) },
      { key: "reason", label: "Reason", sortable: true },
      { key: "members", label: "Members afterwards", numeric: true, wide: true },
      { key: "generation", label: "Generation", numeric: true, wide: true },
      { key: "duration_ms", label: "Took", numeric: true, sortable: true,
        cell: ({ duration_ms: ms }) => (ms === null ? badge("under way", "warn") : format.duration(ms)) },
    ],
    load: (state) => pagedQuery(sql`select -generation, at, reason, members, generation, duration_ms
      from rebalances where group_id = ${view.params.group}`, state),
    empty: () => empty({ title: "No rebalances", icon: "refresh", text: "Each broker remembers its last 1,000 rebalances, until it stops." }),
  }));
}

/** @param {Row} row */
function authorCell({ by_principal: principal, by_client_id: client, by_address: address }) {
  return [h("div.clip", principal ?? "–"), h("div.clip.hint", [client, address].filter(Boolean).join(" at "))];
}

/** @param {View} view */
export function resetTable(view) {
  /** @param {number} records */
  const orNone = (records) => (records > 0 ? format.count(records) : h("span.faint", "–"));
  return card({ flush: true }, table(view, {
    sort: "change",
    descending: true,
    columns: [
      { key: "change", label: "Time", sortable: true, cell: ({ at }) => format.time(at) },
      { key: "kind", label: "Change", format: (kind) => badge(CHANGE_NAMES[kind], kind === "delete" ? "bad" : "info") },
      { key: "topic", label: "Of", wide: true, cell: ({ topic, topics, offsets }) =>
        `${format.plural(offsets, "partition")} of ${topics === 1 ? topic : format.plural(topics, "topic")}` },
      { key: "forward", label: "Forward", hint: "The sum of the offsets that were skipped", numeric: true, format: orNone },
      { key: "back", label: "Back", hint: "The sum of the offsets that are read again", numeric: true, format: orNone },
      { label: "By", wide: true, cell: authorCell },
    ],
    load: (state) => pagedQuery(sql`select change, at, kind, by_principal, by_client_id, by_address,
        count(*) as offsets, count(distinct topic) as topics, topic,
        total(max(new_offset - old_offset, 0)) as forward, total(max(old_offset - new_offset, 0)) as back
      from offsets_history where group_id = ${view.params.group} group by change`, state),
    empty: () => empty({ title: "No resets", icon: "undo", text: "Resets, undos and deletions appear here, also those of other tools." }),
  }));
}
