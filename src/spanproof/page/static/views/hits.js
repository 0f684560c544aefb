// The table of requests.

import { Server } from "../data/server.js";
import { judge } from "../findings/standing.js";
import { addressOf, addressOfHit } from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import {
  formatClock,
  formatCount,
  formatDuration,
  formatLocal,
  formatMoment,
  plural,
} from "../kit/format.js";
import { findExtent } from "../kit/lists.js";
import { drawChip, drawName, drawShare } from "../kit/parts.js";
import { createTable } from "../kit/table.js";

/** @import { Children } from "../kit/dom.js" */
/** @import { Column } from "../kit/table.js" */
/** @import { Context } from "../main.js" */

const SUMMARIES_MAX = 50; // in one request
const LONGER = 1.05; // from here on, a trace's length is shown under its span's
const GROWING_US = 9e7; // for so long after its start, a trace may get more spans

/**
 * Two of its rows can be chosen for a comparison.
 * @param {Context} context
 * @param {typeof import("../kit/address.js").updateAddress} remember
 */
export function createList(context, remember) {
  let chosen = context.parameters.get("compare")?.split(",") ?? [];
  let [showsDates, longest] = [false, 1];
  const { drawLazily, renew } = createLazyCells(context);
  const comparison = h("span");
  const drawComparison = () => {
    const [a, b] = chosen;
    const link = h(
      "a",
      { class: "button primary", href: addressOf("compare", { a, b }) },
      "Compare the two",
    );
    fill(comparison, b ? link : a && drawChip("note", "Tick a second request to compare"));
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
    const name = `Compare trace ${id}`;
    return h("input", {
      type: "checkbox",
      value: id,
      checked: chosen.includes(id),
      "aria-label": name,
      title: "Compare",
      change,
    });
  };
  const drawTime = (/** @type {Doc.Hit} */ { start_us: us }) => {
    if (!us) return "–";
    const date = showsDates && h("div", "", formatLocal(us).slice(0, 10));
    return h("div", { class: "soft", title: formatMoment(us) }, date, formatClock(us));
  };
  const isDev = Boolean(context.feed.latest?.project);
  /** @type {Column<Doc.Hit>[]} */
  const ofApplication = [
    { name: "Status", width: 3.4, draw: (hit) => drawLazily(hit, drawStatus) },
    {
      name: "Queries",
      width: 3.8,
      draw: (hit) =>
        drawLazily(hit, ({ summary }) =>
          typeof summary?.n_queries === "number" ? formatCount(summary.n_queries) : "–",
        ),
    },
  ];
  /** @type {Column<Doc.Hit>[]} */
  const columns = [
    {
      name: "Request",
      key: (hit) => `${hit.service} ${hit.name}`,
      draw: (hit) => [
        drawChoice(hit),
        h(
          "a",
          { class: "quiet covering", href: addressOfHit(hit), "data-row": true },
          isDev ? drawLazily(hit, drawUrl) : drawName(hit.service, hit.name),
        ),
        drawLazily(hit, (own) => drawContext(own, isDev)),
        ...drawFindings(context, hit),
      ],
    },
    ...ofApplication,
    {
      name: "Spans",
      width: 3.4,
      isOptional: true,
      draw: (hit) =>
        drawLazily(hit, ({ summary }) =>
          summary ? markPartial(summary, formatCount(summary.n_spans)) : "–",
        ),
    },
    {
      name: "Duration",
      width: 7,
      key: (hit) => hit.duration_ns,
      draw: (hit) =>
        drawShare(
          (hit.duration_ns ?? 0) / longest,
          hit.failed ? "error" : "note",
          drawLazily(hit, drawDurations),
        ),
    },
    { name: "Start", width: 5.8, isOptional: isDev, key: (hit) => hit.start_us, draw: drawTime },
    { name: "Trace", width: 5, isOptional: true, draw: drawId },
  ];
  const omitted = isDev ? ["Spans", "Trace"] : ofApplication.map(({ name }) => name);
  const shown = columns.filter(({ name }) => !omitted.includes(name));
  const table = createTable("requests", shown, [], {
    order: "-start",
    idOf: (hit) => hit.trace_id,
  });
  drawComparison();
  const show = (/** @type {Doc.Hit[]} */ hits) => {
    const days = findExtent(hits.map((hit) => hit.start_us || null)).map((us) =>
      formatLocal(us).slice(0, 10),
    );
    showsDates = days[0] !== days[1];
    longest = findExtent(hits.map((hit) => hit.duration_ns))[1] || 1;
    table.show(hits);
  };
  return { element: table.element, show, comparison, renew };
}

/**
 * One link for each kind of finding about the system.
 * @param {Context} context
 * @param {Doc.Hit} hit
 */
function drawFindings({ feed }, hit) {
  const cards = hit.findings
    .flatMap((id) => feed.findCard(id) ?? [])
    .filter((card) => card.harm !== "minor");
  const kinds = cards.filter((card, i) => cards.findIndex(({ code }) => code === card.code) === i);
  return kinds.slice(0, 3).map((card) => {
    const href = addressOf("finding", { id: card.id });
    const tone = judge(card).tone === "passed" ? "plain" : judge(card).tone;
    return h("a", { class: `chip ${tone}`, href, title: card.title }, card.flag);
  });
}

/** Its text is the whole id, so that a copy can be looked up. @param {Doc.Hit} hit */
function drawId({ trace_id: id }) {
  return h("code", { class: "soft id", title: id }, id.replace(/^(0{8})+(?=.{8})/, ""));
}

/** The real URL in place of the route. @param {Doc.Hit} hit */
function drawUrl({ service, name, summary, span_id }) {
  const url = summary?.root_id === span_id && summary.url;
  return drawName(service, url ? `${name.split(" ")[0]} ${url}` : name);
}

/** @param {Doc.Hit} hit */
function drawStatus({ summary }) {
  const status = summary?.http_status ?? 0;
  if (status < 400) return String(status || "–");
  return drawChip(status < 500 ? "warning" : "error", String(status));
}

/**
 * The request of a span that a search has found, and its errors.
 * @param {Doc.Hit} hit
 * @param {boolean} hasStatus whether its row shows that
 */
function drawContext({ failed, summary, span_id }, hasStatus) {
  const isInner = summary?.request && summary.root_id !== span_id;
  const errors = summary?.n_errors
    ? markPartial(summary, plural(summary.n_errors, "error"))
    : failed && "error";
  return [
    isInner && h("span", "soft within", `in ${summary.request}`),
    errors && !(hasStatus && (summary?.http_status ?? 0) >= 500) && drawChip("error", errors),
  ];
}

/** @param {Doc.Hit} hit */
function drawDurations({ duration_ns: own, summary }) {
  const whole = summary?.duration_ns ?? 0;
  const text =
    summary && whole > LONGER * (own ?? 0) && `of ${markPartial(summary, formatDuration(whole))}`;
  return [
    h("div", "", formatDuration(own)),
    text && h("div", { class: "soft small", title: "The whole trace" }, text),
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
 * exist, one request at a time. After `renew`, it asks again for those that may have grown.
 * @param {Context} context
 */
function createLazyCells({ source, signal }) {
  /** @type {{ hit: Doc.Hit, cell: HTMLElement, draw: (hit: Doc.Hit) => Children }[]} */
  let waiting = [];
  /** @type {WeakSet<Doc.Hit>} */
  let current = new WeakSet();

  /** @param {Server} server */
  async function load(server) {
    while (waiting.some(({ cell }) => cell.isConnected)) {
      waiting = waiting.filter(({ cell }) => cell.isConnected);
      const hits = [...new Set(waiting.map(({ hit }) => hit))].slice(0, SUMMARIES_MAX);
      const query = new URLSearchParams(hits.map((hit) => ["trace", hit.trace_id]));
      // After a failure the cells keep their dash, until they are drawn anew.
      const summaries = await server.read(`view/summaries?${query}`, signal).catch(() => []);
      for (const [i, hit] of hits.entries()) {
        hit.summary = summaries[i] ?? hit.summary;
        current.add(hit);
      }
      for (const { hit, cell, draw } of waiting) fill(cell, draw(hit));
      waiting = waiting.filter(({ hit }) => !hits.includes(hit));
    }
    waiting = [];
  }

  /** @type {(hit: Doc.Hit, draw: (hit: Doc.Hit) => Children) => HTMLElement} */
  const drawLazily = (hit, draw) => {
    const cell = h("div", "lazy", draw(hit));
    const mayHaveGrown = !current.has(hit) && 1000 * Date.now() - (hit.start_us ?? 0) < GROWING_US;
    if ((!hit.summary || mayHaveGrown) && source instanceof Server) {
      if (!waiting.length) setTimeout(() => load(source));
      waiting.push({ hit, cell, draw });
    }
    return cell;
  };
  const renew = () => {
    current = new WeakSet();
  };
  return { drawLazily, renew };
}
