// The keys that work in every view. A view marks its rows with data-row, and buttons with data-key.

import { bindKeys } from "../kit/dom.js";

export const KEYS = {
  "/": "search",
  "1 2 3 …": "go to a view",
  "j k": "next and previous row; Enter opens it",
  "r m": "resolve or mute a finding; u undoes it",
  p: "pause or resume a live list",
  "?": "this menu",
};

/** @param {number} step */
function moveToRow(step) {
  const all = /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll("main [data-row]"));
  const rows = [...all].filter((row) => row.checkVisibility());
  const at = rows.findIndex((row) => row.closest("[role=row], li")?.matches(":focus-within"));
  rows[at < 0 ? 0 : at + step]?.focus();
}

/** In a row, that row's button; or else one that is in no row. @param {string} key */
function pressButton(key) {
  const all = /** @type {NodeListOf<HTMLElement>} */ (
    document.querySelectorAll(`[data-key=${key}]`)
  );
  [...all]
    .find((button) => button.closest("[role=row]")?.matches(":focus-within") ?? true)
    ?.click();
}

/**
 * @param {HTMLElement[]} links to the views
 * @param {{ field?: HTMLInputElement, settings: HTMLElement }} header
 */
export function bindPageKeys(links, { field, settings }) {
  bindKeys(document.documentElement, {
    ...Object.fromEntries(links.map((link, i) => [i + 1, () => link.click()])),
    ...Object.fromEntries([..."rmup"].map((key) => [key, () => pressButton(key)])),
    "/": () => {
      field?.focus();
      field?.select();
    },
    j: () => moveToRow(1),
    k: () => moveToRow(-1),
    "?": () => settings.click(),
  });
}
