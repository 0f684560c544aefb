// Numbers to three significant digits and counts, as findings/durations.py has them; and times.

import { preferences } from "./preferences.js";

/** @type {Record<string, number>} */
const UNITS_NS = { d: 864e11, h: 36e11, min: 6e10, s: 1e9, ms: 1e6, µs: 1e3, ns: 1 };
const UNITS = Object.entries(UNITS_NS);
const WHOLE = new Intl.NumberFormat("en-US");
const DAY = new Intl.DateTimeFormat("en-US", { month: "short", day: "numeric", timeZone: "UTC" });
const ROUNDED = new Intl.NumberFormat("en-US", { maximumSignificantDigits: 3 });

/** @param {number | null} value */
export function formatNumber(value) {
  return value === null ? "–" : ROUNDED.format(value);
}

/** @param {number | null} perSecond */
export function formatRate(perSecond) {
  if (!perSecond) return perSecond === null ? "–" : "0/s";
  return perSecond < 0.01 ? "< 0.01/s" : `${formatNumber(Number(perSecond.toFixed(2)))}/s`;
}

/** For an axis of counts, whose fractions stay without a label. @param {number} n */
export function formatWhole(n) {
  return Number.isInteger(n) ? formatCount(n) : "";
}

/** Exact below a million. @param {number} n */
export function formatCount(n) {
  return n < 1e6 ? WHOLE.format(n) : `${formatNumber(n / 1e6)} M`;
}

/**
 * @param {number} n
 * @param {string} noun
 */
export function plural(n, noun) {
  return `${formatCount(n)} ${noun}${n === 1 ? "" : noun.endsWith("s") ? "es" : "s"}`;
}

/** Only none reads as 0 %, and only all as 100 %. @param {number} share */
export function formatShare(share) {
  if (share > 0 && share < 0.001) return "< 0.1 %";
  return share < 1 && share > 0.999 ? "> 99.9 %" : `${formatNumber(100 * share)} %`;
}

/** @param {number} bytes */
export function formatBytes(bytes) {
  const power = Math.min(Math.floor(Math.log10(Number(bytes.toPrecision(3)) || 1) / 3), 4);
  return `${formatNumber(bytes / 1000 ** power)} ${["B", "kB", "MB", "GB", "TB"][power]}`;
}

/**
 * "149 ms", and from a minute on "2 min 3 s".
 * @param {number | null} ns
 * @returns {string}
 */
export function formatDuration(ns) {
  if (ns === null) return "–";
  if (ns < 0) return `−${formatDuration(-ns)}`;
  const findUnit = (/** @type {number} */ time) => UNITS.findIndex(([, size]) => time >= size);
  const step = ns < UNITS_NS.min ? 0 : UNITS[findUnit(ns) + 1][1];
  const rounded = step ? Math.round(ns / step) * step : Math.round(Number(ns.toPrecision(3)));
  if (!rounded) return "0 s";
  const [name, size] = UNITS[findUnit(rounded)];
  if (size < UNITS_NS.min) return `${rounded / size} ${name}`;
  const [lesser, part] = UNITS[findUnit(rounded) + 1];
  const rest = Math.round((rounded % size) / part);
  return `${formatCount(Math.floor(rounded / size))} ${name}${rest ? ` ${rest} ${lesser}` : ""}`;
}

/** A check's sentence with its durations to three digits. @param {string} text */
export function roundDurations(text) {
  return text
    .replace(/(?<![\w.])(\d{1,3}\.\d{1,3}) (µs|ms|s)\b/g, (_, n, unit) =>
      formatDuration(Math.round(n * UNITS_NS[unit])),
    )
    .replace(/(?<![\w.])([\d.]+ (?:µs|ms|s)) to \1\b/g, "$1");
}

/** @param {number} ns */
export function formatChange(ns) {
  return `${ns > 0 ? "+" : ""}${formatDuration(ns)}`;
}

/** "250ms", "1,5 s" or "1m30s" in nanoseconds. Throws for anything else. @param {string} text */
export function parseDuration(text) {
  const amount = /(\d{1,20}(?:\.\d{0,20}|,\d\d?)?|\.\d{1,20}) *([nuµμm]?s|min|[mhd]) */g;
  const lower = text.trim().toLowerCase();
  if (lower !== "0" && (!lower || lower.replace(amount, ""))) {
    throw new Error(`“${text}” is not a duration such as 250ms or 1.5s`);
  }
  let ns = 0;
  for (const [, number, unit] of lower.matchAll(amount)) {
    const size = UNITS_NS[unit.replace(/^[uμ]s$/, "µs").replace(/^m$/, "min")];
    ns += Number(number.replace(",", ".")) * size;
  }
  return Math.round(ns);
}

/** "2026-03-01T14:05:00.000", in UTC. @param {number} us */
export function formatIso(us) {
  return new Date(Math.floor(us / 1000)).toISOString().slice(0, -1);
}

/** By how many microseconds the user's clock is ahead of UTC. @param {number} us */
export function measureZone(us) {
  return preferences.clock === "utc" ? 0 : -6e7 * new Date(us / 1000).getTimezoneOffset();
}

/** As `formatIso`, on the user's clock. @param {number} us */
export function formatLocal(us) {
  return formatIso(us + measureZone(us));
}

/** The inverse of that. @param {string} text */
export function parseLocal(text) {
  return 1000 * Date.parse(preferences.clock === "utc" ? `${text}Z` : text);
}

/** "14:05:00.000". @param {number} us */
export function formatClock(us) {
  return formatLocal(us).slice(11);
}

/** "2026-03-01 14:05:00 UTC+1". @param {number} us */
export function formatMoment(us) {
  const minutes = Math.round(measureZone(us) / 6e7);
  const [hours, rest] = [Math.floor(Math.abs(minutes) / 60), Math.abs(minutes) % 60];
  const zone = minutes ? `${minutes > 0 ? "+" : "−"}${hours}${rest ? `:${rest}` : ""}` : "";
  return `${formatLocal(us).slice(0, 19).replace("T", " ")} UTC${zone}`;
}

/** "2 min ago"; or the date, if it is long ago or yet to come. @param {number} us */
export function formatAgo(us) {
  const seconds = Date.now() / 1000 - us / 1e6;
  const local = formatLocal(us);
  if (Math.abs(seconds) > 300 * 864e2) return local.slice(0, 10);
  if (seconds < -60 || seconds >= 864e2)
    return `${DAY.format(new Date(`${local}Z`))}, ${local.slice(11, 16)}`;
  if (seconds < 60) return seconds < 10 ? "just now" : `${10 * Math.floor(seconds / 10)} s ago`;
  return seconds < 3600
    ? `${Math.floor(seconds / 60)} min ago`
    : `${Math.floor(seconds / 3600)} h ago`;
}

/**
 * @param {number} startUs
 * @param {number} endUs
 */
export function formatPeriod(startUs, endUs) {
  const [start, end] = [startUs, endUs].map(formatMoment);
  if (start === end) return start;
  return `${start.slice(0, 19)} to ${end.slice(start.slice(0, 10) === end.slice(0, 10) ? 11 : 0)}`;
}
