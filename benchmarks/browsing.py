"""Measures inside any web page: the time until an element is painted, its frames and its bytes."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import NamedTuple

from measuring import wait_until_idle
from tests.support.browser import PATIENCE_MS, open_page

_IDLE_SHARE = 0.1  # of a core, for the browser and the servers together

# The first frame after a change paints it, so the time is taken when the second one begins.
_WATCH = """(selectors, patience) => {
  window.paintTimes = Promise.all(selectors.map(async (selector) => {
    await new Promise((resolve, reject) => {
      setTimeout(() => reject(Error(`no ${selector} in: ${document.body.innerText}`)), patience);
      new MutationObserver((_changes, observer) => {
        if (!document.querySelector(selector)) return;
        observer.disconnect();
        resolve();
      }).observe(document, { subtree: true, childList: true, attributes: true });
    });
    await new Promise(requestAnimationFrame);
    await new Promise(requestAnimationFrame);
    return performance.now() / 1000;
  }));
}"""

_SCROLL = """async ([scrollerSelector, rowSelector, step, nFrames]) => {
  const scroller = document.querySelector(scrollerSelector);
  const [height, top] = [scroller.clientHeight, Math.max(scroller.getBoundingClientRect().top, 0)];
  const findRow = () => document.elementFromPoint(300, top + height / 2).closest(rowSelector);
  const rest = async () => {
    for (let i = 0; i < 10; i++) await new Promise(requestAnimationFrame);
  };
  await rest();
  const [start, first, times] = [scroller.scrollTop, findRow(), []];
  let nDrawn = document.querySelectorAll(rowSelector).length;
  const observer = new MutationObserver((changes) => {
    for (const { addedNodes } of changes)
      for (const node of addedNodes) if (node.matches?.(rowSelector)) nDrawn++;
  });
  observer.observe(scroller, { subtree: true, childList: true });
  for (let frame = 0; frame <= nFrames; frame++) {
    times.push(await new Promise(requestAnimationFrame));
    scroller.scrollTop = start + frame * step;
  }
  await rest();
  observer.disconnect();
  return {
    frames_ms: times.slice(1).map((time, i) => time - times[i]),
    scrolled_px: scroller.scrollTop - start,
    drawn_px: nDrawn * findRow().offsetHeight,
    visible_px: height,
    has_changed: findRow() !== first,
  };
}"""

_TRANSFER = """() => {
  const loads = ["navigation", "resource"].flatMap((type) => performance.getEntriesByType(type));
  const add = (field) => loads.reduce((sum, load) => sum + load[field], 0);
  return [add("encodedBodySize"), add("decodedBodySize")];
}"""


class Transfer(NamedTuple):
    """The bytes of all bodies."""

    sent: int
    unpacked: int


class Scroll(NamedTuple):
    frames_ms: list[float]
    busy_ms: float  # of the page's main thread, a frame


@contextmanager
def visit(browser, address: str, *selectors: str) -> Iterator[tuple[object, list[float]]]:
    """(a page with empty caches, the seconds from navigation until each selector was painted)"""
    with closing(open_page(browser)) as page:
        page.add_init_script(f"({_WATCH})({json.dumps(selectors)}, {5 * PATIENCE_MS})")
        wait_until_idle(os.getpid(), _IDLE_SHARE)  # a new window keeps Chromium busy for a second
        page.goto(address, wait_until="commit")
        yield page, page.evaluate("window.paintTimes")
        # Jaeger asks another host for its icon font, and this browser resolves no names.
        assert all("ERR_NAME_NOT_RESOLVED" in error for error in page.errors), page.errors


def measure_transfer(page) -> Transfer:
    """Of what it has loaded so far."""
    return Transfer(*page.evaluate(_TRANSFER))


def scroll(page, scroller: str, row: str, step_px: int, n_frames: int) -> Scroll:
    """One step down in each frame. Fails unless the page draws the rows that it passes."""
    session = page.context.new_cdp_session(page)
    session.send("Performance.enable")
    result = page.evaluate(_SCROLL, [scroller, row, step_px, n_frames])
    metrics = {m["name"]: m["value"] for m in session.send("Performance.getMetrics")["metrics"]}
    session.detach()
    frames_ms = result.pop("frames_ms")
    assert result["has_changed"], result
    assert result["scrolled_px"] == n_frames * step_px, result
    assert result["drawn_px"] >= n_frames * min(step_px, result["visible_px"] / 2), result
    return Scroll(frames_ms, 1000 * metrics["TaskDuration"] / n_frames)
