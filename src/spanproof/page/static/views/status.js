// What was received, stored and checked: by the server, or for a report.

import { follow, Server } from "../data/server.js";
import { fill, h, patch } from "../kit/dom.js";
import { formatBytes, formatCount, formatDuration, formatMoment, plural } from "../kit/format.js";
import { drawChip, drawError, drawFacts, drawFigure, drawSection } from "../kit/parts.js";

const SIGNALS = Object.entries({ traces: "spans", logs: "log records", metrics: "data points" });

/** @param {import("../main.js").Context} context */
export async function showStatus(context) {
  const { source, root, signal } = context;
  const title = h("div", "tools heading", h("h1", "", "Status"));
  if (source instanceof Server) {
    const status = await source.readStatus(signal);
    const page = drawStatus(status);
    fill(root, title, page);
    follow(
      context,
      status,
      () => source.readStatus(signal),
      (latest) => patch(page, drawStatus(latest)),
    );
  } else {
    fill(root, title, source.documents.coverage && drawCoverage(source.documents.coverage));
  }
}

/**
 * @param {string} label
 * @param {string} value
 * @param {unknown} [isBad]
 */
function drawGauge(label, value, isBad) {
  return drawFigure(label, h("span", isBad ? "toned warning" : "", value));
}

/** @param {Doc.Status} status */
function drawStatus({ received, stored, checking, failures }) {
  /** @type {(label: string, n?: number) => HTMLElement} */
  const drawLoss = (label, n = 0) => drawGauge(label, formatCount(n), n);
  const refused = Object.entries(received.refused_requests).filter(([, n]) => n);
  const evicted = stored.evicted_until && formatMoment(1000 * Date.parse(stored.evicted_until));
  return h(
    "div",
    "",
    Object.entries(failures).map(([part, cause]) => drawError(cause, `${part}: `)),
    stored.problem && drawError(`Telemetry cannot be stored: ${stored.problem}`),
    [...stored.damage, ...received.import_gaps].map((line) => h("p", "notice warning", line)),
    drawSection(
      "Received",
      "since the server started",
      h(
        "div",
        "figures",
        SIGNALS.map(([signal, noun]) =>
          drawGauge(noun, formatCount(received.accepted[signal] ?? 0)),
        ),
      ),
    ),
    drawSection(
      "Rejected",
      "items with an invalid id or value, and whole requests",
      h(
        "div",
        "figures",
        SIGNALS.map(([signal, noun]) => drawLoss(noun, received.rejected[signal])),
        refused.length
          ? refused.map(([reason, n]) => drawLoss(`requests: ${reason.replaceAll("_", " ")}`, n))
          : drawLoss("requests"),
      ),
    ),
    drawSection(
      "Checks",
      "",
      checking
        ? drawChecking(checking)
        : h("p", "pad", "This server stores telemetry, but does not check it."),
    ),
    drawSection(
      "Disk",
      evicted ? `what arrived until ${evicted} was evicted` : "",
      h(
        "div",
        "figures",
        drawGauge("stored", formatBytes(stored.bytes)),
        drawGauge("free", formatBytes(stored.free_bytes)),
        drawGauge("segments", formatCount(stored.segments)),
        drawGauge("spans hidden", formatCount(stored.hidden_spans)),
        drawLoss("spans evicted", stored.evicted_spans),
        drawGauge("evicted", formatBytes(stored.evicted_bytes), stored.evicted_bytes),
      ),
    ),
    h(
      "footer",
      "",
      h("a", { href: "metrics" }, "Metrics for Prometheus"),
      " · ",
      h("a", { href: "api/openapi.json" }, "The API"),
    ),
  );
}

/** @param {Doc.Checking} checking */
function drawChecking({ running, restarts, lag_seconds, spans_checked, spans_waiting, unchecked }) {
  const figures = [
    drawGauge("state", running ? "running" : "stopped", !running),
    drawGauge("lag", formatDuration(1e9 * lag_seconds)),
    drawGauge("spans checked", formatCount(spans_checked)),
    drawGauge("spans waiting", formatCount(spans_waiting)),
    drawGauge("restarts", formatCount(restarts), restarts),
  ];
  const gaps = unchecked.map(({ check, reason, spans }) =>
    h(
      "p",
      "sheet small",
      drawChip("unknown", "unknown"),
      ` ${check}${spans ? `, ${plural(spans, "span")}` : ""}: ${reason}`,
    ),
  );
  return [h("div", "figures", figures), gaps];
}

/** @param {Doc.Coverage} coverage */
function drawCoverage({ checks, inputs, figures }) {
  const drawSheet = (/** @type {Doc.FactSheet} */ { name, tone, result, facts }) =>
    h("div", "sheet", h("h3", "", name, " ", drawChip(tone, result)), drawFacts(facts));
  return [
    drawSection("Checks", "how sure is this report?", checks.map(drawSheet)),
    drawSection("Inputs", "", inputs.map(drawSheet)),
    figures.length > 0 &&
      drawSection("Normalisation and figures", "", h("div", "sheet", drawFacts(figures))),
  ];
}
