// The panel of the chosen span; without one, the trace's log records.

import { listSpellings } from "../data/language.js";
import { addressOf, addressOfSpan } from "../kit/address.js";
import { drawAttributes } from "../kit/attributes.js";
import { fill, h } from "../kit/dom.js";
import { formatChange, formatClock, formatCount, plural, roundDurations } from "../kit/format.js";
import { findExtent } from "../kit/lists.js";
import { drawDisclosure, drawFacts, drawLevel, drawName } from "../kit/parts.js";
import { drawSource } from "../kit/source.js";
import { drawStatement } from "../kit/statement.js";
import { listAttributes, listLogs, listOwned } from "./contents.js";
import { findException } from "./exception.js";

/** @import { Children } from "../kit/dom.js" */
/** @import { Span, Trace } from "./model.js" */
/** @import { TraceState } from "./state.js" */

const OF_PROBE = /^spanproof\.(code|db|loop|orm|query|request)\./;
const ITEMS_AT_ONCE = 100;

/** @param {TraceState} state */
export function createDetails(state) {
  const { trace } = state;
  const element = h("section", {
    class: "card pad details",
    "aria-label": "The chosen span",
    tabindex: 0,
  });
  const logs = listLogs(trace);
  const draw = () => {
    const help = h("p", "soft", "Choose a span to see its attributes.");
    const content = state.selected
      ? drawSpan(state, state.selected, logs)
      : [drawLogs(trace, logs), help];
    if (element.contains(document.activeElement)) element.focus();
    fill(element, ...content).scrollTop = 0;
  };
  state.listeners.push((change) => (change === "selection" || change === "clocks") && draw());
  draw();
  return element;
}

/**
 * @param {TraceState} state
 * @param {Span} span
 * @param {number[]} logs those of the trace
 * @returns {Children[]}
 */
function drawSpan(state, span, logs) {
  const { trace } = state;
  const { texts, spans, scopes, resources, events, links } = trace.data;
  const { row } = span;
  const [scope, message] = [spans.scope[row], texts[spans.status_message[row]]];
  const parentId = texts[spans.parent_id[row]] + (span.isOrphan ? " (missing)" : "");
  const critical = span.critical.reduce((sum, [from, to]) => sum + to - from, 0);
  const shift = state.isCorrected ? trace.measureShift(span) : 0;
  const clock = span.startUs === null ? "" : `, at ${formatClock(span.startUs + shift / 1000)}`;
  const repeats = state.rows[state.findCursor()]?.repeats;
  const durations = repeats && findExtent(repeats.map((one) => one.duration)).map(trace.format);
  const thrown = findException(trace, span, logs); // it stands above the waterfall
  const error = thrown?.title.split(": ").at(-1) ?? "";
  const isRepeated = (/** @type {string} */ text) => Boolean(error) && text.includes(error);
  const pairs = listAttributes(trace, spans.attributes, row);
  const drawEvent = (/** @type {number} */ i) => {
    const after = events.after_ns[i];
    const time = h(
      "span",
      "soft",
      after === null ? " no time" : ` ${trace.format(after)} into the span`,
    );
    const [name, facts] = [texts[events.name[i]], drawOwned(trace, events.attributes, i)];
    const isShown = thrown && name === "exception";
    return [h("b", "", name), time, isShown ? drawDisclosure("attributes", facts) : facts];
  };
  const drawLink = (/** @type {number} */ i) => {
    const target = { trace_id: texts[links.trace_id[i]], span_id: texts[links.span_id[i]] };
    const text = `span ${target.span_id} of ${target.trace_id === trace.head.id ? "this trace" : `trace ${target.trace_id}`}`;
    return [h("a", { href: addressOfSpan(target) }, text), drawOwned(trace, links.attributes, i)];
  };
  const [ours, others] = [true, false].map((isOurs) =>
    drawAttributes(
      pairs.filter(([key]) => OF_PROBE.test(key) === isOurs),
      "requests",
    ),
  );
  return [
    h("h2", "", drawName(span.service, span.name)),
    span.failed && !isRepeated(message) && h("p", "notice error", message || "The span failed."),
    span.marks.map((mark) =>
      h(
        "p",
        `notice ${trace.toneOf(mark)}`,
        h("a", { href: addressOf("finding", { id: mark.finding }) }, mark.flag),
        !isRepeated(mark.message) && `: ${roundDurations(mark.message)}`,
      ),
    ),
    drawPlace(pairs),
    drawStatement(pairs.find(([key]) => listSpellings("db.query.text").includes(key))?.[1] ?? ""),
    drawFacts([
      [
        "repeats",
        repeats &&
          `the first of ${formatCount(repeats.length)}, which take ${durations?.join(" to ")}`,
      ],
      [
        "duration",
        trace.formatSpan(span) +
          (critical ? `; own time on the critical path ${trace.format(critical)}` : ""),
      ],
      ["start", span.start !== null && `${trace.format(span.start)} into the trace${clock}`],
      ["corrected by", shift !== 0 && formatChange(shift)],
      ["kind", span.kind],
      ["status", !span.failed && message],
      ["span", span.id],
      [
        "parent",
        span.parent
          ? h("button", { class: "link", click: () => state.select(span.parent) }, parentId)
          : parentId,
      ],
      ["scope", `${texts[scopes.name[scope]]} ${texts[scopes.version[scope]]}`.trim()],
      [
        "dropped by the SDK",
        spans.n_dropped[row] > 0 &&
          `${formatCount(spans.n_dropped[row])} of its attributes, events and links`,
      ],
    ]),
    drawLogs(
      trace,
      logs.filter((i) => trace.data.logs.span_id[i] === spans.id[row]),
    ),
    others && [h("h3", "", "Attributes"), others],
    ours && drawDisclosure("Attributes for spanproof's checks", ours),
    drawItems("event", listOwned(events, span), drawEvent),
    drawItems("link", listOwned(links, span), drawLink),
    drawDisclosure("Resource", drawOwned(trace, resources, scopes.resource[scope])),
  ];
}

/**
 * @param {Trace} trace
 * @param {Doc.Attributes} attributes
 * @param {number} owner
 */
function drawOwned(trace, attributes, owner) {
  const view = attributes === trace.data.logs.attributes ? "logs" : "requests";
  return drawAttributes(listAttributes(trace, attributes, owner), view);
}

/** The line that made a span, by the current or the older keys. @param {[string, string][]} pairs */
function drawPlace(pairs) {
  const [file, line] = ["code.file.path", "code.line.number"].map(
    (key) => pairs.find(([own]) => listSpellings(key).includes(own))?.[1],
  );
  return file && h("p", "", drawSource(line ? `${file}:${line}` : file, 3));
}

/**
 * @param {Trace} trace
 * @param {number[]} numbers
 */
function drawLogs(trace, numbers) {
  const { logs, texts } = trace.data;
  return drawItems("log record", numbers, (i) => {
    const attributes = drawOwned(trace, logs.attributes, i);
    return [
      h(
        "div",
        "tools small",
        drawLevel(logs.level[i], texts[logs.severity[i]]),
        drawName(texts[logs.service[i]]),
        logs.time_us[i] > 0 && h("span", "soft", formatClock(logs.time_us[i])),
      ),
      h("code", "", texts[logs.body[i]]),
      attributes && drawDisclosure("attributes", attributes),
    ];
  });
}

/**
 * A heading with the count, the first items, and a button for the next ones.
 * @param {string} noun
 * @param {number[]} numbers
 * @param {(number: number) => Children} draw
 */
function drawItems(noun, numbers, draw) {
  const list = h("ul", "items");
  const click = () => {
    const n = list.childElementCount;
    list.append(...numbers.slice(n, n + ITEMS_AT_ONCE).map((number) => h("li", "", draw(number))));
    more.hidden = list.childElementCount === numbers.length;
  };
  const more = h("button", { click }, "Show more");
  click();
  return numbers.length > 0 && [h("h3", "", plural(numbers.length, noun)), list, more];
}
