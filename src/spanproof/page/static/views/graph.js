// The call graph and the flame graph, which arrive laid out.

import { addressOf } from "../kit/address.js";
import { colourOf } from "../kit/charts.js";
import { bindKeys, classes, fill, h, svg } from "../kit/dom.js";
import { clamp, findExtent } from "../kit/lists.js";
import { drawNotes } from "../kit/parts.js";

const LINE_PX = 14;

/**
 * A node or edge leads to its findings, or else a node to its traces.
 * @param {Doc.Graph} graph
 * @param {boolean} hasTraces
 */
export function drawGraph({ wide, narrow }, hasTraces = true) {
  return h(
    "div",
    "graph",
    h("div", "if-wide", drawLayout(wide, hasTraces)),
    h("div", "if-narrow", drawLayout(narrow, hasTraces)),
  );
}

/**
 * @param {Doc.GraphLayout} layout
 * @param {boolean} hasTraces
 */
function drawLayout({ width, height, nodes, edges, left_out }, hasTraces) {
  const locate = (/** @type {string[]} */ ids) =>
    ids.length > 0 && addressOf("findings", { id: ids.join() });
  const arrows = edges.map((edge) => {
    const href = locate(edge.findings);
    return svg(
      href ? "a" : "g",
      { href, class: classes("edge", edge.tone, edge.is_dashed && "dashed") },
      svg("title", "", edge.title),
      edge.is_on_path && svg("path", { class: "band", d: edge.line }),
      svg("path", { class: "line", d: edge.line }),
      svg("path", { class: "tip", d: edge.head }),
      edge.label && drawBox(edge.label, edge.lines),
    );
  });
  const boxes = nodes.map(({ service, box, lines, title, tone, findings, is_inferred }) => {
    const href =
      locate(findings) || (hasTraces && !is_inferred && addressOf("search", { service }));
    return svg(
      href ? "a" : "g",
      { href, class: classes("node", tone, is_inferred && "dashed") },
      svg("title", "", title),
      drawBox(box, lines),
    );
  });
  const frame = { role: "group", "aria-label": "Call graph", viewBox: `0 0 ${width} ${height}` };
  return [
    svg("svg", { ...frame, style: { "--width": `${width}px` } }, arrows, boxes),
    drawNotes([left_out]),
  ];
}

/**
 * @param {Doc.Box} box
 * @param {string[]} lines
 */
function drawBox(box, lines) {
  const [x, top] = [box.x + box.width / 2, box.y + (box.height - lines.length * LINE_PX) / 2 - 3];
  const texts = lines.map((line, i) => svg("text", { x, y: top + (i + 1) * LINE_PX }, line));
  return [svg("rect", { ...box, rx: 6 }), ...texts];
}

/** The classes of a change in a frame's time. @param {number} shade */
export function shadeOf(shade) {
  return `shade-${Math.abs(shade)} ${shade > 0 ? "error" : "note"}`;
}

/** A click or Enter zooms to a frame, and again back. Arrow keys move. @param {Doc.Flame} flame */
export function drawFlame({ frames, left_out }) {
  const hint = "Choose a frame to zoom in, and again to zoom out.";
  const status = h("p", "soft small", frames.length ? hint : "No request was timed.");
  /** @type {Doc.FlameFrame | null} */
  let zoomed = null;
  const buttons = frames.map((frame, i) => {
    const colour = frame.shade === null ? colourOf(frame.service) : shadeOf(frame.shade);
    const properties = {
      class: classes(colour, frame.is_in_one_period && "dashed"),
      title: frame.title,
      tabindex: i ? -1 : 0,
      style: { "--depth": frame.depth },
      focus: () => fill(status, frame.title),
      click: () => zoom(zoomed === frame ? null : frame),
    };
    const name = h(
      "span",
      "",
      frame.change && h("strong", "", `${frame.change} `),
      h("b", "", `${frame.service} · `),
      frame.operation,
    );
    return h("button", properties, name);
  });

  /** @param {Doc.FlameFrame | null} target */
  function zoom(target) {
    zoomed = target;
    const { left, width } = target ?? { left: 0, width: 100 };
    const entry = target ?? frames[0];
    frames.forEach((frame, i) => {
      const [from, to] = [frame.left, frame.left + frame.width].map((at) =>
        clamp(at - left, 0, width),
      );
      buttons[i].hidden = to - from < 0.02;
      buttons[i].tabIndex = frame === entry ? 0 : -1;
      buttons[i].style.left = `${(100 * from) / width}%`;
      buttons[i].style.width = `${(100 * (to - from)) / width}%`;
    });
  }

  /** @type {(down: number, right: number) => () => void} */
  const move = (down, right) => () => {
    const from = frames[buttons.findIndex((button) => button.matches(":focus"))];
    const at = from.left + (right > 0 ? from.width : right || down > 0 ? 0 : from.width / 2);
    const measure = (/** @type {Doc.FlameFrame} */ to) =>
      Math.abs(clamp(at + 0.05, to.left, to.left + to.width) - at - 0.05);
    const others = frames.filter(
      (to, i) =>
        !buttons[i].hidden &&
        to.depth === from.depth + down &&
        (down || (to.left - from.left) * right > 0),
    );
    buttons[frames.indexOf(others.sort((a, b) => measure(a) - measure(b))[0])]?.focus();
  };
  const levels = findExtent(frames.map((frame) => frame.depth + 1))[1];
  const picture = h(
    "div",
    { class: "flame", role: "group", "aria-label": "Flame graph", style: { "--levels": levels } },
    buttons,
  );
  bindKeys(picture, {
    ArrowUp: move(-1, 0),
    ArrowDown: move(1, 0),
    ArrowLeft: move(0, -1),
    ArrowRight: move(0, 1),
    Escape: () => zoom(null),
  });
  zoom(null);
  return h("div", "pad", picture, status, drawNotes([left_out]));
}
