// The attributes of a span, and the tags that stand for its fields, as in serve/api/matching.py.

import { listAllAttributes, listOwned } from "../trace/contents.js";

/** @import { Span, Trace } from "../trace/model.js" */
/** @typedef {Map<string, string[][]>} HiddenTags by trace id and span id */
/**
 * @typedef {object} ScopeSpans
 * @property {{ attributes?: { key: string, value?: object }[] }} [scope]
 * @property {{ traceId: string, spanId: string, traceState?: string, status?: { code?: number } }[]} [spans]
 */

/**
 * The tags that the page does not show, which only a report's OTLP has.
 * @param {{ resourceSpans?: { scopeSpans?: ScopeSpans[] }[] }[]} requests
 * @returns {HiddenTags}
 */
export function listHiddenTags(requests) {
  const tags = new Map();
  const resources = requests.flatMap((request) => request.resourceSpans ?? []);
  for (const { scope, spans = [] } of resources.flatMap((resource) => resource.scopeSpans ?? [])) {
    const shared = scope?.attributes?.map(({ key, value = {} }) => [
      key,
      `${Object.values(value)}`,
    ]);
    for (const { traceId, spanId, traceState = "", status } of spans) {
      const code = ["unset", "ok", "error"][status?.code ?? 0] ?? "";
      tags.set(traceId + spanId, [
        ["otel.status_code", code],
        ["w3c.tracestate", traceState],
        ...(shared ?? []),
      ]);
    }
  }
  return tags;
}

/**
 * @param {Trace} trace
 * @param {Span} span
 * @param {string[]} tags each "key=value", or a key that must be present
 * @param {HiddenTags} hidden
 */
export function hasTags(trace, span, tags, hidden) {
  const { texts, spans, scopes, events } = trace.data;
  const attributes = listAllAttributes(trace, span);
  const fields = [
    ["span.kind", span.kind || "internal"],
    ["otel.status_description", texts[spans.status_message[span.row]]],
    ["otel.scope.name", texts[scopes.name[spans.scope[span.row]]]],
    ["otel.scope.version", texts[scopes.version[spans.scope[span.row]]]],
    ...listOwned(events, span).map((i) => ["event", texts[events.name[i]]]),
    ...(span.failed ? [["error", "true"]] : []),
    ...(hidden.get(trace.head.id + span.id) ?? []),
  ];
  return tags.every((tag) => {
    if (tag === "error=false") return !span.failed;
    const [wanted, value] = tag.split(/=(.*)/s);
    const [own, derived] = [attributes, fields].map((pairs) =>
      pairs.filter(([key]) => key === wanted).map(([, text]) => text),
    );
    const isStatus = wanted === "otel.status_code";
    if (value === undefined)
      return own.length || derived.some((text) => text !== (isStatus ? "unset" : ""));
    return (
      own.some((text) => isEqual(text, value)) ||
      derived.includes(isStatus ? value.toLowerCase() : value)
    );
  });
}

/**
 * A report has values as text. What is written like a double is compared as a number, and a list
 * or map also without its spaces.
 * @param {string} shown
 * @param {string} typed
 */
function isEqual(shown, typed) {
  if (shown === typed || shown.replaceAll("\n", "\\n") === typed) return true;
  if (/^[[{]/.test(shown)) return shown.replace(/("(?:[^"\\]|\\.)*"?)| /g, "$1") === typed;
  const isDouble = /^-?\d+(\.0|\.\d*[1-9]|(\.\d+)?e[+-]\d+)$/.test(shown);
  return isDouble && typed !== "" && Number(shown) === Number(typed);
}
