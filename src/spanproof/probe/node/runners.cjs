// Whether this process runs tests. The probe does not know where each of them begins and ends.
// Source: Node 20, "Command-line API" (NODE_TEST_CONTEXT); Vitest 3, "Configuring Vitest" (VITEST).

const path = require("node:path");

// Next.js also sets JEST_WORKER_ID, so Jest's processes are known by their scripts.
const RUNNER = /\/(node_modules|\.?bin)\/(ava|jasmine|jest|jest-cli|jest-worker|_?mocha)(\/|$)/;
const TEST_FILE = /[._-](test|spec)\.\w+$/;

function nameSuite() {
  const script = (process.argv[1] ?? "").replace(/\\/g, "/");
  if (TEST_FILE.test(script)) return path.basename(script);
  if (process.env.VITEST) return "vitest";
  if (process.env.NODE_TEST_CONTEXT || process.execArgv.includes("--test")) return "node --test";
  return RUNNER.exec(script)?.[2];
}

/** The test file or the runner, or undefined. */
const SUITE = nameSuite();

module.exports = { SUITE };
