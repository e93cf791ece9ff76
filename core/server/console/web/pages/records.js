// The records of a topic, as a consumer gets them.
import {
  badge, button, card, code, command, dialog, download, empty, facts, failure, format, h, href, input, lacks, loading, loadStyle, notice,
  patch, select, sentence, stringifyJson, timeInput, toast, toolbar,
} from "../ui.js";
import { Feed } from "./record-feed.js";
import { fieldOf, preview } from "./record-fields.js";
import { produceRecord } from "./record-produce.js";
import { recordTime, showRecord, sourceOf, topicCommand, wholeRecord } from "./record-view.js";
import { isInternal, topicPage } from "./topic-frame.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").View} View */

const DOWNLOAD_CHARS_MAX = 64 << 20;
const PAGE_RECORDS = 50;
const CONDITIONS = [
  ["ada", "The key or the value contains this text; case matters"],
  ['"a=b"', "The same for a text that looks like a condition"],
  ["value.country=DE,FR", "A field of a JSON value equals one of these"],
  ["value.country!=DE", "Exists, and has another value"],
  ["value.total>100", "Above; also >=, < and <="],
  ["key.id=7", "A field of a JSON, Avro or Protobuf key"],
  ["key^=eu-", "Begins with"],
  ["value*=error", "Contains"],
  ["header.trace", "Exists; !header.trace does not"],
  ["key=a and value.paid=true", "Both hold"],
];

/**
 * The request that the URL names. A link to a record lists the records from there on.
 * @param {View} view
 */
function requestOf({ params, query }) {
  const partition = query.get("partition") ?? "";
  return {
    topic: params.topic,
    partition: /^\d+$/.test(partition) ? Number(partition) : null,
    where: ((query.get("where") ?? "").match(/(?:"(?:[^"\\]|\\.)*"|(?! and ).)+| and /g) ?? [])
      .filter((part) => part !== " and ").map((part) => part.trim()).filter(Boolean),
    from: query.get("from") ?? query.get("offset"),
  };
}

/** @param {string | null} from */
const startOf = (from) => (from === null ? "latest" : from === "first" ? from : /^\d+$/.test(from) ? "offset" : "time");

/**
 * The controls that choose the records.
 * @param {View} view @param {() => void} restart @param {import("../ui.js").Child} actions
 */
function controlsOf(view, restart, actions) {
  const { from, partition: chosen } = requestOf(view);
  const apply = () => {
    const ms = new Date(time.value).getTime();
    /** @type {Record<string, string | null>} */
    const places = { first: "first", offset: offset.value || "0", time: Number.isNaN(ms) ? "10m" : new Date(ms).toISOString() };
    showStart();
    view.setQuery({ from: places[start.value] ?? null, partition: partition.value, where: where.value.trim(), offset: null });
    restart();
  };
  const showStart = () => {
    offset.hidden = start.value !== "offset";
    time.hidden = start.value !== "time";
  };
  const start = select([["latest", "Latest"], ["first", "From the oldest"], ["offset", "From offset"], ["time", "From time"]],
    { "aria-label": "Start", value: startOf(from), onchange: apply });
  const offset = input({ "aria-label": "Offset", inputmode: "numeric", pattern: "\\d*", size: 10, placeholder: "0",
    value: start.value === "offset" ? from : "" });
  const startMs = (start.value === "time" && Date.parse(from ?? "")) || Date.now() - 600_000;
  const time = timeInput(startMs, { "aria-label": "Local time" });
  const partition = select([], { "aria-label": "Partition", onchange: apply });
  const where = input({ "aria-label": "Filter", class: "mono", value: view.query.get("where") ?? "",
    placeholder: "A word, or value.country=DE", "aria-describedby": "records-mistake" });
  const mistake = h("div.hint.toned.bad.records-mistake", { id: "records-mistake", "aria-live": "polite" });
  /** @param {string} [text] */
  const showMistake = (text) => {
    where.setAttribute("aria-invalid", String(Boolean(text)));
    patch(mistake, text && sentence(text));
  };
  /** @param {number} count */
  const setPartitions = (count) => {
    if (partition.options.length > count) return;
    const value = partition.options.length > 0 ? partition.value : String(chosen ?? "");
    const indexes = new Set([...Array(count).keys(), ...(chosen === null ? [] : [chosen])]);
    patch(partition, h("option", { value: "" }, "All partitions"), [...indexes].map((index) => h("option", { value: index }, `Partition ${index}`)));
    partition.value = value;
  };
  const showHelp = () => dialog({ title: "Filters", body: facts(CONDITIONS.map(([text, meaning]) => [code(text), meaning])) });
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    apply();
  };
  setPartitions(0);
  showStart();
  const node = h("form.toolbar.records-controls", { onsubmit }, start, offset, time, partition, h("div.field.records-filter", where, mistake),
    button("Apply", { type: "submit" }), button("", { icon: "info", label: "About filters", kind: "quiet", onclick: showHelp }), actions);
  return { node, setPartitions, showMistake, showLatest: () => ((start.value = "latest"), apply()) };
}

/** @type {WeakMap<Row, HTMLElement>} A record never changes, so its row is built once. */
const rows = new WeakMap();
let gaps = 0;

/** @param {Row} record */
function recordRow(record) {
  const { topic, partition, offset } = record;
  const onclick = (/** @type {MouseEvent} */ event) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey || String(getSelection()) !== "") return;
    event.preventDefault();
    showRecord(record);
  };
  return h("tr.record", { "data-key": `${partition}:${offset}`, onclick },
    h("td.muted.wide-only", recordTime(record.timestamp)),
    h("td.numeric.wide-only", partition),
    h("td.numeric", h("span.muted.narrow-only", `${partition}:`), h("a", { href: href(["topics", topic, "records"], { partition, offset }) }, offset)),
    h("td.mono", preview(record, "key")),
    h("td.mono", preview(record, "value")),
    h("td.numeric.muted.wide-only", format.bytes(fieldOf(record, "value")?.size)));
}

/** @param {Row} item @param {boolean} isFiltered */
function rowOf(item, isFiltered) {
  const row = rows.get(item) ?? (item.left_out === undefined ? recordRow(item)
    : h("tr.records-gap", { "data-key": `gap ${++gaps}` }, h("td", { colspan: 6 },
      `${format.plural(item.left_out, "record")} ${isFiltered ? "not searched" : "left out"}: a tail shows at most 200 a second`)));
  rows.set(item, row);
  return row;
}

/** @param {Feed} feed @param {string | null} target the topic to which producers write */
function emptyOf(feed, target) {
  const { where } = feed.request;
  if (feed.unavailable.length > 0 || feed.hasReturned) return empty({ title: "No records so far", text: "Not all partitions were read." });
  if (where.length > 0) {
    const text = [`${format.plural(feed.searched, "record")} searched. `, feed.cause && sentence(feed.cause)];
    return empty({ title: "No record matches", icon: "filter", text });
  }
  if (feed.heldPlaces.length > 0) return empty({ title: "No records so far", text: "Records may appear when the transaction ends." });
  if (feed.from !== null) return empty({ title: "No records from here on", text: "Choose an earlier start, or follow the topic." });
  return empty({ title: "No records yet", text: "New records appear here as they arrive." },
    target && command(topicCommand("produce", target, [], "hello")));
}

/** @param {Feed} feed @param {string | null} target @param {() => void} restart */
function listOf(feed, target, restart) {
  if (feed.mistake) return empty({ title: "Correct the filter to see records", icon: "filter" });
  if (feed.items.length === 0) return feed.error ? failure(feed.error, restart) : feed.isLoading ? loading() : emptyOf(feed, target);
  const head = h("tr", h("th.wide-only.records-time", "Time"), h("th.numeric.wide-only.records-number", "Partition"),
    h("th.numeric.records-offset", h("span.narrow-only", "Partition:"), "Offset"), h("th.records-key", "Key"), h("th", "Value"), h("th.numeric.wide-only.records-number", "Size"));
  return { head, body: feed.listed.map((item) => rowOf(item, feed.request.where.length > 0)) };
}

/** @param {Feed} feed */
function statusOf(feed) {
  const count = feed.items.filter((item) => "offset" in item).length;
  const order = feed.request.partition === null ? ["newest", "oldest"] : ["highest offset", "lowest offset"];
  const isLive = feed.isFollowing && !feed.error && !document.hidden;
  return [
    feed.from === null && h("span", { role: "status" }, badge(isLive ? "Following" : "Paused", isLive ? "ok" : "")),
    h("span.hint.grow", `${format.plural(count, "record")}, the ${order[feed.from === null ? 0 : 1]} first`,
      feed.request.where.length > 0 && ` · ${format.count(feed.searched)} searched`),
    feed.waiting.length > 0 && button("Show new records", { icon: "up", small: true, onclick: () => feed.showWaiting() }),
  ];
}

/** @param {Feed} feed */
const noticesOf = ({ error, items, unavailable, hasReturned, heldPlaces }) => [
  error && !error.isLost && items.length > 0 && notice({ tone: "bad" }, sentence(error.message)),
  unavailable.length > 0 && notice({ tone: "warn", title: "Some records are missing" },
    `No leader answers for ${unavailable.length === 1 ? "partition" : "partitions"} ${unavailable.slice(0, 20).join(", ")}.`),
  heldPlaces.length > 0 && notice({ tone: "warn", title: "An open transaction hides newer records" },
    `Reading stops in ${heldPlaces.slice(0, 20).join(", ")}${heldPlaces.length > 20 ? " and more" : ""}. `,
    code("tidemark consume --uncommitted"), " also prints the rest. See ", h("a", { href: href(["transactions"]) }, "open transactions"), "."),
  hasReturned && notice({ tone: "warn", title: "A leader has returned" }, "The button below the list loads the records of its partitions."),
];

/**
 * The options with which `consume` covers all listed records.
 * @param {Feed} feed
 */
function rangeOf({ request, from, items, position }) {
  if (request.where.length > 0) return ["--from", from ?? "first", "--to", "end"];
  const depths = items.filter((item) => "offset" in item).map((item) => Number(position?.[item.partition] ?? 0) - Number(item.offset));
  return ["--from", from ?? -Math.max(PAGE_RECORDS, ...depths)];
}

/** @param {Feed} feed */
function footOf(feed) {
  const { topic, partition, where } = feed.request;
  const more = `${where.length > 0 ? "Search" : "Load"} ${feed.from === null ? "older" : "newer"} records`;
  const onclick = () => {
    feed.follow(false);
    feed.load();
  };
  return [
    h("div", feed.hasMore && button(more, { icon: "down", "aria-busy": feed.isLoading, onclick })),
    command(topicCommand("consume", topic, [partition !== null && ["--partition", partition], rangeOf(feed),
      where.map((condition) => ["--where", condition]), "--json"])),
  ];
}

/**
 * Saves the listed records uncut, as `consume --json` prints them.
 * @param {Feed} feed
 */
async function save(feed) {
  const records = feed.items.filter((item) => "offset" in item);
  let text = "";
  try {
    for (const record of feed.from === null ? records.reverse() : records) {
      text += `${stringifyJson(await wholeRecord(record, feed.signal))}\n`;
      if (text.length > DOWNLOAD_CHARS_MAX) throw new Error("the records exceed 64 MiB: use `tidemark consume --json`");
    }
    download(`${feed.request.topic}.jsonl`, text);
  } catch (error) {
    if (!feed.signal.aborted) toast(sentence(error.message), "bad");
  }
}

/** @param {View} view */
export default async function (view) {
  await loadStyle("pages/records.css");
  const [actions, status, notices, state, foot] =
    ["toolbar", "toolbar.records-status", "stack.records-notices", "records-state", "records-foot"].map((name) => h(`div.${name}`));
  const [head, body] = [h("thead"), h("tbody")];
  const table = h("table.table.records", head, body);
  const { topic } = view.params;
  /** @type {string | null} The topic to which producers write: for a view, its source. Null while it is unknown. */
  let target = null;
  let stop = new AbortController();
  /** @type {Feed} */
  let feed;
  const isReading = () => body.getBoundingClientRect().top < 0 || body.querySelector(":focus-visible") !== null ||
    (String(getSelection()) !== "" && body.contains(getSelection()?.anchorNode ?? null));
  const follow = () => (feed.from !== null || feed.isFull || !feed.position ? controls.showLatest() : feed.follow(!feed.isFollowing));
  const draw = () => {
    const list = listOf(feed, target, restart);
    const partitions = feed.position?.length ?? 0;
    controls.setPartitions(partitions);
    controls.showMistake(feed.mistake);
    table.hidden = list instanceof Node;
    patch(state, list instanceof Node && list);
    patch(head, !(list instanceof Node) && list.head);
    patch(body, !(list instanceof Node) && list.body);
    patch(status, statusOf(feed));
    patch(notices, noticesOf(feed));
    patch(foot, !feed.mistake && footOf(feed));
    patch(actions,
      button(feed.isFollowing ? "Pause" : "Follow", { icon: feed.isFollowing ? "pause" : "play", onclick: follow }),
      button("", { icon: "download", label: "Download these records", disabled: feed.items.length === 0, onclick: () => save(feed) }),
      target === topic && button("Produce", { icon: "send", kind: "primary", changes: true, denied: lacks("write", "topic", topic),
        onclick: () => produceRecord(topic, partitions, () => feed.isFollowing || controls.showLatest()) }));
  };
  const restart = () => {
    stop.abort();
    stop = new AbortController();
    feed = new Feed(requestOf(view), stop.signal, { onChange: draw, isReading });
    feed.load();
  };
  const controls = controlsOf(view, restart, actions);
  const { partition, from } = requestOf(view);
  view.signal.addEventListener("abort", () => stop.abort());
  if (view.signal.aborted) return toolbar();
  restart();
  // After a failure the page offers Produce; the broker refuses it for a view.
  if (!isInternal(topic)) sourceOf(topic, view.signal).catch(() => null).then((source) => ((target = source ?? topic), draw()));
  if (partition !== null && view.query.has("offset")) showRecord({ topic, partition, offset: from });
  return topicPage(view, "records", card({ flush: true }, controls.node, status, notices, table, state, foot));
}
