// What a span carries: attributes, events, links and log records, and the search through them.

import { groupBy } from "../kit/lists.js";

/** @import { Span, Trace } from "./model.js" */

/**
 * @param {Trace} trace
 * @param {Doc.Attributes} attributes
 * @param {number} owner
 */
export function listAttributes({ data: { texts } }, { offsets, keys, values }, owner) {
  /** @type {[string, string][]} */
  const pairs = [];
  for (let i = offsets[owner]; i < offsets[owner + 1]; i++)
    pairs.push([texts[keys[i]], texts[values[i]]]);
  return pairs;
}

/**
 * The events or links of a span, by their numbers.
 * @param {Doc.Events | Doc.Links} items
 * @param {Span} span
 */
export function listOwned({ span: owners }, { row }) {
  let [low, high] = [0, owners.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (owners[middle] < row) low = middle + 1;
    else high = middle;
  }
  const owned = [];
  while (owners[low] === row) owned.push(low++);
  return owned;
}

/** The numbers of a trace's log records, by time. @param {Trace} trace */
export function listLogs({ data: { logs, texts }, head }) {
  const own = [...logs.trace_id.keys()].filter((i) => texts[logs.trace_id[i]] === head.id);
  return own.sort((a, b) => logs.time_us[a] - logs.time_us[b]);
}

/** The texts of a trace in lower case. @type {WeakMap<Trace, string[]>} */
const lowered = new WeakMap();

/**
 * The spans in which each word occurs. A word may be "key=value".
 * @param {Trace} trace
 * @param {string} query
 */
export function findSpans(trace, query) {
  const { texts, spans, scopes, resources, events, links, logs } = trace.data;
  const lower = lowered.get(trace) ?? texts.map((text) => text.toLowerCase());
  lowered.set(trace, lower);
  const logsOf = groupBy(listLogs(trace), (i) => logs.span_id[i]);
  let found = trace.spans;
  for (const word of query.toLowerCase().split(/\s+/).filter(Boolean)) {
    const has = lower.map((text) => text.includes(word));
    const [, key, value] = /^(.+?)=(.*)$/.exec(word) ?? [];
    /** @type {(attributes: Doc.Attributes, owner: number) => boolean} */
    const hasAttribute = ({ offsets, keys, values }, owner) => {
      for (let i = offsets[owner]; i < offsets[owner + 1]; i++) {
        if (has[keys[i]] || has[values[i]]) return true;
        if (key && lower[keys[i]].endsWith(key) && lower[values[i]].startsWith(value)) return true;
      }
      return false;
    };
    found = found.filter((span) => {
      const { row } = span;
      return (
        [spans.name, spans.label, spans.id, spans.status_message].some(
          (column) => has[column[row]],
        ) ||
        (span.failed && word === "error") ||
        hasAttribute(spans.attributes, row) ||
        hasAttribute(resources, scopes.resource[spans.scope[row]]) ||
        listOwned(events, span).some(
          (i) => has[events.name[i]] || hasAttribute(events.attributes, i),
        ) ||
        listOwned(links, span).some((i) => hasAttribute(links.attributes, i)) ||
        logsOf.get(spans.id[row])?.some((i) => has[logs.body[i]])
      );
    });
  }
  return found;
}
