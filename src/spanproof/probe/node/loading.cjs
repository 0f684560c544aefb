// Sees the code that Node compiles or loads: has it rewritten, and notes its packages and maps.

const Module = require("node:module");
const path = require("node:path");
const vm = require("node:vm");
const sqlite = require("./hooks/sqlite.cjs");
const { findPackage, listBundled } = require("./libraries.cjs");
const official = require("./official/instrumentations.cjs");
const packages = require("./official/packages.cjs");
const { HOOK, RULES, hasRules, rewrite } = require("./rewriting.cjs");
const { noteCompiled, toPath } = require("./source_maps.cjs");
const { findParent, readText } = require("./spans.cjs");
const { guarded } = require("./spool.cjs");
const { noteFile, notePackage } = require("./unseen.cjs");
const { wrap } = require("./wrapping.cjs");

const HOOKS = {
  ...require("./hooks/frameworks.cjs"),
  ...require("./hooks/mysql2.cjs"),
  ...require("./hooks/orms.cjs"),
  ...require("./hooks/passwords.cjs"),
  ...require("./hooks/pg.cjs"),
  ...require("./hooks/postgres.cjs"),
  ...require("./hooks/queues.cjs"),
  ...require("./hooks/routers.cjs"),
};

const hooks = RULES.map(({ hook, packages: [name] }) => guarded(`tracing ${name}`, HOOKS[hook]));
let mainPackage; // an installed application may be a bundle

/** Rewritten code calls this. It is on `process`, which Jest copies into its sandbox. */
function runHook(number, subject, detail) {
  return hooks[number](subject, runHook, detail, RULES[number].packages[0]);
}

/** The text to compile for this source, which may be bytes; undefined if it stays as it is. */
const prepare = guarded("reading loaded code", (source, url) => {
  if (!url || packages.isLoading()) return undefined;
  const file = toPath(url);
  const found = findPackage(file);
  const name = found === mainPackage && !hasRules(found) ? undefined : found;
  // Next.js reads its manifests for every request.
  if (!/manifest/.test(path.basename(file))) findParent()?.work.noteLoading();
  noteFile(file);
  if (!hasRules(name)) return undefined;
  const text = typeof source === "string" ? source : Buffer.from(source).toString();
  if (!found) {
    noteCompiled(file, text);
    listBundled(text).forEach(notePackage);
  }
  const edited = rewrite(text, name);
  return edited === text ? undefined : edited;
});

/** Replaces the first argument of a function that compiles. */
function prepareArgument(values, options) {
  const file =
    readText(options) ?? readText(options, "filename") ?? readText(options, "identifier");
  if (typeof values[0] === "string") values[0] = prepare(values[0], file) ?? values[0];
}

function watchCompilers() {
  wrap(Module.prototype, "_compile", (_, values) => prepareArgument(values, values[1]));
  wrap(vm, "compileFunction", (_, values) => prepareArgument(values, values[2])); // Jest 30
  wrap(vm, "runInThisContext", (_, values) => prepareArgument(values, values[1])); // Vitest
  // Jest 29, and Jest with ES modules.
  for (const name of ["Script", "SourceTextModule"].filter((name) => vm[name])) {
    vm[name] = new Proxy(vm[name], {
      construct(target, values, derived) {
        prepareArgument(values, values[1]);
        return Reflect.construct(target, values, derived);
      },
    });
  }
}

function watchLoading(script) {
  mainPackage = findPackage(script);
  Object.defineProperty(process, HOOK, { value: runHook, configurable: true });
  watchCompilers();
  sqlite.watchBuiltIn();
  wrap(Module.prototype, "load", (loaded, [file]) => official.watchFile(loaded, file));
  wrap(process, "dlopen", (_, [addon, file]) => {
    noteFile(file);
    return /better.sqlite3/.test(file) && { returned: () => sqlite.patchAddon(addon.exports) };
  });
}

module.exports = { prepare, watchLoading };
