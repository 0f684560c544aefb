// What can be asked about a stretch of time that the user has selected.

import { Server } from "../data/server.js";
import { addressOf, changeAddress } from "../kit/address.js";
import { h } from "../kit/dom.js";
import { formatDuration, formatIso, formatMoment } from "../kit/format.js";
import { drawCode } from "../kit/parts.js";

/** @import { Interval } from "../kit/charts.js" */
/** @import { Context } from "../main.js" */

const BASELINE_TRACES = 100;

/**
 * The time before a stretch: as long as the stretch, or longer if that has too few traces.
 * @param {Interval} stretch
 * @param {Doc.Hit[]} hits
 * @returns {Interval}
 */
export function chooseBaseline([start, end], hits) {
  const earlier = Float64Array.from(hits, (hit) => hit.start_us || start).filter(
    (us) => us < start,
  );
  const enough = earlier.sort().slice(-BASELINE_TRACES)[0] ?? start;
  return [Math.max(Math.min(2 * start - end, enough), 0), start];
}

/**
 * @param {Context["source"]} source
 * @param {Interval[]} stretches
 * @param {boolean} isFiltered
 * @param {() => void} clear
 */
export function drawQuestion(source, [during, before], isFiltered, clear) {
  if (!during)
    return h(
      "span",
      "soft small",
      "Drag over a stretch to ask why it differs from the time before.",
    );
  const [start, end] = during;
  const why = addressOf("why", {
    before_start: before[0],
    before_end: start,
    during_start: start,
    during_end: end,
  });
  const zoom = changeAddress({
    start,
    end,
    stretch: null,
    last: null,
  });
  return [
    source instanceof Server
      ? h("a", { class: "button primary", href: why }, "Why?")
      : drawCode(
          `spanproof why ${source.files} --at ${formatIso(start)}Z --window ${Math.ceil((end - start) / 1e6)}s`,
        ),
    h("a", { class: "button", href: zoom }, "Zoom in"),
    source instanceof Server &&
      h("a", { class: "button", href: addressOf("services", { start, end }) }, "Its services"),
    h("button", { click: clear }, "Deselect"),
    h("span", "soft", `${formatDuration(1000 * (end - start))} from ${formatMoment(start)}`),
    isFiltered &&
      h("span", "", "“Why” compares all requests of the stretch, not only these matches."),
  ];
}
