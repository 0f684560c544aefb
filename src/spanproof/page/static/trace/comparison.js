// Two traces side by side, on one scale, with a row for each pair of corresponding spans.

import { addressOf, addressOfSpan, updateAddress } from "../kit/address.js";
import { Bars, colourOf, linearScale } from "../kit/charts.js";
import { classes, fill, h, svg } from "../kit/dom.js";
import { formatChange, formatCount, plural } from "../kit/format.js";
import { drawChip, drawName, drawNotes, drawSelect } from "../kit/parts.js";
import { createTable } from "../kit/table.js";
import { pairSpans } from "./pairing.js";
import { summarise } from "./view.js";

/** @import { Span, Trace } from "./model.js" */
/** @import { Pair } from "./pairing.js" */

const WIDTH = 200; // of the bars' own coordinates

/** @param {import("../main.js").Context} context */
export async function showComparison({ source, parameters, root, signal }) {
  const traces = await Promise.all(
    ["a", "b"].map((name) => source.readTrace(parameters.get(name) ?? "", signal)),
  );
  for (const trace of traces) trace.place(false);
  const [a, b] = traces;
  const pairs = pairSpans(a, b);
  const length = Math.max(a.length, b.length);
  const changeOf = (/** @type {Pair} */ { sides }) =>
    addDurations(sides[1]) - addDurations(sides[0]);
  const isLarge = (/** @type {Pair} */ pair) => Math.abs(changeOf(pair)) >= length / 20;
  const differs = (/** @type {Pair} */ pair) =>
    pair.sides[0].length !== pair.sides[1].length ||
    pair.sides[0][0].failed !== pair.sides[1][0].failed ||
    isLarge(pair);
  /** @param {Pair} pair */
  const drawChange = (pair) => {
    const [[first], [second]] = pair.sides;
    if (!first || !second) return drawChip("note", `only ${first ? "A" : "B"}`);
    if (
      first.duration === null ||
      second.duration === null ||
      a.head.is_logical ||
      b.head.is_logical
    )
      return "–";
    return h(
      "span",
      isLarge(pair) ? `toned ${changeOf(pair) > 0 ? "warning" : "passed"}` : "soft",
      formatChange(changeOf(pair)),
    );
  };
  /** @type {import("../kit/table.js").Column<Pair>[]} */
  const columns = [
    {
      name: "Span",
      key: (pair) => pair.number,
      draw: drawLabel,
    },
    { name: "A", draw: ({ sides }) => drawSide(a, sides[0], length) },
    { name: "B", draw: ({ sides }) => drawSide(b, sides[1], length) },
    { name: "Change", width: 5, key: changeOf, draw: drawChange },
  ];
  const choose = (/** @type {string | null} */ only) => (only ? pairs.filter(differs) : pairs);
  const table = createTable("spans", columns, choose(parameters.get("only")), { order: "span" });
  const filter = drawSelect(
    "Spans to show",
    Object.entries({ "": "All spans", different: "Differences" }),
    parameters.get("only") ?? "",
    (only) => {
      updateAddress({ only });
      table.show(choose(only));
    },
  );
  const nPaired = pairs.reduce((n, { sides }) => n + Math.min(sides[0].length, sides[1].length), 0);
  const [onlyA, onlyB] = traces.map((trace) => formatCount(trace.spans.length - nPaired));
  const counts = `${plural(nPaired, "span")} in both, ${onlyA} only in A, ${onlyB} only in B`;
  const swap = h(
    "a",
    { class: "button", href: addressOf("compare", { a: b.head.id, b: a.head.id }) },
    "Swap",
  );
  const heads = traces.map((trace, side) => {
    const link = h(
      "a",
      { href: addressOfSpan({ trace_id: trace.head.id }) },
      drawName(trace.roots[0].service, trace.roots[0].title),
    );
    return h(
      "div",
      "card pad",
      drawChip("plain", "AB"[side]),
      " ",
      link,
      drawNotes([summarise(trace), ...trace.head.notes]),
    );
  });
  fill(
    root,
    h(
      "div",
      "tools heading",
      h("h1", "", "Two traces"),
      h("span", "grow soft", counts),
      filter,
      swap,
    ),
    h("div", "halves", heads),
    h("div", "card comparison", table.element),
    drawNotes([
      "Spans are paired by service, operation and position among their siblings. A change counts as a difference from 5 % of the longer trace. Times are as recorded.",
    ]),
  );
}

/** @param {Span[]} spans */
function addDurations(spans) {
  return spans.reduce((sum, span) => sum + (span.duration ?? 0), 0);
}

/**
 * @param {Trace} trace
 * @param {Span[]} spans
 * @param {number} length
 */
function drawSide(trace, spans, length) {
  if (!spans.length) return null;
  const [{ id, label, service, failed, duration }] = spans;
  const bars = new Bars(linearScale([0, length], [0, WIDTH]), [0, WIDTH]);
  for (const { start, end } of spans) if (start !== null) bars.add(start, end);
  const look = classes("bar", failed ? "error" : colourOf(service), duration === null && "open");
  const frame = { height: 10, viewBox: `0 0 ${WIDTH} 10`, preserveAspectRatio: "none" };
  const text = spans.length > 1 ? trace.format(addDurations(spans)) : trace.formatSpan(spans[0]);
  return h(
    "a",
    {
      class: "quiet half",
      href: addressOfSpan({ trace_id: trace.head.id, span_id: id }),
      title: label,
    },
    h("span", failed ? "toned error" : "", text, failed && h("span", "unseen", ", failed")),
    svg("svg", frame, bars.draw(look, 0, 10)),
  );
}

/** @param {Pair} pair */
function drawLabel({ span, sides, depth }) {
  const counts = [...new Set(sides.map((spans) => formatCount(spans.length)))].join(" → ");
  return h(
    "div",
    { class: "label", style: { "--depth": depth } },
    sides.some((spans) => spans.length > 1) && drawChip("plain", `${counts} ×`),
    drawName(span.service, span.label, span.parent?.service === span.service),
  );
}
