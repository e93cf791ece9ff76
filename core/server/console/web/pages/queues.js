// The queues of share groups: their open records by state, and why the oldest ones wait.
import {
  allClear, badge, call, card, code, command, empty, format, h, href, link, live, loadStyle, notice, page, pagedQuery, plainTable, query,
  sentence, sql, table, tile, tiles,
} from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").View} View */

const RANGES_SHOWN = 50;

/** @type {Record<string, {label: string, tone: import("../ui/layout.js").Tone, hint: string}>} */
const STATES = {
  ready: { label: "Ready", tone: "ok", hint: "for the next fetch" },
  held: { label: "Held", tone: "info", hint: "by a member" },
  delayed: { label: "Delayed", tone: "warn", hint: "until their time" },
  blocked: { label: "Blocked", tone: "", hint: "behind their key" },
  failed: { label: "Failed", tone: "bad", hint: "in a plugin" },
  dead: { label: "Dead", tone: "bad", hint: "without a letter yet" },
};

const SUMS = sql.raw(["backlog", ...Object.keys(STATES)].map((state) => `sum(${state}) as ${state}`).join(", "));

/** @param {Row} counts */
function stateBar(counts) {
  const present = Object.keys(STATES).filter((state) => counts[state] > 0);
  const title = present.map((state) => `${format.count(counts[state])} ${state}`).join(", ") || "no open records";
  return h("div.states", { role: "img", "aria-label": title, title },
    present.map((state) => h("span", { class: STATES[state].tone, style: { flex: String(counts[state]) } })));
}

/** @param {Row} counts */
const picture = (counts) => [
  tiles([tile({ label: "Backlog", value: format.count(counts.backlog), hint: "open or unread" }),
    ...Object.entries(STATES).map(([state, { label, tone, hint }]) =>
      tile({ label, value: format.count(counts[state]), hint, tone: counts[state] > 0 ? tone : "" }))]),
  stateBar(counts),
];

/** @param {string} [group] @param {string} [topic] @param {string} [text] */
const noQueue = (group = "GROUP", topic = "TOPIC", text = "A queue appears here when a member of its share group has fetched from it.") => empty(
  { title: "No worker is fetching", icon: "queues", text },
  command(["tidemark", "consume", topic, "--queue", group]));

/** @param {Row} queue @param {number} offset */
const recordLink = ({ topic, partition }, offset) => link(format.count(offset), href(["topics", topic, "records"], { partition, offset }));

/** @param {Row} queue @param {Row} range */
function reasonOf(queue, { state, due, blocker, to, member }) {
  switch (state) {
    case "ready": return to === null ? "No member has fetched it" : ["It needs a member with the client id ", code(to)];
    case "held": return ["Member ", code(member), " holds it", due !== null && ` until ${format.time(due)}`];
    case "delayed": return `It is due at ${format.time(due)}`;
    case "blocked": return ["Offset ", recordLink(queue, blocker), " has the same key"];
    case "failed": return "A router or a mask failed for it";
    default: return "Its dead letter is not written yet";
  }
}

/** @param {Row} queue */
function oldestRecords(queue) {
  if (queue.workers === 0 && queue.ranges.length === 0) {
    return card({}, noQueue(queue.group_id, queue.topic, "Jobs wait until a worker starts, or until retention deletes them."));
  }
  const ranges = queue.ranges.slice(0, RANGES_SHOWN).map((/** @type {any[]} */ [offset, count, state, deliveries, due, blocker, to, member]) =>
    ({ offset, count, state, deliveries, due, blocker, to, member }));
  return card({ title: "Oldest open records", hint: "The SQL table queue_records has all of them.", flush: true },
    ranges.length === 0 ? allClear({ title: "No record is open" }) : plainTable([
      { key: "offset", label: "Offset",
        cell: ({ offset, count }) => [recordLink(queue, offset), count > 1 && h("span.muted", ` and ${format.count(count - 1)} more`)] },
      { key: "state", label: "State", format: (state) => badge(STATES[state].label, STATES[state].tone) },
      { label: "Why it waits", cell: (range) => reasonOf(queue, range) },
      { key: "deliveries", label: "Failed deliveries", numeric: true, wide: true },
    ], ranges));
}

/** @param {View} view */
function queuePage(view) {
  const { group, topic, partition } = view.params;
  const content = live(view, (signal) => call("live.queues", { group, topic, partition: Number(partition), records: true }, { signal }),
    ([queue]) => (queue ? [queue.problem && notice({ tone: "warn" }, sentence(queue.problem), " ", sentence("`tidemark doctor` has the remedy")),
      picture(queue), oldestRecords(queue)] : card({}, noQueue(group, topic))));
  return page({ title: `${topic}-${partition}`, crumbs: [["Queues", href(["queues"])]], subtitle: ["Share group ", link(group, href(["groups", group]))] }, content);
}

/** @param {View} view */
function queueTable(view) {
  return table(view, {
    search: "Search groups and topics",
    sort: "backlog",
    descending: true,
    columns: [
      { key: "place", label: "Queue", sortable: true,
        cell: ({ group_id: id, topic, partition }) => h("a.clip", { href: href(["queues", id, topic, partition]) }, `${topic}-${partition}`) },
      { key: "group_id", label: "Group", sortable: true, format: (id) => h("a.clip.muted", { href: href(["groups", id]), title: id }, id) },
      { key: "backlog", label: "Backlog", numeric: true, sortable: true },
      { key: "workers", label: "Workers", numeric: true, sortable: true,
        cell: ({ workers, backlog }) => (workers === 0 && backlog > 0 ? badge("None", "warn") : format.count(workers)) },
      { key: "open", label: "Open", numeric: true, sortable: true, wide: true },
      { label: "States", cell: stateBar },
      { key: "problem", label: "Problem", sortable: true, wide: true, format: (text) => h("span.toned.warn", sentence(text)) },
    ],
    load: (state) => pagedQuery(sql`select printf('%s %10d %s', topic, partition, group_id) as place, * from queues
      where instr(lower(group_id || ' ' || topic), lower(${state.search}))`, state),
    empty: () => noQueue(),
  });
}

/** @param {View} view */
export default async function (view) {
  await loadStyle("pages/queues.css");
  if ("group" in view.params) return queuePage(view);
  const summary = live(view, (signal) => query(sql`select ${SUMS} from queues`, { signal }), ([sums]) => sums.ready !== null && picture(sums));
  return page({ title: "Queues", subtitle: "The unfinished records of share groups. A record is open once a fetch has reached it." },
    summary, card({ flush: true }, queueTable(view)));
}
