// Whether a place is in a loop. No frame of JavaScript shows that, so its source is read.

const { readFileSync, statSync } = require("node:fs");

const ANY_LOOP =
  /\b(for|while)\s*(await\s*)?\(|\bdo\s*\{|([mM]ap|[eE]ach)\w*\(|\.(every|filter|reduce|some|times)\(|Array\.from|Promise\.all/;
// A wrapper of queries often has a loop too, but only to try again.
const FOR_EACH = /\bfor\s*(await\s*)?\((?!.*(?:[aA]ttempt|[rR]etr|[tT]ries|;;))/;
const FOR_EACH_OR_MAP = new RegExp(`${FOR_EACH.source}|\\.((flatM|m)ap|forEach)\\(`);
const SIZE_MAX = 2 ** 20; // a larger file is a bundle, whose indentation says nothing
const LENGTH_MAX = 1000; // a longer line is minified

/** The lines of a file up to this one, or undefined. */
function readLines({ file, line }) {
  try {
    return statSync(file).size > SIZE_MAX
      ? undefined
      : readFileSync(file, "utf8").split("\n", line);
  } catch {
    return undefined;
  }
}

/** Whether its line, or one that encloses it by its indentation, matches. Undefined if unknown. */
function isEnclosedBy(place, pattern) {
  // An image or a published package often has source maps, but not the files that they name.
  const lines = readLines(place) ?? readLines(place.compiled);
  if (!lines || lines.at(-1).length > LENGTH_MAX) return undefined;
  let depth = Infinity;
  for (const text of lines.reverse()) {
    const indent = text.search(/\S/);
    if (indent < 0 || indent >= depth || /^\s*(\/[/*]|\*)/.test(text)) continue;
    if (pattern.test(text)) return true;
    // A line such as `) {` continues a statement that begins above it at the same depth.
    depth = /^\s*[)\]{}`]/.test(text) ? indent + 1 : indent;
  }
  return false;
}

function mayBeInLoop(place) {
  place.mayBeInLoop ??= isEnclosedBy(place, ANY_LOOP) ?? true;
  return place.mayBeInLoop;
}

/** Only a callback is within a `map`. In a named function, that makes a mere argument. */
function runsForEachItem(place) {
  const pattern = place.name === "<anonymous>" ? FOR_EACH_OR_MAP : FOR_EACH;
  place.runsForEachItem ??= isEnclosedBy(place, pattern) ?? false;
  return place.runsForEachItem;
}

module.exports = { mayBeInLoop, runsForEachItem };
