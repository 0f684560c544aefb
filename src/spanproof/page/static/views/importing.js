// Getting data in: how to send some, and files that are chosen or dropped anywhere on the page.

import { addressOf, navigate } from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import { plural } from "../kit/format.js";
import { drawCode, drawError, drawNotes, drawSection, drawWaiting } from "../kit/parts.js";

/** @import { Server } from "../data/server.js" */

const picker = h("input", { type: "file", multiple: true, hidden: true });

/** @param {Server} server */
export function createImporter(server) {
  const messages = h("div", { class: "messages", "aria-live": "polite" });

  /** @param {File[]} files */
  async function importFiles(files) {
    for (const file of files) {
      const message = h("div", "", drawWaiting(`Reading ${file.name}`));
      messages.append(message);
      const result = await server.importFile(file).then(
        (imported) => {
          navigate(addressOf("findings"));
          return drawImported(file.name, imported);
        },
        (error) => drawError(`Not imported: ${error.message}`),
      );
      fill(message, result, h("button", { click: () => message.remove() }, "Dismiss"));
    }
  }

  picker.addEventListener("change", () => {
    importFiles([...(picker.files ?? [])]);
    picker.value = "";
  });
  for (const type of /** @type {const} */ (["dragover", "dragleave", "drop"])) {
    addEventListener(type, (event) => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      document.body.classList.toggle("dropping", type === "dragover");
      if (type === "drop") importFiles([...event.dataTransfer.files]);
    });
  }
  return { messages, button: [h("button", { click: () => picker.click() }, "Import"), picker] };
}

/**
 * @param {string} name
 * @param {Doc.Imported} imported
 */
function drawImported(name, { format, spans, log_records, data_points, notes }) {
  const amounts = [
    plural(spans, "span"),
    log_records && plural(log_records, "log record"),
    data_points && plural(data_points, "data point"),
  ];
  const text = `Stored ${amounts.filter(Boolean).join(", ")} from ${name} (${format}).`;
  return h("div", `notice ${notes.length ? "warning" : "note"}`, text, drawNotes(notes));
}

/** The first screen of a server without data. @param {Server} server */
export function drawWelcome(server) {
  const variables =
    `export OTEL_EXPORTER_OTLP_ENDPOINT=${server.base.replace(/\/$/, "")}\n` +
    "export OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf";
  const token = h("code", "", "OTEL_EXPORTER_OTLP_HEADERS=Authorization=Bearer%20TOKEN");
  const sending = h(
    "div",
    "pad",
    h("p", "", "Start any service that has an OpenTelemetry SDK with:"),
    drawCode(variables),
    h("p", "soft small", "If the server has a token, also set ", token, "."),
    h("p", "", "Findings appear here some seconds after a trace is complete."),
  );
  const dropping = h(
    "div",
    "drop",
    h(
      "p",
      "",
      "Drop a file on this page: OTLP, Jaeger, Zipkin, Parquet, a log with an SDK's console output, or any other format that spanproof reads.",
    ),
    h("button", { class: "primary", click: () => picker.click() }, "Choose a file"),
  );
  const sections = [
    drawSection("Send telemetry", "", sending),
    drawSection("Or import a file", "", dropping),
  ];
  return h("div", { class: "halves", id: "welcome" }, sections);
}
