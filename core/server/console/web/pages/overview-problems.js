// The findings of `tidemark doctor`, at the top of the overview.
import { button, call, card, dialog, format, h, lacks, live, notice, sentence, stack } from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */

/** The checks read all the metadata, so they run less often than a query. */
const CHECK_EVERY_MS = 10_000;
/** A check can have a finding for each of a thousand groups. */
const SHOWN_OF_A_CHECK = 5;
/** @type {Record<string, import("../ui/layout.js").Tone>} */
const TONES = { problem: "bad", advice: "warn", skipped: "info", ok: "ok" };

/**
 * The checks can run out of time while the cluster is in trouble. The findings up to then still count.
 * @param {{listeners?: boolean}} members @param {AbortSignal} signal
 */
async function runDoctor(members, signal) {
  /** @type {Row[]} */
  const findings = [];
  try {
    await call("doctor", members, { signal, onRow: (row) => row.status && findings.push(row) });
  } catch (error) {
    if (findings.length === 0 || signal.aborted || error.isLost) throw error;
    findings.push({ status: "skipped", text: `the other checks did not finish: ${error.message}` });
  }
  const order = Object.keys(TONES);
  return findings.sort((a, b) => order.indexOf(a.status) - order.indexOf(b.status));
}

/**
 * The text quotes names as they are, so backticks in it must not look like a command.
 * @param {Row} finding
 */
function findingOf({ status, text, remedy }) {
  const plain = `${text.replace(/^[a-z](?=[a-z]*[ ,])/, (/** @type {string} */ first) => first.toUpperCase())}.`;
  return notice({ tone: TONES[status], title: remedy && plain }, remedy ? sentence(remedy) : plain);
}

/** These checks open connections to the advertised addresses, so they run only on request. */
function checkListeners() {
  const body = h("div.stack", h("p.muted", "The broker connects to the addresses that it gives to clients. "
    + "A client on another network may get another result, so run the command there too."));
  const { signal } = dialog({ title: "Can clients connect?", body, command: () => ["tidemark", "doctor"] });
  const once = new AbortController();
  signal.addEventListener("abort", () => once.abort());
  body.append(live(once, (mine) => runDoctor({ listeners: true }, mine), (findings) => {
    once.abort();
    return findings.map(findingOf);
  }));
}

export const listenersButton = () => button("Check listeners", { icon: "link", denied: lacks("alter"), onclick: checkListeners });

/** @param {Row[]} findings */
function firstOfEachCheck(findings) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  const first = findings.filter(({ check }) => {
    const count = (counts.get(check) ?? 0) + 1;
    counts.set(check, count);
    return count <= SHOWN_OF_A_CHECK;
  });
  const more = findings.length - first.length;
  return [first.map(findingOf), more > 0 && h("p.muted", sentence(`\`tidemark doctor\` lists ${format.plural(more, "more finding")}`))];
}

/** @param {Row[]} findings */
function draw(findings) {
  const shown = findings.filter(({ status }) => status !== "ok");
  const problems = shown.filter(({ status }) => status === "problem").length;
  if (problems > 0) {
    return card({ title: format.plural(problems, "problem"), hint: sentence("`tidemark doctor` runs the same checks") }, stack(firstOfEachCheck(shown)));
  }
  return [
    !shown.some(({ status }) => status === "skipped")
      && notice({ tone: "ok" }, h("strong", "No problems found. "), sentence("`tidemark doctor` has checked replicas, files, certificates and groups")),
    firstOfEachCheck(shown),
  ];
}

/** @param {import("../ui.js").View} view */
export const problems = (view) =>
  live(view, async (signal) => (lacks("alter") ? null : runDoctor({}, signal)), (findings) => findings && draw(findings), CHECK_EVERY_MS);
