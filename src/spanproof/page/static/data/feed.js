// The findings, kept current for the whole page: the navigation counts them, and most views show some.

import { project } from "../kit/source.js";
import { poll, Server } from "./server.js";

/** @import { Report } from "./report.js" */

/** In a file, a fault that has stopped was not fixed by its reader. @param {Doc.Card} card */
function reopen(card) {
  if (card.state === "not_seen" || card.state === "regressed") card.state = "open";
  card.clean_requests = 0;
}

export class Feed {
  /** @type {Doc.Findings | null} */
  latest = null;
  /** Why they are out of date. @type {unknown} */
  error = null;
  /** It grows when the data was cleared or shown again, or the server is back as a new run. */
  generation = 0;
  /** Under `dev`, while all spans are of one service. */
  isOfOneApplication = false;
  /** Under `dev`, until one arrives. */
  lacksMetrics = false;
  #changes = new EventTarget();
  #nAsked = 0;

  /** @param {Server | Report} source */
  constructor(source) {
    this.source = source;
    this.first = this.refresh();
    if (source instanceof Server) poll(() => this.refresh(), new AbortController().signal);
  }

  /** An answer that a later one has overtaken is dropped. */
  async refresh() {
    const [number, before] = [++this.#nAsked, JSON.stringify([this.latest, String(this.error)])];
    let [latest, error] = [this.latest, /** @type {unknown} */ (null)];
    try {
      latest = await this.source.readFindings();
      if (this.source instanceof Server && this.source.fileId) latest.cards.forEach(reopen);
      if (latest.project && latest.basis !== this.latest?.basis) await this.#survey();
      project.url = latest.project;
    } catch (failure) {
      error = failure;
    }
    if (number < this.#nAsked && this.latest) return;
    const isOther = this.error || latest?.shown_since !== this.latest?.shown_since;
    if (this.latest && !error && isOther) this.generation++;
    Object.assign(this, { latest, error });
    if (before !== JSON.stringify([latest, String(error)]))
      this.#changes.dispatchEvent(new Event("change"));
  }

  /** The page leaves out what says nothing about one application. */
  async #survey() {
    if (!(this.source instanceof Server)) return;
    const { signal } = new AbortController();
    this.isOfOneApplication = (await this.source.listServices(signal)).length <= 1;
    if (this.lacksMetrics || !this.latest)
      this.lacksMetrics = !(await this.source.read("view/metrics")).metrics.length;
    document.body.classList.toggle("one-application", this.isOfOneApplication);
  }

  /** Throws if they could never be read. */
  async read() {
    await this.first;
    if (!this.latest) await this.refresh();
    if (!this.latest) throw this.error;
    return this.latest;
  }

  /** @param {string} id */
  findCard(id) {
    return this.latest?.cards.find((card) => card.id === id);
  }

  /**
   * @param {() => void} listener called after each change
   * @param {AbortSignal} [signal]
   */
  listen(listener, signal) {
    this.#changes.addEventListener("change", listener, { signal });
  }
}
