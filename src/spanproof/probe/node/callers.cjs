// Gives a call its place in the program, and the frames that led there.
//
// By those a check tells a shared helper from the line that uses it (calls/funnels.py). So every
// call needs its own, also if another has had the same place.

const { runsForEachItem } = require("./loops.cjs");
const { describeCode } = require("./scripts.cjs");
const { hashValues } = require("./statements.cjs");

const N_CALLERS_MAX = 16;
const N_CALLS_OF_LOOP = 3; // only then is it worth reading the source
const N_KNOWN_MAX = 20_000;

let known = { next: new Map() }; // a tree of trails, with their `callers`
let nKnown = 0;

/**
 * The *trail* of an entry: its own frames, and then those of the entry during which it is made.
 *
 * A library may call the application back on a stack without the first caller, as Prisma calls an
 * extension. Frames at the end of the stack that the `earlier` trail has too are taken from that.
 */
function joinTrails(places, earlier = []) {
  if (earlier.length === 0) return places;
  const isNew = (place) => !earlier.some(({ definition }) => definition === place.definition);
  const nOwn = Math.max(places.findLastIndex(isNew) + 1, 1);
  return shorten([...places.slice(0, nOwn), ...earlier], 2 * N_CALLERS_MAX);
}

/** The innermost ones, and the outermost. */
function shorten(frames, nMax) {
  frames.splice(nMax - 1, frames.length - nMax);
  return frames;
}

/** A line `file:line function` for each. */
function describeCallers([place, ...others]) {
  const callers = others
    .filter(({ file, line }) => file !== place.file || line !== place.line)
    .map(({ file, line, name }) => `${file}:${line} ${name}`);
  const text = shorten([...new Set(callers)], N_CALLERS_MAX).join("\n");
  return text ? { text, hash: hashValues(text) } : {};
}

function findCallers(trail) {
  if (nKnown > N_KNOWN_MAX) [known, nKnown] = [{ next: new Map() }, 0];
  let node = known;
  for (const place of trail) {
    if (!node.next.has(place)) {
      node.next.set(place, { next: new Map() });
      nKnown += 1;
    }
    node = node.next.get(place);
  }
  node.callers ??= describeCallers(trail);
  return node.callers;
}

/** Adds them to a call's `attributes`. Only the first call of a loop has more than their hash. */
function notePlaces(attributes, { places, trail = places, items }, work) {
  Object.assign(attributes, describeCode(trail[0]));
  if (trail.length < 2) return;
  const callers = findCallers(trail);
  attributes["spanproof.code.callers_hash"] = callers.hash;
  if (!work.series.has(callers)) {
    work.series.set(callers, { nCalls: 0, items });
    attributes["spanproof.code.callers"] = callers.text;
  }
  const series = work.series.get(callers);
  series.nCalls += 1;
  if (series.nCalls === N_CALLS_OF_LOOP)
    attributes["spanproof.code.in_loops"] = describeLoops(trail, series.items, items);
}

/** The frames that the source shows in a loop, or whose `Promise.all` has gone to another item. */
function describeLoops(trail, firstItems, items) {
  const isLoop = (place) => firstItems?.get(place) !== items?.get(place) || runsForEachItem(place);
  const places = trail.slice(0, N_CALLERS_MAX).filter(isLoop);
  return places.map(({ file, line }) => `${file}:${line}`).join("\n") || undefined;
}

module.exports = { joinTrails, notePlaces };
