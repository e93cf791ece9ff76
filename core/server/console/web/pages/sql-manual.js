// The example queries and the tables of docs/sql.md, and the completion of their names.

/** @typedef {{name: string, text: string}} Described */
/** @typedef {{questions: {title: string, query: string}[], tables: (Described & {columns: Described[]})[]}} Manual */

const KEYWORDS = ("select from where group order by having limit offset join left using on as and or not in is null like glob " +
  "between distinct asc desc case when then else end with union all over exists").split(" ");
const FUNCTIONS = ("count sum min max avg round now ago iif coalesce ifnull cast length substr instr hex date datetime " +
  "json_each json_valid group_concat").split(" ");

/** @param {string} markdown */
const plain = (markdown) => markdown.replace(/\[([^\]]*)\]\([^)]*\)|\*\*/g, "$1").replace(/\s+/g, " ").trim();

/** @param {AbortSignal} signal @returns {Promise<Manual>} */
export async function loadManual(signal) {
  const response = await fetch("docs/sql.md", { signal });
  if (!response.ok) throw new Error(`cannot load docs/sql.md: status ${response.status}`);
  /** @type {Manual} */
  const manual = { questions: [], tables: [] };
  for (const section of (await response.text()).split(/^#{2,3} /m)) {
    const [title, intro = ""] = section.split("\n\n");
    const query = /```sql\n([^]*?)\n```/.exec(section)?.[1];
    const name = /^`(\w+)`$/.exec(title)?.[1];
    if (query && title.endsWith("?")) manual.questions.push({ title, query });
    if (!name) continue;
    const rows = /\| column \|.*\n((?:\|.*\n)+)/.exec(section)?.[1] ?? "";
    const columns = [...rows.matchAll(/^\| `(.*?)` \| (.*) \|$/gm)]
      .flatMap((row) => row[1].split("`, `").map((column) => ({ name: column, text: plain(row[2]) })));
    manual.tables.push({ name, text: plain(intro), columns });
  }
  return manual;
}

/**
 * The words that can follow `before` in a query.
 * @param {Manual} manual @param {string} query @param {string} before
 * @returns {import("../ui/editor.js").Completion[]}
 */
export function completions({ tables }, query, before) {
  const names = tables.map(({ name }) => ({ text: name, hint: "table" }));
  if (/\b(from|join)\s+$/i.test(before)) return names;
  const sources = [...query.toLowerCase().matchAll(/\b(?:from|join)\s+(\w+)(?=(?:\s+(?:as\s+)?(\w+))?)/g)];
  const qualifier = /(\w+)\.$/.exec(before)?.[1].toLowerCase();
  const used = sources.filter((source) => !qualifier || source.slice(1).includes(qualifier)).map((source) => source[1]);
  const columns = tables.filter(({ name }) => used.length === 0 || used.includes(name))
    .flatMap((table) => table.columns.map(({ name }) => ({ text: name, hint: used.length > 0 ? table.name : "column" })));
  const words = qualifier ? columns
    : [...KEYWORDS.map((text) => ({ text })), ...columns, ...FUNCTIONS.map((text) => ({ text, hint: "function" })), ...names];
  return words.filter((word, index) => words.findIndex(({ text }) => text === word.text) === index);
}
