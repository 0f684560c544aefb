"""The same logs of a cluster's members, in the ways that they reach `spanproof check`."""

import gzip
import random
import re
from datetime import datetime, timedelta
from itertools import accumulate, pairwise

from spanproof import Harm
from spanproof.formats.journals.times import time_of


def _write(path, lines):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(f"{line}\n" for line in lines))
    return path


def _merge(logs, form):
    """By time, with each member's lines in their order."""
    timed = []
    for name, lines in logs.items():
        times = accumulate((time.ns if (time := time_of(line)) else 0 for line in lines), max)
        timed += [(ns, form.format(name, line)) for ns, line in zip(times, lines, strict=True)]
    return [line for _ns, line in sorted(timed, key=lambda pair: pair[0])]


def _rotate(logs, folder, rng):
    paths = []
    for name, lines in logs.items():
        cuts = sorted({0, len(lines), *rng.choices(range(len(lines)), k=2)})
        for age, (begin, end) in enumerate(reversed(list(pairwise(cuts)))):
            file = f"{name}.log.{age}" if age else f"{name}.log"
            paths.append(_write(folder / file, lines[begin:end]))
    return rng.sample(paths, len(paths))


def _save_twice(logs, folder, rng):
    """The second copy is later, and lacks the first lines."""
    paths = []
    for name, lines in logs.items():
        begin, end = sorted(rng.choices(range(len(lines)), k=2))
        paths.append(_write(folder / "monday" / f"{name}.log", lines[: end + 1]))
        paths.append(_write(folder / "tuesday" / f"{name}.log", lines[begin:]))
    return paths


def _merged(form):
    return lambda logs, folder, _rng: [_write(folder / "all.log", _merge(logs, form))]


LAYOUTS = {
    "a file each": lambda logs, folder, _rng: [
        _write(folder / f"{name}.log", lines) for name, lines in logs.items()
    ],
    "a folder each": lambda logs, folder, _rng: [
        _write(folder / name / "raft.log", lines) for name, lines in logs.items()
    ],
    "rotated": _rotate,
    "saved twice": _save_twice,
    "merged": _merged("{1}"),
    "compose": _merged("{0}-1  | {1}"),
    "kubectl": _merged("[pod/db-{0}/server] {1}"),
    "concatenated": lambda logs, folder, _rng: [
        _write(folder / "all.log", [line for lines in logs.values() for line in lines])
    ],
}


def lay_out(layout, logs, folder, seed=0):
    """Write the lines of each member, by its name, and return the paths."""
    return LAYOUTS[layout](logs, folder / layout.replace(" ", "-"), random.Random(seed))


def read_logs(folder):
    """Return the lines of each member, from a.log or a.log.gz and so on."""
    files = {path: path.read_bytes() for path in sorted(folder.glob("?.log*"))}
    return {
        path.name[0]: (gzip.decompress(data) if path.suffix == ".gz" else data)
        .decode()
        .splitlines()
        for path, data in files.items()
    }


def sum_up(report):
    """What must not depend on the layout: the verdict, and the findings about safety."""
    grave = {(f.code, f.harm.label) for f in report.findings if f.harm <= Harm.DAMAGE}
    return report.verdict.value, sorted(grave)


def admits_mixed_lines(report):
    return any("several nodes' lines" in row.reason for row in report.checks)


def set_clock(lines, seconds):
    """Return the lines as a clock would have timed them that is so far ahead."""

    def move(found):
        time = datetime.fromisoformat(found[0].replace("/", "-")) + timedelta(seconds=seconds)
        return time.strftime(f"%Y{found[1]}%m{found[1]}%d{found[2]}%H:%M:%S")

    return [re.sub(r"\d{4}([-/])\d\d[-/]\d\d([T ])\d\d:\d\d:\d\d", move, line) for line in lines]
