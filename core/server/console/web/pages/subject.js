// A subject of the schema registry: a version, and its differences from another version.
import {
  ApiError, badge, button, call, card, codeBlock, columns, copy, empty, facts, field, format, h, href, link, loadStyle, navigate, page,
  query, select, sql, toolbar,
} from "../ui.js";
import { compare } from "./lua-diff.js";
import { colorJson, indentJson, visible } from "./record-fields.js";
import { TYPES, modeBadge } from "./schemas.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {{tag: "del" | "ins" | "div", lines: string[]}} Run Neighbouring lines that were removed, added or kept. */

const CONTEXT_LINES = 4;
const LINE_PAIRS_MAX = 16_000_000;

/**
 * SQL has only the registered form of a schema. The registry also prints a Protobuf descriptor as text.
 * @param {string} target @param {AbortSignal} signal @returns {Promise<Row>}
 */
async function get(target, signal) {
  const [{ status, body }] = await call("registry.request", { method: "GET", target }, { signal });
  const answer = JSON.parse(body);
  if (status !== 200) throw new ApiError(answer.message, answer);
  return answer;
}

/** @param {Row} version */
const textOf = ({ schema, schemaType }) =>
  visible(schemaType === "PROTOBUF" ? schema.replace(/\r\n?/g, "\n").trimEnd() : indentJson(schema));

/**
 * Two versions may differ only in their references, so these count as lines.
 * @param {Row} version @returns {string[]}
 */
const linesOf = (version) => [
  ...(version.references ?? []).map((/** @type {Row} */ one) => visible(`// ${one.name} = ${one.subject}, version ${one.version}`)),
  ...textOf(version).split("\n"),
];

/** @param {string[]} before @param {string[]} after */
function runsOf(before, after) {
  const [a, b] = [before, after].map((lines) => lines.map((line) => line.replace(/,$/, "")));
  const [left, right] = compare(a, b, LINE_PAIRS_MAX);
  /** @type {Run[]} */
  const runs = [];
  for (let i = 0, j = 0; i < left.length || j < right.length;) {
    const tag = left[i]?.differs ? "del" : right[j].differs ? "ins" : "div";
    if (runs[runs.length - 1]?.tag !== tag) runs.push({ tag, lines: [] });
    runs[runs.length - 1].lines.push(tag === "del" ? before[i] : after[j]);
    if (tag !== "ins") i++;
    if (tag !== "del") j++;
  }
  return runs;
}

/** @param {Run} run */
function drawRun({ tag, lines }) {
  const sign = { del: "−", ins: "+", div: " " }[tag];
  /** @param {string[]} some */
  const block = (some) => h(tag, some.map((line) => `${sign} ${line}`).join("\n"));
  const hidden = lines.length - 2 * CONTEXT_LINES;
  if (tag !== "div" || hidden < 2) return block(lines);
  return [block(lines.slice(0, CONTEXT_LINES)), h("div.faint", `  … ${format.count(hidden)} equal lines`), block(lines.slice(-CONTEXT_LINES))];
}

/** @param {Row} before @param {Row} after */
function differencesCard(before, after) {
  const runs = runsOf(linesOf(before), linesOf(after));
  return card({ title: "Differences", hint: `From version ${before.version} to version ${after.version}` },
    runs.some((run) => run.tag !== "div") ? codeBlock(runs.map(drawRun)) : h("p.muted", "The two versions are equal."));
}

/** @param {Row} version */
const textCard = (version) => card({
  title: "Schema",
  hint: `Version ${version.version}`,
  actions: button("Copy", { icon: "copy", small: true, onclick: () => copy(version.schema) }),
}, codeBlock(version.schemaType === "PROTOBUF" ? textOf(version) : colorJson(textOf(version))));

/** @param {Row} version @param {string} level */
const detailsCard = ({ id, schemaType = "AVRO", references }, level) => card({ title: "Details" }, facts([
  ["Type", TYPES[schemaType]],
  ["Id", String(id)],
  ["Compatibility", level],
  references && ["References", references.map((/** @type {Row} */ { name, subject, version }) =>
    h("div", name, " = ", link(`${subject}, version ${version}`, href(["schemas", subject], { version }))))],
]));

/** @param {string} subject @param {Row[]} versions @param {number} version @param {number} [from] */
function choices(subject, versions, version, from) {
  const options = versions.map((one) => [one.version, `${one.version} (id ${one.schema_id}${one.deleted ? ", deleted" : ""})`]);
  const shown = select(options, { onchange: () => navigate(href(["schemas", subject], { version: shown.value })) });
  const other = select([["none"], ...options.filter(([number]) => number !== version)],
    { onchange: () => navigate(href(["schemas", subject], { version, from: other.value })) });
  shown.value = String(version);
  other.value = String(from ?? "none");
  return toolbar(field("Version", shown), versions.length > 1 && field("Compare with", other));
}

/** @param {import("../ui.js").View} view */
export default async function ({ params: { subject }, query: wanted, signal }) {
  const heading = { title: subject, crumbs: [["Schemas", href(["schemas"])]] };
  const versions = await query(sql`select * from schema_versions where subject = ${subject} order by version desc`, { signal });
  /** @param {string} name @param {Row} [otherwise] */
  const choose = (name, otherwise) => (wanted.has(name) ? versions.find((one) => String(one.version) === wanted.get(name)) : otherwise)?.version;
  const number = choose("version", versions.find((one) => !one.deleted) ?? versions[0]);
  const from = choose("from", versions.find((one) => !one.deleted && one.version < number));
  if (!number) {
    return page(heading, card({}, empty({ title: versions.length > 0 ? "No such version" : "No such subject", icon: "search" },
      button("Show all subjects", { href: href(["schemas"]) }))));
  }
  const name = encodeURIComponent(subject);
  const [version, before, { compatibilityLevel }, { mode }] = await Promise.all([
    get(`/subjects/${name}/versions/${number}?deleted=true`, signal),
    from && get(`/subjects/${name}/versions/${from}?deleted=true`, signal),
    get(`/config/${name}?defaultToGlobal=true`, signal),
    get(`/mode/${name}?defaultToGlobal=true`, signal),
    loadStyle("pages/subject.css"),
  ]);
  return page({ ...heading, badges: [version.deleted && badge("deleted", "bad"), modeBadge(mode)] },
    choices(subject, versions, number, from),
    detailsCard(version, compatibilityLevel),
    h("div.schema-texts", columns(textCard(version), before && differencesCard(before, version))));
}
