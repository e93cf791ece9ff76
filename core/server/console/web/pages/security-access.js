// The tabs of the security page that explain decisions: recent denials with their remedies, and the check of one right.
import { badge, button, call, card, command, commandLine, empty, failure, field, format, h, input, moment, notice, pageRows, patch, segmented,
  select, sentence, stack, table, toolbar } from "../ui.js";
import { clipped } from "./security-lists.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {import("../ui.js").View} View */

const DENIALS_MAX = 1000;
/** The brokers read their audit logs for each answer, so an answer serves for this long, also for searching and sorting. */
const DENIALS_EVERY_MS = 10_000;
const PERIODS = [["1h", "Last hour"], ["1d", "Last day"], ["7d", "Last week"]];

/** @type {Record<string, [string, import("../ui/layout.js").Tone]>} */
const EVENTS = { denied: ["Denied", "bad"], would_deny: ["Would deny", "warn"], login_failed: ["Login failed", "bad"] };

const OPERATIONS = ["read", "write", "describe", "create", "delete", "alter", "describe_configs", "alter_configs", "idempotent_write"];
const RESOURCES = [["topic", "Topic"], ["group", "Group"], ["transactional_id", "Transactional id"], ["cluster", "Cluster"]];

/**
 * The broker has quoted the names in a remedy for the shell.
 * @param {Row} denial
 */
function remedyOf({ remedy, hint }) {
  if (remedy === null) return null;
  if (remedy.startsWith("tidemark ")) return [commandLine(remedy), hint && h("div.hint", sentence(hint))];
  return remedy === "this is allowed now" ? h("div", badge("Allowed now", "ok")) : h("div.hint", sentence(remedy));
}

/** @param {Row} denial */
function clientCell({ event, principal, address }) {
  return [principal !== null && clipped(principal), address !== null && h("div.hint", `from ${address}`), badge(...EVENTS[event])];
}

/** @param {View} view */
export function denialTable(view) {
  const period = () => (PERIODS.find(([since]) => since === view.query.get("since")) ?? PERIODS[1])[0];
  const [notes, same] = [h("div.stack"), h("div.field")];
  let answer = { since: "", at: 0, denials: /** @type {Row[]} */ ([]) };
  /** @param {AbortSignal} [signal] */
  const load = async (signal) => {
    const since = period();
    const rows = await call("acl.why", { since, last: DENIALS_MAX }, { signal });
    answer = { since, at: Date.now(), denials: rows.filter((row) => row.event) };
    patch(same, h("div.hint", "The same on the command line"), command(["tidemark", "acl", "why", "--since", since]));
    patch(notes, rows.map(({ message }) => message && notice({ tone: "warn" }, sentence(message.replace(/^warning: /gm, "")))),
      answer.denials.length === DENIALS_MAX && notice({}, `These are the latest ${format.count(DENIALS_MAX)} entries. The command below has all with --json.`));
  };
  /** @type {ReturnType<typeof table>} */
  const list = table(view, {
    search: "Search denials",
    sort: "at",
    descending: true,
    pageSize: 20,
    rowKey: ({ event, principal, address, request, reason }) => JSON.stringify([event, principal, address, request, reason]),
    tools: segmented(PERIODS, period(), (since) => {
      view.setQuery({ since, page: null });
      list.reload();
    }),
    columns: [
      { key: "principal", label: "Client", sortable: true, cell: clientCell },
      { label: "Reason and remedy", cell: (row) => h("div.field", h("div", sentence(row.reason ?? "no details were recorded")), remedyOf(row)) },
      { key: "request", label: "Request", wide: true },
      { key: "count", label: "Times", numeric: true, sortable: true, wide: true },
      { key: "at", label: "Latest", sortable: true, wide: true, format: (at) => h("span.nowrap", moment(at)) },
    ],
    load: async (state) => {
      if (answer.since !== period() || Date.now() - answer.at > DENIALS_EVERY_MS) await load(state.signal);
      return pageRows(answer.denials, state);
    },
    empty: () => empty({ title: "No denials and no failed logins", icon: "ok", text: "A request that lacks a right appears here, with the command that would allow it." }),
  });
  return stack(notes, card({ flush: true }, list), same);
}

/** @param {Row} verdict */
function verdictOf({ allowed, reason, mode, acl }) {
  return notice({ tone: allowed ? "ok" : "bad", title: allowed ? "Allowed" : "Denied" },
    sentence(reason), acl?.file && ` It is declared in ${acl.file}:${acl.line}.`,
    !allowed && mode !== "enforce" && ` The mode is "${mode}", so Kafka's requests still pass.`);
}

/**
 * A link fills the form; only its button asks the broker.
 * @param {View} view
 */
export function checkForm(view) {
  /** @param {string} name */
  const given = (name) => view.query.get(name) ?? "";
  /** @param {string[][]} options @param {string} name */
  const choice = (options, name) => select(options, { value: (options.find(([value]) => value === given(name)) ?? options[0])[0] });
  const controls = {
    principal: input({ value: given("principal"), placeholder: "User:shop", required: true }),
    operation: choice(OPERATIONS.map((name) => [name]), "operation"),
    type: choice(RESOURCES, "type"),
    name: input({ value: given("name"), placeholder: "orders", required: true }),
    host: input({ value: given("host"), placeholder: "optional" }),
  };
  const result = h("div.stack", { "aria-live": "polite" });
  let running = new AbortController();
  const oninput = () => {
    running.abort();
    controls.name.disabled = controls.type.value === "cluster";
    patch(result);
  };
  /** @param {Event} event */
  const onsubmit = async (event) => {
    event.preventDefault();
    oninput();
    const { signal } = (running = new AbortController());
    const values = Object.fromEntries(Object.entries(controls).map(([name, control]) => [name, control.value.trim()]));
    const { operation, type, name, host } = values;
    const principal = /^(User|Role):/.test(values.principal) ? values.principal : `User:${values.principal}`;
    view.setQuery(values);
    try {
      const rows = await call("acl.check",
        { principal, operation, resource_type: type, resource: type === "cluster" ? "kafka-cluster" : name, host: host || undefined }, { signal });
      patch(result, verdictOf(rows[rows.length - 1]), command(["tidemark", "acl", "check", principal, operation,
        `--${type.replace("_", "-")}`, type !== "cluster" && name, host !== "" && ["--host", host]]));
    } catch (error) {
      if (!signal.aborted) patch(result, failure(error));
    }
  };
  oninput();
  return card({ title: "May a client do this?", hint: "The broker names the ACL that decides. Without an address, ACLs for certain hosts do not count." },
    h("form", { onsubmit, oninput }, toolbar(field("Principal", controls.principal), field("Operation", controls.operation), field("Resource", controls.type),
      field("Name", controls.name), field("Address", controls.host), button("Check", { kind: "primary", type: "submit" }))), result);
}
