// The manual, which the build packs into the program. It reads only the Markdown that the manual uses.
import { ApiError, button, card, code, codeBlock, h, href, link, loadStyle, page, plainTable } from "../ui.js";

/** @typedef {import("../ui.js").Child} Child */

const FIRST_PAGE = "core/docs/console.md";
const CONTENTS = "core/docs/README.md";
const PACKED = /^(core\/docs(\/reference)?|plugins)\/[\w-]+\.md$/;
/** Fenced code, indented code, a heading, or the lines up to an empty line or a fence. */
const BLOCK = /^```.*\n[^]*?^```$|^ {4}.*(?:\n+ {4}.*)*|^#+ .*|^.+(?:\n(?!```).+)*/gm;
const SPAN = /(`[^`]+`|\*\*[^]+?\*\*|\*\w[\w ]*\*|\[[^\][]+\]\([^)\s]+\))/;
const ITEM = /^(?:[*-]|\d+\.) /m;

/**
 * A link out of the manual becomes text.
 * @param {Child} text @param {string} target @param {string} file
 */
function linkOf(text, target, file) {
  const url = new URL(target, `file:///${file}`);
  const path = url.pathname.slice(1);
  return url.protocol === "file:" && PACKED.test(path) ? link(text, href(["help"], { page: path, at: url.hash.slice(1) })) : text;
}

/** @param {string} text @param {string} file @returns {Child} */
function spansOf(text, file) {
  return text.split(SPAN).map((part, index) => {
    if (index % 2 === 0) return part;
    if (part.startsWith("`")) return code(part.slice(1, -1));
    if (part.startsWith("**")) return h("strong", spansOf(part.slice(2, -2), file));
    if (part.startsWith("*")) return h("em", part.slice(1, -1));
    const [label, target] = part.slice(1, -1).split("](");
    return linkOf(spansOf(label, file), target, file);
  });
}

/** @param {string} text @param {string} file */
function tableOf(text, file) {
  const [head, , ...rows] = text.split("\n").map((line) =>
    line.split(/(?<!\\)\|/).slice(1, -1).map((cell) => spansOf(cell.trim().replaceAll("\\|", "|"), file)));
  return plainTable(head.map((label, index) => ({ label, cell: (row) => row[index] })), rows);
}

/** @param {string} text @param {string} file */
function blockOf(text, file) {
  const [, level, title] = /^(#+) (.*)/.exec(text) ?? [];
  if (title) return h(level.length > 2 ? "h3" : "h2", { id: title.toLowerCase().replace(/[^\w -]/g, "").replaceAll(" ", "-") }, spansOf(title, file));
  if (text.startsWith("```")) return codeBlock(text.split("\n").slice(1, -1).join("\n"));
  if (text.startsWith("    ")) return codeBlock(text.replace(/^ {4}/gm, ""));
  if (text.startsWith("|")) return tableOf(text, file);
  if (text.search(ITEM) !== 0) return h("p", spansOf(text, file));
  const start = /^\d+/.exec(text)?.[0];
  return h(start ? "ol" : "ul", { start }, text.split(ITEM).slice(1).map((item) => h("li", spansOf(item, file))));
}

/** @param {import("../ui.js").View} view */
export default async function ({ query, signal }) {
  const file = query.get("page") ?? FIRST_PAGE;
  await loadStyle("pages/help.css");
  const response = PACKED.test(file) ? await fetch(`manual/${file}`, { signal }) : null;
  if (!response?.ok) throw new ApiError("the manual has no such page");
  const [title, ...blocks] = (await response.text()).replace(/^(<!--.*-->|!\[.*)$/gm, "").match(BLOCK) ?? [""];
  requestAnimationFrame(() => (document.getElementById(query.get("at") ?? "") ?? document.body).scrollIntoView());
  return page({ title: title.replace(/^# |`/g, ""), actions: file !== CONTENTS && button("The whole manual", { href: href(["help"], { page: CONTENTS }) }) },
    card({}, h("div.stack.manual", blocks.map((block) => blockOf(block, file)))));
}
