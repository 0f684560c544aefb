// The endpoints of a period. Entry points have a table of their own, so that sorting keeps them first.

import { follow } from "../data/server.js";
import { isToFix, judge } from "../findings/standing.js";
import { addressOf } from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import {
  canAnswer,
  compileSearch,
  createServiceFilter,
  drawNoMatch,
  drawSearchNote,
  isNarrowed,
} from "../kit/filters.js";
import { formatCount, formatNumber, formatPeriod } from "../kit/format.js";
import { groupBy } from "../kit/lists.js";
import { drawEmpty, drawName, drawNotes, drawSection } from "../kit/parts.js";
import { readPeriodOrAll } from "../kit/period.js";
import { createTable } from "../kit/table.js";
import { listTrafficColumns } from "../kit/traffic.js";

/** @import { Context } from "../main.js" */

const PARTS = {
  "entry points": "where requests enter your services",
  "inner endpoints": "called only by your other services",
  "outgoing calls": "made outside any request, or after a trace lost its context",
  waits: "long polls and streams, whose duration is no latency",
};
const BLOCKED = "pattern.blocked_server";

/** @param {Doc.EndpointRow} row */
function isCall({ kind }) {
  return kind === "client" || kind === "producer";
}

/**
 * The calls of a service that serves nothing, such as a browser or a load generator, are entries.
 * @param {Doc.EndpointRow} row
 * @param {Set<string>} serving services
 * @param {Doc.Card[]} cards that name it
 * @returns {string}
 */
function findPart(row, serving, cards) {
  // What blocks its server is no long poll, however long it takes on a busy machine.
  if (row.is_waiting && !cards.some((card) => card.code === BLOCKED)) return "waits";
  if (isCall(row) && serving.has(row.service)) return "outgoing calls";
  return row.roots ? "entry points" : "inner endpoints";
}

/** @param {Doc.EndpointRow} row */
function listSearched({ service, operation }) {
  return { services: [service], texts: [operation] };
}

/** @param {Doc.EndpointRow} row */
function drawQueries({ queries_per_request: n = 0 }) {
  const text = n < 10 ? formatNumber(Number(n.toFixed(1))) : formatCount(Math.round(n));
  return h("span", { class: n ? "" : "soft", title: "queries per request, on average" }, text);
}

/** @param {Context} context */
export async function showEndpoints(context) {
  const { source, feed, parameters, root, signal } = context;
  const [service, q] = [parameters.get("service"), parameters.get("q") ?? ""];
  const { matches } = compileSearch(q);
  const read = () => source.readEndpoints(readPeriodOrAll(), signal);
  let [latest] = await Promise.all([read(), feed.first]);
  context.answers = (text) => canAnswer(text, latest.endpoints.map(listSearched));
  /** @type {import("../kit/table.js").Column<Doc.EndpointRow>[]} */
  const columns = [
    {
      name: "Endpoint",
      key: (row) => `${row.service} ${row.operation}`,
      draw: (row) => drawEndpoint(context, row),
    },
    ...listTrafficColumns("Requests"),
    { name: "Queries", width: 4.6, key: (row) => row.queries_per_request, draw: drawQueries },
  ];
  const parts = Object.entries(PARTS).map(([name, about]) => {
    const table = createTable(name, columns, [], {
      order: "-p99",
      idOf: (row) => `${row.service} ${row.operation}`,
    });
    return {
      name,
      table,
      section: drawSection(name[0].toUpperCase() + name.slice(1), about, table.element),
    };
  });
  const [period, nothing, notes] = [h("span", "grow soft"), h("div"), h("footer")];
  const services = createServiceFilter(context);
  fill(
    root,
    h("div", "tools heading", h("h1", "", "Endpoints"), period, services.element),
    drawSearchNote(q),
    parts.map(({ section }) => section),
    nothing,
    notes,
  );
  const show = (/** @type {Doc.Endpoints} */ fresh) => {
    latest = fresh;
    const { start_us: start, end_us: end, endpoints } = fresh;
    services.add(endpoints.map((row) => row.service));
    const serving = new Set(endpoints.filter((row) => !isCall(row)).map((row) => row.service));
    const rows = endpoints.filter(
      (row) => (!service || row.service === service) && matches(listSearched(row)),
    );
    const byPart = groupBy(rows, (row) => findPart(row, serving, listCards(context, row)));
    for (const { name, table, section } of parts) {
      section.hidden = !byPart.has(name);
      table.show(byPart.get(name) ?? []);
    }
    fill(period, start !== null && end !== null && formatPeriod(start, end));
    const waiting = h("p", "soft", "Each route appears here with its first request.");
    fill(
      nothing,
      !rows.length &&
        (isNarrowed("service") ? drawNoMatch("endpoint") : drawEmpty("No endpoints yet", waiting)),
    );
    fill(notes, drawNotes(fresh.notes));
  };
  show(latest);
  follow(context, latest, read, show);
  feed.listen(() => show(latest), signal);
}

/**
 * The findings to fix that name an endpoint.
 * @param {Context} context
 * @param {Doc.EndpointRow} row
 */
function listCards({ feed }, { service, operation }) {
  return (feed.latest?.cards ?? []).filter(
    (card) => isToFix(card) && card.service === service && card.operation === operation,
  );
}

/**
 * With the findings that name it. Its own view has all that occur in its requests.
 * @param {Context} context
 * @param {Doc.EndpointRow} row
 */
function drawEndpoint(context, row) {
  const { service, operation } = row;
  const link = {
    class: "quiet covering",
    href: addressOf("endpoint", { service, operation }),
    "data-row": true,
  };
  const cards = listCards(context, row);
  const kinds = [...groupBy(cards, (card) => card.flag).values()].map(([card, ...others]) => {
    const href = others.length
      ? addressOf("findings", { id: [card, ...others].map(({ id }) => id).join() })
      : addressOf("finding", { id: card.id });
    return h(
      "a",
      { class: `chip ${judge(card).tone}`, href, title: card.title },
      others.length ? `${others.length + 1} × ${card.flag}` : card.flag,
    );
  });
  return [h("a", link, drawName(service, operation)), ...kinds];
}
