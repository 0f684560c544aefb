// The pictures of a finding: its small waterfall, and a diagram of threads.

import { addressOfSpan } from "../kit/address.js";
import { colourOf } from "../kit/charts.js";
import { classes, h, svg } from "../kit/dom.js";
import { drawChip, drawName } from "../kit/parts.js";

/** @param {{ left: number, width: number }} place */
function toStyle({ left, width }) {
  return { left: `${left}%`, width: `${width}%` };
}

/** @param {Doc.SpanReference} span */
export function drawSpanLink(span) {
  return h("a", { class: "quiet", href: addressOfSpan(span) }, drawName(span.service, span.name));
}

/** @param {Doc.Sketch} sketch */
export function drawSketch({ lines, axis, gap }) {
  const band = gap && h("i", { class: "gap", style: toStyle(gap) });
  const caption = h(
    "figcaption",
    "",
    gap && h("b", "", gap.text),
    axis && h("span", "amount", `↔ ${axis}`),
  );
  return h("figure", "sketch", h("div", "", band, lines.map(drawLine)), caption);
}

/** @param {Doc.SketchLine} line */
function drawLine({ span, remark, role, amount, indent, bars }) {
  const label = h(
    "div",
    { class: "label", style: { "--depth": indent } },
    role && h("span", "soft", role),
    span ? drawSpanLink(span) : h("span", "soft name", remark),
    bars.some((bar) => bar.failed) && drawChip("error", "error"),
    h("span", "amount", amount),
  );
  const drawn = bars.map((bar) => {
    const names = classes(
      bar.shape,
      bar.failed && "failed",
      bar.starts_earlier && "earlier",
      bar.ends_later && "later",
    );
    return h("i", { class: names, style: toStyle(bar) });
  });
  return [
    label,
    bars.length > 0 && h("div", classes("track", span && colourOf(span.service)), drawn),
  ];
}

/**
 * @param {Doc.Shape | string} shape
 * @returns {SVGElement | string}
 */
function buildShape(shape) {
  return typeof shape === "string"
    ? shape
    : svg(shape.tag, shape.attributes, shape.children.map(buildShape));
}

/** @param {Doc.Diagram} diagram */
export function drawDiagram({ title, caption, wide, narrow }) {
  return h(
    "figure",
    "diagram",
    h("div", "if-wide", buildShape(wide)),
    h("div", "if-narrow", buildShape(narrow)),
    h("figcaption", "small", h("b", "", title), " ", h("span", "soft", caption)),
  );
}
