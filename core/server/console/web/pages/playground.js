// The playground: Lua runs on the latest records of a topic while the user types. It changes nothing.
import {
  ApiError, button, call, card, code, codeBlock, command, copy, dialog, download, empty, facts, failure, field, h, href, input, link,
  loading, notice, page, patch, queries, query, select, sql, stack, toolbar,
} from "../ui.js";
import { draftOf, latestRun, luaBench } from "./lua-bench.js";
import { configLines, optionWords, withoutSecrets } from "./lua-config.js";
import { EXAMPLES } from "./playground-examples.js";
import { resultsCard } from "./playground-results.js";
import { sourceOf } from "./record-view.js";

/** @typedef {import("../ui.js").View} View */
/** @typedef {import("./lua-bench.js").Plugin} Plugin */
/** @typedef {import("./playground-results.js").Run} Run */

/** The key of the draft's source, while it comes from a link and the user has not chosen Run. */
const LINKED_DRAFT = "linked:playground";
const COUNTS = ["20", "50", "200", "1000"];
const DEFAULT_COUNT = "50";
const SUGGESTIONS_MAX = 30;
/** The parameters with which a link fills the editor. */
const NO_LINKED_PLUGIN = { plugin: null, generation: null, source: null, name: null, options: null };

/**
 * A stored plugin, with the options that it has on the topic.
 * @param {View} view @param {string} name @returns {Promise<Plugin>}
 */
async function storedPlugin({ query: given, signal }, name) {
  const generation = Number(given.get("generation")) || sql`(select max(generation) from plugins where name = ${name})`;
  const [[main, ...libraries], [use]] = await queries([
    sql`select name, text from plugin_files where plugin = ${name} and generation = ${generation} order by place`,
    sql`select options from plugin_attachments where plugin = ${name}
      order by topic = ${given.get("topic") ?? ""} desc, generation = ${generation} desc limit 1`,
  ], { signal });
  if (!main) throw new ApiError(`the cluster does not have this generation of the plugin "${name}"`);
  const folder = main.name.slice(0, main.name.lastIndexOf("/") + 1);
  const files = libraries.map((file) => ({ name: file.name.slice(folder.length), text: file.text }));
  return { name, source: main.text, options: withoutSecrets(use?.options ?? ""), files: files.length > 0 ? files : undefined };
}

/** @param {View} view @returns {Promise<Plugin>} */
async function firstPlugin(view) {
  const [stored, source, name, options] = ["plugin", "source", "name", "options"].map((key) => view.query.get(key));
  if (stored) return storedPlugin(view, stored);
  return source ? { source, name: name ?? "playground", options: options ?? "" } : draftOf("playground") ?? EXAMPLES[0];
}

/**
 * A field for the topic, which suggests names. Without a topic in the URL it takes the one with the newest record.
 * @param {View} view @param {() => void} onchange
 */
function topicField(view, onchange) {
  const names = h("datalist", { id: "playground-topics" });
  const suggest = latestRun(view.signal, (signal) => query(sql`select name from topics
    where name not glob '__*' and instr(name, ${box.value}) order by name limit ${SUGGESTIONS_MAX}`, { signal })
    .then((rows) => patch(names, rows.map(({ name }) => h("option", { value: name }))), () => patch(names)));
  const box = input({ value: view.query.get("topic") ?? "", list: names.id, placeholder: "Choose a topic", onfocus: suggest.now, oninput: suggest.soon, onchange });
  const ready = box.value ? null : query(sql`select topic from partitions
    where topic not glob '__*' and topic not glob '*.dlq' order by newest_at desc limit 1`, { signal: view.signal })
    .then(([row]) => (box.value ||= row?.topic ?? ""), () => {});
  return { node: [field("Topic", box), names], box, ready };
}

/**
 * The topics that a processor has emitted to, and those that its source looks up.
 * @param {Plugin} plugin @param {Run} run
 */
function pipelineOf({ name, source }, { topic, rows }) {
  const to = new Set(rows.flatMap((row) => row.emits ?? []).flatMap((emit) => emit.topic ?? []));
  const lookup = new Set([...source.matchAll(/tm\.lookup\(\s*["']([\w.-]+)["']/g)].map((match) => match[1]));
  return { to: to.size > 0 ? [...to] : [`${topic}.${name}`], lookup: [...lookup] };
}

/**
 * Where a plugin belongs. A view takes only on_fetch, and only a view can leave records out for consumers.
 * @param {Plugin} plugin @param {Run} run @param {string | null} source if the run has read a view
 */
function placeOf({ name }, { topic, loaded, rows }, source) {
  const fitsView = loaded.hooks.includes("on_fetch") && !loaded.hooks.includes("encode") && !loaded.hooks.includes("on_produce");
  if (source) return { topic: source, view: fitsView || loaded.views_only ? topic : null };
  const needsView = loaded.views_only || (fitsView && rows.some((row) => row.verdict === "drop"));
  return { topic, view: needsView ? `${topic}.${name}` : null };
}

/** @param {Plugin} plugin @param {Run} run @param {AbortSignal} signal */
async function showHowToAttach(plugin, run, signal) {
  const { loaded, rows } = run;
  const pipeline = loaded.kind === "processor" ? pipelineOf(plugin, run) : undefined;
  const place = pipeline ? { topic: run.topic, view: null } : placeOf(plugin, run, await sourceOf(run.topic, signal).catch(() => null));
  if (signal.aborted) return;
  /** @type {[string, any][]} */
  const settings = [];
  if (rows.some((row) => row.verdict === "dead_letter") || plugin.source.includes("tm.dead_letter")) settings.push(["on_error", "dead_letter"]);
  if (rows.some((row) => row.changed?.includes("key"))) settings.push(["allow_key_change", true]);
  const isRouter = loaded.kind === "router";
  const lines = configLines(plugin, { ...place, kind: loaded.kind, pipeline, settings: isRouter ? [] : settings });
  const file = `${plugin.name}.lua`;
  dialog({
    title: "Use this plugin",
    body: [
      h("p.muted", "The console never attaches a plugin. Plugins belong in your config, where you can review and roll back each change."),
      field(["1. Save it as ", code(`plugins/${file}`), ", beside config.lua"],
        toolbar(button(`Download ${file}`, { icon: "download", onclick: () => download(file, plugin.source) }),
          button("Copy the source", { icon: "copy", onclick: () => copy(plugin.source) })),
        plugin.files && `It also needs ${plugin.files.map(({ name }) => `plugins/${name}`).join(", ")}.`),
      field("2. Add these lines to config.lua", codeBlock(lines), pipeline ? "List every topic that the plugin emits to, and declare those that are new."
        : isRouter ? 'Replace "workers" with your share group, and keep the entries that groups already has.'
        : `Keep the settings and serializers that the ${place.view ? "view" : "topic"} already has.`),
      field("3. See the plan, and apply it", command(["tidemark", "apply"])),
    ],
  });
}

const reference = () => card({ title: "What a plugin can do", actions: link("All functions", href(["help"], { page: "plugins/LIBRARY.md" })) }, facts([
  [code("on_produce(record, ctx)"), ["Runs before a record is stored. Return nothing to keep it, or a string to replace its value."]],
  [code("on_fetch(record, ctx)"), "Does the same for each consumer, and changes nothing on disk."],
  [code("partition(key, all, available, record, ctx)"), "Returns one of all partitions, or nil to keep the producer's choice."],
  [code("on_record(record, ctx)"), ["Runs in a pipeline, and writes to other topics with ", code("tm.emit { value = ... }"), " or ", code("tm.forward(topic)"), "."]],
  [code("route(record, ctx)"), ["Runs in a queue. Return ", code("{ key = ..., at = ..., to = ... }"), " for the order, the time and the member."]],
  [code("record"), ["Has ", code("key"), ", ", code("value"), ", ", code("headers"), " and ", code('record:json("a.b")'), "."]],
  [code("tm.reject(why)"), ["Return it to refuse a record. There are also ", code("tm.dead_letter"), ", ", code("tm.drop"), " and ", code("tm.mark"), "."]],
  [code("print(...)"), "Its lines appear below the record."],
]));

/** @param {View} view */
export default async function (view) {
  const results = resultsCard(view);
  const line = h("div.field");
  const isLinked = view.query.has("source") || (!view.query.get("plugin") && sessionStorage.getItem(LINKED_DRAFT) !== null);
  const warning = h("div", isLinked &&
    notice({ tone: "warn", title: "This code came from a link" }, "Read it first. Nothing runs until you choose Run."));
  /** @type {Run | null} */
  let lastRun = null;

  const runs = latestRun(view.signal, async (signal) => {
    await topics.ready;
    if (signal.aborted) return;
    const topic = topics.box.value.trim();
    view.setQuery({ topic, last: count.value === DEFAULT_COUNT ? null : count.value });
    attach.disabled = true;
    if (!topic) return results.showState(empty({ title: "Choose a topic", text: "The plugin runs on its latest records.", icon: "topics" }));
    results.setBusy(true);
    if (!lastRun) results.showState(loading());
    try {
      const answer = await bench.run((plugin, onRow) => call("plugin.try", { ...plugin, topic, last: Number(count.value) }, { signal, onRow }), (row) => row.error);
      const plugin = bench.plugin();
      if (answer) results.show((lastRun = { topic, ...answer }));
      else results.showStale();
      attach.disabled = !answer;
      patch(line, h("div.hint", "The same on the command line"),
        command(["tidemark", "plugin", "replay", `plugins/${plugin.name}.lua`, "--topic", topic, "--last", count.value, optionWords(plugin)]));
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof ApiError)) reportError(error);
      results.showState(failure(error));
    }
    results.setBusy(false);
  });
  const run = () => {
    if (sessionStorage.getItem(LINKED_DRAFT) === bench.plugin().source) sessionStorage.removeItem(LINKED_DRAFT);
    patch(warning);
    runs.now();
  };
  const runUnlessLinked = () => {
    attach.disabled = true;
    if (warning.hasChildNodes()) return;
    results.setBusy(true);
    runs.soon();
  };
  const onChange = () => {
    if (warning.hasChildNodes()) {
      sessionStorage.setItem(LINKED_DRAFT, bench.plugin().source);
    } else {
      sessionStorage.removeItem(LINKED_DRAFT);
      view.setQuery(NO_LINKED_PLUGIN);
    }
    runUnlessLinked();
  };
  const chooseExample = () => {
    patch(warning);
    bench.setPlugin(EXAMPLES[Number(examples.value)]);
    examples.value = "";
  };
  const share = () => {
    const { name, source, options } = bench.plugin();
    copy(location.href.split("#")[0] + href(["playground"], { topic: topics.box.value, name, options, source }));
  };

  const topics = topicField(view, runUnlessLinked);
  const count = select(COUNTS.map((value) => [value, `Latest ${value}`]),
    { value: COUNTS.find((value) => value === view.query.get("last")) ?? DEFAULT_COUNT, onchange: runUnlessLinked });
  const examples = select([["", "Choose…"], ...EXAMPLES.map(({ label }, index) => [index, label])], { onchange: chooseExample });
  const attach = button("Use this plugin", { icon: "download", disabled: true, onclick: () => lastRun && showHowToAttach(bench.plugin(), lastRun, view.signal) });
  const bench = await luaBench({
    title: "Plugin", hint: "Runs while you type, or with Ctrl-Enter", draft: "playground", plugin: await firstPlugin(view), height: 300, onChange, onRun: run,
  });
  results.showState(empty({ title: "Try a plugin on real records", icon: "playground",
    text: "Choose Run or start typing. Each record appears here, before and after the plugin." }));
  return page({
    title: "Playground",
    subtitle: "Try Lua on the latest records of a topic. Nothing is changed.",
    actions: [button("Copy a link", { icon: "link", onclick: share }), attach],
  },
  toolbar(topics.node, field("Records", count), field("Start from an example", examples), button("Run", { kind: "primary", icon: "play", onclick: run })),
  warning,
  h("div.lua-split", stack(bench.node, line, h("div.wide-only", reference())), results.node));
}
