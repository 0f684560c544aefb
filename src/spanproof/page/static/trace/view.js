// One trace: its tools, the waterfall, the space-time diagram and the chosen span.

import { addressOf, updateAddress } from "../kit/address.js";
import { bindKeys, fill, h } from "../kit/dom.js";
import { formatMoment, plural, roundDurations } from "../kit/format.js";
import { groupBy } from "../kit/lists.js";
import { drawError, drawName, drawNotes, drawSelect } from "../kit/parts.js";
import { createDetails } from "./details.js";
import { createMinimap } from "./minimap.js";
import { createSpaceTime } from "./spacetime.js";
import { TraceState } from "./state.js";
import { createWaterfall } from "./waterfall.js";

/** @import { Trace } from "./model.js" */

const ADDRESS_DELAY_MS = 200; // browsers limit how often an address may change
const DAY_US = 864e8;
const RELATIONS = {
  before: "ended before",
  chosen: "chosen",
  after: "started after",
  unordered: "neither",
};

/** @param {import("../main.js").Context} context */
export async function showTrace({ source, parameters, root, signal }) {
  const trace = await source.readTrace(parameters.get("id") ?? "", signal);
  signal.throwIfAborted();
  const state = new TraceState(trace, parameters);
  const { id, marks } = trace.head;
  const { service, name, title } = trace.roots[0];
  const [summary, notes] = [h("span", "soft small grow"), h("div")];
  const isLost = parameters.get("span") && !state.selected;
  const describe = () => {
    fill(summary, summarise(trace), " ", h("code", "", id));
    const clocks = state.isCorrected ? trace.data.clock_notes.map(roundDurations) : [];
    fill(
      notes,
      drawNotes([
        ...trace.head.notes,
        ...clocks,
        isLost ? "The span in the address is not in this trace." : "",
      ]),
    );
  };
  const download = () =>
    source.readOtlp(id).then(
      (blob) => save(blob, `${id}.jsonl`),
      (error) => notes.append(drawError(error)),
    );
  const findings = [...groupBy(marks, (mark) => mark.flag).values()].map((alike) =>
    drawFlag(state, alike),
  );
  const compare = h(
    "a",
    { class: "button", href: addressOf("search", { service, operation: name, compare: id }) },
    "Compare…",
  );
  const waterfall = createWaterfall(state);
  const tools = createTools(state, waterfall.tree);
  root.classList.add("trace");
  document.body.classList.add("tracing");
  signal.addEventListener("abort", () => document.body.classList.remove("tracing"));
  fill(
    root,
    h(
      "div",
      "tools",
      h("h1", "", drawName(service, title)),
      findings,
      summary,
      compare,
      h("button", { click: download }, "Download OTLP"),
    ),
    tools.element,
    notes,
    h(
      "div",
      "panes",
      h(
        "div",
        "card waterfall",
        createMinimap(state),
        waterfall.element,
        drawLegend({ critical: "critical path", failed: "error", event: "event" }),
      ),
      h(
        "div",
        "side",
        h("div", "card", createSpaceTime(state), drawLegend(RELATIONS)),
        createDetails(state),
      ),
    ),
  );
  describe();
  let timer = 0;
  state.listeners.push((change) => {
    const record = () => signal.aborted || updateAddress(state.toParameters());
    clearTimeout(timer);
    if (change === "zoom") timer = setTimeout(record, ADDRESS_DELAY_MS);
    else record();
    if (change === "clocks") describe();
  });
  bindKeys(root, {
    "+": () => state.zoomBy(0.5),
    "=": () => state.zoomBy(0.5),
    "-": () => state.zoomBy(2),
    0: () => state.zoomTo([0, trace.length]),
    a: () => state.pan(-0.25),
    d: () => state.pan(0.25),
    z: () => state.zoomToSelection(),
    "/": () => tools.field.select(),
    Escape: () => state.select(null),
  });
  document.title = `${service} · ${title} · spanproof`;
  waterfall.tree.focus({ preventScroll: true });
}

/**
 * Each click chooses the span of the next of these findings.
 * @param {TraceState} state
 * @param {Doc.Mark[]} marks
 */
function drawFlag(state, marks) {
  const [{ severity, flag, message }] = marks;
  let next = 0;
  const click = () => state.select(state.trace.findSpan(marks[next++ % marks.length].span_ids[0]));
  const properties = { class: `chip ${severity}`, title: roundDurations(message), click };
  return h("button", properties, marks.length > 1 ? `${marks.length} × ${flag}` : flag);
}

/** @param {Trace} trace */
export function summarise({ spans, head, length, format }) {
  const nServices = new Set(spans.map((span) => span.service)).size;
  const start = head.is_logical
    ? "no timestamps"
    : head.start_us < DAY_US
      ? "no date"
      : formatMoment(head.start_us);
  return [format(length), plural(spans.length, "span"), plural(nServices, "service"), start].join(
    " · ",
  );
}

/**
 * @param {TraceState} state
 * @param {HTMLElement} tree
 */
function createTools(state, tree) {
  const { trace, options } = state;
  const field = h("input", {
    type: "search",
    class: "grow",
    "aria-label": "Find spans",
    placeholder: "Find: name, id, key=value",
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
  const element = h(
    "div",
    "tools",
    field,
    only,
    drawOption("Order of siblings", "sort", { "": "By start", duration: "Longest first" }),
    drawOption("Repeated spans", "repeats", { "": "Fold repeats", list: "List repeats" }),
    h(
      "div",
      "buttons",
      h("button", { click: () => state.collapseAll(true) }, "Collapse"),
      h("button", { click: () => state.collapseAll(false) }, "Expand"),
    ),
    h(
      "div",
      "buttons",
      h("button", { "aria-label": "Zoom in", click: () => state.zoomBy(0.5) }, "+"),
      h("button", { "aria-label": "Zoom out", click: () => state.zoomBy(2) }, "−"),
      h("button", { click: () => state.zoomTo([0, trace.length]) }, "Fit"),
    ),
    h("label", isShifted ? "button toned warning" : "button", clocks, "Corrected clocks"),
    h("label", "button widening", wide, "Wide"),
  );
  return { element, field };
}

/** @param {Record<string, string>} keys */
function drawLegend(keys) {
  return h(
    "div",
    "legend",
    Object.entries(keys).map(([look, text]) => h("span", "", h("i", `key ${look}`), text)),
  );
}

/**
 * @param {Blob} blob
 * @param {string} name
 */
function save(blob, name) {
  const href = URL.createObjectURL(blob);
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
