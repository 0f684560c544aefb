// How much a finding matters: its group, the colour of its severity, and its place in the list.

import { findExtent } from "../kit/lists.js";

/** @typedef {keyof typeof GROUPS} Group */

const RECENT_US = 15 * 6e7;
const OF_TELEMETRY = /^(skew|structure|propagation|metric|log)\./;
/** Worst first: a deadlock or a lost write is often why requests fail.
 * `one` and `many` follow a count in the heading. */
export const GROUPS = /** @type {const} */ ({
  wrong: { icon: "findings", name: "error", one: "is a proven error", many: "are proven errors" },
  failing: {
    icon: "failing",
    name: "requests fail",
    one: "makes requests fail",
    many: "make requests fail",
  },
  raced: {
    icon: "findings",
    name: "proven race",
    one: "is a race to judge",
    many: "are races to judge",
  },
  risky: {
    icon: "findings",
    name: "waste or risk",
    one: "wastes or risks work",
    many: "waste or risk work",
  },
  invalid: {
    icon: "remark",
    name: "invalid telemetry",
    one: "is an error in the telemetry",
    many: "are errors in the telemetry",
  },
  slow: { icon: "slow", name: "time lost", one: "costs time", many: "cost time" },
  hidden: { icon: "failing", name: "hidden error", one: "hides an error", many: "hide errors" },
  telemetry: {
    icon: "remark",
    name: "telemetry",
    one: "concerns the telemetry",
    many: "concern the telemetry",
  },
  minor: { icon: "remark", name: "minor", one: "is minor", many: "are minor" },
});

/**
 * @param {Doc.Card} card
 * @returns {Group}
 */
export function findGroup({ code, flag, severity, harm, is_slowdown, is_brief, test }) {
  if (severity === "note") return "minor";
  if (test) return is_brief ? "raced" : "wrong";
  const isOfTelemetry = OF_TELEMETRY.test(code);
  if (flag === "incident") return is_slowdown ? "slow" : "failing";
  if (harm === "error") return isOfTelemetry ? "invalid" : "wrong";
  if (harm === "failure") return "failing";
  if (harm === "time_lost") return "slow";
  if (harm === "damage") return "risky";
  if (harm === "broken_trace" || isOfTelemetry || code.startsWith("convention."))
    return "telemetry";
  return code.startsWith("status.") ? "hidden" : "risky";
}

/** @param {Doc.Card} card */
export function isActive({ state }) {
  return state === "open" || state === "regressed";
}

/** Whether it is an error or a warning that is still to be fixed. @param {Doc.Card} card */
export function isToFix(card) {
  return isActive(card) && card.severity !== "note";
}

/**
 * How it looks in its present state.
 * @param {Doc.Card} card
 * @returns {{ tone: Doc.Tone, icon: import("../kit/icons.js").Icon, name: string }}
 */
export function judge(card) {
  const group = GROUPS[findGroup(card)];
  const tone = card.severity === "note" ? "plain" : card.severity;
  if (isActive(card)) return { ...group, tone };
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
