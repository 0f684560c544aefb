// A fresh start between two tries: hide or delete all that has arrived so far.

import { addressOf, navigate, readAddress } from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import { formatMoment, plural } from "../kit/format.js";
import { drawIcon } from "../kit/icons.js";
import { createMenu, drawChoice } from "../kit/menu.js";
import { showMessage } from "../kit/messages.js";
import { drawError } from "../kit/parts.js";

/** The lists to turn to from views of one thing, which may be gone. @type {Record<string, string>} */
const LISTS = {
  finding: "findings",
  endpoint: "endpoints",
  trace: "requests",
  compare: "requests",
  why: "requests",
};

/**
 * @param {import("../data/server.js").Server} server
 * @param {import("../data/feed.js").Feed} feed
 */
export function createClearing(server, feed) {
  const strip = h("div");

  /** @param {Doc.Status} status */
  function showHidden({ stored: { hidden_spans, shown_since } }) {
    const since = shown_since && formatMoment(1000 * Date.parse(shown_since));
    const undo = h("button", { class: "link", click: () => clear("unhide") }, "Show all again");
    const text = `This try began at ${since}; ${plural(hidden_spans, "earlier span")} hidden. `;
    fill(strip, hidden_spans > 0 && h("p", "strip note", text, undo));
  }

  /** @param {"hide" | "unhide" | "delete"} mode */
  async function clear(mode) {
    try {
      await server.clear(mode);
    } catch (error) {
      return showMessage(drawError(error), true);
    }
    if (mode === "delete") showMessage("All data was deleted.");
    const { view } = readAddress();
    await feed.refresh(); // which opens the view again
    if (mode !== "unhide" && Object.hasOwn(LISTS, view)) navigate(addressOf(LISTS[view]));
  }

  const label = [drawIcon("clear"), h("span", "", "Clear data")];
  const { element } = createMenu({ title: "Clear data", class: "clear" }, label, (close) => {
    const act = (/** @type {"hide" | "delete"} */ mode) => () => {
      close();
      clear(mode);
    };
    const confirm = h(
      "button",
      { class: "toned warning", click: act("delete") },
      "Delete for good",
    );
    const cancel = h("button", { click: close }, "Cancel");
    const ask = () => {
      const question = "Delete all spans, logs, metrics and findings? This cannot be undone.";
      deleting.replaceWith(h("div", "fields", h("p", "", question), confirm, cancel));
      cancel.focus();
    };
    const deleting = drawChoice("Delete all data…", "Removes it from the disk.", ask);
    const hiding = "Hides what has arrived so far. You can bring it back.";
    return [drawChoice("Start a new try", hiding, act("hide")), deleting];
  });
  const show = () => server.readStatus().then(showHidden, () => {});
  show();
  return { element, strip, show };
}
