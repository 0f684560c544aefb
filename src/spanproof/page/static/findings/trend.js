// The cases of findings over time.

import { svg } from "../kit/dom.js";
import { plural } from "../kit/format.js";
import { clamp, findExtent } from "../kit/lists.js";
import { readPeriod } from "../kit/period.js";

/** @import { Interval } from "../kit/charts.js" */

const REACH_US = 7 * 864e8; // a finding that is dated earlier would squeeze all others into one bar

/**
 * The chosen period, with its open ends where the timelines end.
 * @param {Doc.Card[]} cards
 * @returns {Interval | null}
 */
export function chooseAxis(cards) {
  const ends = cards.flatMap(({ timeline: own }) =>
    own ? [own.start_us, own.start_us + own.counts.length * own.step_us] : [],
  );
  if (!ends.length) return null;
  const { start, end } = readPeriod();
  const last = end ?? findExtent(ends)[1];
  const first = start ?? findExtent(ends.filter((us) => us > last - REACH_US))[0];
  return first < last ? [first, last] : null;
}

/**
 * Its cases in n equal steps of an axis.
 * @param {Doc.Card} card
 * @param {Interval} axis
 * @param {number} n
 */
export function countCases(
  { timeline, first_seen_us: first, last_seen_us: last },
  [start, end],
  n,
) {
  const sums = Array(n).fill(0);
  timeline?.counts.forEach((count, i) => {
    const us = clamp(
      timeline.start_us + (i + 0.5) * timeline.step_us,
      first ?? 0,
      last ?? Infinity,
    );
    if (us >= start && us <= end)
      sums[Math.min(Math.floor((n * (us - start)) / (end - start)), n - 1)] += count;
  });
  return /** @type {number[]} */ (sums);
}

/**
 * @param {Doc.Card} card
 * @param {Interval} axis
 * @param {number} n bars
 */
export function drawTrend(card, axis, n) {
  if (!card.timeline) return null;
  const counts = countCases(card, axis, n);
  const most = findExtent(counts)[1];
  const bars = counts.map((count, i) =>
    count ? `M${i + 0.5} 1v${-Math.max(count / most, 0.15)}` : "",
  );
  const properties = {
    class: "trend",
    role: "img",
    "aria-label": `Over time, up to ${plural(most, "case")} in a bar`,
    viewBox: `0 0 ${n} 1`,
    preserveAspectRatio: "none",
  };
  return svg("svg", properties, svg("path", { d: bars.join("") }));
}
