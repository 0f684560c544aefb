// Ranks search results. By default, all pages with the word in any heading get the same score, and
// are sorted by title. This puts a match in the page's title first, and prefers the manual to the
// finding codes, and those to the remaining pages.
var Scorer = {
  score: ([page, title, , , score, , kind]) => {
    const query = new URLSearchParams(location.search).get("q").trim().toLowerCase();
    if (kind === "text" && title.toLowerCase().includes(query)) score += 4;
    if (/^docs\/(?!README|architecture|decisions)[^/]+$/.test(page)) return score + 3;
    return page.startsWith("docs/findings/") ? score + 2 : score;
  },
  title: 15,
  partialTitle: 4,
  term: 5,
  partialTerm: 1,
  // Python objects: a name that equals the query ranks just below a heading that contains it.
  objNameMatch: 14,
  objPartialMatch: 4,
  objPrio: {},
  objPrioDefault: 0,
};
