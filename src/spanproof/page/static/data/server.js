// The documents of a running server, by the API that /api/openapi.json describes.

import { toQuery } from "../kit/address.js";
import { buildTraces } from "../trace/model.js";

/** @import { Values } from "../kit/address.js" */

const PAUSE_MS = 1000;
const PAUSE_PER_WORK = 4; // so that an open page takes at most a fifth of the server's time
const RETRIES = 5; // while the server is busy
const FILE_PATH = /files\/([^/]+)\/$/;

/** @param {number} ms */
function pause(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

export class Server {
  /** Without the user name and password that the page's address may have. */
  base = location.origin + location.pathname;
  /** The page of the server's own data. That of a file is below it. */
  home = this.base.replace(FILE_PATH, "");
  fileId = FILE_PATH.exec(this.base)?.[1] ?? null;

  /**
   * @param {string} path below api/, or a whole address
   * @param {RequestInit} options
   * @returns {Promise<Response>}
   */
  async request(path, options, nRetries = RETRIES) {
    const response = await fetch(new URL(path, `${this.base}api/`), options).catch(() => {
      throw new Error("The server does not answer. Is spanproof still running?");
    });
    if (response.ok) return response;
    if (response.status === 503 && response.headers.has("Retry-After") && nRetries) {
      await pause(2 * PAUSE_MS);
      return this.request(path, options, nRetries - 1);
    }
    if (response.status === 401) throw new Error("The token is not valid. Reload the page.");
    const answer = await response.json().catch(() => null);
    const message = answer?.error?.message ?? `The server answered ${response.status}.`;
    throw new Error(message, { cause: response.status });
  }

  /**
   * @param {string} path
   * @param {AbortSignal} [signal]
   */
  async read(path, signal) {
    return (await this.request(path, { signal })).json();
  }

  /**
   * @param {string} path
   * @param {File} [file]
   */
  async post(path, file) {
    const headers = { "Content-Type": "application/octet-stream" };
    return (await this.request(path, { method: "POST", headers, body: file })).json();
  }

  /** @param {string} view */
  #ask = (view) => (/** @type {Values} */ values, /** @type {AbortSignal} */ signal) =>
    this.read(`view/${view}?${toQuery(values)}`, signal);

  listViews = () => ["findings", "requests", "endpoints", "logs", "metrics", "services", "status"];

  /** @type {() => Promise<Doc.Findings>} */
  readFindings = () => this.read("view/findings");

  /** @type {(signal?: AbortSignal) => Promise<Doc.Status>} */
  readStatus = (signal) => this.read("status", signal);

  /** @type {(values: Values, signal: AbortSignal) => Promise<Doc.Services>} */
  readServices = this.#ask("services");

  /** @type {(values: Values, signal: AbortSignal) => Promise<Doc.Endpoints>} */
  readEndpoints = this.#ask("endpoints");

  /** @type {(values: Values, signal: AbortSignal) => Promise<Doc.Endpoint>} */
  readEndpoint = this.#ask("endpoint");

  /** @type {(values: Values, signal: AbortSignal) => Promise<Doc.LogPage>} */
  readLogs = this.#ask("logs");

  /** @type {(values: Values, signal: AbortSignal) => Promise<Doc.MetricList>} */
  readMetrics = this.#ask("metrics");

  /** @type {(values: Values, signal: AbortSignal) => Promise<Doc.MetricChart>} */
  readMetric = this.#ask("metric");

  /** @type {(values: Values, signal: AbortSignal) => Promise<Doc.NewRequests>} */
  readRequests = this.#ask("requests");

  /** It has periods of its own. @type {(values: Values, signal: AbortSignal) => Promise<Doc.Why>} */
  readWhy = (values, signal) =>
    this.#ask("why")({ ...values, q: null, last: null, start: null, end: null }, signal);

  /** @type {(query: URLSearchParams, signal: AbortSignal) => Promise<Doc.Hits>} */
  search = (query, signal) => this.read(`view/search?${query}`, signal);

  /** @type {(q: string, kind: "traces" | "logs", signal: AbortSignal) => Promise<Doc.Suggestions>} */
  suggest = (q, kind, signal) => this.#ask("suggestions")({ q, signal: kind }, signal);

  /** @type {(signal: AbortSignal) => Promise<string[]>} */
  listServices = async (signal) => (await this.read("services", signal)).data ?? [];

  /**
   * @param {string} id
   * @param {AbortSignal} signal
   */
  async readTrace(id, signal) {
    return buildTraces(await this.read(`view/traces/${encodeURIComponent(id)}`, signal))[0];
  }

  /** @param {string} id */
  async readOtlp(id) {
    return (await this.request(`view/traces/${encodeURIComponent(id)}/otlp`, {})).blob();
  }

  /** @type {(id: string, state: "open" | "resolved" | "muted") => Promise<unknown>} */
  setState = (id, state) => this.post(`findings/${encodeURIComponent(id)}/state?state=${state}`);

  /** @type {(mode: "hide" | "unhide" | "delete") => Promise<Doc.Status>} */
  clear = (mode) => this.post(`clear?mode=${mode}`);

  /** Into the data of the page at `base`. @type {(file: File, base?: string) => Promise<Doc.Imported>} */
  importFile = (file, base = this.base) =>
    this.post(`${base}api/import?${toQuery({ name: file.name })}`, file);

  /** @type {() => Promise<Doc.OpenFiles>} */
  listFiles = () => this.read(`${this.home}api/files`);

  /** Without a file, the sample. @type {(file?: File) => Promise<Doc.OpenFile>} */
  openFile = (file) =>
    this.post(
      `${this.home}api/files${file ? `?${toQuery({ name: file.name })}` : "/sample"}`,
      file,
    );

  /** @type {(id: string) => Promise<Doc.OpenFiles>} */
  closeFile = (id) => this.post(`${this.home}api/files/${id}/close`);
}

/**
 * Repeats some work until the view is left. A hidden tab asks for nothing.
 * @param {() => Promise<unknown>} work if it fails, the next round tries again
 * @param {AbortSignal} signal
 */
export async function poll(work, signal, pauseMs = PAUSE_MS) {
  let tookMs = 0;
  while (true) {
    await pause(Math.max(pauseMs, PAUSE_PER_WORK * tookMs));
    if (signal.aborted) return;
    if (document.hidden) continue;
    const begun = performance.now();
    await work().catch((error) => error instanceof TypeError && console.error(error));
    tookMs = Math.min(performance.now() - begun, 5000);
  }
}

/**
 * Shows a document of a server again whenever it has changed.
 * @template T
 * @param {import("../main.js").Context} context
 * @param {T} first which is shown already
 * @param {() => Promise<T>} read
 * @param {(latest: T) => void} show
 */
export function follow({ source, signal }, first, read, show) {
  if (!(source instanceof Server)) return;
  let shown = JSON.stringify(first);
  const update = async () => {
    const latest = await read();
    const text = JSON.stringify(latest);
    if (text !== shown && !signal.aborted) show(latest);
    shown = text;
  };
  poll(update, signal, 2 * PAUSE_MS);
}
