// Which spans of a report are shown under a name, as in serve/query/names.py and patterns.py.

import { listAttributes } from "../trace/contents.js";

/** @import { Span, Trace } from "../trace/model.js" */

const LETTER = '[^/ :?&=,"()]';
const PLACEHOLDER = new RegExp(
  String.raw`((?<=/)[{<:*[][^/ ]*|(?<!${LETTER})(?:\{id\}|\?(?!,? \?))(?!${LETTER}))`,
);
const TYPED_PLACEHOLDER = new RegExp(String.raw`(?![^/ ]*\*)(?<![=<>] )${PLACEHOLDER.source}`);
const ADDED = /\{id\}|REDACTED|\\\w*|(?<!\S)@(?!\S)|…/; // by a view
const MASKED = new RegExp(`${PLACEHOLDER.source}|${ADDED.source}`, "g");
const ANY_CALLEE = "{callee}";
const METHOD = /^((HTTP )?(GET|HEAD|POST|PUT|DELETE|CONNECT|OPTIONS|TRACE|PATCH|QUERY)|HTTP)$/i;
const DETAILS = [
  "db.query.text",
  "db.statement",
  "sql.query",
  "cassandra.query",
  "http.route",
  "url.path",
  "http.target",
  "http.path",
  "url.full",
  "http.url",
];

/**
 * @param {string} value
 * @param {"operation" | "label" | "name" | "word"} use as the parameter, also by label, or in `q`
 * @returns {(trace: Trace, span: Span) => boolean}
 */
export function compileName(value, use) {
  const operation = value === "(no name)" ? "" : value;
  const isTyped = use === "name" || use === "word";
  const fold = (/** @type {string} */ text) => (isTyped ? text.toLowerCase() : text);
  const callee = /^(?:.*?: )?\S+ ([^/]+?) \//.exec(operation)?.[1] ?? ANY_CALLEE;
  // In a route that a service declares, a word without a digit is no id.
  const [fits, fitsRoute] = ["", "(?=[^/ ]*[0-9])"].map((condition) =>
    compilePattern(operation, condition, isTyped, use === "word"),
  );
  /** @type {Map<Doc.CallNames, boolean>} */
  const results = new Map();
  /** @type {(call: Doc.CallNames, name: string, texts: string[]) => boolean} */
  const fitsCall = (call, name, texts) =>
    (use !== "label" && isShownAs(operation, name)) ||
    [...call.labels, ...(use === "label" ? [] : call.short_forms)].some((number) => {
      const label = texts[number].replace(ANY_CALLEE, () => callee);
      const isNamedRoute = label === name && !operation.includes("{id}");
      const isDeclared = isNamedRoute || (call.route && label.includes(texts[call.route]));
      return label === operation || (isDeclared ? fitsRoute : fits)(label);
    });
  return (trace, span) => {
    const { names, spans, texts } = trace.data;
    if (!names) return false;
    const [call, request] = [names.calls[names.call[span.row]], names.request[span.row]];
    if (!results.has(call)) results.set(call, fitsCall(call, texts[spans.name[span.row]], texts));
    return (
      results.get(call) ||
      (use !== "label" && request > 0 && fold(texts[request]) === fold(operation)) ||
      (use === "operation" && isShownAs(operation, addTarget(trace, span)))
    );
  };
}

/**
 * Whether a list shows the text so: in one line, and perhaps cut.
 * @param {string} shown
 * @param {string} text
 */
function isShownAs(shown, text) {
  const line = text.replaceAll("\n", "\\n");
  return (
    [text, line].includes(shown) || (shown.endsWith("…") && line.startsWith(shown.slice(0, -1)))
  );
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
 * @param {boolean} isTyped
 * @param {boolean} mayBePart
 * @returns {(label: string) => boolean}
 */
function compilePattern(operation, condition, isTyped, mayBePart) {
  const placeholder = isTyped ? TYPED_PLACEHOLDER : PLACEHOLDER;
  const isPart = mayBePart && (placeholder.test(operation) || ADDED.test(operation));
  // As a part, a lone placeholder or ellipsis would fit every name.
  if (isPart && !/[\p{L}\p{N}_]/u.test(operation.replace(MASKED, " ")))
    return (label) => label.includes(operation);
  const pieces = operation.split(/(?<=[?)]), …|…/).map((piece, n, all) => {
    const sources = piece.split(placeholder).map((part, i, parts) => {
      const literal = part.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
      if (i % 2 === 0) return literal;
      if (part === "?") return String.raw`(?:\?|(?<!${LETTER})${LETTER}+(?:,? \?)?)`;
      const letter = parts[i - 1].endsWith("/") ? "[^/ ]" : LETTER;
      return `(?<!${letter})(?=${literal}|${condition})${letter}+`;
    });
    const [start, end] = [isPart || n ? "" : "^", isPart || n + 1 < all.length ? "" : "$"];
    return new RegExp(start + sources.join("") + end, isTyped ? "gi" : "g");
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
