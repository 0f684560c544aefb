// Gets at the source of ES modules.
//
// `module.registerHooks` is made for that. But before Node 24.11.1, a program crashes with both
// such a hook and an asynchronous one (nodejs/node, issue 57327), and the application may bring
// either kind. So there the probe edits what Node's loader reads from the disk (getSource in
// lib/internal/modules/esm/load.js), and adds an asynchronous hook only beside another one.

const fs = require("node:fs");
const Module = require("node:module");
const path = require("node:path");
const { URL, pathToFileURL } = require("node:url");
const { isMainThread } = require("node:worker_threads");
const sqlite = require("./hooks/sqlite.cjs");
const { prepare } = require("./loading.cjs");
const { captureStack } = require("./stacks.cjs");
const { wrap } = require("./wrapping.cjs");

const SOUND_HOOKS = { 24: [11, 1], 25: [1, 0] };
const { register } = Module;
let hasLoader = false;

function hasSoundHooks() {
  const [major, minor, patch] = process.versions.node.split(".").map(Number);
  const [minorMin, patchMin] = SOUND_HOOKS[major] ?? [Infinity];
  return major > 25 || minor > minorMin || (minor === minorMin && patch >= patchMin);
}

/** Takes and returns the result of a hook `load`. */
function prepareModule(url, loaded) {
  const isModule = loaded.format?.startsWith("module") && url.startsWith("file:");
  const source = isModule && loaded.source && prepare(loaded.source, url);
  return source ? { ...loaded, source } : loaded;
}

function watchReading(_fs, [url, options], above) {
  if (options !== undefined || !(url instanceof URL) || !/\.m?js$/.test(url.pathname))
    return undefined;
  const isOfLoader = (site) => site.getFileName() === "node:internal/modules/esm/load";
  if (!captureStack(2, above).stack.some(isOfLoader)) return undefined;
  const edit = (bytes) => Buffer.from(prepare(bytes, url.href) ?? bytes);
  return { returned: (result) => (Buffer.isBuffer(result) ? edit(result) : result.then(edit)) };
}

function addLoader() {
  if (!hasLoader) register?.(pathToFileURL(path.join(__dirname, "loader.mjs")).href);
  hasLoader = true;
}

function watchImports() {
  if (hasSoundHooks()) {
    Module.registerHooks({
      load(url, context, loadNext) {
        if (url === sqlite.BUILT_IN) sqlite.patchBuiltIn();
        return prepareModule(url, loadNext(url, context));
      },
    });
    return;
  }
  sqlite.watchWarning();
  wrap(fs, "readFileSync", watchReading);
  wrap(fs.promises, "readFile", watchReading);
  if (!isMainThread) return;
  wrap(Module, "register", addLoader);
  if (/--(experimental-)?loader\b/.test(`${process.execArgv} ${process.env.NODE_OPTIONS}`))
    addLoader();
}

module.exports = { prepareModule, watchImports };
