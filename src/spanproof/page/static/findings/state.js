// The state of a finding on a server, and the buttons that change it.

import { Server } from "../data/server.js";
import { h } from "../kit/dom.js";
import { formatCount } from "../kit/format.js";
import { drawIcon } from "../kit/icons.js";
import { showMessage } from "../kit/messages.js";
import { drawChip, drawError } from "../kit/parts.js";
import { isActive } from "./standing.js";

/** @import { Context } from "../main.js" */

const NEW_US = 10 * 6e7;
/** @type {Record<Doc.Card["state"], [Doc.Tone, string]>} */
const STATES = {
  open: ["plain", "open"],
  regressed: ["warning", "regressed"],
  not_seen: ["passed", "not seen"],
  resolved: ["passed", "resolved"],
  muted: ["plain", "muted"],
};

/** What the last edit did. @type {Partial<Record<Doc.Card["change"], [Doc.Tone, string]>>} */
const CHANGES = {
  fixed: ["passed", "fixed"],
  better: ["note", "better"],
  same: ["plain", "unchanged"],
  worse: ["warning", "worse"],
  back: ["warning", "back"],
  unconfirmed: ["plain", "unconfirmed"],
};

/** @param {Doc.Card} card */
export function drawState({ state, change, first_seen_us: first }) {
  const edited = state !== "muted" && state !== "resolved" && CHANGES[change];
  if (edited) return drawChip(...edited);
  const isNew = state === "open" && Math.abs(1000 * Date.now() - (first ?? 0)) < NEW_US;
  return isNew ? drawChip("note", "new") : drawChip(...STATES[state]);
}

/** Whether clean requests decide, and not the next one after an edit. @param {Doc.Card} card */
export function isCounting({ change, state_reason }) {
  return !change && !state_reason.startsWith("Not fixed yet");
}

/** The requests without the fault since its last case, in a few words. @param {Doc.Card} card */
export function countClean(card) {
  const [n, needed] = [card.clean_requests, card.clean_requests_needed].map(formatCount);
  if (card.state === "muted") return "";
  if (card.change)
    return /[\d.,]+(?: \S?s)? → [\d.,]+(?: \S?s\b)?/.exec(card.state_reason)?.[0] ?? "";
  if (!card.clean_requests || !isCounting(card)) return "";
  if (isActive(card)) return h("span", "clean", `${n} of ${needed} clean`);
  return card.state === "not_seen" ? `in ${n} requests` : `${n} clean`;
}

/**
 * Resolve and Mute, or else the way back.
 * @param {Context} context
 * @param {Doc.Card} card
 */
export function drawDecisions({ source, feed }, { id, state, change, title }) {
  const isSettled = change === "ignored" || (change === "fixed" && state === "not_seen");
  if (!(source instanceof Server) || isSettled) return [];
  /** @type {(chosen: "open" | "resolved" | "muted", done: string) => Promise<void>} */
  const decide = async (chosen, done) => {
    const next = document.querySelector(`#finding-${CSS.escape(id)} ~ .finding-row`);
    try {
      await source.setState(id, chosen);
    } catch (error) {
      return showMessage(drawError(error), true);
    }
    const click = () => decide("open", "Reopened");
    const undo = chosen !== "open" && h("button", { click, "data-key": "u" }, "Undo");
    showMessage([h("span", "", `${done}: ${title} `), undo]);
    await feed.refresh();
    // The row has moved, and the keyboard goes on from it or from the next.
    const row = document.getElementById(`finding-${id}`)?.querySelector("a");
    (row?.checkVisibility() ? row : next?.querySelector("a"))?.focus();
  };
  /** @type {(name: string, icon: import("../kit/icons.js").Icon, key: string | null, about: string, click: () => unknown) => HTMLElement} */
  const drawButton = (name, icon, key, about, click) =>
    h(
      "button",
      { id: `${name}-${id}`, title: `${name}: ${about}`, "data-key": key, click },
      drawIcon(icon),
      h("span", "", name),
    );
  if (state === "resolved" || state === "muted") {
    const name = state === "muted" ? "Unmute" : "Reopen";
    return [drawButton(name, "undo", null, "list it again", () => decide("open", "Reopened"))];
  }
  return [
    drawButton("Resolve", "check", "r", "it is fixed; tell me if it comes back", () =>
      decide("resolved", "Resolved"),
    ),
    drawButton("Mute", "muted", "m", "I accept this one finding", () => decide("muted", "Muted")),
  ];
}
