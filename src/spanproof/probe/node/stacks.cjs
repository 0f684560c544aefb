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
  const found = [USER, INSTALLED].map(() => ({
    places: [],
    nRunning: 0,
    nCalled: 0,
    isTool: false,
  }));
  let [isTool, orm] = [false, undefined];
  for (const site of Array.isArray(stack) ? stack : []) {
    const code = describeSite(site);
    if (code.rank === PROBE) continue;
    const isRunning = !site.isAsync();
    if (isRunning && (code.rank !== NODE || code.file === "node:internal/timers")) {
      for (const own of found) own.nCalled = own.nRunning;
    }
    if (code.rank === DISPATCHER) break;
    if (code.isTool && code.rank !== USER) isTool = true;
    if (found[USER].places.length === 0) orm = code.orm ?? orm;
    if (code.rank > INSTALLED) continue;
    found[code.rank].places.push(code);
    if (isRunning) found[code.rank].nRunning += 1;
  }
  const caller = found[found[USER].places.length > 0 ? USER : INSTALLED];
  caller.isTool = isTool;
  caller.orm = orm;
  return caller;
}

module.exports = { captureStack, readStack };
