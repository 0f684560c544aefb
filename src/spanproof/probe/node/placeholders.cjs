// Shows which values vary between the runs of a query that may read a page, but not the values.
//
// Pages vary their offset or their bound, and "the latest row of each parent" varies the parent.
// Both can have the same text. So each placeholder gets a short keyed hash, as in placeholders.py.

const { isObject } = require("./wrapping.cjs");

const LITERAL = "\0";
const N_PLACEHOLDERS_MAX = 32;
const N_DIGITS = 6;
const PLACEHOLDER =
  /--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)|"[^"]*"|`[^`]*`|::|(\0|\?\d*|%s|%\(\w+\)s|(?<![\w$])[$:@]\w+)/g;
const OFFSET = /\bOFFSET\b|\bLIMIT\s+[^\s,]+\s*,/i;
const BOUND = [/[<>]/, /\bORDER BY\b/i, /\b(?:LIMIT|FETCH|TOP)\b/i];

/**
 * For each placeholder: its `literal`, or else the `index` and the `mark` of its value.
 * Undefined if it is no page. `text` has LITERAL for each of the `literals`.
 */
function listSources(text, literals) {
  if (!OFFSET.test(text) && !BOUND.every((part) => part.test(text))) return undefined;
  const marks = [...text.matchAll(PLACEHOLDER)].flatMap(([, mark]) => mark ?? []);
  if (marks.length > N_PLACEHOLDERS_MAX) return undefined;
  let [nLiterals, nValues] = [0, 0];
  return marks.map((mark) => {
    if (mark === LITERAL) return { literal: literals[nLiterals++] };
    return { mark, index: mark === "?" ? nValues++ : Number(mark.slice(1)) - 1 };
  });
}

function isRecord(value) {
  return isObject(value) && !Array.isArray(value) && !ArrayBuffer.isView(value);
}

/** SQLite's drivers take values, lists of them, an object with named ones, or a template first. */
function arrange(values, system) {
  if (!Array.isArray(values)) return { listed: [], named: values };
  if (system !== "sqlite") return { listed: values };
  const own =
    Array.isArray(values[0]) && Object.hasOwn(values[0], "raw") ? values.slice(1) : values;
  return { listed: own.filter((one) => !isRecord(one)).flat(), named: own.find(isRecord) };
}

/** The attribute's text. `hash` must have accepted the values, so they have no getter or proxy. */
function hashPlaceholders(sources, values, system, hash) {
  const { listed, named } = arrange(values, system);
  const hashes = sources.map(({ literal = "", index, mark }, at) => {
    const value = mark && (listed[index] ?? named?.[mark] ?? named?.[mark.slice(1)]);
    return hash(`${at} ${literal}`, [value])?.slice(0, N_DIGITS) ?? "-";
  });
  return hashes.join(" ");
}

module.exports = { LITERAL, hashPlaceholders, listSources };
