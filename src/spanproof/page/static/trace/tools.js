// The controls of a waterfall. Those that are seldom needed are in one menu.

import { h } from "../kit/dom.js";
import { createMenu } from "../kit/menu.js";
import { drawFacts, drawSelect } from "../kit/parts.js";

/** @import { TraceState } from "./state.js" */

const KEYS = {
  "↑ ↓": "choose a span",
  "← →": "collapse, expand",
  "+ − 0": "zoom in, out, reset; or drag over an axis, or Ctrl and the wheel",
  "a d": "move earlier, later",
  z: "zoom to the span; or double-click",
  "/": "find; Enter goes to the next match",
  Esc: "choose nothing",
};

/**
 * @param {TraceState} state
 * @param {HTMLElement} tree
 */
export function createTools(state, tree) {
  const { trace, options } = state;
  const field = h("input", {
    type: "search",
    class: "grow",
    "aria-label": "Find spans",
    placeholder: "Find in this trace",
    value: options.find,
  });
  field.addEventListener("input", () => state.filter({ find: field.value }));
  field.addEventListener("keydown", (event) => {
    if (event.key === "Enter") state.selectMatch(event.shiftKey ? -1 : 1);
    if (event.key === "ArrowDown") tree.focus();
  });
  /** @type {(label: string, name: "only" | "sort" | "repeats", choices: Record<string, string>) => HTMLSelectElement} */
  const drawOption = (label, name, choices) =>
    drawSelect(label, Object.entries(choices), options[name], (value) =>
      state.filter({ [name]: value }),
    );
  const only = drawOption("Spans to show", "only", {
    "": "All spans",
    critical: "Critical path",
    faults: "Errors, findings",
  });
  const isShifted = new Set(trace.spans.map((span) => trace.measureShift(span))).size > 1;
  const clocks = h("input", { type: "checkbox", role: "switch", checked: state.isCorrected });
  clocks.addEventListener("change", () => state.setClocks(clocks.checked));
  const correcting = h(
    "label",
    isShifted ? "button toned warning" : "switch",
    clocks,
    "Corrected clocks",
  );
  const { classList } = document.body;
  const change = () => classList.toggle("wide");
  const wide = h("input", {
    type: "checkbox",
    role: "switch",
    checked: classList.contains("wide"),
    change,
  });
  state.listeners.push(() => {
    field.value = options.find;
    only.value = options.only;
  });
  const choices = h(
    "div",
    "fields",
    h("label", "", "Spans", only),
    h(
      "label",
      "",
      "Siblings",
      drawOption("Order of siblings", "sort", { "": "By start", duration: "Longest first" }),
    ),
    h(
      "label",
      "",
      "Repeats",
      drawOption("Repeated spans", "repeats", { "": "Fold repeats", list: "List repeats" }),
    ),
    h(
      "div",
      "segments",
      h("button", { click: () => state.collapseAll(true) }, "Collapse all"),
      h("button", { click: () => state.collapseAll(false) }, "Expand all"),
    ),
    !isShifted && correcting,
    h("label", "switch", wide, "Details below the waterfall"),
  );
  const keys = h("div", "fields keys", drawFacts(Object.entries(KEYS)));
  const element = h(
    "div",
    "tools",
    field,
    isShifted && correcting,
    h(
      "div",
      "segments",
      h("button", { "aria-label": "Zoom in", click: () => state.zoomBy(0.5) }, "+"),
      h("button", { "aria-label": "Zoom out", click: () => state.zoomBy(2) }, "−"),
      h("button", { click: () => state.zoomTo([0, trace.length]) }, "Fit"),
    ),
    createMenu({}, "View", () => [choices, keys]).element,
  );
  return { element, field };
}
