// Search for traces, step by step through the whole store, and ask why a stretch of them differs.

import { Server } from "../data/server.js";
import { addressOf, parseInterval, readAddress, updateAddress } from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import {
  formatCount,
  formatDuration,
  formatIso,
  formatMoment,
  formatPeriod,
  formatShare,
  plural,
} from "../kit/format.js";
import { findExtent } from "../kit/lists.js";
import { drawCode, drawError, drawNotes } from "../kit/parts.js";
import { createList } from "./hits.js";
import { drawQueryForm, readQuery } from "./query.js";
import { Scatter } from "./scatter.js";

/** @import { Interval } from "../kit/charts.js" */
/** @import { Context } from "../main.js" */

const HITS_MAX = 40_000;
const BASELINE_TRACES = 100;
const TIME_MAX_US = 2 ** 63 / 1000;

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
  if (stretch && stretch[1] > TIME_MAX_US) stretch = null;
  const isFiltered = [...results.query.keys()].some(
    (name) => !["start", "end", "cursor"].includes(name),
  );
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
  const list = createList(context, cards, remember);
  const table = h("div", "card", list.element);
  const tools = h("div", "tools", h("h1", "", "Traces"), summary, progress, pause, list.comparison);
  fill(root, drawQueryForm(context, cards), tools, failure, notes, chart, table);

  function update() {
    const hits = [...results.hits.values()];
    const [start, end] = stretch ?? [0, Infinity];
    const inside = hits.filter((hit) => (hit.start_us ?? 0) >= start && (hit.start_us ?? 0) < end);
    const stretches = stretch ? [stretch, chooseBaseline(stretch, hits)] : [];
    const isRefused = results.cursor === "" && failure.hasChildNodes();
    progress.hidden = pause.hidden = results.cursor === null || isRefused;
    progress.value = results.progress;
    chart.hidden = !hits.some((hit) => hit.start_us && hit.duration_ns !== null);
    table.hidden = !inside.length;
    fill(pause, isPaused ? "Continue" : "Stop");
    fill(summary, summarise(results, hits));
    fill(notes, drawNotes([...results.notes]));
    fill(
      question,
      drawQuestion(source, stretches, isFiltered, () => select(null)),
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
 * @param {boolean} isFiltered
 * @param {() => void} clear
 */
function drawQuestion(source, [during, before], isFiltered, clear) {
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
    source instanceof Server &&
      h("a", { class: "button", href: addressOf("services", { start, end }) }, "Its services"),
    h("button", { click: clear }, "Clear"),
    h("span", "soft", `${formatDuration(1000 * (end - start))} from ${formatMoment(start)}`),
    isFiltered &&
      h("span", "", "“Why” compares all requests of the stretch, not only these matches."),
  ];
}
