// The period that all views share: "last=15m", or "start" and "end" in microseconds.
// What is malformed counts as absent, so that the menu can set it right.

import { readAddress } from "./address.js";
import { parseDuration } from "./format.js";

/** @param {string} name of a parameter */
export function readMoment(name) {
  const us = Number(readAddress().parameters.get(name));
  return us > 0 && us < 9e15 ? Math.round(us) : null;
}

/** The length of a period that ends now, as it was written and in microseconds. */
export function readLast() {
  const text = readAddress().parameters.get("last") ?? "";
  try {
    return { text, us: Math.round(parseDuration(text) / 1000) };
  } catch {
    return null;
  }
}

/** An end that is open is null. */
export function readPeriod() {
  const last = readLast();
  if (last) return { start: Math.max(1000 * Date.now() - last.us, 1), end: null };
  return { start: readMoment("start"), end: readMoment("end") };
}

/** For the routes that would otherwise count only the last minutes. */
export function readPeriodOrAll() {
  const period = readPeriod();
  return period.start || period.end ? period : { lookback: "all" };
}

export function hasPeriod() {
  return !("lookback" in readPeriodOrAll());
}
