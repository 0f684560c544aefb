// Which trace a call belongs to if no request is running.
//
// One call of the program's outermost function is a *job*: a script, a timer's function, or a
// function that a test calls. So a test that calls a function in a loop has no N+1, but that
// function may. What tests do themselves, migrations and Nest's start-up belong to no job.
//
// A frame of JavaScript has no identity, so a new call of the function has to be inferred. Either
// its caller is on the stack again, or a line runs again that no loop of the application encloses.

const path = require("node:path");
const { mayBeInLoop } = require("./loops.cjs");
const { encode } = require("./otlp.cjs");
const { INTERNAL, MS, Span, Work, readTicks } = require("./spans.cjs");
const { writeLine } = require("./spool.cjs");

// `dev` stores a job's root when no new version has come for 10 s, and checks it within a minute.
const PAUSE = 5000n * MS;
const AGE = 30_000n * MS;
const START = 120_000n * MS;
const STARTERS = new Set(["onApplicationBootstrap", "onModuleInit"]);

const jobs = new Map(); // by the definition of a function: the last job that ran it
let start; // of a server: the stacks that it has had, and the time by which it is over

/** The name of the job that runs the function of this place. */
function nameJob({ name, file }) {
  return name === "<anonymous>" ? path.basename(file) : name;
}

/** No hook sees its end, so each call is written at once, with the root as it is so far. */
class Job extends Work {
  stacks = new Set();

  constructor(place, test, turn) {
    super(new Span(nameJob(place), INTERNAL, {}));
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
    writeLine(`{${encode(span)}}\n${this.#encodeRoot()}`);
  }

  markAsStart() {
    if (this.test || this.isOver()) return;
    this.root.attributes["spanproof.start_up"] = true;
    writeLine(this.#encodeRoot());
  }

  #encodeRoot() {
    return `{"open":"${this.root.id}",${encode(this.root)}}`;
  }
}

/** The jobs that run when a process first listens belong to its start, and so may later ones. */
function noteListening() {
  if (start) return;
  start = { stacks: new Set(), end: readTicks() + START };
  for (const job of new Set(jobs.values())) job.markAsStart();
}

/** The start has ended when the server gives a proper answer. */
function noteServing() {
  if (start) start.end = 0n;
}

/** A start does nothing twice. A job that begins with a known stack is a timer's or a worker's. */
function followStart(job, stack) {
  if (!start || readTicks() > start.end) return;
  if (job.stacks.size === 0 && !start.stacks.has(stack)) job.markAsStart();
  start.stacks.add(stack);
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
    (entry.nRunning > 0 && job.stacks.has(stack) && !own.some(mayBeInLoop))
  ) {
    job = new Job(own.at(-1), test, entry.turn);
  }
  followStart(job, stack);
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

module.exports = { findJob, noteListening, noteServing };
