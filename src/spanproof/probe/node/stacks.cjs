// Finds the application's frames on the stack.

const { runInNewContext } = require("node:vm");
const { DISPATCHER, INSTALLED, NODE, PROBE, USER, describeSite } = require("./scripts.cjs");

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
 *   orm        the ORM between them and the top of the stack
 *   isTool     whether a library that migrates, or the like, is on the stack
 */
function readStack({ stack }) {
  const sites = Array.isArray(stack) ? stack : [];
  const caller = findCaller(sites, USER);
  return caller.places.length > 0 ? caller : findCaller(sites, INSTALLED);
}

function findCaller(sites, rank) {
  const caller = { places: [], nRunning: 0, nCalled: 0, orm: undefined, isTool: false };
  for (const site of sites) {
    const code = describeSite(site);
    if (code.rank === PROBE) continue;
    const isRunning = !site.isAsync();
    const isCaller = code.rank !== NODE || code.file === "node:internal/timers";
    if (isRunning && isCaller) caller.nCalled = caller.nRunning;
    if (code.rank === DISPATCHER) break;
    if (code.isTool && code.rank !== USER) caller.isTool = true;
    if (code.orm && caller.places.length === 0) caller.orm = code.orm;
    if (code.rank !== rank) continue;
    caller.places.push(code);
    if (isRunning) caller.nRunning += 1;
  }
  return caller;
}

module.exports = { captureStack, readStack };
