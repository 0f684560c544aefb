// The button that copies the address of the open view.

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
