// Finds the file and line as the user wrote them. V8 counts in what a compiler made of them.
//
// Node keeps source maps only on request, and switching that on would change the application's
// stack traces. So the probe notes the maps of the code that it sees compiled.
// Source: ECMA-426, "Linking generated code to source maps" and "Resolving sources".

const { existsSync, readFileSync } = require("node:fs");
const { SourceMap, findSourceMap } = require("node:module");
const path = require("node:path");
const querystring = require("node:querystring");
const { fileURLToPath } = require("node:url");
const { listEdits, restorePosition } = require("./rewriting.cjs");

const COLUMN_MAX = 200; // beyond it, code is minified, and our own edits may have moved it
const LINK = "# sourceMappingURL=";
const PROJECT = process.cwd();
const IN_PROJECT = /^(?:webpack(?:-internal)?:\/\/[^.]*?\/(?=\.)|turbopack:\/+\[project\]\/)/;
const FRAME = /(?<=at (?:async )?| \()(webpack-internal:.*|(?:file:|\/).*\.[cm]?js):(\d+):(\d+)/g;
const prepareByDefault = Error.prepareStackTrace;

const links = new Map(); // by file: the URL of the map of its last version

function toPath(name) {
  return name.startsWith("file:") ? fileURLToPath(name) : name;
}

function findLink(text) {
  const at = text.lastIndexOf(LINK);
  const [, link, rest] = /^(\S*)([\s\S]*)/.exec(at < 0 ? "" : text.slice(at + LINK.length));
  // Only comments and the end of a wrapper may follow. Otherwise it is within a bundled module.
  return /\w/.test(rest.replace(/\/\/.*/g, "")) ? "" : link;
}

/** Call it with the text that V8 gets for one of the application's files. */
function noteCompiled(file, text) {
  links.set(file, findLink(text));
}

/** `[map, the folder that its sources are relative to]`, or `[]`. */
function readMap(name, file) {
  const folder = path.dirname(file);
  try {
    const known = findSourceMap(name); // tsx, Nest and Next.js ask Node to keep them
    if (known || /[\\/]node_modules[\\/]/.test(file)) return [known, folder];
    const link = links.get(file) || findLink(readFileSync(file, "utf8"));
    if (!link) return [];
    const isInline = link.startsWith("data:");
    const mapFile = isInline ? file : path.resolve(folder, decodeURIComponent(link));
    const json = isInline ? Buffer.from(link.split(",")[1], "base64") : readFileSync(mapFile);
    const payload = JSON.parse(json);
    const root = path.resolve(path.dirname(mapFile), toPath(payload.sourceRoot ?? ""));
    return [new SourceMap(payload), root];
  } catch {
    return []; // it is missing or damaged
  }
}

function resolveSource(source, folder) {
  const name = (source.startsWith("file:") ? toPath(source) : querystring.unescape(source)).replace(
    /\?.*/,
    "",
  );
  return path.resolve(IN_PROJECT.test(name) ? PROJECT : folder, name.replace(IN_PROJECT, ""));
}

function findOriginal(map, folder, line, column) {
  const { originalSource, originalLine } = map.findEntry(line - 1, column - 1);
  return originalSource ? [resolveSource(originalSource, folder), originalLine + 1] : [];
}

/** For the stack of an error. A loader that compiles a file in place has mapped it already. */
function mapStack(stack) {
  return stack.replace(FRAME, (frame, name, line, column) => {
    const [map, folder] = readMap(name, toPath(name));
    const original = map ? findOriginal(map, folder, Number(line), Number(column)) : [];
    return original.length > 0 && original[0] !== toPath(name) ? `${original.join(":")}:1` : frame;
  });
}

/** A loader on another thread, such as that of ts-node, shows its maps only in stack traces. */
function askFormatter(site) {
  try {
    const text = Error.prepareStackTrace({}, [site]);
    const [, file, line] = /^\s*at (?:.*? \(|async )?(.+):(\d+):\d+\)?$/m.exec(text);
    return [toPath(file), Number(line)];
  } catch {
    return []; // it wants a real error
  }
}

/** A function that returns `[file, line]` for a call site in this script, or `[]`. */
function createLocator(name) {
  const file = toPath(name);
  const [map, folder] = readMap(name, file);
  if (map) {
    let edits;
    return (site) => {
      let column = site.getColumnNumber();
      if (column > COLUMN_MAX && !site.isEval()) {
        edits ??= existsSync(file) ? listEdits(readFileSync(file, "utf8")) : [];
        const position = site.getPosition();
        column = restorePosition(edits, position) - restorePosition(edits, position - column);
      }
      return findOriginal(map, folder, site.getLineNumber(), column);
    };
  }
  if (/\.([cm]?ts|[jt]sx)$/.test(file)) {
    if (Error.prepareStackTrace !== prepareByDefault) return askFormatter;
    if (!process.features.typescript) return () => []; // Node's stripping of types keeps the lines
  }
  return (site) => (site.isEval() ? [] : [file, site.getLineNumber()]);
}

module.exports = { PROJECT, createLocator, mapStack, noteCompiled, toPath };
