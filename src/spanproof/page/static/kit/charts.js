// Scales, axes and bars for charts that the user zooms. Their style is that of drawing/charts.

import { svg } from "./dom.js";
import { formatDuration, formatLocal, measureZone } from "./format.js";
import { clamp } from "./lists.js";

/** @typedef {[number, number]} Interval */
/** @typedef {(value: number) => number} Scale */
/** @typedef {[number, string]} Tick */

const HUES = [0, 2, 6, 1, 3, 4, 5];
const SHADES = ["", " deep", " faint"];
const STEPS_NS = [
  ...[0, 1, 2, 3, 4, 5, 6, 7, 8, 9].flatMap((power) => [1, 2, 5].map((n) => n * 10 ** power)),
  ...[10, 20, 30, 60, 120, 300, 600, 1200, 1800, 3600, 7200, 21600, 43200].map((s) => s * 1e9),
  ...[0, 1, 2, 3, 4, 5].flatMap((power) => [1, 2, 5].map((n) => n * 10 ** power * 864e11)),
];

/**
 * The classes of a service's colour. It follows from the name alone, so it is the same in
 * every view and on every visit.
 * @param {string} service
 */
export function colourOf(service) {
  let hash = 2592; // a start with which common names, such as web and api, differ
  for (let i = 0; i < service.length; i++)
    hash = Math.imul(hash ^ service.charCodeAt(i), 0x1000193);
  return colourAt((hash >>> 8) % (HUES.length * SHADES.length));
}

/** The classes of the nth of several series. @param {number} n */
export function colourAt(n) {
  return `c${HUES[n % HUES.length]}${SHADES[Math.floor(n / HUES.length) % SHADES.length]}`;
}

/**
 * @param {Interval} domain
 * @param {Interval} range
 * @returns {Scale}
 */
export function linearScale([low, high], [from, to]) {
  const factor = (to - from) / (high - low || 1);
  return (value) => from + (value - low) * factor;
}

/**
 * @param {Interval} domain
 * @param {Interval} range
 * @returns {Scale}
 */
export function logScale([low, high], range) {
  const scale = linearScale([Math.log(low), Math.log(high)], range);
  return (value) => scale(Math.log(clamp(value, low, high)));
}

/**
 * @param {number} lengthNs
 * @param {number} nMost
 */
function chooseStep(lengthNs, nMost) {
  return STEPS_NS.find((step) => Math.floor(lengthNs / step) <= Math.max(nMost, 1)) ?? lengthNs;
}

/**
 * @param {Interval} interval
 * @param {number} step
 */
function listMultiples([low, high], step) {
  const first = Math.ceil(low / step);
  return Array.from({ length: Math.floor(high / step) - first + 1 }, (_, i) => (first + i) * step);
}

/**
 * Where three digits cannot tell the ticks apart, the later ones count from the first.
 * @param {Interval} interval
 * @param {number} nMost
 * @param {(ns: number) => string} format
 * @returns {Tick[]}
 */
export function listDurationTicks(interval, nMost, format = formatDuration) {
  const step = chooseStep(interval[1] - interval[0], nMost);
  const isFine = interval[1] > 60 * step;
  return listMultiples(interval, step).map((ns, i) => [
    ns,
    isFine && i ? `+${format(i * step)}` : format(ns),
  ]);
}

/**
 * @param {Interval} interval in microseconds since the epoch
 * @param {number} nMost
 * @returns {Tick[]}
 */
export function listTimeTicks(interval, nMost) {
  const step = Math.max(chooseStep(1000 * (interval[1] - interval[0]), nMost) / 1000, 1000);
  const from = step >= 864e8 ? 0 : step >= 216e8 ? 5 : 11;
  const to = step >= 864e8 ? 10 : step >= 6e7 ? 16 : step >= 1e6 ? 19 : 23;
  const spell = (/** @type {number} */ us) => formatLocal(us).slice(from, to).replace("T", " ");
  const zone = measureZone(interval[0]);
  const ticks = listMultiples([interval[0] + zone, interval[1] + zone], step);
  return ticks.map((us) => [us - zone, spell(us - zone)]);
}

/**
 * @param {Interval} interval in nanoseconds
 * @param {number} nMost
 * @returns {Tick[]}
 */
export function listLogTicks([low, high], nMost) {
  const all = STEPS_NS.filter((ns) => ns >= low && ns <= high);
  const round = all.filter((ns) => all.length <= nMost || /^10* /.test(formatDuration(ns)));
  const stride = Math.ceil(round.length / nMost);
  const chosen = all.length < 2 ? [low, high] : round.filter((_, i) => i % stride === 0);
  return chosen.map((ns) => [ns, formatDuration(ns)]);
}

/**
 * Vertical grid lines, each with its label, which stays within the width.
 * @param {Tick[]} ticks
 * @param {Scale} x
 * @param {{ top: number, bottom: number, label: number, width: number }} place
 */
export function drawTicks(ticks, x, { top, bottom, label, width }) {
  return ticks.flatMap(([value, text]) => {
    const half = 3.8 * text.length;
    const middle = clamp(x(value), half, width - half);
    return [
      svg("path", { class: "grid", d: `M${x(value)} ${top}V${bottom}` }),
      svg("text", { class: "dim", x: middle, y: label, "text-anchor": "middle" }, text),
    ];
  });
}

/** Bars in one row as path data. Bars that touch are merged, so the width bounds its size. */
export class Bars {
  /**
   * @param {Scale} x
   * @param {Interval} range the pixels beyond which bars are cut
   */
  constructor(x, range) {
    this.x = x;
    this.range = range;
    /** The right end by the left one, in half pixels. @type {Map<number, number>} */
    this.ends = new Map();
  }

  /**
   * @param {number} start
   * @param {number} end
   */
  add(start, end) {
    const [low, high] = this.range;
    const left = this.x(start);
    const right = this.x(end);
    if (right < low || left > high + 0.5) return;
    const from = Math.round(2 * clamp(left, low, high - 1.5));
    const to = Math.max(Math.round(2 * Math.min(right, high)), from + 3);
    if (to > (this.ends.get(from) ?? 0)) this.ends.set(from, to);
  }

  /**
   * @param {string} name the classes
   * @param {number} y
   * @param {number} height
   */
  draw(name, y, height) {
    /** @type {Interval[]} */
    const merged = [];
    for (const [from, to] of [...this.ends].sort((a, b) => a[0] - b[0])) {
      const last = merged.at(-1);
      if (last && from < last[1]) last[1] = Math.max(last[1], to);
      else merged.push([from, to]);
    }
    const parts = merged.map(([from, to]) => `M${from / 2} ${y}H${to / 2}v${height}H${from / 2}z`);
    return parts.length > 0 && svg("path", { class: name, d: parts.join("") });
  }
}

/**
 * Lets the user drag over a stretch of an element. Places are in pixels from its corner.
 * @param {HTMLElement} element
 * @param {(left: number, right: number) => void} select
 * @param {(x: number, y: number) => void} [click] for a press without a drag
 */
export function addBrush(element, select, click) {
  element.classList.add("brush");
  element.addEventListener("pointerdown", (down) => {
    if (down.button) return;
    const box = element.getBoundingClientRect();
    const from = down.clientX - box.left;
    let to = from;
    const drag = new AbortController();
    const show = (/** @type {number} */ width) => {
      element.style.setProperty("--brush-left", `${Math.min(from, to)}px`);
      element.style.setProperty("--brush-width", `${width}px`);
    };
    const follow = (/** @type {PointerEvent} */ event) => {
      to = clamp(event.clientX - box.left, 0, box.width);
      if (event.type === "pointermove") return show(Math.abs(to - from));
      drag.abort();
      show(0);
      if (event.type === "pointercancel") return;
      if (Math.abs(to - from) > 3) select(Math.min(from, to), Math.max(from, to));
      else click?.(from, down.clientY - box.top);
    };
    element.setPointerCapture(down.pointerId);
    for (const type of /** @type {const} */ (["pointermove", "pointerup", "pointercancel"])) {
      element.addEventListener(type, follow, { signal: drag.signal });
    }
  });
}
