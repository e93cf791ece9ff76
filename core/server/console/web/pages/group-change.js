// The dialogs that reset, restore or delete the offsets of a group.
//
// The verb group.preview runs the command line's dry run. The dialog then sends exactly the offsets that it has shown,
// and the broker refuses them if the group has members, or has committed since.
import { ApiError, call, columns, dialog, field, format, h, input, loading, moment, notice, pager, patch, plainTable, poll, query, segmented,
  sentence, sql, timeInput, toast } from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").Child} Child */
/** @typedef {"reset" | "undo" | "delete"} Change */
/** @typedef {{offsets: Row[], notes: string[], error?: string}} Preview With an error, the change is not possible now. */

const PREVIEW_ROWS = 8;
const TYPING_MS = 250;
const TOPICS_OFFERED = 1000;
const HOUR_MS = 3_600_000;

const WORDS = {
  reset: { title: "Reset offsets", action: "Reset", done: "The offsets are reset" },
  undo: { title: "Undo the last change", action: "Undo", done: "The offsets are restored" },
  delete: { title: "Delete the group", action: "Delete", done: "The group is deleted" },
};

/** @param {Row} request @param {AbortSignal} signal @returns {Promise<Preview>} */
async function loadPreview(request, signal) {
  /** @type {Row[]} */
  const rows = [];
  const failure = await call("group.preview", request, { signal, onRow: (row) => rows.push(row) }).then(() => null, (error) => {
    if (error instanceof ApiError) return error;
    throw error;
  });
  // The command names the last change with a UTC time. The dialog has its own sentence for that.
  const notes = String(failure?.message ?? rows.find((row) => row.message)?.message ?? "").split("\n")
    .filter((line) => line && !line.startsWith("the last change of")).map((line) => line.replace(/^note: /, ""));
  return { offsets: rows.filter((row) => row.topic), error: failure ? notes.pop() : undefined, notes };
}

/** @param {Row[]} offsets */
const countChanged = (offsets) => offsets.filter((row) => row.committed !== row.offset || row.read_again > 0).length;

/** @param {Change} change @param {Row[]} offsets */
function summaryOf(change, offsets) {
  /** @param {string} key */
  const records = (key) => h("strong", format.plural(offsets.reduce((sum, row) => sum + BigInt(row[key]), 0n), "record"));
  if (change === "delete") return ["This deletes the group with ", h("strong", format.plural(offsets.length, "committed offset")), "."];
  if (countChanged(offsets) === 0) return "Nothing would change: the group already has these offsets.";
  return [h("strong", format.plural(countChanged(offsets), "offset")), " would change: ",
    records("skipped"), " skipped, ", records("read_again"), " read again."];
}

/** @param {Change} change @returns {import("../ui/table.js").Column[]} */
function previewColumns(change) {
  /** @param {string} key */
  const offset = (key) => (/** @type {Row} */ row) => (row[key] === null ? h("span.faint", "none") : format.count(row[key]));
  /** @param {string} tone */
  const records = (tone) => (/** @type {number} */ count) => (count > 0 ? h("span.toned", { class: tone }, format.count(count)) : h("span.faint", "–"));
  const old = [
    { key: "topic", label: "Topic" },
    { key: "partition", label: "Partition", numeric: true },
    { label: "Committed", numeric: true, cell: offset("committed") },
  ];
  return change === "delete" ? old : [...old,
    { label: "New", numeric: true, cell: offset("offset") },
    { key: "skipped", label: "Skipped", numeric: true, wide: true, format: records("warn") },
    { key: "read_again", label: "Read again", numeric: true, wide: true, format: records("info") }];
}

/** @param {HTMLElement} node @param {Change} change @param {Preview} preview */
function showPreview(node, change, preview, pageNumber = 1) {
  const { offsets, notes, error } = preview;
  const state = { limit: PREVIEW_ROWS, offset: (pageNumber - 1) * PREVIEW_ROWS };
  patch(node,
    error && notice({ tone: offsets.length > 0 ? "warn" : "bad" }, sentence(error)),
    notes.length > 0 && notice({}, notes.slice(0, PREVIEW_ROWS).map((note) => h("div", sentence(note)))),
    (offsets.length > 0 || !error) && h("p", { role: "status" }, summaryOf(change, offsets)),
    offsets.length > 0 && h("div", plainTable(previewColumns(change), offsets.slice(state.offset, state.offset + state.limit)),
      pager(state, offsets.length, (number) => showPreview(node, change, preview, number))));
}

/**
 * The request of group.reset, group.undo and group.delete.
 * @param {string} group @param {Row[]} offsets
 */
function requestOf(group, offsets) {
  /** @type {Map<string, unknown[]>} */
  const topics = new Map(offsets.map(({ topic }) => [topic, []]));
  for (const { topic, partition, committed, offset } of offsets) topics.get(topic)?.push([partition, committed, offset]);
  return { groups: [{ group, topics: [...topics].map(([topic, list]) => ({ topic, offsets: list })) }] };
}

/** @param {Change} change @param {string} group @param {Row} options */
function commandOf(change, group, options) {
  const words = Object.entries(options).filter(([, value]) => value !== undefined).map(([name, value]) => [`--${name}`, value]);
  return ["tidemark", "group", change, group.startsWith("-") ? [words, "--", group] : [group, words]];
}

/**
 * Opens the dialog of a change. Returns a function to call when the options have changed.
 * @param {Change} change @param {string} group @param {Child} head
 * @param {() => Row | null} readOptions the options of the command; null while they are incomplete
 */
function changeDialog(change, group, head, readOptions = () => ({})) {
  const shown = h("div.stack", loading());
  /** @type {Preview | null} */
  let preview = null;
  let timer = 0;
  const { update, signal } = dialog({
    title: WORDS[change].title,
    action: WORDS[change].action,
    body: [head, shown],
    wide: change !== "delete",
    danger: true,
    confirmName: group,
    isReady: () => preview !== null && !preview.error && (change === "delete" || countChanged(preview.offsets) > 0),
    command: () => {
      const options = readOptions();
      return options && commandOf(change, group, options);
    },
    onSubmit: async () => {
      await call(`group.${change}`, requestOf(group, preview?.offsets ?? [])).catch((error) => {
        previewAgain();
        throw error;
      });
      toast(WORDS[change].done);
    },
  });
  // A preview that is ready stays as it is. One with an error is repeated, so that it notices when the members have left.
  const reload = poll(signal, async (pollSignal) => {
    const options = readOptions();
    if (preview && !preview.error) return;
    const loaded = options && await loadPreview({ change, group, ...options }, pollSignal);
    if (JSON.stringify(options) !== JSON.stringify(readOptions())) return;
    if (loaded) showPreview(shown, change, (preview = loaded));
    else patch(shown, h("p.muted", "Fill in the fields to see a preview."));
    shown.classList.remove("outdated");
    update();
  });
  function previewAgain() {
    preview = null;
    shown.classList.add("outdated");
    update();
    clearTimeout(timer);
    timer = setTimeout(reload, TYPING_MS);
  }
  return { previewAgain, signal };
}

/**
 * The time of a datetime-local field with the offset of its zone, as `--to` takes it.
 * @param {string} local
 */
function withZone(local) {
  const minutes = -new Date(local).getTimezoneOffset();
  const zone = new Date(60_000 * Math.abs(minutes)).toISOString().slice(11, 16);
  return `${local}${minutes === 0 ? "Z" : `${minutes < 0 ? "-" : "+"}${zone}`}`;
}

/**
 * @typedef {object} Target A place that a reset can go to.
 * @property {string} label
 * @property {HTMLElement} [row] its field with the label
 * @property {() => Row | null} options
 */

/** @returns {Record<string, Target>} */
function resetTargets() {
  const time = timeInput(Date.now() - HOUR_MS);
  const offset = input({ inputmode: "numeric", placeholder: "1234" });
  const shift = input({ placeholder: "-100" });
  /** @param {HTMLInputElement} control @param {RegExp} pattern @param {string} option */
  const number = (control, pattern, option) => () => {
    const digits = control.value.replace(/[\s,]|^\+/g, "");
    return pattern.test(digits) ? { [option]: digits } : null;
  };
  return {
    first: { label: "Start", options: () => ({ to: "first" }) },
    end: { label: "End", options: () => ({ to: "end" }) },
    time: { label: "Time", row: field("Time", time, "In your time zone"), options: () => (time.value ? { to: withZone(time.value) } : null) },
    offset: { label: "Offset", row: field("Offset", offset, "The next record to read"), options: number(offset, /^\d+$/, "to") },
    shift: { label: "Shift", row: field("Shift by", shift, "Records; a negative number goes back"), options: number(shift, /^-?\d+$/, "shift") },
  };
}

/** @param {string} group */
export function resetDialog(group) {
  const targets = resetTargets();
  const offered = h("datalist", { id: "reset-topics" });
  const topic = input({ placeholder: "All topics of the group", list: offered.id });
  const partition = input({ inputmode: "numeric", placeholder: "All" });
  let target = targets.first;
  const showFields = () => {
    for (const { row } of Object.values(targets)) {
      row?.toggleAttribute("hidden", row !== target.row);
      // A hidden field with half a time would keep the browser from submitting the form.
      row?.querySelector("input")?.toggleAttribute("disabled", row !== target.row);
    }
  };
  const choice = segmented(Object.entries(targets).map(([name, { label }]) => [name, label]), "first", (name) => {
    target = targets[name];
    showFields();
    target.row?.querySelector("input")?.focus();
    previewAgain();
  });
  const head = h("div.stack", { oninput: () => previewAgain() },
    field("Reset to", choice),
    columns(Object.values(targets).map(({ row }) => row), field("Topic", topic), field("Partition", partition)), offered);
  const { previewAgain, signal } = changeDialog("reset", group, head, () => {
    const options = target.options();
    return options && { ...options, topic: topic.value.trim() || undefined, partition: partition.value.trim() || undefined };
  });
  showFields();
  // The field also works without suggestions.
  query(sql`select distinct topic from offsets where group_id = ${group} order by topic limit ${TOPICS_OFFERED}`, { signal })
    .then((rows) => patch(offered, rows.map((row) => h("option", { value: row.topic }))), () => {});
}

/** @param {string} group @param {Row} last the group's last row of offsets_history */
export function undoDialog(group, { kind, at, by_principal: principal }) {
  changeDialog("undo", group, h("p.muted",
    `This restores the offsets from before the ${kind === "delete" ? "deletion" : kind} `, moment(at), principal && ` by ${principal}`, "."));
}

/** @param {string} group */
export function deleteDialog(group) {
  changeDialog("delete", group, h("p.muted", "Its consumers must be stopped. An undo brings the offsets back."));
}
