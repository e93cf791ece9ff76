// The subjects of the schema registry.
import { badge, button, card, code, command, empty, h, href, page, pagedQuery, sql, table } from "../ui.js";

/** Schemas rarely change. */
const EVERY_MS = 10_000;

/** @type {Record<string, string>} */
export const TYPES = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" };

/** SQLite takes schema_id from the row with the highest version. */
const SUBJECTS = sql`select v.*, type,
    coalesce(s.compatibility, d.compatibility, 'BACKWARD') as compatibility, coalesce(s.mode, d.mode, 'READWRITE') as mode
  from (select subject, max(version) as version, schema_id from schema_versions where not deleted group by subject) v
  join schemas on id = schema_id left join subjects s on s.subject = v.subject left join subjects d on d.subject = '*'`;

/** @param {string} mode */
export const modeBadge = (mode) => mode !== "READWRITE" && badge(mode, "warn");

const noSchemas = () => empty({
  title: "No schemas yet",
  text: ["Producers register their schemas at a listener with ", code("registry = true"), ". You can also declare ",
    code("schemas"), " in config.lua. If you have another registry, copy it first:"],
  icon: "schemas",
}, command(["tidemark", "schema", "import", "URL"]), button("Read the guide", { href: href(["help"], { page: "core/docs/schemas.md" }) }));

/** @param {import("../ui.js").View} view */
export default function (view) {
  return page({ title: "Schemas" }, card({ flush: true }, table(view, {
    everyMs: EVERY_MS,
    search: "Search subjects, or an id",
    sort: "subject",
    columns: [
      { key: "subject", label: "Subject", sortable: true, format: (name) => h("a.clip", { href: href(["schemas", name]), title: name }, name) },
      { key: "type", label: "Type", sortable: true, format: (type) => TYPES[type] },
      { key: "compatibility", label: "Compatibility", sortable: true, wide: true, cell: (row) => [row.compatibility, " ", modeBadge(row.mode)] },
      { key: "version", label: "Latest version", numeric: true, sortable: true, format: String },
      { key: "schema_id", label: "Id", numeric: true, sortable: true, wide: true, format: String },
    ],
    load: (state) => pagedQuery(sql`${SUBJECTS} where instr(lower(v.subject), lower(${state.search}))
      or v.subject in (select subject from schema_versions where cast(schema_id as text) = ${state.search})`, state),
    empty: noSchemas,
  })));
}
