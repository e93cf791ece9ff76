// The graph of all pipelines, views and queues, and the page of one pipeline.
import {
  badge, button, card, codeBlock, columns, empty, facts, format, h, href, icon, input, link, live, loadStyle, notice, page, pager,
  patch, queries, sql, tile, tiles,
} from "../ui.js";
import { graph } from "./pipeline-graph.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").View} View */
/** @typedef {import("./pipeline-graph.js").Edge} Edge */
/** @typedef {Row & {edges: Edge[]}} Step A pipeline; or a view or queue, which has no `state`. */

/** @type {Record<string, import("../ui/layout.js").Tone>} */
const TONES = { running: "ok", starting: "info", waiting: "warn", failing: "bad" };
const RATE_WINDOW_MS = 30_000;
const STEPS_A_PAGE = 25;
const ERRORS_SHOWN = 5;
const EXAMPLE = `pipelines = {
  unique = { from = "orders", to = "orders.unique",
             processor = "dedup" },
}`;

/** Below feature level 8, `topics` lacks view_of, and the inner query finds the outer one. */
const VIEWS = sql`select name, (select view_of from topics where name = t.name) as origin from topics t, (select null as view_of) where origin not null`;
const QUERIES = [
  sql`select *, now() as at, name || '.state' in (select name from topics) as has_state,
    name in (select topic from plugin_attachments where on_error = 'dead_letter')
      or exists (select 1 from partitions where topic = name || '.dlq' and high_watermark > 0) as has_letters from pipelines order by name`,
  sql`${VIEWS} order by name`,
  sql`select metric || ' ' || topic as key, max(value) as value from history_latest where metric in ('records_in_per_second', 'lag') group by 1
    union all select metric || ' ' || topic || ' ' || group_id, value from history_latest where group_id glob 'tidemark.pipeline.*'`,
  sql`select group_id, topic, sum(backlog) as backlog, max(workers) as workers, min(problem) as problem, (select value from history_latest h
    where (h.group_id, h.topic, metric) = (q.group_id, q.topic, 'consumed_per_second')) as rate from queues q group by 1, 2 order by 1, 2`,
];

/** @param {number | null} rate @param {number | null} [lag] */
const labelOf = (rate, lag) => [h("span", format.rate(rate)), lag !== undefined && h("span", `lag ${format.compact(lag)}`)];

/**
 * Returns a function that gives the rate of one of the pipeline's counters. The counters restart on another broker.
 * @param {Row} now @param {Row[]} samples its earlier rows; updated
 */
function ratesOf(now, samples) {
  const last = samples[samples.length - 1];
  if (last && (last.broker !== now.broker || last.records > now.records || last.targets !== now.targets)) samples.length = 0;
  while (samples.length > 1 && samples[0].at < now.at - RATE_WINDOW_MS) samples.shift();
  samples.push(now);
  return (/** @type {(row: Row) => number} */ count) => {
    if (now.state !== "running") return now.state === "waiting" ? null : 0;
    return now.at > samples[0].at ? 1000 * Math.max(count(now) - count(samples[0]), 0) / (now.at - samples[0].at) : null;
  };
}

/** @param {string} name @param {Row[]} rows one for each of its topics @param {(name: string) => Edge["from"]} topic */
function queueOf(name, rows, topic) {
  const workers = Math.max(...rows.map((row) => row.workers ?? 1));
  const problem = rows.find((row) => row.problem)?.problem;
  const isStuck = problem || (workers === 0 && rows.some(({ backlog }) => backlog > 0));
  const box = { key: `queue ${name}`, name, kind: `queue ${isStuck ? "warn" : ""}`, href: href(["queues"], { search: name }),
    title: problem && `${name}: ${problem}`, note: `queue · ${workers === 0 ? "no worker" : format.plural(workers, "worker")}` };
  return { name, edges: rows.map((row) => ({ from: topic(row.topic), to: box, kind: "source", label: labelOf(row.rate, row.backlog) })) };
}

/** @param {AbortSignal} signal @param {Map<string, Row[]>} samples of each pipeline @returns {Promise<Step[]>} */
async function loadSteps(signal, samples) {
  const [pipelines, views, history, queues] = await queries(QUERIES, { signal });
  const lookups = new Set(pipelines.flatMap((row) => JSON.parse(row.lookups)));
  const viewNames = new Set(views.map(({ name }) => name));
  const points = new Map(history.map(({ key, value }) => [key, value]));
  /** @param {string} name */
  const latest = (name, metric = "records_in_per_second") => (points.has(`${metric} ${name}`) ? points.get(`${metric} ${name}`) : 0);
  /** @param {string} name */
  const topic = (name) => {
    const kind = viewNames.has(name) ? "view" : lookups.has(name) ? "lookup" : "topic";
    return { key: name, name, kind, href: href(["topics", name]), note: name.endsWith(".dlq") ? "dead letters" : kind };
  };
  /** @param {Row} row */
  const pipeline = (row) => {
    const { name, state, error } = row;
    const sources = /** @type {string[]} */ (JSON.parse(row.sources));
    if (!samples.has(name)) samples.set(name, []);
    const rateOf = ratesOf({ ...row, to: JSON.parse(row.emitted_to) }, samples.get(name) ?? []);
    const rate = rateOf(({ records }) => records);
    // The pipeline's own numbers are sums over its sources.
    /** @param {string} source @param {string} metric */
    const ofReader = (source, metric) => points.get(`${metric} ${source} tidemark.pipeline.${name}`) ?? null;
    const box = { key: `pipeline ${name}`, name, kind: `pipeline ${TONES[state] ?? ""}`, href: href(["pipelines", name]),
      title: error && `${name}: ${error}`, note: [h("span.toned", state), ` · ${row.processor ?? "copy"}`] };
    return { ...row, rate, edges: [
      ...sources.map((source) => ({ from: topic(source), to: box, kind: "source",
        label: sources.length === 1 ? labelOf(rate, row.lag) : labelOf(ofReader(source, "consumed_per_second"), ofReader(source, "lag")) })),
      ...JSON.parse(row.lookups).map((/** @type {string} */ lookup) =>
        ({ from: topic(lookup), to: box, kind: "lookup", label: labelOf(latest(lookup)) })),
      ...JSON.parse(row.targets).map((/** @type {string} */ target) =>
        ({ from: box, to: topic(target), kind: "target", label: labelOf(rateOf(({ to }) => to[target])) })),
      ...(row.has_letters ? [{ from: box, to: topic(`${name}.dlq`), kind: "letters", label: labelOf(rateOf((one) => one.dead_letters)) }] : []),
    ] };
  };
  return [...pipelines.map(pipeline), ...views.map(({ name, origin }) =>
    ({ name, edges: [{ from: topic(origin), to: topic(name), kind: "view", label: labelOf(latest(origin), latest(name, "lag")) }] })),
  ...[...new Set(queues.map((row) => row.group_id))].map((name) => queueOf(name, queues.filter((row) => row.group_id === name), topic))];
}

/**
 * Groups the steps that are connected, in the order of each group's first step.
 * @param {Step[]} steps
 */
function groupsOf(steps) {
  /** @param {Step} step */
  const keysOf = ({ edges }) => edges.flatMap(({ from, to }) => [from.key, to.key]);
  /** @type {Map<string, Set<Step>>} */
  const users = new Map();
  for (const step of steps) for (const key of keysOf(step)) users.set(key, (users.get(key) ?? new Set()).add(step));
  const left = new Set(steps);
  return steps.flatMap((first) => {
    const group = left.delete(first) ? [first] : [];
    for (const step of group) {
      for (const key of keysOf(step)) {
        group.push(...[...users.get(key) ?? []].filter((other) => left.delete(other)));
        users.delete(key);
      }
    }
    return group.length > 0 ? [group] : [];
  });
}

/** @param {Step[]} steps */
const graphOf = (steps) => graph(steps.flatMap(({ edges }) => edges));

/**
 * An error can quote records, so backticks in it must not look like a command.
 * @param {Row} pipeline
 */
const errorOf = ({ name, error, state }) =>
  notice({ tone: state === "waiting" ? "warn" : "bad", title: [link(name, href(["pipelines", name])), state === "waiting" ? " is waiting" : " is failing"] }, error);

/** @param {Step[]} pipelines */
function summaryOf(pipelines) {
  /** @param {string} column */
  const sum = (column) => (pipelines.some((row) => row[column] == null) ? null : pipelines.reduce((total, row) => total + row[column], 0));
  const failing = pipelines.filter(({ state }) => state === "failing");
  return [
    tiles(
      tile({ label: "Pipelines", value: pipelines.length, hint: `${pipelines.filter(({ state }) => state === "running").length} running` }),
      tile({ label: "Failing", value: failing.length, tone: failing.length > 0 ? "bad" : null,
        hint: failing.length > ERRORS_SHOWN && link("Show all", href(["pipelines"], { search: "failing" })) }),
      tile({ label: "Read", value: format.rate(sum("rate")), hint: "records from the sources" }),
      tile({ label: "Lag", value: format.count(sum("lag")), hint: "unread records" })),
    h("div.stack", failing.slice(0, ERRORS_SHOWN).map(errorOf)),
  ];
}

const noPipelines = () => card({}, empty({
  title: "No pipelines yet",
  icon: "pipelines",
  text: ["A pipeline reads a topic, runs Lua on each record, and writes to other topics exactly once. Declare it and its topics in config.lua, and run ",
    h("code", "tidemark apply"), "."],
}, codeBlock(EXAMPLE), button("Read the guide", { kind: "primary", href: href(["help"], { page: "core/docs/pipelines.md" }) })));

/** @param {View} view @param {(signal: AbortSignal) => Promise<Step[]>} load */
function listPage(view, load) {
  /** @type {Step[]} */
  let steps = [];
  const drawing = h("div");
  /** @param {import("../routes.js").Query} [changes] */
  const draw = (changes) => {
    if (changes) view.setQuery(changes);
    const wanted = search.value.trim().toLowerCase();
    const found = groupsOf(steps.filter(({ state, processor, edges }) =>
      [state, processor, ...edges.flatMap(({ from, to }) => [from.name, to.name])].join(" ").toLowerCase().includes(wanted))).flat();
    const asked = (parseInt(view.query.get("page") ?? "") - 1) * STEPS_A_PAGE;
    const offset = found[asked] ? asked : 0;
    patch(drawing, found.length > 0 ? graphOf(found.slice(offset, offset + STEPS_A_PAGE)) : empty({ title: "Nothing matches your search", icon: "search" }),
      pager({ offset, limit: STEPS_A_PAGE }, found.length, (number) => draw({ page: number })));
  };
  const label = "Search pipelines, topics and states";
  const search = input({ type: "search", placeholder: label, "aria-label": label, value: view.query.get("search"),
    oninput: () => draw({ search: search.value, page: null }) });
  const body = h("div", { "data-own": true }, card({ flush: true }, h("div.toolbar.table-tools", h("div.search", icon("search"), search)), drawing));
  return page({ title: "Pipelines", subtitle: "How records flow between topics, in records a second." }, live(view, load, (loaded) => {
    const pipelines = loaded.filter(({ state }) => state);
    steps = loaded;
    draw();
    return pipelines.length > 0 ? [summaryOf(pipelines), body] : [steps.length > 0 && body, noPipelines()];
  }));
}

/** @param {Step} row @param {Step[]} steps */
function detailsOf(row, steps) {
  const { name, state, processor, broker, source } = row;
  const group = `tidemark.pipeline.${name}`;
  /** @param {Step} first @param {Step} second */
  const feeds = (first, second) => first.edges.some(({ to }) => second.edges.some(({ from }) => from.key === to.key));
  const neighbours = steps.filter((step) => step !== row && (feeds(step, row) || feeds(row, step)));
  return [
    h("div", row.error && errorOf(row), state === "waiting" && !row.error && notice({ tone: "warn", title: "No broker reports a worker" },
      "The worker's broker does not answer, or no broker leads partition 0 of ", link(source, href(["topics", source], { tab: "partitions" })), ".")),
    card({ flush: true }, graphOf([row, ...neighbours].slice(0, STEPS_A_PAGE))),
    columns(
      card({ title: "Worker" }, facts([
        ["Status", [badge(state, TONES[state]), " ", row.state_at && h("span.hint", `for ${format.duration(Math.max(row.at - row.state_at, 0))}`)]],
        ["Processor", processor ? link(processor, href(["plugins"], { plugin: processor })) : "none: records are copied"],
        ["Broker", broker == null ? null : link(broker, href(["brokers", broker]))],
        ["Process", row.pid],
        ["Group", link(group, href(["groups", group]))],
        ["Lag", format.count(row.lag)],
        row.has_state > 0 && ["State", link(format.plural(row.state_keys, "key"), href(["topics", `${name}.state`, "records"]))],
        ["Memory", `${format.bytes(row.memory_bytes)} of ${format.bytes(row.memory_limit_bytes)} for state and lookups`],
      ])),
      card({ title: "Counters", hint: "Since its broker took the pipeline over" }, facts([
        ["Read", row.records], ["Emitted", row.emitted], ["Failed calls", row.failed], ["Skipped", row.skipped],
        ["Dead letters", row.dead_letters], ["Late", row.late], ["Deleted unread", row.missed], ["Restarts", row.restarts],
      ].map(([label, count]) => [label, format.count(count)])))),
  ];
}

/** @param {View} view */
export default async function (view) {
  await loadStyle("pages/pipelines.css");
  const samples = new Map();
  /** @param {AbortSignal} signal */
  const load = (signal) => loadSteps(signal, samples);
  const name = view.params.pipeline;
  return !name ? listPage(view, load) : page({ title: name, crumbs: [["Pipelines", "#/pipelines"]] }, live(view, load, (steps) => {
    const row = steps.find((step) => step.state && step.name === name);
    return row ? detailsOf(row, steps) : card({}, empty({ title: "No such pipeline", icon: "search" }));
  }));
}
