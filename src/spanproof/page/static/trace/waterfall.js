// The waterfall: a tree of rows, of which only the visible ones are drawn.

import {
  addBrush,
  Bars,
  colourOf,
  drawTicks,
  linearScale,
  listDurationTicks,
} from "../kit/charts.js";
import { bindKeys, classes, fill, h, svg, watchWidth } from "../kit/dom.js";
import { formatCount } from "../kit/format.js";
import { clamp, findExtent } from "../kit/lists.js";
import { drawChip, drawName } from "../kit/parts.js";
import { VirtualList } from "../kit/virtual.js";
import { listOwned } from "./contents.js";

/** @import { Row, TraceState } from "./state.js" */

const ROW_PX = 24;

/** @param {TraceState} state */
export function createWaterfall(state) {
  const axis = h("div", { class: "track", title: "Drag to zoom" });
  const tree = h("div", { class: "tree", role: "tree", "aria-label": "Spans", tabindex: 0 });
  const count = h("div", { class: "label soft", role: "status" });
  let [width, labelWidth] = [0, 0];
  const list = new VirtualList(tree, ROW_PX, (index) => drawRow(state, index, width));
  const toTime = (/** @type {number} */ x) => linearScale([0, width], state.window)(x);

  // In a deep trace the first levels are not indented. Changing how many restyles every row.
  let [deepest, base] = [0, 0];
  const indent = () => {
    const room = 0.42 * labelWidth;
    const step = clamp(Math.floor(room / deepest), 7, 12);
    const depths = [...list.drawn.keys()].map((index) => state.rows[index].depth);
    const [least, most] = findExtent(depths);
    tree.style.setProperty("--step", `${step}px`);
    if (base > least || (most - base) * step > 1.4 * room) base = Math.max(least - 2, 0);
    tree.style.setProperty("--base", String(base));
  };
  const pointAtCursor = () => {
    const cursor = tree.querySelector("[aria-selected=true]");
    if (cursor) tree.setAttribute("aria-activedescendant", cursor.id);
    else tree.removeAttribute("aria-activedescendant");
  };
  const draw = (/** @type {string} */ change) => {
    const ticks = listDurationTicks(state.window, width / 90, state.trace.format);
    const marks = drawTicks(ticks, linearScale(state.window, [0, width]), {
      top: 18,
      bottom: 24,
      label: 15,
      width,
    });
    fill(axis, svg("svg", { class: "chart", height: ROW_PX, "aria-hidden": true }, marks));
    fill(
      count,
      state.matches &&
        `${formatCount(state.matches.size)} of ${formatCount(state.trace.spans.length)} spans match`,
    );
    tree.classList.toggle("has-cursor", state.findCursor() >= 0);
    list.redraw(state.rows.length);
    if (change === "selection" && state.findCursor() >= 0) list.reveal(state.findCursor());
    deepest = findExtent(state.rows.map((row) => row.depth))[1] + 1;
    indent();
    pointAtCursor();
  };
  state.listeners.push(draw);
  watchWidth(axis, (fresh) => {
    [width, labelWidth] = [fresh, count.offsetWidth];
    draw("selection");
  });
  addBrush(axis, (left, right) => state.zoomTo([toTime(left), toTime(right)]));
  for (const follow of [indent, pointAtCursor]) tree.addEventListener("scroll", follow);
  tree.addEventListener("click", ({ target, detail }) => {
    if (!(target instanceof Element)) return;
    const row = state.rows[Number(target.closest(".row")?.getAttribute("data-index") ?? -1)];
    if (row && target.matches("[aria-expanded] .toggle")) state.toggle(row);
    else if (detail === 2) state.zoomToSelection();
    else state.selectRow(row);
  });
  tree.addEventListener("wheel", (event) => {
    const isZoom = event.ctrlKey || event.metaKey;
    if (!isZoom && !(state.isZoomed() && Math.abs(event.deltaX) > Math.abs(event.deltaY))) return;
    event.preventDefault();
    const at = toTime(clamp(event.clientX - axis.getBoundingClientRect().left, 0, width));
    if (isZoom) state.zoomBy(2 ** clamp(event.deltaY / 60, -0.5, 0.5), at);
    else state.pan(event.deltaX / width);
  });
  bindTreeKeys(tree, state);
  return { tree, element: [h("div", "row ruler", count, createDivider(), axis), tree] };
}

/** Moves the border between the names and the bars. */
function createDivider() {
  let percent = document.body.matches(".one-application") ? 64 : 46; // its rows are statements
  const properties = {
    class: "divider",
    role: "separator",
    title: "Width of the names",
    "aria-orientation": "vertical",
    tabindex: 0,
  };
  const divider = h("div", properties);
  const moveTo = (/** @type {number} */ target) => {
    percent = Math.round(clamp(target, 15, 85));
    divider.setAttribute("aria-valuenow", String(percent));
    document.body.style.setProperty("--names", `${percent}%`);
  };
  divider.addEventListener("pointerdown", (event) => divider.setPointerCapture(event.pointerId));
  divider.addEventListener("pointermove", ({ pointerId, clientX }) => {
    const box = divider.parentElement?.getBoundingClientRect();
    if (box && divider.hasPointerCapture(pointerId))
      moveTo((100 * (clientX - box.left)) / box.width);
  });
  bindKeys(divider, {
    ArrowLeft: () => moveTo(percent - 5),
    ArrowRight: () => moveTo(percent + 5),
  });
  moveTo(Number.parseFloat(document.body.style.getPropertyValue("--names")) || percent);
  return divider;
}

/**
 * @param {HTMLElement} tree
 * @param {TraceState} state
 */
function bindTreeKeys(tree, state) {
  const move = (/** @type {number} */ step) =>
    state.selectRow(state.rows[clamp(state.findCursor() + step, 0, state.rows.length - 1)]);
  /** @type {(act: (row: Row) => unknown) => () => unknown} */
  const onCursor = (act) => () =>
    state.findCursor() < 0 ? move(1) : act(state.rows[state.findCursor()]);
  bindKeys(tree, {
    ArrowDown: () => move(1),
    ArrowUp: () => move(-1),
    PageDown: () => move(Math.floor(tree.clientHeight / ROW_PX)),
    PageUp: () => move(-Math.floor(tree.clientHeight / ROW_PX)),
    Home: () => move(-Infinity),
    End: () => move(Infinity),
    ArrowLeft: onCursor((row) =>
      state.isOpen(row) ? state.toggle(row) : state.selectRow(row.above),
    ),
    ArrowRight: onCursor((row) =>
      state.isOpen(row) === false ? state.toggle(row) : state.isOpen(row) && move(1),
    ),
    Enter: onCursor((row) => state.toggle(row)),
  });
}

/**
 * @param {TraceState} state
 * @param {number} index
 * @param {number} width
 */
function drawRow(state, index, width) {
  const row = state.rows[index];
  const { span, repeats, depth, above } = row;
  const [spans, isOpen] = [repeats ?? [span], state.isOpen(row)];
  const marks = spans.flatMap((one) =>
    isOpen === false && one.markBelow ? [...one.marks, one.markBelow] : one.marks,
  );
  const flags = new Map(marks.map((mark) => [mark.flag, state.trace.toneOf(mark)]));
  if (span.isOrphan && !flags.has("parent missing")) flags.set("parent missing", "plain");
  const [worst] = above?.repeats ? [] : flags; // the row of the repeats has them
  const error = span.failed ? "error" : isOpen === false && span.hasErrorBelow && "error below";
  const relations = new Set(spans.map(state.relate));
  const relation = relations.size === 1 ? [...relations][0] : "";
  const label = h(
    "div",
    { class: "label", style: { "--depth": depth } },
    h("span", "toggle"),
    repeats && drawChip("plain", `${formatCount(repeats.length)} ×`),
    drawName(
      span.service,
      repeats && span.kind !== "client" ? span.label : span.title,
      above?.span.service === span.service,
    ),
    isOpen === false && !repeats && h("span", "soft", `+${formatCount(span.size - 1)}`),
    error &&
      h(
        "span",
        { class: classes("chip error", span.failed && "solid"), role: "img", title: error },
        "!",
      ),
    worst && drawChip(worst[1], flags.size > 1 ? `${worst[0]} +${flags.size - 1}` : worst[0]),
    relation && h("span", "unseen", `${relation} the chosen span`),
  );
  const properties = {
    class: classes("row", relation, state.matches?.has(span) === false && "context"),
    id: `row-${index}`,
    "data-index": index,
    role: "treeitem",
    "aria-level": depth + 1,
    "aria-selected": String(state.isSelected(row)),
    "aria-expanded": isOpen !== null && String(isOpen),
  };
  const total = spans.reduce((sum, one) => sum + (one.duration ?? 0), 0);
  const amount =
    repeats && span.duration !== null ? state.trace.format(total) : state.trace.formatSpan(span);
  const time = h(
    "span",
    { class: "amount", title: repeats ? "Their sum" : amount },
    repeats && "Σ ",
    amount,
  );
  return h("div", properties, label, h("div", "track", drawBars(state, row, width)), time);
}

/**
 * A closed row also shows the critical path of the spans that it hides.
 * @param {TraceState} state
 * @param {Row} row
 * @param {number} width
 */
function drawBars(state, row, width) {
  const { trace } = state;
  const { span, repeats } = row;
  const [spans, isClosed] = [repeats ?? [span], state.isOpen(row) === false];
  const x = linearScale(state.window, [0, width]);
  const [bars, path, ticks] = Array.from({ length: 3 }, () => new Bars(x, [0, width]));
  for (const i of repeats ? [] : listOwned(trace.data.events, span)) {
    const after = trace.data.events.after_ns[i];
    if (after !== null && span.start !== null) ticks.add(span.start + after, span.start + after);
  }
  for (const { start, end, index, size } of spans) {
    if (start !== null) bars.add(start, end);
    for (let i = index; i < index + (isClosed ? size : 1); i++) {
      for (const [from, to] of trace.spans[i].critical) path.add(from, to);
    }
  }
  const look = classes(
    "bar",
    span.failed ? "error" : colourOf(span.service),
    span.duration === null && "open",
  );
  return svg(
    "svg",
    { height: ROW_PX, "aria-hidden": true },
    bars.draw(look, 6, 12),
    path.draw("critical", 11, 2),
    ticks.draw("event", 3, 18),
  );
}
