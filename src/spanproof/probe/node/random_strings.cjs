// Finds the long random strings that may be keys, by the rules of ../random_strings.py, which
// gives their reasons. Each function yields the start and the end of each; they may overlap.

const RANDOM_MIN = 32;
const [ODD_SHARE_MIN, WORDS_SHARE_MIN, VOWELS_SHARE_MIN] = [0.4, 0.75, 0.3];
const KNOWN_FORM =
  /(?<![\w-])eyJ[\w-]{8,}\.[\w.-]*|\$(?:2[abxy]?|[1567y]|argon2(?:id|i|d)|scrypt|pbkdf2[\w-]{0,10})\$[\w$./+=,-]{16,}|\b(?:pbkdf2[_:]sha\d{1,3}|scrypt|SCRAM-SHA-256)[$:][\w$./+=:-]{16,}|-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----[^-'"]*/g;
const ROW_ID =
  /(?<![a-z\d])(?:[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|[0-7][\da-hjkmnp-tv-z]{25})(?![a-z\d])/gi;
const MASK = /REDACTED\d*/g;
const ESCAPE = /%(?:2B|2F|3D)/gi;
const RUNS = [/[\w+/-]{32,}={0,2}/g, /[\w-]{32,}={0,2}/g, /[A-Za-z\d]{32,}={0,2}/g];
const FOLDERS = /^(?:(?:[a-z]{3,30}|v\d)\/){1,9}/;
const WORD = /[A-Z]?[a-z]{2,}|\d{4,}/g;
const PRONOUNCEABLE = /^(?:\d+|(?!.*[^aeiouy]{5})(?=.*[aeiouy]).{3,}|id|of|to|by|in|on|is|at)$/i;
const TRACE_ID = /trace(?:s|[_.-]?(?:parent|id))?\W{1,6}(?:00-)?$/i;

const MAY_HAVE = /(?<![\w+/.$:=,%-])[\w+/.$:=,%-]{32}/;
const LONG_WORD = /[^\s"'`<>]{32,}/g;
const AFTER_METHOD = /\b(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) (?:[\w.-]{1,64} )?$/;
const HAS_URL = /(?<!file):\/\/|[?&][\w.%[\]-]{1,64}=/i;
const PATH = /^[([]?(?:[\w-]{1,64}(?:\.[\w-]{1,64}){1,8}(?::\d+)?)?\/(?![^/]*[A-Z+])[^/]*\//;
const SOURCE_FILE =
  /[/\\][^/\\]{1,255}\.(?:py|[cm]?[jt]sx?|java|kt|jar|go|rs|rb|php|cs|so)[:\d]*[),\]]*$/;
const ANY_FILE = /\.[a-z]\w{0,7}[:\d]*\W*$|^\W?\/(?:tmp|var|private|nix)\/|\/\.\w/;
const VALUE_IN_STATEMENT =
  /'[^']*'?|--[^\n]*|\/\*.*?(?:\*\/|$)|[=<>:(,[]\s?"[^"]*(?:"(?!\.)|$)|"[^"]*"?/gs;
const SQL = /\b(?:select|insert|update|delete|create|alter|drop|savepoint|pragma)\b/i;

const URL_KEY =
  /(?:^|[._])(?:url|uri|referr?er|location|http\.(?:target|path|route)|url\.(?:full|path|original|template))$/i;
const QUERY_KEYS = ["url.query", "url.fragment", "spanproof.request.query"];
const STATEMENT_KEYS = ["db.query.text", "db.statement"];
const DATA_KEY =
  /(?:^|[._])(?:headers?|metadata|parameters?|params|body|form)(?:\.|$)|(?:^|[._])(?:message|msg|stack_?trace|stack|error|err|exception|description)$/i;
const ID_KEY = /(?:request|correlation|trace|span)[_-]?id$|traceparent$|b3$/i;

const count = (pattern, text) => text.match(pattern)?.length ?? 0;
const measure = (pieces) => pieces.join("").length;
const blank = (found) => " ".repeat(found.length);

function* listRanges(pattern, text, start = 0, end = text.length) {
  for (const { 0: found, index } of text.slice(start, end).matchAll(pattern)) {
    yield [start + index, start + index + found.length];
  }
}

function isOdd(piece) {
  if (/^\d+$/.test(piece)) return false;
  if (/[a-z]/.test(piece) && /[A-Z]/.test(piece)) {
    const words = (piece.match(WORD) ?? []).filter((word) => PRONOUNCEABLE.test(word));
    return measure(words) < WORDS_SHARE_MIN * piece.length;
  }
  const isUnpronounceable = /[^aeiouy\d]{6}/i.test(piece);
  if (piece.length < RANDOM_MIN) return isUnpronounceable || count(/[a-z]+/gi, piece) > 2;
  if (new Set(piece).size < 4) return false;
  const lacksVowels = count(/[aeiouy]/gi, piece) < VOWELS_SHARE_MIN * piece.length;
  return isUnpronounceable || lacksVowels || /\d/.test(piece);
}

function* findRandom(whole) {
  if (whole.length < RANDOM_MIN) return;
  yield* listRanges(KNOWN_FORM, whole);
  const text = whole.replace(ROW_ID, blank).replace(MASK, blank).replace(ESCAPE, "+++");
  for (const [start, end] of RUNS.flatMap((pattern) => [...listRanges(pattern, text)])) {
    const run = text.slice(start, end);
    if (measure((run.match(/[a-z\d]+/gi) ?? []).filter(isOdd)) < ODD_SHARE_MIN * run.length)
      continue;
    const slash = run.startsWith("/") ? 1 : 0;
    const folders = (slash || text[start - 1] === ".") && FOLDERS.exec(run.slice(slash));
    yield [folders ? start + slash + folders[0].length : start, end];
  }
}

function* findBetween(text, start = 0, end = text.length) {
  for (const range of findRandom(text.slice(start, end))) {
    const [first, last] = range.map((place) => start + place);
    const isId = /^(?:[\da-f]{32}|00-[\da-f-]{52})$/.test(text.slice(first, last));
    if (!(isId && TRACE_ID.test(text.slice(Math.max(first - 24, 0), first)))) yield [first, last];
  }
}

function* findInUrl(text, start = 0, end = text.length) {
  const middle = start + text.slice(start, end).search(/[?#]|$/);
  for (const part of listRanges(/[^/]{32,}/g, text, start, middle))
    yield* findBetween(text, ...part);
  for (const part of listRanges(/[^?#&]{32,}/g, text, middle, end))
    yield* findBetween(text, ...part);
}

function* findInText(text, isData) {
  if (!MAY_HAVE.test(text)) return;
  if (isData) yield* listRanges(KNOWN_FORM, text);
  for (const [start, end] of listRanges(LONG_WORD, text)) {
    const token = text.slice(start, end);
    const before = text.slice(Math.max(start - 80, 0), start);
    const isUrl = HAS_URL.test(token) || (token.includes("/") && AFTER_METHOD.test(before));
    if (!isUrl && (isData ? SOURCE_FILE : ANY_FILE).test(token)) continue;
    const isPath = PATH.test(token) || (token.startsWith("/") && !isData);
    if (isUrl || isPath) yield* findInUrl(text, start, end);
    else if (isData) yield* findBetween(text, start, end);
  }
}

function* findInStatement(text) {
  if (!MAY_HAVE.test(text)) return;
  if (!SQL.test(text)) {
    yield* findBetween(text);
    return;
  }
  for (const [start, end] of listRanges(VALUE_IN_STATEMENT, text)) {
    if (text[start] !== '"') yield* findBetween(text, start, end);
  }
}

function findInAttribute(key, text) {
  if (key.startsWith("code.") || key === "db.namespace") return [];
  if (QUERY_KEYS.includes(key)) return findBetween(text);
  if (STATEMENT_KEYS.includes(key)) return findInStatement(text);
  if (URL_KEY.test(key)) return findInUrl(text);
  return findInText(text, DATA_KEY.test(key) && !ID_KEY.test(key));
}

module.exports = { RANDOM_MIN, findInAttribute, findInText };
