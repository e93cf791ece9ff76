// The calls to the broker, the login, and polling.
import { parseJson, stringifyJson } from "./json.js";

/** @typedef {Record<string, any>} Row */

/** The largest answer that a page keeps in memory. */
export const ANSWER_BYTES_MAX = 64 << 20;
const POLL_MS = 2000;
const POLL_MAX_MS = 30_000;
/** After a slow answer, a poll waits this many times as long as the answer took. */
const POLL_BACKOFF = 4;
/** A tab that nobody has touched for this long may be forgotten, so it keeps the broker busy for only 2 % of the time. */
const UNATTENDED_MS = 120_000;
const UNATTENDED_BACKOFF = 50;
const UNATTENDED_POLL_MAX_MS = 120_000;

/** The login. `security` tells whether the cluster has users with passwords. */
export const session = { user: "", superuser: false, read_only: false, security: false, cluster: "", broker: 0, version: "" };

/** Has the events "lost" and "found" of the connection, "logout", "refresh", and "stale" when isStale() changes. */
export const events = new EventTarget();

export class ApiError extends Error {
  /** @param {string} message @param {Row} [row] the line of the answer that has the error */
  constructor(message, row = {}) {
    super(message);
    this.row = row;
    this.isDenied = Boolean(row.denied || row.is_denied);
    this.isLost = Boolean(row.lost);
    this.needsLogin = row.status === 401;
  }
}

/** @param {AbortSignal} [signal] @returns {never} */
function failAsLost(signal) {
  if (signal?.aborted) throw signal.reason;
  events.dispatchEvent(new Event("lost"));
  throw new ApiError("the broker does not answer; check that it runs", { lost: true });
}

/** @param {string} name @param {Row} members @param {AbortSignal} [signal] */
async function post(name, members, signal) {
  // All tabs share the cookie, so they share its token too. Unlike the cookie, the storage belongs to one port.
  const headers = { "Content-Type": "application/json", "X-CSRF-Token": localStorage.getItem("csrf") ?? "" };
  const response = await fetch(`api/${name}`, { method: "POST", headers, body: stringifyJson(members), signal })
    .catch(() => failAsLost(signal));
  if (response.ok) {
    events.dispatchEvent(new Event("found"));
    return response;
  }
  const row = await response.json().catch(() => ({}));
  // A proxy answers so for a broker that is down.
  if (!row.error && response.status >= 502) failAsLost(signal);
  if (response.status === 401 && name !== "login") events.dispatchEvent(new Event("logout"));
  throw new ApiError(row.error ?? `the broker answered with status ${response.status}`, { ...row, status: response.status });
}

/**
 * Sends a verb and returns its rows. With `onRow`, rows are passed on as they arrive, and are not kept.
 * Only `onRow` gets the heartbeats of a slow job, `{"running":true}`.
 * @param {string} verb
 * @param {Row} [members]
 * @param {{signal?: AbortSignal, onRow?: (row: Row) => void, bytesMax?: number}} options the signal cancels the verb
 * @returns {Promise<Row[]>}
 */
export async function call(verb, members = {}, { signal, onRow, bytesMax = onRow ? Infinity : ANSWER_BYTES_MAX } = {}) {
  const response = await post(verb, members, signal);
  const reader = /** @type {ReadableStream<Uint8Array>} */ (response.body).getReader();
  const decoder = new TextDecoder();
  const rows = [];
  let rest = "";
  let bytes = 0;
  let isDone = false;
  try {
    for (;;) {
      const { value } = await reader.read().catch(() => failAsLost(signal));
      if (signal?.aborted) throw signal.reason;
      if (!value) return isDone ? rows : failAsLost(signal);
      if ((bytes += value.length) > bytesMax) {
        throw new ApiError(`the answer is larger than ${bytesMax >> 20} MiB: ask for less, or use the command line`);
      }
      const lines = decoder.decode(value, { stream: true }).split("\n");
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? "";
      // The broker closes a line with 0x18 if a job has ended within it.
      for (const line of lines.filter((text) => text !== "" && !text.endsWith("\x18"))) {
        const row = parseJson(line);
        if (line.startsWith('{"error":')) throw new ApiError(row.error, row);
        if (line.startsWith('{"done":')) isDone = true;
        else if (onRow) onRow(row);
        else if (line !== '{"running":true}') rows.push(row);
      }
    }
  } finally {
    reader.cancel().catch(() => {});
  }
}

/** @param {{token: string} | {user: string, password: string}} credentials */
export async function logIn(credentials) {
  const { csrf, ...login } = await (await post("login", credentials)).json();
  localStorage.setItem("csrf", csrf);
  Object.assign(session, login);
}

/** Continues the login of an earlier page or of another tab. Returns false if there is none. */
export async function resumeLogin() {
  if (localStorage.getItem("csrf") === null) return false;
  try {
    Object.assign(session, await (await post("session", {})).json());
    return true;
  } catch (error) {
    if (error.needsLogin) return false;
    throw error;
  }
}

export async function logOut() {
  await post("logout", {});
  localStorage.removeItem("csrf");
  events.dispatchEvent(new Event("logout"));
}

/** Runs all polls now. Call it after a change. */
export const refresh = () => void events.dispatchEvent(new Event("refresh"));

let touchedAt = performance.now();
const isUnattended = () => performance.now() - touchedAt > UNATTENDED_MS;

for (const type of ["pointermove", "keydown"]) {
  addEventListener(type, () => {
    const wasUnattended = isUnattended();
    touchedAt = performance.now();
    if (wasUnattended) refresh();
  }, { capture: true, passive: true });
}

/** @param {number} answerMs */
const backoffMs = (answerMs) => (isUnattended()
  ? Math.min(UNATTENDED_BACKOFF * answerMs, UNATTENDED_POLL_MAX_MS) : Math.min(POLL_BACKOFF * answerMs, POLL_MAX_MS));

/**
 * Runs `work` now, and then every 2 s until `signal` aborts. It pauses in a hidden tab, and slows down with the broker.
 * `work` must show its own errors. Returns a function that cancels the current run and starts the next one.
 * @param {AbortSignal} signal
 * @param {(signal: AbortSignal) => Promise<unknown>} work
 * @param {number} [everyMs]
 */
export function poll(signal, work, everyMs = POLL_MS) {
  let current = new AbortController();
  let timer = 0;
  let isPaused = false;
  const stop = () => {
    clearTimeout(timer);
    current.abort();
  };
  const run = async () => {
    stop();
    if (signal.aborted) return;
    const mine = (current = new AbortController());
    const start = performance.now();
    isPaused = false;
    await work(mine.signal).catch((error) => {
      if (!mine.signal.aborted && !(error instanceof ApiError)) reportError(error);
    });
    if (mine.signal.aborted) return;
    const delay = Math.max(everyMs, backoffMs(performance.now() - start));
    timer = setTimeout(() => (document.hidden ? (isPaused = true) : run()), delay);
  };
  signal.addEventListener("abort", stop);
  events.addEventListener("refresh", run, { signal });
  document.addEventListener("visibilitychange", () => isPaused && !document.hidden && run(), { signal });
  run();
  return () => void run();
}
