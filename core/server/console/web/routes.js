// The list of pages, and their URLs.
import { lacks } from "./rights.js";

/**
 * @typedef {object} View The argument of a page.
 * @property {Record<string, string>} params the named parts of its path
 * @property {URLSearchParams} query
 * @property {AbortSignal} signal aborts when the user leaves the page
 * @property {(changes: Query) => void} setQuery changes the URL without drawing the page again; null removes a parameter
 */
/** @typedef {Record<string, string | number | bigint | null | undefined>} Query */

/** A route with a label is in the side bar, unless it is `denied`. */
export const ROUTES = [
  { path: "", page: () => import("./pages/overview.js"), label: "Overview", icon: "overview" },
  { path: "topics", page: () => import("./pages/topics.js"), label: "Topics", icon: "topics" },
  { path: "topics/:topic", page: () => import("./pages/topic.js") },
  { path: "topics/:topic/records", page: () => import("./pages/records.js") },
  { path: "topics/:topic/dead-letters", page: () => import("./pages/dead-letters.js") },
  { path: "groups", page: () => import("./pages/groups.js"), label: "Groups", icon: "groups" },
  { path: "groups/:group", page: () => import("./pages/group.js") },
  { path: "queues", page: () => import("./pages/queues.js"), label: "Queues", icon: "queues" },
  { path: "queues/:group/:topic/:partition", page: () => import("./pages/queues.js") },
  { path: "schemas", page: () => import("./pages/schemas.js"), label: "Schemas", icon: "schemas" },
  { path: "schemas/:subject", page: () => import("./pages/subject.js") },
  { path: "pipelines", page: () => import("./pages/pipelines.js"), label: "Pipelines", icon: "pipelines", denied: () => lacks("alter") },
  { path: "pipelines/:pipeline", page: () => import("./pages/pipelines.js"), denied: () => lacks("alter") },
  { path: "transactions", page: () => import("./pages/transactions.js"), label: "Transactions", icon: "transactions" },
  { path: "sql", page: () => import("./pages/sql.js"), label: "SQL", icon: "sql", section: "Tools" },
  { path: "playground", page: () => import("./pages/playground.js"), label: "Playground", icon: "playground", denied: () => lacks("alter") },
  { path: "plugins", page: () => import("./pages/plugins.js"), label: "Plugins", icon: "plugins", denied: () => lacks("alter") },
  { path: "brokers", page: () => import("./pages/brokers.js"), label: "Brokers", icon: "brokers", section: "Cluster", denied: () => lacks("describe") },
  { path: "brokers/:broker", page: () => import("./pages/broker.js"), denied: () => lacks("describe") },
  { path: "alerts", page: () => import("./pages/alerts.js"), label: "Alerts", icon: "warning", denied: () => lacks("describe") },
  { path: "security", page: () => import("./pages/security.js"), label: "Security", icon: "security", denied: () => lacks("describe_configs") && lacks("describe") },
  { path: "help", page: () => import("./pages/help.js"), label: "Help", icon: "info", section: "Manual" },
];

/**
 * href(["topics", name], { tab: "configs" }) is "#/topics/NAME?tab=configs".
 * @param {string[]} parts @param {Query} [query]
 */
export function href(parts, query = {}) {
  const given = Object.entries(query).filter(([, value]) => value != null && value !== "");
  const search = String(new URLSearchParams(given.map(([name, value]) => [name, String(value)])));
  return `#/${parts.map(encodeURIComponent).join("/")}${search && "?"}${search}`;
}

/** @param {string} url from href() */
export function navigate(url) {
  location.hash = url;
}

/** @param {string} part */
function decodePart(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

/**
 * Finds the route of the current URL.
 * @param {AbortSignal} signal
 */
export function currentView(signal) {
  const [path, ...search] = location.hash.replace(/^#\/?/, "").split("?");
  const parts = path.split("/").map(decodePart);
  const query = new URLSearchParams(search.join("?"));
  const route = ROUTES.find((candidate) => {
    const pattern = candidate.path.split("/");
    return pattern.length === parts.length && pattern.every((word, i) => word.startsWith(":") || word === parts[i]);
  });
  const named = (route?.path ?? "").split("/").flatMap((word, i) => (word.startsWith(":") ? [[word.slice(1), parts[i]]] : []));
  /** @param {Query} changes */
  const setQuery = (changes) => {
    for (const [name, value] of Object.entries(changes)) {
      if (value == null || value === "") query.delete(name);
      else query.set(name, String(value));
    }
    if (!signal.aborted) history.replaceState(null, "", href(parts, Object.fromEntries(query)));
  };
  /** @type {View} */
  const view = { params: Object.fromEntries(named), query, signal, setQuery };
  return { route, view };
}
