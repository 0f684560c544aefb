// The form of a search, and the query that its address stands for.

import { Server } from "../data/server.js";
import { addressOf, navigate, toQuery } from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import { formatIso, parseDuration } from "../kit/format.js";
import { drawSelect } from "../kit/parts.js";

const CONDITIONS = [
  "service",
  "operation",
  "match",
  "status",
  "min_duration",
  "max_duration",
  "finding",
  "start",
  "end",
];
const SUGGESTIONS_MAX = 2000;
const PERIODS = {
  "": "any time",
  "5m": "last 5 minutes",
  "15m": "last 15 minutes",
  "1h": "last hour",
  "24h": "last day",
};

/** The query for /api/view/search. @param {URLSearchParams} parameters */
export function readQuery(parameters) {
  const query = toQuery(Object.fromEntries(CONDITIONS.map((name) => [name, parameters.get(name)])));
  const last = parameters.get("last");
  if (last) query.set("start", String(1000 * Date.now() - Math.round(parseDuration(last) / 1000)));
  // Pairs stand apart by spaces, and a value with spaces is quoted as in JSON.
  const pairs = /([^\s=]+)(?:\s*=\s*("(?:[^"\\]|\\["\\/bfnrt])*"|\S*))?/g;
  for (const [, key, value] of (parameters.get("attributes") ?? "").matchAll(pairs)) {
    const plain = /^"(?:[^"\\]|\\["\\/bfnrt])*"$/.test(value) ? JSON.parse(value) : value;
    query.append("attribute", value === undefined ? key : `${key}=${plain}`);
  }
  return query;
}

/**
 * @param {import("../main.js").Context} context
 * @param {Doc.Card[]} cards
 */
export function drawQueryForm({ source, parameters, signal }, cards) {
  /** @type {Record<string, HTMLInputElement | HTMLSelectElement>} */
  const fields = {};
  /** @type {(name: string, label: string, properties: import("../kit/dom.js").Properties) => HTMLElement} */
  const drawField = (name, label, properties) => {
    fields[name] = h("input", { value: parameters.get(name), spellcheck: "false", ...properties });
    return h("label", name, label, fields[name]);
  };
  /** @type {(name: string, label: string, options: [string, string][]) => HTMLElement} */
  const drawChoice = (name, label, options) => {
    const chosen = parameters.get(name) ?? "";
    if (!options.some(([value]) => value === chosen)) options.push([chosen, chosen]);
    fields[name] = drawSelect(label, options, chosen);
    return h("label", name, label, fields[name]);
  };
  /** @type {(name: string, label: string) => HTMLElement} */
  const drawTime = (name, label) => {
    const us = Number(parameters.get(name));
    const change = () => fields.last && Object.assign(fields.last, { value: "" });
    return drawField(name, label, {
      type: "datetime-local",
      step: 1,
      value: us > 0 && us < 1e16 && formatIso(us),
      change,
    });
  };
  const [services, operations] = ["services", "operations"].map((id) => h("datalist", { id }));
  /** @type {(list: HTMLElement, names: Promise<string[]>) => void} */
  const suggest = (list, names) =>
    names.then(
      (all) =>
        fill(
          list,
          all.slice(0, SUGGESTIONS_MAX).map((value) => h("option", { value })),
        ),
      () => {}, // names can be typed all the same
    );
  const submit = () => {
    const values = Object.fromEntries(
      Object.entries(fields).map(([name, field]) => [name, field.value.trim()]),
    );
    const [start, end] = [values.start, values.end].map(
      (text) => !values.last && text && 1000 * Date.parse(`${text}Z`),
    );
    const match = values.operation === parameters.get("operation") && parameters.get("match");
    navigate(
      addressOf("search", { ...values, start, end, match, compare: parameters.get("compare") }),
    );
  };
  // No form element: a notebook's frame would refuse to submit it.
  const form = h(
    "div",
    { class: "card pad query", role: "search" },
    drawField("service", "Service", {
      list: "services",
      placeholder: "any",
      focus: () => suggest(services, source.listServices(signal)),
    }),
    drawField("operation", "Operation", {
      list: "operations",
      placeholder: "any",
      focus: () =>
        fields.service.value &&
        suggest(operations, source.listOperations(fields.service.value, signal)),
    }),
    drawField("attributes", "Attributes", { placeholder: 'e.g. http.route=/cart city="New York"' }),
    drawField("min_duration", "At least", { placeholder: "e.g. 100ms" }),
    drawField("max_duration", "At most", { placeholder: "e.g. 2s" }),
    drawChoice("status", "Status", Object.entries({ "": "any", error: "error", ok: "no error" })),
    drawChoice("finding", "Finding", [["", "any or none"], ...cards.map(toOption)]),
    source instanceof Server && drawChoice("last", "Time", Object.entries(PERIODS)),
    drawTime("start", "From (UTC)"),
    drawTime("end", "Until (UTC)"),
    h("button", { class: "primary", click: submit }, "Search"),
    services,
    operations,
  );
  form.addEventListener("keydown", (event) => {
    if (event.key === "Enter" && event.target instanceof HTMLInputElement) submit();
  });
  return form;
}

/**
 * @param {Doc.Card} card
 * @returns {[string, string]}
 */
function toOption({ id, code, message }) {
  return [id, `${code}: ${message.length > 80 ? `${message.slice(0, 79)}…` : message}`];
}
