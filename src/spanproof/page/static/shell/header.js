// The bar above all views: which data, the search, the period, and what can be done with the data.

import { Server } from "../data/server.js";
import { navigate } from "../kit/address.js";
import { fill, h, svg } from "../kit/dom.js";
import { createClearing } from "./clearing.js";
import { createFiles } from "./files.js";
import { createPeriodMenu } from "./period.js";
import { createSearchBox } from "./search.js";
import { createSettings } from "./settings.js";

/**
 * @param {import("../main.js").Context["source"]} source
 * @param {import("../data/feed.js").Feed} feed
 * @param {(search: string) => boolean} answers whether the open view can answer it
 */
export function createHeader(source, feed, answers) {
  const server = source instanceof Server ? source : null;
  const search = source.listViews().includes("requests") ? createSearchBox(source, answers) : null;
  const period = createPeriodMenu(Boolean(server));
  const files = server && createFiles(server);
  const clearing = server && !server.fileId ? createClearing(server, feed) : null;
  const settings = createSettings(server);
  const logo = svg(
    "svg",
    { class: "logo", viewBox: "0 0 16 16", "aria-hidden": "true" },
    svg("path", { d: "M1.5 3h13M4.5 8h5M9 13h5" }),
  );
  const bar = h(
    "div",
    "top",
    h("div", "brand", logo, h("b", "", "spanproof")),
    files,
    search?.element ?? h("div", "grow"),
    period.element,
    clearing?.element,
    settings.element,
  );
  const offline = h("div", { role: "status" });
  if (server) {
    let generation = 0;
    feed.listen(() => {
      const text = feed.error instanceof Error && `${feed.error.message} This page is out of date.`;
      fill(offline, text && h("p", "strip warning offline", text));
      if (generation === feed.generation) return;
      generation = feed.generation;
      clearing?.show();
      navigate(location.hash);
    });
  }
  return {
    element: h("header", "", bar, offline, clearing?.strip),
    field: search?.field,
    settings: settings.button,
    isTyping: () => document.activeElement === search?.field && !search.field.value,
    show() {
      search?.show();
      period.show();
    },
  };
}
