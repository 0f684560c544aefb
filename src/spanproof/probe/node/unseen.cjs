// Reports the drivers and workers that are not traced, where sockets.cjs could not notice them.

const net = require("node:net");
const { UNTRACED_DRIVERS, findPackage } = require("./libraries.cjs");
const official = require("./official/instrumentations.cjs");
const ownSdk = require("./own_sdk.cjs");
const { describeSite } = require("./scripts.cjs");
const { guarded, reportUnseen } = require("./spool.cjs");
const { captureStack } = require("./stacks.cjs");
const { wrap } = require("./wrapping.cjs");

// Prisma's engine talks to the database itself. With a driver adapter, the driver is traced.
const PRISMA_ENGINE = /prisma.*[\\/]runtime[\\/]binary\.|query_engine.*\.node$/;
const ADDON = /(?:node_(sqlite3)|@(libsql)[\\/].*|(duckdb))\.node$/; // a bundle leaves these out
// These have an official instrumentation, but no protocol in sockets.cjs.
const UNRECOGNISED = new Map([
  ["@grpc/grpc-js", "grpc"],
  ["memcached", "memcached"],
  ["oracledb", "oracledb"],
]);

const loaded = new Set();

function reportUntraced(library, reason = "") {
  reportUnseen(`${library} is loaded, but its queries are not traced${reason && `: ${reason}`}`);
}

function reportWorker(name, reason = "") {
  reportUnseen(`a worker of ${name} runs, but its jobs are not traced${reason && `: ${reason}`}`);
}

function listCallingLibraries() {
  return captureStack(100).stack.flatMap((site) => describeSite(site).library ?? []);
}

const notePackage = guarded("watching libraries", (name) => {
  if (!name || loaded.has(name)) return;
  loaded.add(name);
  ownSdk.notePackage(name);
  official.notePackage(name);
  // The hook of Knex records the queries of any driver that Knex loads.
  if (UNTRACED_DRIVERS.has(name) && !listCallingLibraries().includes("knex")) reportUntraced(name);
  // Only a worker loads this package. hooks/queues.cjs notices those of other queues.
  if (name === "@temporalio/worker" && !ownSdk.isExporting()) reportWorker("Temporal");
});

function noteFile(file) {
  if (PRISMA_ENGINE.test(file) && !(ownSdk.isExporting() && ownSdk.instruments("prisma"))) {
    reportUntraced("Prisma", 'its Rust engine sends them; use engineType = "client", or Prisma 7');
  }
  notePackage(ADDON.exec(file)?.slice(1).find(Boolean) ?? findPackage(file));
}

function checkConnection() {
  if (![...UNRECOGNISED.keys()].some((name) => loaded.has(name))) return;
  const name = listCallingLibraries().find((library) => UNRECOGNISED.has(library));
  if (!name || (name === "@grpc/grpc-js" && ownSdk.hasProvider())) return; // it may be an exporter
  const reason = official.explainUntraced([UNRECOGNISED.get(name)]);
  if (reason) reportUntraced(name, reason);
}

function watchProcess() {
  wrap(net.Socket.prototype, "connect", checkConnection);
}

module.exports = { noteFile, notePackage, reportWorker, watchProcess };
