// The probe's variables also travel in NODE_OPTIONS, since Turborepo passes on no unknown ones.
//
//   --require="…/node/spanproof-SETTINGS/../register.cjs"
//
// SETTINGS is JSON in base64url. Node drops that folder from the path without looking for it. So a
// daemon that outlives `dev` can still start Node, which a temporary start-up file would prevent.

const path = require("node:path");

const MARK = /spanproof-([\w-]+)[\\/]+\.\.[\\/]+register\.cjs/;
const NAMES = ["SPANPROOF_SPOOL", "SPANPROOF_NODE_PACKAGES", "OTEL_EXPORTER_OTLP_ENDPOINT"];

/** Sets the variables again, after a launcher has dropped them. */
function restoreVariables() {
  try {
    const [, encoded] = MARK.exec(`${process.env.NODE_OPTIONS} ${process.execArgv}`);
    const settings = JSON.parse(Buffer.from(encoded, "base64url"));
    for (const name of NAMES.filter((name) => settings[name])) process.env[name] ??= settings[name];
  } catch {
    // `dev` has not loaded this file.
  }
}

/** The option for a child, as serve/dev/node.py writes it. */
function writeOption() {
  const settings = JSON.stringify(Object.fromEntries(NAMES.map((one) => [one, process.env[one]])));
  const folder = `spanproof-${Buffer.from(settings).toString("base64url")}`;
  const file = [__dirname, folder, "..", "register.cjs"].join(path.sep);
  return `--require="${file.replace(/["\\]/g, "\\$&")}"`;
}

module.exports = { MARK, restoreVariables, writeOption };
