// One endpoint: its requests over time, its findings, where its time goes, and what it calls.

import { follow, Server } from "../data/server.js";
import { drawRows } from "../findings/rows.js";

import { addressOf, changeAddress, navigate } from "../kit/address.js";
import { fill, h, patch } from "../kit/dom.js";
import {
  formatCount,
  formatDuration,
  formatNumber,
  formatRate,
  formatShare,
  formatWhole,
} from "../kit/format.js";
import { createLines } from "../kit/lines.js";
import { offerViews } from "../kit/links.js";
import {
  drawEmpty,
  drawError,
  drawFigure,
  drawName,
  drawNotes,
  drawSection,
  drawShare,
  drawWaiting,
} from "../kit/parts.js";
import { readPeriodOrAll } from "../kit/period.js";
import { createTable } from "../kit/table.js";
import { drawFailed } from "../kit/traffic.js";

/** @import { Interval } from "../kit/charts.js" */
/** @import { Column } from "../kit/table.js" */
/** @import { Context } from "../main.js" */

const BARS_MAX = 40;
/** @type {Column<Doc.TimeShare>[]} */
const TIME = [
  { name: "Operation", draw: (row) => drawName(row.service, row.operation) },
  {
    name: "Per request",
    width: 5.4,
    key: (row) => row.ns_per_request,
    draw: (row) => formatDuration(row.ns_per_request),
  },
  {
    name: "Share",
    width: 5,
    key: (row) => row.share,
    draw: (row) => drawShare(row.share, "note", formatShare(row.share)),
  },
];
/** @type {Column<Doc.OutgoingCall>[]} */
const CALLS = [
  {
    name: "Query or call",
    draw: (row) =>
      h(row.is_query ? "code" : "span", { class: "name", title: row.operation }, row.operation),
  },
  {
    name: "Calls",
    width: 3,
    key: (row) => row.calls_per_request,
    draw: (row) => formatNumber(Number(row.calls_per_request.toFixed(2))),
  },
  {
    name: "Most",
    width: 3,
    isOptional: true,
    key: (row) => row.most_in_a_request,
    draw: (row) => formatCount(row.most_in_a_request),
  },
  {
    name: "Time",
    width: 4.4,
    key: (row) => row.ns_per_request,
    draw: (row) => formatDuration(row.ns_per_request),
  },
];

/** @param {Context} context */
export async function showEndpoint(context) {
  const { source, feed, parameters, root, signal } = context;
  const [service, operation] = ["service", "operation"].map((name) => parameters.get(name) ?? "");
  const read = (/** @type {string | null} */ part) =>
    source.readEndpoint({ service, operation, part, ...readPeriodOrAll() }, signal);
  const back = h("a", { class: "back", href: addressOf("endpoints") }, "Endpoints");
  const first = await read("counts").catch((error) => {
    if (source instanceof Server && error.cause !== 404) throw error;
  });
  if (!first) {
    const others = h(
      "a",
      { class: "button", href: addressOf("endpoints", { service }) },
      `Endpoints of ${service}`,
    );
    const text = `This period has no requests named ${operation}. It may be a step within other requests.`;
    follow(
      context,
      false,
      () => read("counts").then(Boolean),
      () => navigate(location.hash),
    );
    return void fill(root, back, drawEmpty("No such endpoint", h("p", "soft", text), others));
  }
  await feed.first;
  const requests = { service, operation, match: "label" };
  const drawLink = offerViews(source);
  const zoom =
    source instanceof Server
      ? (/** @type {Interval} */ [start, end]) =>
          navigate(changeAddress({ last: null, start, end }))
      : undefined;
  const charts = ["Requests", "Failed", "Duration"].map((name) => ({
    name,
    ...createLines(name, 130, zoom),
  }));
  const [time, calls] = [createTable("time", TIME, []), createTable("calls", CALLS, [])];
  const [figures, findings, waiting, notes] = [
    h("div", "card figures"),
    h("div"),
    h("div"),
    h("footer"),
  ];
  const [timeSection, callsSection] = [
    drawSection("Where its time goes", "own time on the critical path", time.element),
    drawSection(
      "Its queries and calls",
      "the mean of a request, and the most calls in one",
      calls.element,
    ),
  ];
  fill(
    root,
    back,
    h(
      "div",
      "tools heading",
      h("h1", "grow", drawName(service, operation)),
      drawLink("Slowest requests", "requests", { ...requests, "sort-requests": "-duration" }),
      first.endpoint.traffic.errors > 0 &&
        drawLink("Failed requests", "requests", { ...requests, status: "error" }),
      drawLink("Logs", "logs", { service }),
      drawLink("Metrics", "metrics", { service }),
    ),
    figures,
    h(
      "div",
      "thirds",
      charts.map(({ name, element }) => h("section", "card pad", h("h2", "", name), element)),
    ),
    findings,
    waiting,
    h("div", "halves", timeSection, callsSection),
    notes,
  );
  let latest = first;
  const showFindings = () => {
    const cards = latest.findings.flatMap((id) => feed.findCard(id) ?? []);
    const rows =
      cards.length > 0 &&
      drawSection("Findings", "in its requests", drawRows(context, "findings", cards));
    patch(findings, h("div", "", rows));
  };
  const show = (/** @type {Doc.Endpoint} */ fresh) => {
    latest = fresh;
    fill(figures, drawFigures(fresh.endpoint.traffic));
    for (const [i, series] of listSeries(fresh.steps).entries()) charts[i].show(series);
    [timeSection.hidden, callsSection.hidden] = [!fresh.time.length, !fresh.calls.length];
    time.show(fresh.time);
    calls.show(fresh.calls);
    fill(notes, drawNotes(fresh.notes));
    showFindings();
  };
  show(first);
  feed.listen(showFindings, signal);
  document.title = `${service} · ${operation} · spanproof`;
  if (!(source instanceof Server)) return;
  fill(waiting, drawWaiting("Reading where its time goes"));
  read(null).then(
    (whole) => {
      fill(waiting);
      show(whole);
      follow(context, whole, () => read(null), show);
    },
    (error) => fill(waiting, drawError(error)),
  );
}

/** @param {Doc.Traffic} traffic */
function drawFigures({ calls, errors, rate, p50_ns, p99_ns }) {
  return [
    drawFigure(calls === 1 ? "request" : "requests", formatCount(calls)),
    drawFigure("rate", formatRate(rate)),
    drawFigure("failed", drawFailed(errors / (calls || 1))),
    drawFigure("p50", formatDuration(p50_ns)),
    drawFigure("p99", formatDuration(p99_ns)),
  ];
}

/**
 * @param {Doc.Step[]} steps
 * @returns {import("../kit/lines.js").Series[]}
 */
function listSeries(steps) {
  if (!steps.length) return [];
  /** @type {Interval} */
  const period = [steps[0].start_us, steps[steps.length - 1].end_us];
  const read = (/** @type {keyof Doc.Traffic} */ field) => steps.map((step) => step.traffic[field]);
  const nBars = Math.ceil(steps.length / Math.ceil(steps.length / BARS_MAX));
  /** @type {(colour: string, field: "calls" | "errors") => import("../kit/lines.js").Series} */
  const count = (colour, field) => {
    const values = Array(nBars).fill(0);
    for (const [i, n] of read(field).entries())
      values[Math.floor(i / Math.ceil(steps.length / nBars))] += n;
    const name = `requests per ${formatDuration((1000 * (period[1] - period[0])) / nBars)}`;
    return { period, lines: [{ name, colour, values }], format: formatWhole, hasBars: true };
  };
  const lines = [
    { name: "p99", colour: "c1", values: read("p99_ns") },
    { name: "p50", colour: "c0", values: read("p50_ns") },
  ];
  return [
    count("c0", "calls"),
    count("error", "errors"),
    { period, lines, format: formatDuration },
  ];
}
