// Runs one job that works and one that fails twice, in the queue that the argument names.

import { EventEmitter, once } from "node:events";
import pg from "pg";
import { inRequest, POSTGRES, print } from "./requests.mjs";

const pool = new pg.Pool(POSTGRES);
const URL = `postgres://test@/${POSTGRES.database}?host=${POSTGRES.host}`;
const connection = { path: process.env.REDIS_SOCKET };
const queue = POSTGRES.database.replaceAll("_", ""); // the tests share Redis
const runs = new EventEmitter();
let nRuns = 0;

async function mail({ to }) {
  await pool.query("SELECT 1"); // calls: 3 × SELECT
  if (++nRuns === 3) setImmediate(() => runs.emit("done"));
  return to.length; // throws
}

const QUEUES = {
  async bullmq() {
    const { DelayedError, Queue, Worker } = await import("bullmq");
    const sender = new Queue(queue, { connection });
    await sender.add("later", {});
    await sender.add("mail", { to: "secret" });
    await sender.add("mail", {}, { attempts: 2 });
    const handle = (job) => {
      if (job.name === "later") throw new DelayedError(); // at once, without a promise
      return mail(job.data);
    };
    const worker = await inRequest("/start", () => new Worker(queue, handle, { connection }));
    return () => worker.close().then(() => sender.close());
  },
  async "pg-boss"() {
    const exports = await import("pg-boss");
    const boss = new (exports.PgBoss ?? exports.default)(URL);
    await boss.start();
    await boss.createQueue?.("mail");
    await boss.send("mail", { to: "secret" });
    await boss.send("mail", {}, { retryLimit: 1 });
    const often = { pollingIntervalSeconds: 0.5, newJobCheckInterval: 100 };
    await inRequest("/start", () =>
      boss.work("mail", often, (jobs) => mail([jobs].flat()[0].data)),
    );
    return () => boss.stop({ graceful: false, destroy: true });
  },
  async "graphile-worker"() {
    const { Logger, run } = await import("graphile-worker");
    const options = { connectionString: URL, logger: new Logger(() => () => {}), pollInterval: 50 };
    const runner = await run({ ...options, crontab: "", taskList: { mail } });
    await runner.addJob("mail", { to: "secret" });
    await runner.addJob("mail", {}, { maxAttempts: 2 });
    return () => runner.stop();
  },
};

const done = once(runs, "done");
const stop = await QUEUES[process.argv[2]]();
await done;
await stop();
await pool.end();
print(nRuns);
