// The first screen: what is wrong, worst first.

import { Server } from "../data/server.js";
import { addressOf } from "../kit/address.js";
import { fill, h, patch } from "../kit/dom.js";
import {
  canAnswer,
  compileSearch,
  drawCondition,
  drawFilter,
  drawNoMatch,
  drawSearchNote,
  isNarrowed,
} from "../kit/filters.js";
import { plural, roundDurations } from "../kit/format.js";
import { drawIcon } from "../kit/icons.js";
import { groupBy } from "../kit/lists.js";
import { drawChip, drawDisclosure, drawNotes } from "../kit/parts.js";
import { readPeriod } from "../kit/period.js";
import { createWelcome } from "../views/welcome.js";
import { drawDiagram } from "./pictures.js";
import { drawRows } from "./rows.js";
import { findGroup, GROUPS, isActive, isToFix, judge, rankCards } from "./standing.js";

/** @import { Context } from "../main.js" */

const AGE_MS = 10_000; // how often "2 min ago" is renewed
const FILTERS = ["id", "service", "code", "harm"];
const KINDS_MAX = 3; // in the summary of a fold

/** @param {Doc.Card} card */
function listSearched({ service, services, title, message, statement, location, code, flag }) {
  return {
    services: [service, ...services],
    texts: [title, message, statement, location, code, flag],
  };
}

/**
 * Draws a view of findings, and keeps it current.
 * @param {Context} context
 * @param {(findings: Doc.Findings) => HTMLElement} draw
 */
export async function followFindings({ feed, root, signal }, draw) {
  const page = draw(await feed.read());
  signal.throwIfAborted();
  const update = () => feed.latest && patch(page, draw(feed.latest));
  const timer = setInterval(update, AGE_MS);
  signal.addEventListener("abort", () => clearInterval(timer));
  feed.listen(update, signal);
  fill(root, page);
}

/** @param {Context} context */
export async function showFindings(context) {
  const { source, feed, root, signal } = context;
  context.answers = (q) => canAnswer(q, feed.latest?.cards.map(listSearched) ?? []);
  await followFindings(context, (findings) => drawPage(context, findings));
  if (source instanceof Server && feed.latest?.is_empty) {
    const welcome = await createWelcome(source, signal);
    const show = () => (feed.latest?.is_empty ? root.append(welcome) : welcome.remove());
    feed.listen(() => welcome.isConnected !== feed.latest?.is_empty && show(), signal);
    show();
  }
}

/**
 * @param {URLSearchParams} parameters
 * @param {Doc.Card[]} cards
 */
function filterCards(parameters, cards) {
  const [id, service, code, harm] = FILTERS.map((name) => parameters.get(name));
  const [{ start, end }, { matches }] = [readPeriod(), compileSearch(parameters.get("q") ?? "")];
  return cards.filter(
    (card) =>
      (!id || id.split(",").includes(card.id)) &&
      (!service || listSearched(card).services.includes(service)) &&
      (!code || card.code === code) &&
      (!harm || card.harm === harm) &&
      (card.last_seen_us ?? Infinity) >= (start ?? 0) &&
      (card.first_seen_us ?? 0) <= (end ?? Infinity) &&
      matches(listSearched(card)),
  );
}

/**
 * @param {Context} context
 * @param {Doc.Findings} findings
 */
function drawPage(context, findings) {
  if (findings.is_empty) return h("div", "", drawCaveats(findings.caveats));
  const { parameters } = context;
  const cards = filterCards(parameters, findings.cards);
  const isChosen = ["q", ...FILTERS].some((name) => parameters.get(name));
  const parts = groupBy(cards, (card) => {
    if (card.state === "resolved" || card.state === "muted") return card.state;
    const group = findGroup(card);
    if (group === "raced" && !isChosen) return group;
    return !isChosen && group === "minor" && findings.hides_minor ? group : "main";
  });
  const main = parts.get("main") ?? [];
  /** @type {(part: "minor" | "resolved" | "muted", noun: string) => HTMLElement | undefined} */
  const drawFold = (part, noun) => {
    const own = parts.get(part);
    if (!own) return;
    const kinds = [...new Set(own.map((card) => card.title))];
    const named = kinds.slice(0, KINDS_MAX).join(", ") + (kinds.length > KINDS_MAX ? ", …" : "");
    const summary = h("summary", "", plural(own.length, noun), " ", h("span", "soft", named));
    return h(
      "details",
      { class: "card fold", id: part, open: isChosen },
      summary,
      drawRows(context, part, own),
    );
  };
  const raced = parts.get("raced");
  const isClear = !main.length && !raced && !isNarrowed(...FILTERS);
  return h(
    "div",
    "",
    drawHeading(parameters, findings, cards),
    drawSearchNote(parameters.get("q") ?? ""),
    drawCaveats(findings.caveats),
    main.length > 0 && h("div", { class: "card", id: "main" }, drawRows(context, "findings", main)),
    raced &&
      h(
        "details",
        { class: "card fold", id: "raced", open: true },
        h(
          "summary",
          "",
          plural(raced.length, "race"),
          " with wrong rows or a 500 ",
          h("span", "soft", "whether that matters depends on what the rows mean"),
        ),
        drawRows(context, "races", raced),
      ),
    isClear && drawAllClear(context, findings),
    !cards.length && !isClear && drawNoMatch("finding"),
    drawFold("minor", "minor finding"),
    drawFold("resolved", "resolved finding"),
    drawFold("muted", "muted finding"),
    findings.diagrams.length > 0 &&
      h(
        "details",
        { class: "card fold", id: "threads", open: !main.length },
        h("summary", "", plural(findings.diagrams.length, "picture"), " of threads"),
        findings.diagrams.map(drawDiagram),
      ),
    h(
      "footer",
      "",
      drawNotes([
        findings.left_out,
        findings.most_time && `Most time: ${roundDurations(findings.most_time)}`,
        findings.basis || roundDurations(findings.summary),
      ]),
    ),
  );
}

/**
 * @param {URLSearchParams} parameters
 * @param {Doc.Findings} findings
 * @param {Doc.Card[]} cards those that the filters leave
 */
function drawHeading(parameters, { cards: all, verdict, tone }, cards) {
  const toFix = rankCards(cards.filter(isToFix), false).map(({ card }) => card);
  const counts = [...groupBy(toFix, findGroup)].map(([group, own]) =>
    h(
      "span",
      `toned ${judge(own[0]).tone}`,
      `${own.length} ${GROUPS[group][own.length > 1 ? "many" : "one"]}`,
    ),
  );
  const nHidden = all.length - cards.length;
  const showAll = h(
    "a",
    { href: addressOf("findings", { start: null }) },
    `${nHidden} filtered out`,
  );
  const services = new Set(all.flatMap((card) => card.service || []));
  return h(
    "div",
    { class: "tools heading", id: "heading" },
    h("h1", "", "Findings"),
    (!toFix.length || !verdict.startsWith("passed")) && verdict && drawChip(tone, verdict),
    h("span", { class: "grow counts", role: "status" }, counts, nHidden > 0 && showAll),
    parameters.get("id") && drawCondition("chosen findings", "id"),
    parameters.get("harm") && drawCondition(`harm: ${parameters.get("harm")}`, "harm"),
    all.length > 1 && [
      drawFilter("service", "Service", "All services", [...services].sort()),
      drawFilter("code", "Kind", "All kinds", nameKinds(all)),
    ],
  );
}

/**
 * Each code with its name. Codes that share a flag, as races do, get their own words after it.
 * @param {Doc.Card[]} cards
 * @returns {[string, string][]}
 */
function nameKinds(cards) {
  const flags = [...new Map(cards.map((card) => [card.code, card.flag]))];
  return flags.map(([code, flag]) => {
    const isShared = flags.some((other) => other[0] !== code && other[1] === flag);
    const words = code.slice(code.indexOf(".") + 1).replaceAll("_", " ");
    return [code, isShared ? `${flag}: ${words}` : flag];
  });
}

/**
 * In place of the list. It is green only if everything was checked, and nothing fails.
 * @param {Context} context
 * @param {Doc.Findings} findings
 */
function drawAllClear({ source }, { title, tone, cards, caveats, is_pending }) {
  if (is_pending && tone === "unknown") {
    const heading = h("h2", "", h("i", "pulse"), "Checking the spans that have arrived");
    return h(
      "div",
      { class: "card empty", id: "pending" },
      heading,
      h("p", "soft", "Findings appear here within seconds."),
    );
  }
  const isSure = tone === "passed" && !caveats.some((one) => one.tone === "unknown");
  const hasRemarks = cards.some(isActive) && isSure;
  const view = source.listViews().includes("endpoints") ? "endpoints" : "services";
  const link = h("a", { href: addressOf(view) }, "see where the time goes");
  return h(
    "div",
    { class: `card empty ${isSure ? "passed" : "plain"}`, id: "clear" },
    drawIcon(isSure ? "fixed" : "remark"),
    h("h2", "", hasRemarks ? "Nothing to fix beyond the remarks below" : roundDurations(title)),
    isSure &&
      source.listViews().includes(view) &&
      h("p", "soft", "If requests are slow all the same, ", link, "."),
  );
}

/** What the findings do not cover. The page shows the states itself. @param {Doc.Caveat[]} all */
function drawCaveats(all) {
  const caveats = all.filter(({ word }) => !["not seen", "resolved", "muted"].includes(word));
  const lines = caveats.map(({ tone, word, text }) =>
    h("p", "small", drawChip(tone === "error" ? "warning" : tone, word), " ", text),
  );
  if (!lines.length) return null;
  const isGrave = caveats.some(({ tone }) => tone === "error");
  const words = [...new Set(caveats.map(({ word }) => word))].join(", ");
  const summary = `${plural(lines.length, "note")} on what was checked: ${words}`;
  const content = lines.length === 1 || isGrave ? lines : drawDisclosure(summary, lines);
  return h("div", { class: "caveats small", id: "caveats" }, content);
}
