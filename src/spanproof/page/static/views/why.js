// The answer of `why`: what changed between two periods, and where it began.

import { Server } from "../data/server.js";
import { addressOf, addressOfSpan } from "../kit/address.js";
import { drawTicks, listLogTicks, logScale } from "../kit/charts.js";
import { fill, h, svg, watchWidth } from "../kit/dom.js";
import { formatChange, formatCount, formatDuration, formatShare, plural } from "../kit/format.js";
import { findExtent } from "../kit/lists.js";
import {
  drawChip,
  drawDisclosure,
  drawName,
  drawNotes,
  drawSection,
  drawWaiting,
} from "../kit/parts.js";
import { createTable } from "../kit/table.js";
import { drawFlame, drawGraph, shadeOf } from "./graph.js";

/** @import { Column } from "../kit/table.js" */
/** @import { Content } from "../kit/dom.js" */

/** @type {Partial<Record<Doc.Tone, string>>} */
const VERDICTS = { error: "failing", warning: "worse", passed: "passed" };
const QUESTION = /^(at|window|(before|during)_(start|end))$/;
const COLUMNS = { calls: "Calls", errors: "Failed", p50_ns: "p50", p99_ns: "p99" };
const UNFOLDED_MAX = 6;
const SLOW_FACTOR = 1.2;

/** So that Back from an example need not wait. @type {{ question: string, why: Doc.Why } | null} */
let last = null;

/** @param {import("../main.js").Context} context */
export async function showWhy({ source, parameters, root, signal, isReturn }) {
  fill(root, drawWaiting("Comparing the two periods"));
  const asked = [...parameters].filter(([name]) => QUESTION.test(name));
  const known = isReturn && last?.question === String(asked) && last.why;
  const why = known || (await source.readWhy(Object.fromEntries(asked), signal));
  last = { question: String(asked), why };
  const { before, during, graph, durations, flames } = why;
  const direction = `${before.name} → ${during.name}`;
  const periods = [before, during].map(({ name, times, counts }) => [
    h("dt", "", name),
    h("dd", "", counts, " ", h("span", "soft", times)),
  ]);
  const better = drawDifferences("What got better", why.better);
  // In an incident, an operation that happens to be faster must not push the cause down.
  const leadsWithBetter =
    !why.suspects.length ||
    why.better.some((one) => one.tone === "passed" && one.word !== "faster");
  const links =
    why.links.length > 0 && drawDisclosure("As a table", drawCompared("Call", why.links));
  fill(
    root,
    h(
      "div",
      "why-head",
      h("div", "", h("h1", "", why.outcome), drawChip(why.tone, VERDICTS[why.tone] ?? "undecided")),
      [why.headline, why.too_few].map((text) => text && h("p", "", text)),
      h("dl", "", periods),
    ),
    leadsWithBetter && better,
    why.suspects.length > 0 &&
      h("section", "", h("h2", "", "Suspects"), why.suspects.map(drawSuspect)),
    drawDifferences("What got worse", why.worse),
    !leadsWithBetter && better,
    graph &&
      drawSection(
        "Calls",
        "",
        drawGraph(graph, source instanceof Server),
        h("div", "pad", drawNotes([why.graph_caption])),
        links,
      ),
    durations &&
      drawSection(
        "Durations",
        durations.name,
        h(
          "div",
          "pad",
          [before, during].map(({ name }, side) => drawHistogram(name, durations, side, why.tone)),
        ),
      ),
    flames && drawFlames(flames),
    why.operations.length > 0 &&
      drawSection("Operations", direction, drawCompared("Operation", why.operations)),
    why.notes.length > 0 && h("section", "", h("h2", "", "Caveats"), drawNotes(why.notes)),
  );
}

/**
 * @param {string} title
 * @param {Doc.Difference[]} differences
 */
function drawDifferences(title, differences) {
  const items = differences.map(({ tone, word, subject, text }) =>
    h("li", "", drawChip(tone, word), h("div", "", h("b", "", subject), " ", h("span", "", text))),
  );
  const rest = items.length > UNFOLDED_MAX + 1 ? items.splice(UNFOLDED_MAX) : [];
  return (
    items.length > 0 &&
    drawSection(
      title,
      "",
      h("ul", "differences", items),
      rest.length > 0 && drawDisclosure(`${rest.length} more`, h("ul", "differences", rest)),
    )
  );
}

/**
 * @param {Doc.SuspectCard} suspect
 * @param {number} rank
 */
function drawSuspect(suspect, rank) {
  const { tone, evidence } = suspect;
  /** @type {(title: string, tag: "ul" | "ol", items: (Content | Content[])[]) => Content | Content[]} */
  const drawList = (title, tag, items) =>
    items.length > 0 && [
      h("h4", "", title),
      h(
        tag,
        "",
        items.map((item) => h("li", "", item)),
      ),
    ];
  const harm = suspect.shares.map(([share, of]) => [formatShare(share), of]);
  if (suspect.n_requests) {
    const noun = suspect.n_requests === 1 ? "request" : "requests";
    harm.push([formatCount(suspect.n_requests), `${noun} affected`]);
  }
  const name = h(
    "div",
    "suspect-name",
    h("div", "", drawChip(tone, `suspect ${rank + 1}`), " ", drawChip("plain", suspect.kind)),
    h("h3", "", suspect.place, suspect.instance && h("span", "soft", ` on ${suspect.instance}`)),
  );
  const figures = harm.map(([figure, of]) => h("p", "harm", h("b", "", figure), " ", of));
  const text = h(
    "div",
    "",
    !evidence.length && h("p", "", suspect.summary),
    drawList(
      "Evidence",
      "ul",
      evidence.map(([sentence, support]) => [sentence, " ", h("small", "soft", support)]),
    ),
    drawList("Consequences", "ul", suspect.consequences),
    drawList("What to do", "ul", suspect.advice ? [suspect.advice] : []),
  );
  const side = h(
    "div",
    "",
    drawList(
      "Path from the symptom",
      "ol",
      suspect.path.map((step) => drawName(...step)),
    ),
    drawList("What sets these requests apart", "ul", suspect.attribute ? [suspect.attribute] : []),
  );
  return h(
    "article",
    "card suspect",
    h("div", "suspect-head", name, figures),
    h("div", "suspect-body", text, side),
    drawExamples(suspect),
  );
}

/** @param {Doc.SuspectCard} suspect */
function drawExamples({ bad, good }) {
  const isSlow = bad && (!good || bad.duration_ns > SLOW_FACTOR * good.duration_ns);
  /** @type {(word: string, example: Doc.ExampleRequest, names: string) => HTMLElement} */
  const drawExample = (word, example, names) =>
    h(
      "a",
      { class: names, href: addressOfSpan(example) },
      `A ${example.failed ? "failed" : word} request: ${formatDuration(example.duration_ns)}`,
    );
  const both = bad && good && addressOf("compare", { a: good.trace_id, b: bad.trace_id });
  return (
    (bad || good) &&
    h(
      "div",
      "suspect-examples",
      bad && drawExample(isSlow ? "slow" : "changed", bad, "button primary"),
      good && drawExample("normal", good, "button"),
      both && h("a", { class: "button", href: both }, "Both side by side"),
    )
  );
}

/**
 * One period's shares of requests by duration, at the scale of both.
 * @param {string} name
 * @param {Doc.Durations} durations
 * @param {number} side
 * @param {Doc.Tone} outcome
 */
function drawHistogram(name, { bounds_ns: bounds, counts, figures }, side, outcome) {
  const shares = counts.map((own) => {
    const total = own.reduce((a, b) => a + b, 0) || 1;
    return own.map((n) => n / total);
  });
  const tallest = findExtent(shares.flat())[1] || 1;
  const low = Math.max(bounds[0], 1);
  const high = Math.max(bounds[bounds.length - 1], 1.01 * low);
  const { calls, p50_ns, p99_ns } = figures[side];
  const about = `${plural(calls, "request")}, p50 ${formatDuration(p50_ns)}, p99 ${formatDuration(p99_ns)}`;
  const isFaster = SLOW_FACTOR * (p50_ns ?? Infinity) < (figures[0].p50_ns ?? 0);
  const isToned = side && (outcome === "passed" ? isFaster : outcome !== "unknown");
  const chart = h("div", `histogram ${isToned ? outcome : "plain"}`);
  watchWidth(chart, (width) => {
    const x = logScale([low, high], [0, width]);
    const bars = shares[side].map((share, i) => {
      const height = Math.max((80 * share) / tallest, 2);
      const box = {
        x: x(bounds[i]),
        y: 84 - height,
        width: Math.max(x(bounds[i + 1]) - x(bounds[i]) - 1, 2),
        height,
      };
      const title = `${formatDuration(bounds[i])} to ${formatDuration(bounds[i + 1])}: ${formatShare(share)}`;
      return share > 0 && svg("rect", { class: "bucket", ...box }, svg("title", "", title));
    });
    const ticks = drawTicks(listLogTicks([low, high], width / 70), x, {
      top: 0,
      bottom: 84,
      label: 100,
      width,
    });
    const axis = svg("path", { class: "axis", d: `M0 84.5H${width}` });
    fill(
      chart,
      svg(
        "svg",
        { class: "chart", role: "img", "aria-label": about, height: 110 },
        ticks,
        bars,
        axis,
      ),
    );
  });
  return h(
    "figure",
    "",
    h("figcaption", "small", h("b", "", name), " ", h("span", "soft", about)),
    chart,
  );
}

/** @param {Doc.ComparedFlames} flames */
function drawFlames({ before, during, legend, changes }) {
  const keys = legend.map(([shade, text]) => h("span", "", h("i", `key ${shadeOf(shade)}`), text));
  const changeOf = (/** @type {Doc.FrameChange} */ row) => row.during_ns - row.before_ns;
  /** @type {Column<Doc.FrameChange>[]} */
  const columns = [
    {
      name: "Largest changes",
      draw: ({ name, caller, state }) => [
        h(
          "span",
          { class: "name", title: name },
          name,
          caller && h("span", "soft", ` under ${caller}`),
        ),
        state && drawChip("plain", state),
      ],
    },
    {
      name: "Own time",
      width: 5.4,
      draw: (row) => drawPair(formatDuration(row.before_ns), formatDuration(row.during_ns)),
    },
    { name: "Change", width: 5.4, key: changeOf, draw: (row) => formatChange(changeOf(row)) },
  ];
  return drawSection(
    "Critical paths",
    during.caption,
    h(
      "div",
      "legend",
      "Change of own time:",
      keys,
      h("span", "", h("i", "key dashed"), "in one period only"),
    ),
    drawFlame(during),
    changes.length > 0 && createTable("changes", columns, changes, { rowHeight: 42 }).element,
    drawDisclosure(before.caption, drawFlame(before)),
  );
}

/**
 * @param {string} before
 * @param {string} during
 */
function drawPair(before, during) {
  return [h("div", "soft", before), h("div", "", `→ ${during}`)];
}

/**
 * @param {string} name
 * @param {Doc.ComparedRow[]} rows
 */
function drawCompared(name, rows) {
  /** @type {(field: keyof Doc.PeriodFigures) => Column<Doc.ComparedRow>} */
  const compare = (field) => {
    const isTime = field.endsWith("_ns");
    const format = (/** @type {number | null} */ value) =>
      isTime ? formatDuration(value) : formatCount(value ?? 0);
    return {
      name: COLUMNS[field],
      width: isTime ? 5.4 : 4,
      isOptional: field === "p99_ns",
      key: (row) => (row.during[field] ?? 0) - (row.before[field] ?? 0),
      draw: (row) => drawPair(format(row.before[field]), format(row.during[field])),
    };
  };
  const draw = (/** @type {Doc.ComparedRow} */ row) => [
    name === "Call"
      ? h("span", "name", `${row.service} ${row.name}`)
      : drawName(row.service, row.name),
    row.change && drawChip(row.tone, row.change),
  ];
  const figures = [compare("calls"), compare("errors"), compare("p50_ns"), compare("p99_ns")];
  return createTable(
    `${name.toLowerCase()}s`,
    [{ name, key: (row) => row.service + row.name, draw }, ...figures],
    rows,
    { rowHeight: 42 },
  ).element;
}
