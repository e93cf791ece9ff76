// The dialogs that create and change topics.
import {
  call, checkbox, code, columns, dialog, facts, field, format, h, href, input, lacks, live, loading, navigate, notice, patch, plainTable,
  prose, query, segmented, select, sentence, session, sql, textarea, timeInput, toast,
} from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("./topic-frame.js").Topic} Topic */

const PREVIEW_DELAY_MS = 250;
const PREVIEW_ROWS = 8;
const NAMES_SHOWN = 5;
const RETENTION_HINT = "Such as 7d or 12h; -1 for no limit";

/** @param {string | null} file @param {number | null} line */
export const placeOf = (file, line) => (file == null ? "a --set of the broker" : line == null ? file : `${file}:${line}`);

/**
 * The command line for the members of a verb. A member that is null is left out.
 * @param {string} action @param {Row} members
 */
function wordsOf(action, { topic, ...options }) {
  const words = Object.entries(options).flatMap(([name, given]) =>
    [given ?? []].flat().map((value) => [`--${name.replace("_", "-")}`, value === true ? [] : value]));
  return ["tidemark", "topic", action, topic.startsWith("-") ? [words, "--", topic] : [topic, words]];
}

/**
 * The parts of a dialog that runs `tidemark topic ACTION`.
 * @param {string} action @param {() => Row} members @param {(rows: Row[]) => void} done
 */
const runs = (action, members, done) => ({
  command: () => (members().topic ? wordsOf(action, members()) : null),
  onSubmit: async () => done(await call(`topic.${action}`, members())),
});

/**
 * The warnings of a dry run. They quote names as they are, so backticks in them must not look like a command.
 * @param {Row[]} rows
 */
const warningsOf = (rows) => rows.filter((row) => row.warning).map(({ warning }) =>
  notice({ tone: "bad", title: `${warning.replace(/^[a-z](?=[a-z]*[ ,])/, (/** @type {string} */ first) => first.toUpperCase())}.` }));

/**
 * A dialog that alters a topic after a dry run. If that warns, the user must first tick a box, which Enter cannot do.
 * @param {{title: string, action: string, body: import("../ui.js").Child}} options @param {() => Row} members @param {() => void} done
 */
function alterDialog({ body, ...options }, members, done) {
  const consent = checkbox("I accept these consequences");
  const warnings = h("div.stack");
  const current = () => JSON.stringify(members());
  /** The members that the warnings belong to. */
  let warned = "";
  let deletes = false;
  const alter = runs("alter", () => ({ ...members(), allow_delete: (deletes && warned === current()) || null }), done);
  const isReady = () => {
    if (warned === current()) return consent.control.checked;
    warned = "";
    consent.control.checked = false;
    warnings.replaceChildren();
    return true;
  };
  /** @returns {Promise<false | void>} */
  const onSubmit = async () => {
    const asked = current();
    if (asked === warned) return alter.onSubmit();
    const rows = await call("topic.alter", { ...members(), dry_run: true }, { signal });
    const found = warningsOf(rows);
    if (asked !== current()) return false;
    if (found.length === 0) return alter.onSubmit();
    warned = asked;
    deletes = rows.some((row) => row.needs === "allow-delete");
    warnings.replaceChildren(...found, consent);
    warnings.scrollIntoView({ block: "nearest" });
    return false;
  };
  const { signal } = dialog({ ...options, body: [body, warnings], command: alter.command, isReady, onSubmit });
}

/** @param {HTMLInputElement | HTMLSelectElement} control */
const valueOf = (control) => control.value.trim() || null;

/**
 * A box for a retention. Kafka reads a bare 7 as milliseconds, so a typed number needs its unit.
 * @param {string} value the present one
 */
function retentionInput(value = "") {
  const box = input({ value, placeholder: "default" });
  box.addEventListener("input", () => box.setCustomValidity(
    /^\s*\+?[\d.,_]+\s*$/.test(box.value) && box.value !== value ? "Add a unit, such as 7d, 12h or 500ms; -1 means no limit" : ""));
  return box;
}

/** @param {string[]} names */
const someOf = (names) => [
  names.slice(0, NAMES_SHOWN).map((name, index) => [index > 0 && ", ", code(name)]),
  names.length > NAMES_SHOWN && ` and ${format.count(names.length - NAMES_SHOWN)} more`,
];

/**
 * Warns that a config file undoes a change. A file that was applied from another machine is known only as the topic's origin.
 * @param {Topic} topic @param {(declared: Row) => boolean} isAffected @param {string} effect
 */
function declaredWarning({ declared, by_file, by_line }, isAffected, effect) {
  if (declared && isAffected(declared)) {
    return notice({ tone: "warn", title: "This topic is declared" },
      "It is declared in ", code(placeOf(declared.file, declared.line)), ". Make the change there too, or ", prose(effect), ".");
  }
  return !declared && by_file != null && notice({ tone: "warn", title: "This topic may be declared" },
    "It was created from ", code(placeOf(by_file, by_line)), ". If that file still declares this, ", prose(effect), ".");
}

export const lacksCreate = () => lacks("create") && lacks("create", "topic", null);

export function createTopic() {
  const name = input({ required: true, maxlength: 249, autofocus: true });
  const partitions = input({ type: "number", min: 1, placeholder: "default" });
  const copies = input({ type: "number", min: 1, placeholder: "default" });
  const retention = retentionInput();
  const cleanup = select([["", "default"], ["delete"], ["compact"], ["compact,delete"]]);
  const others = textarea({ rows: 2, placeholder: "max.message.bytes=4MiB" });
  const members = () => ({
    topic: name.value.trim(),
    partitions: valueOf(partitions),
    replication_factor: valueOf(copies),
    config: [
      ...(valueOf(retention) ? [`retention.ms=${valueOf(retention)}`] : []),
      ...(cleanup.value ? [`cleanup.policy=${cleanup.value}`] : []),
      ...others.value.split("\n").map((line) => line.trim().replace(/\s*=\s*/, "=")).filter(Boolean),
    ],
  });
  dialog({
    title: "Create a topic",
    action: "Create topic",
    body: [
      field("Name", name, "Letters, digits, dots, hyphens and underscores"),
      columns(field("Partitions", partitions, "You can add more later"), field("Copies", copies, "The replication factor")),
      columns(field("Retention", retention, RETENTION_HINT),
        field("Cleanup", cleanup, "compact keeps the latest of each key")),
      field("Other configs", others, "One KEY=VALUE on each line"),
    ],
    isReady: () => members().topic !== "",
    ...runs("create", members, ([{ topic }]) => {
      toast(`Created ${topic}`);
      navigate(href(["topics", topic]));
    }),
  });
}

/** @param {Topic} topic */
export function addPartitions(topic) {
  const total = input({ type: "number", min: topic.partitions + 1, value: topic.partitions + 1, required: true, autofocus: true });
  alterDialog({
    title: "Add partitions",
    action: "Add partitions",
    body: [
      declaredWarning(topic, ({ partitions }) => partitions != null, "`tidemark apply` will fail, because it cannot remove partitions"),
      field("New number of partitions", total, `The topic has ${format.plural(topic.partitions, "partition")} now`),
      notice({}, "Partitions cannot be removed again. Stored records stay where they are, but new records of the same key " +
        "may go to another partition, and so lose their order with the old ones."),
    ],
  }, () => ({ topic: topic.name, partitions: valueOf(total) }),
  () => toast(`${topic.name} has ${format.plural(Number(total.value), "partition")} now`));
}

/** @param {Topic} topic @param {Row} config a row of topic.configs */
export function editConfig(topic, { name, value, source, about }) {
  const isRetention = /retention\.ms$/.test(name);
  const box = isRetention ? retentionInput(value ?? "") : input({ value: value ?? "" });
  const unit = isRetention ? RETENTION_HINT
    : /\.ms$/.test(name) ? "Milliseconds, or a duration such as 7d" : /\.bytes$/.test(name) && "Bytes, or a size such as 16MiB";
  box.autofocus = true;
  let resets = false;
  /** @param {string} choice */
  const choose = (choice) => (box.disabled = resets = choice === "default");
  alterDialog({
    title: `Change ${name}`,
    action: "Save",
    body: [
      about && h("p.muted", about),
      declaredWarning(topic, ({ configs }) => configs.includes(name), "the next `tidemark apply` will restore the file's value"),
      source === "topic" && h("div", segmented([["own", "Set a value"], ["default", "Use the default"]], "own", choose)),
      field("Value", box, unit),
    ],
  }, () => ({ topic: topic.name, ...(resets ? { delete_config: name } : { config: `${name}=${box.value.trim()}` }) }),
  () => toast(resets ? `${name} has its default again` : `Changed ${name}`));
}

/** The controls that choose the position of a trim. `before()` is null while they are incomplete. */
function trimPosition() {
  const age = input({ value: "7d", pattern: "\\d+[a-zA-Z]+" });
  const time = timeInput();
  const offset = input({ pattern: "\\d+", inputmode: "numeric" });
  const last = input({ pattern: "[1-9]\\d*", inputmode: "numeric", value: "1000" });
  /** @param {HTMLInputElement} box @param {(text: string) => string} write */
  const read = (box, write = String) => () => (box.value !== "" && box.validity.valid ? write(box.value) : null);
  /** @type {Record<string, {label: string, node: HTMLElement | null, before: () => string | null}>} */
  const kinds = {
    age: { label: "By age", node: field("Delete records older than", age, "Such as 7d, 12h or 30m"), before: read(age) },
    time: {
      label: "By time",
      node: field("Delete records before", time, "Local time"),
      before: read(time, (text) => new Date(text).toISOString().replace(".000", "")),
    },
    offset: { label: "By offset", node: field("Delete records before offset", offset, "This record stays"), before: read(offset) },
    last: { label: "Keep the last", node: field("Records to keep", last, "In each partition"), before: read(last, (text) => `-${text}`) },
    all: { label: "All records", node: null, before: () => "end" },
  };
  let chosen = kinds.age;
  const slot = h("div", chosen.node);
  const choice = segmented(Object.entries(kinds).map(([key, { label }]) => [key, label]), "age", (key) => {
    chosen = kinds[key];
    slot.replaceChildren(chosen.node ?? "");
  });
  return { choice, slot, before: () => chosen.before() };
}

/** @param {Row[]} rows of a dry run; only whole log files free space */
function trimSpace(rows) {
  if (rows[0].freed_bytes === undefined) return false;
  /** @param {string} key */
  const sum = (key) => rows.reduce((bytes, row) => bytes + Number(row[key] ?? 0), 0);
  const [most] = rows.filter((row) => row.held_until).sort((a, b) => Number(b.held_bytes) - Number(a.held_bytes));
  return h("p", `It frees ${format.bytes(sum("freed_bytes"))}.`, sum("held_bytes") > 0 &&
    ` ${format.bytes(sum("held_bytes"))} stay in files that also have newer records. ` + (most
      ? `Offset ${most.held_until} would free those of partition ${most.partition}.`
      : "Those are not committed yet: trim again when they are."));
}

/** @param {Row[]} rows of a dry run that would delete something @param {HTMLElement[]} warnings */
function trimPreview(rows, warnings) {
  if (rows.length === 0) return notice({}, "No record is before this position, so there is nothing to delete.");
  const total = rows.reduce((sum, row) => sum + BigInt(row.would_delete), 0n);
  return [
    warnings,
    h("p", h("strong", `This deletes ${format.plural(total, "record")} in ${format.plural(rows.length, "partition")}.`), " It cannot be undone."),
    trimSpace(rows),
    plainTable([
      { key: "partition", label: "Partition" },
      { key: "first_offset", label: "New first offset", numeric: true },
      { key: "end_offset", label: "End", numeric: true, wide: true },
      { key: "would_delete", label: "Deletes", numeric: true },
    ], rows.slice(0, PREVIEW_ROWS)),
    rows.length > PREVIEW_ROWS && h("div.hint", `And ${format.plural(rows.length - PREVIEW_ROWS, "more partition")}`),
  ];
}

/** @param {Topic} topic */
export function trimTopic({ name, partitions }) {
  const position = trimPosition();
  const partition = input({ type: "number", min: 0, max: partitions - 1, placeholder: "all" });
  const preview = h("div.stack");
  const members = () => ({ topic: name, before: position.before(), partition: valueOf(partition) });
  /** `rows` are the partitions of the preview that lose records. */
  let current = { key: "", cancel: new AbortController(), rows: /** @type {Row[]} */ ([]) };
  /** @param {typeof current} run */
  const load = async (run) => {
    const { signal } = run.cancel;
    try {
      const all = await call("topic.trim", { ...members(), dry_run: true }, { signal });
      run.rows = all.filter((row) => row.would_delete > 0);
      patch(preview, trimPreview(run.rows, warningsOf(all)));
      box.update();
    } catch (error) {
      if (!signal.aborted) patch(preview, notice({ tone: "bad" }, sentence(error.message)));
    }
  };
  /** The button works only while the preview belongs to the controls. */
  const hasPreview = () => {
    const key = JSON.stringify(members());
    if (key !== current.key) {
      const run = { key, cancel: new AbortController(), rows: [] };
      current.cancel.abort();
      current = run;
      patch(preview, position.before() === null ? h("p.muted", "Enter a valid position to see a preview.") : loading());
      if (position.before() !== null) setTimeout(() => run.cancel.signal.aborted || load(run), PREVIEW_DELAY_MS);
    }
    return current.rows.length > 0;
  };
  // Most positions move while the user confirms. The limit keeps the records that the preview has not counted.
  const onSubmit = async () => {
    const limit = Object.fromEntries(current.rows.map((row) => [row.partition, row.first_offset]));
    const rows = await call("topic.trim", { ...members(), limit });
    toast(`Deleted ${format.plural(rows.reduce((sum, row) => sum + BigInt(row.deleted ?? 0), 0n), "record")}`);
  };
  const box = dialog({
    title: "Delete the oldest records",
    action: "Delete records",
    danger: true,
    confirmName: name,
    body: [h("div", position.choice), columns(position.slot, field("Partition", partition)), preview],
    isReady: hasPreview,
    command: () => (position.before() === null ? null : wordsOf("trim", members())),
    onSubmit,
  });
  box.signal.addEventListener("abort", () => current.cancel.abort());
}

/** @param {Topic} topic */
export function deleteTopic(topic) {
  const { name, views } = topic;
  const isView = topic.view_of != null;
  const losses = h("div");
  const warnings = h("div.stack", loading());
  let isJudged = false;
  const { signal, update } = dialog({
    title: isView ? "Delete the view" : "Delete the topic",
    action: isView ? "Delete view" : "Delete topic",
    danger: true,
    confirmName: name,
    body: [
      declaredWarning(topic, () => true, "the next `tidemark apply` will create it again"),
      h("p", isView ? "This deletes the view and its committed offsets. The records of its source stay."
        : "This deletes the topic, its records and its committed offsets. It cannot be undone."),
      views.length > 0 && notice({ tone: "warn" }, "Delete its views first: ", someOf(views.map((view) => view.name)), "."),
      warnings,
      losses,
    ],
    isReady: () => isJudged,
    ...runs("delete", () => ({ topic: name }), () => {
      toast(`Deleted ${name}`);
      navigate(href(["topics"]));
    }),
  });
  // A dry run can also fail because a broker is down, and that must not block the deletion.
  call("topic.delete", { topic: name, dry_run: true }, { signal })
    .then(warningsOf, (error) => notice({ tone: "bad" }, sentence(error.message)))
    .then((found) => {
      patch(warnings, found);
      isJudged = true;
      update();
    });
  const text = sql`select sum(high_watermark - log_start) as records, sum(bytes) as bytes, max(last_read_at) as read_at,
    sum(tiered_bytes) as tiered_bytes, (select json_group_array(distinct group_id) from offsets) as groups from partitions`;
  losses.append(live({ signal }, (signal) => query(text, { signal, onlyTopic: name }), ([row]) => facts([
    !isView && ["Records", `${format.count(row.records)} (${format.bytes(row.bytes)})`],
    row.tiered_bytes > 0 && ["In the store", format.bytes(row.tiered_bytes)],
    row.read_at != null && ["Last read", format.ago(row.read_at)],
    ["Groups", row.groups === "[]" ? (session.superuser ? "None" : "None that you may describe") : someOf(JSON.parse(row.groups))],
  ])));
}
