// Loads a private copy of the official packages, so that the application's own stay untouched.
//
// Copies of @opentelemetry/api share one global object, in which the first provider wins and all
// versions must be equal (registerGlobal in api/build/src/internal/global-utils.js). Ours gets
// another key, and stays out of require.cache, where the application may load the same files.

const { createRequire } = require("node:module");
const path = require("node:path");
const { API_KEY } = require("../own_sdk.cjs");

const BUNDLE = "@opentelemetry/auto-instrumentations-node";
const STATEFUL = /[\\/]node_modules[\\/](@opentelemetry|(require|import)-in-the-middle)[\\/]/;

const folder = path.resolve(process.env.SPANPROOF_NODE_PACKAGES || ".");
let ownModules = {};
let isLoading = false;

/** Removes OpenTelemetry's modules from require.cache, and returns them. */
function takeModules() {
  const taken = {};
  for (const file of Object.keys(require.cache)) {
    if (!STATEFUL.test(file)) continue;
    taken[file] = require.cache[file];
    delete require.cache[file];
  }
  return taken;
}

/** The main file of the last package. Each is a dependency of the one before, as pnpm demands. */
function resolve(...names) {
  const start = createRequire(path.join(folder, "index.js")).resolve(BUNDLE);
  return names.reduce((file, name) => createRequire(file).resolve(`@opentelemetry/${name}`), start);
}

function areInstalled() {
  try {
    return Boolean(process.env.SPANPROOF_NODE_PACKAGES && resolve());
  } catch {
    return false;
  }
}

/** The exports of our copy of a package, such as `load("sdk-node", "core")`. */
function load(...names) {
  const file = resolve(...names);
  const theirs = takeModules();
  const symbolFor = Symbol.for;
  Object.assign(require.cache, ownModules);
  Symbol.for = (key) => symbolFor(key === API_KEY ? `spanproof.${key}` : key);
  isLoading = true;
  try {
    return require(file);
  } finally {
    isLoading = false;
    Symbol.for = symbolFor;
    ownModules = takeModules();
    Object.assign(require.cache, theirs);
  }
}

module.exports = { areInstalled, isLoading: () => isLoading, load };
