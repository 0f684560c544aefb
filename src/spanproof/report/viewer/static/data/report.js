// The documents inside a self-contained report. It answers the same questions as the server.

import { formatCount, parseDuration } from "../kit/format.js";
import { listAllAttributes } from "../trace/contents.js";
import { buildTraces } from "../trace/model.js";

/** @import { Span, Trace } from "../trace/model.js" */

const SPAN_CONDITIONS = ["service", "operation", "status", "attribute"];

export class Report {
  /** @param {Doc.Embedded} documents */
  constructor(documents) {
    this.documents = documents;
    this.traces = documents.excerpt ? buildTraces(documents.excerpt.traces) : [];
    this.files = documents.files || "FILE";
  }

  readFindings = async () => expect(this.documents.findings);
  readServices = async () => expect(this.documents.services);
  readWhy = async () => expect(this.documents.why);
  listServices = async () => this.listNames((span) => span.service);

  /** @param {string} service */
  listOperations = async (service) =>
    this.listNames((span) => (span.service === service ? span.name : ""));

  /** @param {(span: Span) => string} nameOf */
  listNames(nameOf) {
    return [...new Set(this.traces.flatMap((trace) => trace.spans.map(nameOf)))]
      .filter(Boolean)
      .sort();
  }

  /** By its id, or by digits with which only its id begins. @param {string} id */
  async readTrace(id) {
    const lower = id.toLowerCase();
    const spellings = [id || "(no id)", lower.padStart(32, "0")];
    const exact = this.traces.find((trace) => spellings.includes(trace.head.id));
    const begun = this.traces.filter((trace) => trace.head.id.startsWith(lower));
    if (exact || begun.length === 1) return exact ?? begun[0];
    if (begun.length) throw new Error(`Several traces begin with “${id}”. Give more digits.`);
    const word = /^\w+$/.test(id) ? id : "ID";
    const command = `spanproof check ${this.files} --trace ${word} -o trace.html`;
    throw new Error(
      `This report does not hold the trace ${id}. If the input has it, run: ${command}`,
    );
  }

  /**
   * @param {URLSearchParams} query as for /api/view/search
   * @returns {Promise<Doc.Hits>}
   */
  async search(query) {
    const matches = compileQuery(query);
    const [finding, isOfSpans] = [query.get("finding"), SPAN_CONDITIONS.some((n) => query.has(n))];
    const hits = this.traces.flatMap((trace) => {
      const findings = trace.head.marks.map((mark) => mark.finding);
      const spans = (isOfSpans ? trace.spans : trace.roots).filter((span) => matches(trace, span));
      if (!spans.length || (finding && !findings.includes(finding))) return [];
      const span = spans.reduce((a, b) => ((b.duration ?? -1) > (a.duration ?? -1) ? b : a));
      const { service, name, failed } = span;
      const times = {
        start_us: span.startUs,
        duration_ns: trace.head.is_logical ? null : span.duration,
      };
      return {
        trace_id: trace.head.id,
        span_id: span.id,
        service,
        name,
        failed,
        findings,
        ...times,
      };
    });
    const [n, all] = [this.traces.length, this.documents.n_traces];
    const note =
      `This report holds ${formatCount(n)} of ${formatCount(all)} traces, and favours those ` +
      "with findings or errors. To search all, drop the input on the page of spanproof serve.";
    return {
      hits,
      n_matches: hits.length,
      cursor: null,
      progress: 1,
      notes: n < all ? [note] : [],
    };
  }

  /** @param {string} id */
  async readOtlp(id) {
    const packed = this.documents.excerpt?.otlp;
    if (!packed) {
      const command = `spanproof convert ${this.files} traces.jsonl`;
      throw new Error(`The traces were too large to embed as OTLP. Run: ${command}`);
    }
    const bytes = Uint8Array.from(atob(packed), (character) => character.charCodeAt(0));
    const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
    const lines = (await new Response(stream).text()).trim().split("\n");
    const requests = keepTrace(
      lines.map((line) => JSON.parse(line)),
      id,
    );
    if (!requests.length) throw new Error("OTLP cannot hold a trace without a valid id.");
    return new Blob(requests.map((request) => `${JSON.stringify(request)}\n`));
  }
}

/**
 * @template T
 * @param {T | null} part
 */
function expect(part) {
  if (part === null) throw new Error("This report does not have that view.");
  return part;
}

/**
 * @param {URLSearchParams} query
 * @returns {(trace: Trace, span: Span) => boolean}
 */
function compileQuery(query) {
  const { service, operation, status, start, end, ...rest } = Object.fromEntries(query);
  const least = rest.min_duration ? parseDuration(rest.min_duration) : 0;
  const most = rest.max_duration ? parseDuration(rest.max_duration) : Infinity;
  const attributes = query.getAll("attribute");
  return (trace, span) =>
    (!service || span.service === service) &&
    (!operation || span.name === operation) &&
    (!status || span.failed === (status === "error")) &&
    (!start || (span.startUs ?? 0) >= Number(start)) &&
    (!end || (span.startUs ?? 0) < Number(end)) &&
    (span.duration ?? 0) >= least &&
    (span.duration ?? 0) <= most &&
    attributes.every((wanted) =>
      listAllAttributes(trace, span).some(
        ([key, value]) => wanted === key || wanted === `${key}=${value}`,
      ),
    );
}

/**
 * The messages of OTLP/JSON, at any level, with only the spans and log records of one trace.
 * @param {Record<string, unknown>[]} messages
 * @param {string} id
 * @returns {Record<string, unknown>[]}
 */
function keepTrace(messages, id) {
  const lists = ["resourceSpans", "scopeSpans", "spans", "resourceLogs", "scopeLogs", "logRecords"];
  return messages.flatMap((message) => {
    const key = lists.find((name) => name in message);
    if (!key) return message.traceId === id ? [message] : [];
    const kept = keepTrace(/** @type {Record<string, unknown>[]} */ (message[key]), id);
    return kept.length ? [{ ...message, [key]: kept }] : [];
  });
}
