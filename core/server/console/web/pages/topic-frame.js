// The heading and the tabs that all pages of a topic share.
import { badge, button, call, card, empty, failure, h, href, lacks, link, page, patch, poll, query, sql, tabs } from "../ui.js";
import { addPartitions, deleteTopic, placeOf, trimTopic } from "./topic-actions.js";

/** @typedef {import("../ui.js").Row} Row */
/**
 * @typedef {Row & {name: string, partitions: number, views: Row[], hasDeadLetters: boolean, declared?: Row}} Topic
 * A row of `topics`, with `team`, `description` and `protect`. `declared` is the row of live.declared.
 * `pipeline` names the pipeline whose state or dead letters it holds.
 */

/** The heading rarely changes, and each action refreshes it. */
const EVERY_MS = 10_000;
const PROTECTED = "The topic is protected. To delete it or its records, first set protect = false in config.lua, and run tidemark apply.";

/** @param {string} name */
export const isInternal = (name) => name.startsWith("__lanes.");

/**
 * Returns null if the topic does not exist, or the user may not describe it.
 * @param {string} name @param {AbortSignal} [signal] @returns {Promise<Topic | null>}
 */
export async function loadTopic(name, signal) {
  /** @param {string} key */
  const label = (key) => sql`(select value from topic_configs where topic = t.name and name = ${`tidemark.${key}`})`;
  const rows = await query(sql`select *, ${label("owner")} as team, ${label("description")} as description, ${label("protect")} as protect
    from topics t order by name`, { signal, onlyTopic: name });
  const row = rows.find((other) => other.name === name);
  if (!row) return null;
  const [declared] = await call("live.declared", { topic: name }, { signal });
  const views = rows.filter((other) => other.view_of === name);
  const hasDeadLetters = rows.some((other) => other.name === `${name}.dlq`);
  const owner = name.replace(/\.(dlq|state)$/, "");
  const isOwned = owner !== name && !lacks("alter") && (await call("live.pipelines", {}, { signal })).some((one) => one.name === owner);
  return { ...row, name, partitions: row.partitions, views, hasDeadLetters, declared, pipeline: isOwned && owner };
}

/**
 * The badges that tell special topics from ordinary ones.
 * @param {Row} topic
 */
export const kindBadges = ({ name, view_of }) => [
  view_of != null && badge("view", "info"),
  isInternal(name) && badge("internal"),
  name.endsWith(".dlq") && badge("dead letters", "warn"),
];

/** @param {string} name @param {string} active @param {boolean} hasDeadLetters */
function tabsOf(name, active, hasDeadLetters) {
  /** @param {string} label @param {string} key @param {string} [denied] */
  const tab = (label, key, denied) => ({ label, href: href(["topics", name], { tab: key }), active: key === active, denied });
  /** @param {string} label @param {string} key @param {string} denied */
  const subpage = (label, key, denied) => ({ ...tab(label, key, denied), href: href(["topics", name, key]) });
  const letters = subpage("Dead letters", "dead-letters", lacks("read", "topic", `${name}.dlq`) || lacks("read", "group", `tidemark.dlq.${name}`));
  return tabs([
    tab("Overview", ""), subpage("Records", "records", lacks("read", "topic", name)), tab("Partitions", "partitions"),
    tab("Configs", "configs", lacks("describe_configs", "topic", name)), tab("Plugins", "plugins", lacks("alter")), tab("Changes", "changes"),
    ...(hasDeadLetters || letters.active ? [letters] : []),
  ]);
}

/** @param {Topic} topic */
function badgesOf(topic) {
  const { name, declared, view_of, pipeline, team, protect } = topic;
  const origin = name.replace(/\.dlq$/, "");
  return [
    kindBadges(topic),
    view_of && h("span.muted", "of ", link(view_of, href(["topics", view_of]))),
    pipeline && h("span.muted", "of the pipeline ", link(pipeline, href(["pipelines", pipeline]))),
    !pipeline && origin !== name && h("span.muted", "of ", link(origin, href(["topics", origin, "dead-letters"]))),
    declared && h("span", { title: `Declared in ${placeOf(declared.file, declared.line)}` }, badge("declared")),
    protect && h("span", { title: PROTECTED }, badge("protected", "info")),
    team && h("span.muted.clip", { title: team }, `Owner: ${team}`),
  ];
}

/** @param {Topic} topic */
function actionsOf(topic) {
  const changes = true;
  const lacksDelete = lacks("delete", "topic", topic.name);
  return !isInternal(topic.name) && [
    topic.view_of == null && [
      button("Add partitions", { icon: "plus", changes, denied: lacks("alter", "topic", topic.name), onclick: () => addPartitions(topic) }),
      button("Trim", { icon: "clock", changes, denied: topic.protect ? PROTECTED : lacksDelete, onclick: () => trimTopic(topic) }),
    ],
    button("Delete", {
      icon: "trash", kind: "danger", changes, denied: topic.protect ? PROTECTED : lacks("delete") && lacksDelete, onclick: () => deleteTopic(topic),
    }),
  ];
}

const missing = () => card({}, empty({
  title: "No such topic",
  text: "The topic does not exist, or you do not have the right to describe it.",
  icon: "search",
}, button("Show all topics", { href: href(["topics"]) })));

/**
 * A whole page of the topic in the URL. It hides the children while the topic is missing.
 * @param {import("../ui.js").View} view
 * @param {string} active "records", "dead-letters", or a tab of topic.js
 * @param {import("../ui.js").Child[]} children
 */
export function topicPage(view, active, ...children) {
  const { topic: name } = view.params;
  const badges = h("span.toolbar");
  const subtitle = h("span.description");
  const actions = h("div.toolbar");
  const head = h("div", tabsOf(name, active, false));
  const content = h("div.stack", children);
  let wasLoaded = false;
  poll(view.signal, async (signal) => {
    try {
      const topic = await loadTopic(name, signal);
      patch(badges, topic && badgesOf(topic));
      patch(subtitle, topic?.description);
      patch(actions, topic && actionsOf(topic));
      patch(head, topic ? tabsOf(name, active, topic.hasDeadLetters) : missing());
      content.hidden = !topic;
      wasLoaded = true;
    } catch (error) {
      if (signal.aborted || wasLoaded) throw error;
      patch(head, card({}, failure(error)));
      content.hidden = true;
    }
  }, EVERY_MS);
  return page({ title: name, crumbs: [["Topics", href(["topics"])]], subtitle, badges, actions }, head, content);
}
