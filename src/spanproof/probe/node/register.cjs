// The start-up file of `spanproof dev` for Node, loaded by NODE_OPTIONS=--require.
//
// The probe writes spans into the folder SPANPROOF_SPOOL. It prints nothing, throws nothing,
// handles no signal and keeps no process alive. Its parts are:
//
//   loading, imports, rewriting   find the classes of libraries in any code that Node compiles
//   hooks/                        wrap their methods, and start calls and requests
//   entries, stacks, jobs         say which line made a call, and which trace it belongs to
//   blocking                      finds the line that blocks the event loop
//   unseen, sockets               report what no hook records
//   children, settings            keep the probe in the processes that this one starts
//   build_caches                  keeps Turborepo and the like from skipping tests unnoticed
//   official/                     runs OpenTelemetry's instrumentations for further libraries

const fs = require("node:fs");
const { isMainThread } = require("node:worker_threads");

// Programs that only start the application. They only pass the probe on to it.
const MANAGER =
  /\/(bin|dist|releases)\/(npm|npx|yarn|yarnpkg|pnpm|pnpx|corepack)(-[^/]+)?\.[cm]?js$/;
const LAUNCHER = /\/node_modules\/(nodemon|tsx|cross-env|concurrently|npm-run-all2?|dotenv-cli)\//;

/** The real path of the main script, with forward slashes; "" if there is none. */
function findScript() {
  try {
    return fs.realpathSync(process.argv[1]).replace(/\\/g, "/");
  } catch {
    return "";
  }
}

function start(script) {
  const { guarded, report, reportUnseen } = require("./spool.cjs");
  guarded("the probe", () => {
    if (process.versions.bun || process.versions.deno) {
      return reportUnseen("`dev` does not trace Bun and Deno");
    }
    const isLauncher = MANAGER.test(script) || LAUNCHER.test(script);
    require("./children.cjs").watchChildren(isLauncher);
    require("./build_caches.cjs").watchBuildTool(script);
    if (isLauncher) return require("node:module").syncBuiltinESMExports();
    // All files are loaded now, since a loader such as tsx would later compile them.
    require("./scripts.cjs").noteMainScript(script);
    require("./hooks/http_server.cjs").watchServers();
    require("./hooks/http_client.cjs").watchClients();
    require("./hooks/passwords.cjs").watchHashing();
    require("./sockets.cjs").watchSockets();
    require("./unseen.cjs").watchProcess();
    require("./imports.cjs").watchImports();
    require("./loading.cjs").watchLoading(script);
    require("node:module").syncBuiltinESMExports();
    if (isMainThread) report({ started: "Node" });
  })();
}

// Node's permission model may let it read this file, but not the others.
const mayLoad = !process.permission || process.permission.has("fs.read", `${__dirname}/spool.cjs`);

// An empty value switches the probe off.
if (mayLoad && process.env.SPANPROOF_SPOOL === undefined) {
  require("./settings.cjs").restoreVariables();
}

// A second copy, as under a nested `dev` of another installation, would double every span.
const LOADED = Symbol.for("spanproof.probe");
if (mayLoad && process.env.SPANPROOF_SPOOL && !process[LOADED]) {
  Object.defineProperty(process, LOADED, { value: true });
  start(findScript());
}
