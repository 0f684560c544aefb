// Buttons that lead to other views, and the one that copies the address of the open view.

import { addressOf } from "./address.js";
import { h } from "./dom.js";
import { showMessage } from "./messages.js";
import { drawCode } from "./parts.js";

/** Without access to the clipboard, it shows the address. @param {() => void} [prepare] */
export function drawCopyLink(prepare) {
  const click = async () => {
    prepare?.();
    try {
      await navigator.clipboard.writeText(location.href);
      showMessage("The link was copied.");
    } catch {
      showMessage(drawCode(location.href), true);
    }
  };
  return h("button", { click }, "Copy link");
}

/**
 * A function that draws the link to a view, unless a report lacks that view.
 * @param {import("../main.js").Context["source"]} source
 * @returns {(text: string, view: string, values: import("./address.js").Values) => HTMLElement | false}
 */
export function offerViews(source) {
  return (text, view, values) =>
    source.listViews().includes(view === "endpoint" ? "endpoints" : view) &&
    h("a", { class: "button", href: addressOf(view, values) }, text);
}
