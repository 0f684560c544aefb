// Asks the main thread for a sample while its event loop stands still (blocking.cjs).

const { Session } = require("node:inspector");
const { setTimeout: sleep } = require("node:timers/promises");
const { shared, expression, period } = require("node:worker_threads").workerData;

const [TURNS, N_REQUESTS, N_SAMPLES, N_PAUSES] = [0, 1, 2, 3];

/** A session that is still open at the exit makes Node print that it waits for a debugger. */
function requestSample() {
  const session = new Session();
  session.connectToMainThread();
  session.post("Runtime.evaluate", { expression, silent: true, disableBreaks: true });
  session.disconnect();
}

async function watch() {
  let [nStill, nAsked] = [0, 0];
  for (;;) {
    Atomics.wait(shared, N_REQUESTS, 0);
    const turn = Atomics.load(shared, TURNS);
    await sleep(period);
    nStill = Atomics.load(shared, TURNS) === turn ? nStill + 1 : 0;
    if (
      nStill >= 2 &&
      !Atomics.load(shared, N_PAUSES) &&
      Atomics.load(shared, N_SAMPLES) === nAsked
    ) {
      nAsked += 1;
      requestSample();
    }
  }
}

watch();
