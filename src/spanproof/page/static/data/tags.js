// The parameter `attribute`, which compares exactly, as in serve/api/matching.py.

import { KINDS } from "./vocabulary.js";

/**
 * @param {import("./items.js").Item} item of a span
 * @param {string[]} tags each "key=value", or a key that must be present
 */
export function hasTags({ attributes, resource, columns, numbers }, tags) {
  const fields = [
    ...columns,
    ["span.kind", KINDS[Number(numbers.kind) - 1]],
    ...(numbers.status ? [["error", "true"]] : []),
  ];
  return tags.every((tag) => {
    if (tag === "error=false") return !numbers.status;
    const [wanted, value] = tag.split(/=(.*)/s);
    const own = [...attributes, ...resource].filter(([key]) => key === wanted);
    const derived = fields.filter(([key]) => key === wanted).map(([, text]) => text);
    const isStatus = wanted === "otel.status_code";
    if (value === undefined)
      return own.length || derived.some((text) => text !== (isStatus ? "unset" : ""));
    return (
      own.some((pair) => isEqual(pair, value)) ||
      derived.includes(isStatus ? value.toLowerCase() : value)
    );
  });
}

/**
 * A double is compared as a number, and a list or map also without its spaces.
 * @param {import("./items.js").Pair} pair
 * @param {string} typed
 */
function isEqual([, shown, isOther], typed) {
  if (shown === typed || shown.replaceAll("\n", "\\n") === typed) return true;
  if (!isOther) return false;
  if (/^[[{]/.test(shown)) return shown.replace(/("(?:[^"\\]|\\.)*"?)| /g, "$1") === typed;
  return /\.|e[+-]/.test(shown) && typed !== "" && Number(shown) === Number(typed);
}
