// The metrics of a period, and the chosen one over time.

import { follow } from "../data/server.js";
import { changeAddress, updateAddress } from "../kit/address.js";
import { colourAt } from "../kit/charts.js";
import { fill, h } from "../kit/dom.js";
import {
  canAnswer,
  compileSearch,
  drawFilter,
  drawNoMatch,
  drawSearchNote,
  isNarrowed,
} from "../kit/filters.js";
import { formatBytes, formatDuration, formatNumber, plural } from "../kit/format.js";
import { createLines } from "../kit/lines.js";
import { findExtent } from "../kit/lists.js";
import {
  drawChip,
  drawEmpty,
  drawError,
  drawNotes,
  drawSelect,
  drawWaiting,
} from "../kit/parts.js";
import { readPeriod } from "../kit/period.js";

/** @import { Context } from "../main.js" */

/** Units are those of UCUM, as OpenTelemetry's conventions have them. @type {Record<string, number>} */
const TIMES_NS = { ns: 1, us: 1e3, ms: 1e6, s: 1e9, min: 6e10, h: 36e11 };
const MEASURES = { rate: "per second", mean: "mean", sum: "sum", change: "change in each step" };
const QUANTILES = /** @type {const} */ (["p50", "p90", "p99", "mean"]);

/** @param {Doc.Metric} metric */
function listSearched({ services, name, description }) {
  return { services, texts: [name, description] };
}

/** @param {Context} context */
export async function showMetrics(context) {
  const { source, parameters, root, signal } = context;
  const [service, q] = [parameters.get("service"), parameters.get("q") ?? ""];
  const read = () => source.readMetrics(readPeriod(), signal);
  let latest = await read();
  context.answers = (text) => canAnswer(text, latest.metrics.map(listSearched));
  const { matches } = compileSearch(q);
  const [list, panel, notes] = [h("ul", "card names"), h("section", "card pad"), h("footer")];
  const [heading, nothing, both] = [
    h("div", "tools heading"),
    h("div"),
    h("div", "beside", list, panel),
  ];
  let [chosen, shown, charting] = [parameters.get("name"), "", new AbortController()];

  /** @param {Doc.Metric} metric */
  function choose(metric) {
    chosen = metric.name;
    for (const link of list.querySelectorAll("a"))
      link.ariaCurrent = link.title === chosen ? "true" : null;
    charting.abort();
    charting = new AbortController();
    const own = AbortSignal.any([signal, charting.signal]);
    return showChart({ ...context, signal: own }, panel, metric);
  }

  /** @param {Doc.MetricList} fresh */
  function show(fresh) {
    latest = fresh;
    const all = fresh.metrics.filter(
      (one) => (!service || one.services.includes(service)) && matches(listSearched(one)),
    );
    const metrics = [...new Map(all.map((one) => [one.name, one])).values()];
    const services = [...new Set(fresh.metrics.flatMap((one) => one.services))].sort();
    const state = JSON.stringify([metrics.map((one) => one.name), services]);
    fill(notes, drawNotes(fresh.notes));
    if (state === shown) return;
    shown = state;
    const count = h("span", "grow soft", metrics.length > 0 && plural(metrics.length, "metric"));
    fill(
      heading,
      h("h1", "", "Metrics"),
      count,
      drawFilter("service", "Service", "All services", services),
    );
    const drawLink = (/** @type {Doc.Metric} */ metric) => {
      const values = { name: metric.name, by: null, measure: null };
      const link = h(
        "a",
        { href: changeAddress(values), title: metric.name, "data-row": true },
        metric.name,
      );
      link.addEventListener("click", (event) => {
        if (event.ctrlKey || event.metaKey || event.shiftKey) return;
        event.preventDefault();
        event.stopPropagation(); // the list keeps its place and the focus
        updateAddress(values);
        choose(metric);
      });
      return h("li", "", link);
    };
    fill(list, metrics.map(drawLink));
    both.hidden = !metrics.length;
    const how = h(
      "p",
      "soft",
      "They appear here when a service exports them by OTLP, as with ",
      h("code", "", "OTEL_METRICS_EXPORTER=otlp"),
      ". SDKs send them once a minute. For rates and durations of requests, see Endpoints.",
    );
    fill(
      nothing,
      !metrics.length &&
        (isNarrowed()
          ? drawNoMatch("metric")
          : drawEmpty(service ? `${service} has sent no metrics` : "No metrics yet", how)),
    );
    const metric =
      metrics.find((one) => one.name === chosen) ??
      metrics.find((one) => /server.*duration/.test(one.name)) ??
      metrics[0];
    return metric && choose(metric);
  }

  fill(root, heading, drawSearchNote(q), both, nothing, notes);
  await show(latest);
  list.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest" });
  follow(context, latest, read, show);
}

/**
 * @param {Context} context
 * @param {HTMLElement} panel
 * @param {Doc.Metric} metric
 */
async function showChart(context, panel, { name, type, unit, description }) {
  const { source, signal } = context;
  const choices = Object.fromEntries(new URLSearchParams(location.hash.split("?")[1]));
  const [chart, controls, notes] = [createLines(name, 300), h("div", "tools"), h("div")];
  const head = [
    h("h2", "", name, " ", drawChip("plain", type), " ", unit && drawChip("plain", unit)),
    description && h("p", "soft", description),
  ];
  const read = () =>
    source.readMetric({ name, service: choices.service, by: choices.by, ...readPeriod() }, signal);
  fill(panel, head, drawWaiting("Reading its points"));
  let latest = await read().catch(
    (error) => void (signal.aborted || fill(panel, head, drawError(error))),
  );
  if (!latest || signal.aborted) return;

  /** @param {Doc.MetricChart} fresh */
  function show(fresh) {
    latest = fresh;
    const series = listSeries(fresh, choices.measure);
    chart.element.hidden = !series;
    if (series) chart.show(series);
    fill(
      notes,
      drawNotes([
        series ? "" : "It has too few points in this period. A rate needs two.",
        ...fresh.notes,
      ]),
    );
  }

  /** @type {(key: string, label: string, options: [string, string][]) => HTMLElement} */
  const drawChoice = (key, label, options) =>
    drawSelect(label, options, choices[key] ?? "", async (value) => {
      choices[key] = value;
      updateAddress({ [key]: value });
      if (latest) show(key === "by" ? await read() : latest);
    });
  const [line] = latest.lines;
  const quantiles = QUANTILES.filter((one) => line?.[one]);
  /** @type {[string, string][]} */
  const measures = quantiles.map((one, i) => [i ? one : "", one]);
  fill(
    controls,
    quantiles.length
      ? drawChoice("measure", "Measure", [...measures, ["rate", "count per second"]])
      : line && h("span", "soft", MEASURES[line.measure]),
    latest.keys.length > 0 &&
      drawChoice("by", "Lines", [
        ["", "A line for each series"],
        ...latest.keys.map((key) => /** @type {[string, string]} */ ([key, `By ${key}`])),
      ]),
  );
  fill(panel, head, controls, chart.element, notes);
  show(latest);
  follow(context, latest, read, show);
}

/**
 * Null if no step has a value.
 * @param {Doc.MetricChart} chart
 * @param {string | undefined} measure
 * @returns {import("../kit/lines.js").Series | null}
 */
function listSeries({ name, lines, start_us: start, end_us: end }, measure) {
  const offered = QUANTILES.filter((one) => lines[0]?.[one]);
  const field =
    measure === "rate" ? undefined : (offered.find((one) => one === measure) ?? offered[0]);
  const isShared = (/** @type {[string, string]} */ [key, value]) =>
    lines.every((line) => line.labels.some((label) => label[0] === key && label[1] === value));
  const drawn = lines.map((line, i) => ({
    name:
      line.labels
        .filter((label) => lines.length < 2 || !isShared(label))
        .map(([, value]) => value)
        .join(" · ") || name,
    title: line.labels.map((label) => label.join("=")).join("\n"),
    colour: colourAt(i),
    values: (field && line[field]) || line.values,
  }));
  if (
    start === null ||
    end === null ||
    !drawn.some((line) => line.values.some((value) => value !== null))
  )
    return null;
  const isRate = !field && lines[0].measure === "rate";
  const unit = isRate && offered.length ? "" : lines[0].unit;
  const most = findExtent(drawn.flatMap((line) => line.values))[1];
  const format = (/** @type {number} */ value) =>
    formatValue(value, unit, most) + (isRate ? "/s" : "");
  return { period: [start, Math.max(end, start + 1000)], lines: drawn, format };
}

/**
 * @param {number} value
 * @param {string} unit
 * @param {number} most of the chart
 */
function formatValue(value, unit, most) {
  if (Object.hasOwn(TIMES_NS, unit)) return formatDuration(value * TIMES_NS[unit]);
  if (/^(By|bytes?)$/.test(unit) && value >= 0) return formatBytes(value);
  if (value && (Math.abs(value) < 1e-4 || most >= 1e12)) return value.toExponential(2);
  return formatNumber(value) + (unit === "%" ? " %" : "");
}
