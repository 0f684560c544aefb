// The documents of a running server, by the API that /api/openapi.json describes.

import { toQuery } from "../kit/address.js";
import { buildTraces } from "../trace/model.js";

/** @import { Values } from "../kit/address.js" */

const PAUSE_MS = 2000;
const RETRIES = 5; // while the server is busy

function pause() {
  return new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
}

export class Server {
  /** Without the user name and password that the page's address may have. */
  base = location.origin + location.pathname;

  /**
   * @param {string} path
   * @param {RequestInit} options
   * @returns {Promise<Response>}
   */
  async request(path, options, nRetries = RETRIES) {
    const response = await fetch(new URL(`api/${path}`, this.base), options).catch(() => {
      throw new Error("The server does not answer. Is spanproof serve still running?");
    });
    if (response.ok) return response;
    if (response.status === 503 && response.headers.has("Retry-After") && nRetries) {
      await pause();
      return this.request(path, options, nRetries - 1);
    }
    if (response.status === 401) throw new Error("The token is not valid. Reload the page.");
    const answer = await response.json().catch(() => null);
    throw new Error(answer?.error?.message ?? `The server answered ${response.status}.`);
  }

  /**
   * @param {string} path
   * @param {AbortSignal} signal
   */
  async read(path, signal) {
    return (await this.request(path, { signal })).json();
  }

  /** @type {(signal: AbortSignal) => Promise<Doc.Findings>} */
  readFindings = (signal) => this.read("view/findings", signal);

  /** @type {(signal: AbortSignal) => Promise<Doc.Status>} */
  readStatus = (signal) => this.read("status", signal);

  /** @type {(values: Values, signal: AbortSignal) => Promise<Doc.Services>} */
  readServices = (values, signal) => this.read(`view/services?${toQuery(values)}`, signal);

  /** @type {(values: Values, signal: AbortSignal) => Promise<Doc.Why>} */
  readWhy = (values, signal) => this.read(`view/why?${toQuery(values)}`, signal);

  /** @type {(query: URLSearchParams, signal: AbortSignal) => Promise<Doc.Hits>} */
  search = (query, signal) => this.read(`view/search?${query}`, signal);

  /** @type {(signal: AbortSignal) => Promise<string[]>} */
  listServices = async (signal) => (await this.read("services", signal)).data;

  /** @type {(service: string, signal: AbortSignal) => Promise<string[]>} */
  listOperations = async (service, signal) => {
    /** @type {{ data: { name: string }[] }} */
    const answer = await this.read(`operations?${toQuery({ service })}`, signal);
    return [...new Set(answer.data.map((each) => each.name))];
  };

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

  /**
   * @param {File} file
   * @returns {Promise<Doc.Imported>}
   */
  async importFile(file) {
    const headers = { "Content-Type": "application/octet-stream" };
    const path = `import?${toQuery({ name: file.name })}`;
    return (await this.request(path, { method: "POST", headers, body: file })).json();
  }
}

/**
 * Shows a document whenever it has changed, until the view is left. A hidden tab asks for nothing.
 * @template T
 * @param {T} first which is shown already
 * @param {(signal: AbortSignal) => Promise<T>} read
 * @param {(latest: T, error: unknown) => void} show
 * @param {AbortSignal} signal
 */
export async function poll(first, read, show, signal) {
  let [latest, shown] = [first, JSON.stringify([first, "null"])];
  while (!signal.aborted) {
    await pause();
    if (document.hidden) continue;
    let error = null;
    try {
      latest = await read(signal);
    } catch (failure) {
      error = failure;
    }
    const state = JSON.stringify([latest, String(error)]);
    if (state !== shown && !signal.aborted) show(latest, error);
    shown = state;
  }
}
