// What narrows a view: the search box on a list that the page holds, and parameters of the address.

import { matchesText, parseQuery } from "../data/language.js";
import { addressOf, changeAddress, navigate, readAddress } from "./address.js";
import { fill, h } from "./dom.js";
import { drawIcon } from "./icons.js";
import { drawEmpty, drawSelect } from "./parts.js";
import { hasPeriod } from "./period.js";

const ASKING_MS = 5000;

/** @typedef {{ services: string[], texts: string[] }} Searched */

/**
 * A list understands words and `service=`. Throws if the search is malformed.
 * @param {string} text
 */
export function compileSearch(text) {
  const terms = parseQuery(text, "traces");
  const own = terms.filter((term) => !term.operator || term.field === "service");
  const matches = (/** @type {Searched} */ { services, texts }) =>
    own.every((term) => {
      const fits = (/** @type {string} */ one) => matchesText(term, one);
      if (!term.operator) return services.some(fits) || texts.some(fits);
      return term.operator === "!=" ? services.every(fits) : services.some(fits);
    });
  return { matches, isWhole: own.length === terms.length };
}

/**
 * Whether a list can answer a search. If not, the search box turns to the requests.
 * @param {string} text
 * @param {Searched[]} items
 */
export function canAnswer(text, items) {
  const { matches, isWhole } = compileSearch(text);
  return isWhole && items.some(matches);
}

/** Says what a list has made of the search, and leads to the requests. @param {string} text */
export function drawSearchNote(text) {
  if (!text) return null;
  const link = h("a", { href: addressOf("requests", { q: text }) }, "Search the requests");
  const rest = compileSearch(text).isWhole ? "" : "; comparisons apply only to requests and logs";
  return h("p", "soft small", `Filtered by “${text}”${rest}. `, link);
}

/**
 * A select for a parameter of the address.
 * @param {string} name
 * @param {string} label
 * @param {string} any the text of no choice
 * @param {(string | [string, string])[]} values
 */
export function drawFilter(name, label, any, values) {
  const chosen = readAddress().parameters.get(name) ?? "";
  const options = new Map(values.map((one) => (typeof one === "string" ? [one, one] : one)));
  if (chosen && !options.has(chosen)) options.set(chosen, chosen);
  const select = drawSelect(label, [["", any], ...options], chosen, (value) =>
    navigate(changeAddress({ [name]: value })),
  );
  select.classList.toggle("active", Boolean(chosen));
  return select;
}

/**
 * The select of a service. It learns of further ones from the source, and from `add`.
 * @param {import("../main.js").Context} context
 */
export function createServiceFilter({ source, feed, signal }) {
  const [element, names] = [h("span"), new Set(/** @type {string[]} */ ([]))];
  const add = (/** @type {string[]} */ more) => {
    if (element.hasChildNodes() && more.every((name) => names.has(name))) return;
    for (const name of more) names.add(name);
    const hadFocus = element.matches(":focus-within");
    const select = drawFilter("service", "Service", "All services", [...names].sort());
    fill(element, select);
    if (hadFocus) select.focus();
  };
  // Without an answer, the search box can name a service all the same.
  const ask = () =>
    source.listServices(signal).then(
      (all) => add(all.filter(isPlain)),
      () => {},
    );
  let askedAt = performance.now();
  feed.listen(() => {
    if (names.size && performance.now() - askedAt < ASKING_MS) return;
    askedAt = performance.now();
    ask();
  }, signal);
  add([]);
  ask();
  return { element, add };
}

/** The list of services is not masked, and a name like a URL could hold a credential. @param {string} name */
function isPlain(name) {
  return !/[=@]/.test(name);
}

/**
 * A condition from the address, with a link that removes it.
 * @param {string} text
 * @param {string[]} names its parameters
 */
export function drawCondition(text, ...names) {
  const href = changeAddress(Object.fromEntries(names.map((name) => [name, null])));
  const properties = { class: "button active condition", href, title: `Remove: ${text}` };
  return h("a", properties, h("span", "", text), drawIcon("close"));
}

/** Whether the address narrows the view by any of these, the search or the period. @param {string[]} names */
export function isNarrowed(...names) {
  const { parameters } = readAddress();
  return hasPeriod() || ["q", ...names].some((name) => parameters.get(name));
}

/**
 * In place of a list of which the search, the filters or the period leave nothing.
 * @param {string} noun
 * @param {import("./dom.js").Children} [hint]
 */
export function drawNoMatch(noun, hint) {
  const { view, parameters } = readAddress();
  const q = parameters.get("q");
  const title = q
    ? `No ${noun} matches “${q}”`
    : `No ${noun} ${hasPeriod() ? "in this period" : "matches these filters"}`;
  const offer = (/** @type {string} */ text, /** @type {string} */ href) =>
    h("a", { class: "button", href }, text);
  const ways = [
    q && offer("Clear the search", changeAddress({ q: null })),
    hasPeriod() && offer("Show all time", changeAddress({ last: null, start: null, end: null })),
  ];
  const reset = !ways.some(Boolean) && offer("Show all", addressOf(view));
  return drawEmpty(title, hint, h("div", "tools", ways, reset));
}
