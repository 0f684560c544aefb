"""`record --memory` finds races between the items of a container, or says what it did not see."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from tests.support.pythons import SECONDS_MAX, every_python, started

import spanproof
from spanproof import Report, Verdict
from spanproof.recording import Recording
from spanproof.topics.threads.race.judge import judge

pytestmark = pytest.mark.integration

# Each case is a value and what two threads do with its alias `x`.
RACY = [
    ("{1: 1}", "x[2] = 1", "for k in x: pass"),
    ("{1: 1}", "x[1] += 1", "x[1.0] += 1"),
    ("{1: 1}", "x[1] = 2", "sum(x.values())"),
    ("{1: 1}", "x[1] = 2", "[v for i, (k, v) in enumerate(x.items())]"),
    ("{1: 1}", "x.pop(1)", "1 in x"),
    ("{1: 1}", "x.clear()", "x.get(1)"),
    ("{1: 1}", "del x[1]", "json.dumps({'all': x})"),
    ("{}", "x.update(a=1)", "f'{x}'"),
    ("{}", "x.setdefault(1, 1)", "{**x}"),
    ("{}", "helper.add(x)", "sorted(x)"),
    ("[1]", "x.append(2)", "x[-1]"),
    ("[1]", "x += [2]", "list(zip(x, 'ab'))"),
    ("[1]", "x.pop()", "if x: pass"),
    ("[1]", "x[0] = 2", "(a,) = x"),
    ("[1]", "heapq.heappush(x, 0)", "heapq.heappop(x)"),
    ("['a']", "x.sort()", "', '.join(x)"),
    ("set()", "x.add(1)", "1 not in x"),
    ("set()", "x.update([1])", "x | {2}"),
    ("defaultdict(int)", "x[1]", "len(x)"),
    ("Counter()", "x.update('a')", "x.most_common()"),
    ("OrderedDict(a=1, b=2)", "x.move_to_end('a')", "[*x.keys()]"),
    ("deque()", "x.append(1)", "list(x)"),
    ("Plain()", "x.put()", "x.copy()"),
    ("defaultdict(list, a=[])", "x['a'].append(1)", "len(x['a'])"),
    ("{'a': {'n': 0}}", "x.get('a')['n'] += 1", "[v['n'] for v in x.values()]"),
    ("[[0]]", "x[0][0] = 1", "json.dumps(x)"),
    ("{'a': []}", "x['a'] += [1]", "len(x['a'])"),
    ("[2, 1]", "x.sort(key=lambda n: n)", "x.sort(key=lambda n: -n)"),
    ("Counter()", "x.update(k for k in 'a')", "x.update(k for k in 'a')"),
    ("{}", "x[pathlib.Path('a')] = Key", "x[pathlib.Path('./a')] = KeyError()"),
    ("{}", "x[frozenset('ab')] = 1", "x[frozenset('ba')] = 2"),
    ("[]", "helper.Worker(x).out.append(1)", "len(x)"),
]
CORRECT = [
    ("[]", "x.append(1)", "x.append(2)"),
    ("[0, 0]", "x[0] = 1", "x[1] += 1"),
    ("{}", "x['a'] = 1", "x.update({'b': 1}); x['b']"),
    ("{1: 1}", "x[1] = 2", "len(x), list(x), 2 in x.keys()"),
    ("set()", "x.add(1)", "x.add(1)"),
    ("deque([1])", "x.append(1)", "x.popleft()"),
    ("defaultdict(int, a=1)", "x['a']", "dict(x)"),
    ("{}", "x[1] = (1, 'a'); jobs.put(x)", "jobs.get()[1]; x.clear()"),
    ("[]", "len(x); jobs.put(1)", "x.append(jobs.get())"),
    ("{}", "x.setdefault(1, []).append(1)", "x.setdefault(2, []).append(1); len(x[2])"),
]
UNSEEN = {
    "own operations, of type bytearray": ("bytearray(1)", "x[0] = 1", "x[0]"),
    "own operations, of type Locked": ("Locked()", "x[0] = 1", "x[0] = 2"),
    "mutable object of type Key": ("Key()", "x.n = 1", "x.n = 2"),
    "mutable items of type Key": ("{1: Key()}", "x[1].n = 1", "x[1].n = 2"),
    "keys of type Key": ("{}", "x[Key()] = 1", "x[Key()] = 2"),
    "passed to setitem()": ("{1: 1}", "operator.setitem(x, 1, 2)", "x[1]"),
    "passed to update()": ("{1: 1}", "dict.update(x, {1: 2})", "x[1]"),
    "passed to map()": ("[[]]", "list(map(len, x))", "x[0].append(1)"),
    "object of a library": ("{}", "u = UserDict(); u.data = x; len(u)", "x[1] = 1"),
    "attribute append": ("[]", "add = x.append; add(1)", "len(x)"),
    "not watched changed it": ("[]", "eval('x.append(1)')", "pass"),
    "changed it before": ("(view := ChainMap({1: 0.5})).maps[0]", "view[1] += 1", "view[1] += 1"),
    "it before its use": ("[[1, 2]]", "eval('x[0].reverse()')", "pass"),
}
START = """
import heapq, json, operator, pathlib, queue, threading, helper
from collections import *
from contextlib import nullcontext, suppress
class Plain(dict):
    def put(self): self[1] = 1
class Locked(dict):
    def __setitem__(self, key, value):
        with lock: super().__setitem__(key, value)
class Key:
    def __hash__(self): return 1
lock, jobs = threading.Lock(), queue.Queue()
def run(x):
    threads = [threading.Thread(target=first, args=(x,)), threading.Thread(target=second, args=[x])]
    for thread in threads: thread.start()
    for thread in threads: thread.join()
    repr(x)
"""
HELPER = """
import dataclasses
shared = {}
def add(to=shared): to[len(to)] = 1
@dataclasses.dataclass
class Worker:
    out: list
"""
CASE = """
v{n} = {0}
def first(x):
    with {guard}:
        {1}
def second(x):
    with {guard}:
        {2}
run(v{n})
"""


def run(python: str, folder: Path, *arguments: str) -> tuple[int, str, str]:
    with started(python, folder, *arguments, "program.py") as process:
        status = process.wait(SECONDS_MAX)
    return status, (folder / "out").read_text(), (folder / "err").read_text()


def record(python: str, folder: Path, source: str, *names: str) -> Report:
    """The program must end, and print, as it does alone."""
    (folder / "program.py").write_text(source)
    (folder / "helper.py").write_text(HELPER)
    options = ("-q", "-o", "x.jsonl", *(f"--memory={name}" for name in names))
    recorded = run(python, folder, "-m", "spanproof", "record", *options)
    assert not (folder / "__pycache__").exists()
    assert recorded == run(python, folder)
    assert recorded[0] == 0, recorded[2]
    # How long the threads wait for a lock depends on the machine's load.
    return spanproof.check(folder / "x.jsonl", limit=1000, ignore="lock")


def record_cases(python: str, folder: Path, cases: list, guard: str = "nullcontext()") -> Report:
    source = START + "".join(CASE.format(*case, n=n, guard=guard) for n, case in enumerate(cases))
    return record(python, folder, source, *(f"v{n}" for n in range(len(cases))))


def list_races(report: Report) -> set[str]:
    return {f.evidence["location"] for f in report.findings if f.code == "race.schedulable"}


@pytest.mark.extended
@every_python
@pytest.mark.parametrize("is_swapped", [False, True])
def test_each_race_is_found(python: str, is_swapped: bool, tmp_path: Path) -> None:
    cases = [(value, b, a) if is_swapped else (value, a, b) for value, a, b in RACY]
    report = record_cases(python, tmp_path, cases, "suppress(RuntimeError, ValueError)")
    assert list_races(report) == {f"v{n}" for n in range(len(RACY))}
    [message] = (f.message for f in report.findings if f.message.startswith("v0:"))
    assert f"writes its items at program.py:{25 if is_swapped else 22}" in message


@pytest.mark.extended
@every_python
@pytest.mark.parametrize(
    ("cases", "guard"), [(RACY, "lock"), (CORRECT, "nullcontext()")], ids=["locked", "independent"]
)
def test_correct_programs_pass(python: str, cases: list, guard: str, tmp_path: Path) -> None:
    report = record_cases(python, tmp_path, cases, guard)
    assert report.verdict is Verdict.HOLDS, report.text()
    assert not [code for code in report.counts if not code.startswith("lock.")], report.text()


@every_python
def test_what_was_not_seen_is_unknown(python: str, tmp_path: Path) -> None:
    report = record_cases(python, tmp_path, list(UNSEEN.values()))
    assert report.verdict is Verdict.UNKNOWN, report.text()
    lacking = judge(Recording.of(tmp_path / "x.jsonl", None)).lacking
    for n, reason in enumerate(UNSEEN):
        assert re.search(f"v{n} was not fully checked: [^;]*{re.escape(reason)}", lacking)


BASES = ("dict", "list", "set", "deque", "OrderedDict", "defaultdict", "Counter", "UserDict")
SUBCLASS = """
from collections import *
class C{n}({base}):
    def __len__(self): return 0
v{n}, w{n} = C{n}(), [C{n}()]
v{n}.note = len(w{n})
"""
WRAPPED = """
import threading
from contextlib import nullcontext
class Routes:
    def __init__(self): self.items = {{}}
    def __getitem__(self, path):
        with guard: return self.items.setdefault(path, len([*self.items]))
routes, guard = Routes(), {guard}
threads = [threading.Thread(target=routes.__getitem__, args=(path,)) for path in "ab"]
for thread in threads: thread.start()
for thread in threads: thread.join()
"""


@every_python
def test_an_attribute_does_not_stand_for_a_subclass_of_a_container(
    python: str, tmp_path: Path
) -> None:
    names = [name for n in range(len(BASES)) for name in (f"v{n}", f"w{n}", f"C{n}.note")]
    source = "".join(SUBCLASS.format(n=n, base=base) for n, base in enumerate(BASES))
    assert record(python, tmp_path, source, *names).verdict is Verdict.UNKNOWN
    lacking = judge(Recording.of(tmp_path / "x.jsonl", None)).lacking
    for name in (name for name in names if "." not in name):
        assert re.search(f"{name} was not fully checked: [^;]*items in a plain dict", lacking)


@pytest.mark.extended
@every_python
@pytest.mark.parametrize(
    ("guard", "verdict"), [("nullcontext()", Verdict.VIOLATED), ("threading.Lock()", Verdict.HOLDS)]
)
def test_the_advice_for_a_subclass_decides_the_check(
    python: str, guard: str, verdict: Verdict, tmp_path: Path
) -> None:
    report = record(python, tmp_path, WRAPPED.format(guard=guard), "routes", "Routes.items")
    assert report.verdict is verdict, report.text()


OWNERS = """
import dataclasses, pickle, threading
from helper import add, shared
@dataclasses.dataclass
class Cart:
    items: list = dataclasses.field(default_factory=list)
class Registry:
    names, count = set(), 0
class Point:
    __slots__ = ("x",)
cart = Cart()
def change():
    cart.items.append(1)
    Registry.names.add(1)
    Registry.count += 1
    add()
def read():
    pickle.dumps(cart)
    len(Registry().names)
    Registry.count
    [len(shared) for _ in "a"]
for target in change, read:
    threading.Thread(target=target).start()
"""


@every_python
def test_every_kind_of_name_is_watched_or_unknown(python: str, tmp_path: Path) -> None:
    names = "Registry.names", "Registry.count", "shared"
    report = record(python, tmp_path, OWNERS, *names, "Cart.items", "Cart.typo", "Point.x")
    assert list_races(report) == {*names, "Cart#1.items"}
    lacking = judge(Recording.of(tmp_path / "x.jsonl", None)).lacking
    assert re.findall(r"(\S+) was not fully", lacking) == ["Point.x", "Cart.typo"]


SWAPS = """
import threading
lock, batch = threading.Lock(), []
def work():
    global batch
    for item in range(50):
        with lock: batch.append(item)
        with lock: mine, batch = batch, []
        mine.sort()
        scratch = list(mine)
        scratch.append(0)
for _ in range(3): threading.Thread(target=work).start()
"""
AWAITS = """
import asyncio
stock = {{1: 1}}
async def sell():
    {}
async def main(): await asyncio.gather(sell(), sell(), return_exceptions=True)
asyncio.run(main())
"""


@pytest.mark.extended
@every_python
@pytest.mark.parametrize(
    ("source", "verdict"),
    [
        (SWAPS.replace("batch", "stock"), Verdict.HOLDS),
        (AWAITS.format("stock[1] += 1; await asyncio.sleep(0); list(stock)"), Verdict.HOLDS),
        (AWAITS.format("stock[1] += await asyncio.sleep(0, 1)"), Verdict.VIOLATED),
        (
            AWAITS.format("stock[len(stock) + 1] = 1; [await asyncio.sleep(0) for k in stock]"),
            Verdict.UNKNOWN,
        ),
    ],
    ids=["swapped lists", "tasks", "lost update", "suspended loop"],
)
def test_hand_overs_and_tasks(python: str, source: str, verdict: Verdict, tmp_path: Path) -> None:
    report = record(python, tmp_path, source, "stock")
    assert report.verdict is verdict, report.text()


PRIVATE = """
import threading
lock = threading.Lock()
class Log:
    __count = 0
    def __init__(self): self.__lines, self.__seen = [], {}
    def __trim(self, lines): del lines[:-5]
    def add(self):
        with lock:
            self.__lines += ["a"]
            self.__trim(self.__lines)
        Log.__count += 1
        self.__seen[1] = 1
log = Log()
for _ in range(2): threading.Thread(target=log.add).start()
"""


@every_python
def test_private_attributes_are_watched_under_both_names(python: str, tmp_path: Path) -> None:
    report = record(python, tmp_path, PRIVATE, "Log.__count", "Log._Log__lines", "Log.__seen")
    assert list_races(report) == {"Log._Log__count", "Log#1._Log__seen"}
    assert not judge(Recording.of(tmp_path / "x.jsonl", None)).lacking


PHASES = """
import multiprocessing, operator, subprocess, sys, threading
lock, stock = threading.Lock(), {1: 1}
def sell(): stock[1] += 1
def sell_locked():
    with lock: sell()
def run(target=sell_locked, n_joined=2):
    threads = [threading.Thread(target=target) for _ in range(2)]
    for thread in threads: thread.start()
    for thread in threads[:n_joined]: thread.join()
def start(method, *args):
    child = multiprocessing.get_context(method).Process(target=run, args=args)
    child.start()
    child.join()
    assert child.exitcode == 0
def report(): operator.getitem(stock, 1)
if sys.argv[1:] == ["threads"]: run(sell)
if __name__ == "__main__" and not sys.argv[1:]:
    """


@pytest.mark.extended
@every_python
@pytest.mark.parametrize(
    ("main", "verdict"),
    [
        ("start('spawn', sell)", Verdict.VIOLATED),
        ("start('forkserver', sell)", Verdict.VIOLATED),
        ("run(); start('fork', sell)", Verdict.VIOLATED),
        ("run(); start('fork')", Verdict.HOLDS),
        ("start('spawn')", Verdict.HOLDS),
        ("subprocess.run([sys.executable, __file__, 'threads'])", Verdict.UNKNOWN),
        ("subprocess.run([sys.executable, __file__, 'alone'])", Verdict.HOLDS),
        ("import program; run(program.sell)", Verdict.UNKNOWN),
        ("run(); report(); max(stock, key=stock.get)", Verdict.HOLDS),
        ("run(n_joined=1); report()", Verdict.UNKNOWN),
        ("run(); report(); run()", Verdict.UNKNOWN),
        ("report(); start('fork')", Verdict.UNKNOWN),
    ],
)
def test_unwatched_code_matters_where_threads_run(
    python: str, main: str, verdict: Verdict, tmp_path: Path
) -> None:
    report = record(python, tmp_path, PHASES + main, "stock")
    assert report.verdict is verdict, report.text()
    assert ("stock was not fully checked" in report.text()) == (verdict is Verdict.UNKNOWN)


FORKS = """
import os, signal, sys, threading, warnings
warnings.simplefilter("ignore", DeprecationWarning)
stock, is_done = dict.fromkeys(range(500), 0), False
def sell():
    while not is_done: stock[1] = 2
sys.setswitchinterval(1e-5)
threading.Thread(target=sell).start()
try:
    for _ in range(20):
        if not (pid := os.fork()):
            signal.alarm(30)
            stock[2] = 1
            os._exit(0)
        assert os.waitpid(pid, 0)[1] == 0
finally:
    is_done = True
"""


@pytest.mark.extended
@every_python
def test_a_fork_amid_another_thread_s_access_does_not_hang(python: str, tmp_path: Path) -> None:
    report = record(python, tmp_path, FORKS, "stock")
    assert report.verdict is Verdict.HOLDS, report.text()


UNCHANGED = """
from __future__ import annotations
import copy, gc, json, pickle, sys, traceback
gc.disable()
class Loud:
    def __hash__(self): print("hash"); return 1
    def __eq__(self, other): print("eq"); return False
    def __repr__(self): print("repr"); return "loud"
    def __bool__(self): print("bool"); return False
    def __getattribute__(self, name): print("get", name); return object.__getattribute__(self, name)
    def __del__(self): print("del", [len(x) for x in ["a"]])
class Box:
    def __init__(self, items: dict[str, int]): self.items = items
own = {"a": [1]}
box = Box(own)
print(type(box.items), box.items is own, sys.getrefcount(own), Box.__init__.__annotations__)
print(pickle.dumps(box), json.dumps(own), vars(copy.deepcopy(box)), 'span' in str(dir()))
own[Loud()] = [Loud()]
own[1] = own.get(Loud())
if (Loud() and own) or not own: pass
def shrink(): [own.popitem() for k in own]
for bad in lambda: own["b"], lambda: own[[]], lambda: own.pop(), lambda: own.add(1), shrink:
    try: bad()
    except Exception: traceback.print_exc()
del own
print("the box has it")
del box
print("gone")
last = Box([Loud()])
"""


@every_python
def test_the_program_notices_nothing(python: str, tmp_path: Path) -> None:
    record(python, tmp_path, UNCHANGED, "Box.items")
