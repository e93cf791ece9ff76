// The transactional ids, with the open transactions first, and the partitions that these hold back.
import {
  allClear, badge, button, call, card, dialog, empty, facts, format, h, href, isStale, lacks, live, loadRights, meter, moment, page,
  pagedQuery, parseJson, query, segmented, sql, table, tile, tiles, toast,
} from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").View} View */

const PARTITIONS_SHOWN = 3;
/** A transaction that is open for longer than this delays its readers noticeably. */
const LONG_MS = 60_000;

/** @type {Record<string, [string, import("../ui/layout.js").Tone]>} */
const STATES = {
  Ongoing: ["Open", "info"],
  PrepareCommit: ["Committing", "warn"],
  PrepareAbort: ["Aborting", "warn"],
  CompleteCommit: ["Committed", "ok"],
  CompleteAbort: ["Aborted", ""],
  Empty: ["Idle", ""],
};

const IS_OPEN = sql`state in ('Ongoing', 'PrepareCommit', 'PrepareAbort')`;

/** With a single min(), SQLite takes the other columns from the row that has it: the oldest transaction. Without a leader, `waiting` is null. */
const HELD = sql`select printf('%s %10d', topic, partition) as place, topic, partition, last_stable_offset, high_watermark,
    high_watermark - last_stable_offset as waiting, transactional_id, min(started_at) as started_at, count(*) as transactions
  from transaction_partitions join transactions using (transactional_id) join partitions using (topic, partition)
  where topic not glob '__lanes.*' group by topic, partition having waiting > 0 or waiting is null`;

const SUMMARY = sql`select count(*) as ids, total(${IS_OPEN}) as open, max(iif(${IS_OPEN}, max(now() - started_at, 0), null)) as oldest_ms, held, waiting, unknown
  from transactions, (select count(*) as held, total(waiting) as waiting, total(waiting is null) as unknown from (${HELD}))`;

/** @param {Row} row */
function partitionsCell({ partitions, first_partitions: first }) {
  if (!partitions) return h("span.faint", "–");
  return [
    parseJson(first).map((/** @type {[string, number]} */ [topic, partition], /** @type {number} */ index) =>
      [index > 0 && ", ", h("a.nowrap", { href: href(["topics", topic]) }, `${topic}-${partition}`)]),
    partitions > PARTITIONS_SHOWN && h("span.muted", ` and ${format.count(partitions - PARTITIONS_SHOWN)} more`),
  ];
}

/** @param {Row} row */
function ageCell({ age_ms: age, timeout_ms: timeout }) {
  if (age === null) return h("span.faint", "–");
  return h("span", { title: `The broker aborts it after ${format.duration(timeout)}` },
    format.duration(age), h("span.wide-only", " ", meter(age / timeout, age > LONG_MS ? "warn" : "")));
}

/**
 * The broker checks the serial number, so the dialog never aborts a later transaction of the same id.
 * @param {Row} row
 */
function abortDialog(row) {
  const id = row.transactional_id;
  dialog({
    title: "Abort the transaction",
    action: "Abort",
    danger: true,
    body: [
      h("p.muted", "An abort discards its records and offsets. Its producer gets an error, as after a timeout."),
      facts([
        ["Transactional id", id],
        ["Open since", format.time(row.started_at)],
        ["Partitions", partitionsCell(row)],
        ["Offsets to commit", format.count(row.offsets)],
      ]),
    ],
    command: () => ["tidemark", "transaction", "abort", id.startsWith("-") && "--", id],
    onSubmit: async () => {
      await call("transaction.abort", { transactional_id: id, serial: row.serial });
      toast("The transaction is aborted");
    },
  });
}

/** @param {boolean} onlyOpen @param {import("../ui/table.js").TableState} state */
async function loadTransactions(onlyOpen, state) {
  const ofThisId = sql`transactional_id = t.transactional_id`;
  const partitions = sql`from transaction_partitions where ${ofThisId} and topic not glob '__lanes.*'`;
  const found = await pagedQuery(sql`select transactional_id, state, serial, producer_id, producer_epoch, timeout_ms, started_at, updated_at,
      iif(${IS_OPEN}, max(now() - started_at, 0), null) as age_ms,
      iif(${IS_OPEN}, (select count(*) from transaction_offsets where ${ofThisId}), null) as offsets,
      iif(${IS_OPEN}, (select count(*) ${partitions}), null) as partitions,
      iif(${IS_OPEN}, (select json_group_array(json_array(topic, partition))
        from (select topic, partition ${partitions} order by topic, partition limit ${PARTITIONS_SHOWN})), null) as first_partitions
    from transactions t
    where instr(lower(transactional_id), lower(${state.search})) and ${onlyOpen ? IS_OPEN : true}`, state);
  await loadRights({ transactional_id: found.rows.map((row) => row.transactional_id) }, state.signal);
  return found;
}

/** @param {View} view */
function transactionTable(view) {
  const onlyOpen = () => view.query.get("show") === "open";
  /** @type {ReturnType<typeof table>} */
  const list = table(view, {
    search: "Search transactional ids",
    sort: "age_ms",
    descending: true,
    pageSize: 20,
    tools: segmented([["", "All"], ["open", "Open"]], onlyOpen() ? "open" : "", (show) => {
      view.setQuery({ show, page: null });
      list.reload();
    }),
    columns: [
      { key: "transactional_id", label: "Transactional id", sortable: true, format: (id) => h("span.clip", { title: id }, id) },
      { key: "state", label: "State", sortable: true, format: (state) => h("span", { title: state }, badge(...STATES[state])) },
      { key: "age_ms", label: "Open for", hint: "The bar shows how much of its timeout has passed", numeric: true, sortable: true, cell: ageCell },
      { label: "Partitions", wide: true, cell: partitionsCell },
      { key: "producer_id", label: "Producer", wide: true,
        cell: (row) => h("span.nowrap", String(row.producer_id), h("span.muted", ` · epoch ${row.producer_epoch}`)) },
      { key: "updated_at", label: "Last change", sortable: true, wide: true, format: moment },
      { label: "", numeric: true,
        cell: (row) => row.state === "Ongoing" && button("Abort", { kind: "danger", small: true, changes: true, onclick: () => abortDialog(row),
          denied: lacks("alter") && lacks("write", "transactional_id", row.transactional_id) }) },
    ],
    load: (state) => loadTransactions(onlyOpen(), state),
    empty: () => (onlyOpen() ? allClear({ title: "No transaction is open" }) : empty({
      title: "No transactions yet",
      icon: "transactions",
      text: "A producer with a transactional.id appears here when it starts. You see the ids that you may describe.",
    })),
  });
  return list;
}

/** @param {View} view */
function heldTable(view) {
  return table(view, {
    name: "held",
    sort: "waiting",
    descending: true,
    pageSize: 20,
    columns: [
      { key: "place", label: "Topic", sortable: true, cell: ({ topic }) => h("a.clip", { href: href(["topics", topic]) }, topic) },
      { key: "partition", label: "Partition", numeric: true },
      { key: "last_stable_offset", label: "Readers wait at", numeric: true, wide: true },
      { key: "high_watermark", label: "End", numeric: true, wide: true },
      { key: "waiting", label: "Records held back", numeric: true, sortable: true,
        cell: ({ waiting }) => (waiting === null ? badge("unknown", "warn") : format.count(waiting)) },
      { key: "transactional_id", label: "Oldest transaction", wide: true, cell: ({ transactional_id: id, transactions }) =>
        h("span.clip", { title: id }, id, transactions > 1 && h("span.muted", ` and ${format.count(transactions - 1)} more`)) },
    ],
    load: (state) => pagedQuery(HELD, state),
    empty: () => allClear({ title: "No partition is held back" }),
  });
}

/** @param {View} view */
export default function (view) {
  const held = card({ title: "Partitions that are held back", hint: "Consumers with read_committed stop at the oldest open transaction.", flush: true },
    heldTable(view));
  held.hidden = true;
  const summary = live(view, (signal) => query(SUMMARY, { signal }), ([row]) => {
    held.hidden = row.ids === 0;
    return row.ids > 0 && tiles(
      tile({ label: "Open", value: format.count(row.open), hint: `of ${format.plural(row.ids, "transactional id")}` }),
      tile({ label: "Oldest", value: format.duration(row.oldest_ms), hint: "open transaction", tone: row.oldest_ms > LONG_MS ? "warn" : "" }),
      tile(row.unknown > 0 || isStale() ? { label: "Held back", value: "Unknown", hint: `no ${isStale() ? "controller" : "leader"} answers`, tone: "warn" }
        : { label: "Held back", value: format.count(row.waiting), hint: `${row.waiting === 1 ? "record" : "records"} in ${format.plural(row.held, "partition")}` }));
  });
  return page({ title: "Transactions" }, summary, card({ flush: true }, transactionTable(view)), held);
}
