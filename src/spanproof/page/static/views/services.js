// Who calls whom, how often and how fast, and where the time of requests goes.

import { follow, Server } from "../data/server.js";
import { addressOf } from "../kit/address.js";
import { fill, h, patch } from "../kit/dom.js";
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
export async function showServices(context) {
  const { source, root, signal } = context;
  const read = (/** @type {string | null} */ part) =>
    source.readServices({ ...readPeriodOrAll(), part }, signal);
  const first = await read("counts");
  const [services, calls] = [createServices(), createCalls()];
  const [period, picture, paths, notes] = [h("span", "soft grow"), h("div"), h("div"), h("footer")];
  const folded = drawDisclosure("Calls between services", calls.element);
  const tables = h("div", "card folds", services.element, folded);
  fill(
    root,
    h("div", "tools heading", h("h1", "", "Services"), period),
    picture,
    tables,
    paths,
    notes,
  );
  let hasPaths = false; // they take long to read, so they are read once

  /** @param {Doc.Services} whole */
  function showPaths({ flame, operations, notes: all }) {
    const about = "“Path” is the share of the critical paths, without the time in calls";
    fill(
      paths,
      flame && drawSection("Critical paths", flame.caption, drawFlame(flame)),
      operations.length > 0 && drawSection("Operations", about, drawOperations(operations)),
    );
    fill(notes, drawNotes(all));
  }

  /** @param {Doc.Services} counts */
  function show(counts) {
    const { start_us: start, end_us: end, graph, operations } = counts;
    const nothing =
      !operations.length &&
      drawEmpty(`No ${counts.notes.length ? "figures" : "spans"} in this period`);
    fill(period, start !== null && end !== null && formatPeriod(start, end));
    patch(
      picture,
      h("div", "", graph ? h("div", { class: "card", id: "graph" }, drawGraph(graph)) : nothing),
    );
    [tables.hidden, folded.hidden] = [!graph, !counts.calls.length];
    services.show(counts.services);
    calls.show(counts.calls);
    if (hasPaths) return;
    hasPaths = operations.length > 0;
    if (!hasPaths || !(source instanceof Server)) return showPaths(counts);
    fill(paths, drawWaiting("Reading the critical paths"));
    read(null).then(showPaths, (error) => fill(paths, drawError(error)));
  }

  show(first);
  follow(context, first, () => read("counts"), show);
}

/** @param {string[]} ids */
function drawFindings(ids) {
  const href = addressOf("findings", { id: ids.join() });
  return ids.length > 0 && h("a", { class: "chip plain", href }, plural(ids.length, "finding"));
}

function createServices() {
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
  return createTable("services", columns, [], { idOf: (row) => row.service });
}

function createCalls() {
  const draw = (/** @type {Doc.CallRow} */ { caller, callee, findings }) => [
    h("span", "name", `${caller} → ${callee}`),
    drawFindings(findings),
  ];
  /** @type {Column<Doc.CallRow>[]} */
  const columns = [{ name: "Call", key: (row) => `${row.caller} ${row.callee}`, draw }, ...TRAFFIC];
  return createTable("calls", columns, []);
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
      draw: ({ share }) => drawShare(share, "note", formatShare(share)),
    },
  ];
  return createTable("operations", columns, operations, { order: "-path" }).element;
}
