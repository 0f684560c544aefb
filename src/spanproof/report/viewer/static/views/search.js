// Search for traces, step by step through the whole store, and ask why a stretch of them differs.

import { Server } from "../data/server.js";
import {
  addressOf,
  addressOfHit,
  parseInterval,
  readAddress,
  updateAddress,
} from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import {
  formatClock,
  formatCount,
  formatDuration,
  formatIso,
  formatMoment,
  formatPeriod,
  formatShare,
  plural,
} from "../kit/format.js";
import { findExtent } from "../kit/lists.js";
import { drawChip, drawCode, drawError, drawName, drawNotes } from "../kit/parts.js";
import { createTable } from "../kit/table.js";
import { drawQueryForm, readQuery } from "./query.js";
import { Scatter } from "./scatter.js";

/** @import { Interval } from "../kit/charts.js" */
/** @import { Context } from "../main.js" */

const HITS_MAX = 40_000;
const BASELINE_TRACES = 100;

/** What the steps of one search have found so far. */
class Results {
  /** @type {Map<string, Doc.Hit>} */
  hits = new Map();
  /** @type {Set<string>} */
  notes = new Set();
  /** Null after the last step. @type {string | null} */
  cursor = "";
  nMatches = 0;
  progress = 0;
  share = 1; // of the ordinary hits that are kept

  /** @param {URLSearchParams} query */
  constructor(query) {
    this.query = query;
  }

  /** @param {Doc.Hits} step */
  add({ hits, n_matches, cursor, progress, notes }) {
    Object.assign(this, { cursor, progress, nMatches: this.nMatches + n_matches });
    for (const note of notes) this.notes.add(note);
    for (const hit of hits) {
      const known = this.hits.get(hit.trace_id);
      if (known) this.nMatches--;
      if (!known || (hit.duration_ns ?? 0) > (known.duration_ns ?? 0))
        this.hits.set(hit.trace_id, hit);
    }
    if (this.hits.size > HITS_MAX) this.share /= 2;
    if (this.share < 1) this.thin();
  }

  /** Keeps the slowest, and of the rest a sample by trace id. */
  thin() {
    const ranked = [...this.hits.values()].sort(
      (a, b) => (b.duration_ns ?? 0) - (a.duration_ns ?? 0),
    );
    for (const { trace_id: id, failed } of ranked.slice(HITS_MAX / 40)) {
      const lot = (Math.imul(Number.parseInt(id.slice(-8), 16), 0x9e3779b1) >>> 0) / 2 ** 32;
      if (lot >= this.share * (failed ? 4 : 1)) this.hits.delete(id);
    }
  }
}

/** The last search, so that Back from a trace shows the same list. */
let last = { address: "", results: new Results(new URLSearchParams()), scrollTop: 0 };

/** @param {Context} context */
export async function showSearch(context) {
  const { source, parameters, root, signal, isReturn } = context;
  const cards = await source.readFindings(signal).then(
    (findings) => findings.cards,
    () => [],
  );
  signal.throwIfAborted();
  if (!isReturn || last.address !== location.hash) {
    last = { address: location.hash, results: new Results(readQuery(parameters)), scrollTop: 0 };
  }
  const { results } = last;
  /** @type {typeof updateAddress} */
  const remember = (values) => {
    updateAddress(values);
    last.address = location.hash;
  };
  let stretch = parseInterval(parameters.get("stretch"));
  let isPaused = false;
  const select = (/** @type {Interval | null} */ chosen) => {
    stretch = chosen;
    remember({ stretch: chosen?.join("_") });
    update();
  };
  const scatter = new Scatter(select);
  const [question, notes, failure] = [h("div", "actions"), h("div"), h("div")];
  const summary = h("span", { class: "grow", role: "status" });
  const progress = h("progress", { "aria-label": "Share of the store that was searched" });
  const pause = h("button", { click: () => (isPaused ? run() : stop()) });
  const chart = h("div", "card", scatter.element, question);
  const list = createList(cards, parameters.get("compare")?.split(",") ?? [], remember);
  const table = h("div", "card", list.element);
  const tools = h("div", "tools", h("h1", "", "Traces"), summary, progress, pause, list.comparison);
  fill(root, drawQueryForm(context, cards), tools, failure, notes, chart, table);

  function update() {
    const hits = [...results.hits.values()];
    const [start, end] = stretch ?? [0, Infinity];
    const inside = hits.filter((hit) => (hit.start_us ?? 0) >= start && (hit.start_us ?? 0) < end);
    const stretches = stretch ? [stretch, chooseBaseline(stretch, hits)] : [];
    progress.hidden = pause.hidden = results.cursor === null;
    progress.value = results.progress;
    chart.hidden = !hits.some((hit) => hit.start_us && hit.duration_ns !== null);
    table.hidden = !inside.length;
    fill(pause, isPaused ? "Continue" : "Stop");
    fill(summary, summarise(results, hits));
    fill(notes, drawNotes([...results.notes]));
    fill(
      question,
      drawQuestion(source, stretches, () => select(null)),
    );
    scatter.show(hits, stretches);
    list.show(inside);
  }

  let running = new AbortController();
  function stop() {
    isPaused = true;
    running.abort();
    update();
  }

  async function run() {
    isPaused = false;
    running = new AbortController();
    const own = AbortSignal.any([signal, running.signal]);
    fill(failure);
    update();
    try {
      while (results.cursor !== null) {
        if (results.cursor) results.query.set("cursor", results.cursor);
        results.add(await source.search(results.query, own));
        update();
      }
    } catch (error) {
      if (own.aborted) return;
      fill(failure, drawError(error));
      stop();
    }
  }

  run();
  list.element.scrollTop = last.scrollTop;
  list.element.addEventListener("click", () => {
    Object.assign(last, { address: location.hash, scrollTop: list.element.scrollTop });
  });
}

/**
 * @param {Results} results
 * @param {Doc.Hit[]} hits
 */
function summarise({ nMatches, cursor, progress }, hits) {
  const part = cursor === null ? "" : ` in the newest ${formatShare(progress)} of the store`;
  if (!nMatches) return cursor === "" ? "" : `No trace matches${part}.`;
  const isSample = hits.length < nMatches;
  const [first, end] = findExtent(hits.map((hit) => hit.start_us || null));
  const sample = isSample
    ? `; showing a sample of ${formatCount(hits.length)} that favours slow and failed ones`
    : "";
  return [
    `${isSample ? "About " : ""}${plural(nMatches, "trace")}${part}${sample} `,
    first > 0 && h("span", "soft small", formatPeriod(first, end)),
  ];
}

/**
 * The time before a stretch: as long as the stretch, or longer if that has too few traces.
 * @param {Interval} stretch
 * @param {Doc.Hit[]} hits
 * @returns {Interval}
 */
function chooseBaseline([start, end], hits) {
  const earlier = Float64Array.from(hits, (hit) => hit.start_us || start).filter(
    (us) => us < start,
  );
  const enough = earlier.sort().slice(-BASELINE_TRACES)[0] ?? start;
  return [Math.max(Math.min(2 * start - end, enough), 0), start];
}

/**
 * @param {Context["source"]} source
 * @param {Interval[]} stretches
 * @param {() => void} clear
 */
function drawQuestion(source, [during, before], clear) {
  if (!during)
    return h(
      "span",
      "soft",
      "Drag over a stretch, or move the sliders, to ask why it differs from the time before.",
    );
  const [start, end] = during;
  const why = addressOf("why", {
    before_start: before[0],
    before_end: start,
    during_start: start,
    during_end: end,
  });
  const zoom = addressOf("search", {
    ...Object.fromEntries(readAddress().parameters),
    start,
    end,
    stretch: null,
    last: null,
  });
  return [
    source instanceof Server
      ? h("a", { class: "button primary", href: why }, "Why?")
      : drawCode(
          `spanproof why ${source.files} --at ${formatIso(start)}Z --window ${Math.ceil((end - start) / 1e6)}s`,
        ),
    h("a", { class: "button", href: zoom }, "Zoom in"),
    h("button", { click: clear }, "Clear"),
    h("span", "soft", `${formatDuration(1000 * (end - start))} from ${formatMoment(start)}`),
  ];
}

/**
 * The table of hits, in which two can be chosen for a comparison.
 * @param {Doc.Card[]} cards
 * @param {string[]} chosen
 * @param {typeof updateAddress} remember
 */
function createList(cards, chosen, remember) {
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
  /** @type {import("../kit/table.js").Column<Doc.Hit>[]} */
  const columns = [
    {
      name: "span",
      key: (hit) => `${hit.service} ${hit.name}`,
      draw: (hit) => [
        drawChoice(hit),
        h("a", { class: "quiet", href: addressOfHit(hit) }, drawName(hit.service, hit.name)),
        hit.failed && drawChip("error", "error"),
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
    {
      name: "duration",
      width: 5,
      key: (hit) => hit.duration_ns,
      draw: (hit) => formatDuration(hit.duration_ns),
    },
    {
      name: "start",
      width: 6.4,
      key: (hit) => hit.start_us,
      draw: ({ start_us: us }) =>
        us ? h("span", { title: formatMoment(us) }, formatClock(us)) : "–",
    },
    {
      name: "trace",
      width: 5,
      isOptional: true,
      draw: (hit) => h("code", "soft", hit.trace_id.replace(/^0+(?=.{8})/, "").slice(0, 8)),
    },
  ];
  const table = createTable("traces", columns, [], { order: "-start", rowHeight: 34 });
  drawComparison();
  return { ...table, comparison };
}
