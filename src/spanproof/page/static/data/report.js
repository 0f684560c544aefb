// The documents inside a self-contained report. It answers the same questions as the server.

import { formatCount, plural } from "../kit/format.js";
import { groupBy } from "../kit/lists.js";
import { buildTraces } from "../trace/model.js";
import { describeLog, describeSpan } from "./items.js";
import { findLogs, sortLogs } from "./logs.js";
import { findHits } from "./search.js";
import { completeSearch } from "./suggestions.js";

/** @import { Values } from "../kit/address.js" */

const SAMPLE_MAX = 5000; // spans or log records, for suggestions

export class Report {
  /** @type {Promise<Doc.Details> | undefined} */
  details = undefined;
  /** By signal. @type {Record<string, import("./items.js").Item[]>} */
  samples = {};

  /** @param {Doc.Embedded} documents */
  constructor(documents) {
    const { excerpt, other_logs: others } = documents;
    this.documents = documents;
    this.traces = excerpt ? buildTraces(excerpt.traces) : [];
    this.logs = sortLogs([excerpt?.traces, others].filter((part) => !!part));
    this.files = documents.files || "FILE";
  }

  /** Those that it has data for. */
  listViews() {
    const {
      findings,
      why,
      excerpt: requests,
      endpoints,
      metrics,
      services,
      coverage: status,
    } = this.documents;
    const logs = this.logs.length;
    const parts = { findings, why, requests, endpoints, logs, metrics, services, status };
    return Object.entries(parts).flatMap(([view, part]) => (part ? [view] : []));
  }

  readFindings = async () => expect(this.documents.findings);
  readServices = async () => expect(this.documents.services);
  readWhy = async () => expect(this.documents.why);
  readEndpoints = async () => expect(this.documents.endpoints);

  /** Those of its spans, log records and metrics. */
  listServices = async () => {
    const names = new Set([
      ...this.traces.flatMap((trace) => trace.spans.map((span) => span.service)),
      ...this.logs.map(({ data, row }) => data.texts[data.logs.service[row]]),
      ...(this.documents.metrics?.metrics.flatMap((metric) => metric.services) ?? []),
    ]);
    return [...names].sort();
  };

  /** @param {Values} values */
  async readEndpoint({ service, operation }) {
    const isWanted = (/** @type {Doc.EndpointRow} */ row) =>
      row.service === service && row.operation === operation;
    const row = expect(this.documents.endpoints).endpoints.find(isWanted);
    if (!row) throw new Error("This report has no request of this service and operation.");
    const { endpoints } = await this.readDetails();
    const notes = [this.explainLimit("endpoints")];
    const bare = {
      endpoint: row,
      steps: [],
      sampled_requests: 0,
      time: [],
      calls: [],
      findings: [],
      notes,
    };
    return /** @type {Doc.Endpoint} */ (endpoints.find((one) => isWanted(one.endpoint)) ?? bare);
  }

  /** @type {(values: Values) => Promise<Doc.MetricList>} */
  readMetrics = async ({ service }) => {
    const { metrics, notes } = expect(this.documents.metrics);
    return {
      metrics: metrics.filter((one) => !service || one.services.includes(`${service}`)),
      notes,
    };
  };

  /** @type {(values: Values) => Promise<Doc.MetricChart>} */
  readMetric = async ({ name, service }) => {
    const isListed = expect(this.documents.metrics).metrics.some((one) => one.name === name);
    const { charts } = await this.readDetails();
    const notes = isListed ? [this.explainLimit("metrics")] : [];
    const bare = {
      name: `${name}`,
      start_us: null,
      end_us: null,
      n_steps: 0,
      lines: [],
      keys: [],
      notes,
    };
    const own = charts.filter((one) => one.chart.name === name);
    const chart = (own.find((one) => one.service === service) ?? own[0])?.chart ?? bare;
    const isWanted = (/** @type {Doc.MetricLine} */ { labels }) =>
      !service || service === (new Map(labels).get("service.name") || "unknown_service");
    return { ...chart, lines: chart.lines.filter(isWanted) };
  };

  /** @type {(values: Values) => Promise<Doc.LogPage>} */
  readLogs = async (values) => {
    const notes = this.documents.other_logs?.notes ?? [
      "This report holds only the log records of its traces.",
    ];
    return findLogs(this.logs, values, notes);
  };

  /** @type {(q: string, signal: "traces" | "logs") => Promise<Doc.Suggestions>} */
  suggest = async (q, signal) => {
    this.samples[signal] ??= this.takeSample(signal);
    const [sample, noun] = [this.samples[signal], signal === "logs" ? "log record" : "span"];
    const notes = sample.length < SAMPLE_MAX ? [] : [`from the newest ${plural(SAMPLE_MAX, noun)}`];
    return completeSearch(sample, q, signal, notes);
  };

  /** @param {"traces" | "logs"} signal */
  takeSample(signal) {
    if (signal === "logs")
      return this.logs.slice(0, SAMPLE_MAX).map(({ data, row }) => describeLog(data, row));
    const spans = this.traces.flatMap((trace) => trace.spans.map((span) => ({ trace, span })));
    spans.sort((a, b) => (b.span.startUs ?? 0) - (a.span.startUs ?? 0));
    return spans.slice(0, SAMPLE_MAX).map(({ trace, span }) => describeSpan(trace, span));
  }

  readDetails() {
    this.details ??= unpack(this.documents.details).then(JSON.parse);
    return this.details;
  }

  /** @param {string} noun */
  explainLimit(noun) {
    return `This report has no room for the details of all ${noun}. To see this one, drop the input on the page of spanproof serve.`;
  }

  /** By its id, or by digits with which only its id begins, leading zeros aside. @param {string} id */
  async readTrace(id) {
    const lower = id.toLowerCase();
    const spellings = [id || "(no id)", lower.padStart(32, "0")];
    const exact = this.traces.find((trace) => spellings.includes(trace.head.id));
    const begun = this.traces.filter(({ head }) =>
      [head.id, head.id.replace(/^0+/, "")].some((one) => one.startsWith(lower)),
    );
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
    const notes = [];
    const [n, all] = [this.traces.length, this.documents.n_traces];
    if (n < all) {
      notes.push(
        `This report holds ${formatCount(n)} of ${formatCount(all)} traces, and favours those ` +
          "with findings or errors. To search all, drop the input on the page of spanproof serve.",
      );
    }
    const logs = groupBy(this.logs, ({ data, row }) => data.texts[data.logs.trace_id[row]]);
    const hits = findHits(this.traces, query, logs);
    return { hits, n_matches: hits.length, cursor: null, progress: 1, notes };
  }

  /** @param {string} id */
  async readOtlp(id) {
    const packed = this.documents.excerpt?.otlp;
    if (!packed) {
      const command = `spanproof convert ${this.files} traces.jsonl`;
      throw new Error(`The traces were too large to embed as OTLP. Run: ${command}`);
    }
    const lines = (await unpack(packed)).trim().split("\n");
    const requests = keepTrace(
      lines.map((line) => JSON.parse(line)),
      id,
    );
    if (!requests.length) throw new Error("OTLP cannot hold a trace without a valid id.");
    return new Blob(requests.map((request) => `${JSON.stringify(request)}\n`));
  }
}

/** @param {string} packed gzip in base64 */
function unpack(packed) {
  const bytes = Uint8Array.from(atob(packed), (character) => character.charCodeAt(0));
  return new Response(
    new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip")),
  ).text();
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
