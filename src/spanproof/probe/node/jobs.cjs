// Which trace a call belongs to if no request is running.
//
// One call of the program's outermost function is a *job*: a script, a timer's function, or a
// function that a test calls. So a test that calls a function in a loop has no N+1, but that
// function may. What tests do themselves, migrations and Nest's start-up belong to no job.
//
// A frame of JavaScript has no identity, so a new call of the function has to be inferred. Either
// its caller is on the stack again, or a line runs again that no loop of the application encloses.

const { readFileSync } = require("node:fs");
const path = require("node:path");
const { encode } = require("./otlp.cjs");
const { INTERNAL, MS, Span, Work } = require("./spans.cjs");
const { writeLine } = require("./spool.cjs");

// `dev` stores a job's root when no new version has come for 10 s, and checks it within a minute.
const PAUSE = 5000n * MS;
const AGE = 30_000n * MS;
const STARTERS = new Set(["onApplicationBootstrap", "onModuleInit"]);
const LOOP =
  /\b(for|while)\s*(await\s*)?\(|\bdo\s*\{|([mM]ap|[eE]ach)\w*\(|\.(every|filter|reduce|some|times)\(|Array\.from|Promise\.all/;

const jobs = new Map(); // by the definition of a function: the last job that ran it

/** No hook sees its end, so each call is written at once, with the root as it is so far. */
class Job extends Work {
  stacks = new Set();

  constructor({ name, file }, test, turn) {
    super(new Span(name === "<anonymous>" ? path.basename(file) : name, INTERNAL, {}));
    this.root.attributes["spanproof.former.unseen"] = true; // the first release had no jobs
    this.test = test;
    this.turn = turn;
    this.root.start = this.root.end = this.readClock();
  }

  isOver() {
    const now = this.readClock();
    return (now > this.root.end + PAUSE && this.running.size === 0) || now > this.root.start + AGE;
  }

  open(span) {
    this.running.add(span);
  }

  add(span) {
    this.running.delete(span);
    if (span.end > this.root.end) this.root.end = span.end;
    writeLine(`{${encode(span)}}\n{"open":"${this.root.id}",${encode(this.root)}}`);
  }
}

/** Whether its line, or one that encloses it by its indentation, looks like a loop. */
function readLoop({ file, line }) {
  let lines;
  try {
    lines = readFileSync(file, "utf8").split("\n", line);
  } catch {
    return true;
  }
  let depth = Infinity;
  for (const text of lines.reverse()) {
    const indent = text.search(/\S/);
    if (indent < 0 || indent >= depth || /^\s*(\/[/*]|\*)/.test(text)) continue;
    if (LOOP.test(text)) return true;
    // A line such as `) {` continues a statement that begins above it at the same depth.
    depth = /^\s*[)\]{}`]/.test(text) ? indent + 1 : indent;
  }
  return false;
}

function isInLoop(place) {
  place.isInLoop ??= readLoop(place);
  return place.isInLoop;
}

function chooseJob(entry) {
  const nOwn = entry.places.findIndex((place) => place.isTest);
  const [own, test] = nOwn < 0 ? [entry.places] : [entry.places.slice(0, nOwn), entry.places[nOwn]];
  if (
    own.length === 0 ||
    entry.isTool ||
    own.some(({ name, isTool }) => isTool || STARTERS.has(name))
  )
    return undefined;
  const stack = own.map(({ definition, line }) => `${definition}:${line}`).join();
  let job = jobs.get(own.at(-1).definition);
  if (
    !job ||
    job.isOver() ||
    (test && job.test && test.line !== job.test.line) ||
    (entry.nCalled >= own.length && entry.turn !== job.turn) ||
    (entry.nRunning > 0 && job.stacks.has(stack) && !own.some(isInLoop))
  ) {
    job = new Job(own.at(-1), test, entry.turn);
  }
  job.stacks.add(stack);
  // A function that returns a promise without awaiting it is missing from later stacks.
  for (const { definition } of own) jobs.set(definition, job);
  return job;
}

/** The root of the job that makes the calls of this entry. It begins now if necessary. */
function findJob(entry) {
  if (entry.places[0]?.isTest) return undefined;
  if (!entry.job || entry.job.isOver()) {
    entry.job = (entry.outer && findJob(entry.outer)?.work) ?? chooseJob(entry);
  }
  return entry.job?.root;
}

module.exports = { findJob };
