// The user's rights, so that pages offer only actions that can succeed. The broker still checks each call.
import { call, poll, refresh, session } from "./api.js";

/** @typedef {"cluster" | "topic" | "group" | "transactional_id"} Resource */

const EVERY_MS = 10_000;
const CLUSTER = "kafka-cluster";

/** @type {Map<string, string[]>} The allowed operations. */
const known = new Map();

/** @param {Resource} type @param {string | null} name */
const keyOf = (type, name) => JSON.stringify([session.user, type, name]);

/**
 * Loads the rights on the cluster and on these names. It refreshes the page if one has changed.
 * @param {Partial<Record<Resource, string[]>>} names @param {AbortSignal} [signal]
 */
export async function loadRights(names, signal) {
  if (session.superuser) return;
  let hasChanged = false;
  for (const { resource_type, resource, operations } of await call("rights", { names }, { signal })) {
    const key = keyOf(resource_type, resource);
    hasChanged ||= String(known.get(key) ?? operations) !== String(operations);
    known.set(key, operations);
  }
  if (hasChanged) refresh();
}

/**
 * Keeps the rights on the topic or group of a page up to date. It resolves after the first try.
 * @param {import("./routes.js").View} view @returns {Promise<void>}
 */
export function watchRights({ params: { topic, group }, signal }) {
  const names = topic ? { topic: [topic, `${topic}.dlq`], group: [`tidemark.dlq.${topic}`] } : { group: group ? [group] : [] };
  return new Promise((resolve) => {
    poll(signal, (mine) => loadRights(names, mine).finally(() => mine.aborted || resolve()), EVERY_MS);
  });
}

/**
 * A sentence that names the missing right. It is empty if the user has the right, or if that is unknown.
 * So `a || b` needs both rights, and `a && b` needs one of them.
 * @param {string} operation @param {Resource} [type] @param {string | null} [name] null: any topic, only for create
 */
export function lacks(operation, type = "cluster", name = CLUSTER) {
  if (session.superuser || (known.get(keyOf(type, name))?.includes(operation) ?? true)) return "";
  const resource = type === "cluster" ? "the cluster" : name === null ? `a ${type}` : `${type.replace("_", " ")} "${name}"`;
  return `This needs ${operation} on ${resource}`;
}
