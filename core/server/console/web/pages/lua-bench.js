// The editor that runs a plugin while the user types. The playground and the page of dead letters share it.
import { ApiError, badge, card, editor, field, format, h, input, loadStyle, notice, patch, prose, textarea } from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */
/**
 * @typedef {object} Plugin The members with which a verb takes a plugin.
 * @property {string} name
 * @property {string} source
 * @property {string} options a JSON object
 * @property {{name: string, text: string}[]} [files] the libraries that it requires
 */
/** @typedef {{file: string | null, line: number, message: string}} Fault */

const TYPING_DELAY_MS = 350;

/**
 * Splits "plugins/x.lua:12: text".
 * @param {string} text @returns {Fault}
 */
export function faultOf(text) {
  const [, file, line, message] = /^([^\s:]+\.lua)(?::(\d+))?: ([^]*)/.exec(text) ?? [];
  return { file: file ?? null, line: Number(line ?? 0), message: message ?? text };
}

/** @param {Fault} fault */
const faultText = ({ file, line, message }) => prose(file ? `${file}${line ? `:${line}` : ""}: ${message}` : message);

/**
 * The plugin that the user last edited under this key, in this tab.
 * @param {string} key @returns {Plugin | null}
 */
export const draftOf = (key) => JSON.parse(sessionStorage.getItem(`draft:${key}`) ?? "null");

/**
 * Runs `work`, and cancels its previous run. soon() waits for a pause in the typing.
 * @param {AbortSignal} leaving @param {(signal: AbortSignal) => Promise<void>} work
 */
export function latestRun(leaving, work) {
  let current = new AbortController();
  let timer = 0;
  const cancel = () => {
    clearTimeout(timer);
    current.abort();
  };
  const now = () => {
    cancel();
    if (leaving.aborted) return;
    current = new AbortController();
    work(current.signal);
  };
  const soon = () => {
    cancel();
    timer = setTimeout(now, TYPING_DELAY_MS);
  };
  leaving.addEventListener("abort", cancel);
  return { now, soon };
}

/**
 * The first failure of a run, with the number of records that failed at the same line.
 * @param {string[]} failures
 */
function firstFailure(failures) {
  const faults = failures.map(faultOf);
  const count = faults.filter(({ file, line }) => file === faults[0].file && line === faults[0].line).length;
  return faults.slice(0, 1).map((fault) => ({ ...fault, message: `${fault.message} (${format.plural(count, "record")})` }));
}

/**
 * @param {{title: string, hint: string, draft: string, plugin: Plugin, height: number, actions?: import("../ui.js").Child,
 *   onChange: () => void, onRun: () => void}} options `draft` is the key for draftOf()
 */
export async function luaBench({ title, hint, draft, plugin, height, actions, onChange, onRun }) {
  let { files } = plugin;
  /** @returns {Plugin} */
  const current = () => ({ name: name.value, source: code.value(), options: options.value.trim() || "{}", files });
  const edited = () => {
    sessionStorage.setItem(`draft:${draft}`, JSON.stringify(current()));
    onChange();
  };
  const [code] = await Promise.all([
    editor({ mode: "lua", label: "Lua", value: plugin.source, height, onChange: edited, onRun }), loadStyle("pages/lua.css")]);
  const name = input({ value: plugin.name, oninput: edited });
  const options = textarea({ value: plugin.options, rows: 1, placeholder: "{}", oninput: edited });
  const status = h("span", { role: "status" });
  const faults = h("div.stack");
  const node = card({ title, hint, actions: [status, actions], flush: true }, code.node,
    h("div.lua-foot.stack", faults, h("div.lua-fields", field("Name", name), field("Options, as JSON", options))));

  /** @param {Fault[]} errors @param {Fault[]} warnings */
  const showFaults = (errors, warnings) => {
    const marked = errors.find(({ file, line }) => line > 0 && file === `plugins/${name.value}.lua`);
    if (marked) code.showError(marked);
    else code.clearError();
    patch(faults,
      errors.filter((fault) => fault !== marked).map((fault) => notice({ tone: "bad" }, faultText(fault))),
      warnings.map((fault) => notice({ tone: "warn" }, faultText(fault))));
  };

  return {
    node,
    plugin: current,
    focus: code.focus,
    /** @param {Plugin} next */
    setPlugin(next) {
      files = next.files;
      name.value = next.name;
      options.value = next.options;
      code.setValue(next.source);
      edited();
    },
    /**
     * Sends a verb with the plugin, and shows the plugin's errors. Returns null if it does not load.
     * @param {(members: Plugin, onRow: (row: Row) => void) => Promise<unknown>} send
     * @param {(row: Row) => string | null | undefined} failureOf
     */
    async run(send, failureOf) {
      /** @type {Row[]} */
      const rows = [];
      try {
        await send(current(), (row) => rows.push(row));
      } catch (error) {
        if (!(error instanceof ApiError) || !rows.some((row) => row.good === false)) throw error;
      }
      const loaded = /** @type {Row} */ (rows.find((row) => "good" in row));
      const failures = rows.flatMap((row) => failureOf(row) ?? []);
      showFaults([...loaded.errors, ...firstFailure(failures)], loaded.warnings);
      patch(status, loaded.good ? badge(loaded.kind, failures.length > 0 ? "warn" : "ok") : badge("does not load", "bad"));
      return loaded.good ? { loaded, rows } : null;
    },
  };
}

/** @typedef {Awaited<ReturnType<typeof luaBench>>} Bench */
