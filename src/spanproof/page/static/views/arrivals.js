// Keeps the results of a search current while requests arrive.

import { poll } from "../data/server.js";

const RENEWAL_MS = 2000;

/**
 * Adds the requests after `results.after`. Their findings come some seconds later.
 * @param {import("../main.js").Context} context
 * @param {import("../data/server.js").Server} server
 * @param {import("./results.js").Results} results
 * @param {import("./live.js").LiveSwitch | null} live
 * @param {(isRenewal: boolean) => void} update
 */
export function followArrivals({ feed, signal }, server, results, live, update) {
  const { finding, ...values } = Object.fromEntries(results.query);
  /** The live list takes no finding as a condition. @param {Doc.NewRequests} news */
  const keep = (news) => {
    const isWanted = (/** @type {string} */ id) => [id, feed.findCard(id)?.code].includes(finding);
    const hits = news.hits.filter((hit) => !finding || hit.findings.some(isWanted));
    return finding ? { ...news, hits, n_left_out: 0 } : news;
  };
  let after = ""; // runs ahead of that of the results while the list is paused

  async function addNew() {
    if (!live?.hasRoom || results.cursor === "") return;
    const news = keep(
      await server.readRequests({ ...values, after: after || results.after }, signal),
    );
    after = news.cursor;
    if (!news.hits.length) return;
    live.offer(news.hits.length + news.n_left_out, () => {
      results.addNew(news);
      results.after = news.cursor;
      update(false);
    });
  }

  let hasChanged = true;
  async function renew() {
    if (!hasChanged || live?.isPaused || results.cursor === "") return;
    hasChanged = false;
    const newest = await server.readRequests(values, signal);
    if (finding && results.share === 1) results.addNew(keep({ ...newest, notes: [] }));
    results.renew(newest.hits);
    update(true);
  }

  feed.listen(() => (hasChanged = true), signal);
  poll(addNew, signal);
  poll(renew, signal, RENEWAL_MS);
}
