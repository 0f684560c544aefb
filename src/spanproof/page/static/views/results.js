// The requests that a search has found, and the query that an address stands for.

import { toQuery } from "../kit/address.js";
import { readPeriod } from "../kit/period.js";

const HITS_MAX = 40_000;
const LOOP = /(?<!\S)n\+1(?!\S)/i; // no span has this word, but a request has the flag
export const CONDITIONS = [
  "q",
  "service",
  "operation",
  "match",
  "status",
  "min_duration",
  "max_duration",
  "finding",
];

/** The query for /api/view/search. @param {URLSearchParams} parameters */
export function readQuery(parameters) {
  const conditions = Object.fromEntries(CONDITIONS.map((name) => [name, parameters.get(name)]));
  // Shared addresses may have attributes apart, of which a bare key only has to be present.
  const pairs = parameters.get("attributes")?.match(/(?:"(?:[^"\\]|\\.)*"|\S)+/g) ?? [];
  const terms = pairs.map((pair) => (pair.includes("=") ? pair : `${pair}=*`));
  let q = [conditions.q, ...terms].filter(Boolean).join(" ");
  if (!conditions.finding && LOOP.test(q)) {
    conditions.finding = "pattern.n_plus_one";
    q = q.replace(LOOP, "").trim();
  }
  return toQuery({ ...conditions, q, ...readPeriod() });
}

/** What the steps of one search have found so far. */
export class Results {
  /** @type {Map<string, Doc.Hit>} */
  hits = new Map();
  /** @type {Set<string>} */
  notes = new Set();
  /** Null after the last step. @type {string | null} */
  cursor = "";
  after = ""; // the cursor of the live list
  nMatches = 0;
  progress = 0;
  share = 1; // of the ordinary hits that are kept

  /** @param {URLSearchParams} query */
  constructor(query) {
    this.query = query;
  }

  /** @param {Doc.Hits} step */
  add({ hits, n_matches, cursor, progress, notes }) {
    Object.assign(this, { cursor, progress, nMatches: this.nMatches + n_matches });
    for (const note of notes) this.notes.add(note);
    for (const hit of hits) {
      const known = this.hits.get(hit.trace_id);
      if (known) this.nMatches--;
      if (!known || (hit.duration_ns ?? 0) > (known.duration_ns ?? 0))
        this.hits.set(hit.trace_id, hit);
    }
    if (this.hits.size > HITS_MAX) this.share /= 2;
    if (this.share < 1) this.thin();
  }

  /** Requests that have just arrived. @param {Doc.NewRequests} news */
  addNew({ hits, n_left_out, notes }) {
    const { cursor, progress } = this;
    const fresh = hits.filter((hit) => !this.hits.has(hit.trace_id));
    this.add({ hits: fresh, n_matches: fresh.length + n_left_out, cursor, progress, notes });
  }

  /** Drops those that a moving period has left behind, and counts them. @param {number} start */
  expire(start) {
    const old = [...this.hits.values()].filter((hit) => (hit.start_us ?? start) < start);
    this.nMatches -= Math.round((old.length * this.nMatches) / (this.hits.size || 1));
    for (const hit of old) this.hits.delete(hit.trace_id);
    return old.length;
  }

  /** Takes the findings of listed requests from a later answer. @param {Doc.Hit[]} hits */
  renew(hits) {
    for (const { trace_id: id, findings } of hits) {
      const known = this.hits.get(id);
      if (known) known.findings = findings;
    }
  }

  /** Keeps the slowest, and of the rest a sample by trace id. */
  thin() {
    const ranked = [...this.hits.values()].sort(
      (a, b) => (b.duration_ns ?? 0) - (a.duration_ns ?? 0),
    );
    for (const { trace_id: id, failed } of ranked.slice(HITS_MAX / 40)) {
      const lot = (Math.imul(Number.parseInt(id.slice(-8), 16), 0x9e3779b1) >>> 0) / 2 ** 32;
      if (lot >= this.share * (failed ? 4 : 1)) this.hits.delete(id);
    }
  }
}
