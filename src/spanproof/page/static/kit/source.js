// A place in the source code, as a link that opens it in the user's editor.
// Sources: VS Code's manual, "Opening VS Code with URLs", whose form Cursor and Zed share; for
// JetBrains, the README of dandavison/open-in-editor.

import { h } from "./dom.js";
import { drawIcon } from "./icons.js";
import { preferences } from "./preferences.js";

/** By the scheme of their links. @type {Record<string, string>} */
export const EDITORS = {
  vscode: "VS Code",
  cursor: "Cursor",
  zed: "Zed",
  pycharm: "PyCharm",
  idea: "IntelliJ IDEA",
  webstorm: "WebStorm",
};
/** The folder of `dev`, as a file URL. */
export const project = { url: "" };
const JETBRAINS = ["pycharm", "idea", "webstorm"];

function findProject() {
  try {
    return decodeURIComponent(new URL(project.url).pathname).replace(/^\/(?=[a-z]:)/i, "");
  } catch {
    return "";
  }
}

/**
 * Null unless the path is on this machine: one such as //host/share would reach another.
 * @param {string} file
 * @param {number} line
 */
function locateInEditor(file, line) {
  const editor = Object.hasOwn(EDITORS, preferences.editor) ? preferences.editor : "vscode";
  const isAbsolute = /^([/\\]|[a-z]:[/\\])/i.test(file);
  const folder = (preferences.folder || findProject()).replace(/[/\\]+$/, "");
  const path = (isAbsolute || !folder ? file : `${folder}/${file}`).replaceAll("\\", "/");
  if (!/^(\/(?!\/)|[a-z]:\/)/i.test(path)) return null;
  const encoded = encodeURIComponent(path)
    .replaceAll("%2F", "/")
    .replace(/^(.)%3A/, "$1:");
  return JETBRAINS.includes(editor)
    ? `${editor}://open?file=${encoded}&line=${line}`
    : `${editor}://file/${encoded.replace(/^\//, "")}:${line}`;
}

/**
 * @param {string} location "file:line"
 * @param {number} nParts of the path that are shown
 */
export function drawSource(location, nParts = Infinity) {
  const [, file, line] = /^(.*?)(?::(\d+))?$/s.exec(location) ?? [];
  const href = locateInEditor(file, Number(line ?? 1));
  const title = href
    ? `Open ${location} in ${EDITORS[preferences.editor] ?? EDITORS.vscode}`
    : `${location}\nTo open it in your editor, set the project's folder in the settings.`;
  const text = (project.url ? location.replace(`${findProject()}/`, "") : location)
    .split(/(?<=[/\\])/)
    .slice(-nParts)
    .join("");
  return h(
    href ? "a" : "span",
    { class: "source", href, title },
    drawIcon("code"),
    h("code", "", text),
  );
}
