// The tabs of a topic that show how it is set up: its configs, its plugins, and who changed them.
import {
  badge, button, call, card, code, empty, format, h, href, lacks, link, live, moment, pagedQuery, plainTable, query, segmented, sql, table,
} from "../ui.js";
import { editConfig, placeOf } from "./topic-actions.js";
import { isInternal, loadTopic } from "./topic-frame.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").View} View */

/** These tabs rarely change, and each action refreshes them. */
const EVERY_MS = 10_000;
const CONFIG_ROWS = 100;
/** The configs that are listed first, and also while they have their default. */
const MAIN_CONFIGS = [
  "cleanup.policy", "retention.ms", "retention.bytes", "max.message.bytes", "min.insync.replicas", "compression.type",
];
const LARGEST = "9223372036854775807";

/** Earlier topics of the same name have rows in the history too. */
const CHANGES = sql`select change, at, h.name, old_value, new_value, h.source, h.by_principal, h.by_client_id, h.by_address, h.by_file, h.by_line
  from config_history h join topics t on t.name = h.topic and at >= created_at where h.source != 'delete'`;

/** @param {Row} row with `source` and the by_ columns */
export function authorOf({ source, by_principal, by_client_id, by_address, by_file, by_line }) {
  const user = by_principal?.replace(/^User:/, "");
  const origin = by_file != null ? placeOf(by_file, by_line) : [by_client_id, by_address].filter(Boolean).join(" at ");
  const where = source === "auto" ? `on first use${origin && ` by ${origin}`}` : origin;
  return [h("span.clip", user ?? "The broker"), where && h("span.hint.clip", { title: where }, where)];
}

/** @param {string} name @param {string | null} value */
function valueOf(name, value) {
  if (!value) return h("span.faint", value === null ? "not set" : "empty");
  const unit = /\.(ms|bytes)$/.exec(name)?.[1];
  const isUnlimited = value === LARGEST || (value === "-1" && name.startsWith("retention."));
  if (unit && isUnlimited) return h("span.nowrap", { title: value }, "no limit");
  if (!unit || !/^[1-9]\d*$/.test(value)) return h("span.clip", { title: value }, value);
  return h("span.nowrap", { title: value }, (unit === "ms" ? format.duration : format.bytes)(Number(value)));
}

/** @param {string} name @param {AbortSignal} [signal] @returns {Promise<Row[]>} */
async function loadConfigs(name, signal) {
  const topic = await loadTopic(name, signal);
  if (!topic) return [];
  const configs = await call("topic.configs", { topic: name }, { signal });
  const changes = await query(sql`select *, max(change) from (${CHANGES}) group by name`, { signal, onlyTopic: name });
  /** @param {Row} config */
  const rank = (config) => (MAIN_CONFIGS.indexOf(config.name) + 1 || MAIN_CONFIGS.length + 1);
  return configs.filter((config) => config.name).sort((a, b) => rank(a) - rank(b)).map((config) => {
    const change = changes.find((row) => row.name === config.name) ?? { ...topic, at: topic.created_at };
    return { ...config, topic, change: config.source === "topic" && topic.view_of == null ? change : null };
  });
}

/** @type {import("../ui/table.js").Column[]} */
const CONFIG_COLUMNS = [
  { key: "name", label: "Config", cell: ({ name, about }) => [h("span.mono", name), h("div.hint.wide-only", about)] },
  { key: "value", label: "Value", cell: ({ name, value }) => h("strong", valueOf(name, value)) },
  {
    label: "Source",
    wide: true,
    cell: ({ name, source, topic }) => h("span.toolbar",
      source === "default" ? h("span.muted", source) : badge(source, source === "topic" ? "info" : null),
      topic.declared?.configs.includes(name) && badge("declared")),
  },
  { label: "Set by", wide: true, cell: ({ change }) => change && authorOf(change) },
  { label: "When", wide: true, cell: ({ change }) => change && h("span.nowrap", moment(change.at)) },
  {
    label: "",
    numeric: true,
    cell: (row) => !row.read_only && row.topic.view_of == null && !isInternal(row.topic.name) && button("", {
      icon: "edit", label: `Change ${row.name}`, kind: "quiet", small: true, changes: true, onclick: () => editConfig(row.topic, row),
      denied: lacks("alter_configs", "topic", row.topic.name),
    }),
  },
];

/** @param {View} view */
export function configsTab(view) {
  /** @type {ReturnType<typeof table>} */
  const list = table(view, {
    search: "Search all configs",
    pageSize: CONFIG_ROWS,
    everyMs: EVERY_MS,
    tools: segmented([["", "Set and common"], ["all", "All"]], view.query.get("show") === "all" ? "all" : "", (show) => {
      view.setQuery({ show });
      list.reload();
    }),
    columns: CONFIG_COLUMNS,
    load: async (state) => {
      const wanted = state.search.trim().toLowerCase();
      const rows = (await loadConfigs(view.params.topic, state.signal)).filter(({ name, about, source }) =>
        wanted ? `${name} ${about}`.toLowerCase().includes(wanted)
        : view.query.get("show") === "all" || source !== "default" || MAIN_CONFIGS.includes(name));
      return { rows, total: rows.length };
    },
  });
  return card({ flush: true }, list);
}

/** @param {View} view */
export function pluginsTab(view) {
  const { topic } = view.params;
  const attached = sql`select a.*, s.records, s.failed from plugin_attachments a
    left join plugin_stats s on s.topic = a.topic and s.stage = a.stage and s.plugin = a.plugin and ifnull(s.place, 0) = a.place
    where a.plugin is not null and a.stage != 'codec' order by a.stage = 'serializer' desc, a.stage, a.place`;
  const tryOne = () => button("Try a plugin on these records", { icon: "playground", href: href(["playground"], { topic }) });
  /** @type {import("../ui/table.js").Column[]} */
  const columns = [
    { key: "plugin", label: "Plugin", format: (plugin) => link(plugin, href(["plugins"], { plugin })) },
    { key: "stage", label: "Stage", cell: ({ stage, mode }) => [stage.replace("_", " "), " ", mode && mode !== "live" && badge(mode)] },
    { key: "options", label: "Options", wide: true, format: (text) => (text === "{}" ? h("span.faint", "–") : h("span.clip.mono", { title: text }, text)) },
    { key: "on_error", label: "On error", wide: true, format: code },
    { key: "records", label: "Records", numeric: true, wide: true },
    { key: "failed", label: "Failed", numeric: true, format: (count) => h("span", { class: count > 0 && "toned bad" }, format.count(count)) },
    { label: "Attached by", wide: true, cell: authorOf },
    {
      label: "",
      numeric: true,
      cell: ({ plugin, generation }) => button("", {
        icon: "playground", label: `Open ${plugin} in the playground`, kind: "quiet", small: true,
        href: href(["playground"], { plugin, generation, topic }),
      }),
    },
  ];
  return card({ flush: true }, live(view, (signal) => query(attached, { signal, onlyTopic: topic }), (rows) =>
    rows.length > 0 ? plainTable(columns, rows) : empty({
      title: "This topic has no plugins",
      text: "A few lines of Lua can validate, mask or partition its records.",
      icon: "plugins",
    }, tryOne())));
}

/** @param {Row} row */
const changeCell = ({ name, old_value, new_value }) => (name === null ? badge("created", "ok")
  : h("span.toolbar", h("span.muted", valueOf(name, old_value)), "→", h("strong", valueOf(name, new_value))));

/** @param {View} view */
export function changesTab(view) {
  const { topic } = view.params;
  const all = sql`${CHANGES} union all select 0, created_at, null, null, null, source, by_principal, by_client_id, by_address, by_file, by_line
    from topics where name = ${topic}`;
  return card({ title: "History", hint: "A change of a config shows only to users with describe_configs on the topic.", flush: true }, table(view, {
    sort: "change",
    descending: true,
    everyMs: EVERY_MS,
    rowKey: (row) => row.change,
    columns: [
      { key: "at", label: "When", wide: true, format: (at) => h("span.nowrap", format.time(at)) },
      { label: "What", cell: ({ name }) => (name === null ? "The topic" : h("span.mono", name)) },
      { label: "Change", cell: changeCell },
      { label: "By", cell: authorOf },
    ],
    load: (state) => pagedQuery(all, state, { onlyTopic: topic }),
  }));
}
