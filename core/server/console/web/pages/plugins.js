// The plugins of the cluster: where they run, what they count, their errors and their source.
import {
  ApiError, badge, button, call, card, code, command, editor, empty, format, h, href, link, live, moment, page, pagedQuery, pageRows,
  plainTable, query, select, sql, table, tile, tiles,
} from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").View} View */

/** The states of `plugin.list`, the worst last. */
const STATES = ["works", "not used", "paused", "waiting", "no such topic", "loading", "failing", "left alone", "cannot load"];
/** @type {Record<string, import("../ui/layout.js").Tone>} */
const TONES = { works: "ok", loading: "info", waiting: "warn", "no such topic": "warn", failing: "bad", "left alone": "bad", "cannot load": "bad" };
/** The columns, and the counters of `plugin.stats` that each adds up. */
const SUMS = { records: ["records"], changed: ["changed", "moved"], refused: ["rejected", "dead_letters", "dropped"], failed: ["failed"] };
const ERRORS_A_PAGE = 10;

/** @param {Row} row */
const keyOf = ({ plugin, topic, groups, stage, place }) => JSON.stringify([plugin, topic, groups, stage, place]);

/**
 * Each use of a plugin, with its worst state and the sums of all brokers.
 * @param {AbortSignal | undefined} signal @returns {Promise<Row[]>}
 */
async function loadUses(signal) {
  const [states, stats] = await Promise.all([call("plugin.list", {}, { signal }), call("plugin.stats", {}, { signal })]);
  /** @type {Map<string, Row>} */
  const uses = new Map();
  for (const row of states.filter(({ plugin }) => plugin)) {
    const known = uses.get(keyOf(row));
    if (!known || STATES.indexOf(row.state) > STATES.indexOf(known.state)) uses.set(keyOf(row), { ...row, failed: null });
  }
  for (const row of stats) {
    const use = uses.get(keyOf(row)) ?? {};
    for (const [column, counters] of Object.entries(SUMS)) {
      use[column] = counters.reduce((sum, name) => sum + Number(row[name] ?? 0), use[column] ?? 0);
    }
  }
  return [...uses.values()];
}

/** @param {Row[]} uses */
function usesTiles(uses) {
  /** @param {string} column */
  const sum = (column) => uses.reduce((total, use) => total + (use[column] ?? 0), 0);
  const troubled = uses.filter(({ state }) => TONES[state] === "bad").length;
  return tiles(
    tile({ label: "Attached", value: format.count(uses.filter(({ stage }) => stage).length), tone: troubled > 0 ? "bad" : null,
      hint: troubled > 0 ? `${format.count(troubled)} failing or disabled` : "to topics, groups and pipelines" }),
    tile({ label: "Records", value: format.compact(sum("records")), hint: "since the last start or change" }),
    tile({ label: "Refused", value: format.compact(sum("refused")), hint: "rejected, dropped or set aside" }),
    tile({ label: "Failed", value: format.compact(sum("failed")), hint: "errors and exceeded limits", tone: sum("failed") > 0 ? "warn" : null }));
}

/** @param {Row} use */
function stateOf({ state, mode, problem, until }) {
  return [badge(state === "left alone" ? "disabled" : state, TONES[state]), mode && mode !== "live" && [" ", badge(mode, "info")],
    until && h("div.hint", "tried again ", moment(until)), problem && h("div.hint", problem)];
}

/** @param {Row} use */
function playgroundButton({ plugin, generation, topic, source, stage }) {
  return stage !== "assignor" && button("Try", {
    icon: "play", small: true, label: `Open ${plugin} in the playground`, href: href(["playground"], { plugin, generation, topic: source ?? topic }),
  });
}

/** @type {import("../ui/table.js").Column[]} */
const USE_COLUMNS = [
  { key: "plugin", label: "Plugin", sortable: true,
    cell: ({ plugin, version }) => [link(plugin, href(["plugins"], { plugin })), version && h("span.hint.wide-only", ` ${version}`)] },
  { key: "stage", label: "Kind", sortable: true, wide: true, format: (stage) => stage.replace("shadow_", "") },
  { key: "topic", label: "Attached to", sortable: true,
    cell: ({ topic, groups, stage }) => (topic ? link(topic, href([stage === "processor" ? "pipelines" : "topics", topic]))
      : groups ? ["groups ", code(groups)] : h("span.faint", "–")) },
  { key: "state", label: "State", sortable: true, cell: stateOf },
  { key: "records", label: "Records", numeric: true, sortable: true, wide: true },
  { key: "changed", label: "Changed", hint: "Changed by a serializer, or moved by a partitioner", numeric: true, sortable: true, wide: true },
  { key: "refused", label: "Refused", hint: "Rejected, dropped, or set aside as dead letters", numeric: true, sortable: true, wide: true },
  { key: "failed", label: "Failed", numeric: true, sortable: true,
    format: (failed) => h("span", { class: failed > 0 && "toned bad" }, format.count(failed)) },
  { label: "", wide: true, numeric: true, cell: playgroundButton },
];

/**
 * The tiles and the table of all uses, or of those of one plugin.
 * @param {View} view @param {string | null} name
 */
function usesParts(view, name) {
  /** @type {Row[]} */
  let uses = [];
  const list = table(view, {
    search: name ? undefined : "Search plugins and topics",
    sort: "plugin",
    columns: USE_COLUMNS,
    rowKey: keyOf,
    load: (state) => pageRows(uses, state),
    empty: empty({ title: "No plugins yet", icon: "plugins", text: "A few lines of Lua can validate, mask or place the records of a topic, for every client." },
      button("Open the playground", { kind: "primary", href: "#/playground" }), command(["tidemark", "plugin", "new", "mine", "--kind", "serializer"])),
  });
  const rest = h("div.stack", { "data-own": true }, card({ title: name ? "Uses" : undefined, flush: true }, list));
  const node = live(view, loadUses, (all) => {
    uses = all.filter(({ plugin }) => !name || plugin === name);
    list.reload();
    if (all.length > 0 && rest.children.length === 1) rest.append(errorsCard(view, name));
    return [uses.length > 0 && usesTiles(uses), rest];
  });
  return node;
}

/** @param {Row} error */
function placeOf({ plugin, generation, file, line }) {
  const text = `${file?.replace(/^.*\//, "") || plugin}${line > 0 ? `:${line}` : ""}`;
  return link(text, href(["plugins"], { plugin, generation, file, line: line > 0 ? line : null }));
}

/** @param {View} view @param {string | null} name */
function errorsCard(view, name) {
  return card({ title: "Errors", hint: "The last 100 of the cluster", flush: true }, table(view, {
    name: "errors",
    sort: "number",
    descending: true,
    pageSize: ERRORS_A_PAGE,
    rowKey: (row) => row.number,
    columns: [
      { key: "at", label: "Time", wide: true, format: (at) => h("span.nowrap", moment(at)) },
      { label: "Place", cell: placeOf },
      { key: "message", label: "Error" },
      { key: "topic", label: "Attached to", wide: true },
      { key: "client_id", label: "Client", wide: true, format: (id) => h("span.clip", id) },
      { key: "count", label: "Count", numeric: true, wide: true },
    ],
    load: (state) => pagedQuery(sql`select number, at, plugin, generation, file, line, message, topic, client_id, count
      from plugin_errors where ${name} is null or plugin = ${name}`, state),
    empty: empty({ title: "No errors", icon: "ok" }),
  }));
}

/** @param {View} view @param {string} name */
function metricsCard(view, name) {
  return live(view, (signal) => call("plugin.metrics", {}, { signal }), (all) => {
    const rows = all.filter(({ plugin }) => plugin === name);
    return rows.length > 0 && card({ title: "Metrics", hint: "The first 100 that the plugin counts with tm.metric", flush: true }, plainTable([
      { label: "Metric", cell: ({ metric, labels }) => code(metric + labels) },
      { key: "topic", label: "Attached to" },
      { key: "broker", label: "Broker", numeric: true, wide: true },
      { key: "value", label: "Value", numeric: true, format: String },
    ], rows.slice(0, 100)));
  });
}

/** @param {View} view @param {string} name @param {Row} shown @param {Row[]} generations */
async function sourceCard(view, name, shown, generations) {
  const { generation } = shown;
  const files = await query(sql`select name, text from plugin_files where plugin = ${name} and generation = ${generation} order by place`, view);
  const file = files.find((one) => one.name === view.query.get("file")) ?? files[0];
  const line = Number(view.query.get("line"));
  const source = await editor({ mode: "lua", label: "Source", value: file.text, readOnly: true, line });
  const [error] = line > 0 ? await query(sql`select message from plugin_errors
    where plugin = ${name} and generation = ${generation} and file = ${file.name} and line = ${line} order by number desc limit 1`, view) : [];
  if (error) source.showError({ line, message: error.message });
  /** @param {string} key @returns {(event: any) => void} */
  const go = (key) => (event) => (location.hash = href(["plugins"], { plugin: name, generation, [key]: event.target.value }));
  return card({
    title: "Source",
    hint: ["Stored ", moment(shown.put_at), shown.by_principal && ` by ${shown.by_principal}`],
    flush: true,
    actions: [
      files.length > 1 && select(files.map((one) => [one.name]), { "aria-label": "File", value: file.name, onchange: go("file") }),
      select(generations.map((one) => [one.generation, `Generation ${one.generation}${one.running ? " (runs)" : ""}`]),
        { "aria-label": "Generation", value: generation, onchange: go("generation") }),
    ],
  }, source.node);
}

/** @param {View} view @param {string} name */
async function pluginPage(view, name) {
  const generations = await query(sql`select generation, kind, version, running, put_at, by_principal,
    ifnull((select min(source) from pipelines where processor = ${name}), (select min(topic) from plugin_attachments where plugin = name)) as topic
    from plugins where name = ${name} order by generation desc`, view);
  if (generations.length === 0) throw new ApiError(`the cluster has no plugin "${name}"`);
  const shown = generations.find((one) => one.generation === Number(view.query.get("generation"))) ?? generations.find((one) => one.running) ?? generations[0];
  const { generation, kind, version, topic } = shown;
  const source = await sourceCard(view, name, shown, generations);
  const state = [usesParts(view, name), metricsCard(view, name)];
  return page({
    title: name,
    crumbs: [["Plugins", "#/plugins"]],
    badges: [badge(kind, "info"), version && badge(version)],
    actions: kind !== "assignor" && button("Open in the playground", { kind: "primary", icon: "play", href: href(["playground"], { plugin: name, generation, topic }) }),
  }, view.query.has("line") ? [source, state] : [state, source],
  h("div.field", h("div.hint", "The same on the command line"), command(["tidemark", "plugin", "show", name, "--generation", generation])));
}

/** @param {View} view */
export default function (view) {
  const name = view.query.get("plugin");
  return name ? pluginPage(view, name) : page({
    title: "Plugins",
    subtitle: "The Lua that runs inside the brokers.",
    actions: button("Open the playground", { icon: "playground", href: "#/playground" }),
  }, usesParts(view, null));
}
