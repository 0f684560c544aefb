// One finding: what to do and where, whether the fix has worked, and the evidence.

import { Server } from "../data/server.js";
import { addressOf } from "../kit/address.js";
import { h, patch } from "../kit/dom.js";
import {
  formatAgo,
  formatCount,
  formatDuration,
  formatMoment,
  formatWhole,
  plural,
  roundDurations,
} from "../kit/format.js";
import { drawIcon } from "../kit/icons.js";
import { createLines } from "../kit/lines.js";
import { drawCopyLink, offerViews } from "../kit/links.js";
import { groupBy } from "../kit/lists.js";
import {
  drawChip,
  drawCode,
  drawDisclosure,
  drawEmpty,
  drawFacts,
  drawFigure,
  drawName,
  drawNotes,
} from "../kit/parts.js";
import { drawSource } from "../kit/source.js";
import { drawStatement } from "../kit/statement.js";
import { drawDiff, drawFrames } from "./code.js";
import { followFindings } from "./list.js";
import { drawDiagram, drawSketch, drawSpanLink } from "./pictures.js";
import { describeRate } from "./rows.js";
import { isActive, judge } from "./standing.js";
import { drawDecisions, drawState, isCounting } from "./state.js";
import { chooseAxis, countCases } from "./trend.js";

/** @import { Context } from "../main.js" */

const N_BARS = 60;
const LOGS_AFTER_US = 6e7; // how long after its last case a service's logs are of interest

/** @param {Context} context */
export async function showFinding(context) {
  const { feed, parameters, root, signal } = context;
  const findCard = () => feed.findCard(parameters.get("id") ?? "");
  await followFindings(context, () => {
    const card = findCard();
    const back = h("a", { class: "button", href: addressOf("findings") }, "All findings");
    const cause = "Its data was cleared, or later spans have withdrawn it.";
    return h(
      "div",
      "",
      card
        ? drawCard(context, card)
        : drawEmpty("This finding is not listed", h("p", "soft", cause), back),
    );
  });
  const chart = createLines("Cases over time", 120);
  const evidence = h("div");
  const update = () => {
    const [card, period] = [findCard(), chooseAxis(feed.latest?.cards ?? [])];
    trend.hidden = !card?.timeline || !period || card.n_cases < 2;
    patch(evidence, h("div", "", card && drawEvidence(context, card)));
    if (!card || !period) return;
    const lines = [
      { name: "cases", colour: judge(card).tone, values: countCases(card, period, N_BARS) },
    ];
    chart.show({
      period,
      lines,
      format: formatWhole,
      hasBars: true,
    });
  };
  const card = findCard();
  const trend = h(
    "section",
    "card pad",
    h("h2", "", "Cases over time"),
    chart.element,
    drawNotes([card?.timeline?.note ?? ""]),
  );
  root.append(trend, evidence);
  feed.listen(update, signal);
  update();
  if (card) document.title = `${card.title} · spanproof`;
}

/** @param {string} text */
function capitalise(text) {
  const sentence = /^[a-z]+ /.test(text) ? text[0].toUpperCase() + text.slice(1) : text;
  return roundDurations(sentence);
}

/**
 * @param {Context} context
 * @param {Doc.Card} card
 */
function drawCard(context, card) {
  const { tone, icon, name } = judge(card);
  const { source } = context;
  const isLive = source instanceof Server;
  const [share, of] = describeRate(card);
  /** @type {(label: string, us: number | null) => HTMLElement | false} */
  const drawTime = (label, us) =>
    Boolean(us) &&
    drawFigure(label, h("span", { title: formatMoment(us ?? 0) }, formatAgo(us ?? 0)));
  const pictures = card.diagram ? [drawDiagram(card.diagram)] : card.sketches.map(drawSketch);
  return h(
    "article",
    `finding ${tone}`,
    h("a", { class: "back", href: addressOf("findings") }, "Findings"),
    h(
      "div",
      "tools heading",
      h("span", "mark", drawIcon(icon)),
      h("h1", "", card.title),
      isLive && drawState(card),
      h("span", "grow"),
      drawCopyLink(),
      drawDecisions(context, card),
    ),
    h(
      "p",
      "tools",
      card.service && drawName(card.service),
      drawChip(isActive(card) ? tone : "plain", name),
      drawChip("plain", card.flag),
    ),
    h(
      "div",
      "card figures",
      drawFigure(card.n_cases === 1 ? "case" : "cases", formatCount(card.n_cases)),
      of && drawFigure(`${of} ${card.rate.match(/ of \S+ (.+)/)?.[1] ?? "request"}`, share),
      card.cost_ns > 0 && drawFigure("time lost", formatDuration(card.cost_ns)),
      drawTime("first seen", card.first_seen_us),
      drawTime("last seen", card.last_seen_us),
    ),
    card.diagram && card.test && h("div", "card", pictures),
    h(
      "div",
      "halves",
      card.change !== "fixed" &&
        h(
          "section",
          "card pad",
          drawAdvice(card),
          card.frames.length > 0 && [h("h2", "further", "Your code"), drawFrames(card.frames)],
        ),
      h(
        "section",
        "card pad",
        isLive && !source.fileId && drawProgress(card),
        h("h2", "", card.change === "fixed" ? "What happened before the edit" : "What happens"),
        h("p", "", roundDurations(card.message)),
        drawDetails(card),
        !card.diagram && pictures,
        drawStatement(card.whole_statement),
      ),
    ),
    h("div", "tools", drawLinks(context, card)),
    card.diagram && !card.test && h("div", "card", pictures),
    card.test &&
      h(
        "section",
        { class: "card pad", id: "test" },
        h("h2", "", "Regression test"),
        h("p", "soft", "It fails until the race is fixed."),
        drawCode(card.test),
      ),
  );
}

/** The diagram of a race has its numbered steps. @param {Doc.Card} card */
function drawDetails({ details, diagram, test }) {
  const shown = diagram && test ? details.filter((text) => !/^\d+\. /.test(text)) : details;
  const end = (/** @type {string} */ text) => (test ? text.replace(/:$/, ".") : text);
  return shown.map((text) => h("p", "soft", roundDurations(end(text))));
}

/** @param {Doc.Card} card */
function drawAdvice({ advice, fix, diff, location, statement, frames }) {
  const steps = advice.split(/; (?=then )/).map(capitalise);
  const isShown = frames.some(({ path, line }) => location.endsWith(`${path}:${line}`));
  const summary = fix.slice(fix.indexOf(", where ") + 2);
  return [
    h("h2", "", "What to do"),
    steps.map((step, nth) => h("p", nth ? "" : "advice", step)),
    location &&
      (fix || !isShown) &&
      h("p", "", drawSource(location, 3), fix && h("span", "soft", ` ${summary}`)),
    diff ? drawDiff(diff) : !frames.length && statement && h("pre", "", statement),
  ];
}

/** @param {Doc.Card} card */
function drawProgress(card) {
  const { clean_requests: n, clean_requests_needed: needed, state_reason } = card;
  const meter = { value: Math.min(n, needed), max: needed, "aria-label": "Clean requests" };
  return h(
    "div",
    { class: "progress", id: "progress" },
    h("h2", "", "Has the fix worked?"),
    needed > 0 && isCounting(card) && h("meter", meter),
    h("p", { role: "status" }, state_reason),
  );
}

/**
 * @param {Context} context
 * @param {Doc.Card} card
 */
function drawLinks(
  { source, feed },
  { id, culprit, service, operation, test, last_seen_us: last },
) {
  const drawLink = offerViews(source);
  const example = culprit && addressOf("trace", { id: culprit.trace_id, span: culprit.span_id });
  return [
    example &&
      h(
        "a",
        { class: "button primary", href: example },
        feed.isOfOneApplication ? "Show the request" : "Show the span",
      ),
    culprit && !test && drawLink("Its requests", "requests", { finding: id }),
    service && operation && drawLink("Its endpoint", "endpoint", { service, operation }),
    service &&
      drawLink(feed.isOfOneApplication ? "Logs" : `Logs of ${service}`, "logs", {
        service,
        until: last && last + LOGS_AFTER_US,
      }),
    service && !feed.lacksMetrics && drawLink(`Metrics of ${service}`, "metrics", { service }),
  ];
}

/**
 * @param {Context} context
 * @param {Doc.Card} card
 */
function drawEvidence({ source }, card) {
  const nMore = card.n_instances - card.instances.length;
  const code = (/** @type {string} */ text) => h("code", "", text);
  const accepting =
    source instanceof Server
      ? h(
          "p",
          "",
          "Mute it, save ",
          h("a", { href: "api/findings/baseline" }, "the muted findings"),
          ", and give that file to ",
          code("--baseline"),
          ".",
        )
      : h(
          "p",
          "",
          "Run ",
          code(`spanproof check ${source.files} --write-baseline known.json`),
          " once, and from then on add ",
          code("--baseline known.json"),
          ". That accepts each finding of this report, but no new one.",
        );
  return h(
    "div",
    "card folds",
    drawDisclosure(
      "Evidence",
      h("p", "soft", card.why, " More: ", code(`spanproof explain ${card.code}`)),
      card.instances.map(drawInstance),
      nMore > 0 && drawNotes([`Not listed: ${plural(nMore, "more finding")}.`]),
    ),
    card.explains.map(({ title, count, instances }) =>
      drawDisclosure(
        `It explains ${plural(count, "other finding")}: ${title}`,
        instances.map(drawInstance),
      ),
    ),
    drawDisclosure(
      "Accept it in CI",
      card.frames.length > 0 && [
        h("p", "", "Add this comment to the line that it names:"),
        drawCode(writeComment(card)),
        h("p", "soft", "Or use a baseline:"),
      ],
      accepting,
      card.ignore && [
        h(
          "p",
          "",
          "To hide this whole kind instead, future findings included, add this to ",
          code("spanproof.toml"),
          ":",
        ),
        drawCode(card.ignore),
      ],
    ),
  );
}

/** @param {Doc.Card} card */
function writeComment({ code, location }) {
  const text = `spanproof: ignore[${code}]`;
  if (/\.py:\d+$/.test(location)) return `# ${text}`;
  return /\.[cm]?[jt]sx?:\d+$/.test(location) ? `// ${text}` : `{# ${text} #}`;
}

/** Equal spans share a line. @param {Doc.Instance} instance */
function drawInstance({ message, details, spans, n_spans, evidence }) {
  const items = [...groupBy(spans, (span) => `${span.service} ${span.name}`).values()].map(
    (equal) => {
      const [first] = equal;
      const amount =
        equal.length > 1 ? `and ${equal.length - 1} like it` : formatDuration(first.duration_ns);
      return h("li", "", drawSpanLink(first), " ", h("span", "soft", amount));
    },
  );
  if (n_spans > spans.length)
    items.push(h("li", "soft", plural(n_spans - spans.length, "more span")));
  return h(
    "div",
    "instance",
    h("p", "", message),
    drawNotes(details),
    h("ul", "items", items),
    drawFacts(evidence),
  );
}
