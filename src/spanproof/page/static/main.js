// The page: its header, and the view that the address names.

import { Report } from "./data/report.js";
import { Server } from "./data/server.js";
import { addressOf, navigate, readAddress, takeNavigation } from "./kit/address.js";
import { fill, h } from "./kit/dom.js";
import { drawError, drawWaiting } from "./kit/parts.js";
import { showComparison } from "./trace/comparison.js";
import { showTrace } from "./trace/view.js";
import { showFindings } from "./views/findings.js";
import { createImporter } from "./views/importing.js";
import { showSearch } from "./views/search.js";
import { showServices } from "./views/services.js";
import { showStatus } from "./views/status.js";
import { showWhy } from "./views/why.js";

/**
 * @typedef {object} Context
 * @property {Server | Report} source
 * @property {URLSearchParams} parameters
 * @property {HTMLElement} root what the view fills
 * @property {AbortSignal} signal aborted when the view is left
 * @property {boolean} isReturn whether Back or Forward led here
 */

/** @type {Record<string, [string, (context: Context) => Promise<void>]>} */
const VIEWS = {
  findings: ["Findings", showFindings],
  why: ["Why", showWhy],
  services: ["Services", showServices],
  search: ["Search", showSearch],
  status: ["Status", showStatus],
  trace: ["Trace", showTrace],
  compare: ["Two traces", showComparison],
};

const embedded = document.getElementById("documents");
const source = embedded ? new Report(JSON.parse(embedded.textContent)) : new Server();
const tabs = listTabs();
const links = tabs.map((view) => h("a", { href: addressOf(view) }, VIEWS[view][0]));
const title = document.title;
const main = h("main");
/** How far each address was scrolled when it was left. @type {Map<string, number>} */
const positions = new Map();
let visit = new AbortController();

function listTabs() {
  if (source instanceof Server) return ["findings", "services", "search", "status"];
  const { findings, why, services, excerpt: search, coverage: status } = source.documents;
  const parts = Object.entries({ findings, why, services, search, status });
  return parts.filter(([, part]) => part).map(([view]) => view);
}

function drawLookup() {
  const field = h("input", { type: "search", "aria-label": "Trace id", placeholder: "Trace id" });
  field.addEventListener("keydown", (event) => {
    const text = field.value.trim();
    if (event.key !== "Enter" || !text) return;
    // A traceparent header or another viewer's address has the id inside.
    navigate(addressOf("trace", { id: /\b[0-9a-f]{32}\b/i.exec(text)?.[0] ?? text }));
    field.value = "";
  });
  return field;
}

/** @param {HashChangeEvent} [event] */
async function openView(event) {
  if (event?.oldURL) positions.set(event.oldURL, scrollY);
  visit.abort();
  visit = new AbortController();
  const { signal } = visit;
  const { view: named, parameters } = readAddress();
  const isReturn = event !== undefined && !takeNavigation();
  const view = named || tabs[0];
  const root = h("div", { class: "view", tabindex: -1 }, drawWaiting("Loading"));
  fill(main, root).setAttribute("aria-busy", "true");
  if (event) root.focus({ preventScroll: true });
  links.forEach((link, i) => {
    link.setAttribute("aria-current", tabs[i] === view ? "page" : "false");
  });
  try {
    if (!Object.hasOwn(VIEWS, view)) throw new Error("There is no view at this address.");
    document.title = `${VIEWS[view][0]} · ${title}`;
    await VIEWS[view][1]({ source, parameters, root, signal, isReturn });
  } catch (error) {
    if (error instanceof TypeError || error instanceof RangeError) console.error(error);
    const retry = h("button", { click: () => openView() }, "Try again");
    fill(
      root,
      h("h1", "", "This cannot be shown"),
      drawError(error),
      source instanceof Server && retry,
    );
  }
  if (signal.aborted) return;
  main.removeAttribute("aria-busy");
  const position = positions.get(location.href);
  if (isReturn && position) scrollTo(0, position);
}

/** In a notebook's frame, a browser would resolve our links against the notebook. @param {MouseEvent} event */
function followLink(event) {
  const link = event.target instanceof Element ? event.target.closest("a") : null;
  const address = link?.getAttribute("href");
  if (!address?.startsWith("#") || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  navigate(address);
}

const importer = source instanceof Server ? createImporter(source) : null;
const nav = h("nav", { "aria-label": "Views" }, links);
const bar = h(
  "div",
  "top",
  h("b", "", "spanproof"),
  nav,
  tabs.includes("search") && drawLookup(),
  importer?.button,
);
fill(document.body, h("header", "", bar, importer?.messages), main);
history.scrollRestoration = "manual";
addEventListener("click", followLink);
addEventListener("hashchange", openView);
openView();
