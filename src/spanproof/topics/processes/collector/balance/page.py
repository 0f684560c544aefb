"""A balance as one self-contained page, whose content policy forbids scripts and requests."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from spanproof.drawing.charts.palette import css_variables
from spanproof.findings.printable import escaped, printable
from spanproof.topics.processes.collector.balance import svg, text
from spanproof.topics.processes.collector.balance.result import (
    LOSSES,
    Balance,
    Entry,
    Gap,
    Row,
    count_items,
)
from spanproof.topics.processes.collector.problems import label_advice

_WIDTHS_PX: Final = {"wide": 1080, "medium": 690, "narrow": 320}  # the window shows one of them
_PARTS: Final = ("delivered", "held", "dropped", "lost")  # of what was accepted
_HEAD: Final = """\
<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; \
style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">"""
_STYLE: Final = """\
*{box-sizing:border-box}
body{margin:0;background:var(--ground);color:var(--ink);font:15px/1.5 system-ui,sans-serif;
overflow-wrap:anywhere}
main,header>div{max-width:1160px;margin:0 auto;padding:0 20px 20px}
header{border-top:6px solid var(--tone);border-bottom:1px solid var(--line);padding-top:22px;
background:var(--paper)}
h1{margin:0;font-size:1.75rem;line-height:1.2;color:var(--tone)}
h2{margin:26px 0 8px;font-size:1.1rem}h3{margin:0;font-size:1rem}p{margin:4px 0 0}
code{font:.87em ui-monospace,Menlo,Consolas,"DejaVu Sans Mono",monospace}
.soft,th{color:var(--soft);font-weight:400;font-size:.88rem}
.note,.entry,.part{--tone:var(--soft)}
.holds,.delivered{--tone:var(--green);--tone-soft:var(--green-soft)}
.violated,.lost{--tone:var(--red);--tone-soft:var(--red-soft)}
.unknown,.dropped{--tone:var(--soft);--tone-soft:var(--grid)}
.doubtful,.refused{--tone:var(--amber);--tone-soft:var(--amber-soft)}
.rerouted,.duplicated{--tone:var(--purple);--tone-soft:var(--purple-soft)}
.held{--tone:var(--blue);--tone-soft:var(--blue-soft)}
.card{background:var(--paper);border:1px solid var(--line);border-radius:8px;margin:10px 0;
padding:13px 18px}
.entry{border-left:4px solid var(--tone)}:target{outline:2px solid var(--blue)}
svg{display:block;max-width:100%;height:auto;margin:10px 0}.medium,.narrow{display:none}
.bar{display:flex;gap:2px;height:14px;margin-top:2px}.bar .part{min-width:4px}
.part{--gap:var(--tone-soft);background:var(--tone);border:1px solid var(--tone)}
.part.held{background:repeating-linear-gradient(90deg,var(--tone) 0 2px,var(--gap) 0 5px)}
.part.lost{background:repeating-linear-gradient(135deg,var(--tone) 0 4px,var(--gap) 0 6px)}
.part.dropped{background:var(--gap)}
.key{display:inline-block;margin-left:12px}
.key .part{display:inline-block;width:14px;height:14px;margin-right:5px;vertical-align:-2px}
.scroll{overflow-x:auto;padding:4px 8px}table{border-collapse:collapse;width:100%}
th,td{padding:7px 10px;text-align:left;vertical-align:top;white-space:nowrap}
td{border-top:1px solid var(--line)}td div{white-space:normal;width:max-content;max-width:17em}
.count{text-align:right;font-variant-numeric:tabular-nums}
@media (max-width:1100px){.wide{display:none}.medium{display:block}}
@media (max-width:700px){.medium{display:none}.narrow{display:block}
main,header>div{padding:0 10px 14px}.card{padding:10px}}
"""


def render(balance: Balance) -> str:
    verdict = balance.verdict
    lines = [
        _HEAD,
        f"<title>{verdict.word} · spanproof</title>",
        f"<style>\n{css_variables()}{_STYLE}{svg.STYLE}</style>\n</head>\n<body>",
        f'<header class="{verdict.value}"><div><h1>{verdict.word}</h1>',
        f"<p>{_show(text.write_headline(balance))}</p>",
        f'<p class="soft">{_show(text.describe_input(balance))}</p></div></header>\n<main>',
        *_write_pictures(svg.arrange(balance)),
        *_write_table(balance.rows),
        *_write_entries(balance),
        *_write_gaps(balance.gaps),
        "</main>\n</body>\n</html>\n",
    ]
    return "\n".join(lines)


def _show(words: str) -> str:
    return escaped(printable(words, sys.maxsize))


def _name_unit(signal: str) -> str:
    return f"{count_items(0, signal).unit}s"


def _write_pictures(pictures: Sequence[svg.Picture]) -> Iterator[str]:
    if pictures:
        yield "<h2>pipelines</h2>"
    for i, picture in enumerate(pictures):
        title = picture.pipeline.id if picture.pipeline else picture.signal or "unknown signal"
        yield f'<section class="card" id="pipeline-{i}">'
        yield f'<h3>{_show(title)} <span class="soft">in {_name_unit(picture.signal)}</span></h3>'
        if not picture.pipeline:
            yield (
                '<p class="soft">No configuration shows how these components are connected, '
                "or in which order. A processor is drawn only if something happened at it.</p>"
            )
        for size, width in _WIDTHS_PX.items():
            yield f'<div class="{size}">{svg.draw(picture, width)}</div>'
        if picture.has_totals:
            yield '<p class="soft">* a total for all pipelines or components that show it</p>'
        for row in picture.rows:
            yield from _write_bar(row)
        yield "</section>"


def _measure_parts(row: Row) -> dict[str, int]:
    """Nothing unless all parts are known, and can be compared."""
    cells = {column: getattr(row, column) for column in _PARTS}
    if None in cells.values():
        return {}
    if row.outlet.role == "connector":  # the fate of its data is in the pipelines that it feeds
        return {}
    unit = count_items(0, row.outlet.signal).unit
    amounts = [(column, one) for column, cell in cells.items() for one in cell]
    if any(one.is_unknown or (one.n and one.unit != unit) for _, one in amounts):
        return {}
    if any(one.bound == "at_most" for _, one in amounts):  # the part may not exist at all
        return {}
    parts = {column: one.n for column, one in amounts if one.n}
    if row.shared_with and "dropped" in parts:  # that is of one pipeline, and the rest of several
        return {}
    return parts


def _write_bar(row: Row) -> Iterator[str]:
    if not (parts := _measure_parts(row)):
        return
    yield f'<p class="soft">to {_name_outlet(row)}'
    for column in parts:
        count = _show(text.spell_cell(getattr(row, column), row.outlet.signal))
        yield f'<span class="key"><i class="part {column}"></i>{column} {count}</span>'
    if row.lost_later:  # the bar is as of the last scrape
        count = _show(text.spell_cell(row.lost_later, row.outlet.signal))
        yield f'<span class="key">lost later {count}</span>'
    yield '</p><div class="bar">'
    yield from (f'<i class="part {column}" style="flex:{n}"></i>' for column, n in parts.items())
    yield "</div>"


def _name_outlet(row: Row) -> str:
    return _show(f"{row.outlet.name}*" if row.shared_with else row.outlet.name)


def _write_table(rows: Sequence[Row]) -> Iterator[str]:
    if not rows:
        return
    yield '<h2>balance</h2>\n<div class="card scroll" tabindex="0"><table>'
    columns = text.choose_columns(rows)
    heads = _write_cells("th", (column.replace("_", " ") for column in columns))
    yield f"<tr><th>pipeline</th><th>to</th>{heads}<th>unit</th></tr>"
    for row in rows:
        signal = row.outlet.signal
        counts = (text.spell_cell(getattr(row, column), signal) for column in columns)
        yield f"<tr><td><div>{_show(row.pipeline or '?')}</div></td>"
        yield f"<td><div>{_name_outlet(row)}</div></td>"
        yield f"{_write_cells('td', counts)}<td>{_name_unit(signal)}</td></tr>"
    yield "</table></div>"
    if any(row.shared_with for row in rows):
        yield f'<p class="soft">{text.SHARED_NOTE}</p>'


def _write_cells(tag: str, contents: Iterable[str]) -> str:
    return "".join(f'<{tag} class="count">{_show(one)}</{tag}>' for one in contents)


def _write_entries(balance: Balance) -> Iterator[str]:
    for fate, heading in text.HEADINGS.items():
        if balance.having(fate):
            yield f"<h2>{_show(heading)}</h2>"
        for i, entry in enumerate(balance.entries):
            if entry.fate == fate:
                yield f'<article class="card entry {fate}" id="entry-{i}">'
                yield from _write_entry(entry, balance)
                yield "</article>"


def _write_entry(entry: Entry, balance: Balance) -> Iterator[str]:
    line = text.find_line(entry, balance)
    place = f'<span class="soft">line {line}:</span> ' if line else ""
    yield f"<h3>{place}{_show(text.describe(entry))}</h3>"
    yield from (f"<p><code>{_show(line)}</code></p>" for line in text.cite_first(entry))
    yield from _write_help(entry.help, counts=entry.fate in LOSSES)


def _write_gaps(gaps: Sequence[Gap]) -> Iterator[str]:
    yield f"<h2>{text.GAPS_HEADING}</h2>"
    for gap in gaps:
        yield f'<div class="card">{_show(text.describe_gap(gap))}'
        yield from _write_help(gap.help, counts=gap.uncertain)
        yield "</div>"


def _write_help(advice: str, *, counts: bool) -> Iterator[str]:
    if advice:
        yield f"<p><b>{label_advice(counts=counts)}:</b> {_show(advice)}</p>"
