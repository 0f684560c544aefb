// The address of a view: "#/trace?id=…&span=…". A fragment works in a file as on the server.

/** @typedef {Record<string, string | number | false | null | undefined>} Values */

const PERIOD = ["last", "start", "end"];
let isNavigating = false;

export function readAddress() {
  const [, view = "", query = ""] = /^#\/?([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  return { view, parameters: new URLSearchParams(query) };
}

/** A query string without the empty values. @param {Values} values */
export function toQuery(values) {
  const present = Object.entries(values).filter(([, value]) => value || value === 0);
  return new URLSearchParams(present.map(([name, value]) => [name, String(value)]));
}

/**
 * It keeps the period of the open view, unless the values name a part of one.
 * @param {string} view
 * @param {Values} values
 */
export function addressOf(view, values = {}) {
  const { parameters } = readAddress();
  const kept = PERIOD.some((name) => name in values) ? [] : PERIOD;
  const period = Object.fromEntries(kept.map((name) => [name, parameters.get(name)]));
  const query = String(toQuery({ ...values, ...period }));
  return `#/${view}${query && `?${query}`}`;
}

/**
 * The address of the open view with other values. Null removes one.
 * @param {Values} values
 */
export function changeAddress(values, view = readAddress().view) {
  return addressOf(view, { ...Object.fromEntries(readAddress().parameters), ...values });
}

/** @param {{ trace_id: string, span_id?: string }} span */
export function addressOfSpan(span) {
  return addressOf("trace", { id: span.trace_id, span: span.span_id });
}

/** A search by finding leads to the span at fault. @param {Doc.Hit} hit */
export function addressOfHit(hit) {
  const finding = readAddress().parameters.get("finding");
  return finding ? addressOf("trace", { id: hit.trace_id, finding }) : addressOfSpan(hit);
}

/** Opens a view, or loads the open one again. @param {string} address */
export function navigate(address) {
  isNavigating = true;
  if (location.hash === address) dispatchEvent(new HashChangeEvent("hashchange"));
  else location.hash = address;
}

/** Whether `navigate` caused the last change of the address. It says so once. */
export function takeNavigation() {
  const answer = isNavigating;
  isNavigating = false;
  return answer;
}

/**
 * Records the state of the open view, without a step for Back.
 * @param {Values} values
 * @param {string} [view]
 */
export function updateAddress(values, view) {
  const address = changeAddress(values, view);
  try {
    history.replaceState(history.state, "", location.href.split("#")[0] + address);
  } catch {
    // Browsers refuse it in some frames, and when it comes too often. The view still works.
  }
}

/**
 * Two ascending numbers from "LOW_HIGH", or null.
 * @param {string | null} text
 * @returns {[number, number] | null}
 */
export function parseInterval(text) {
  const [low, high] = (text ?? "").split("_").map(Number);
  return low >= 0 && low < high && high < 1e19 ? [low, high] : null;
}
