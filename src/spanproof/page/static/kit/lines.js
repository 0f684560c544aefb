// Figures over time, as lines or bars. The legend gives the values under the pointer.

import { addBrush, drawTicks, linearScale, listTimeTicks } from "./charts.js";
import { fill, h, svg, watchWidth } from "./dom.js";
import { formatMoment } from "./format.js";
import { clamp, findExtent } from "./lists.js";

/** @import { Interval } from "./charts.js" */
/** @typedef {{ name: string, title?: string, colour: string, values: (number | null)[] }} Line */
/** @typedef {{ i: number, value: number, x: number, y: number }} Point */
/**
 * @typedef {object} Series
 * @property {Interval} period in microseconds, which the values divide into equal steps
 * @property {Line[]} lines
 * @property {(value: number) => string} format
 * @property {boolean} [hasBars] those of later lines lie on top
 */

const [TOP, AXIS_PX, CHARACTER_PX] = [8, 22, 7.4];

/** Round values from at most zero up to the greatest. @param {Interval} extent */
function listLevels([least, most]) {
  const low = Math.min(least, 0);
  const rough = (Math.max(most, 0) - low) / 3 || 1;
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = power * ([1, 2, 5, 10].find((n) => n * power >= rough) ?? 10);
  const first = Math.floor(low / step);
  const length = Math.max(Math.ceil(Math.max(most, 0) / step) - first, 1) + 1;
  return Array.from({ length }, (_, i) => (first + i) * step);
}

/**
 * @param {Point[]} points
 * @param {string} colour
 * @param {number} base the height of zero
 * @param {number} step
 */
function drawBars(points, colour, base, step) {
  const bars = points.map(({ value, x, y }) =>
    value ? `M${x} ${base}V${Math.min(y, base - 1.5)}` : "",
  );
  const width = clamp(step - 1.5, 1, 24);
  return [svg("path", { class: `columns ${colour}`, d: bars.join(""), "stroke-width": width })];
}

/**
 * Steps without a value are bridged by a dotted line, and a point without neighbours is a dot.
 * @param {Point[]} points
 * @param {string} colour
 */
function drawCurve(points, colour) {
  const parts = { solid: "", bridge: "", lone: "" };
  points.forEach(({ i, x, y }, n) => {
    const [last, next] = [points[n - 1], points[n + 1]];
    if (last) parts[last.i === i - 1 ? "solid" : "bridge"] += `M${last.x} ${last.y}L${x} ${y}`;
    if (last?.i !== i - 1 && next?.i !== i + 1) parts.lone += `M${x} ${y}h0`;
  });
  return Object.entries(parts).map(([name, d]) =>
    svg("path", { class: `curve ${name} ${colour}`, d }),
  );
}

/**
 * @param {string} label
 * @param {number} height
 * @param {(period: Interval) => void} [select] called for a drag
 */
export function createLines(label, height, select) {
  const [plot, legend] = [h("div", { style: { height: `${height}px` } }), h("div", "legend")];
  /** @type {Series} */
  let series = { period: [0, 1], lines: [], format: String };
  let [left, width] = [0, 0];
  const toTime = (/** @type {number} */ x) =>
    Math.round(linearScale([left, width], series.period)(clamp(x, left, width)));
  const rule = svg("path", "axis");

  /** Dims all lines but one. @param {number} n or −1 for none */
  function stress(n) {
    plot.querySelectorAll("g").forEach((line, i) => {
      line.classList.toggle("dimmed", n >= 0 && i !== n);
    });
  }

  /** @param {number | null} x of the pointer */
  function drawLegend(x) {
    const n = series.lines[0]?.values.length ?? 0;
    const at = x === null ? -1 : clamp(Math.floor((n * (x - left)) / (width - left)), 0, n - 1);
    const middle = left + ((at + 0.5) * (width - left)) / n;
    rule.setAttribute("d", at < 0 ? "" : `M${middle} ${TOP}V${height - AXIS_PX}`);
    plot.title = at < 0 ? "" : formatMoment(toTime(middle));
    const keys = series.lines.map(({ name, title, colour, values }, n) => {
      const value = values[at] ?? null;
      const figure = at >= 0 && h("b", "", ` ${value === null ? "–" : series.format(value)}`);
      const pointing = { title, pointerenter: () => stress(n), pointerleave: () => stress(-1) };
      return h("span", pointing, h("i", `dot ${colour}`), name, figure);
    });
    fill(legend, keys);
  }

  function draw() {
    const { period, lines, format, hasBars } = series;
    if (!width || !lines.length) return;
    const extent = findExtent(lines.flatMap((line) => line.values));
    const [levels, bottom] = [listLevels(extent), height - AXIS_PX];
    left = 10 + CHARACTER_PX * findExtent(levels.map((level) => format(level).length))[1];
    const y = linearScale(findExtent(levels), [bottom, TOP]);
    const step = (width - left) / lines[0].values.length;
    const grid = levels.map((level) => [
      svg("path", { class: "grid", d: `M${left} ${y(level)}H${width}` }),
      svg(
        "text",
        { class: "dim", x: left - 6, y: y(level) + 4, "text-anchor": "end" },
        format(level),
      ),
    ]);
    const ticks = drawTicks(
      listTimeTicks(period, (width - left) / 110),
      linearScale(period, [left, width]),
      {
        top: bottom,
        bottom: bottom + 4,
        label: bottom + 17,
        width,
      },
    );
    const paths = lines.map(({ colour, values }) => {
      const points = values.flatMap((value, i) =>
        value === null ? [] : [{ i, value, x: left + (i + 0.5) * step, y: y(value) }],
      );
      return svg(
        "g",
        "",
        hasBars ? drawBars(points, colour, y(0), step) : drawCurve(points, colour),
      );
    });
    const about = `${label}, from ${format(extent[0])} to ${format(extent[1])}`;
    const frame = { class: "chart", role: "img", "aria-label": about, height };
    fill(plot, svg("svg", frame, grid, ticks, paths, rule));
    drawLegend(null);
  }

  watchWidth(plot, (fresh) => {
    width = fresh;
    draw();
  });
  plot.addEventListener("pointermove", (event) =>
    drawLegend(event.clientX - plot.getBoundingClientRect().left),
  );
  plot.addEventListener("pointerleave", () => drawLegend(null));
  if (select) addBrush(plot, (from, to) => to > left && select([toTime(from), toTime(to) + 1]));
  const show = (/** @type {Series} */ fresh) => {
    series = fresh;
    draw();
  };
  return { element: h("figure", "lines", plot, legend), show };
}
