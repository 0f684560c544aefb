// A list of rows of one height, of which only the visible ones exist.

import { h } from "./dom.js";

const SPARE_ROWS = 6; // on each side, so that Tab always finds a next one

export class VirtualList {
  /**
   * @param {HTMLElement} scroller
   * @param {number} rowHeight
   * @param {(index: number) => HTMLElement} drawRow
   */
  constructor(scroller, rowHeight, drawRow) {
    this.scroller = scroller;
    this.rowHeight = rowHeight;
    this.drawRow = drawRow;
    this.length = 0;
    this.body = h("div", { class: "virtual", style: { "--row": `${rowHeight}px` } });
    /** @type {Map<number, HTMLElement>} */
    this.drawn = new Map();
    scroller.append(this.body);
    scroller.addEventListener("scroll", () => this.update(), { passive: true });
    new ResizeObserver(() => this.update()).observe(scroller);
  }

  redraw(length = this.length) {
    this.length = length;
    this.drawn.clear();
    this.body.replaceChildren();
    this.body.style.height = `${length * this.rowHeight}px`;
    this.update();
  }

  update() {
    const { scrollTop, clientHeight } = this.scroller;
    const first = Math.max(Math.floor(scrollTop / this.rowHeight) - SPARE_ROWS, 0);
    const last = Math.ceil((scrollTop + clientHeight) / this.rowHeight) + SPARE_ROWS;
    for (const [index, row] of this.drawn) {
      if (index >= first && index <= last) continue;
      row.remove();
      this.drawn.delete(index);
    }
    for (let index = Math.min(last, this.length - 1); index >= first; index--) {
      if (this.drawn.has(index)) continue;
      const row = this.drawRow(index);
      row.style.top = `${index * this.rowHeight}px`;
      this.body.insertBefore(row, this.drawn.get(index + 1) ?? null);
      this.drawn.set(index, row);
    }
  }

  /** Scrolls just enough for a near row, and centres a distant one. @param {number} index */
  reveal(index) {
    const { scroller, rowHeight } = this;
    const room = scroller.clientHeight - rowHeight;
    const at = index * rowHeight - scroller.scrollTop;
    if (at < -2 * rowHeight || at > room + 2 * rowHeight) scroller.scrollTop += at - room / 2;
    else if (at < 0) scroller.scrollTop += at;
    else if (at > room) scroller.scrollTop += at - room;
    this.update();
  }
}
