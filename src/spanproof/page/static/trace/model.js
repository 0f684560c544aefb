// The columns of a document as trees of spans.

import { formatDuration, plural } from "../kit/format.js";
import { findExtent, groupBy } from "../kit/lists.js";

/** @import { Interval } from "../kit/charts.js" */

export class Span {
  /** @type {Span[]} */
  children = [];
  /** @type {Doc.Mark[]} */
  marks = [];
  /** Its pieces of the critical path. @type {Interval[]} */
  critical = [];
  /** On the trace's axis. A span that never ended reaches to its end. @type {number | null} */
  start = null;
  end = Number.NaN; // after an integer, V8 would rebuild every span when it is placed
  size = 1; // with its descendants
  hasErrorBelow = false;
  /** A finding in one of its descendants. @type {Doc.Mark | undefined} */
  markBelow = undefined;

  /**
   * @param {Doc.Traces} data
   * @param {Doc.TraceHead} head
   * @param {number} index in reading order
   * @param {Span | null} parent
   */
  constructor({ spans, texts, processes, recorded }, head, index, parent) {
    const row = head.rows[index];
    const start = recorded.start_ns[row];
    this.row = row;
    this.index = index;
    this.parent = parent;
    this.id = texts[spans.id[row]];
    this.process = spans.process[row];
    this.service = processes[this.process][0];
    this.name = texts[spans.name[row]] || "(no name)";
    this.kind = texts[spans.kind[row]];
    /** What it does, in words that equal calls share. */
    this.label = texts[spans.label[row]] || this.name;
    this.title = this.kind === "client" ? texts[spans.title[row]] || this.label : this.name;
    this.shape = spans.shape[row];
    this.failed = spans.failed[row] === 1;
    this.isOrphan = spans.parent[row] === -2;
    this.duration = spans.duration_ns[row];
    /** As recorded. */
    this.startUs =
      start === null || head.is_logical ? null : head.start_us + Math.floor(start / 1000);
  }
}

export class Trace {
  /** In reading order. @type {Span[]} */
  spans = [];
  /** @type {Span[]} */
  roots = [];
  /** @type {Map<number, Span>} */
  byRow = new Map();
  length = 1;
  /** The colour of a finding at its spans. @type {(mark: Doc.Mark) => Doc.Tone} */
  toneOf = (mark) => mark.severity;

  /**
   * @param {Doc.Traces} data
   * @param {Doc.TraceHead} head
   */
  constructor(data, head) {
    this.data = data;
    this.head = head;
    head.rows.forEach((row, index) => {
      const parent = (data.spans.depth[row] && this.byRow.get(data.spans.parent[row])) || null;
      const span = new Span(data, head, index, parent);
      (parent?.children ?? this.roots).push(span);
      this.spans.push(span);
      this.byRow.set(row, span);
    });
    const marked = new Set(head.marks.flatMap((mark) => mark.span_ids));
    const byId = groupBy(
      this.spans.filter((span) => marked.has(span.id)),
      (span) => span.id,
    );
    for (const mark of head.marks) {
      for (const span of new Set(mark.span_ids.flatMap((id) => byId.get(id) ?? [])))
        span.marks.push(mark);
    }
    for (const { parent, size, failed, hasErrorBelow, marks, markBelow } of [
      ...this.spans,
    ].reverse()) {
      if (!parent) continue;
      parent.size += size;
      parent.hasErrorBelow ||= failed || hasErrorBelow;
      parent.markBelow ??= marks[0] ?? markBelow;
    }
  }

  /** A length on its axis. @param {number} length */
  format = (length) =>
    this.head.is_logical ? plural(Math.round(length), "step") : formatDuration(length);

  /** @param {Span} span */
  formatSpan({ start, duration }) {
    return start === null
      ? "no start time"
      : duration === null
        ? "no valid end"
        : this.format(duration);
  }

  /** @param {string | null} id */
  findSpan(id) {
    return this.spans.find((span) => span.id === id) ?? null;
  }

  /** How far correcting the clocks moves a span. @param {Span} span */
  measureShift({ row }) {
    const { recorded, corrected } = this.data;
    return corrected ? (corrected.start_ns[row] ?? 0) - (recorded.start_ns[row] ?? 0) : 0;
  }

  /** Places the spans and the critical path on an axis that starts at 0. @param {boolean} isCorrected */
  place(isCorrected) {
    const { start_ns: starts, critical } =
      (isCorrected && this.data.corrected) || this.data.recorded;
    const first = findExtent(this.head.rows.map((row) => starts[row]))[0];
    for (const span of this.spans) {
      const start = starts[span.row];
      span.start = start === null ? null : start - first;
      span.end = (span.start ?? 0) + (span.duration ?? 0);
      span.critical.length = 0;
    }
    this.length = Math.max(findExtent(this.spans.map((span) => span.end))[1], 1);
    for (const span of this.spans) if (span.duration === null) span.end = this.length;
    const [rows, lows, highs] = critical;
    rows.forEach((row, i) => {
      const span = this.byRow.get(row);
      if (span && span.start !== null)
        span.critical.push([span.start + lows[i], span.start + highs[i]]);
    });
  }
}

/** @param {Doc.Traces} data */
export function buildTraces(data) {
  return data.traces.map((head) => new Trace(data, head));
}
