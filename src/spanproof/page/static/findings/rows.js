// Findings as the rows of a table: what and where, then the figures in columns.

import { Server } from "../data/server.js";
import { addressOf } from "../kit/address.js";
import { h } from "../kit/dom.js";
import {
  formatAgo,
  formatCount,
  formatDuration,
  formatMoment,
  formatPeriod,
  formatShare,
  roundDurations,
} from "../kit/format.js";
import { drawIcon } from "../kit/icons.js";
import { drawName } from "../kit/parts.js";
import { drawSource } from "../kit/source.js";
import { judge, rankCards } from "./standing.js";
import { countClean, drawDecisions, drawState } from "./state.js";
import { chooseAxis, drawTrend } from "./trend.js";

/** @import { Interval } from "../kit/charts.js" */
/** @import { Children } from "../kit/dom.js" */
/** @import { Context } from "../main.js" */

const N_BARS = 24;
const PARTS = ["", "Last seen over 15 minutes before those above", "No longer open"];

/**
 * The share of the requests that have it, rounded as in the text report, and of how many.
 * @param {Doc.Card} card
 */
export function describeRate({ n_affected: n, n_requests: all, rate }) {
  if (all < 1) return ["–", ""];
  const share = n / all;
  const rounded = share > 0.99 ? share : Number(share.toPrecision(2));
  const percent = rate.match(/\S+ %/)?.[0] ?? formatShare(rounded);
  const least = rate.startsWith("at least") ? "≥ " : "";
  return [least + percent, `${formatCount(n)} of ${formatCount(all)}`];
}

/**
 * All trends of a page have the same time axis.
 * @param {Context} context
 * @param {string} name
 * @param {Doc.Card[]} cards
 */
export function drawRows(context, name, cards) {
  const { source } = context;
  const isLive = source instanceof Server;
  const ranked = rankCards(cards, isLive && !source.fileId);
  const axis = chooseAxis(context.feed.latest?.cards ?? cards);
  const heads = [
    ["what", "Finding", ""],
    ["cases", "Cases", "How often it occurred; one request can have several"],
    ["rate", "Rate", "Of the requests that entered the system at the same service"],
    ["cost", "Cost", "The time lost, over all cases"],
    ["when", "Trend", axis ? formatPeriod(...axis) : ""],
    ...(isLive
      ? [
          ["state", "State", ""],
          ["decisions", "Actions", ""],
        ]
      : []),
  ].map(([column, text, title]) =>
    h("div", { role: "columnheader", class: column, title: title || null }, text),
  );
  return h(
    "div",
    { class: "findings", role: "table", "aria-label": name },
    h("div", { class: "head", role: "row" }, heads),
    ranked.map(({ card, part }, i) => [
      i > 0 &&
        part !== ranked[i - 1].part &&
        h(
          "div",
          { class: "part", role: "row", id: `${name}-${part}` },
          h("div", { role: "cell" }, PARTS[part]),
        ),
      drawRow(context, card, axis),
    ]),
  );
}

/**
 * @param {Context} context
 * @param {Doc.Card} card
 * @param {Interval | null} axis
 */
function drawRow(context, card, axis) {
  const { tone, icon, name } = judge(card);
  const { id, last_seen_us: last } = card;
  /** @type {(column: string, main: Children, below?: Children) => HTMLElement} */
  const drawCell = (column, main, below) =>
    h("div", { role: "cell", class: column }, main, below && h("div", "soft small", below));
  const link = { class: "quiet title", href: addressOf("finding", { id }), "data-row": true };
  const what = [
    h("span", { class: "mark", role: "img", "aria-label": name, title: name }, drawIcon(icon)),
    h("div", "line", h("a", link, card.title), card.service && drawName(card.service)),
    h(
      "div",
      "line small",
      card.location &&
        drawSource(card.location, /(__init__|index)\.\w+:/.test(card.location) ? 2 : 1),
      h(
        "span",
        "gist",
        roundDurations(card.gist),
        " ",
        card.statement && h("code", "", card.statement),
      ),
    ),
  ];
  const [share, of] = describeRate(card);
  const cells = [
    drawCell("what", what),
    drawCell("cases", formatCount(card.n_cases)),
    drawCell("rate", share, of),
    drawCell("cost", formatDuration(card.cost_ns || null)),
    drawCell(
      "when",
      axis && card.n_cases > 1 && drawTrend(card, axis, N_BARS),
      last ? h("span", { title: `Last seen ${formatMoment(last)}` }, formatAgo(last)) : null,
    ),
  ];
  if (context.source instanceof Server) {
    const state = h("span", { title: card.state_reason }, drawState(card));
    cells.push(
      drawCell("state", state, countClean(card)),
      drawCell("decisions", drawDecisions(context, card)),
    );
  }
  return h("div", { class: `finding-row ${tone}`, role: "row", id: `finding-${id}` }, cells);
}
