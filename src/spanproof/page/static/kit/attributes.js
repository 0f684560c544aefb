// Keys and values. A click on one searches for it.

import { writeComparison } from "../data/language.js";
import { addressOf } from "./address.js";
import { h } from "./dom.js";
import { plural } from "./format.js";
import { drawDisclosure, drawFacts } from "./parts.js";

const SEARCHED_MAX = 300; // characters; of a longer value, the start is searched for
const LINES_MAX = 8; // that are shown without a click
const INLINE_MAX = 60; // characters; a longer value gets the whole width
const CHANGED = /REDACTED| {2,}/g; // a credential, or what may have been a tab

/**
 * @param {[string, string][]} pairs
 * @param {"requests" | "logs"} view
 */
export function drawAttributes(pairs, view) {
  /** @type {(key: string, value: string) => HTMLElement} */
  const drawValue = (key, value) => {
    const nLines = value.split("\n").length;
    if (nLines > LINES_MAX) return drawDisclosure(plural(nLines, "line"), h("pre", "", value));
    if (nLines > 1) return h("pre", "", value);
    if (!value) return h("i", "soft", "empty");
    if (/^(\[.*\]|\{".*\})$/.test(value)) return h("span", "", value);
    const start = value.length > SEARCHED_MAX ? `${value.slice(0, SEARCHED_MAX)}*` : value;
    const search = (/** @type {string} */ operator) =>
      addressOf(view, {
        q: writeComparison(
          key,
          operator,
          start.replace(CHANGED, "*"),
          view === "logs" ? "logs" : "traces",
        ),
      });
    const including = { class: "quiet", href: search("="), title: `Show ${view} with this value` };
    const excluding = {
      class: "exclude",
      href: search("!="),
      title: `Show ${view} with another value`,
    };
    const tag = value.length > INLINE_MAX ? "code" : "span";
    return h(tag, "value", h("a", including, value), h("a", excluding, "≠"));
  };
  return drawFacts(pairs.map(([key, value]) => [key, drawValue(key, value)]));
}
