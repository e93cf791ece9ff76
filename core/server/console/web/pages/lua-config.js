// The options of a plugin, as the command line and config.lua take them.
import { luaText, parseJson, stringifyJson } from "../ui.js";

/** @typedef {import("./lua-bench.js").Plugin} Plugin */

/** Stands for a secret, which the console cannot read. The place of the secret follows. */
const SECRET_PREFIX = "placeholder for the secret ";
const LUA_KEYWORDS = new Set(
  "and break do else elseif end false for function goto if in local nil not or repeat return then true until while".split(" "));

/** @param {any} value @returns {any} */
function replaceSecrets(value) {
  if (value === null || typeof value !== "object") return value;
  if (typeof value.$secret === "string") return SECRET_PREFIX + value.$secret;
  return Array.isArray(value) ? value.map(replaceSecrets)
    : Object.fromEntries(Object.entries(value).map(([name, item]) => [name, replaceSecrets(item)]));
}

/**
 * Stored options, with a placeholder for each secret.
 * @param {string} options
 */
export const withoutSecrets = (options) => (options.includes("$secret") ? stringifyJson(replaceSecrets(parseJson(options))) : options);

/**
 * The options that the user has typed; none while they are not JSON.
 * @param {Plugin} plugin @returns {[string, any][]}
 */
function optionsOf({ options }) {
  try {
    return Object.entries(parseJson(options));
  } catch {
    return [];
  }
}

/**
 * The words of --option.
 * @param {Plugin} plugin
 */
export const optionWords = (plugin) => optionsOf(plugin).map(([name, value]) =>
  ["--option", `${name}=${typeof value === "string" && /^(?!true$|false$|null$)[a-z][\w.-]*$/i.test(value) ? value : stringifyJson(value)}`]);

/** @param {string} name */
const luaKey = (name) => (/^[a-z_]\w*$/i.test(name) && !LUA_KEYWORDS.has(name) ? name : `[${luaText(name)}]`);

/** @param {[string, any]} entry */
const luaEntry = ([name, value]) => `${luaKey(name)} = ${luaValue(value)}`;

/** @param {any} value @returns {string} */
function luaValue(value) {
  if (typeof value === "string") return value.startsWith(SECRET_PREFIX) ? `secret ${luaText(value.slice(SECRET_PREFIX.length))}` : luaText(value);
  if (value === null) return "nil";
  if (typeof value !== "object") return String(value);
  const items = Array.isArray(value) ? value.map(luaValue) : Object.entries(value).map(luaEntry);
  return items.length === 0 ? "{}" : `{ ${items.join(", ")} }`;
}

/** @param {string} table @param {string} name @param {string[]} lines */
const declaration = (table, name, lines) => `${table} = {\n  ${luaKey(name)} = {\n${lines.map((text) => `    ${text},\n`).join("")}  },\n}\n`;

/**
 * The lines of config.lua that attach a plugin.
 * @param {Plugin} plugin
 * @param {{topic: string, kind: string, view?: string | null, pipeline?: {to: string[], lookup: string[]}, settings: [string, any][]}} use
 *   With `view`, it runs in that view of the topic. `settings` stand beside the options.
 */
export function configLines(plugin, { topic, kind, view, pipeline, settings }) {
  const entries = [...optionsOf(plugin), ...settings].map(luaEntry);
  const item = entries.length === 0 ? luaText(plugin.name) : `{ ${[luaText(plugin.name), ...entries].join(", ")} }`;
  if (pipeline) {
    const lookup = pipeline.lookup.length > 0 ? [`lookup = ${luaValue(pipeline.lookup)}`] : [];
    return declaration("pipelines", plugin.name, [`from = ${luaText(topic)}`, `to = ${luaValue(pipeline.to)}`, ...lookup, `processor = ${item}`]);
  }
  if (kind === "router") return declaration("groups", "workers", [`queue = { dead_letter = true, router = ${item} }`]);
  const line = kind === "partitioner" ? `partitioner = ${item}` : `serializers = { ${item} }`;
  return view ? declaration("views", view, [`from = ${luaText(topic)}`, line]) : declaration("topics", topic, [line]);
}
