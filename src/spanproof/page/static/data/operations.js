// Which spans of a report have an operation as their name or label, as in search/labels.py.
// The report's traces are labelled on their own, so a label may lack ids that the whole input shows.

import { listAttributes } from "../trace/contents.js";

/** @import { Span, Trace } from "../trace/model.js" */

const LETTER = '[^/ :?&=,"()]';
const PLACEHOLDER = new RegExp(
  String.raw`((?<=/)[{<:*[][^/ ]*|(?<!${LETTER})(?:\{id\}|\?(?!,? \?))(?!${LETTER}))`,
);
const ID =
  /(?<![\p{L}\d])([\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}|[\da-f]{16,}|\d{4,})(?![\p{L}\d])/giu;
const METHOD = /^((HTTP )?(GET|HEAD|POST|PUT|DELETE|CONNECT|OPTIONS|TRACE|PATCH|QUERY)|HTTP)$/i;
const DETAILS = [
  "db.query.text",
  "db.statement",
  "http.route",
  "url.path",
  "http.target",
  "http.path",
  "url.full",
  "http.url",
];
const ROUTES = ["http.route", "url.template"];
const PEERS = ["server.address", "net.peer.name", "service.peer.name", "peer.service"];

/**
 * @param {string} operation
 * @param {boolean} isByLabel whether names do not count
 * @returns {(trace: Trace, span: Span) => boolean}
 */
export function compileOperation(operation, isByLabel) {
  // In a route that a service declares, a word without a digit is no id.
  const [fits, fitsRoute] = ["", "(?=[^/ ]*[0-9])"].map((one) => compilePattern(operation, one));
  return (trace, span) => {
    if (!isByLabel && [span.name, addTarget(trace, span)].includes(operation)) return true;
    const label = span.label.replaceAll("\n", "\\n");
    const routes = [span, ...span.children].map((one) => readFirst(trace, one, ROUTES));
    const labels = [
      label,
      label.replace(ID, "{id}"),
      `${label} @ ${readFirst(trace, span, PEERS)}`,
    ];
    const isNamedRoute = label === span.name && !operation.includes("{id}");
    const isDeclared = isNamedRoute || routes.some((route) => route && label.includes(route));
    return label === operation || labels.some(isDeclared ? fitsRoute : fits);
  };
}

/**
 * A span's name; a bare verb gets its path or statement, as recorded.
 * @param {Trace} trace
 * @param {Span} span
 */
function addTarget(trace, span) {
  const { name } = span;
  let detail = readFirst(trace, span, DETAILS);
  if (detail && METHOD.test(name))
    detail = detail.replace(/^[^:/?]*:\/\/[^/?#]*|[?#].*/gs, "") || "/";
  else if (!detail || !/^\p{L}+$/u.test(name)) return name;
  const words = detail.trim().split(/\s+/);
  return (words[0].toUpperCase() === name.toUpperCase() ? words : [name, ...words]).join(" ");
}

/**
 * "…" stands for any text, and a placeholder for one word that meets the condition.
 * @param {string} operation
 * @param {string} condition
 * @returns {(label: string) => boolean}
 */
function compilePattern(operation, condition) {
  const pieces = operation.split("…").map((piece, n, all) => {
    const sources = piece.split(PLACEHOLDER).map((part, i, parts) => {
      const literal = part.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
      if (i % 2 === 0) return literal;
      if (part === "?") return String.raw`(?:\?|(?<!${LETTER})${LETTER}+(?:,? \?)?)`;
      const letter = parts[i - 1].endsWith("/") ? "[^/ ]" : LETTER;
      return `(?<!${letter})(?=${literal}|${condition})${letter}+`;
    });
    return new RegExp(`${n ? "" : "^"}${sources.join("")}${n + 1 < all.length ? "" : "$"}`, "g");
  });
  return (label) =>
    pieces.every((piece, n) => {
      piece.lastIndex = n ? pieces[n - 1].lastIndex : 0;
      return piece.test(label);
    });
}

/**
 * The value of the first of these attributes that a span has, or "".
 * @param {Trace} trace
 * @param {Span} span
 * @param {string[]} keys
 */
function readFirst(trace, { row }, keys) {
  const values = new Map(listAttributes(trace, trace.data.spans.attributes, row));
  return keys.map((key) => values.get(key)).find(Boolean) ?? "";
}
