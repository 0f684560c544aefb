// The pictures of a finding: its small waterfall, a diagram of threads, and its cases over time.

import { addressOfSpan } from "../kit/address.js";
import { colourOf } from "../kit/charts.js";
import { classes, h, svg } from "../kit/dom.js";
import { formatDuration, formatIso, formatMoment, plural } from "../kit/format.js";
import { findExtent } from "../kit/lists.js";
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

/** @param {Doc.Timeline} timeline */
export function drawTimeline({ start_us, step_us, counts }) {
  const most = findExtent(counts)[1];
  const step = formatDuration(1000 * step_us);
  const columns = counts.map((n, i) => {
    const height = Math.max(n / most, 0.08);
    const title = `${plural(n, "case")} in ${step} from ${formatMoment(start_us + i * step_us)}`;
    return (
      n > 0 && svg("rect", { x: i, y: 1 - height, width: 0.8, height }, svg("title", "", title))
    );
  });
  const properties = {
    class: "timeline",
    role: "img",
    "aria-label": `Cases over time: up to ${most} in ${step}`,
    viewBox: `0 0 ${counts.length} 1`,
    preserveAspectRatio: "none",
  };
  const length = counts.length * step_us;
  const [from, to] = length > 864e8 ? [0, 10] : [11, length > 2e6 ? 19 : 23];
  const ends = [start_us, start_us + length].map((us) =>
    h("span", "", formatIso(us).slice(from, to)),
  );
  return h("div", "", svg("svg", properties, columns), h("div", "ends soft", ends));
}
