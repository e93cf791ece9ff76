// The alerts of config.lua: the rows that their queries have found, and the queries.
import { allClear, badge, card, empty, format, h, live, moment, page, pagedQuery, parseJson, plainTable, query, sql, table } from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").View} View */

/** @type {Record<string, [string, import("../ui/layout.js").Tone]>} */
const STATES = { failed: ["Failed", "bad"], firing: ["Firing", "bad"], pending: ["Pending", "warn"] };

/** @param {Row} row */
function labelsCell({ labels, error }) {
  if (error !== null) return h("span", error);
  const named = parseJson(labels);
  if (named.alert_rest) return h("span.muted", "further rows; the value counts them");
  return Object.entries(named).map(([name, text]) => h("div", h("span.muted", `${name} `), h("span.clip", { title: text }, text)));
}

/** @param {View} view */
function rowsTable(view) {
  return table(view, {
    search: "Search names and labels",
    sort: "state",
    columns: [
      { key: "name", label: "Alert", sortable: true, format: (name) => h("span.clip", { title: name }, name) },
      { key: "state", label: "State", sortable: true, format: (state) => badge(...STATES[state]) },
      { label: "Labels", cell: labelsCell },
      { key: "value", label: "Value", numeric: true, sortable: true, cell: ({ value }) => (value === null ? h("span.faint", "–") : String(value)) },
      { key: "since", label: "Since", sortable: true, wide: true, format: moment },
    ],
    load: (state) => pagedQuery(sql`select name, labels, value, state, since, error from alerts
      where instr(lower(name || ' ' || labels), lower(${state.search}))`, state),
    empty: () => allClear({ title: "No alert is firing" }),
  });
}

/** @param {Row[]} rules */
function rulesCard(rules) {
  if (rules.length === 0) {
    return card({}, empty({ title: "No alerts yet", icon: "warning", text: "An alert is a query in the table alerts of config.lua." }));
  }
  return card({ title: "Queries", flush: true }, plainTable([
    { key: "name", label: "Alert", format: (name) => h("span.clip", { title: name }, name) },
    { key: "every_ms", label: "Every", numeric: true, wide: true, format: format.duration },
    { key: "after_ms", label: "Fires after", numeric: true, wide: true, format: format.duration },
    { key: "sql", label: "Query", format: (text) => h("span.mono", text) },
  ], rules, { rowKey: (row) => row.name }));
}

/** @param {View} view */
export default function (view) {
  const rows = card({ flush: true }, rowsTable(view));
  rows.hidden = true;
  const rules = live(view, (signal) => query(sql`select name, sql, every_ms, after_ms from alert_rules order by name`, { signal }), (found) => {
    rows.hidden = found.length === 0;
    return rulesCard(found);
  });
  return page({ title: "Alerts" }, rows, rules);
}
