// The columns for how often something is called, how often it fails and how long it takes.

import { h } from "./dom.js";
import { formatCount, formatDuration, formatRate, formatShare } from "./format.js";

/** @import { Column } from "./table.js" */

/**
 * @template {number | null} T
 * @param {string} name
 * @param {(traffic: Doc.Traffic) => T} read
 * @param {(value: T) => Node | string} format
 * @returns {Column<{ traffic: Doc.Traffic }>}
 */
function measure(name, read, format) {
  return {
    name,
    width: 4.6,
    key: (row) => read(row.traffic),
    draw: (row) => format(read(row.traffic)),
  };
}

/** @param {number} share */
export function drawFailed(share) {
  return h("span", share ? "toned error" : "soft", formatShare(share));
}

/**
 * @param {string} noun
 * @returns {Column<{ traffic: Doc.Traffic }>[]}
 */
export function listTrafficColumns(noun) {
  return [
    measure(noun, (traffic) => traffic.calls, formatCount),
    { ...measure("Rate", (traffic) => traffic.rate, formatRate), isOptional: true },
    measure("Failed", (traffic) => traffic.errors / (traffic.calls || 1), drawFailed),
    { ...measure("p50", (traffic) => traffic.p50_ns, formatDuration), isOptional: true },
    measure("p99", (traffic) => traffic.p99_ns, formatDuration),
  ];
}
