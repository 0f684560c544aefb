// Who calls whom, how often and how fast, and where the time of requests goes.

import { Server } from "../data/server.js";
import { addressOf } from "../kit/address.js";
import { colourOf } from "../kit/charts.js";
import { fill, h } from "../kit/dom.js";
import { formatPeriod, formatShare, plural } from "../kit/format.js";
import {
  drawDisclosure,
  drawEmpty,
  drawError,
  drawName,
  drawNotes,
  drawSection,
  drawShare,
  drawWaiting,
} from "../kit/parts.js";
import { hasPeriod, readPeriodOrAll } from "../kit/period.js";
import { createTable } from "../kit/table.js";
import { listTrafficColumns } from "../kit/traffic.js";
import { drawFlame, drawGraph } from "./graph.js";

/** @import { Column } from "../kit/table.js" */

const TRAFFIC = listTrafficColumns("Calls");

/** @param {import("../main.js").Context} context */
export async function showServices({ source, parameters, root, signal }) {
  const lookback = parameters.get("lookback"); // of addresses that were shared earlier
  const period = lookback && !hasPeriod() ? { lookback } : readPeriodOrAll();
  const first = await source.readServices({ ...period, part: "counts" }, signal);
  const { start_us: start, end_us: end, graph, services, calls } = first;
  const [paths, notes] = [h("div"), h("footer", "", drawNotes(first.notes))];
  const times = start !== null && end !== null && formatPeriod(start, end);
  fill(
    root,
    h("div", "tools heading", h("h1", "", "Services"), h("span", "soft grow", times)),
    !graph &&
      !first.operations.length &&
      drawEmpty(`No ${first.notes.length ? "figures" : "spans"} in this period`),
    graph && [
      h("div", "card", drawGraph(graph)),
      h(
        "div",
        "card folds",
        drawServices(services),
        calls.length > 0 && drawDisclosure("Calls between services", drawCalls(calls)),
      ),
    ],
    paths,
    notes,
  );
  const show = (/** @type {Doc.Services} */ { flame, operations, notes: all }) => {
    fill(
      paths,
      flame && drawSection("Critical paths", flame.caption, drawFlame(flame)),
      operations.length > 0 &&
        drawSection(
          "Operations",
          "“Path” is the share of the critical paths, without the time in calls",
          drawOperations(operations),
        ),
    );
    fill(notes, drawNotes(all));
  };
  if (first.flame || !first.operations.length || !(source instanceof Server)) return show(first);
  fill(paths, drawWaiting("Reading the critical paths"));
  source.readServices(period, signal).then(show, (error) => fill(paths, drawError(error)));
}

/** @param {string[]} ids */
function drawFindings(ids) {
  const href = addressOf("findings", { id: ids.join() });
  return ids.length > 0 && h("a", { class: "chip plain", href }, plural(ids.length, "finding"));
}

/** @param {Doc.ServiceRow[]} services */
function drawServices(services) {
  const draw = (/** @type {Doc.ServiceRow} */ { service, findings, is_inferred }) => [
    is_inferred
      ? [drawName(service), h("span", "soft", "as its callers saw it")]
      : h(
          "a",
          { class: "quiet covering", href: addressOf("endpoints", { service }), "data-row": true },
          drawName(service),
        ),
    drawFindings(findings),
  ];
  /** @type {Column<Doc.ServiceRow>[]} */
  const columns = [{ name: "Service", key: (row) => row.service, draw }, ...TRAFFIC];
  return createTable("services", columns, services).element;
}

/** @param {Doc.CallRow[]} calls */
function drawCalls(calls) {
  const draw = (/** @type {Doc.CallRow} */ { caller, callee, findings }) => [
    h("span", "name", `${caller} → ${callee}`),
    drawFindings(findings),
  ];
  /** @type {Column<Doc.CallRow>[]} */
  const columns = [{ name: "Call", key: (row) => `${row.caller} ${row.callee}`, draw }, ...TRAFFIC];
  return createTable("calls", columns, calls).element;
}

/** @param {Doc.OperationRow[]} operations */
function drawOperations(operations) {
  /** @type {Column<Doc.OperationRow>[]} */
  const columns = [
    {
      name: "Operation",
      key: (row) => `${row.service} ${row.operation}`,
      draw: ({ service, operation, start_us: start, end_us: end }) => {
        const href = addressOf("requests", {
          service,
          operation,
          match: "label",
          ...(hasPeriod() && { start, end }),
        });
        return h(
          "a",
          { class: "quiet covering", href, "data-row": true },
          drawName(service, operation),
        );
      },
    },
    ...TRAFFIC,
    {
      name: "Path",
      width: 4.4,
      key: (row) => row.share,
      draw: ({ service, share }) => drawShare(share, colourOf(service), formatShare(share)),
    },
  ];
  return createTable("operations", columns, operations, { order: "-path" }).element;
}
