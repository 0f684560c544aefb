// A button that opens a small panel below it. Esc or a click elsewhere closes that.

import { fill, h } from "./dom.js";

/** @import { Children, Properties } from "./dom.js" */

/**
 * @param {Properties} properties of the button
 * @param {Children} label
 * @param {(close: () => void) => Children} draw called each time that it opens
 */
export function createMenu(properties, label, draw) {
  const panel = h("div", { class: "menu", popover: "auto" });
  const button = h("button", properties, label);
  button.popoverTargetElement = panel;
  panel.addEventListener("beforetoggle", (event) => {
    if (/** @type {ToggleEvent} */ (event).newState !== "open") return;
    const box = button.getBoundingClientRect();
    panel.style.setProperty("--top", `${box.bottom + 4}px`);
    panel.style.setProperty("--right", `${innerWidth - box.right}px`);
    fill(
      panel,
      draw(() => panel.hidePopover()),
    );
  });
  return { button, element: h("div", "", button, panel) };
}

/**
 * @param {string} name
 * @param {string} explanation
 * @param {() => unknown} click
 */
export function drawChoice(name, explanation, click) {
  const about = explanation && h("span", "soft small", explanation);
  return h("button", { class: "choice", click }, h("b", "", name), about);
}
