// The search of a self-contained report, by the rules of /api/view/search.

import { parseDuration } from "../kit/format.js";
import { findExtent } from "../kit/lists.js";
import { compileOperation } from "./operations.js";
import { hasTags } from "./tags.js";

/** @import { Span, Trace } from "../trace/model.js" */

/**
 * @param {Trace[]} traces
 * @param {URLSearchParams} query
 * @param {import("./tags.js").HiddenTags} hidden
 * @returns {Doc.Hit[]}
 */
export function findHits(traces, query, hidden) {
  const [findMatches, finding] = [compileQuery(query, hidden), query.get("finding")];
  return traces.flatMap((trace) => {
    const findings = trace.head.marks.map((mark) => mark.finding);
    if (finding && !findings.includes(finding)) return [];
    return keepLongest(findMatches(trace)).map((span) => ({
      trace_id: trace.head.id,
      span_id: span.id,
      service: span.service,
      name: span.label,
      start_us: span.startUs,
      duration_ns: trace.head.is_logical ? null : span.duration,
      failed: span.failed,
      findings,
      summary: summarise(trace),
    }));
  });
}

/**
 * @param {URLSearchParams} query
 * @param {import("./tags.js").HiddenTags} hidden
 * @returns {(trace: Trace) => Span[]}
 */
function compileQuery(query, hidden) {
  const { service, operation, match, status, ...bounds } = Object.fromEntries(query);
  const [start, end] = [Number(bounds.start ?? 0), Number(bounds.end ?? Infinity)];
  const least = bounds.min_duration ? parseDuration(bounds.min_duration) : 0;
  const most = bounds.max_duration ? parseDuration(bounds.max_duration) : Infinity;
  if (least > most) throw new Error("The minimum duration is greater than the maximum.");
  if (start > end) throw new Error("The time range ends before it starts.");
  if (status && !["error", "ok"].includes(status)) throw new Error("A status is error or ok.");
  const tags = query.getAll("attribute");
  const limitsDuration = least > 0 || most < Infinity;
  const showsRoots =
    !(service || operation || tags.length) && (status !== "error" || limitsDuration);
  const services = service === "unknown_service" ? [service, "(no service)"] : [service];
  const hasOperation = compileOperation(operation ?? "", match === "label");
  return (trace) => {
    let spans = trace.spans.filter(({ startUs: us }) => (us ?? 0) >= start && (us ?? 0) < end);
    if (showsRoots) {
      const isRoot = (/** @type {Span} */ { row }) => trace.data.spans.parent[row] === -1;
      spans = trace.roots.some(isRoot) ? spans.filter(isRoot) : keepLongest(spans);
    }
    const hasError = showsRoots && trace.spans.some((span) => span.failed);
    return spans.filter(
      (span) =>
        (!service || services.includes(span.service)) &&
        (!status || (status === "ok" ? !span.failed : span.failed || hasError)) &&
        (span.duration === null || trace.head.is_logical
          ? !limitsDuration && status !== "ok"
          : span.duration >= least && span.duration <= most) &&
        (!operation || hasOperation(trace, span)) &&
        (!tags.length || hasTags(trace, span, tags, hidden)),
    );
  };
}

/** @param {Span[]} spans */
function keepLongest(spans) {
  return [...spans].sort((a, b) => (b.duration ?? -1) - (a.duration ?? -1)).slice(0, 1);
}

/**
 * @param {Trace} trace
 * @returns {Doc.TraceSummary}
 */
function summarise({ spans, head, data }) {
  const [first, last] = findExtent(
    spans.flatMap(({ row, duration }) => {
      const start = data.recorded.start_ns[row];
      return start === null ? [] : [start, start + (duration ?? 0)];
    }),
  );
  return {
    n_spans: spans.length,
    n_services: new Set(spans.map((span) => span.service)).size,
    n_errors: spans.filter((span) => span.failed).length,
    duration_ns: head.is_logical ? null : last - first,
    is_partial: head.is_cut,
    n_logs: null,
  };
}
