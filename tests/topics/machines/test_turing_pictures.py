"""Pictures of machines: what a pixel shows, and that names stay names."""

from __future__ import annotations

import struct
import zlib
from xml.etree import ElementTree as ET

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import turing as oracle
from tests.support.properties import examples
from tests.support.turing_worlds import machines_with_inputs, ran

from spanproof import UsageError
from spanproof.machines.turing import Machine, Transition, parse
from spanproof.topics.machines.turing import diagram as turing_diagram
from spanproof.topics.machines.turing import tape as turing_tape
from spanproof.topics.machines.turing.pictures import diagram, picture
from spanproof.topics.machines.turing.tape import png

pytestmark = pytest.mark.kernels


def pixels(data):
    """A PNG of ours, read by the specification: uint8[height, width, 3]."""
    assert data[:8] == b"\x89PNG\r\n\x1a\n"
    chunks, at = {}, 8
    while at < len(data):
        (size,), kind = struct.unpack(">I", data[at : at + 4]), data[at + 4 : at + 8]
        chunks[kind] = data[at + 8 : at + 8 + size]
        (check,) = struct.unpack(">I", data[at + 8 + size : at + 12 + size])
        assert check == zlib.crc32(kind + chunks[kind])
        at += 12 + size
    width, height, depth, colours, *rest = struct.unpack(">IIBBBBB", chunks[b"IHDR"])
    assert (depth, colours, rest) == (8, 2, [0, 0, 0])
    rows = np.frombuffer(zlib.decompress(chunks[b"IDAT"]), np.uint8).reshape(height, -1)
    assert not rows[:, 0].any()
    return rows[:, 1:].reshape(height, width, 3)


def test_a_png_has_the_pixels():
    image = np.arange(24, dtype=np.uint8).reshape(2, 4, 3)
    assert (pixels(png(image)) == image).all()
    assert (pixels(png(image, 3))[::3, ::3] == image).all()
    assert pixels(png(image, 3)).shape == (6, 12, 3)


@given(machines_with_inputs(), st.integers(0, 30))
@examples(50)
def test_a_row_is_the_tape(world, max_steps):
    machine, word = world
    found = ran("m", machine, tape=word, max_steps=max_steps)
    painted = turing_tape._painted(found)
    assert painted.pixels.shape[:2] == (found.run.steps + 1, found.run.cells)
    colour = dict(zip(machine.symbols, turing_tape._palette(len(machine.symbols)), strict=True))
    for step, row in enumerate(painted.pixels.tolist()):
        _result, _n, tape, head, _state, _cells = oracle.run(machine, word, step)
        for x, pixel in enumerate(row, found.run.leftmost):
            there = turing_tape._HEAD if x == head else colour[tape.get(x, machine.blank)]
            assert tuple(pixel) == there


@pytest.mark.integration
@pytest.mark.compiled
def test_a_long_run_is_sampled_and_says_so():
    found = ran("2x4", parse("1RB2LA1RA1RA_1LB1LA3RB1RZ"), max_steps=100_000)
    told = turing_tape.svg(found)
    assert "1,200 of 100,001 configurations, evenly" in told
    assert pixels(turing_tape.image(found)).shape == (1200, found.run.cells, 3)


def test_names_are_escaped():
    machine = Machine(
        states=("<script>", '"]', "a\nb", "\\"),
        input_alphabet=("&",),
        tape_alphabet=("&", "</svg>"),
        delta={
            ("<script>", "&"): Transition('"]', "</svg>", "R"),
            ("<script>", "</svg>"): Transition("a\nb", "&", "L"),
            ("a\nb", "&"): Transition("a\nb", "&", "L"),
        },
        start="<script>",
        halt='"]',
        blank="</svg>",
    )
    for drawn in (turing_diagram.svg(machine), turing_tape.svg(ran("<&>", machine, tape="&"))):
        root = ET.fromstring(drawn)
        assert not root.findall(".//{*}script")
    dot = turing_diagram.dot(machine)
    assert '  "<script>" -> "\\"]" [label="&/</svg>,R"]' in dot
    assert '"a\\\\nb"' in dot
    assert '  "\\\\" [shape=circle]\n' in dot


def test_a_picture_is_of_one_machine_and_has_a_known_ending(tmp_path):
    one = ran("1RB1LB_1LA1RZ", parse("1RB1LB_1LA1RZ"))
    with pytest.raises(UsageError, match="one machine"):
        picture(str(tmp_path / "a.png"))([one, one])
    with pytest.raises(UsageError, match="unknown file extension"):
        diagram(str(tmp_path / "a.png"))
    diagram(str(tmp_path / "a.dot"))([one])
    assert (tmp_path / "a.dot").read_text("utf-8") == (
        "digraph machine {\n"
        "  rankdir=LR\n"
        '  "" [shape=none]\n'
        '  "A" [shape=circle]\n'
        '  "B" [shape=circle]\n'
        '  "Z" [shape=doublecircle]\n'
        '  "" -> "A"\n'
        '  "A" -> "B" [label="0/1,R\\n1/1,L"]\n'
        '  "B" -> "A" [label="0/1,L"]\n'
        '  "B" -> "Z" [label="1/1,R"]\n'
        "}\n"
    )
