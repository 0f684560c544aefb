// The period that all views share: "last=15m", or "start" and "end" in microseconds.

import { readAddress } from "./address.js";
import { parseDuration } from "./format.js";

/** An end that is open is null. Throws for a malformed duration. */
export function readPeriod() {
  const { parameters } = readAddress();
  const last = parameters.get("last");
  if (last) return { start: 1000 * Date.now() - Math.round(parseDuration(last) / 1000), end: null };
  const [start, end] = ["start", "end"].map((name) => {
    const us = Number(parameters.get(name));
    return us > 0 && us < 9e15 ? Math.round(us) : null;
  });
  return { start, end };
}

/** For the routes that would otherwise count only the last minutes. */
export function readPeriodOrAll() {
  const period = readPeriod();
  return period.start || period.end ? period : { lookback: "all" };
}

export function hasPeriod() {
  return !("lookback" in readPeriodOrAll());
}
