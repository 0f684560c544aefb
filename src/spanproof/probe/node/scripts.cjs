// Says whose code a call site is in. In a bundle, only its source map can tell.

const path = require("node:path");
const { DISPATCHERS, findPackage, isInfrastructure } = require("./libraries.cjs");
const { PROJECT, createLocator, toPath } = require("./source_maps.cjs");
const { findParent } = require("./spans.cjs");

// The ranks of code. INSTALLED is that of an application in node_modules, as Directus can be.
// OTHER is that of any other package that may do the application's work, as better-auth does.
const [USER, INSTALLED, OTHER, LIBRARY, DISPATCHER, NODE, PROBE] = [0, 1, 2, 3, 4, 5, 6];

// Code that bundlers add, React's copies of frames, and the client that Prisma generates.
const GENERATED =
  /node_modules|\/\.pnp\.|\[turbopack\]|\[externals\]|webpack[-/](api-)?(runtime|bootstrap)|\/\.next-internal\/|^(about|rsc|wasm):|\/runtime\/(client|library)\.m?js$/;
const LOADER =
  /^node:internal\/modules\/|\[turbopack\]|webpack-(api-)?runtime|\/jest-runtime\/|\/module-(runner|evaluator)\.js$/;
// Migrations and seeds, and what Next.js fetches for itself: versions, fonts and usage reports.
const TOOL =
  /(^|[/._-])(migrat(e|ions?|or)[/.-]|seed(s|ers)\/)|\/(drizzle-kit|schema-builder)\/|\/next\/dist\/(server\/dev\/hot-reloader|telemetry|compiled\/@next\/font)/;
const ORM = /drizzle|knex|kysely|sequelize|typeorm/; // in a package's name, or in its chunk's
const TEST = /(^|\/)(__tests__|tests?|e2e)\/|([./_]test|[./_-]spec|^test)\.\w+$/;
const MAIN_TEST = /-test\.\w+$|\/test-[^/]*$/; // `node --test` also runs these

const scripts = new Map(); // by the name that V8 has for a script
let mainScript;
let isInstalledApplication = false;

function noteMainScript(file) {
  mainScript = file;
  const name = findPackage(file);
  isInstalledApplication = name !== undefined && !isInfrastructure(name);
}

function rankFile(file, library) {
  if (DISPATCHERS.has(library)) return DISPATCHER;
  if (library && !isInfrastructure(library)) return isInstalledApplication ? INSTALLED : OTHER;
  return library || GENERATED.test(file) ? LIBRARY : USER;
}

function describeFile(file) {
  if (file.startsWith(__dirname + path.sep)) return { rank: PROBE, isLoader: file === __filename }; // it loads maps
  const [whole, inProject] = [file, path.relative(PROJECT, file)].map((one) =>
    one.replace(/\\/g, "/"),
  );
  const isLoader = LOADER.test(whole);
  if (/^node:|^$|\]-wrapper$/.test(file)) return { rank: NODE, file, isLoader };
  const library = findPackage(whole);
  const rank = rankFile(whole, library);
  return {
    rank,
    file,
    library,
    orm:
      rank === LIBRARY || rank === OTHER
        ? ORM.exec(library ?? path.basename(file))?.[0]
        : undefined,
    isLoader,
    isTool: TOOL.test(inProject),
    isTest: TEST.test(inProject) || (whole === mainScript && MAIN_TEST.test(whole)),
  };
}

function describePlace(site, script) {
  script.locate ??= createLocator(script.name);
  const [file, line] = script.locate(site);
  if (!file || /[\\/]\.next[\\/]/.test(file)) return { rank: LIBRARY };
  const definition = `${site.getEnclosingLineNumber()}:${site.getEnclosingColumnNumber()}`;
  return {
    ...describeFile(file),
    line,
    name: site.getFunctionName() || "<anonymous>",
    definition: `${file}:${definition}`,
    compiled: { file: toPath(script.name), line: site.getLineNumber() },
  };
}

/**
 * Its `rank` and `file`. The application's code also has a `line`, the `name` and `definition` of
 * its function, and its `compiled` file and line. That is a *place*, and one call site always gives
 * the same object. So does the code of another package, if OTHER is `wanted`.
 */
function describeSite(site, wanted = INSTALLED) {
  const name = site.getScriptNameOrSourceURL() ?? "";
  let script = scripts.get(name);
  if (!script) {
    script = { name, code: describeFile(toPath(name)) };
    scripts.set(name, script);
  }
  if (script.code.rank > Math.max(wanted, INSTALLED)) return script.code;
  const hash = site.getScriptHash?.(); // a development server reloads code under the same name
  if (!script.places || script.hash !== hash) {
    if (script.places || site.isEval()) findParent()?.work.noteLoading();
    Object.assign(script, { hash, places: new Map(), locate: undefined });
  }
  const position = site.getPosition();
  if (!script.places.has(position)) script.places.set(position, describePlace(site, script));
  return script.places.get(position);
}

/** The attributes of a place. */
function describeCode(place) {
  return {
    "code.file.path": place?.file,
    "code.line.number": place?.line,
    "code.function.name": place?.name,
  };
}

module.exports = {
  DISPATCHER,
  INSTALLED,
  NODE,
  OTHER,
  PROBE,
  USER,
  describeCode,
  describeSite,
  noteMainScript,
};
