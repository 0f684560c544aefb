// Keys and values that complete a search in a report, as in serve/views/suggestions.py.

import { listValues } from "./items.js";
import { findUnfinished, fitsPattern, listSpellings, writeKey, writeValue } from "./language.js";
import { isRuntimeKey } from "./terms.js";
import { FIELDS, KINDS, LEVELS } from "./vocabulary.js";

/** @import { Item } from "./items.js" */
/** @import { Signal } from "./language.js" */
/** A label, what to type, and a count. @typedef {[string, string, number]} Choice */

const SUGGESTIONS_MAX = 20;
const CHARACTERS_MAX = 120;
const HIDDEN = "REDACTED"; // a report has this in place of each credential
const ARGUMENTS = "process.command_args"; // a password may be one element of this list
/** By the number of each value. @type {Record<string, string[]>} */
const NAMES = {
  kind: ["", ...KINDS],
  level: ["", ...LEVELS.map(([name]) => name)],
  status: ["ok", "error"],
};

/**
 * @param {Item[]} sample
 * @param {string} text
 * @param {Signal} signal
 * @param {string[]} notes
 * @returns {Doc.Suggestions}
 */
export function completeSearch(sample, text, signal, notes) {
  const { start, typed, key, field } = findUnfinished(text, signal);
  const choices =
    key === null
      ? suggestKeys(sample, typed, signal)
      : suggestValues(
          field ? listField(sample, field) : listAttribute(sample, key.toLowerCase()),
          typed,
        );
  const suggestions = choices
    .slice(0, SUGGESTIONS_MAX)
    .map(([label, ending, count]) => ({ label, q: text.slice(0, start) + ending, count }));
  return { key, suggestions, n_sampled: sample.length, notes };
}

/**
 * Those of the runtime are offered only once asked for.
 * @type {(sample: Item[], typed: string, signal: Signal) => Choice[]}
 */
function suggestKeys(sample, typed, signal) {
  const fields = FIELDS[signal].filter((field) => field.includes(typed.toLowerCase()));
  const keys = count(sample.flatMap((item) => listAll(item).map(([key]) => key))).filter(
    ([key]) =>
      key !== "service.name" && (typed ? fitsPattern(`*${typed}*`, key) : !isRuntimeKey(key)),
  );
  return [
    ...fields.map(
      (field) =>
        /** @type {Choice} */ ([field, field + (field === "duration" ? ">" : "="), sample.length]),
    ),
    ...keys.map(([key, n]) => /** @type {Choice} */ ([key, `${writeKey(key, signal)}=`, n])),
  ];
}

/**
 * A wildcard stands for what is not shown.
 * @type {(values: string[], typed: string) => Choice[]}
 */
function suggestValues(values, typed) {
  const fitting = count(values).filter(
    ([value]) => value !== HIDDEN && fitsPattern(`*${typed}*`, value),
  );
  return fitting.slice(0, SUGGESTIONS_MAX).map(([value, n]) => {
    const pattern = cut(value.replaceAll(HIDDEN, "*"), CHARACTERS_MAX, "*").replace(/[\n*]+/g, "*");
    const label = [...value].length > 200 ? cut(value, 199, "…") : value;
    return [label.replaceAll("\n", "\\n"), `${writeValue(pattern)} `, n];
  });
}

/** @type {(sample: Item[], field: string) => string[]} */
function listField(sample, field) {
  if (field === "service" || field === "name") return sample.map(({ texts }) => texts[field][0]);
  return sample.map(({ numbers }) => NAMES[field]?.[Number(numbers[field])]).filter(Boolean);
}

/**
 * Of a list, the elements count. A map is left out, since its keys may name secrets.
 * @type {(sample: Item[], key: string) => string[]}
 */
function listAttribute(sample, key) {
  const keys = key === ARGUMENTS ? [] : listSpellings(key);
  return sample
    .flatMap((item) => listAll(item).filter(([own]) => keys.includes(own.toLowerCase())))
    .filter(([, value, isOther]) => !isOther || !/^\{|[[ ]\{"/.test(value))
    .flatMap((pair) => listValues(pair).map(([value]) => value));
}

/** @param {Item} item */
function listAll({ attributes, resource }) {
  return [...attributes, ...resource];
}

/** The most frequent first. @param {string[]} texts */
function count(texts) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const text of texts) counts.set(text, (counts.get(text) ?? 0) + 1);
  return [...counts].sort(([a, m], [b, n]) => n - m || (a < b ? -1 : 1));
}

/** @type {(text: string, length: number, ending: string) => string} */
function cut(text, length, ending) {
  const characters = [...text];
  return characters.length > length ? characters.slice(0, length).join("") + ending : text;
}
