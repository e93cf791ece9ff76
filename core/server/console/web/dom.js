// Builds and updates elements. Text only ever becomes a text node.

/** @typedef {Node | string | number | bigint | boolean | null | undefined} Leaf */
/** @typedef {Leaf | readonly any[]} Child Arrays are flattened. Null and booleans are left out. */
/** @typedef {Record<string, any>} Props */

/** @type {WeakMap<Element, Props>} */
const handlers = new WeakMap();
const PROPERTIES = new Set(["value", "checked", "selected"]);
const OWN_URL = /^(#|blob:|\w[\w/-]*\.\w+$)/;

/** @param {Child} child @returns {Node[]} */
function toNodes(child) {
  if (Array.isArray(child)) return child.flatMap(toNodes);
  if (child == null || typeof child === "boolean" || child === "") return [];
  return [child instanceof Node ? child : document.createTextNode(String(child))];
}

/** @param {HTMLElement} element @param {string} name @param {any} value */
function setProp(element, name, value) {
  if (name.startsWith("on")) {
    handlers.set(element, { ...handlers.get(element), [name]: value });
    Object.assign(element, { [name]: value });
  } else if (name === "class") {
    element.classList.add(...String(value).split(" ").filter(Boolean));
  } else if (name === "style") {
    Object.assign(element.style, value);
  } else if (PROPERTIES.has(name)) {
    Object.assign(element, { [name]: value });
  } else if ((name === "href" || name === "src") && !OWN_URL.test(value)) {
    throw new Error(`${value} is not a URL of the console`);
  } else {
    element.setAttribute(name, value === true && !name.startsWith("aria-") ? "" : value);
  }
}

/**
 * The one function that builds elements: h("a.muted", { href }, "text").
 * The props are optional. They are attributes, handlers such as `onclick`, and `style` as an object.
 * @template {string} S
 * @param {S} selector a tag and its classes
 * @param {Props | Child} [props]
 * @param {Child[]} children
 * @returns {(S extends `${infer T}.${string}` ? T : S) extends infer K
 *   ? K extends keyof HTMLElementTagNameMap ? HTMLElementTagNameMap[K] : HTMLElement : never}
 */
export function h(selector, props, ...children) {
  const [tag, ...classes] = selector.split(".");
  const element = document.createElement(tag);
  const hasProps = props != null && Object.getPrototypeOf(props) === Object.prototype;
  if (classes.length > 0) element.className = classes.join(" ");
  for (const node of toNodes(hasProps ? children : [props, children])) element.append(node);
  for (const [name, value] of hasProps ? Object.entries(props) : []) {
    if (value != null && (value !== false || name.startsWith("aria-"))) setProp(element, name, value);
  }
  return /** @type {any} */ (element);
}

/** @param {Node} node */
const keyOf = (node) => (node instanceof Element ? node.getAttribute("data-key") : null);

/**
 * A component with state marks its root with `data-own`, so that patch() never looks inside.
 * @param {Node} node
 */
const hasState = (node) => node instanceof Element && node.hasAttribute("data-own");

/** @param {HTMLElement} old @param {HTMLElement} fresh */
function patchElement(old, fresh) {
  for (const name of new Set([...old.getAttributeNames(), ...fresh.getAttributeNames()])) {
    const value = fresh.getAttribute(name);
    if (name === "open" || value === old.getAttribute(name)) continue;
    if (name === "style") old.style.cssText = fresh.style.cssText;
    else if (value === null) old.removeAttribute(name);
    else old.setAttribute(name, value);
  }
  const wanted = handlers.get(fresh) ?? {};
  for (const name of Object.keys(handlers.get(old) ?? {})) Object.assign(old, { [name]: null });
  handlers.set(old, wanted);
  Object.assign(old, wanted);
  patchChildren(old, [...fresh.childNodes]);
}

/** @param {Element} parent @param {Node[]} nodes */
function patchChildren(parent, nodes) {
  const keyed = new Map([...parent.children].map((child) => [keyOf(child), child]));
  nodes.forEach((fresh, index) => {
    const here = parent.childNodes[index] ?? null;
    const key = keyOf(fresh);
    const old = key === null ? here : keyed.get(key);
    keyed.delete(key);
    if (old === fresh && old === here) return;
    if (!old || old.nodeName !== fresh.nodeName || keyOf(old) !== key || hasState(old) || hasState(fresh)) {
      if (here && key === null && keyOf(here) === null && !hasState(here)) here.replaceWith(fresh);
      else parent.insertBefore(fresh, here);
      return;
    }
    if (old !== here) parent.insertBefore(old, here);
    if (old instanceof Element) patchElement(/** @type {any} */ (old), /** @type {any} */ (fresh));
    else if (old.nodeValue !== fresh.nodeValue) old.nodeValue = fresh.nodeValue;
  });
  while (parent.childNodes.length > nodes.length) parent.lastChild?.remove();
}

/**
 * Gives `parent` these children, and changes only the nodes that differ. So focus, selection and scroll positions stay.
 * Elements are matched by `data-key`, or else by position. A handler must use `event.currentTarget`,
 * because the element that it was built with may be dropped.
 * @param {Element} parent @param {Child[]} children
 */
export function patch(parent, ...children) {
  const focused = document.activeElement;
  patchChildren(parent, toNodes(children));
  if (focused instanceof HTMLElement && focused !== document.activeElement && parent.contains(focused)) {
    focused.focus({ preventScroll: true });
  }
}

/** @type {Map<string, Promise<unknown>>} */
const loaded = new Map();

/** @param {string} url @param {HTMLElement} element */
function loadOnce(url, element) {
  const promise = loaded.get(url) ?? new Promise((resolve, reject) => {
    element.onload = resolve;
    element.onerror = () => {
      loaded.delete(url);
      element.remove();
      reject(new Error(`cannot load ${url} from the broker; reload the page`));
    };
    document.head.append(element);
  });
  loaded.set(url, promise);
  return promise;
}

/** @param {string} url */
export const loadStyle = (url) => loadOnce(url, h("link", { rel: "stylesheet", href: url }));

/** @param {string} url */
export const loadScript = (url) => loadOnce(url, h("script", { src: url }));

/**
 * Saves data as a file.
 * @param {string} name @param {BlobPart} data
 */
export function download(name, data) {
  const url = URL.createObjectURL(new Blob([data], { type: "application/octet-stream" }));
  h("a", { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}
