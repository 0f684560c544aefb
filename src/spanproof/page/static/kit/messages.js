// Short messages at the bottom of the window, about what the user has just done.

import { fill, h } from "./dom.js";
import { drawIcon } from "./icons.js";

/** @import { Children } from "./dom.js" */

const SHOWN_MS = 12_000;
let timer = 0;

export const messages = h("div", { class: "messages", "aria-live": "polite" });

/**
 * It replaces the last message.
 * @param {Children} content
 * @param {boolean} stays until it is dismissed
 */
export function showMessage(content, stays = false) {
  const click = () => fill(messages);
  const dismiss = h("button", { class: "bare", "aria-label": "Dismiss", click }, drawIcon("close"));
  fill(messages, h("div", "", h("div", "grow", content), dismiss));
  clearTimeout(timer);
  if (!stays) timer = setTimeout(click, SHOWN_MS);
}
