// The list of traces that a search has found.

import { Server } from "../data/server.js";
import { addressOf, addressOfHit } from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import {
  formatClock,
  formatCount,
  formatDuration,
  formatIso,
  formatMoment,
  plural,
} from "../kit/format.js";
import { findExtent } from "../kit/lists.js";
import { drawChip, drawName } from "../kit/parts.js";
import { createTable } from "../kit/table.js";

/** @import { Children } from "../kit/dom.js" */
/** @import { Column } from "../kit/table.js" */
/** @import { Context } from "../main.js" */

const SUMMARIES_MAX = 50; // in one request
const LONGER = 1.05; // from here on, a trace's length is shown under its span's

/**
 * The table of hits, in which two can be chosen for a comparison.
 * @param {Context} context
 * @param {Doc.Card[]} cards
 * @param {typeof import("../kit/address.js").updateAddress} remember
 */
export function createList(context, cards, remember) {
  let chosen = context.parameters.get("compare")?.split(",") ?? [];
  let showsDates = false;
  const drawLazily = createLazyCells(context);
  const byId = new Map(cards.map((card) => [card.id, card]));
  const comparison = h("span");
  const drawComparison = () => {
    const [a, b] = chosen;
    const link = h(
      "a",
      { class: "button primary", href: addressOf("compare", { a, b }) },
      "Compare the two",
    );
    fill(comparison, b ? link : a && drawChip("note", "Tick a second trace to compare"));
  };
  const drawChoice = (/** @type {Doc.Hit} */ { trace_id: id }) => {
    const change = () => {
      chosen = chosen.includes(id)
        ? chosen.filter((one) => one !== id)
        : [...chosen.slice(0, 1), id];
      for (const box of table.element.querySelectorAll("input"))
        box.checked = chosen.includes(box.value);
      remember({ compare: chosen.join() });
      drawComparison();
    };
    return h("input", {
      type: "checkbox",
      value: id,
      checked: chosen.includes(id),
      "aria-label": `Compare trace ${id}`,
      change,
    });
  };
  /** @type {(name: string, field: "n_spans" | "n_services") => Column<Doc.Hit>} */
  const createCountColumn = (name, field) => ({
    name,
    width: 3.4,
    isOptional: true,
    draw: (hit) =>
      drawLazily(hit, ({ summary }) =>
        summary ? markPartial(summary, formatCount(summary[field])) : "–",
      ),
  });
  /** @type {Column<Doc.Hit>[]} */
  const columns = [
    {
      name: "span",
      key: (hit) => `${hit.service} ${hit.name}`,
      draw: (hit) => [
        drawChoice(hit),
        h("a", { class: "quiet", href: addressOfHit(hit) }, drawName(hit.service, hit.name)),
        drawLazily(hit, drawErrors),
      ],
    },
    {
      name: "findings",
      isOptional: true,
      key: (hit) => -hit.findings.length,
      draw: (hit) =>
        hit.findings
          .slice(0, 3)
          .map((id) =>
            drawChip(byId.get(id)?.severity ?? "plain", byId.get(id)?.code ?? "finding"),
          ),
    },
    createCountColumn("spans", "n_spans"),
    createCountColumn("services", "n_services"),
    {
      name: "duration",
      width: 6.4,
      key: (hit) => hit.duration_ns,
      draw: (hit) => drawLazily(hit, drawDurations),
    },
    {
      name: "start",
      width: 6.4,
      key: (hit) => hit.start_us,
      draw: ({ start_us: us }) =>
        us
          ? h(
              "div",
              { title: formatMoment(us) },
              showsDates && h("div", "soft", formatDate(us)),
              formatClock(us),
            )
          : "–",
    },
    {
      name: "trace",
      width: 5,
      isOptional: true,
      draw: drawId,
    },
  ];
  const table = createTable("traces", columns, [], { order: "-start", rowHeight: 34 });
  drawComparison();
  const show = (/** @type {Doc.Hit[]} */ hits) => {
    const [first, last] = findExtent(hits.map((hit) => hit.start_us || null));
    showsDates = first < last && formatDate(first) !== formatDate(last);
    table.show(hits);
  };
  return { element: table.element, show, comparison };
}

/** @param {number} us */
function formatDate(us) {
  return formatIso(us).slice(0, 10);
}

/** Its text is the whole id, so that a copy can be looked up. @param {Doc.Hit} hit */
function drawId({ trace_id: id }) {
  const style = {
    display: "block",
    width: "var(--width)",
    overflow: "hidden",
    "text-overflow": "ellipsis",
    "user-select": "all",
  };
  return h("code", { class: "soft", title: id, style }, id.replace(/^(0{8})+(?=.{8})/, ""));
}

/** @param {Doc.Hit} hit */
function drawErrors({ failed, summary }) {
  if (!summary?.n_errors) return failed && drawChip("error", "error");
  return drawChip("error", markPartial(summary, plural(summary.n_errors, "error")));
}

/** @param {Doc.Hit} hit */
function drawDurations({ duration_ns: own, summary }) {
  const whole = summary?.duration_ns ?? 0;
  return [
    h("div", "", formatDuration(own)),
    summary &&
      whole > LONGER * (own ?? 0) &&
      h(
        "div",
        { class: "soft", title: "The whole trace" },
        `of ${markPartial(summary, formatDuration(whole))}`,
      ),
  ];
}

/**
 * @param {Doc.TraceSummary} summary
 * @param {string} figure
 */
function markPartial({ is_partial }, figure) {
  return is_partial ? `≥ ${figure}` : figure;
}

/**
 * Draws cells, and again when the server has summarised their traces. It asks for the rows that
 * exist, one request at a time.
 * @param {Context} context
 * @returns {(hit: Doc.Hit, draw: (hit: Doc.Hit) => Children) => HTMLElement}
 */
function createLazyCells({ source, signal }) {
  /** @type {{ hit: Doc.Hit, cell: HTMLElement, draw: (hit: Doc.Hit) => Children }[]} */
  let waiting = [];

  /** @param {Server} server */
  async function load(server) {
    while (waiting.some(({ cell }) => cell.isConnected)) {
      waiting = waiting.filter(({ cell }) => cell.isConnected);
      const hits = [...new Set(waiting.map(({ hit }) => hit))].slice(0, SUMMARIES_MAX);
      const query = new URLSearchParams(hits.map((hit) => ["trace", hit.trace_id]));
      // After a failure the cells keep their dash, until they are drawn anew.
      const summaries = await server.read(`view/summaries?${query}`, signal).catch(() => []);
      for (const [i, hit] of hits.entries()) hit.summary = summaries[i] ?? null;
      for (const { hit, cell, draw } of waiting) fill(cell, draw(hit));
      waiting = waiting.filter(({ hit }) => !hits.includes(hit));
    }
    waiting = [];
  }

  return (hit, draw) => {
    const cell = h("div", "", draw(hit));
    if (!hit.summary && source instanceof Server) {
      if (!waiting.length) setTimeout(() => load(source));
      waiting.push({ hit, cell, draw });
    }
    return cell;
  };
}
