// The whole trace in small, with the stretch that the waterfall shows.

import { addBrush, Bars, colourOf, linearScale } from "../kit/charts.js";
import { fill, h, svg, watchWidth } from "../kit/dom.js";
import { groupBy } from "../kit/lists.js";

const HEIGHT_PX = 32;

/** @param {import("./state.js").TraceState} state */
export function createMinimap(state) {
  const { trace } = state;
  const picture = svg("svg", {
    height: HEIGHT_PX,
    role: "img",
    "aria-label": "Minimap of the trace",
  });
  const frame = h("i", "window");
  const element = h(
    "div",
    { class: "minimap", title: "Drag to zoom; click to go there" },
    picture,
    frame,
  );
  const toTime = (/** @type {number} */ x) => (x * trace.length) / element.clientWidth;

  function drawSpans() {
    const width = element.clientWidth;
    const x = linearScale([0, trace.length], [0, width]);
    const nLines = Math.min(trace.spans.length, HEIGHT_PX / 2);
    const height = HEIGHT_PX / nLines;
    const lines = groupBy(trace.spans, (span) =>
      Math.floor((span.index * nLines) / trace.spans.length),
    );
    const paths = [...lines].map(([line, own]) =>
      [...groupBy(own, (span) => (span.failed ? "error" : colourOf(span.service)))].map(
        ([colour, spans]) => {
          const bars = new Bars(x, [0, width]);
          for (const { start, end } of spans) if (start !== null) bars.add(start, end);
          return bars.draw(`bar ${colour}`, line * height, Math.min(height, 6));
        },
      ),
    );
    fill(picture, paths);
  }

  function drawWindow() {
    const [from, to] = state.window.map((ns) => (100 * ns) / trace.length);
    frame.hidden = !state.isZoomed();
    Object.assign(frame.style, { left: `${from}%`, width: `${to - from}%` });
  }

  addBrush(
    element,
    (left, right) => state.zoomTo([toTime(left), toTime(right)]),
    (x, y) => {
      const half = (state.window[1] - state.window[0]) / 2;
      if (state.isZoomed()) state.zoomTo([toTime(x) - half, toTime(x) + half]);
      else state.select(trace.spans[Math.floor((y / HEIGHT_PX) * trace.spans.length)] ?? null);
    },
  );
  watchWidth(element, drawSpans);
  state.listeners.push((change) => {
    if (change === "clocks") drawSpans();
    drawWindow();
  });
  drawWindow();
  return element;
}
