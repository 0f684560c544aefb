// Latency over time, a dot for each trace. The user selects a stretch by dragging or by sliders.

import { addressOfHit, navigate } from "../kit/address.js";
import {
  addBrush,
  drawTicks,
  linearScale,
  listLogTicks,
  listTimeTicks,
  logScale,
} from "../kit/charts.js";
import { fill, h, svg, watchWidth } from "../kit/dom.js";
import { formatClock, formatDuration, plural } from "../kit/format.js";
import { clamp, findExtent, groupBy } from "../kit/lists.js";

/** @import { Interval } from "../kit/charts.js" */

const [LEFT, TOP, BOTTOM] = [56, 8, 104];
const SLIDER_STEPS = 200;
const KINDS = { c0: "request", warning: "with a finding", error: "failed" };

export class Scatter {
  /** @type {Doc.Hit[]} */
  hits = [];
  /** The selected stretch, and the time that it is compared with. @type {Interval[]} */
  stretches = [];
  /** @type {Interval} */
  period = [0, 1];
  /** @type {{ hit: Doc.Hit, x: number, y: number }[]} */
  dots = [];
  width = 0;
  chart = h("div", "scatter");

  /**
   * @param {(stretch: Interval | null) => void} select
   * @param {(hit: Doc.Hit) => boolean} hasFinding
   */
  constructor(select, hasFinding) {
    this.hasFinding = hasFinding;
    /** @type {(range: Interval, places: number[]) => void} */
    const selectBetween = (range, places) => {
      const scale = linearScale(range, this.period);
      const [start, end] = findExtent(places.map((at) => Math.round(scale(clamp(at, ...range)))));
      select([start, Math.max(end, start + 1)]);
    };
    const input = () =>
      selectBetween(
        [0, SLIDER_STEPS],
        this.sliders.map((one) => one.valueAsNumber),
      );
    /** @type {HTMLInputElement[]} */
    this.sliders = ["Start", "End"].map((end) =>
      h("input", {
        type: "range",
        max: SLIDER_STEPS,
        "aria-label": `${end} of the stretch`,
        input,
      }),
    );
    addBrush(
      this.chart,
      (...places) => selectBetween([LEFT, this.width], places),
      (x, y) => {
        const hit = this.findHit(x, y);
        if (hit) navigate(addressOfHit(hit));
        else select(null);
      },
    );
    this.chart.addEventListener("pointermove", (event) => {
      const hit = this.findHit(event.offsetX, event.offsetY);
      this.chart.title = hit
        ? `${hit.service} · ${hit.name}\n${formatDuration(hit.duration_ns)}`
        : "";
      this.chart.style.cursor = hit ? "pointer" : "";
    });
    watchWidth(this.chart, (width) => {
      this.width = width;
      this.show(this.hits, this.stretches);
    });
    const keys = Object.entries(KINDS).map(([kind, text]) =>
      h("span", "", h("i", `dot ${kind}`), text),
    );
    this.legend = h("div", "legend", keys);
    this.element = h("div", "plot", this.chart, h("div", "sliders", this.sliders));
  }

  /**
   * @param {number} x
   * @param {number} y
   */
  findHit(x, y) {
    const near = this.dots.filter((dot) => Math.abs(dot.x - x) < 6 && Math.abs(dot.y - y) < 6);
    return near.sort((a, b) => Math.hypot(a.x - x, a.y - y) - Math.hypot(b.x - x, b.y - y)).at(0)
      ?.hit;
  }

  /**
   * @param {Doc.Hit[]} hits
   * @param {Interval[]} stretches
   */
  show(hits, stretches) {
    this.hits = hits.filter((hit) => hit.start_us && hit.duration_ns !== null);
    this.stretches = stretches;
    const { width } = this;
    if (!width) return;
    const [first, last] = findExtent(this.hits.map((hit) => hit.start_us));
    const margin = Math.max((last - first) / 50, 1000);
    this.period = [Math.max(first - margin, 0), last + margin];
    const [shortest, longest] = findExtent(this.hits.map((hit) => hit.duration_ns || null));
    /** @type {Interval} */
    const durations = [Math.max(shortest / 1.3, 1), Math.max(longest * 1.3, 10)];
    const [x, y] = [linearScale(this.period, [LEFT, width]), logScale(durations, [BOTTOM, TOP])];
    this.dots = this.hits.map((hit) => ({
      hit,
      x: Math.round(x(hit.start_us ?? 0)),
      y: Math.round(y(hit.duration_ns ?? 0)),
    }));
    const byKind = groupBy(this.dots, ({ hit }) =>
      hit.failed ? "error" : this.hasFinding(hit) ? "warning" : "c0",
    );
    const dots = /** @type {const} */ (["c0", "warning", "error"]).map((kind) => {
      const places = new Set(byKind.get(kind)?.map((dot) => `M${dot.x} ${dot.y}h0`));
      return svg("path", {
        class: `dots ${kind}`,
        d: [...places].join(""),
        "stroke-width": hits.length > 1000 ? 3 : 6,
      });
    });
    const bands = stretches.map((stretch, i) => {
      const [left, right] = stretch.map((us) => clamp(x(us), LEFT, width));
      return [
        svg("rect", {
          class: i ? "baseline" : "stretch",
          x: left,
          y: 0,
          width: right - left,
          height: BOTTOM,
        }),
        right - left > 66 &&
          svg("text", { class: "dim", x: left + 6, y: 14 }, i ? "before" : "selected"),
      ];
    });
    const levels = listLogTicks(durations, 4).map(([ns, text]) => [
      svg("path", { class: "grid", d: `M${LEFT} ${y(ns)}H${width}` }),
      svg("text", { class: "dim", x: LEFT - 6, y: y(ns) + 4, "text-anchor": "end" }, text),
    ]);
    const ticks = drawTicks(listTimeTicks(this.period, width / 140), x, {
      top: TOP,
      bottom: BOTTOM,
      label: BOTTOM + 16,
      width,
    });
    const label = `Durations of ${plural(this.hits.length, "request")} over time, from ${formatDuration(shortest)} to ${formatDuration(longest)}`;
    fill(
      this.chart,
      svg(
        "svg",
        { class: "chart", role: "img", "aria-label": label, height: BOTTOM + 22 },
        bands,
        levels,
        ticks,
        dots,
      ),
    );
    (stretches[0] ?? this.period).forEach((us, i) => {
      this.sliders[i].value = String(linearScale(this.period, [0, SLIDER_STEPS])(us));
      this.sliders[i].setAttribute("aria-valuetext", formatClock(us));
    });
  }
}
