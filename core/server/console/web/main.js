// Starts the console: logs in, and shows the page of the URL.
import { ApiError, events, logIn, resumeLogin, session } from "./api.js";
import { frame } from "./frame.js";
import { watchRights } from "./rights.js";
import { currentView } from "./routes.js";
import { button, empty, failure, h, loading, page, refresh } from "./ui.js";

// The build joins all modules into this one, so tests can reach the others only through it.
export * from "./ui.js";
export { currentView };

/** A page that loads faster than this replaces the previous page without a flicker. */
const LOADING_AFTER_MS = 150;

/** @type {ReturnType<typeof frame> | null} Null without a login. */
let shown = null;
let leave = new AbortController();

function leavePage() {
  leave.abort();
  leave = new AbortController();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  return leave.signal;
}

function notFound() {
  return page({ title: "Page not found" },
    empty({ title: "The console has no page with this address" }, button("Go to the overview", { href: "#/" })));
}

async function showPage() {
  if (!shown) return;
  const { show } = shown;
  const { route, view } = currentView(leavePage());
  const section = route?.path.split("/")[0];
  const timer = setTimeout(() => view.signal.aborted || show(section, loading()), LOADING_AFTER_MS);
  let content;
  try {
    await watchRights(view);
    if (view.signal.aborted) return;
    if (route?.denied?.()) throw new ApiError(route.denied(), { denied: true });
    content = route ? await (await route.page()).default(view) : notFound();
  } catch (error) {
    if (!view.signal.aborted && !(error instanceof ApiError)) reportError(error);
    content = page({ title: route?.label ?? "Error" }, failure(error, error.isDenied ? undefined : () => location.reload()));
  }
  clearTimeout(timer);
  if (!view.signal.aborted) show(section, content);
}

/**
 * Drafts and the address may hold secrets, so they belong to the user of this tab.
 * @param {string | null} user null: nobody is logged in
 */
function handOver(user) {
  const last = sessionStorage.getItem("user");
  if (user !== null && user === last) return;
  sessionStorage.clear();
  // A user whose login has only expired returns to the same page.
  const hasExpired = user === null && localStorage.getItem("csrf") !== null;
  if (last !== null && !hasExpired) history.replaceState(null, "", "#/");
  const owner = hasExpired ? last : user;
  if (owner !== null) sessionStorage.setItem("user", owner);
}

function enter() {
  handOver(session.user);
  shown = frame();
  document.body.replaceChildren(shown.node);
  showPage();
}

/** @param {string} [reason] */
async function showLogin(reason) {
  const signal = leavePage();
  shown = null;
  handOver(null);
  const { loginPage } = await import("./login.js");
  if (signal.aborted) return;
  document.body.replaceChildren(loginPage(enter, reason));
  document.querySelector("input")?.focus();
}

async function start() {
  const token = /^#token=(.*)/.exec(location.hash)?.[1];
  let reason;
  shown = null;
  if (token !== undefined) {
    history.replaceState(null, "", "#/");
    try {
      await logIn({ token });
      return enter();
    } catch (error) {
      reason = error.message;
    }
  }
  try {
    return (await resumeLogin()) ? enter() : showLogin(reason);
  } catch (error) {
    document.body.replaceChildren(h("main.login", failure(error, start)));
  }
}

addEventListener("hashchange", () => (location.hash.startsWith("#token=") ? start() : showPage()));
// Another tab has logged in or out.
addEventListener("storage", ({ key }) => key === "csrf" && start());
addEventListener("online", refresh);
// A page that is left cancels its calls, which is not an error.
addEventListener("unhandledrejection", (event) => event.reason?.name === "AbortError" && event.preventDefault());
events.addEventListener("logout", () =>
  shown && showLogin(localStorage.getItem("csrf") === null ? undefined : "your login has ended"));
start();
