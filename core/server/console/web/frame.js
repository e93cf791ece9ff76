// The frame around all pages: the side bar, the theme, and "connection lost".
import { events, logOut } from "./api.js";
import { ROUTES } from "./routes.js";
import { badge, button, h, icon, isStale, patch, session, toast } from "./ui.js";

const lost = h("div.lost", { role: "alert", hidden: true }, icon("warning"),
  h("span", h("strong", "Connection lost. "), "The broker does not answer, so this page may be out of date."));
events.addEventListener("lost", () => (lost.hidden = false));
events.addEventListener("found", () => (lost.hidden = true));

const stale = h("div.lost", { role: "status", hidden: true }, icon("warning"),
  h("span", h("strong", "No controller. "), "This broker cannot reach one, so this page may be out of date."));
events.addEventListener("stale", () => (stale.hidden = !isStale()));

const prefersDark = matchMedia("(prefers-color-scheme: dark)");

function applyTheme() {
  document.documentElement.dataset.theme = localStorage.getItem("theme") ?? (prefersDark.matches ? "dark" : "light");
  events.dispatchEvent(new Event("theme"));
}
prefersDark.addEventListener("change", applyTheme);
applyTheme();

/** A choice that equals the system's is not stored, so the console follows the system again. */
function switchTheme() {
  const wantsDark = document.documentElement.dataset.theme !== "dark";
  if (wantsDark === prefersDark.matches) localStorage.removeItem("theme");
  else localStorage.setItem("theme", wantsDark ? "dark" : "light");
  applyTheme();
}

export const brand = () => h("a.brand", { href: "#/" }, h("img", { src: "logo.svg", alt: "" }), "Tidemark");

function account() {
  const name = session.user.replace(/^User:/, "");
  return h("div.account",
    h("div.account-name", h("strong", { title: name }, name),
      session.superuser && h("span", "Superuser")),
    button("", { icon: "theme", label: "Switch between light and dark", kind: "quiet", onclick: switchTheme }),
    button("", { icon: "logout", label: "Log out", kind: "quiet", onclick: () => logOut().catch((error) => toast(error.message, "bad")) }));
}

/** @param {string | undefined} current the first part of the path */
const links = (current) => ROUTES.filter((route) => route.label && !route.denied?.()).map((route) => [
  route.section && h("div.side-section", route.section),
  h("a", { href: `#/${route.path}`, "aria-current": route.path === current && "page" }, icon(route.icon ?? ""), route.label),
]);

export function frame() {
  const main = h("main", { tabindex: -1 });
  const nav = h("nav", { "aria-label": "Pages", onclick: () => openMenu(false) });
  /** @param {boolean} isOpen */
  const openMenu = (isOpen) => {
    side.classList.toggle("open", isOpen);
    menu.setAttribute("aria-expanded", String(isOpen));
  };
  const menu = button("", { icon: "menu", label: "Menu", kind: "quiet", onclick: () => openMenu(!side.classList.contains("open")) });
  const side = h("aside.side",
    h("div.side-top", brand(), session.read_only && badge("Read-only", "warn"), menu,
      h("div.side-cluster", h("span", `Broker ${session.broker} of cluster `), h("strong.mono", session.cluster))),
    nav,
    account(),
    h("div.side-version", `Version ${session.version} · `, h("a", { href: "licences.txt", target: "_blank" }, "Licences")));
  const skip = h("button.skip", { onclick: () => main.focus() }, "Skip to the page");
  let shownPath = "";

  /** @param {string | undefined} section the first part of the path @param {import("./dom.js").Child} content */
  const show = (section, content) => {
    const path = location.hash.split("?")[0];
    patch(nav, links(section));
    main.replaceChildren(h("div.page", content));
    if (path !== shownPath) scrollTo(0, 0);
    if (shownPath !== "") main.focus({ preventScroll: true });
    /** @type {HTMLElement | null} */ (main.querySelector("[autofocus]"))?.focus({ preventScroll: true });
    shownPath = path;
  };
  return { node: h("div.frame", skip, side, h("div.content", stale, lost, main)), show };
}
