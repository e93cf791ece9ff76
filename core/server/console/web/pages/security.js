// Users, ACLs, quotas, connections and denials. The page only shows them; each list names the command that changes it.
import { badge, button, columns, command, dialog, field, h, href, input, lacks, notice, page, patch, poll, query, sql, tabs } from "../ui.js";
import { checkForm, denialTable } from "./security-access.js";
import { aclTable, connectionTable, quotaTable, userTable, USERS } from "./security-lists.js";

/** @typedef {import("../ui.js").Row} Row */

const STATUS_EVERY_MS = 10_000;

const TABS = [
  { name: "users", label: "Users", draw: userTable },
  { name: "acls", label: "ACLs", draw: aclTable },
  { name: "quotas", label: "Quotas", draw: quotaTable, denied: () => lacks("alter") && lacks("describe_configs") },
  { name: "connections", label: "Connections", draw: connectionTable },
  { name: "denials", label: "Denials", draw: denialTable, denied: () => lacks("alter") },
  { name: "check", label: "Check a right", draw: checkForm },
].map((tab) => ({ ...tab, denied: tab.denied ?? (() => lacks("describe")) }));

/** The counts have the names of their tabs. */
const STATUS = sql`select ifnull((select mode from security), 'off') as mode, (select count(*) from (${USERS})) as users,
  (select count(*) from acls) as acls`;

/** @param {string} mode */
function modeBadge(mode) {
  return mode === "enforce" ? badge("ACLs are enforced", "ok") : mode === "audit" ? badge("Audit mode", "warn") : badge("Off");
}

/** @param {string} mode */
function modeNotice(mode) {
  if (mode === "audit") {
    return notice({ tone: "warn", title: "The brokers record requests without a right, and still allow them" },
      "This prints the ACLs that the recorded traffic needs before you enforce them:", command(["tidemark", "acl", "suggest"]));
  }
  return mode === "off" && notice({ title: "Security is off" },
    "Every client that reaches a listener may do everything; only quotas apply. This starts a broker with TLS, logins and ACLs:",
    command(["tidemark", "serve", "--secure"]));
}

function addUser() {
  const name = input({ autofocus: true });
  const rights = { write: input(), read: input(), group: input() };
  const line = h("div");
  const draw = () => {
    const user = name.value.trim() || "NAME";
    const options = Object.entries(rights).map(([option, box]) =>
      box.value.split(",").map((text) => text.trim()).filter(Boolean).map((text) => [`--${option}`, text]));
    patch(line, command(["tidemark", "user", "add", user.startsWith("-") ? [options, "--", user] : [user, options]]));
  };
  draw();
  dialog({
    title: "Add a user",
    body: h("div.stack", { oninput: draw },
      field("Name", name),
      field("Topics to write", rights.write, "With commas between them; orders* is a prefix"),
      columns(field("Topics to read", rights.read), field("Groups", rights.group, "A consumer needs one")),
      field("Run this command", line, "On a broker's machine, or with --profile. It prints the password and the settings for clients.")),
  });
}

/** @param {import("../ui.js").View} view */
export default function (view) {
  const tab = TABS.find(({ name }) => name === view.query.get("tab")) ?? TABS.find(({ denied }) => !denied()) ?? TABS[0];
  const [badges, bar, advice] = [h("span"), h("div"), h("div")];
  /** @param {Row} status */
  const show = (status) => {
    patch(badges, status.mode && modeBadge(status.mode));
    patch(advice, modeNotice(status.mode));
    patch(bar, tabs(TABS.map(({ name, label, denied }) =>
      ({ label, href: href(["security"], { tab: name }), active: name === tab.name, count: status[name], denied: denied() }))));
  };
  show({});
  // The tab shows any error.
  if (!lacks("describe")) poll(view.signal, async (signal) => show((await query(STATUS, { signal }))[0]), STATUS_EVERY_MS);
  const actions = button("Add a user", { icon: "plus", changes: true, denied: lacks("alter"), onclick: addUser });
  return page({ title: "Security", badges, actions }, bar, advice, tab.draw(view));
}
