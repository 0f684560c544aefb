"""Every command that analyses spans applies `[map]`, and `convert` does not."""

from __future__ import annotations

import gzip
import json
import re
import shlex
from pathlib import Path

import pytest
from tests.support.paths import ROOT

from spanproof.cli import main

pytestmark = pytest.mark.integration

SHOP, ORDER = "shop/recorded/one.jsonl.gz", ROOT / "examples/conformance/order"
STORE = "consistency/stale-read.jsonl"
CONFORM = f"conform in.jsonl --spec {ORDER.as_posix()}.csp --map {ORDER.as_posix()}.toml"
COMMANDS = {  # with the example that each reads
    "check in.jsonl": SHOP,
    "info in.jsonl": SHOP,
    "show in.jsonl": SHOP,
    "show in.jsonl --list": SHOP,
    "draw in.jsonl": SHOP,
    "draw in.jsonl --threads": "shop/recorded/deadlock.jsonl.gz",
    "order in.jsonl --format dot": SHOP,
    "diff in.jsonl ours.jsonl": SHOP,
    "skew in.jsonl": SHOP,
    "critical-path in.jsonl": SHOP,
    "scaling in.jsonl": "parallel/importing.jsonl.gz",
    "why in.jsonl": "shop/recorded/crash.jsonl.gz",
    "consistency in.jsonl": STORE,
    "history in.jsonl": STORE,
    CONFORM: "shop/recorded/healthy.jsonl.gz",
    f"{CONFORM} --stream": "shop/recorded/healthy.jsonl.gz",
}
HISTORY = (ROOT / "examples/consistency/spanproof.toml").read_text()
KEY = re.compile(r'"key": ?"([^"]+)"')
OF_THE_MAP = re.compile(r"(?m)^.*(renamed|\[map\]).*\n|[\d,]+ bytes")


@pytest.fixture
def ask(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)

    def ask(line):
        status = main(shlex.split(line))
        return status, OF_THE_MAP.sub("", capsys.readouterr().out).strip()

    return ask


def read_example(name):
    data = (ROOT / "examples" / name).read_bytes()
    return (gzip.decompress(data) if name.endswith(".gz") else data).decode()


def write_theirs(ours):
    """Gives each attribute another name, and returns the table that maps them back."""
    Path("in.jsonl").write_text(KEY.sub(r'"key":"their.\1"', ours), "utf-8")
    entries = (f'"their.{key}" = {json.dumps(key)}\n' for key in sorted(set(KEY.findall(ours))))
    return "[map]\n" + "".join(entries)


@pytest.mark.parametrize("command", COMMANDS, ids=lambda line: re.sub(r" \S*\.\S+", "", line))
def test_a_command_reads_mapped_names_as_ours(ask, command):
    ours = read_example(COMMANDS[command])
    settings = HISTORY if COMMANDS[command] == STORE else ""
    for name in ("in.jsonl", "ours.jsonl"):
        Path(name).write_text(ours, "utf-8")
    Path("spanproof.toml").write_text(settings)
    expected = ask(command)
    assert expected[0] != 2

    mapped = settings + write_theirs(ours)
    assert ask(command) != expected
    Path("named.toml").write_text(mapped)
    assert ask(f"{command} --config named.toml") == expected
    Path("spanproof.toml").write_text(mapped)
    assert ask(command) == expected


def test_convert_keeps_the_original_names(ask):
    Path("spanproof.toml").write_text(write_theirs(read_example(SHOP)))
    assert ask("convert in.jsonl out.jsonl")[0] == 0
    keys = KEY.findall(Path("out.jsonl").read_text("utf-8"))
    assert "their.service.name" in keys
    assert "service.name" not in keys
