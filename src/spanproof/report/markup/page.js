// Search, the chosen span, and links into folded parts. Text from a trace only ever becomes a
// text node. A list in the data is [items, how many more there are].
(() => {
  "use strict";
  const OPEN_MAX = 3; // traces that a search opens
  const PRINTED_MAX = 20;
  const [KEY_MAX, VALUE_MAX] = [22, 60]; // characters; longer ones get a line of their own
  const byId = (id) => document.getElementById(id);
  const all = (selector, within = document) => [...within.querySelectorAll(selector)];
  const { spans, resources } = JSON.parse(byId("spans").textContent);
  const side = byId("side");
  let chosen = null;
  let terms = [];

  function make(tag, className, ...children) {
    const element = document.createElement(tag);
    if (className) element.className = className;
    element.append(...children);
    return element;
  }

  // -- the chosen span

  const count = (n, noun) => `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`;
  const more = (n) => (n ? [make("p", "soft", `… ${n} more in the file: no room on this page`)] : []);

  function pairs([items, nMore]) {
    const cells = items.flatMap(([key, value]) => {
      const long = key.length > KEY_MAX || value.length > VALUE_MAX ? "long" : "";
      const found = terms.some((term) => `${key}=${value}`.toLowerCase().includes(term));
      return [make("dt", long, key), make("dd", long, found ? make("mark", "", value) : value)];
    });
    return [...(cells.length ? [make("dl", "", ...cells)] : []), ...more(nMore)];
  }

  function each([items, nMore], heading) {
    const parts = items.flatMap((item) => [make("p", "", ...heading(item)), ...pairs(item[2])]);
    return [...parts, ...more(nMore)];
  }

  const section = (title, parts) => (parts.length ? [make("h4", "", title), ...parts] : []);

  function link([text, anchor]) {
    if (!anchor) return [text, make("span", "soft", " (not on this page)")];
    return [Object.assign(make("a", "", text), { href: `#${anchor}` })];
  }

  function describe(row) {
    const span = spans[row.id];
    const close = make("button", "", "Close");
    close.addEventListener("click", leave);
    const status = [span.error && "error", span.message].filter(Boolean).join(": ");
    const flags = all(".flag[title]", row).flatMap((flag) => [flag.cloneNode(true), " "]);
    side.replaceChildren(
      close,
      make("h3", "", `${span.service} · ${span.name}`),
      ...flags,
      ...(status ? [make("p", `status ${span.error ? "error" : "plain"}`, status)] : []),
      ...pairs([span.facts, 0]),
      ...section("Attributes", pairs(span.attributes)),
      ...section("Events", each(span.events, ([name, when]) => [make("b", "", name), ` ${when}`])),
      ...section("Links", each(span.links, link)),
      ...section("Resource", pairs(resources[span.resource])),
    );
  }

  function choose(row, block = "nearest") {
    chosen?.classList.remove("chosen");
    chosen = row;
    side.hidden = !row;
    document.body.classList.toggle("choosing", Boolean(row));
    if (!row) return;
    row.classList.add("chosen");
    describe(row);
    side.scrollTop = 0;
    const name = row.querySelector(".what");
    row.parentElement.querySelector('.what:not([tabindex="-1"])').tabIndex = -1;
    name.tabIndex = 0; // one stop for the tab key in each trace; arrows move within it
    name.focus({ preventScroll: true });
    row.scrollIntoView({ block });
  }

  function leave() {
    chosen?.querySelector(".what").focus({ preventScroll: true });
    choose(null);
  }

  // -- search

  function textOf(span) {
    const lines = ([items]) => items.map(([key, value]) => `${key}=${value}`);
    const within = ([items]) => items.flatMap((item) => [item[0], ...lines(item[2])]);
    span.text ??= [
      span.service, span.name, span.message,
      ...span.facts.filter(([key]) => key !== "parent").map(([, value]) => value),
      ...lines(span.attributes), ...lines(resources[span.resource]),
      ...within(span.events), ...within(span.links),
    ].join("\n").toLowerCase();
    return span.text;
  }

  let wasOpen = null; // the traces that were open before the search

  function search() {
    terms = byId("search").value.toLowerCase().split(/\s+/).filter(Boolean);
    const service = byId("service").value;
    const failed = byId("failed").checked;
    const asked = Boolean(terms.length || service || failed);
    const fits = (span) =>
      (!service || span.service === service) &&
      (!failed || span.error) &&
      terms.every((term) => textOf(span).includes(term));
    const traces = all(".trace");
    wasOpen ??= new Set(traces.filter((trace) => trace.open));
    let nSpans = 0;
    let nTraces = 0;
    for (const trace of traces) {
      const found = all(".row", trace).filter((row) => !row.classList.toggle("dim", !fits(spans[row.id])));
      trace.hidden = !found.length;
      nSpans += found.length;
      nTraces += found.length ? 1 : 0;
      trace.open = asked ? !trace.hidden && nTraces <= OPEN_MAX : wasOpen.has(trace);
    }
    if (!asked) wasOpen = null;
    for (const kind of all(".errors li:has(a)")) {
      kind.hidden = !all("a", kind).some((a) => fits(spans[a.getAttribute("href").slice(1)]));
    }
    for (const list of all(".errors")) list.hidden = !list.querySelector("li:not([hidden])");
    const found = nSpans ? `${count(nSpans, "span")} in ${count(nTraces, "trace")}; Enter: next` : "no span on this page matches";
    byId("matches").textContent = asked ? found : "";
    if (chosen?.closest(".trace").open) describe(chosen);
    else choose(null);
  }

  function nextMatch() {
    const found = all(".row:not(.dim)");
    const row = found[(found.indexOf(chosen) + 1) % found.length];
    if (!row) return;
    row.closest(".trace").open = true;
    choose(row, "center");
    byId("search").focus({ preventScroll: true });
  }

  // -- links

  function follow() {
    const target = byId(location.hash.slice(1));
    if (!target) return;
    if (target.closest(".trace")?.hidden) {
      byId("search").value = byId("service").value = "";
      byId("failed").checked = false;
      search();
    }
    for (let at = target; at; at = at.parentElement) if (at.tagName === "DETAILS") at.open = true;
    if (target.matches(".row")) return choose(target, "center");
    if (side) choose(null);
    target.scrollIntoView();
  }

  addEventListener("hashchange", follow);
  document.addEventListener("click", (event) => {
    const hash = event.target.closest('a[href^="#"]')?.getAttribute("href");
    const row = event.target.closest(".row");
    if (hash) {
      event.preventDefault(); // in a notebook's frame a link would load the notebook
      if (hash === location.hash) follow();
      else location.hash = hash;
    } else if (row) choose(row);
  });
  document.addEventListener("keydown", (event) => {
    if (event.key === "Escape" && chosen) leave();
    const step = { ArrowDown: "nextElementSibling", ArrowUp: "previousElementSibling" }[event.key];
    const next = step && event.target.closest(".row")?.[step];
    if (!next?.matches(".row")) return;
    event.preventDefault();
    choose(next);
  });

  let shut = [];
  addEventListener("beforeprint", () => {
    shut = all("#sure:not([open]), .trace:not([open])").slice(0, PRINTED_MAX);
    for (const part of shut) part.open = true;
  });
  addEventListener("afterprint", () => shut.forEach((part) => (part.open = false)));

  document.documentElement.classList.add("scripted");
  for (const tools of all(".tools")) {
    tools.hidden = false;
    tools.addEventListener("input", search);
    byId("search").addEventListener("keydown", (event) => event.key === "Enter" && nextMatch());
  }
  follow();
})();
