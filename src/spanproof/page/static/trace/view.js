// One trace: its exception, the waterfall, the space-time diagram and the chosen span.

import { follow } from "../data/server.js";
import { judge } from "../findings/standing.js";
import { addressOf, navigate, updateAddress } from "../kit/address.js";
import { bindKeys, fill, h } from "../kit/dom.js";
import { formatMoment, plural, roundDurations } from "../kit/format.js";
import { drawIcon } from "../kit/icons.js";
import { drawCopyLink } from "../kit/links.js";
import { groupBy } from "../kit/lists.js";
import { createMenu, drawChoice } from "../kit/menu.js";
import { drawError, drawName, drawNotes } from "../kit/parts.js";
import { listLogs } from "./contents.js";
import { createDetails } from "./details.js";
import { createException } from "./exception.js";
import { createMinimap } from "./minimap.js";
import { createSpaceTime } from "./spacetime.js";
import { TraceState } from "./state.js";
import { createTools } from "./tools.js";
import { createWaterfall } from "./waterfall.js";

/** @import { Trace } from "./model.js" */

const ADDRESS_DELAY_MS = 200; // browsers limit how often an address may change
const GROWING_US = 9e7;
const FOLLOWED_MAX = 2000; // spans
const DAY_US = 864e8;
const LEGEND = {
  critical: "critical path",
  error: "failed",
  event: "event",
  before: "ended before the chosen span",
  after: "started after it",
};

/** @param {import("../main.js").Context} context */
export async function showTrace(context) {
  const { source, feed, parameters, root, signal } = context;
  const [trace] = await Promise.all([
    source.readTrace(parameters.get("id") ?? "", signal),
    feed.refresh(),
  ]);
  signal.throwIfAborted();
  trace.toneOf = ({ finding, severity }) => {
    const card = feed.findCard(finding);
    return card ? judge({ ...card, state: "open" }).tone : severity;
  };
  const state = new TraceState(trace, parameters);
  const { id, marks } = trace.head;
  const { service, label, title } = trace.roots[0];
  const [summary, notes] = [h("p", "soft small about"), h("div")];
  const isLost = parameters.get("span") && !state.selected;
  const describe = () => {
    fill(summary, summarise(trace), " · ", h("code", "", id));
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
  const nLogs = listLogs(trace).length;
  const logs = h(
    "a",
    { class: "button", href: addressOf("logs", { trace: id, start: null }) },
    drawIcon("logs"),
    plural(nLogs, "log"),
  );
  const more = createMenu({ "aria-label": "More about this trace" }, drawIcon("more"), (close) => {
    /** @type {(view: string, values: import("../kit/address.js").Values) => () => void} */
    const open = (view, values) => () =>
      navigate(addressOf(view, { service, operation: label, ...values }));
    return [
      source.listViews().includes("endpoints") &&
        drawChoice("Its endpoint", "", open("endpoint", {})),
      drawChoice("Compare with another…", "", open("requests", { compare: id })),
      drawChoice("Download OTLP", "", () => [close(), download()]),
    ];
  });
  const waterfall = createWaterfall(state);
  const tools = createTools(state, waterfall.tree);
  const diagram = hasSeveralLanes(trace) && h("div", "card", createSpaceTime(state));
  const legend = !(feed.isOfOneApplication && !diagram) && drawLegend(LEGEND);
  root.classList.add("trace");
  fill(
    root,
    h(
      "div",
      "tools heading",
      h("h1", "", drawName(service, title)),
      h("span", "grow flags", findings),
      nLogs > 0 && logs,
      drawCopyLink(() => updateAddress(state.toParameters())),
      more.element,
    ),
    summary,
    notes,
    h(
      "div",
      "panes",
      h(
        "div",
        "pane",
        createException(state),
        h("div", "card waterfall", tools.element, createMinimap(state), waterfall.element, legend),
      ),
      h("div", "pane side", createDetails(state), diagram),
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
  followGrowth(context, trace);
  document.title = `${service} · ${title} · spanproof`;
  waterfall.tree.focus({ preventScroll: true });
}

/**
 * Opens a trace that has just arrived again, when it gets more spans, logs or findings.
 * @param {import("../main.js").Context} context
 * @param {Trace} trace
 */
function followGrowth(context, trace) {
  const measure = (/** @type {Trace} */ { spans, head, data }) =>
    [spans, head.marks, head.notes, data.logs.body].map((items) => items.length);
  const mayGrow = () => 1000 * Date.now() - trace.head.start_us - trace.length / 1000 < GROWING_US;
  const read = async () =>
    measure(mayGrow() ? await context.source.readTrace(trace.head.id, context.signal) : trace);
  if (trace.spans.length <= FOLLOWED_MAX)
    follow(context, measure(trace), read, () => navigate(location.hash));
}

/** With one process, the space-time diagram would only repeat the waterfall. @param {Trace} trace */
function hasSeveralLanes({ spans }) {
  return spans.some((span) => span.process !== spans[0].process);
}

/**
 * Each click chooses the span of the next of these findings.
 * @param {TraceState} state
 * @param {Doc.Mark[]} marks
 */
function drawFlag(state, marks) {
  const [{ flag, message }] = marks;
  let next = 0;
  const click = () => state.reveal(state.trace.findSpan(marks[next++ % marks.length].span_ids[0]));
  const properties = {
    class: `chip ${state.trace.toneOf(marks[0])}`,
    title: roundDurations(message),
    click,
  };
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
  const services = nServices > 1 ? [plural(nServices, "service")] : [];
  return [format(length), plural(spans.length, "span"), ...services, start].join(" · ");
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
