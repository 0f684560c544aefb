// Finds the line at which a request keeps the event loop from turning.
//
// While requests run, a timer counts the turns of the loop. When the count stands still, the thread
// of watchdog.cjs has the inspector interrupt this one, which then copies its own stack. V8 takes
// an interrupt only in JavaScript, so the sample of a native function comes just after its return.

const path = require("node:path");
const { clearInterval, setInterval } = require("node:timers");
const vm = require("node:vm");
const { Worker, isMainThread } = require("node:worker_threads");
const { OF_SPAN, measureDelay, readRunning, readThread } = require("./scheduler.cjs");
const { PROBE, describeCode, describeSite } = require("./scripts.cjs");
const { readTicks } = require("./spans.cjs");
const { guarded } = require("./spool.cjs");
const { captureStack, readStack } = require("./stacks.cjs");
const { getContext, peek, wrap } = require("./wrapping.cjs");

const PERIOD_MS = 20;
const BLOCKED = 100e6;
const ROUND_TRIP = 100e6; // which a child may wait for its turn before it answers
const N_FRAMES = 100;
const N_SAMPLES_MAX = 3000;
const BLOCKED_MS = "spanproof.blocked_loop.ms";
const SAMPLE = "__spanproofSample";
// These wait without using the processor. Any other such time is a busy machine's, or a debugger's.
const WAITING = /^node:(internal\/)?child_process$/;

const [TURNS, N_REQUESTS, N_SAMPLES, N_PAUSES] = [0, 1, 2, 3];
const shared = new Int32Array(new SharedArrayBuffer(16));
let samples = [];
let last; // the clocks at the last turn
let reading; // of the scheduler, at that turn
let timer;
let isWatched = false;

function readClocks() {
  return { ticks: readTicks(), cpu: readRunning() };
}

/** It runs in the middle of any code, so it only copies. */
function takeSample() {
  const request = getContext().span?.work;
  if (timer && samples.length < N_SAMPLES_MAX) {
    samples.push({
      request,
      holder: request && captureStack(N_FRAMES, takeSample),
      ...readClocks(),
    });
  }
  Atomics.add(shared, N_SAMPLES, 1);
}

/** `[place, time, waited]` for the time up to a sample, or `[]` if it is not the application's. */
function weigh(sample, before) {
  const { places, nRunning } = readStack(sample.holder);
  if (nRunning === 0) return [];
  const running = sample.holder.stack
    .filter((site) => !site.isAsync())
    .map((site) => describeSite(site));
  if (running.some((code) => code.isLoader)) return [];
  const [wall, cpu] = [Number(sample.ticks - before.ticks), sample.cpu - before.cpu];
  const inner = running.slice(0, running.indexOf(places[0]));
  // The asynchronous functions of bcrypt.js yield after 100 ms, so they would be found by chance.
  const names = sample.holder.stack.map((site) => site.getFunctionName());
  if (inner.some(({ file }) => /bcryptjs/.test(file)) && !names.some((one) => /Sync$/.test(one)))
    return [];
  const isWait = inner.some(({ file }) => WAITING.test(file));
  const time = wall < cpu || isWait ? wall : cpu;
  // The probe's own time does not count. But its hook is also the first code after a long query.
  if (time < BLOCKED && !isWait && inner.some(({ rank }) => rank === PROBE)) return [];
  return [places[0], time, isWait ? time - cpu : 0];
}

/** The attributes of a block of `total`, of which the thread `waited` for a child; or none. */
function describeBlock(total, waited, delay) {
  const lost = Math.min(waited, delay.lost);
  const unclear = Math.min(waited - lost, delay.unclear);
  const most = total - lost;
  if (most - unclear >= BLOCKED) return { [BLOCKED_MS]: Math.floor((most - unclear) / 1e6) };
  // The child has waited for a processor about as long as this thread has.
  if (most - Math.min(unclear, lost + ROUND_TRIP) < BLOCKED) return undefined;
  return { [BLOCKED_MS]: Math.floor(most / 1e6), [OF_SPAN[1]]: Math.ceil(unclear / 1e6) };
}

/** Gives each request that has blocked this turn an event, with the line that took longest. */
function judgeSamples() {
  const taken = samples;
  const byRequest = new Map();
  samples = [];
  taken.forEach((sample, at) => {
    const [{ request }, before] = [sample, taken[at - 1] ?? last];
    if (!request || request.root.end) return;
    const [place, time, waited] = weigh(sample, before);
    if (!place) return;
    const block = byRequest.get(request) ?? { since: before.ticks, times: new Map(), waited: 0 };
    byRequest.set(request, block);
    block.times.set(place, (block.times.get(place) ?? 0) + time);
    block.waited += Math.max(waited, 0);
  });
  for (const [{ root, epoch }, { since, times, waited }] of byRequest) {
    const total = [...times.values()].reduce((sum, time) => sum + time);
    if (total < BLOCKED) continue;
    const block = describeBlock(total, waited, measureDelay(reading, last.ticks, readTicks()));
    if (!block) continue;
    const [place] = [...times].reduce((longest, one) => (one[1] > longest[1] ? one : longest));
    const attributes = { ...block, ...describeCode(place) };
    root.events.push({ name: "spanproof.blocked_loop", time: epoch + since, attributes });
  }
}

const noteTurn = guarded("watching the event loop", (isTick) => {
  if (samples.length > 0) judgeSamples();
  last = readClocks();
  reading = readThread(last.ticks, isTick);
  Atomics.add(shared, TURNS, 1);
});

function tick() {
  noteTurn(true);
  if (Atomics.load(shared, N_REQUESTS) === 0) timer = clearInterval(timer);
}

/** If `vm` ended a script during a sample, only the sample would end. So none is taken. */
function pauseForTimeout(_script, values) {
  if (!values.some((one) => peek(one, "timeout") || peek(one, "breakOnSigint"))) return undefined;
  const resume = () => {
    noteTurn();
    Atomics.sub(shared, N_PAUSES, 1);
  };
  Atomics.add(shared, N_PAUSES, 1);
  return { returned: resume, threw: resume };
}

/** Call it when a server starts to listen. The inspector can interrupt only the main thread. */
function startWatchdog() {
  if (isWatched || !isMainThread || !process.features.inspector || process.permission) return;
  isWatched = true;
  wrap(vm.Script.prototype, "runInContext runInThisContext", pauseForTimeout);
  wrap(vm.Module?.prototype, "evaluate", pauseForTimeout);
  captureStack(0); // its realm is not made within an interrupt
  Object.defineProperty(process, SAMPLE, { value: takeSample, configurable: true });
  const workerData = { shared, expression: `process.${SAMPLE}()`, period: PERIOD_MS };
  const options = { workerData, env: {}, execArgv: [], stdout: true, stderr: true };
  const report = guarded("watching the event loop", (error) => {
    throw error;
  });
  new Worker(path.join(__dirname, "watchdog.cjs"), options).on("error", report).unref();
}

/** Call it with 1 when a request begins, and with -1 just before it ends. */
function countRequests(change) {
  if (!isWatched) return;
  noteTurn();
  Atomics.add(shared, N_REQUESTS, change);
  timer ??= setInterval(tick, PERIOD_MS).unref();
  if (change > 0) Atomics.notify(shared, N_REQUESTS);
}

module.exports = { countRequests, describeBlock, startWatchdog };
