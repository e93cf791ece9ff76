// The editor for SQL and Lua. This is the only file that uses CodeMirror, which loads with the first editor.
import { h, loadScript, loadStyle } from "../dom.js";

/** @typedef {{text: string, hint?: string}} Completion */
/**
 * @typedef {object} EditorOptions
 * @property {"sql" | "lua"} mode
 * @property {string} label
 * @property {string} [value]
 * @property {string} [placeholder]
 * @property {number} [height] the least height in pixels
 * @property {boolean} [readOnly]
 * @property {number} [line] the line that is in view at first
 * @property {(text: string) => void} [onChange] is called for the user's changes, not for setValue()
 * @property {() => void} [onRun] is called for Ctrl-Enter
 * @property {(text: string, before: string) => Completion[]} [complete] the words that fit after `before`
 */

const MODES = { sql: "text/x-sqlite", lua: "lua" };
const COMPLETIONS_MAX = 50;

/** @param {any} mirror @param {NonNullable<EditorOptions["complete"]>} complete */
function completionsAt(mirror, complete) {
  const to = mirror.getCursor();
  const word = /\w*$/.exec(mirror.getLine(to.line).slice(0, to.ch))?.[0] ?? "";
  const from = { line: to.line, ch: to.ch - word.length };
  const fitting = complete(mirror.getValue(), mirror.getRange({ line: 0, ch: 0 }, from))
    .filter(({ text }) => text.toLowerCase().startsWith(word.toLowerCase()));
  // After a whole word, Enter must begin a new line.
  const list = fitting.some(({ text }) => text === word) ? [] : fitting.slice(0, COMPLETIONS_MAX);
  return {
    from,
    to,
    list: list.map(({ text, hint }) => ({ text, render: (/** @type {Element} */ item) => item.append(h("span", text), h("small", hint)) })),
  };
}

/** @param {any} mirror @param {NonNullable<EditorOptions["complete"]>} complete */
function addCompletion(mirror, complete) {
  const show = () => mirror.showHint({ hint: () => completionsAt(mirror, complete), completeSingle: false });
  mirror.addKeyMap({ "Ctrl-Space": show });
  mirror.on("inputRead", (/** @type {any} */ _, /** @type {any} */ change) => {
    const isCode = !/string|comment|number/.test(mirror.getTokenTypeAt(mirror.getCursor()) ?? "");
    if (isCode && !mirror.state.completionActive && /^[\w.]$/.test(change.text.join("\n"))) show();
  });
}

/** @param {any} mirror @param {{line: number, column?: number, message: import("../dom.js").Child}} error @returns {() => void} removes the marks */
function markError(mirror, { line, column, message }) {
  const index = Math.min(Math.max(line - 1, 0), mirror.lineCount() - 1);
  const handle = mirror.addLineClass(index, "background", "editor-error-line");
  const marks = [mirror.addLineWidget(index, h("div.editor-error", { role: "alert", "data-line": index + 1 }, message))];
  if (column !== undefined) {
    const length = /^\w*/.exec(mirror.getLine(index).slice(column - 1))?.[0].length || 1;
    marks.push(mirror.markText({ line: index, ch: column - 1 }, { line: index, ch: column - 1 + length }, { className: "editor-error-word" }));
  }
  return () => {
    mirror.removeLineClass(handle, "background", "editor-error-line");
    for (const mark of marks) mark.clear();
  };
}

/** @param {EditorOptions} options */
export async function editor({ mode, label, value = "", placeholder, height = 160, readOnly, line, onChange, onRun, complete }) {
  await Promise.all([loadScript("lib/codemirror.js"), loadStyle("lib/codemirror.css")]);
  const node = h("div.editor", { "data-own": true, tabindex: -1, onfocus: () => mirror.focus() });
  const run = () => {
    mirror.closeHint();
    onRun?.();
  };
  const mirror = /** @type {any} */ (window).CodeMirror(node, {
    value,
    placeholder,
    readOnly,
    mode: MODES[mode],
    theme: "tidemark",
    screenReaderLabel: label,
    lineNumbers: true,
    lineWrapping: true,
    matchBrackets: true,
    indentUnit: mode === "lua" ? 2 : 4,
    // Tab moves the focus, so that the keyboard can leave the editor.
    extraKeys: { "Ctrl-Enter": run, "Cmd-Enter": run, Tab: false, "Shift-Tab": false },
  });
  node.style.setProperty("--editor-height", `${height}px`);
  // CodeMirror can measure its text only once it is on the page.
  new ResizeObserver(() => {
    mirror.refresh();
    if (line && node.isConnected) {
      mirror.scrollTo(0, mirror.heightAtLine(line - 1, "local") - height / 2);
      line = undefined;
    }
  }).observe(node);
  if (complete) addCompletion(mirror, complete);
  mirror.on("change", (/** @type {any} */ _, /** @type {any} */ change) => change.origin !== "setValue" && onChange?.(mirror.getValue()));
  let unmark = () => {};
  const clearError = () => {
    unmark();
    unmark = () => {};
  };
  return {
    node,
    clearError,
    /** @returns {string} */
    value: () => mirror.getValue(),
    /** @param {string} text */
    setValue(text) {
      clearError();
      mirror.setValue(text);
    },
    focus: () => void mirror.focus(),
    /**
     * Lines and columns count from 1.
     * @param {{line: number, column?: number, message: import("../dom.js").Child}} error
     */
    showError(error) {
      clearError();
      unmark = markError(mirror, error);
    },
  };
}
