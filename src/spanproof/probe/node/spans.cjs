// Spans, and the request that they belong to. They are written soon, since a kill may follow.
// The lines and their states are described in serve/dev/spool.py and requests.py.

const { randomBytes } = require("node:crypto");
const { performance } = require("node:perf_hooks");
const { setTimeout } = require("node:timers");
const { isNativeError } = require("node:util").types;
const { maskText } = require("./masks.cjs");
const { encode } = require("./otlp.cjs");
const { SUITE } = require("./runners.cjs");
const scheduler = require("./scheduler.cjs");
const { mapStack } = require("./source_maps.cjs");
const { guarded, reportUnseen, writeLine } = require("./spool.cjs");
const { getContext, isObject, peek, runIn } = require("./wrapping.cjs");

const [INTERNAL, SERVER, CLIENT, PRODUCER, CONSUMER] = [1, 2, 3, 4, 5]; // SpanKind in OTLP
const MS = 1_000_000n;
const CLOCK_STEP_MIN = 100n * MS;
const LOADING_MIN = 100n * MS;
const [PAUSE, LATE_MAX] = [250n * MS, 10_000n * MS];
const QUICK = 10n * MS;
const [LOST_MS] = scheduler.OF_SPAN;
const N_QUICK_MAX = 2000;
const [HOLD_MS, N_HELD_MAX] = [50, 50];
const N_SPANS_MAX = 50_000;
const N_LISTS_MAX = 200;
const [MESSAGE_MAX, STACK_MAX] = [1000, 8000];

// These are taken now, before a test can fake them.
const readTicks = process.hrtime.bigint;
const readDate = Date.now;
let epoch = BigInt(Math.round((performance.timeOrigin + performance.now()) * 1e6)) - readTicks();

// The statements that were quick the last time. To save writes, they are written only after their
// end, and several at once. A kill can lose the last few, but then their request is unfinished.
const quick = new Set();
const holding = new Set(); // the requests that have such spans
const errors = new WeakSet(); // with which a span has failed
let timer;
let digits = "";

const flushAll = guarded("writing spans", () => {
  timer = undefined;
  for (const request of holding) request.flush();
});

/** What to add to the ticks for the time of day. Ticks stand still while a laptop sleeps. */
function findEpoch() {
  const step = BigInt(readDate()) * MS - readTicks() - epoch;
  if (step > CLOCK_STEP_MIN || -step > CLOCK_STEP_MIN) epoch += step;
  return epoch;
}

function isQuick({ start, end, attributes }) {
  return end - start < QUICK || end - start < QUICK + BigInt(attributes[LOST_MS] ?? 0) * MS;
}

function makeId(nDigits) {
  if (digits.length < nDigits) digits = randomBytes(2048).toString("hex");
  const id = digits.slice(0, nDigits);
  digits = digits.slice(nDigits);
  return id;
}

function readText(object, ...keys) {
  const value = peek(object, ...keys);
  return typeof value === "string" ? value : undefined;
}

class Span {
  scope = "spanproof.probe";
  id = makeId(16);
  start = 0n;
  end = 0n;
  events = [];
  error = undefined; // a message, which may be empty
  reading = undefined; // of the thread, at its start

  constructor(name, kind, attributes, parent) {
    this.name = name;
    this.kind = kind;
    this.attributes = attributes;
    this.work = parent?.work;
    this.traceId = parent?.traceId ?? makeId(32);
    this.parentId = parent?.id;
  }

  begin() {
    this.start = this.work.readClock();
    this.work.notePause(this);
    this.work.open(this);
    this.work.noteStart(this);
    return this;
  }

  /** Only the first call counts. */
  finish(error, end = this.work.readClock()) {
    if (this.end) return;
    this.end = end;
    if (error) this.fail(error);
    this.work.noteEnd(this);
    this.work.add(this);
  }

  fail(error) {
    if (isObject(error)) errors.add(error);
    const message = readText(error) ?? readText(error, "message") ?? "";
    this.error = maskText(message).slice(0, MESSAGE_MAX);
    this.attributes["error.type"] =
      readText(error, "code") ?? readText(error, "constructor", "name");
  }

  /** As `fail`, and adds the event with the stack. */
  recordException(error) {
    this.fail(error);
    const stack = isNativeError(error) ? readText(error.stack) : undefined;
    const attributes = {
      "exception.type": readText(error, "constructor", "name") ?? "Error",
      "exception.message": this.error,
      "exception.stacktrace": stack && mapStack(maskText(stack).slice(0, STACK_MAX)),
    };
    this.events.push({ name: "exception", time: this.work.readClock(), attributes });
  }

  /** For a client every status from 400 is an error, and for a server from 500. */
  noteStatus(status) {
    this.attributes["http.response.status_code"] = status;
    if (status < (this.kind === CLIENT ? 400 : 500)) return;
    this.attributes["error.type"] ??= String(status);
    this.error ??= "";
  }
}

/** The spans under one root in this process. */
class Work {
  epoch = findEpoch();
  running = new Set();
  series = new Map(); // by the callers of a call: how many calls have had them, and more
  #pausedAt = 0n; // when a span last ended, or one that is no call began
  #reading = undefined; // from that time; none if a call has begun since
  lateDelay = 0n; // for which the thread has waited for a processor since the root ended

  constructor(root) {
    this.root = root;
    root.work = this;
    if (SUITE) root.attributes["test.suite.name"] = SUITE;
  }

  readClock() {
    return this.epoch + readTicks();
  }

  #measure(first, since, until, isCall) {
    return scheduler.measureDelay(first, since - this.epoch, until - this.epoch, isCall);
  }

  /** Puts on the span what the machine took of this period. */
  #noteDelay(span, first, since, until, keys) {
    if (!first || until - since < scheduler.PERIOD) return;
    const isCall = span.kind === CLIENT && keys === scheduler.OF_SPAN;
    const delay = this.#measure(first, since, until, isCall);
    Object.assign(span.attributes, scheduler.describeDelay(delay, keys));
    if (this.root.end && span !== this.root) this.lateDelay += BigInt(delay.lost);
  }

  /** For how long the thread has waited for a processor since the last span ended. */
  measurePause(now) {
    return this.#reading ? BigInt(this.#measure(this.#reading, this.#pausedAt, now).lost) : 0n;
  }

  notePause(span) {
    this.#noteDelay(span, this.#reading, this.#pausedAt, span.start, scheduler.OF_PAUSE);
  }

  noteStart(span) {
    span.reading = scheduler.readThread(span.start - this.epoch);
    this.#pausedAt = span.start;
    this.#reading = span.kind === CLIENT ? undefined : span.reading;
  }

  noteEnd(span) {
    // The wait for a pool gets its span only at its end.
    const first = span.reading ?? this.#reading;
    this.#noteDelay(span, first, span.start, span.end, scheduler.OF_SPAN);
    this.#pausedAt = span.end;
    this.#reading = scheduler.readThread(span.end - this.epoch);
  }

  noteRows(_table, _nRows) {}
  noteLoading() {}
}

class Request extends Work {
  #held = [];
  #sizes = new Set();
  #nSpans = 0;
  #idleSince = 0n;
  #excuse = ""; // names the time since the last call, if that is no fault
  #isOver = false; // later waits for a processor cannot bring it back

  /** What goes on right after the answer is still its work. A timer that it has set is not. */
  isOver() {
    if (!this.root.end) return false;
    if (this.#isOver) return true;
    const now = this.readClock();
    if (now > this.root.end + this.lateDelay + LATE_MAX) return true;
    if (this.running.size > 0 || now <= this.#idleSince + PAUSE) return false;
    this.#isOver = now > this.#idleSince + PAUSE + this.measurePause(now);
    return this.#isOver;
  }

  #format(span, state) {
    return `{"request":"${this.root.id}","span":"${span.id}","state":"${state}",${encode(span)}}`;
  }

  /** Writes the spans that have been held back, and then any further lines. */
  flush(...lines) {
    holding.delete(this);
    writeLine([...this.#held.splice(0).map((one) => this.#format(...one)), ...lines].join("\n"));
  }

  write(span, state, mayWait = false) {
    if (this.#nSpans >= N_SPANS_MAX && span !== this.root) {
      reportUnseen("a request made more than 50,000 calls, and the later ones are not recorded");
    } else if (mayWait && !this.root.end && this.#held.length < N_HELD_MAX) {
      this.#held.push([span, state]);
      holding.add(this);
      if (!timer) timer = runIn({}, setTimeout, undefined, [flushAll, HOLD_MS]).unref();
    } else {
      this.flush(this.#format(span, state));
    }
  }

  open(span) {
    this.#explainTime(span.start);
    if (span !== this.root) this.running.add(span);
    if (quick.has(span.attributes["db.query.text"])) return;
    this.write(span, "running");
    if (span.kind === CLIENT) span.start = this.readClock(); // the writing is no part of the call
  }

  add(span) {
    const statement = span.attributes["db.query.text"];
    if (quick.size > N_QUICK_MAX) quick.clear();
    if (statement) quick[isQuick(span) ? "add" : "delete"](statement);
    if (span === this.root) {
      this.#explainTime(span.end);
      span.attributes["spanproof.request.rows"] = [...this.#sizes].sort().join(" ") || undefined;
    } else if (!this.running.delete(span)) {
      this.#explainTime(span.start);
    }
    this.write(span, "ended", quick.has(statement));
    this.#nSpans += 1;
    this.#idleSince = span.end;
  }

  /** The sizes of its lists keep `dev` from taking fewer rows for a fix. */
  noteRows(table, nRows) {
    if (table && this.#sizes.size < N_LISTS_MAX) this.#sizes.add(`${table}=${nRows}`);
  }

  /** Code is being loaded, an ORM is starting, or a password is hashed. That time is no fault. */
  noteLoading(name = "loading code") {
    this.#excuse = name;
  }

  #explainTime(until) {
    const since = this.#idleSince || this.root.start;
    const isLate = this.root.end && until > this.root.end;
    if (this.#excuse && !isLate && this.running.size === 0 && until - since >= LOADING_MIN) {
      const span = new Span(this.#excuse, INTERNAL, { "spanproof.sampled": "expected" }, this.root);
      this.write(Object.assign(span, { start: since, end: until }), "ended");
    }
    this.#excuse = "";
  }
}

/** The span that the running code works for. Timers and sockets can outlive their request. */
function findParent({ span } = getContext()) {
  if (!span || span.work.isOver()) return undefined;
  return span.end ? span.work.root : span;
}

module.exports = {
  CLIENT,
  CONSUMER,
  INTERNAL,
  MS,
  PRODUCER,
  Request,
  SERVER,
  Span,
  Work,
  findParent,
  hasFailedCall: (error) => errors.has(error),
  readText,
  readTicks,
};
