// The switch of a list that follows what arrives.

import { readAddress, updateAddress } from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import { formatCount } from "../kit/format.js";
import { drawIcon } from "../kit/icons.js";

/** While it is paused, it holds updates back, and counts what they would add. */
export class LiveSwitch {
  isPaused = readAddress().parameters.has("paused");
  /** @type {(() => void)[]} */
  #held = [];
  #nNew = 0;
  #state = h("span", "soft small");
  #button = h("button", { "data-key": "p", click: () => this.#toggle() });
  element = h("div", "live", this.#state, this.#button);

  constructor() {
    this.#draw();
  }

  /** Whether to ask for more: a long pause must not fill the memory. */
  get hasRoom() {
    return this.#nNew < 5000;
  }

  /**
   * @param {number} nNew
   * @param {() => void} update
   */
  offer(nNew, update) {
    if (!this.isPaused) return update();
    this.#held.push(update);
    this.#nNew += nNew;
    this.#draw();
  }

  #toggle() {
    this.isPaused = !this.isPaused;
    updateAddress({ paused: this.isPaused && 1 });
    for (const update of this.#held.splice(0)) update();
    this.#nNew = 0;
    this.#draw();
  }

  #draw() {
    const waiting = this.#nNew ? `, ${formatCount(this.#nNew)}${this.hasRoom ? "" : "+"} new` : "";
    fill(this.#state, this.isPaused ? `Paused${waiting}` : [h("i", "pulse"), "Live"]);
    const name = this.isPaused ? "Resume" : "Pause";
    if (this.#button.textContent !== name)
      fill(this.#button, drawIcon(this.isPaused ? "play" : "pause"), name);
  }
}
