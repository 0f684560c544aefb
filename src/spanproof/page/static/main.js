// The page: its frame, and the view that the address names.

import { Feed } from "./data/feed.js";
import { Report } from "./data/report.js";
import { Server } from "./data/server.js";
import { showFinding } from "./findings/detail.js";
import { showFindings } from "./findings/list.js";
import { navigate, readAddress, takeNavigation, updateAddress } from "./kit/address.js";
import { fill, h } from "./kit/dom.js";
import { messages } from "./kit/messages.js";
import { drawError, drawWaiting } from "./kit/parts.js";
import { createHeader } from "./shell/header.js";
import { bindPageKeys } from "./shell/keys.js";
import { createNavigation } from "./shell/navigation.js";
import { showComparison } from "./trace/comparison.js";
import { showTrace } from "./trace/view.js";
import { showEndpoint } from "./views/endpoint.js";
import { showEndpoints } from "./views/endpoints.js";
import { showLogs } from "./views/logs.js";
import { showMetrics } from "./views/metrics.js";
import { showRequests } from "./views/requests.js";
import { showServices } from "./views/services.js";
import { showStatus } from "./views/status.js";
import { showWhy } from "./views/why.js";

/**
 * @typedef {object} Context
 * @property {Server | Report} source
 * @property {Feed} feed
 * @property {URLSearchParams} parameters
 * @property {HTMLElement} root what the view fills
 * @property {AbortSignal} signal aborted when the view is left
 * @property {boolean} isReturn whether Back or Forward led here
 * @property {(search: string) => boolean} [answers] set by a view that can answer some searches
 */

/** A title, the tab that it belongs to, and what shows it.
 * @type {Record<string, [string, string, (context: Context) => Promise<void>]>} */
const VIEWS = {
  findings: ["Findings", "findings", showFindings],
  finding: ["Finding", "findings", showFinding],
  why: ["Why", "why", showWhy],
  requests: ["Requests", "requests", showRequests],
  search: ["Requests", "requests", showRequests], // for addresses that were shared under this name
  trace: ["Trace", "requests", showTrace],
  compare: ["Two traces", "requests", showComparison],
  endpoints: ["Endpoints", "endpoints", showEndpoints],
  endpoint: ["Endpoint", "endpoints", showEndpoint],
  logs: ["Logs", "logs", showLogs],
  metrics: ["Metrics", "metrics", showMetrics],
  services: ["Services", "services", showServices],
  status: ["Status", "status", showStatus],
};

const embedded = document.getElementById("documents");
const source = embedded ? new Report(JSON.parse(embedded.textContent)) : new Server();
const [feed, tabs, title] = [new Feed(source), source.listViews(), document.title];
const navigation = createNavigation(
  tabs.map((view) => [view, VIEWS[view][0]]),
  feed,
);
const header = createHeader(source, feed, (search) => context?.answers?.(search) ?? false);
const main = h("main");
/** How far each address was scrolled when it was left. @type {Map<string, number>} */
const positions = new Map();
let visit = new AbortController();
/** @type {Context | null} */
let context = null;

/** @param {HashChangeEvent} [event] */
async function openView(event) {
  if (event?.oldURL) positions.set(event.oldURL, scrollY);
  visit.abort();
  visit = new AbortController();
  const { signal } = visit;
  const { view: asked, parameters: given } = readAddress();
  if (!asked) updateAddress({}, tabs[0]);
  // Shared addresses of the services may have their period under this name.
  if (given.has("lookback")) updateAddress({ last: given.get("lookback"), lookback: null });
  const { view: named, parameters } = readAddress();
  const view = named || tabs[0];
  const isReturn = event !== undefined && !takeNavigation();
  const control = main.querySelector(":focus")?.getAttribute("aria-label");
  const root = h("div", { class: "view", tabindex: -1 }, drawWaiting("Loading"));
  fill(main, root).setAttribute("aria-busy", "true");
  if (event && !header.isTyping()) root.focus({ preventScroll: true });
  context = { source, feed, parameters, root, signal, isReturn };
  try {
    const [name, tab, show] = Object.hasOwn(VIEWS, view) ? VIEWS[view] : [];
    navigation.show(tab);
    header.show();
    if (!show) throw new Error("There is no view at this address.");
    document.title = `${name} · ${title}`;
    await show(context);
  } catch (error) {
    if (error instanceof TypeError || error instanceof RangeError) console.error(error);
    const retry = source instanceof Server && h("button", { click: () => openView() }, "Try again");
    fill(root, h("div", "empty", h("h1", "", "This cannot be shown"), drawError(error), retry));
  }
  if (signal.aborted) return;
  main.removeAttribute("aria-busy");
  const selects = [...root.querySelectorAll("select")];
  selects.find((select) => select.ariaLabel === control)?.focus();
  scrollTo(0, (isReturn && positions.get(location.href)) || 0);
}

/** In a notebook's frame, a browser would resolve our links against the notebook. @param {MouseEvent} event */
function followLink(event) {
  const link = event.target instanceof Element ? event.target.closest("a") : null;
  const address = link?.getAttribute("href");
  if (!address?.startsWith("#") || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  navigate(address);
}

fill(document.body, header.element, navigation.element, main, messages);
bindPageKeys(navigation.links, header);
history.scrollRestoration = "manual";
addEventListener("click", followLink);
addEventListener("hashchange", openView);
openView();
