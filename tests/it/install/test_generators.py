"""The generators of schema/rows.sql and schema/live.sql name each bad line."""
import subprocess

import pytest

from clients import ROOT

pytestmark = pytest.mark.ours

ROW = "-- A: a put\nselect ?;\n"
VERB, RIGHT = "-- @verb live.t\n", "-- @right ACL_ALTER\n"
TABLE = "create temp table t (a);\n"
MISTAKES = [
    ("rowgen", ROW + ROW, "3: A is defined twice"),
    ("rowgen", ROW + "-- B b\nselect 1;", "4: expected a heading"),
    ("rowgen", "-- B: b\nselect 1\n" + ROW, "1: B needs one statement"),
    ("rowgen", ROW + "-- B: b\nselect 1; select 2;", "3: B needs one"),
    ("rowgen", "-- A: a\ndelete from a -- x\nwhere b;", "1: A: put comments"),
    ("rowgen", "".join(f"-- A{n}: a\nselect 1;\n" for n in range(257)),
     "513: too many kinds"),
    ("livegen", RIGHT + TABLE, '2: t needs "@verb'),
    ("livegen", "-- @verb v all\n" + RIGHT + TABLE, '3: t needs "@verb'),
    ("livegen", VERB + TABLE, '2: t needs "@right'),
    ("livegen", "-- @marge x\n", "1: unknown tag @marge"),
    ("livegen", RIGHT + RIGHT, "2: @right is given twice"),
    ("livegen", VERB + RIGHT + "\n" + TABLE, '3: expected "create temp'),
    ("livegen", VERB, '1: expected "create temp'),
]


def generate(folder, generator, text):
    (folder / "in.sql").write_text(text)
    return subprocess.run(
        ["lua5.4", ROOT / f"scripts/gen/{generator}.lua", "in.sql", "out.h"],
        cwd=folder, text=True, capture_output=True)


@pytest.mark.parametrize("generator, text, error", MISTAKES,
                         ids=range(len(MISTAKES)))
def test_a_mistake_is_named(tmp_path, generator, text, error):
    done = generate(tmp_path, generator, text)
    assert done.returncode == 1
    assert done.stderr.startswith(f"in.sql:{error}")
    assert not (tmp_path / "out.h").exists()


def test_cells_are_counted_as_sqlite_does(tmp_path):
    generate(tmp_path, "rowgen", "-- A: a\nselect ?3, ?1,\n  '?9;--', ?;")
    assert """KIND(A, "a", 4, "select ?3, ?1, '?9;--', ?")""" in (
        tmp_path / "out.h").read_text()
