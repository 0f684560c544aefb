// The exception of a trace, above its waterfall: that of the chosen span, or else where it began.

import { classes, fill, h } from "../kit/dom.js";
import { plural } from "../kit/format.js";
import { drawDisclosure, drawName } from "../kit/parts.js";
import { drawSource } from "../kit/source.js";
import { listAttributes, listLogs, listOwned } from "./contents.js";

/** @import { Span, Trace } from "./model.js" */
/** @typedef {{ span: Span, title: string, stack: string }} Thrown */

const SPANS_MAX = 2000; // failed ones, among which the first exception is looked for
const FEW_ROWS = 12; // a longer waterfall needs the room
const STACK = "exception.stacktrace";

/**
 * From an event of the span, its attributes, or one of its log records.
 * @param {Trace} trace
 * @param {Span} span
 * @param {number[]} logs those of the trace
 * @returns {Thrown | undefined}
 */
export function findException(trace, span, logs) {
  const { events, spans, logs: records } = trace.data;
  const sources = [
    ...listOwned(events, span).map((i) => listAttributes(trace, events.attributes, i)),
    listAttributes(trace, spans.attributes, span.row),
    ...logs
      .filter((i) => records.span_id[i] === spans.id[span.row])
      .map((i) => listAttributes(trace, records.attributes, i)),
  ].map((pairs) => new Map(pairs));
  const own =
    sources.find((one) => one.get(STACK)) ?? sources.find((one) => one.get("exception.message"));
  const title = [own?.get("exception.type"), own?.get("exception.message")]
    .filter(Boolean)
    .join(": ");
  return own && { span, title: title || "An exception", stack: own.get(STACK) ?? "" };
}

/** Null if the trace has no exception. @param {import("./state.js").TraceState} state */
export function createException(state) {
  const { trace } = state;
  if (!trace.data.texts.some((text) => text === STACK || text === "exception.message")) return null;
  const logs = listLogs(trace);
  const failed = trace.spans.filter((span) => span.failed).slice(0, SPANS_MAX);
  const candidates = [
    ...failed.filter((span) => !span.hasErrorBelow),
    ...failed.reverse(),
    ...trace.roots,
  ];
  /** @type {Thrown | undefined} */
  let first;
  for (const span of candidates) first ??= findException(trace, span, logs);
  const element = h("section", {
    class: classes("card pad exception", state.rows.length > FEW_ROWS && "brief"),
    "aria-label": "Exception",
    tabindex: 0,
  });
  /** @type {Thrown | undefined} */
  let shown;
  const draw = () => {
    const thrown = (state.selected && findException(trace, state.selected, logs)) ?? shown ?? first;
    element.hidden = !thrown;
    if (!thrown || thrown.span === shown?.span) return;
    shown = thrown;
    const { span, title, stack } = thrown;
    const frames =
      trace.data.stacks.find((one) => trace.data.texts[one.text] === stack)?.frames ?? [];
    const innermost = frames.find((frame) => frame.is_innermost);
    fill(
      element,
      h("h2", span.failed ? "toned error" : "", title),
      h(
        "p",
        "tools small",
        h(
          "button",
          { class: "link", click: () => state.select(span) },
          drawName(span.service, span.title),
        ),
        innermost && drawSource(`${innermost.file}:${innermost.line}`, 3),
      ),
      stack && drawStack(stack, frames, title),
    );
  };
  state.listeners.push((change) => change === "selection" && draw());
  draw();
  return element;
}

/**
 * A frame has the lines that are indented below it. Runs of library frames are folded.
 * @param {string} text
 * @param {Doc.StackFrame[]} frames
 * @param {string} title which is not repeated
 */
function drawStack(text, frames, title) {
  const byRow = new Map(frames.map((frame) => [frame.row, frame]));
  /** @type {{ frame?: Doc.StackFrame, nFrames: number, lines: string[] }[]} */
  const blocks = [];
  for (const [row, line] of text.trimEnd().split("\n").entries()) {
    if (line === title) continue;
    const [frame, last] = [byRow.get(row), blocks.at(-1)];
    const continues = frame
      ? frame.is_library && last?.frame?.is_library
      : last && (!last.frame || /^\s/.test(line));
    if (last && continues) {
      last.lines.push(line);
      last.nFrames += frame ? 1 : 0;
    } else blocks.push({ frame, nFrames: frame ? 1 : 0, lines: [line] });
  }
  const drawn = blocks.map(({ frame, nFrames, lines }) => {
    if (frame?.source && lines.length === 1) lines.push(`    ${frame.source}`);
    const code = h("pre", frame ? "" : "soft", lines.join("\n"));
    if (!frame) return code;
    if (frame.is_library) return drawDisclosure(`${plural(nFrames, "frame")} of libraries`, code);
    return h("div", "own", code, drawSource(`${frame.file}:${frame.line}`, 1));
  });
  return h("div", "stack", drawn);
}
