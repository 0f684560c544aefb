// Builds elements. A string only ever becomes a text node or the value of an attribute.

import { groupBy } from "./lists.js";

/** @typedef {Node | string | false | null | undefined} Content */
/** @typedef {Content | (Content | Content[])[]} Children */
/** @typedef {string | number | boolean | null | undefined} Value */
/** @typedef {Record<string, Value | Record<string, string | number> | (() => unknown)>} Properties */

const SVG = "http://www.w3.org/2000/svg";

/**
 * An HTML element. A function listens to the event of its name, and an object is the style.
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {Properties | string} properties or only the classes
 * @param {Children[]} children
 */
export function h(tag, properties = "", ...children) {
  return fill(configure(document.createElement(tag), properties), ...children);
}

/**
 * The same for SVG.
 * @param {string} tag
 * @param {Properties | string} properties
 * @param {Children[]} children
 */
export function svg(tag, properties = "", ...children) {
  return fill(configure(document.createElementNS(SVG, tag), properties), ...children);
}

/**
 * @template {HTMLElement | SVGElement} T
 * @param {T} element
 * @param {Properties | string} properties
 */
function configure(element, properties) {
  const named = typeof properties === "string" ? { class: properties || null } : properties;
  for (const [name, value] of Object.entries(named)) {
    if (value === null || value === undefined || value === false) continue;
    if (typeof value === "function") element.addEventListener(name, value);
    else if (typeof value !== "object") element.setAttribute(name, String(value));
    else for (const [key, one] of Object.entries(value)) element.style.setProperty(key, `${one}`);
  }
  return element;
}

/**
 * Replaces the children of an element.
 * @template {Element} T
 * @param {T} element
 * @param {Children[]} children
 */
export function fill(element, ...children) {
  element.replaceChildren();
  for (const child of children.flat(2)) if (child) element.append(child);
  return element;
}

/** @param {(string | false | null | undefined)[]} names */
export function classes(...names) {
  return names.filter(Boolean).join(" ");
}

/**
 * Makes an element equal to a new one, but keeps the focus, the selection and what the user opened.
 * Children are paired by id, or else by position. Listeners stay those of the old elements.
 * @param {Element} old
 * @param {Element} fresh
 */
export function patch(old, fresh) {
  for (const name of new Set([...old.getAttributeNames(), ...fresh.getAttributeNames()])) {
    const value = fresh.getAttribute(name);
    if (name === "open" || value === old.getAttribute(name)) continue;
    // The content policy forbids setting the style as an attribute.
    if (name === "style") /** @type {HTMLElement} */ (old).style.cssText = value ?? "";
    else if (value === null) old.removeAttribute(name);
    else old.setAttribute(name, value);
  }
  const identify = (/** @type {Node} */ node) =>
    node instanceof Element ? `${node.nodeName}#${node.id}` : "";
  const spare = groupBy(old.childNodes, identify);
  const wanted = [...fresh.childNodes].map((node) => {
    const kept = spare.get(identify(node))?.shift();
    if (kept instanceof Element && node instanceof Element) patch(kept, node);
    else if (kept && kept.nodeValue !== node.nodeValue) kept.nodeValue = node.nodeValue;
    return kept ?? node;
  });
  for (const node of [...spare.values()].flat()) node.remove();
  wanted.forEach((node, i) => {
    if (old.childNodes[i] !== node) old.insertBefore(node, old.childNodes[i] ?? null);
  });
}

/**
 * Calls `draw` when the element first has a width, and whenever that changes.
 * @param {Element} element
 * @param {(width: number) => void} draw
 */
export function watchWidth(element, draw) {
  let width = 0;
  const check = () => {
    if (!element.clientWidth || element.clientWidth === width) return;
    width = element.clientWidth;
    draw(width);
  };
  new ResizeObserver(() => requestAnimationFrame(check)).observe(element);
}

/**
 * Runs an action for each of these keys, unless it has a modifier, is typed into a field, or an
 * inner element has taken it.
 * @param {HTMLElement} element
 * @param {Record<string, () => unknown>} actions
 */
export function bindKeys(element, actions) {
  element.addEventListener("keydown", (event) => {
    const isTyped =
      event.target instanceof Element && event.target.matches("input:not([type=checkbox]), select");
    const isTaken = isTyped || event.defaultPrevented;
    if (isTaken || event.ctrlKey || event.metaKey || event.altKey || !actions[event.key]) return;
    event.preventDefault();
    actions[event.key]();
  });
}
