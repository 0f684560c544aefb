// Finds the application's frames on the stack.

const { runInNewContext } = require("node:vm");
const { DISPATCHER, INSTALLED, NODE, OTHER, PROBE, USER, describeSite } = require("./scripts.cjs");

// It runs in a realm of its own, so the application's `Error` and its formatter stay untouched.
const CAPTURE = `Error.prepareStackTrace = (_, sites) => sites;
(nFrames, above) => {
  const holder = {};
  Error.stackTraceLimit = nFrames;
  Error.captureStackTrace(holder, above);
  return holder;
}`;
let capture;

/** Its `stack` is V8's call sites below `above`, and then the async functions that await them. */
function captureStack(nFrames, above) {
  capture ??= runInNewContext(CAPTURE, undefined, { filename: __filename });
  return capture(nFrames, above);
}

/**
 * What a stack says about the caller:
 *
 *   places     the application's frames, innermost first
 *   nRunning   how many of them are running; the others await
 *   nCalled    how many of them still have their caller below them, and so have not yet awaited
 *   items      by those that await `Promise.all`: the index of the item that is running
 *   orm        the ORM between them and the top of the stack
 *   called     the package that the innermost of them calls or awaits
 *   isTool     whether a library that migrates, or the like, is on the stack
 *   others     without places: the same for packages that are no known driver, ORM or framework
 */
function readStack({ stack }) {
  const sites = Array.isArray(stack) ? stack : [];
  let caller = findCaller(sites, USER);
  if (caller.places.length === 0) caller = findCaller(sites, INSTALLED);
  if (caller.places.length === 0) caller.others = findCaller(sites, OTHER);
  return caller;
}

function findCaller(sites, rank) {
  const caller = { places: [], nRunning: 0, nCalled: 0, orm: undefined, isTool: false };
  let item = null;
  for (const site of sites) {
    const code = describeSite(site, rank);
    if (code.rank === PROBE) continue;
    const isRunning = !site.isAsync();
    if (!isRunning) item = site.getPromiseIndex() ?? item;
    const isCaller = code.rank !== NODE || code.file === "node:internal/timers";
    if (isRunning && isCaller) caller.nCalled = caller.nRunning;
    if (code.rank === DISPATCHER) break;
    if (code.isTool && code.rank !== USER) caller.isTool = true;
    if (code.orm && caller.places.length === 0) caller.orm = code.orm;
    if (code.rank !== rank && caller.places.length === 0)
      caller.called = code.library ?? caller.called;
    if (code.rank !== rank) continue;
    caller.places.push(code);
    if (isRunning) caller.nRunning += 1;
    else if (item !== null) caller.items = new Map(caller.items).set(code, item);
    item = null;
  }
  return caller;
}

module.exports = { captureStack, readStack };
