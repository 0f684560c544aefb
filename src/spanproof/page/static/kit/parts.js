// Small pieces that several views show.

import { colourOf } from "./charts.js";
import { fill, h } from "./dom.js";

/** @import { Children } from "./dom.js" */

/**
 * @param {Doc.Tone} tone
 * @param {string} text
 */
export function drawChip(tone, text) {
  return h("span", `chip ${tone}`, text);
}

/**
 * @param {Doc.LogEntry["level"]} level
 * @param {string} severity the sender's own word for it
 */
export function drawLevel(level, severity) {
  const tone =
    level === "error" || level === "fatal" ? "error" : level === "warn" ? "warning" : "plain";
  return (level || severity) && drawChip(tone, level ?? severity);
}

/**
 * "● service · operation".
 * @param {string} service
 * @param {string} name
 * @param {boolean} isBrief whether only the dot stands for the service
 */
export function drawName(service, name = "", isBrief = false) {
  const rest = name && ` · ${name}`;
  const dot = h("i", `dot ${colourOf(service)}`);
  const words = isBrief ? name : [h("span", name ? "service" : "", service, name && " · "), name];
  return h("span", { class: "name", title: service + rest }, dot, words);
}

/** Names and values; those without a value are omitted. @param {[string, Children][]} facts */
export function drawFacts(facts) {
  const pairs = facts.filter(([, value]) => value);
  const items = pairs.map(([name, value]) => [h("dt", "", name), h("dd", "", value)]);
  return items.length > 0 && h("dl", "", items);
}

/** @param {string[]} notes */
export function drawNotes(notes) {
  return notes.filter(Boolean).map((note) => h("p", "soft small", note));
}

/**
 * @param {string} title
 * @param {string} about
 * @param {Children[]} content
 */
export function drawSection(title, about, ...content) {
  const heading = h("h2", "", title, " ", h("span", "soft small", about));
  return h("section", "", heading, h("div", "card", ...content));
}

/**
 * @param {string} summary
 * @param {Children[]} content
 */
export function drawDisclosure(summary, ...content) {
  return h("details", "", h("summary", "", summary), ...content);
}

/**
 * Lines to paste elsewhere. Without access to the clipboard, they are selected.
 * @param {string | HTMLElement[]} text
 */
export function drawCode(text) {
  const lines = h("pre", "", text);
  const click = () => {
    getSelection()?.selectAllChildren(lines);
    navigator.clipboard?.writeText(lines.textContent).then(
      () => fill(button, "Copied"),
      () => {},
    );
  };
  const button = h("button", { click }, "Copy");
  return h("div", "code", lines, button);
}

/**
 * @param {string} label
 * @param {[string, string][]} options values and their texts
 * @param {string} chosen
 * @param {(value: string) => void} [choose]
 */
export function drawSelect(label, options, chosen, choose) {
  const items = options.map(([value, text]) =>
    h("option", { value, selected: value === chosen }, text),
  );
  const select = h("select", { "aria-label": label }, items);
  select.addEventListener("change", () => choose?.(select.value));
  return select;
}

/**
 * @param {string} label
 * @param {Children} value
 */
export function drawFigure(label, value) {
  return h("div", "", h("b", "", value), h("span", "soft small", label));
}

/**
 * A share from 0 to 1 as a bar behind its text.
 * @param {number} share
 * @param {string} colour
 * @param {Children} text
 */
export function drawShare(share, colour, text) {
  return h("span", { class: `share ${colour}`, style: { "--share": `${100 * share}%` } }, text);
}

/**
 * In place of a view that has no data at all.
 * @param {string} title
 * @param {Children[]} content
 */
export function drawEmpty(title, ...content) {
  return h("div", "empty", h("h2", "", title), ...content);
}

/** What went wrong with the page, which is no failure of the user's system. @param {unknown} error */
export function drawError(error, lead = "") {
  const text = lead + (error instanceof Error ? error.message : String(error));
  return h("p", { class: "notice warning", role: "alert" }, text[0].toUpperCase() + text.slice(1));
}

/** @param {string} text */
export function drawWaiting(text) {
  return h("p", { class: "waiting", role: "status" }, h("progress", { "aria-label": text }), text);
}
