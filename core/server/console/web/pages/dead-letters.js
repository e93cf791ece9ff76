// The dead letters of a topic: their reasons, a fix to try on them, and the replay.
import {
  ApiError, button, call, card, codeBlock, command, download, empty, failure, format, h, lacks, live, loading, loadStyle, meter, moment,
  notice, patch, plainTable, sentence, tile, tiles,
} from "../ui.js";
import { letterChange, replayDialog } from "./dead-letters-replay.js";
import { draftOf, faultOf, latestRun, luaBench } from "./lua-bench.js";
import { configLines } from "./lua-config.js";
import { visible } from "./record-fields.js";
import { topicCommand } from "./record-view.js";
import { topicPage } from "./topic-frame.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {{waiting: number, replayed: number, groups: Row[], read: number, others: number}} Queue */

const LETTERS_SHOWN = 10;
const COUNTS_EVERY_MS = 5000;
/** Grouping reads the letters, so new letters alone do not repeat it sooner, unless there are only a few. */
const REASONS_EVERY_MS = 60_000;
const FEW_LETTERS = 1000;
const FIRST_FIX = {
  name: "fix",
  options: "",
  source: `-- Runs for each dead letter before it is sent again.
-- Return the repaired value, or tm.drop(why).
return {
  api = 1,
  on_produce = function(record)
    if type(record:json()) ~= "table" then
      return -- not JSON: it stays as it is
    end
    return tm.json.edit(record.value, {
      set = {}, -- such as { currency = "EUR" }
    })
  end,
}
`,
};

/**
 * Returns a function that loads the counts and reasons, or null if the topic keeps no dead letters.
 * @param {string} topic
 */
function queueLoader(topic) {
  /** @type {Queue | null} */
  let grouped = null;
  let groupedAt = 0;
  /** @param {AbortSignal} signal @returns {Promise<Queue | null>} */
  return async (signal) => {
    const counts = await call("dlq.list", { topic }, { signal }).then((rows) => rows.find((row) => row.topic), (error) => {
      if (!error.message.includes("keeps no dead letters")) throw error;
    });
    if (!counts) return null;
    const { waiting, replayed } = counts;
    const isDue = waiting <= FEW_LETTERS || performance.now() - groupedAt > REASONS_EVERY_MS;
    if (!grouped || grouped.replayed !== replayed || (grouped.waiting !== waiting && isDue)) {
      const rows = await call("dlq.reasons", { topic }, { signal });
      const { read, others } = /** @type {Row} */ (rows.find((row) => "read" in row));
      grouped = { waiting, replayed, read, others, groups: rows.filter((row) => row.letters) };
      groupedAt = performance.now();
    }
    return { ...grouped, waiting };
  };
}

/** @param {string} topic */
function noQueue(topic) {
  const plugin = { name: "json-schema", source: "", options: '{"schema":{"required":["id"]}}' };
  return card({}, empty({ title: "This topic keeps no dead letters", text: "A serializer can set bad records aside instead of rejecting their batch. For example, in config.lua:" },
    codeBlock(configLines(plugin, { topic, kind: "serializer", settings: [["on_error", "dead_letter"]] }))));
}

/** @param {Queue} queue */
function queueTiles({ waiting, replayed, groups, others }) {
  return tiles(
    tile({ label: "Waiting", value: format.count(waiting), tone: waiting > 0 ? "warn" : "ok", hint: "for a replay" }),
    tile({ label: "Reasons", value: `${format.count(groups.length)}${others > 0 ? "+" : ""}` }),
    tile({ label: "Oldest", value: groups.length > 0 ? moment(Math.min(...groups.map((group) => Number(group.first_at)))) : "–" }),
    tile({ label: "Replayed", value: format.count(replayed), hint: "including those that failed again" }));
}

/** @param {Row} group */
const reasonOf = ({ reason }) => visible(faultOf(reason).message) || "No reason given";

/** @param {Queue} queue @param {Row | undefined} chosen @param {(reason: string) => void} choose */
function reasonsTable({ groups, read }, chosen, choose) {
  return plainTable([
    { label: "Reason", cell: (group) => h("button.reason-choice",
      { type: "button", "aria-pressed": group === chosen, onclick: () => choose(group.reason) }, reasonOf(group)) },
    { label: "Plugin", wide: true, cell: ({ reason }) => h("span.muted", faultOf(reason).file?.replace(/^.*\/|\.lua$/g, "")) },
    { key: "letters", label: "Letters", numeric: true },
    { label: "Share", wide: true, cell: ({ letters }) => meter(letters / read) },
    { key: "last_at", label: "Last", wide: true, numeric: true, format: moment },
  ], groups, { rowKey: (group) => group.reason });
}

/** @param {Queue} queue */
function reasonsHint({ waiting, read, others }) {
  return ["Choose one to see its letters. A * stands for a number or a quoted text.",
    read < waiting && ` Counted in the first ${format.plural(read, "letter")}.`, others > 0 && ` ${format.count(others)} have other reasons.`];
}

/**
 * The letters of one reason, beside the editor of the fix.
 * @param {import("../ui.js").View} view
 */
function lettersAndFix(view) {
  const { topic } = view.params;
  const body = h("div.lua-results", loading());
  const hint = h("span");
  const editor = h("div.stack");
  const write = button("Write a fix", { icon: "edit", small: true, denied: lacks("alter"), onclick: () => openEditor() });
  /** @type {import("./lua-bench.js").Bench | null} */
  let bench = null;
  /** @type {Row} */
  let group = {};

  const runs = latestRun(view.signal, async (signal) => {
    const members = { topic, reason: group.reason, count: Math.min(group.letters, LETTERS_SHOWN) };
    body.setAttribute("aria-busy", "true");
    try {
      const rows = !bench ? await call("dlq.show", members, { signal }) : (await bench.run(
        (fix, onRow) => call("dlq.show", { ...members, ...fix }, { signal, onRow }), (row) => (row.fixed?.action === "fail" ? row.fixed.reason : null)))?.rows;
      body.classList.toggle("stale", !rows);
      if (rows) showLetters(rows);
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof ApiError)) reportError(error);
      patch(body, failure(error, runs.now));
    }
    body.setAttribute("aria-busy", "false");
  });
  /** @param {Row[]} rows */
  const showLetters = (rows) => {
    const letters = rows.filter((row) => "offset" in row);
    const stopped = rows.find((row) => row.stopped)?.stopped;
    patch(hint, letters.length < group.letters && `The first ${letters.length} of: `, reasonOf(group));
    patch(body, stopped && notice({ tone: "warn", title: "The list ends early" }, sentence(stopped)),
      h("ul.changes", letters.map((letter) => letterChange(topic, letter, letter.fixed))));
  };
  const closeEditor = () => {
    bench = null;
    editor.replaceChildren();
    write.hidden = false;
    write.focus();
    runs.now();
  };
  const save = () => bench && download(`${bench.plugin().name}.lua`, bench.plugin().source);
  const openEditor = async () => {
    const draft = `fix:${topic}`;
    write.hidden = true;
    bench = await luaBench({
      title: "Fix", hint: "Runs while you type, and sends nothing", draft, plugin: draftOf(draft) ?? FIRST_FIX, height: 260,
      actions: [button("", { icon: "download", label: "Download the fix", small: true, onclick: save }),
        button("", { icon: "close", label: "Use no fix", small: true, onclick: closeEditor })],
      onChange: runs.soon, onRun: runs.now,
    });
    editor.replaceChildren(bench.node);
    bench.focus();
    runs.now();
  };
  return {
    node: h("div.lua-split", { "data-own": true }, editor, card({ title: "Letters", hint, actions: write, flush: true }, body)),
    fix: () => bench?.plugin() ?? null,
    /** @param {Row} next @param {boolean} hasChanged whether a replay has changed the letters */
    show(next, hasChanged) {
      const isSame = next.reason === group.reason && Math.min(next.letters, LETTERS_SHOWN) === Math.min(group.letters, LETTERS_SHOWN);
      group = next;
      if (!isSame || hasChanged) runs.now();
    },
  };
}

/** @param {import("../ui.js").View} view */
export default async function (view) {
  await loadStyle("pages/lua.css");
  const { topic } = view.params;
  const letters = lettersAndFix(view);
  const outcome = h("div");
  let replayed = 0;
  /** @param {string} reason */
  const choose = (reason) => {
    view.setQuery({ reason });
    content.reload();
  };
  const replay = () => replayDialog(topic, letters.fix(), (result) => patch(outcome, result));
  const content = live(view, queueLoader(topic), (queue) => {
    if (!queue) return noQueue(topic);
    const chosen = queue.groups.find(({ reason }) => reason === (view.query.get("reason") ?? queue.groups[0].reason)) ?? queue.groups[0];
    if (!chosen) return [queueTiles(queue), card({}, empty({ title: "No dead letters are waiting", icon: "ok", text: "Records that a plugin sets aside appear here." }))];
    letters.show(chosen, queue.replayed !== replayed);
    replayed = queue.replayed;
    const denied = lacks("write", "topic", topic) || lacks("describe_configs", "topic", topic);
    return [
      queueTiles(queue),
      card({ title: "Reasons", hint: reasonsHint(queue), flush: true, actions: button("Replay…", { kind: "primary", icon: "send", changes: true, denied, onclick: replay }) },
        reasonsTable(queue, chosen, choose)),
      letters.node,
      h("div.field", h("div.hint", "The same on the command line"), command(topicCommand(["dlq", "show"], topic, ["--reason", chosen.reason]))),
    ];
  }, COUNTS_EVERY_MS);
  return topicPage(view, "dead-letters", outcome, content);
}
