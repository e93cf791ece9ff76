// The tabs of the security page that list users, ACLs, quotas and connections.
import { badge, card, command, empty, format, h, href, moment, pagedQuery, parseJson, sql, stack, table } from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").View} View */
/** @typedef {import("../ui/table.js").TableOptions} TableOptions */

/** A superuser needs no password: it may be a role, or log in with a certificate or a token. */
export const USERS = sql`select 'User:' || name as principal, roles, mechanisms, declared, created_at, by_principal, by_file, by_line from users
  union all select principal, '[]', '[]', declared, created_at, by_principal, by_file, by_line from superusers
    where principal not in (select 'User:' || name from users)`;

/** @param {string} text */
export const clipped = (text) => h("span.clip", { title: text }, text);

/** @type {import("../ui/table.js").Column} */
const SOURCE_COLUMN = {
  label: "Set by",
  wide: true,
  cell: ({ declared, by_file: file, by_line: line, by_principal: principal }) => (declared
    ? h("span.mono.muted", { title: file }, (file ?? "config.lua").replace(/.*\//, ""), line > 0 && `:${line}`)
    : h("span.clip.muted", principal ?? "–")),
};

/**
 * Whether one of the columns contains the text.
 * @param {string} search @param {string[]} names
 */
function contains(search, names) {
  return sql`instr(lower(${sql.join(names.map((name) => sql`ifnull(${sql.identifier(name)}, '')`), " || ' ' || ")}), lower(${search}))`;
}

/**
 * A list, and below it an example of the command that adds to it.
 * @param {View} view @param {TableOptions} options @param {string} hint @param {string[]} example
 */
function listWithCommand(view, options, hint, example) {
  return stack(card({ flush: true }, table(view, options)), h("div.field", h("div.hint", hint), command(["tidemark", ...example])));
}

/** @param {string} json a list of names */
function badges(json) {
  const names = parseJson(json);
  return names.length > 0 ? names.map((/** @type {string} */ name) => [badge(name), " "]) : h("span.faint", "–");
}

/** @param {View} view */
export function userTable(view) {
  return listWithCommand(view, {
    search: "Search users and roles",
    sort: "principal",
    columns: [
      { key: "principal", label: "User", sortable: true, cell: ({ principal, is_superuser: isSuperuser }) =>
        h("span.toolbar", clipped(principal.replace(/^User:/, "")), isSuperuser === 1 && badge("superuser", "warn")) },
      { key: "roles", label: "Roles", format: badges },
      { key: "acls", label: "Own ACLs", numeric: true, sortable: true, cell: ({ principal, acls }) =>
        (acls ? h("a", { href: href(["security"], { tab: "acls", search: principal }) }, format.count(acls)) : h("span.faint", "0")) },
      { key: "mechanisms", label: "Password", wide: true, format: badges },
      SOURCE_COLUMN,
      { key: "created_at", label: "Added", sortable: true, wide: true, format: moment },
    ],
    load: (state) => pagedQuery(sql`select *, principal in (select principal from superusers) as is_superuser
      from (${USERS}) left join (select principal, count(*) as acls from acls group by principal) using (principal)
      where ${contains(state.search, ["principal", "roles"])}`, state),
    empty: () => empty({ title: "No users yet", icon: "security", text: "A user logs in with a password, and may do what its ACLs allow." }),
  }, "To add a user with its rights", ["user", "add", "NAME", "--write", "TOPIC", "--read", "TOPIC", "--group", "GROUP"]);
}

/** @param {Row} acl */
function resourceCell({ resource_type: type, pattern_type: pattern, resource }) {
  if (type === "cluster") return "the cluster";
  const kind = type.replace("_", " ");
  if (pattern === "literal" && resource === "*") return `every ${kind}`;
  return h("span.clip", { title: resource }, h("span.muted", `${kind} `), h("span.mono", resource, pattern === "prefixed" && "*"));
}

/** @param {View} view */
export function aclTable(view) {
  return listWithCommand(view, {
    search: "Search ACLs",
    sort: "principal",
    rowKey: (row) => row.place,
    columns: [
      { key: "principal", label: "Principal", sortable: true, format: clipped },
      { key: "permission", label: "Right", sortable: true, cell: ({ permission, operation }) =>
        [badge(permission, permission === "allow" ? "ok" : "bad"), " ", operation] },
      { key: "resource", label: "On", sortable: true, cell: resourceCell },
      { key: "host", label: "From", wide: true, format: (host) => (host === "*" ? h("span.muted", "any address") : host) },
      SOURCE_COLUMN,
      { key: "created_at", label: "Added", sortable: true, wide: true, format: moment },
    ],
    load: (state) => pagedQuery(sql`select json_array(principal, resource_type, resource, pattern_type, operation, permission, host) as place, *
      from acls where ${contains(state.search, ["principal", "permission", "operation", "resource_type", "resource", "host"])}`, state),
    empty: () => empty({ title: "No ACLs yet", icon: "lock", text: "An ACL allows or denies one operation on a topic, a group, a transactional id or the cluster." }),
  }, "To grant a right", ["acl", "allow", "User:NAME", "read", "--topic", "TOPIC", "--group", "GROUP"]);
}

/** @param {View} view */
export function quotaTable(view) {
  /** @param {string} kind */
  const entity = (kind) => (/** @type {string} */ name) => (name === "*" ? h("span.muted", `each other ${kind}`) : clipped(name));
  return listWithCommand(view, {
    search: "Search quotas",
    sort: "user",
    rowKey: (row) => row.place,
    columns: [
      { key: "user", label: "User", sortable: true, format: entity("user") },
      { key: "client_id", label: "Client id", sortable: true, format: entity("client id") },
      { key: "produce", label: "Produce", hint: "On each broker", numeric: true, sortable: true, format: format.byteRate },
      { key: "consume", label: "Consume", hint: "On each broker", numeric: true, sortable: true, format: format.byteRate },
      { key: "request_percentage", label: "Request time", hint: "Kafka's request_percentage is stored, but limits nothing", numeric: true,
        format: (percent) => (percent == null ? "–" : `${percent}% (not enforced)`) },
      SOURCE_COLUMN,
      { key: "changed_at", label: "Changed", sortable: true, wide: true, format: moment },
    ],
    load: (state) => pagedQuery(sql`select json_array(user, client_id) as place, * from quotas
      where ${contains(state.search, ["user", "client_id"])}`, state),
    empty: () => empty({ title: "No quotas", icon: "clock", text: "A quota slows down a user or a client id that moves too many bytes a second." }),
  }, "To limit a user", ["quota", "set", "--user", "NAME", "--produce", "10MiB", "--consume", "50MiB"]);
}

/** @param {Row} connection */
function clientCell({ client_id: client, software, software_version: version }) {
  return [client ? clipped(client) : h("span.faint", "no client id"), software && h("div.clip.hint", `${software} ${version}`)];
}

/** @param {Row} connection */
function loginCell({ principal, mechanism, tls }) {
  return [clipped(principal?.replace(/^User:/, "") ?? "–"), h("div.hint", h("span.nowrap", mechanism ?? "no login"), " · ", h("span.nowrap", tls ? "TLS" : "no TLS"))];
}

/** @param {View} view */
export function connectionTable(view) {
  return card({ flush: true }, table(view, {
    search: "Search connections",
    sort: "client_id",
    rowKey: (row) => row.place,
    columns: [
      { key: "client_id", label: "Client", sortable: true, cell: clientCell },
      { key: "principal", label: "User", sortable: true, cell: loginCell },
      { key: "address", label: "From", sortable: true, wide: true },
      { key: "broker", label: "To", sortable: true, wide: true, cell: ({ broker, listener }) =>
        [h("div.nowrap", `broker ${broker}`), h("div.hint", listener)] },
      { key: "requests", label: "Requests", numeric: true, sortable: true, wide: true },
      { key: "last_request_at", label: "Last request", sortable: true, wide: true, format: moment },
      { key: "opened_at", label: "Opened", sortable: true, wide: true, format: moment },
    ],
    load: (state) => pagedQuery(sql`select printf('%10d %20d', broker, connection_id) as place, * from cluster_connections
      where ${contains(state.search, ["client_id", "software", "principal", "address", "listener"])}`, state),
    empty: () => empty({ title: "No client is connected", icon: "link", text: "The connections of Kafka clients to all brokers appear here." }),
  }));
}
