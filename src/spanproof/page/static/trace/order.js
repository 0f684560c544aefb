// Follows the document's happens-before edges from one span.

import { findExtent } from "../kit/lists.js";

/** @import { Span } from "./model.js" */

/**
 * For any span: whether it ended before the chosen one started, or started after that ended.
 * @param {Doc.HappensBefore} order
 * @param {Span} chosen
 * @returns {(span: Span) => "before" | "after" | ""}
 */
export function relateTo({ start, end, cause, effect }, chosen) {
  const nPoints = findExtent(end)[1] + 1;
  const past = reach(nPoints, effect, cause, start[chosen.row]);
  const future = reach(nPoints, cause, effect, end[chosen.row]);
  return ({ row }) => {
    // Where the data contradicts itself, a span is on both sides and so on neither.
    if (past[end[row]] === future[start[row]]) return "";
    return past[end[row]] ? "before" : "after";
  };
}

/**
 * @param {number} nPoints
 * @param {number[]} from
 * @param {number[]} to
 * @param {number} origin
 */
function reach(nPoints, from, to, origin) {
  const firstEdge = new Int32Array(nPoints).fill(-1);
  const nextEdge = new Int32Array(from.length);
  from.forEach((point, edge) => {
    nextEdge[edge] = firstEdge[point];
    firstEdge[point] = edge;
  });
  const reached = new Uint8Array(nPoints);
  const queue = [origin];
  for (const point of queue) {
    for (let edge = firstEdge[point]; edge >= 0; edge = nextEdge[edge]) {
      if (!reached[to[edge]]) queue.push(to[edge]);
      reached[to[edge]] = 1;
    }
  }
  return reached;
}
