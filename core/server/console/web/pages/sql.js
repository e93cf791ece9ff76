// The SQL page: an editor, its results, and the examples and tables of the manual.
import {
  button, card, command, editor, empty, h, input, loadStyle, loading, notice, page, patch, prose, runSql,
  segmented, sentence, stack, toolbar,
} from "../ui.js";
import { completions, loadManual } from "./sql-manual.js";
import { ROWS_MAX, resultCard } from "./sql-result.js";

/** @typedef {import("./sql-manual.js").Manual} Manual */
/** @typedef {Awaited<ReturnType<typeof editor>>} Editor */

const RESULTS_MAX = 10;
const URL_QUERY_CHARS_MAX = 8000;
const URL_DELAY_MS = 300;

/** @param {string} text @param {number} at a position in its UTF-8 bytes */
function placeOf(text, at) {
  const lines = new TextDecoder().decode(new TextEncoder().encode(text).subarray(0, at)).split("\n");
  return { line: lines.length, column: lines[lines.length - 1].length + 1 };
}

/** @param {Manual["tables"]} tables @param {(query: string) => void} ask */
function tableList(tables, ask) {
  const list = h("div.sql-list");
  /** @param {Manual["tables"][number]} table */
  const item = ({ name, text, columns }) => h("details", { "data-key": name },
    h("summary.mono", name),
    h("div.sql-table",
      h("p.hint", prose(text)),
      // This table refuses a query that names no topic.
      name !== "records" && toolbar(button("Show rows", { icon: "play", small: true, onclick: () => ask(`select * from ${name} limit 100`) })),
      h("dl", columns.map((column) => [h("dt.mono", column.name), h("dd.hint", prose(column.text))]))));
  const draw = () => {
    const wanted = search.value.toLowerCase();
    const found = tables.filter((table) => [table, ...table.columns].some(({ name }) => name.includes(wanted)));
    patch(list, found.length > 0 ? found.map(item) : empty({ title: "No table or column has this name", icon: "search" }));
  };
  const search = input({ type: "search", placeholder: "Search tables and columns", "aria-label": "Search tables and columns", oninput: draw });
  draw();
  return h("div", h("div.field.sql-search", search), list);
}

/** @param {import("../ui.js").View} view @param {Manual} manual @param {(query: string) => void} ask */
function manualCard(view, { questions, tables }, ask) {
  const lists = {
    questions: h("div.sql-list", questions.map(({ title, query }) => h("button", { onclick: () => ask(query) }, title))),
    tables: tableList(tables, ask),
  };
  const first = view.query.get("help") === "tables" ? "tables" : "questions";
  const body = h("div", lists[first]);
  const choice = segmented([["questions", "Questions"], ["tables", "Tables"]], first, (name) => {
    view.setQuery({ help: name === "tables" ? name : null });
    body.replaceChildren(name === "tables" ? lists.tables : lists.questions);
  });
  return card({ title: "Help", actions: choice, flush: true }, body);
}

/** @param {any} error @param {Editor} source @param {string} text the query that has failed */
function showMistake(error, source, text) {
  if (error.isDenied) return notice({ tone: "bad", title: "The query is not allowed" }, sentence(error.message));
  if (error.row?.at === undefined || text !== source.value()) return notice({ tone: "bad", title: "The query failed" }, sentence(error.message));
  const place = placeOf(text, error.row.at);
  source.showError({ ...place, message: prose(error.message) });
  return card({}, empty({ title: `The query has a mistake in line ${place.line}`, icon: "error" }));
}

/**
 * Runs the text of the editor, one query at a time.
 * @param {import("../ui.js").View} view @param {Editor} source
 */
function runner(view, source) {
  const output = stack(card({}, empty({ title: "Results appear here", icon: "sql", text: "Write a query and run it, or choose one of the questions." })));
  let current = new AbortController();
  /** @param {import("../ui.js").Child[]} nodes */
  const finish = (...nodes) => {
    output.replaceChildren(stack(nodes));
    if (document.activeElement === cancel) source.focus();
    cancel.hidden = true;
  };
  const cancel = button("Cancel", { icon: "stop", hidden: true, onclick: () => {
    current.abort();
    finish(notice({}, "The query was cancelled."));
  } });
  const run = async () => {
    const text = source.value();
    if (text.trim() === "") return source.focus();
    current.abort();
    const { signal } = (current = new AbortController());
    const start = performance.now();
    source.clearError();
    cancel.hidden = false;
    output.replaceChildren(card({ flush: true }, loading()));
    try {
      const { results, warnings } = await runSql(text, { signal, rows: ROWS_MAX });
      const ms = performance.now() - start;
      if (results.length > RESULTS_MAX) warnings.push(`the page shows only the first ${RESULTS_MAX} results`);
      if (results.length === 0) warnings.push("the text has no statement to run");
      finish([...new Set(warnings)].map((warning) => notice({ tone: "warn" }, sentence(warning))),
        results.slice(0, RESULTS_MAX).map((result) => resultCard(view, result, ms)), command(["tidemark", "sql", forShell(text)]));
    } catch (error) {
      if (!signal.aborted) finish(showMistake(error, source, text));
    }
  };
  view.signal.addEventListener("abort", () => current.abort());
  return { run, cancel, output };
}

/**
 * The command would take a leading comment for an option.
 * @param {string} text
 */
const forShell = (text) => text.trim().replace(/^-/, " -");

/** @param {import("../ui.js").View} view */
export default async function (view) {
  const [manual] = await Promise.all([loadManual(view.signal), loadStyle("pages/sql.css")]);
  let timer = 0;
  const store = () => view.setQuery({ q: source.value().length <= URL_QUERY_CHARS_MAX ? source.value() : null });
  const start = () => {
    store();
    run();
  };
  const source = await editor({
    mode: "sql",
    label: "Query",
    value: view.query.get("q") ?? "",
    placeholder: "select group_id, topic, sum(lag) from lag group by group_id, topic",
    complete: (query, before) => completions(manual, query, before),
    onRun: start,
    onChange: () => {
      source.clearError();
      clearTimeout(timer);
      timer = setTimeout(store, URL_DELAY_MS);
    },
  });
  const { run, cancel, output } = runner(view, source);
  /** @param {string} query */
  const ask = (query) => {
    source.setValue(query);
    source.node.scrollIntoView({ block: "nearest" });
    start();
  };
  source.node.autofocus = true;
  return page({ title: "SQL", subtitle: "Query the cluster's metadata, live state and records. A query only reads." },
    h("div.sql",
      stack(
        card({ flush: true }, source.node,
          h("div.toolbar.sql-run", button("Run", { kind: "primary", icon: "play", onclick: start }), cancel, h("span.grow"),
            h("span.hint.wide-only", h("kbd", "Ctrl Enter"), " runs · ", h("kbd", "Ctrl Space"), " completes"))),
        output),
      manualCard(view, manual, ask)));
}
