// Takes credentials and long random strings out of what is written, by the rules of ../masks.py.

const { RANDOM_MIN, findInAttribute, findInText } = require("./random_strings.cjs");

const PARAMETER =
  /([?&](?:sig|(?:[\w-]{0,40}[_-])?auth|authorization|[\w-]{0,40}(?:jwt|signature|credential|token|secret|passw(?:or)?d|pwd|(?:api|access|secret|private|subscription|account)[_-]?key(?:id)?)|key(?==AIza))=)[^&#\s"']*/gi;
const OF_BOT = /(\/bot\d+(?::|%3A))[\w-]{25,}/g;
const MODULUS = 99_999_989;
// A request to the application itself may also be a login, or the end of one at another site.
const OF_LOGIN =
  /((?:^|&)(?:[^&=]{0,40}(?:passw|pwd|secret|token|session|jwt|csrf|(?:api|access|auth|private|account|subscription)[_-]?key)[^&=]{0,40}|key|auth|authorization|code|otp|pass|pw)=|(?:token|key|secret|password|code|auth|jwt)%3D)[^&]+/gi;
const PASSWORD = /(:\/\/[^\s/:?#]{0,200}:)[^\s/?#]+@/g;
// Where the messages of errors have the values of a query.
const VALUES = new RegExp(
  [
    /(?<=\nparams: )[\s\S]*?(?=\n {4}at |$)/, // Drizzle
    /(?<=^(?:\w+: )?(?:delete|insert|select|update|with) )[\s\S]*(?= - )/, // Knex
    /(?<=invalid input (?:syntax|value) for [^:\n]{1,80}: |out of range: )".*"/, // PostgreSQL
    /(?<=Duplicate entry |\w value: |to use near )'[\s\S]*?'(?= for | at line|\n|$)/, // MySQL
  ]
    .map(({ source }) => source)
    .join("|"),
  "g",
);

function replaceRanges(text, ranges) {
  const merged = [];
  for (const [start, end] of [...ranges].sort((one, other) => one[0] - other[0])) {
    const last = merged.at(-1);
    if (last && start < last[1]) last[1] = Math.max(last[1], end);
    else merged.push([start, end]);
  }
  let [masked, at] = ["", 0];
  for (const [first, end] of merged) {
    const start = text.startsWith("AIza", first) ? first + "AIza".length : first;
    const bytes = Buffer.from(text.slice(start, end));
    const checksum = bytes.reduce((sum, byte) => (sum * 256 + byte) % MODULUS, 0);
    masked += `${text.slice(at, start)}REDACTED${String(checksum).padStart(8, "0")}`;
    at = end;
  }
  return masked + text.slice(at);
}

function maskRandom(text, isData = true) {
  return text.length < RANDOM_MIN ? text : replaceRanges(text, findInText(text, isData));
}

function maskAttribute(key, text) {
  const isOurs = key.startsWith("spanproof.") && !key.startsWith("spanproof.request.");
  return isOurs || text.length < RANDOM_MIN
    ? text
    : replaceRanges(text, findInAttribute(key, text));
}

function maskByNames(text) {
  return text
    .replace(OF_BOT, "$1REDACTED")
    .replace(VALUES, "…")
    .replace(PARAMETER, "$1REDACTED")
    .replace(PASSWORD, "$1REDACTED@");
}

/** Call it before a text is cut, since a part of a URL may not look like one. */
function maskText(text) {
  return maskRandom(maskByNames(text));
}

/** For the query string of a request that the application serves. */
function maskOwnQuery(query) {
  const named = maskByNames(`?${query}`).slice(1).replace(OF_LOGIN, "$1REDACTED");
  return maskRandom(`?${named}`).slice(1);
}

module.exports = { maskAttribute, maskOwnQuery, maskRandom, maskText };
