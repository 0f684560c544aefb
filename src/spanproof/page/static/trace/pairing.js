// Which spans of two traces correspond. Below paired parents, an operation's nth goes with its nth.

import { groupBy } from "../kit/lists.js";

/** @import { Span, Trace } from "./model.js" */

/**
 * @typedef {object} Pair
 * @property {Span} span the first of its spans
 * @property {Span[][]} sides for each trace none, one, or a repeated span without children
 * @property {number} depth
 * @property {number} number in reading order
 */

const REPEATS_MIN = 3;

/**
 * @param {Trace} a
 * @param {Trace} b
 */
export function pairSpans(a, b) {
  /** @type {Pair[][]} */
  const [pairs, waiting] = [[], []];
  /** @type {(siblings: Span[][], depth: number) => void} */
  const schedule = (siblings, depth) => {
    for (const sides of pairSiblings(siblings).reverse())
      waiting.push({ span: sides[0][0] ?? sides[1][0], sides, depth, number: 0 });
  };
  schedule([a.roots, b.roots], 0);
  for (let pair = waiting.pop(); pair; pair = waiting.pop()) {
    pair.number = pairs.push(pair);
    schedule(
      pair.sides.map((spans) => spans[0]?.children ?? []),
      pair.depth + 1,
    );
  }
  return pairs;
}

/** @param {Span[][]} siblings those of each trace */
function pairSiblings([firsts, seconds]) {
  /** @type {Map<Span, Span>} */
  const partners = new Map();
  const spare = new Set(seconds);
  // A label may differ by an id that one trace alone does not reveal as one.
  for (const field of /** @type {const} */ (["label", "name"])) {
    const keyOf = (/** @type {Span} */ span) => `${span.service}\n${span[field]}`;
    const byKey = groupBy([...spare].reverse(), keyOf);
    for (const span of firsts) {
      const partner = !partners.has(span) && byKey.get(keyOf(span))?.pop();
      if (partner && spare.delete(partner)) partners.set(span, partner);
    }
  }
  const couples = [
    ...firsts.map((span) => [span, partners.get(span)]),
    ...[...spare].map((span) => [undefined, span]),
  ];
  const identify = (/** @type {(Span | undefined)[]} */ couple) => {
    const span = couple[0] ?? couple[1];
    const isAlone = couple.some(
      (one) => one?.children.length || one?.failed || one?.duration === null,
    );
    return isAlone ? couple : `${span?.service}\n${span?.label}`;
  };
  const groups = groupBy(couples, identify);
  return couples.flatMap((couple) => {
    const equal = groups.get(identify(couple)) ?? [];
    const members = equal.length < REPEATS_MIN ? [couple] : equal;
    return members[0] === couple
      ? [[0, 1].map((side) => members.flatMap((one) => one[side] ?? []))]
      : [];
  });
}
