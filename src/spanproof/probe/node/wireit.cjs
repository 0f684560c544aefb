// Wireit has no switch against skipping a script that is fresh, so it finds no record of its last
// run. Source: Wireit 0.15, `execution/standard.js`. `serve` loads this file without the probe.

const WIREIT = /[\\/](\.bin[\\/]wireit|wireit[\\/]bin[\\/]wireit\.js)$/;
const FINGERPRINT = /[\\/]\.wireit[\\/]\w+[\\/]fingerprint$/;

if (WIREIT.test(process.argv[1])) {
  const { promises } = require("node:fs");
  const { readFile } = promises;
  promises.readFile = (file, ...others) => {
    const isRecord = typeof file === "string" && FINGERPRINT.test(file);
    return readFile(isRecord ? `${file}.absent` : file, ...others);
  };
  require("node:module").syncBuiltinESMExports();
}
