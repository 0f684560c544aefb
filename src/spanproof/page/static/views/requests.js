// Requests: those that a search finds in the whole store, step by step, and those that arrive.

import { parseQuery, writeKey } from "../data/language.js";
import { poll, Server } from "../data/server.js";
import { isToFix } from "../findings/standing.js";
import { changeAddress, navigate, parseInterval, updateAddress } from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import { createServiceFilter, drawCondition, drawNoMatch, isNarrowed } from "../kit/filters.js";
import { formatCount, formatShare, plural } from "../kit/format.js";
import { drawEmpty, drawError, drawNotes } from "../kit/parts.js";
import { readPeriod } from "../kit/period.js";
import { followArrivals } from "./arrivals.js";
import { createList } from "./hits.js";
import { LiveSwitch } from "./live.js";
import { CONDITIONS, Results, readQuery } from "./results.js";
import { Scatter } from "./scatter.js";
import { chooseBaseline, drawQuestion } from "./stretch.js";

/** @import { Interval } from "../kit/charts.js" */
/** @import { Context } from "../main.js" */

const TIME_MAX_US = 2 ** 63 / 1000;
const EXPIRY_MS = 5000;
const FILTERS = [...CONDITIONS, "attributes"];

/** The last search, so that Back from a trace shows the same list. */
let last = {
  address: "",
  results: new Results(new URLSearchParams()),
  scrollTop: 0,
  generation: 0,
};

/** @param {Context} context */
export async function showRequests(context) {
  const { source, feed, parameters, root, signal, isReturn } = context;
  context.answers = () => true;
  await feed.first;
  signal.throwIfAborted();
  if (!isReturn || last.address !== location.hash || last.generation !== feed.generation) {
    last = {
      address: location.hash,
      results: new Results(readQuery(parameters)),
      scrollTop: 0,
      generation: feed.generation,
    };
  }
  const { results } = last;
  signal.addEventListener("abort", () => running.abort());
  let stretch = parseInterval(parameters.get("stretch"));
  if (stretch && stretch[1] > TIME_MAX_US) stretch = null;
  const select = (/** @type {Interval | null} */ chosen) => {
    stretch = chosen;
    remember({ stretch: chosen?.join("_") });
    update();
  };
  const hasFinding = (/** @type {Doc.Hit} */ hit) =>
    hit.findings.some((id) => [feed.findCard(id)].some((card) => card && isToFix(card)));
  const [scatter, list] = [new Scatter(select, hasFinding), createList(context, remember)];
  const [question, notes, failure, nothing] = [
    h("div", "tools grow"),
    h("footer"),
    h("div"),
    h("div"),
  ];
  const summary = h("span", "grow soft");
  const progress = h("progress", { "aria-label": "Share of the store that was searched" });
  const stopping = h("button", { click: () => (running.signal.aborted ? run() : stop()) });
  const chart = h("div", "card", scatter.element, h("div", "actions", question, scatter.legend));
  const table = h("div", "card filling", list.element);
  const live =
    source instanceof Server && !source.fileId && !results.query.has("end")
      ? new LiveSwitch()
      : null;
  // Such as the queries of a start-up. A search still finds them.
  let hidesCalls = !FILTERS.some((name) => parameters.get(name));
  const showCalls = () => {
    hidesCalls = false;
    update();
  };
  const calls = h("button", { class: "link", click: showCalls });
  const tools = [
    progress,
    stopping,
    calls,
    list.comparison,
    ...drawFilters(context),
    live?.element,
  ];
  const isFiltered = FILTERS.some((name) => parameters.get(name));
  root.classList.add("tall");
  fill(
    root,
    h("div", "tools heading", h("h1", "", "Requests"), summary, tools),
    failure,
    chart,
    table,
    nothing,
    notes,
  );
  let [running, shownStretch] = [new AbortController(), "?"];

  function update() {
    const every = [...results.hits.values()];
    const wanted = every.some((hit) => !hit.outside) ? "" : "job"; // a script has only jobs
    const hits = hidesCalls ? every.filter((hit) => hit.outside === wanted) : every;
    const nCalls = every.length - hits.length;
    fill(calls, `Show start-up and background work (${formatCount(nCalls)})`).hidden = !nCalls;
    const [start, end] = stretch ?? [0, Infinity];
    const inside = hits.filter((hit) => (hit.start_us ?? 0) >= start && (hit.start_us ?? 0) < end);
    const stretches = stretch ? [stretch, chooseBaseline(stretch, hits)] : [];
    const isRefused = results.cursor === "" && failure.hasChildNodes();
    progress.hidden = stopping.hidden = results.cursor === null || isRefused;
    if (live) live.element.hidden = isRefused;
    progress.value = results.progress;
    chart.hidden = !hits.some((hit) => hit.start_us && hit.duration_ns !== null);
    table.hidden = !inside.length;
    nothing.hidden = hits.length > 0 || results.cursor !== null;
    fill(stopping, running.signal.aborted ? "Continue" : "Stop");
    fill(summary, summarise({ ...results, nMatches: results.nMatches - nCalls }, hits.length));
    fill(notes, drawNotes([...results.notes]));
    if (shownStretch !== String(stretches))
      fill(
        question,
        drawQuestion(source, stretches, isFiltered, () => select(null)),
      );
    shownStretch = String(stretches);
    scatter.show(hits, stretches);
    list.show(inside);
  }

  function stop() {
    running.abort();
    update();
  }

  async function run() {
    running = new AbortController();
    const own = running.signal;
    fill(failure);
    update();
    try {
      // The live list begins before the search does, so that no request falls between them.
      // An empty period gives its cursor quickly.
      if (live && source instanceof Server)
        results.after ||= (await source.readRequests({ end: 1 }, own)).cursor;
      while (results.cursor !== null) {
        const query = new URLSearchParams(results.query);
        if (results.cursor) query.set("cursor", results.cursor);
        results.add(await source.search(query, own));
        update();
      }
      if (!results.hits.size) fill(hint, await findUnknownKeys(context));
    } catch (error) {
      if (own.aborted) return;
      fill(failure, drawError(error));
      stop();
    }
  }

  const hint = h("p", "soft");
  const waiting = h(
    "p",
    "soft",
    live ? "Use your application. New requests appear here by themselves." : "",
  );
  fill(
    nothing,
    isNarrowed(...FILTERS) ? drawNoMatch("request", hint) : drawEmpty("No requests yet", waiting),
  );
  if (source instanceof Server) {
    followArrivals(context, source, results, live, (isRenewal) => {
      if (isRenewal) list.renew();
      update();
    });
  }
  if (parameters.has("last")) {
    const expire = async () =>
      !live?.isPaused && results.expire(readPeriod().start ?? 0) && update();
    poll(expire, signal, EXPIRY_MS);
  }
  run();
  list.element.scrollTop = last.scrollTop;
  list.element.addEventListener("click", () => {
    Object.assign(last, { address: location.hash, scrollTop: list.element.scrollTop });
  });
}

/** A misspelt key is the likeliest reason why nothing matches. @param {Context} context */
async function findUnknownKeys({ source, parameters, signal }) {
  const sentences = [];
  for (const { keys } of parseQuery(parameters.get("q") ?? "", "traces")) {
    const offers = keys.map((key) => source.suggest(writeKey(key, "traces"), "traces", signal));
    const known = (await Promise.all(offers)).flatMap((answer) => answer.suggestions);
    if (keys.length && !known.length)
      sentences.push(`No recent span has the attribute ${keys[0]}. `);
  }
  return sentences;
}

/** @type {typeof updateAddress} */
function remember(values) {
  updateAddress(values);
  last.address = location.hash;
}

/** @param {Context} context */
function drawFilters(context) {
  const { feed, parameters } = context;
  const [operation, finding, status] = ["operation", "finding", "status"].map((name) =>
    parameters.get(name),
  );
  const others = ["min_duration", "max_duration", "attributes"].filter((name) =>
    parameters.get(name),
  );
  const click = () => navigate(changeAddress({ status: status === "error" ? null : "error" }));
  return [
    operation && drawCondition(operation, "operation", "match"),
    finding && drawCondition(feed.findCard(finding)?.title ?? "one finding", "finding"),
    status === "ok" && drawCondition("no error", "status"),
    ...others.map((name) =>
      drawCondition(`${name.replace("_", ". ")}: ${parameters.get(name)}`, name),
    ),
    createServiceFilter(context).element,
    h("button", { click, "aria-pressed": String(status === "error") }, "Failed only"),
  ];
}

/**
 * @param {Pick<Results, "nMatches" | "cursor" | "progress">} results
 * @param {number} nShown
 */
function summarise({ nMatches, cursor, progress }, nShown) {
  const part = cursor === null ? "" : ` in the newest ${formatShare(progress)} of the store`;
  if (!nMatches) return cursor ? `None${part}` : "";
  if (nShown >= nMatches) return plural(nMatches, "request") + part;
  const sample = `a sample of ${formatCount(nShown)} that favours slow and failed ones`;
  return `About ${plural(nMatches, "request")}${part}; showing ${sample}`;
}
