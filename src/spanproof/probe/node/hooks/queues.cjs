// The jobs of BullMQ, pg-boss and graphile-worker. Each run of a handler is a trace of its own.
// Source of the attributes: OpenTelemetry semantic conventions 1.37, for messaging spans.

const ownSdk = require("../own_sdk.cjs");
const { CONSUMER, Request, Span, readText } = require("../spans.cjs");
const { reportWorker } = require("../unseen.cjs");
const { follow, getContext, isObject, peek, runIn, wrap } = require("../wrapping.cjs");

// What a queue does for itself, such as polling, belongs to no request and to no script.
const HOUSEKEEPING = { entry: { isOuter: true, isTool: true, places: [] } };
// A job of BullMQ throws these to be run later (handleFailed in classes/worker.ts).
const POSTPONING = /^(Delayed|Waiting|WaitingChildren)Error$|^bullmq:rateLimitExceeded$/;

let hasPgBossTelemetry = false;

function isHousekeeping() {
  return getContext().entry === HOUSEKEEPING.entry;
}

class QueuedJob extends Request {
  constructor(system, task, attributes) {
    super(
      new Span(`process ${task}`, CONSUMER, {
        "messaging.system": system,
        "messaging.operation.name": "process",
        "messaging.operation.type": "process",
        "messaging.destination.name": task,
        ...attributes,
      }),
    );
  }

  finish(error) {
    const { root } = this;
    if (["name", "message"].some((key) => POSTPONING.test(readText(error, key)))) {
      root.attributes["spanproof.job.postponed"] = true;
    } else if (error) {
      root.recordException(error);
    }
    root.finish();
  }
}

/**
 * The plan for a call of a handler. All three queues await its result.
 * `findFailure` gets that result, and may return an error, or a promise of one.
 */
function runJob({ system, task, attributes, hasTelemetry, findFailure }) {
  if (ownSdk.isExporting()) {
    const reason = "the application's own OpenTelemetry SDK does not instrument it";
    if (!hasTelemetry && !ownSdk.instruments(system)) reportWorker(system, reason);
    return undefined;
  }
  const job = new QueuedJob(system, task, attributes);
  const context = { span: job.root.begin() };
  const settle = (error, result) => {
    const failure = error ?? findFailure?.(result);
    if (failure instanceof Promise) failure.then((one) => job.finish(one));
    else job.finish(failure);
  };
  // A lazy query begins when it is awaited.
  const wait = (result) => follow(Promise.resolve(result), settle);
  return {
    context,
    returned: (result) =>
      isObject(result) ? runIn(context, wait, undefined, [result]) : settle(undefined, result),
    threw: settle,
  };
}

function wrapHandler(handler, describe) {
  const holder = { handler };
  wrap(holder, "handler", (_, values) => runJob(describe(...values)));
  return holder.handler;
}

/** An application that fetches jobs by itself runs them where no hook sees it. */
function watchFetching(prototype, method, name) {
  wrap(prototype, method, () => {
    if (isHousekeeping() || ownSdk.isExporting()) return;
    reportWorker(name, `it takes them by \`${method}\``);
  });
}

/** Source: classes/worker.ts of BullMQ 4 to 6. */
function bullmqWorker({ prototype }) {
  wrap(prototype, "run", () => ({ context: HOUSEKEEPING }));
  wrap(prototype, "emit", () => isHousekeeping() && { context: {} }); // which calls listeners
  watchFetching(prototype, "getNextJob", "BullMQ");
  wrap(prototype, "callProcessJob", (worker, [job]) =>
    runJob({
      system: "bullmq",
      task: [...new Set([readText(worker, "name"), readText(job, "name")])].join("/"),
      hasTelemetry: peek(worker, "opts", "telemetry"),
      attributes: {
        "messaging.message.id": readText(job, "id"),
        "spanproof.job.round": String(peek(job, "timestamp")), // an id may be used again
      },
    }),
  );
}

/** With the option `perJobResults`, a handler returns the outcome of each job. */
function findFailedResult(results) {
  const hasFailed = (one) => /^(failed|deadletter)$/.test(readText(one, "status"));
  const failed = Array.isArray(results) && results.find(hasFailed);
  return failed ? (peek(failed, "output") ?? "the handler marks a job as failed") : undefined;
}

/** Source: src/manager.ts of pg-boss 9 to 12. A handler gets an array, or before 10 one job. */
function pgBossManager({ prototype }) {
  if (!prototype.offWork) return; // a bundle has other classes too
  watchFetching(prototype, "fetch", "pg-boss");
  wrap(prototype, "work", (_, values) => {
    const [task, options] = values;
    const describe = (batch) => {
      const jobs = [batch].flat();
      return {
        system: "pg-boss",
        task,
        hasTelemetry: hasPgBossTelemetry,
        findFailure: peek(options, "perJobResults") ? findFailedResult : undefined,
        attributes:
          jobs.length === 1
            ? { "messaging.message.id": readText(jobs[0], "id") }
            : { "messaging.batch.message_count": jobs.length },
      };
    };
    const isOwn = readText(task)?.startsWith("__pgboss__"); // for maintenance and schedules
    if (!isOwn && typeof values.at(-1) === "function")
      values.push(wrapHandler(values.pop(), describe));
    return { context: HOUSEKEEPING };
  });
}

/** Its `start` creates the tables, and starts the timers of maintenance. */
function pgBoss({ name, prototype }) {
  if (/PgBoss/.test(name)) wrap(prototype, "start stop", () => ({ context: HOUSEKEEPING }));
}

/** Later releases of pg-boss 12 make spans for any SDK. */
function pgBossTelemetry() {
  hasPgBossTelemetry = true;
}

/** If its payload is an array, a task may return a promise for each item. Source: src/worker.ts. */
function graphileTask(task, _above, job) {
  const findFailure = (results) =>
    Array.isArray(results) && Array.isArray(job.payload) && results.length === job.payload.length
      ? Promise.allSettled(results).then((all) => all.find((one) => one.reason)?.reason)
      : undefined;
  return wrapHandler(task, () => ({
    system: "graphile-worker",
    task: job.task_identifier,
    findFailure,
    attributes: { "messaging.message.id": String(job.id) },
  }));
}

/** A process that only sends jobs can pass. One that runs them cannot. */
function otherWorker(_subject, _above, _detail, name) {
  if (!ownSdk.isExporting() || !ownSdk.instruments(name)) reportWorker(name);
}

module.exports = {
  bullmqWorker,
  graphileTask,
  otherWorker,
  pgBoss,
  pgBossManager,
  pgBossTelemetry,
};
