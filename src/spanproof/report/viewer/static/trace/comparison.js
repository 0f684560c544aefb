// Two traces side by side, on one scale, with a row for each pair of corresponding spans.

import { addressOf, addressOfSpan, updateAddress } from "../kit/address.js";
import { colourOf } from "../kit/charts.js";
import { classes, fill, h } from "../kit/dom.js";
import { formatChange, formatCount, plural } from "../kit/format.js";
import { groupBy } from "../kit/lists.js";
import { drawChip, drawName, drawNotes, drawSelect } from "../kit/parts.js";
import { createTable } from "../kit/table.js";
import { summarise } from "./view.js";

/** @import { Span, Trace } from "./model.js" */
/** @typedef {{ span: Span, sides: (Span | undefined)[], depth: number, number: number }} Pair */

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
    (sides[1]?.duration ?? 0) - (sides[0]?.duration ?? 0);
  const isLarge = (/** @type {Pair} */ pair) => Math.abs(changeOf(pair)) >= length / 20;
  const differs = (/** @type {Pair} */ pair) =>
    pair.sides[0]?.failed !== pair.sides[1]?.failed || isLarge(pair);
  /** @param {Pair} pair */
  const drawChange = (pair) => {
    const [first, second] = pair.sides;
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
      isLarge(pair) ? `toned ${changeOf(pair) > 0 ? "error" : "passed"}` : "soft",
      formatChange(changeOf(pair)),
    );
  };
  /** @type {import("../kit/table.js").Column<Pair>[]} */
  const columns = [
    {
      name: "span",
      key: (pair) => pair.number,
      draw: ({ span, depth }) =>
        h(
          "div",
          { class: "label", style: { "--depth": depth } },
          drawName(span.service, span.label),
        ),
    },
    { name: "A", draw: ({ sides }) => sides[0] && drawSide(a, sides[0], length) },
    { name: "B", draw: ({ sides }) => sides[1] && drawSide(b, sides[1], length) },
    { name: "change", width: 5, key: changeOf, draw: drawChange },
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
  const [onlyA, onlyB] = [1, 0].map((side) => pairs.filter((pair) => !pair.sides[side]).length);
  const counts = `${plural(pairs.length - onlyA - onlyB, "span")} in both, ${formatCount(onlyA)} only in A, ${formatCount(onlyB)} only in B`;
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
    h("div", "tools", h("h1", "", "Two traces"), h("span", "grow", counts), filter, swap),
    h("div", "halves", heads),
    h("div", "card comparison", table.element),
    drawNotes([
      "Spans are paired by service, operation and position among their siblings. A change counts as a difference from 5 % of the longer trace. Times are as recorded.",
    ]),
  );
}

/**
 * In reading order. Below paired parents, the nth span of an operation goes with the nth.
 * @param {Trace} a
 * @param {Trace} b
 */
function pairSpans(a, b) {
  /** @type {Pair[][]} */
  const [pairs, waiting] = [[], []];
  /** @type {(firsts: Span[], seconds: Span[], depth: number) => void} */
  const schedule = (firsts, seconds, depth) => {
    /** @type {Map<Span, Span>} */
    const partners = new Map();
    const spare = new Set(seconds);
    // A label may differ by an id that one trace alone does not reveal as one.
    for (const field of /** @type {const} */ (["label", "name"])) {
      const keyOf = (/** @type {Span} */ span) => `${span.service}\n${span[field]}`;
      const byKey = groupBy([...spare].reverse(), keyOf);
      for (const span of firsts) {
        const partner = !partners.has(span) && byKey.get(keyOf(span))?.pop();
        if (partner && spare.delete(partner)) partners.set(span, partner);
      }
    }
    const own = [
      ...firsts.map((span) => ({ span, sides: [span, partners.get(span)] })),
      ...[...spare].map((span) => ({ span, sides: [undefined, span] })),
    ];
    for (const pair of own.reverse()) waiting.push({ ...pair, depth, number: 0 });
  };
  schedule(a.roots, b.roots, 0);
  for (let pair = waiting.pop(); pair; pair = waiting.pop()) {
    pair.number = pairs.push(pair);
    schedule(pair.sides[0]?.children ?? [], pair.sides[1]?.children ?? [], pair.depth + 1);
  }
  return pairs;
}

/**
 * @param {Trace} trace
 * @param {Span} span
 * @param {number} length
 */
function drawSide(trace, span, length) {
  const { start, end, failed, duration } = span;
  const style = {
    left: `${(100 * (start ?? 0)) / length}%`,
    width: `${(100 * (end - (start ?? 0))) / length}%`,
  };
  const bar =
    start !== null &&
    h("i", { class: classes(failed && "failed", duration === null && "open"), style });
  const href = addressOfSpan({ trace_id: trace.head.id, span_id: span.id });
  const amount = h(
    "span",
    failed ? "toned error" : "",
    trace.formatSpan(span),
    failed && h("span", "unseen", ", failed"),
  );
  return h(
    "a",
    { class: "quiet half", href, title: span.label },
    amount,
    h("span", `track ${colourOf(span.service)}`, bar),
  );
}
