// The log records of a self-contained report, by the rules of /api/view/logs.

import { describeLog, listPairs } from "./items.js";
import { findLevel, parseQuery } from "./language.js";
import { compileTerm } from "./terms.js";

/** @import { Values } from "../kit/address.js" */
/** @typedef {{ data: Doc.Traces | Doc.OtherLogs, row: number, id: string }} Log */

const LIMIT_DEFAULT = 100;
const LIMIT_MAX = 1000;

/**
 * Newest first.
 * @param {(Doc.Traces | Doc.OtherLogs)[]} parts
 * @returns {Log[]}
 */
export function sortLogs(parts) {
  const logs = parts.flatMap((data, part) =>
    data.logs.body.map((_, row) => ({ data, row, id: `${part}-${row}` })),
  );
  return logs.reverse().sort((a, b) => b.data.logs.time_us[b.row] - a.data.logs.time_us[a.row]);
}

/**
 * A cursor is the place of the next match.
 * @param {Log[]} logs
 * @param {Values} values
 * @param {string[]} notes
 * @returns {Doc.LogPage}
 */
export function findLogs(logs, values, notes) {
  const [matches, limit] = [compileFilter(values), Number(values.limit || LIMIT_DEFAULT)];
  if (!(limit >= 1 && limit <= LIMIT_MAX))
    throw new Error("the parameter limit must be from 1 to 1,000");
  const [entries, latest] = [/** @type {Doc.LogEntry[]} */ ([]), values.cursor ? null : "1"];
  for (let at = values.after ? logs.length : Number(values.cursor || 0); at < logs.length; at++) {
    if (!matches(logs[at])) continue;
    if (entries.length >= limit)
      return { entries, cursor: `${at}`, latest, progress: at / logs.length, notes };
    entries.push(describeEntry(logs[at]));
  }
  return { entries, cursor: null, latest, progress: 1, notes };
}

/**
 * @param {Values} values
 * @returns {(log: Log) => boolean}
 */
function compileFilter({ q, service, level, trace, start, end }) {
  const tests = parseQuery(`${q ?? ""}`, "logs").map(compileTerm);
  const least = findLevel(`${level ?? ""}`);
  if (level && !least) throw new Error(`“${level}” is not a level such as info or warn`);
  if (trace && !/^[0-9a-f]{1,32}$/i.test(`${trace}`))
    throw new Error("a trace id has up to 32 hex digits");
  const traceId = `${trace}`.toLowerCase().padStart(32, "0");
  const [since, until] = [Number(start || 0), Number(end || Infinity)];
  if (since > until) throw new Error("The time range ends before it starts.");
  return ({ data, row }) => {
    const { logs, texts } = data;
    if (logs.time_us[row] < since || logs.time_us[row] >= until) return false;
    if (service && texts[logs.service[row]] !== service) return false;
    if (trace && texts[logs.trace_id[row]] !== traceId) return false;
    if (least && findLevel(logs.level[row] ?? "") < least) return false;
    const item = tests.length ? describeLog(data, row) : null;
    return !item || tests.every((holds) => holds(item));
  };
}

/**
 * @param {Log} log
 * @returns {Doc.LogEntry}
 */
function describeEntry({ data, row, id }) {
  const { logs, texts } = data;
  const readId = (/** @type {number[]} */ ids) =>
    /[^0]/.test(texts[ids[row]]) ? texts[ids[row]] : null;
  return {
    id,
    time_us: logs.time_us[row],
    service: texts[logs.service[row]],
    level: logs.level[row],
    severity: texts[logs.severity_text[row]],
    text: texts[logs.body[row]],
    trace_id: readId(logs.trace_id),
    span_id: readId(logs.span_id),
    scope: texts[logs.scopes.name[logs.scope[row]]],
    attributes: listPairs(data, logs.attributes, row).map(([key, value]) => [key, value]),
  };
}
