// The menu of files, preferences and keys.

import { navigate } from "../kit/address.js";
import { h } from "../kit/dom.js";
import { drawIcon } from "../kit/icons.js";
import { createMenu, drawChoice } from "../kit/menu.js";
import { drawFacts, drawSelect } from "../kit/parts.js";
import { preferences, savePreferences } from "../kit/preferences.js";
import { EDITORS } from "../kit/source.js";
import { pickFiles } from "./files.js";
import { KEYS } from "./keys.js";

/** @param {Partial<typeof preferences>} changes */
function apply(changes) {
  savePreferences(changes);
  navigate(location.hash);
}

/** @param {import("../data/server.js").Server | null} server */
export function createSettings(server) {
  const properties = {
    "aria-label": "Files, settings and keys",
    title: "Files, settings and keys",
  };
  return createMenu(properties, drawIcon("more"), (close) => {
    const pick = (/** @type {boolean} */ toAdd) => () => {
      close();
      pickFiles(toAdd);
    };
    const editor = drawSelect("Editor", Object.entries(EDITORS), preferences.editor, (editor) =>
      apply({ editor }),
    );
    const folder = h("input", {
      value: preferences.folder,
      placeholder: "for relative paths",
      spellcheck: "false",
    });
    folder.addEventListener("change", () => apply({ folder: folder.value.trim() }));
    const clocks = Object.entries({ local: "Local time", utc: "UTC" });
    const clock = drawSelect("Times", clocks, preferences.clock, (clock) => apply({ clock }));
    return [
      server && [
        drawChoice("Open a file…", "Shows it alone, until you close it.", pick(false)),
        !server.fileId &&
          drawChoice("Add a file to this data…", "Stores it with the rest.", pick(true)),
      ],
      h(
        "div",
        "fields",
        h("label", "", "Editor", editor),
        h("label", "", "Project folder", folder),
        h("label", "", "Times", clock),
      ),
      h("div", "fields keys", drawFacts(Object.entries(KEYS))),
    ];
  });
}
