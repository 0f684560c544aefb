// How much a finding matters: its group and colour, and its place in the list.

import { findExtent } from "../kit/lists.js";

/** @typedef {keyof typeof GROUPS} Group */

const RECENT_US = 15 * 6e7;
const OF_TELEMETRY = /^(skew|structure|propagation|metric|log)\./;
/** Worst first: a deadlock or a lost write is often why requests fail. Red is for these two.
 * `one` and `many` follow a count in the heading. */
export const GROUPS = /** @type {const} */ ({
  wrong: {
    tone: "error",
    icon: "findings",
    name: "error",
    one: "is a proven error",
    many: "are proven errors",
  },
  failing: {
    tone: "error",
    icon: "failing",
    name: "requests fail",
    one: "makes requests fail",
    many: "make requests fail",
  },
  raced: {
    tone: "warning",
    icon: "findings",
    name: "proven race",
    one: "is a race to judge",
    many: "are races to judge",
  },
  risky: {
    tone: "warning",
    icon: "findings",
    name: "waste or risk",
    one: "wastes or risks work",
    many: "waste or risk work",
  },
  slow: { tone: "warning", icon: "slow", name: "time lost", one: "costs time", many: "cost time" },
  invalid: {
    tone: "warning",
    icon: "remark",
    name: "invalid telemetry",
    one: "is an error in the telemetry",
    many: "are errors in the telemetry",
  },
  telemetry: {
    tone: "plain",
    icon: "remark",
    name: "telemetry",
    one: "concerns the telemetry",
    many: "concern the telemetry",
  },
  minor: { tone: "plain", icon: "remark", name: "minor", one: "is minor", many: "are minor" },
});

/**
 * @param {Doc.Card} card
 * @returns {Group}
 */
export function findGroup({ code, flag, harm, is_slowdown, is_brief, test }) {
  if (test && harm !== "minor") return is_brief ? "raced" : "wrong";
  const isOfTelemetry = OF_TELEMETRY.test(code);
  if (flag === "incident") return is_slowdown ? "slow" : "failing";
  if (harm === "error") return isOfTelemetry ? "invalid" : "wrong";
  if (harm === "failure") return "failing";
  if (harm === "time_lost") return "slow";
  if (harm === "broken_trace" || isOfTelemetry) return "telemetry";
  if (harm === "damage") return "risky";
  return code.startsWith("convention.") ? "telemetry" : "minor";
}

/** @param {Doc.Card} card */
export function isActive({ state }) {
  return state === "open" || state === "regressed";
}

/** Whether it is about the system, and still to be fixed. @param {Doc.Card} card */
export function isToFix(card) {
  return isActive(card) && GROUPS[findGroup(card)].tone !== "plain";
}

/**
 * How it looks in its present state.
 * @param {Doc.Card} card
 * @returns {{ tone: Doc.Tone, icon: import("../kit/icons.js").Icon, name: string }}
 */
export function judge(card) {
  const group = GROUPS[findGroup(card)];
  if (isActive(card)) return group;
  return card.state === "muted"
    ? { ...group, tone: "plain", icon: "muted" }
    : { ...group, tone: "passed", icon: "fixed" };
}

/**
 * What is still to be fixed comes first; of that, what was seen lately; and then the worst.
 * @param {Doc.Card[]} cards
 * @param {boolean} isLive a recording is about its whole period
 * @returns {{ card: Doc.Card, part: number }[]} the part is 0 for now, 1 for earlier, 2 for the rest
 */
export function rankCards(cards, isLive) {
  const now = 1000 * Date.now();
  const times = cards.filter(isToFix).map((card) => Math.min(card.last_seen_us ?? 0, now));
  const since = isLive ? findExtent(times)[1] - RECENT_US : 0;
  const groups = Object.keys(GROUPS);
  const rank = (/** @type {Doc.Card} */ card) =>
    card.flag === "incident" ? -1 : groups.indexOf(findGroup(card));
  return cards
    .map((card) => ({
      card,
      part: isActive(card) ? Number((card.last_seen_us ?? since) < since) : 2,
    }))
    .sort((a, b) => a.part - b.part || rank(a.card) - rank(b.card));
}
