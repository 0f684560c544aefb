// The links to the views. They keep the period and the search.

import { parseQuery } from "../data/language.js";
import { isToFix, judge } from "../findings/standing.js";
import { addressOf, readAddress } from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import { drawIcon } from "../kit/icons.js";

/**
 * A search for `status=error` means nothing to logs, nor one for `level=error` to requests.
 * @param {string | null} q
 * @param {string} view
 */
function suits(q, view) {
  try {
    const [ofSpans, ofLogs] = [parseQuery(q ?? "", "traces"), parseQuery(q ?? "", "logs")];
    const [own, other] = view === "logs" ? [ofLogs, ofSpans] : [ofSpans, ofLogs];
    return own.every((term, i) => term.field || !other[i].field);
  } catch {
    return view === readAddress().view || (view !== "logs" && readAddress().view !== "logs");
  }
}

/**
 * @param {[string, string][]} tabs views and their names
 * @param {import("../data/feed.js").Feed} feed
 */
export function createNavigation(tabs, feed) {
  const count = h("span", { hidden: true });
  const links = tabs.map(([view, name]) =>
    h(
      "a",
      { "data-view": view },
      drawIcon(/** @type {import("../kit/icons.js").Icon} */ (view)),
      name,
      view === "findings" && count,
    ),
  );
  feed.listen(() => {
    const tones = (feed.latest?.cards ?? []).filter(isToFix).map((card) => judge(card).tone);
    fill(count, String(tones.length)).hidden = !tones.length;
    for (const link of links) link.hidden = link.dataset.view === "metrics" && feed.lacksMetrics;
    count.className = `count ${tones.includes("error") ? "error" : "warning"}`;
  });
  const show = (/** @type {string | undefined} */ current) => {
    const q = readAddress().parameters.get("q");
    for (const [i, [view]] of tabs.entries()) {
      links[i].href = addressOf(view, { q: suits(q, view) && q });
      links[i].ariaCurrent = view === current ? "page" : null;
    }
  };
  return { element: h("nav", { "aria-label": "Views" }, links), links, show };
}
