// Log records, the newest first; those of one request in their order.

import { poll, Server } from "../data/server.js";
import { addressOf, changeAddress } from "../kit/address.js";
import { drawAttributes } from "../kit/attributes.js";
import { fill, h } from "../kit/dom.js";
import {
  createServiceFilter,
  drawCondition,
  drawFilter,
  drawNoMatch,
  isNarrowed,
} from "../kit/filters.js";
import { formatClock, formatMoment, formatShare, plural } from "../kit/format.js";
import { drawEmpty, drawError, drawFacts, drawLevel, drawName, drawNotes } from "../kit/parts.js";
import { readMoment, readPeriod } from "../kit/period.js";
import { LiveSwitch } from "./live.js";

/** @import { Context } from "../main.js" */

const AT_ONCE = 100;
const ROWS_MAX = 1000; // that a live list keeps
const FILTERS = ["service", "level", "trace", "until"];
/** @type {[string, string][]} */
const LEVELS = ["debug", "info", "warn", "error"].map((level) => [level, `${level} and above`]);

/** @param {Context} context */
export async function showLogs(context) {
  const { source, parameters, root, signal } = context;
  context.answers = () => true;
  const [service, level, trace] = FILTERS.map((name) => parameters.get(name));
  const until = readMoment("until");
  const { start, end } = readPeriod();
  const values = {
    q: parameters.get("q"),
    service,
    level,
    trace,
    start,
    end: until ?? end,
    limit: AT_ONCE,
  };
  /** @type {Map<string, { entry: Doc.LogEntry, row: HTMLElement }>} */
  const shown = new Map();
  const [list, nothing, notes, failure] = [h("ul", "logs"), h("div"), h("footer"), h("div")];
  const [summary, services] = [h("span", "grow soft"), createServiceFilter(context)];
  const older = h("button", { click: () => readOlder() }, "Show older records");
  const progress = h("progress", { "aria-label": "Share of the store that was searched" });
  const live = source instanceof Server && !source.fileId && !values.end ? new LiveSwitch() : null;
  const card = h("div", "card", list);
  const hasRequests = source.listViews().includes("requests");
  fill(
    root,
    h(
      "div",
      "tools heading",
      h("h1", "", "Logs"),
      summary,
      progress,
      trace && [
        h("a", { class: "button", href: addressOf("trace", { id: trace }) }, "Show the request"),
        drawCondition("one request", "trace"),
      ],
      until !== null && drawCondition(`until ${formatMoment(until)}`, "until"),
      services.element,
      drawFilter("level", "Level", "All levels", LEVELS),
      live?.element,
    ),
    failure,
    card,
    nothing,
    h("p", "", older),
    notes,
  );
  /** @type {string | null} */
  let cursor = "";
  let after = "";

  /** Rows stay where they are, so that what the user opened stays open. @param {Doc.LogEntry[]} entries */
  function add(entries) {
    for (const entry of entries)
      if (!shown.has(entry.id)) shown.set(entry.id, { entry, row: drawRow(entry, hasRequests) });
    const sorted = [...shown.values()].sort(
      (a, b) => (trace ? -1 : 1) * (b.entry.time_us - a.entry.time_us),
    );
    sorted.forEach(({ row }, i) => {
      if (list.children[i] !== row) list.insertBefore(row, list.children[i] ?? null);
    });
    card.hidden = !shown.size;
    fill(nothing, !shown.size && cursor === null && drawNothing(parameters));
    fill(
      summary,
      shown.size > 0 && `${cursor === null ? "" : "the newest "}${plural(shown.size, "record")}`,
    );
    services.add(entries.map((entry) => entry.service));
  }

  async function readOlder() {
    const wanted = shown.size + AT_ONCE;
    [older.hidden, progress.hidden] = [true, false];
    try {
      while (cursor !== null && shown.size < wanted) {
        /** @type {Doc.LogPage} */
        const page = await source.readLogs({ ...values, cursor }, signal);
        [cursor, after, progress.value] = [page.cursor, page.latest ?? after, page.progress];
        add(page.entries);
        if (!shown.size && cursor)
          fill(summary, `None in the newest ${formatShare(page.progress)} of the store`);
        fill(notes, drawNotes(page.notes));
      }
    } catch (error) {
      fill(failure, drawError(error));
    }
    [older.hidden, progress.hidden] = [!cursor, true];
  }

  async function readNewer() {
    const isRead = shown.size >= ROWS_MAX && (scrollY > 0 || list.querySelector("[open]"));
    if (!after || !live?.hasRoom || isRead) return;
    const page = await source.readLogs({ ...values, after, limit: ROWS_MAX }, signal);
    after = page.latest ?? after;
    if (!page.entries.length) return;
    live.offer(page.entries.length, () => {
      // Once it is full, the list begins again, so that it has no hole.
      if (!page.cursor && shown.size < ROWS_MAX) return add(page.entries);
      shown.clear();
      fill(list);
      cursor = "";
      readOlder();
    });
  }

  add([]);
  readOlder();
  if (live) poll(readNewer, signal);
}

/** @param {URLSearchParams} parameters */
function drawNothing(parameters) {
  const variable = h("code", "", "OTEL_LOGS_EXPORTER=otlp");
  const how = h(
    "p",
    "soft",
    "Records appear here when a service exports its logs by OTLP, as with ",
    variable,
    ". Under spanproof dev, those of Python’s logging module appear by themselves.",
  );
  const service = parameters.get("service");
  if (isNarrowed("level", "trace")) return drawNoMatch("log record");
  if (!service) return drawEmpty("No log records yet", how);
  const others = h(
    "a",
    { class: "button", href: changeAddress({ service: null }) },
    "Show the logs of all services",
  );
  return drawEmpty(
    `${service} has sent no log records${parameters.get("until") ? " until then" : ""}`,
    how,
    others,
  );
}

/**
 * Its details are drawn when it is first opened.
 * @param {Doc.LogEntry} entry
 * @param {boolean} hasRequests
 */
function drawRow(
  { time_us: us, level, severity, service, text, trace_id: id, span_id: span, scope, attributes },
  hasRequests,
) {
  /** @type {() => unknown} */
  const toggle = () =>
    details.childElementCount === 1 &&
    details.append(
      h(
        "div",
        "pad",
        h("pre", "", text),
        drawFacts([
          ["time", formatMoment(us)],
          ["logger", scope],
        ]),
        drawAttributes(attributes, "logs"),
        id && h("a", { href: addressOf("logs", { trace: id }) }, "All logs of this request"),
      ),
    );
  const summary = h(
    "summary",
    { "data-row": true },
    h("time", { class: "soft", title: formatMoment(us) }, formatClock(us)),
    h("span", "", drawLevel(level, severity)),
    drawName(service),
    h("code", "", text.slice(0, 500)),
  );
  const details = h("details", { toggle }, summary);
  return h(
    "li",
    "log-row",
    details,
    hasRequests && id && h("a", { href: addressOf("trace", { id, span }) }, "Request"),
  );
}
