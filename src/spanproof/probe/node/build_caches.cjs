// Runs in the process of a build tool, so that its cache skips no test unnoticed.
// serve/build_caches.py sets the variables and names the sources, but a script may change them.

const fs = require("node:fs");
const { reportUnseen } = require("./spool.cjs");
const { wrap } = require("./wrapping.cjs");

const TOOL = /\/node_modules\/(turbo|nx|lerna|wireit)\/(dist\/)?(bin\/[^/]+|cli\.js)$/;
const FINGERPRINT = /[\\/]\.wireit[\\/]\w+[\\/]fingerprint$/;
const SWITCHES = {
  turbo: ["Turborepo", "TURBO_FORCE", /^(true|1)$/, "true"],
  nx: ["Nx", "NX_SKIP_NX_CACHE", /^true$/, "true"],
  wireit: ["Wireit", "WIREIT_CACHE", /^none$/, "none"],
};

/** Wireit has no switch against skipping what is fresh. So it finds no record of the last run. */
function hideFingerprint(_fs, values) {
  if (typeof values[0] === "string" && FINGERPRINT.test(values[0])) values[0] += ".absent";
}

function watchBuildTool(script) {
  const tool = TOOL.exec(script)?.[1];
  if (!tool) return;
  if (tool === "wireit") wrap(fs.promises, "readFile", hideFingerprint);
  const [name, variable, forcing, value] = SWITCHES[tool === "lerna" ? "nx" : tool];
  process.env[variable] ??= value; // Turborepo drops those of the others
  const isUnforced = tool === "turbo" && /--force[= ]false/.test(process.argv.join(" "));
  if (isUnforced || !forcing.test(process.env[variable])) {
    reportUnseen(`${name} may have skipped tests, since a setting keeps its cache on`);
  }
}

module.exports = { watchBuildTool };
