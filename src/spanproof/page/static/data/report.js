// The documents inside a self-contained report. It answers the same questions as the server.

import { formatCount } from "../kit/format.js";
import { buildTraces } from "../trace/model.js";
import { findHits } from "./search.js";
import { listHiddenTags } from "./tags.js";

/** @import { Span } from "../trace/model.js" */

export class Report {
  /** @type {import("./tags.js").HiddenTags | undefined} */
  hiddenTags = undefined;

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
    this.listNames((span) => (span.service === service ? span.label : ""));

  /** @param {(span: Span) => string} nameOf */
  listNames(nameOf) {
    return [...new Set(this.traces.flatMap((trace) => trace.spans.map(nameOf)))]
      .filter(Boolean)
      .sort();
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
    if (query.has("attribute")) {
      if (this.documents.excerpt?.otlp) this.hiddenTags ??= listHiddenTags(await this.unpack());
      else notes.push("Not searched here: otel.status_code, w3c.tracestate and scope attributes.");
    }
    const hits = findHits(this.traces, query, this.hiddenTags ?? new Map());
    return { hits, n_matches: hits.length, cursor: null, progress: 1, notes };
  }

  /** Its traces as requests of OTLP/JSON. */
  async unpack() {
    const packed = this.documents.excerpt?.otlp;
    if (!packed) {
      const command = `spanproof convert ${this.files} traces.jsonl`;
      throw new Error(`The traces were too large to embed as OTLP. Run: ${command}`);
    }
    const bytes = Uint8Array.from(atob(packed), (character) => character.charCodeAt(0));
    const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
    const lines = (await new Response(stream).text()).trim().split("\n");
    return lines.map((line) => JSON.parse(line));
  }

  /** @param {string} id */
  async readOtlp(id) {
    const requests = keepTrace(await this.unpack(), id);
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
