// The first screen of a server without data: how to get some.

import { fill, h } from "../kit/dom.js";
import { drawCode } from "../kit/parts.js";
import { openFiles, pickFiles } from "../shell/files.js";

/** @import { Server } from "../data/server.js" */

/** Those of docs/dev.md, which the tests run. @type {Record<string, string>} */
const RECIPES = {
  Django: "spanproof dev -- python manage.py runserver",
  FastAPI: "spanproof dev -- uvicorn main:app --reload",
  Flask: "spanproof dev -- flask run",
  Express: "spanproof dev -- npm start",
};

/**
 * @param {Server} server
 * @param {AbortSignal} signal
 */
export async function createWelcome(server, signal) {
  const { mode, stored } = await server.readStatus(signal);
  const hasBegun = mode !== "serve" || stored.shown_since !== null;
  const [title, text] = hasBegun
    ? [
        "Waiting for requests",
        "Use your application. Each request appears here within seconds, and so does each bug in it.",
      ]
    : [
        "Find the bugs in your application’s requests",
        "Nothing has arrived yet. Choose one of these ways; this page follows by itself.",
      ];
  const examples = h(
    "section",
    "card pad",
    h("h2", "", "Look at a recording"),
    h(
      "p",
      "soft",
      "The sample is a web shop with three bugs. Or drop a file on this page: OTLP, Jaeger, Zipkin, Parquet or an SDK’s console output.",
    ),
    h(
      "div",
      "tools",
      h("button", { class: "primary", click: () => openFiles(server, []) }, "Load the sample"),
      h("button", { click: () => pickFiles(false) }, "Open a file…"),
    ),
  );
  const ways = !hasBegun && [drawRecipes(), examples, drawSending(server)];
  const pulse = hasBegun && h("i", "pulse");
  return h("div", "welcome", h("h1", "", pulse, title), h("p", "soft", text), ways);
}

function drawRecipes() {
  const command = h("div");
  const choose = (/** @type {string} */ chosen) => {
    for (const button of buttons) button.ariaPressed = String(button.textContent === chosen);
    fill(command, drawCode(RECIPES[chosen]));
  };
  const buttons = Object.keys(RECIPES).map((name) =>
    h("button", { click: () => choose(name) }, name),
  );
  choose("Django");
  return h(
    "section",
    "card pad",
    h("h2", "", "Run your application"),
    h(
      "p",
      "soft",
      "It needs no OpenTelemetry and no change. Run this in its folder and environment:",
    ),
    h("div", { class: "segments", role: "group", "aria-label": "Framework" }, buttons),
    command,
    h(
      "p",
      "soft",
      "That starts a page of its own. Open the address on its first line, and use your application.",
    ),
  );
}

/** @param {Server} server */
function drawSending(server) {
  const variables = [
    ["OTEL_EXPORTER_OTLP_ENDPOINT", server.home.replace(/\/$/, "")],
    ["OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf"],
  ];
  const draw = (/** @type {(pair: string[]) => string} */ assign) =>
    drawCode(variables.map(assign).join("\n"));
  const commands = navigator.userAgent.includes("Windows")
    ? [
        draw(([name, value]) => `$env:${name} = "${value}"`),
        h("p", "soft", "That is for PowerShell. In cmd.exe:"),
        draw(([name, value]) => `set "${name}=${value}"`),
      ]
    : [draw(([name, value]) => `export ${name}=${value}`)];
  const token = h("code", "", "OTEL_EXPORTER_OTLP_HEADERS=Authorization=Bearer%20TOKEN");
  return h(
    "section",
    "card pad",
    h("h2", "", "Send OpenTelemetry here"),
    h("p", "soft", "Start any service that has an SDK with:"),
    commands,
    h("p", "soft small", "If the server has a token, also set ", token, "."),
  );
}
