// Who calls whom, how often and how fast, and where the time of requests goes.

import { Server } from "../data/server.js";
import { addressOf, navigate } from "../kit/address.js";
import { colourOf } from "../kit/charts.js";
import { fill, h } from "../kit/dom.js";
import {
  formatCount,
  formatDuration,
  formatNumber,
  formatPeriod,
  formatShare,
  plural,
} from "../kit/format.js";
import {
  drawChip,
  drawDisclosure,
  drawName,
  drawNotes,
  drawSection,
  drawWaiting,
} from "../kit/parts.js";
import { createTable } from "../kit/table.js";
import { drawFlame, drawGraph } from "./graph.js";

/** @import { Column } from "../kit/table.js" */

const PERIODS = { "5m": "5 min", "15m": "15 min", "1h": "1 h", "24h": "1 d", all: "All" };

/** @type {Column<{ traffic: Doc.Traffic }>[]} */
const TRAFFIC = [
  measure("calls", (traffic) => traffic.calls, formatCount),
  { ...measure("calls/s", (traffic) => traffic.rate, formatNumber), isOptional: true },
  measure(
    "errors",
    (traffic) => traffic.errors / (traffic.calls || 1),
    (share) => h("span", share ? "toned error" : "soft", formatShare(share)),
  ),
  { ...measure("p50", (traffic) => traffic.p50_ns, formatDuration), isOptional: true },
  measure("p99", (traffic) => traffic.p99_ns, formatDuration),
];

/**
 * @template {number | null} T
 * @param {string} name
 * @param {(traffic: Doc.Traffic) => T} read
 * @param {(value: T) => Node | string} format
 * @returns {Column<{ traffic: Doc.Traffic }>}
 */
function measure(name, read, format) {
  return {
    name,
    width: 4.2,
    key: (row) => read(row.traffic),
    draw: (row) => format(read(row.traffic)),
  };
}

/** @param {import("../main.js").Context} context */
export async function showServices({ source, parameters, root, signal }) {
  const [start, end] = [parameters.get("start"), parameters.get("end")];
  const lookback = start || end ? null : (parameters.get("lookback") ?? "15m");
  const choices = Object.entries(PERIODS).map(([value, text]) => {
    const click = () => navigate(addressOf("services", { lookback: value }));
    return h("button", { click, "aria-pressed": String(value === lookback) }, text);
  });
  const period = h("span", "soft small grow");
  const chooser = h(
    "div",
    { class: "buttons", role: "group", "aria-label": "Period up to the newest span" },
    choices,
  );
  const head = h(
    "div",
    "tools",
    h("h1", "", "Services"),
    period,
    source instanceof Server && chooser,
  );
  fill(root, head, drawWaiting("Reading the spans of this period"));
  const { start_us, end_us, graph, services, calls, operations, flame, notes, is_estimate } =
    await source.readServices({ lookback, start, end }, signal);
  if (start_us !== null && end_us !== null) fill(period, formatPeriod(start_us, end_us));
  fill(
    root,
    head,
    !graph &&
      !operations.length &&
      h("p", "card pad", `There are no ${notes.length ? "figures" : "spans"} for this period.`),
    is_estimate && drawChip("unknown", "estimated from a sample"),
    drawNotes(notes),
    graph &&
      drawSection(
        "Calls",
        "arrows lead from caller to callee; dashed ones are messages; colour marks findings",
        drawGraph(graph),
        drawDisclosure("As tables", drawTraffic(services, calls)),
      ),
    operations.length > 0 &&
      drawSection(
        "Operations",
        "“path” is the share of the critical paths, without the time in calls",
        drawOperations(operations),
      ),
    flame && drawSection("Critical paths", flame.caption, drawFlame(flame)),
  );
}

/**
 * @param {Doc.ServiceRow[]} services
 * @param {Doc.CallRow[]} calls
 */
function drawTraffic(services, calls) {
  /** @type {(name: string, rows: Doc.ServiceRow[]) => HTMLElement} */
  const drawTable = (name, rows) => {
    const draw = (/** @type {Doc.ServiceRow} */ { service, findings }) => [
      h("span", { class: "name", title: service }, service),
      findings.length > 0 &&
        h(
          "a",
          { href: addressOf("findings", { id: findings.join() }) },
          plural(findings.length, "finding"),
        ),
    ];
    return createTable(`${name}s`, [{ name, key: (row) => row.service, draw }, ...TRAFFIC], rows)
      .element;
  };
  const pairs = calls.map((call) => ({
    ...call,
    is_inferred: false,
    service: `${call.caller} → ${call.callee}`,
  }));
  return [drawTable("service", services), pairs.length > 0 && drawTable("call", pairs)];
}

/** @param {Doc.OperationRow[]} operations */
function drawOperations(operations) {
  /** @type {Column<Doc.OperationRow>[]} */
  const columns = [
    {
      name: "operation",
      key: (row) => `${row.service} ${row.operation}`,
      draw: ({ service, operation, start_us: start, end_us: end }) =>
        h(
          "a",
          {
            class: "quiet",
            href: addressOf("search", { service, operation, match: "label", start, end }),
          },
          drawName(service, operation),
        ),
    },
    ...TRAFFIC,
    {
      name: "path",
      width: 4.4,
      key: (row) => row.share,
      draw: ({ service, share }) =>
        h(
          "span",
          { class: `share ${colourOf(service)}`, style: { "--share": `${100 * share}%` } },
          formatShare(share),
        ),
    },
  ];
  return createTable("operations", columns, operations, { order: "-path", rowHeight: 34 }).element;
}
