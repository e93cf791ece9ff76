// The dialog that replays dead letters: first a dry run, then the replay with its progress.
import {
  ApiError, badge, call, dialog, failure, field, format, h, meter, notice, patch, refresh, select, sentence, tile, tiles, toast,
} from "../ui.js";
import { latestRun } from "./lua-bench.js";
import { changedParts, logLines, reasonLine, recordChange } from "./lua-change.js";
import { optionWords } from "./lua-config.js";
import { isCut } from "./record-fields.js";
import { topicCommand } from "./record-view.js";

/** @typedef {import("../ui.js").Row} Row */

/** @type {Record<string, [string, import("../ui/layout.js").Tone]>} */
const ACTIONS = {
  send: ["would be sent", "ok"], reopen: ["would be reopened", "ok"], drop: ["would be dropped", "warn"], fail: ["would fail", "bad"],
  hold: ["would be held back", "warn"], discard: ["would be discarded", "warn"],
};
const PROBLEMS_SHOWN = 3;

/**
 * A dead letter, and what a replay would do with it.
 * @param {string} topic @param {Row} letter @param {Row} [fixed] a row of a dry run
 */
export function letterChange(topic, letter, fixed) {
  const changed = fixed?.action === "send" ? changedParts(letter, fixed) : [];
  const isUnchanged = fixed?.action === "send" && changed.length === 0 && !isCut(letter);
  const verdict = fixed && (isUnchanged ? badge("unchanged") : badge(...ACTIONS[fixed.action]));
  return recordChange(
    { topic: `${topic}.dlq`, before: letter, after: fixed ?? letter, changed, verdict, aside: letter.at && format.time(letter.at) },
    letter !== fixed && letter.reason && changed.length === 0 && reasonLine(letter.reason, "warn"),
    letter.held && reasonLine(letter.held, "warn", "Held back"),
    fixed?.reason && reasonLine(fixed.reason, fixed.action === "fail" ? "bad" : "warn", letter === fixed ? undefined : "The fix"),
    fixed && logLines(fixed));
}

/** @param {Row} row */
function progressOf({ progress, total, searching }) {
  return h("div.replay-progress", { role: "status" }, meter(Number(progress) / Number(total)),
    h("div.hint", searching ? "Searching the topic for later records: " : "", `${format.count(progress)} of ${format.count(total)}`));
}

/** @param {string} topic @param {Row} summary @param {Row[]} previews */
function dryRunOf(topic, summary, previews) {
  const problems = previews.filter(({ action }) => !["send", "reopen", "drop"].includes(action)).slice(0, PROBLEMS_SHOWN);
  /** @param {string} label @param {string} key @param {import("../ui/layout.js").Tone} tone */
  const ifAny = (label, key, tone) => summary[key] > 0 && tile({ label, value: format.count(summary[key]), tone });
  return [
    tiles(tile({ label: "Would be sent", value: format.count(summary.delivered), hint: `of ${format.plural(summary.waiting, "waiting letter")}` }),
      ifAny("Only to their queue", "reopened", "ok"),
      ifAny("Dropped by the fix", "dropped", "warn"), ifAny("Would fail again", "failed", "bad"),
      ifAny("Held back", "held", "warn"), ifAny("Discarded", "discarded", "warn"), ifAny("Masked", "masked", "warn"),
      ifAny("Exposed", "exposed", "warn")),
    problems.length > 0 && h("ul.changes.card", problems.map((row) => letterChange(topic, row, row))),
    h("p.hint", "This was a dry run through the topic's plugins. A letter that fails again keeps waiting as it was first sent."),
  ];
}

/** @param {Row} summary */
function outcomeOf({ waiting, delivered, dropped, failed, held, discarded, reason }) {
  const parts = [
    dropped > 0 && `The fix dropped ${format.count(dropped)}. `,
    discarded > 0 && `${format.count(discarded)} discarded. `,
    held > 0 && `${format.count(held)} held back. `,
    failed > 0 && [`${format.count(failed)} failed again, the first with this reason: `, reason],
  ];
  return notice({ tone: delivered + dropped + discarded < waiting ? "warn" : "ok",
    title: `Delivered ${format.count(delivered)} of ${format.plural(waiting, "dead letter")}` }, parts);
}

/**
 * @param {string} topic
 * @param {import("./lua-bench.js").Plugin | null} fix
 * @param {(outcome: import("../ui.js").Child) => void} onDone
 */
export function replayDialog(topic, fix, onDone) {
  const state = h("div.stack");
  const since = select([["", "All waiting letters"], ["1h", "Of the last hour"], ["24h", "Of the last day"], ["7d", "Of the last week"]]);
  const held = select([["", "Hold them back"], ["force", "Send them anyway"], ["drop_held", "Discard them"]]);
  const heldField = Object.assign(field("Letters that could overwrite a later record", held, "The topic is compacted."), { hidden: true });
  const masked = select([["", "Stop at the first"], ["force", "Send them as you read them"]]);
  const maskedField = Object.assign(
    field("Refused letters", masked, "Hidden data is lost or exposed, or other readers get a job twice. No letter is held back."),
    { hidden: true });
  const choice = () => masked.value || held.value;
  let isReady = false;

  /** @param {boolean} isDry @param {AbortSignal} signal */
  const send = async (isDry, signal) => {
    /** @type {Row[]} */
    const rows = [];
    isReady = false;
    opened.update();
    patch(state, h("div.replay-progress", { role: "status" }, meter(0), h("div.hint", isDry ? "The dry run is starting…" : "The replay is starting…")));
    const members = { topic, ...fix, since: since.value || null, force: choice() === "force", drop_held: choice() === "drop_held", dry_run: isDry };
    try {
      await call("dlq.replay", members, { signal, onRow: (row) => ("progress" in row ? patch(state, progressOf(row)) : rows.push(row)) });
    } finally {
      maskedField.hidden &&= !rows.some((row) => row.needs_force);
    }
    return { summary: /** @type {Row} */ (rows.find((row) => "delivered" in row)), previews: rows.filter((row) => row.action) };
  };
  /** @param {AbortSignal} signal */
  const dryRun = async (signal) => {
    try {
      const { summary, previews } = await send(true, signal);
      patch(state, dryRunOf(topic, summary, previews));
      heldField.hidden &&= !(summary.held > 0);
      isReady = summary.delivered + summary.dropped + summary.discarded > 0;
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof ApiError)) reportError(error);
      patch(state, failure(error, runs.now));
    }
    opened.update();
  };
  const onSubmit = async () => {
    since.disabled = held.disabled = masked.disabled = true;
    try {
      onDone(outcomeOf((await send(false, opened.signal)).summary));
    } catch (error) {
      const text = "The next replay continues with the letters that still wait.";
      if (opened.signal.aborted) toast(`The replay was stopped. ${text}`, "warn");
      else onDone(notice({ tone: "bad", title: "The replay has failed" }, sentence(error.message), ` ${text}`));
      refresh();
    }
  };
  const opened = dialog({
    title: `Replay the dead letters of ${topic}`,
    body: [
      h("p.muted", "Letters of all reasons go to the topic again, ", fix ? "through your fix." : "as they are.", " Cancel stops the replay."),
      field("Letters", since), heldField, maskedField, state,
    ],
    action: "Replay",
    isReady: () => isReady,
    command: () => topicCommand(["dlq", "replay"], topic, [fix && ["--fix", `plugins/${fix.name}.lua`, optionWords(fix)],
      since.value ? ["--since", since.value] : null, choice() ? `--${choice().replace("_", "-")}` : null]),
    onSubmit,
  });
  const runs = latestRun(opened.signal, dryRun);
  since.onchange = held.onchange = masked.onchange = runs.now;
  runs.now();
}
