// Runs in the process of a build tool, so that its cache skips no test unnoticed.
// serve/build_caches.py sets the variables and names the sources, but a script may change them.

const { reportUnseen } = require("./spool.cjs");

const TOOL = /\/node_modules\/(turbo|nx|lerna|wireit)\/(dist\/)?(bin\/[^/]+|cli\.js)$/;
const SWITCHES = {
  turbo: ["Turborepo", "TURBO_FORCE", /^(true|1)$/, "true"],
  nx: ["Nx", "NX_SKIP_NX_CACHE", /^true$/, "true"],
  wireit: ["Wireit", "WIREIT_CACHE", /^none$/, "none"],
};

function watchBuildTool(script) {
  const tool = TOOL.exec(script)?.[1];
  if (!tool) return;
  if (tool === "wireit") require("./wireit.cjs");
  const [name, variable, forcing, value] = SWITCHES[tool === "lerna" ? "nx" : tool];
  process.env[variable] ??= value; // Turborepo drops those of the others
  const isUnforced = tool === "turbo" && /--force[= ]false/.test(process.argv.join(" "));
  if (isUnforced || !forcing.test(process.env[variable])) {
    reportUnseen(`${name} may have skipped tests, since a setting keeps its cache on`);
  }
}

module.exports = { watchBuildTool };
