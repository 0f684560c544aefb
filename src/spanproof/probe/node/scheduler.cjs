// Tells the thread's own time from the time that a busy machine takes from it.
// probe/scheduler.py explains the method and names its sources. Times are nanoseconds,
// and moments are ticks of `process.hrtime`.

// Taken now, before a test can mock them.
const { closeSync, openSync, readSync } = require("node:fs");
const { cpus, loadavg } = require("node:os");

const OF_SPAN = ["spanproof.busy.lost_ms", "spanproof.busy.unclear_ms"];
const OF_PAUSE = ["spanproof.busy.lost_before_ms", "spanproof.busy.unclear_before_ms"];
const PERIOD = 10_000_000n; // the thread is read at most once in it, so less is not measured
const LONG_PERIOD = 100_000_000n; // the same for the load, and for a thread that is not delayed
const [DELAYED, DELAYED_FOR] = [20e6, 2_000_000_000n]; // a wait, and how long it counts as recent
const BUSY = 2; // the slowdown from which the time asleep is in doubt
const SLICE = 3e6; // about as long as a thread runs when its turn comes
const LONG_WAIT = 50e6; // a shorter one may be chance
const [NOTABLE, NOTABLE_SHARE] = [5e6, 0.1];
const MARGIN = 2; // the load is that of one moment, and is not spread evenly over the processors
const JIFFY = 1e7; // the unit of the times in /proc/self/stat
const FIRST_TICKS = 2; // in which a quick call may still connect and send
const IDLE_SHARE = 0.05; // of the time, which the probe's timer and watchdog do not reach

const readUsage = (process.threadCpuUsage ?? process.cpuUsage).bind(process);
const readProcessUsage = process.cpuUsage.bind(process);
const buffer = Buffer.alloc(256);
let last = { ticks: 0n, running: 0, waiting: 0, helping: 0, counted: 0, all: 0 };
let nTicks = 0;
let load = { ticks: -LONG_PERIOD, value: 0 };
let dueAt = 0n; // the next reading
let delayedUntil = 0n;
let nProcessors;

/** The file is opened each time, since a program may count or close its descriptors. */
function readFields(file) {
  if (process.platform !== "linux" || process.permission) return [];
  let descriptor;
  try {
    descriptor = openSync(file, "r");
    return buffer.latin1Slice(0, readSync(descriptor, buffer, 0, buffer.length, null)).split(" ");
  } catch {
    return [];
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

function readRunning(read = readUsage) {
  const { user, system } = read();
  return Math.round(user + system) * 1000;
}

/** The processor time of the children that have ended. Source: proc_pid_stat(5), 16 and 17. */
function readChildren() {
  const fields = readFields("/proc/self/stat");
  const name = fields.findLastIndex((field) => field.endsWith(")")); // which is field 2
  return (Number(fields[name + 14]) + Number(fields[name + 15]) || 0) * JIFFY;
}

/**
 * Whether a wait for a processor delayed nothing, since only the probe's timer woke the thread.
 * That has fired `nTicks` times since a span began or ended. `running` is of the whole process.
 */
function isIdle(nTicks, elapsed, waited, running) {
  return nTicks > FIRST_TICKS && running < IDLE_SHARE * (elapsed - waited);
}

/** A recent reading of this thread. Node's file functions are slow, so they are used sparingly. */
function readThread(ticks, isTick = false) {
  nTicks = isTick ? nTicks + 1 : 0;
  if (ticks >= dueAt) {
    const all = readRunning(readProcessUsage); // first, since it brings the next count up to date
    const [own = 0, counted = last.counted] = readFields("/proc/thread-self/schedstat").map(Number);
    const waited = counted - last.counted;
    const lost = isIdle(nTicks, Number(ticks - last.ticks), waited, all - last.all) ? 0 : waited;
    if (dueAt && waited >= DELAYED) delayedUntil = ticks + DELAYED_FOR;
    dueAt = ticks + (ticks < delayedUntil ? PERIOD : LONG_PERIOD);
    const running = own || readRunning(); // in older releases, the latter is that of all threads
    const helping = all - own + readChildren();
    last = { ticks, running, waiting: last.waiting + lost, helping, counted, all };
  }
  return last;
}

/** The number of other threads for each processor that run or wait to. */
function readLoad(ticks) {
  if (ticks - load.ticks >= LONG_PERIOD) {
    const count = readFields("/proc/loadavg")[3];
    const nOthers = count ? Number.parseInt(count, 10) - 1 : loadavg()[0];
    if (nOthers >= BUSY) nProcessors ??= cpus().length; // which is slow, and else does not matter
    load = { ticks, value: nOthers / (nProcessors || 1) };
  }
  return load.value;
}

/** How long the thread waited for a processor, and how much of its sleep may be the machine's. */
function compareReadings(first, second, since, until, load, isCall) {
  const elapsed = Number(until - since);
  const outside =
    Math.max(Number(since - first.ticks), 0) + Math.max(Number(second.ticks - until), 0);
  const running = Math.max(second.running - first.running - outside, 0);
  const lost = Math.min(Math.max(second.waiting - first.waiting - outside, 0), elapsed);
  // A quota, or a choice of processors, delays a thread although the machine has idle ones.
  const slowdown = Math.max(load, lost >= LONG_WAIT ? 1 + lost / Math.max(running, SLICE) : 1);
  const asleep = Math.max(elapsed - running - lost, 0);
  const helping = isCall ? Infinity : Math.max(second.helping - first.helping, 0);
  const isInDoubt = slowdown >= BUSY && helping * (slowdown + 1) * MARGIN >= asleep;
  return { elapsed, lost, unclear: isInDoubt ? asleep - Math.min(helping, asleep / slowdown) : 0 };
}

/** The same for a period that has just ended. `first` is a reading from its start. */
function measureDelay(first, since, until, isCall = false) {
  return compareReadings(first, readThread(until), since, until, readLoad(until), isCall);
}

/** The attributes of a period, or none if the machine made little difference to it. */
function describeDelay({ elapsed, lost, unclear }, keys) {
  if (lost + unclear < Math.max(NOTABLE, NOTABLE_SHARE * elapsed)) return undefined;
  const toMs = (time) => Math.floor(time / 1e6) || undefined;
  return { [keys[0]]: toMs(lost), [keys[1]]: toMs(unclear) };
}

module.exports = {
  OF_PAUSE,
  OF_SPAN,
  PERIOD,
  compareReadings,
  describeDelay,
  isIdle,
  measureDelay,
  readRunning,
  readThread,
};
