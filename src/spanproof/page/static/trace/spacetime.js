// The space-time diagram: a line for each process, and an arrow for each message (Lamport 1978).

import {
  addBrush,
  Bars,
  colourOf,
  drawTicks,
  linearScale,
  listDurationTicks,
} from "../kit/charts.js";
import { bindKeys, classes, fill, h, svg, watchWidth } from "../kit/dom.js";
import { plural } from "../kit/format.js";
import { clamp, groupBy } from "../kit/lists.js";
import { drawNotes } from "../kit/parts.js";

/** @import { Scale } from "../kit/charts.js" */
/** @import { Span, Trace } from "./model.js" */
/** @import { TraceState } from "./state.js" */
/** @typedef {ReturnType<typeof layOut>} Layout */

const [LEFT, TOP, LANE_PX, BAR_PX, GAP_PX] = [92, 22, 9, 7, 16];
const LANES_MAX = 5; // further spans share the last one
const PROCESSES_MAX = 10_000;
const ARROWS_MAX = 200;

/** @param {TraceState} state */
export function createSpaceTime(state) {
  const { trace } = state;
  const [chart, notes] = [h("div"), h("div")];
  const element = h(
    "div",
    { class: "space-time", role: "group", "aria-label": "Space-time diagram", tabindex: 0 },
    chart,
    notes,
  );
  let layout = layOut(trace);
  let [width, drawnAt] = [0, 0];
  const toTime = (/** @type {number} */ x) => linearScale([LEFT, width - 8], state.window)(x);

  function draw() {
    if (!width) return;
    const x = linearScale(state.window, [LEFT, width - 8]);
    const ticks = listDurationTicks(state.window, (width - LEFT) / 90, trace.format);
    const { arrows, nHidden } = drawArrows(state, layout, x);
    drawnAt = element.scrollTop;
    const lines = layout.lines.filter((line) => Math.abs(line.top - drawnAt) < innerHeight);
    const picture = svg(
      "svg",
      { class: "chart", height: layout.height, "aria-hidden": true },
      lines.map((line) => drawLineName(trace, line)),
      drawTicks(ticks, x, { top: TOP - 4, bottom: layout.height, label: 14, width }),
      drawSpans(state, { ...layout, lines }, x),
      svg(
        "svg",
        {
          x: LEFT - 4,
          width,
          height: layout.height,
          viewBox: `${LEFT - 4} 0 ${width} ${layout.height}`,
        },
        arrows,
      ),
    );
    fill(chart, picture);
    const hidden = [
      nHidden ? `Zoom in to see ${plural(nHidden, "more arrow")}.` : "",
      layout.nHidden ? `Not drawn: ${plural(layout.nHidden, "process")}.` : "",
    ];
    fill(notes, drawNotes(hidden));
  }

  /** @type {(x: number, y: number) => Span | null} */
  const findSpan = (x, y) => {
    const lane = layout.lines
      .flatMap((line) => line.lanes)
      .find(({ top }) => y >= top - 1 && y < top - 1 + LANE_PX);
    const near = findNearest(lane?.spans ?? [], toTime(x));
    return x >= LEFT - 3 && near && (near.start ?? 0) <= toTime(x + 3) && near.end >= toTime(x - 3)
      ? near
      : null;
  };
  /** @type {(down: number, right: number) => () => void} */
  const move = (down, right) => () => {
    const from = state.selected ?? trace.spans[0];
    const line = layout.lines[layout.lines.findIndex((one) => one.process === from.process) + down];
    const to = down
      ? findNearest(line?.spans ?? [], from.start ?? 0)
      : line?.spans[line.spans.indexOf(from) + right];
    state.select((state.selected && to) ?? from);
  };
  addBrush(
    chart,
    (left, right) => state.zoomTo([toTime(left), toTime(right)]),
    (x, y) => state.select(findSpan(x, y)),
  );
  chart.addEventListener("pointermove", ({ offsetX: x, offsetY: y }) => {
    const span = findSpan(x, y);
    const line = layout.lines.find(({ top, height }) => x < LEFT && y >= top && y < top + height);
    chart.title = span
      ? `${span.service} · ${span.title}\n${trace.formatSpan(span)}`
      : line
        ? trace.data.processes[line.process].join(" ")
        : "";
    chart.style.cursor = span ? "pointer" : "";
  });
  bindKeys(element, {
    ArrowUp: move(-1, 0),
    ArrowDown: move(1, 0),
    ArrowLeft: move(0, -1),
    ArrowRight: move(0, 1),
  });
  element.addEventListener(
    "scroll",
    () => Math.abs(element.scrollTop - drawnAt) > innerHeight / 2 && draw(),
  );
  const reveal = () => {
    const top = state.selected && layout.tops[state.selected.index];
    if (top)
      element.scrollTop = clamp(element.scrollTop, top + 30 - element.clientHeight, top - 30);
  };
  watchWidth(chart, (fresh) => {
    width = fresh;
    draw();
    reveal();
  });
  state.listeners.push((change) => {
    if (change === "clocks") layout = layOut(trace);
    if (change !== "rows") draw();
    if (change === "selection") reveal();
  });
  return element;
}

/**
 * Of those at that time, the one that started last.
 * @param {Span[]} spans by start
 * @param {number} time
 */
function findNearest(spans, time) {
  const measure = (/** @type {Span} */ span) =>
    Math.abs(clamp(time, span.start ?? 0, span.end) - time);
  return spans.length ? spans.reduce((a, b) => (measure(b) <= measure(a) ? b : a)) : null;
}

/** Gives each span the first free lane of its process. A top of 0 means "not drawn". @param {Trace} trace */
function layOut(trace) {
  const processes = [
    ...groupBy(
      trace.spans.filter((span) => span.start !== null),
      (span) => span.process,
    ),
  ];
  const tops = new Uint32Array(trace.spans.length);
  let bottom = TOP;
  const lines = processes.slice(0, PROCESSES_MAX).map(([process, spans], number) => {
    const top = bottom;
    /** @type {{ top: number, end: number, spans: Span[] }[]} */
    const lanes = [];
    for (const span of spans.sort((a, b) => (a.start ?? 0) - (b.start ?? 0))) {
      const free = lanes.findIndex((lane) => lane.end <= (span.start ?? 0));
      const at = free < 0 ? Math.min(lanes.length, LANES_MAX - 1) : free;
      lanes[at] ??= { top: top + GAP_PX / 2 + at * LANE_PX, end: 0, spans: [] };
      lanes[at].spans.push(span);
      lanes[at].end = Math.max(lanes[at].end, span.end);
      tops[span.index] = lanes[at].top;
    }
    bottom += Math.max(lanes.length, 2) * LANE_PX + GAP_PX;
    return { number, process, spans, lanes, top, height: bottom - top };
  });
  return { lines, tops, height: bottom, nHidden: processes.length - lines.length };
}

/**
 * @param {Trace} trace
 * @param {Layout["lines"][number]} line
 */
function drawLineName(trace, { process, top, height, number }) {
  const [service, detail] = trace.data.processes[process];
  return [
    number % 2 === 0 && svg("rect", { class: "baseline", y: top, width: "100%", height }),
    svg("text", { x: 6, y: top + 15 }, service.length > 12 ? `${service.slice(0, 11)}…` : service),
    svg(
      "text",
      { class: "dim detail", x: 6, y: top + 28 },
      detail.length > 13 ? `…${detail.slice(-12)}` : detail,
    ),
  ];
}

/**
 * With a selection, colour shows what came before and after it, and no longer the service.
 * @param {TraceState} state
 * @param {Layout} layout
 * @param {Scale} x
 */
function drawSpans({ selected, relate, window }, { lines, tops }, x) {
  /** @type {(spans: Span[], look: string, top: number) => import("../kit/dom.js").Content} */
  const draw = (spans, look, top) => {
    const bars = new Bars(x, [x(window[0]), x(window[1])]);
    for (const { start, end } of spans) bars.add(start ?? 0, end);
    return bars.draw(`bar ${look}`, top, BAR_PX);
  };
  const lookOf = (/** @type {Span} */ span) =>
    span.failed ? "error" : selected ? relate(span) || "unordered" : colourOf(span.service);
  const lanes = lines.flatMap((line) => line.lanes);
  return [
    lanes.flatMap(({ top, spans }) =>
      [...groupBy(spans, lookOf)].map(([look, own]) => draw(own, look, top)),
    ),
    selected && tops[selected.index] > 0 && draw([selected], "chosen", tops[selected.index]),
  ];
}

/**
 * An arrow that leads back in time has the colour of the finding about its spans.
 * @param {TraceState} state
 * @param {Layout} layout
 * @param {Scale} x
 */
function drawArrows({ trace, selected, window: [low, high] }, { tops }, x) {
  const { sender, receiver, sent_ns, received_ns, is_assumed } = trace.data.messages;
  const visible = sender.flatMap((row, i) => {
    const [from, to] = [trace.byRow.get(row), trace.byRow.get(receiver[i])];
    if (!from || !to || !tops[from.index] || !tops[to.index]) return [];
    const [sent, received] = [(from.start ?? 0) + sent_ns[i], (to.start ?? 0) + received_ns[i]];
    if (Math.max(sent, received) < low || Math.min(sent, received) > high) return [];
    const mark = received < sent && to.marks.find((one) => /^(skew|causality)\./.test(one.code));
    const look = classes("arrow", is_assumed[i] > 0 && "dashed", mark && `wrong ${mark.severity}`);
    return {
      from,
      to,
      sent,
      received,
      look,
      rank: from === selected || to === selected ? 2 : mark ? 1 : 0,
    };
  });
  const drawn =
    visible.length <= ARROWS_MAX
      ? visible
      : visible
          .filter((one) => one.rank)
          .sort((a, b) => b.rank - a.rank)
          .slice(0, ARROWS_MAX);
  const arrows = drawn.map(({ from, to, sent, received, look }) => {
    const isDown = tops[to.index] > tops[from.index];
    const [x1, x2] = [sent, received].map((time) => clamp(x(time), -1e5, 1e5));
    const [y1, y2] = [
      tops[from.index] + (isDown ? BAR_PX : 0),
      tops[to.index] + (isDown ? 0 : BAR_PX),
    ];
    const transform = `translate(${x2} ${y2}) rotate(${(Math.atan2(y2 - y1, x2 - x1) * 180) / Math.PI})`;
    return svg(
      "g",
      look,
      svg("line", { x1, y1, x2, y2 }),
      svg("path", { d: "M0 0l-6 -2.5v5z", transform }),
    );
  });
  return { arrows, nHidden: visible.length - drawn.length };
}
