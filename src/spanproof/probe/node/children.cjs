// Keeps the probe in the Node processes and threads that this one starts, in any environment.
//
// A child with an `env` of its own gets the probe's option in NODE_OPTIONS. But a shell can replace
// that variable again, as in `NODE_OPTIONS=--inspect node app.js`. So a shell also gets a folder at
// the front of its PATH, whose `node` adds the option (serve/dev/node.py writes it).
// Source: Node's lib/child_process.js.

const childProcess = require("node:child_process");
const path = require("node:path");
const { isProxy } = require("node:util").types;
const threads = require("node:worker_threads");
const { MARK, writeOption } = require("./settings.cjs");
const { guarded, reportUnseen } = require("./spool.cjs");
const { isObject, peek, wrap } = require("./wrapping.cjs");

const MAY_BE_NODE =
  /(^|[\s/\\"';&|(])(node|nodejs|npm|npx|pnpm|pnpx|yarn|corepack|tsx|ts-node|turbo)(\.cmd|\.exe)?($|[\s"'])|\.[cm]?[jt]s\b|node_modules/;
const SHELL = /(^|\/)(ba|da|z)?sh$/;
// Under these, the child could not read the probe's files, and would fail to start.
const CONFINED = /--(experimental-)?permission\b/;
// The same as an option of Node itself, and not of its script.
const SURELY_CONFINED = /\bnode(\.exe)?"?(\s+-\S+)*\s+--(experimental-)?permission(\s|$)/;
const OWN_OPTION = new RegExp(`--require="[^"]*${MARK.source}"`);

const option = writeOption();
const SHIM = path.join(process.env.SPANPROOF_SPOOL, "bin");

/** Whether these words let a child read or write a folder. `is_confined` in node.py does alike. */
function isAllowed(words, access, folder) {
  const granted = words.matchAll(new RegExp(`--allow-fs-${access}[= ]["']?([^\\s"'*]*)`, "g"));
  return [...granted].some(([, start]) => !start || folder.startsWith(path.resolve(start)));
}

/** A confined child keeps an inherited option only if it may use the probe. */
function leaveOut(line, options) {
  const words = `${line} ${options}`;
  if (!MARK.test(options) || !SURELY_CONFINED.test(line)) return {};
  if (isAllowed(words, "read", __dirname) && isAllowed(words, "write", SHIM)) return {};
  reportUnseen(
    "Node's permission model forbids the probe; add --allow-fs-read='*' --allow-fs-write='*'",
  );
  return { NODE_OPTIONS: options.replace(OWN_OPTION, "").trim() };
}

/** The variables to change for a child. All that a launcher runs is the application. */
function chooseChanges({ line, isShell, uid }, read, isLauncher) {
  const [options = "", folders] = [read("NODE_OPTIONS"), read("PATH")];
  const isOtherUser = typeof uid === "number" && uid !== process.getuid?.();
  if (isOtherUser) return {};
  if (CONFINED.test(`${line} ${options}`)) return leaveOut(line, options);
  const changes = {};
  if (!MARK.test(options) && (isLauncher || MAY_BE_NODE.test(line))) {
    changes.NODE_OPTIONS = `${option} ${options}`.trim();
  }
  const mayReplace = isShell && (isLauncher || line.includes("NODE_OPTIONS"));
  if (mayReplace && folders && process.platform !== "win32") changes.PATH = `${SHIM}:${folders}`;
  return changes;
}

/** Every asynchronous function ends here, with its own copy of the options. */
function prepareChild({ file, args, envPairs, uid }, isLauncher) {
  if (!Array.isArray(envPairs)) return;
  const find = (name) => envPairs.findIndex((pair) => pair.startsWith(`${name}=`));
  const read = (name) => envPairs[find(name)]?.slice(name.length + 1);
  const child = { line: [file, ...args].join(" "), isShell: SHELL.test(file), uid };
  for (const [name, value] of Object.entries(chooseChanges(child, read, isLauncher))) {
    envPairs[find(name) < 0 ? envPairs.length : find(name)] = `${name}=${value}`;
  }
}

/** The synchronous functions have no such place. They take `file, args?, options?`. */
function prepareArguments(values, hasShell, isLauncher) {
  const [file, second] = values;
  const at = Array.isArray(second) || (!second && values.length > 2) ? 2 : 1;
  const options = values[at] ?? {};
  if (typeof file !== "string" || typeof options !== "object" || isProxy(options)) return;
  const env = options.env || process.env;
  const words = Array.isArray(second) ? second.filter((word) => !isObject(word)) : [];
  const isShell = hasShell || Boolean(options.shell) || SHELL.test(file);
  const child = { line: [file, ...words].join(" "), isShell, uid: options.uid };
  const changes = chooseChanges(child, (name) => env[name], isLauncher);
  if (Object.keys(changes).length === 0) return;
  const all = {};
  for (const name in env) all[name] = env[name]; // Node also passes inherited ones
  values[at] = { ...options, env: { ...all, ...changes } };
}

/** A thread with an `env` of its own reads NODE_OPTIONS there. The probe's watchdog needs none. */
const prepareThread = guarded("following threads", (values) => {
  const [file, options] = values;
  const env = peek(options, "env");
  if (!isObject(env) || (typeof file === "string" && path.dirname(file) === __dirname)) return;
  const changes = chooseChanges({ line: "node" }, (name) => env[name], false);
  if (changes.NODE_OPTIONS) values[1] = { ...options, env: { ...env, ...changes } };
});

function watchChildren(isLauncher) {
  threads.Worker = new Proxy(threads.Worker, {
    construct(target, values, derived) {
      prepareThread(values);
      return Reflect.construct(target, values, derived);
    },
  });
  const { ChildProcess } = childProcess;
  wrap(ChildProcess.prototype, "spawn", (_, [options]) => prepareChild(options, isLauncher));
  wrap(childProcess, "execSync", (_, values) => prepareArguments(values, true, isLauncher));
  wrap(childProcess, "execFileSync spawnSync", (_, values) =>
    prepareArguments(values, false, isLauncher),
  );
}

module.exports = { watchChildren };
