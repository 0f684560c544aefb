// The links to the views. They keep the period and the search.

import { isToFix, judge } from "../findings/standing.js";
import { addressOf, readAddress } from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import { drawIcon } from "../kit/icons.js";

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
    count.className = `count ${tones.includes("error") ? "error" : "warning"}`;
  });
  const show = (/** @type {string | undefined} */ current) => {
    const q = readAddress().parameters.get("q");
    for (const [i, [view]] of tabs.entries()) {
      links[i].href = addressOf(view, { q });
      links[i].ariaCurrent = view === current ? "page" : null;
    }
  };
  return { element: h("nav", { "aria-label": "Views" }, links), links, show };
}
