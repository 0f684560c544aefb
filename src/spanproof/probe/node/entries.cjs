// An *entry* is where the application called a library, as stacks.cjs describes it.
//
// ORMs and pools reach the driver later, on a stack without the application. A stack for every
// promise would bridge that, but would cost more than the query. So the hooks take one stack where
// the application enters the library, and the context carries it to the driver.

const { joinTrails } = require("./callers.cjs");
const { findParent } = require("./spans.cjs");
const { captureStack, readStack } = require("./stacks.cjs");
const { getContext, isObject, wrap } = require("./wrapping.cjs");

const N_FRAMES = 60;
const N_FRAMES_NEAR = 4;

const remembered = new WeakMap();
const checkouts = new WeakMap(); // by connection, until its first call
const settled = Promise.resolve();
let turn;

/** An object that stays the same until the running code returns or awaits. */
function findTurn() {
  if (!turn) {
    turn = {};
    settled.then(() => {
      turn = undefined;
    });
  }
  return turn;
}

/**
 * The entry of the running call of the function `above`.
 *
 * Within a library, that is the context's. But the library may have called the application back,
 * which a few frames show. An entry that `isOuter`, such as a transaction's, is only a last resort.
 */
function findEntry(above, orm) {
  const context = getContext();
  const known = context.entry;
  if (known && !known.isOuter && known.places.length > 0) {
    if (readStack(captureStack(N_FRAMES_NEAR, above)).nRunning === 0) return known;
  }
  const entry = readStack(captureStack(N_FRAMES, above));
  // If only a library uses the ORM, as Payload does, the ORM's words would not help.
  entry.orm = entry.nRunning > 0 ? (orm ?? entry.orm) : known?.orm;
  if (entry.places.length === 0) entry.called = known?.called;
  entry.outer = known?.isOuter ? known : known?.outer;
  entry.turn = findParent(context) ? undefined : findTurn();
  entry.trail = findTrail(entry, known);
  entry.items ??= entry.others?.items ?? known?.items;
  if (known && entry.places.length === 0) entry.places = known.places;
  if (known?.isTool) entry.isTool = true;
  return entry;
}

/** The frames that a call shows. Those of other packages count only if the application has none. */
function findTrail({ places, others }, known) {
  const hasKnownPlaces = known?.places.length > 0;
  if (places.length > 0) return joinTrails(places, hasKnownPlaces ? known.trail : undefined);
  if (known?.trail?.length > 0 && (hasKnownPlaces || others.nRunning === 0)) return known.trail;
  return others.places.length > 0 ? joinTrails(others.places, known?.trail) : places;
}

/**
 * For a driver. The first call after an entry is what it was made for, and needs no stack.
 *
 * A library without a hook, such as pg-promise, takes a connection on its caller's stack, but sends
 * the query later. So a connection's first call may get the entry at which it was taken.
 */
function findDriverEntry(above, connection) {
  const known = getContext().entry;
  const entry = known?.awaitsCall ? known : findEntry(above);
  const checkout = checkouts.get(connection);
  checkouts.delete(connection);
  return entry.nRunning === 0 && checkout?.nRunning > 0 ? checkout : entry;
}

function noteCheckout(connection, entry) {
  if (isObject(connection)) checkouts.set(connection, entry);
}

/** The context of a library that is about to make a call. */
function expectCall(entry) {
  entry.awaitsCall = entry.places.length > 0;
  return createContext(entry);
}

function createContext(entry) {
  const context = getContext();
  return context.entry === entry
    ? context
    : { span: context.span, official: context.official, entry };
}

/** The context for the callback of a call: outside the library again, but still in its job. */
function leave({ job } = {}) {
  if (job) return createContext({ job, isOuter: true, places: [] });
  const { entry } = getContext();
  return createContext(entry?.isOuter ? entry : entry?.outer);
}

/** The calls that a library makes for these methods get the line of their caller. */
function enter(owner, names, orm, library) {
  wrap(owner, names, (_self, _values, above) => {
    const entry = findEntry(above, orm);
    if (entry.nRunning > 0) entry.called ??= library; // the stack begins below its method
    return { context: expectCall(entry) };
  });
}

/** Likewise for methods that run a function of the application, as in a transaction. */
function enterAround(owner, names, orm, library) {
  wrap(owner, names, (self, _values, above) => {
    const entry = recall(self, above, orm);
    if (entry === getContext().entry) return undefined; // the ORM's own, as around a save
    if (entry.nRunning > 0) entry.called ??= library;
    entry.isOuter = true;
    return { context: createContext(entry) };
  });
}

/** Notes where a query is built. It runs when it is awaited, on an empty stack. */
function remember(query, above, orm) {
  if (isObject(query) && !remembered.has(query)) remembered.set(query, findEntry(above, orm));
}

/** The entry for a run of that query. */
function recall(query, above, orm) {
  const entry = remembered.get(query);
  remembered.delete(query); // a second run is another call
  return entry ?? findEntry(above, orm);
}

/** These methods return such a query. */
function build(owner, names, orm) {
  wrap(owner, names, (_self, _values, above) => ({
    returned: (query) => remember(query, above, orm),
  }));
}

/** These methods run one. */
function run(owner, names, orm, getQuery = (self) => self) {
  wrap(owner, names, (self, _values, above) => ({
    context: expectCall(recall(getQuery(self), above, orm)),
  }));
}

module.exports = {
  build,
  createContext,
  enter,
  enterAround,
  expectCall,
  findDriverEntry,
  findEntry,
  leave,
  noteCheckout,
  recall,
  remember,
  run,
};
