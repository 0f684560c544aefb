"""Both probes give each placeholder of a possible page the hash of its own value."""

import json
import re
import shutil
import subprocess

import pytest
from tests.support.paths import ROOT

from spanproof.probe.placeholders import HASHES, describe_placeholders

pytestmark = pytest.mark.integration

IN_NODE = """const [folder, statement, system, runs] = process.argv.slice(1);
const { hashValues, readStatement } = require(`${folder}/statements.cjs`);
const { hashPlaceholders } = require(`${folder}/placeholders.cjs`);
const { sources } = readStatement(statement, system);
for (const values of JSON.parse(runs))
  console.log(sources ? hashPlaceholders(sources, values, system, hashValues) : "");"""
MIXED = 'SELECT "a?" /* ? */ FROM t WHERE 1 = 1 AND o = ? ORDER BY a LIMIT ? OFFSET ?'
NUMBERED = "SELECT a::text FROM t WHERE o = $3 AND k = 'x' LIMIT $1 OFFSET $2"
NAMED = "SELECT a FROM t WHERE o = :o AND a > :a ORDER BY a LIMIT 9"


def hash_in_python(statement, system, runs):
    return [describe_placeholders(statement, system, one).get(HASHES, "") for one in runs]


def hash_in_node(statement, system, runs):
    if not (node := shutil.which("node")):
        pytest.skip("needs Node")
    words = ROOT / "src/spanproof/probe/node", statement, system, json.dumps(runs)
    command = [node, "-e", IN_NODE, *words]
    output = subprocess.check_output(command, env={"SPANPROOF_SPOOL": "unused"}, text=True)
    return output.splitlines()


@pytest.mark.parametrize(
    ("hash_runs", "statement", "system", "runs", "varies"),
    [
        (hash_in_python, MIXED, "sqlite", [[1, 2, 3], [9, 2, 3]], "..x.."),
        (hash_in_node, MIXED, "sqlite", [[1, 2, 3], [9, 2, 3]], "..x.."),
        (hash_in_node, MIXED, "sqlite", [[[1, 2, 3]], [[1, 2, 9]]], "....x"),
        (hash_in_python, NUMBERED, "postgresql", [[1, 2, [3]], [1, 2, [9]]], "x..."),
        (hash_in_node, NUMBERED, "postgresql", [[1, 2, [3]], [1, 2, [9]]], "x..."),
        (hash_in_python, NAMED, "sqlite", [{"o": 1, "a": 2}, {"o": 1, "a": 3}], ".x"),
        (hash_in_node, NAMED, "sqlite", [[{"o": 1, "a": 2}], [{"o": 1, "a": 3}]], ".x"),
        (hash_in_python, "LIMIT %(a)s OFFSET %(b)s", "", [{"a": 1}, {"a": 2}], "x."),
        (hash_in_python, "LIMIT %s, %s", "mysql", [(1, 2), (1,)], ".x"),
        (hash_in_python, "SELECT a FROM t WHERE a = ? ORDER BY a LIMIT 1", "", [[1], [2]], ""),
        (hash_in_node, "SELECT a FROM t WHERE a = ? ORDER BY a LIMIT 1", "", [[1], [2]], ""),
    ],
)
def test_only_the_hash_of_a_changed_value_changes(hash_runs, statement, system, runs, varies):
    first, second = (text.split() for text in hash_runs(statement, system, runs))
    assert "".join(".x"[a != b] for a, b in zip(first, second, strict=True)) == varies
    assert all(re.fullmatch("[0-9a-f]{6}", one) for one in first)
    assert len(set(first)) == len(first)  # equal values in two places do not show
