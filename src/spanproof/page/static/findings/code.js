// The user's code in a finding: the lines at fault, the frames that led there, and the edit.

import { h } from "../kit/dom.js";
import { drawCode } from "../kit/parts.js";
import { drawSource } from "../kit/source.js";

/** What is copied is the whole diff, as `git apply` takes it. @param {string} diff */
export function drawDiff(diff) {
  const lines = diff.split(/(?<=\n)/).map((line, nth) => {
    const tone = nth < 2 || line[0] === "@" ? "soft" : { "+": "added", "-": "removed" }[line[0]];
    return h("span", tone ?? "", line);
  });
  return h("div", "diff", drawCode(lines));
}

/** Only the first has the lines around it. @param {Doc.ShownFrame[]} frames */
export function drawFrames(frames) {
  return frames.map((frame, nth) =>
    h(
      "div",
      "excerpt",
      h(
        "p",
        "tools small",
        frame.is_caller && h("span", "soft", "called from"),
        drawSource(`${frame.path}:${frame.line}`),
        frame.function && h("span", "soft", `in ${frame.function}`),
        frame.label && h("b", "toned", frame.label),
      ),
      frame.lines.length > 0 && drawLines(frame, nth === 0),
    ),
  );
}

/**
 * @param {Doc.ShownFrame} frame
 * @param {boolean} hasContext
 */
function drawLines({ lines, first, line, is_caller }, hasContext) {
  const rows = lines
    .map((text, i) => ({ text, number: first + i }))
    .filter(({ number }) => hasContext || number === line);
  const indent = Math.min(...rows.flatMap(({ text }) => (text ? text.search(/\S/) : [])));
  return h(
    "pre",
    "",
    rows.map(({ text, number }) =>
      h(
        "span",
        { class: number === line && !is_caller ? "at-fault" : "", "data-line": number },
        `${text.slice(indent)}\n`,
      ),
    ),
  );
}
