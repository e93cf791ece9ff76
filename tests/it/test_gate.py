"""The gate itself: which cases it selects, what it repeats, how it counts."""
import os
import re
import shutil
import subprocess
import sys

import pytest

from clients import ROOT
from suite import SetupFailed

pytestmark = pytest.mark.ours
LIB = ROOT / "tests/lib"


def run(folder, *command, **env):
    return subprocess.run(
        command, cwd=folder, text=True, capture_output=True, timeout=200,
        env={"PATH": os.environ["PATH"], "TMPDIR": str(folder), **env})


def run_pytest(folder, text, *args, **env):
    (folder / "test_x.py").write_text(text)
    return run(folder, sys.executable, "-m", "pytest", "-q", "-p", "suite",
               *args, PYTHONPATH=str(LIB), IT_COUNTS="counts", **env)


FAILING_ONCE = """
import os, pytest
from suite import SetupFailed

def fail_once(name, error):
    if not os.path.exists(name):
        os.mkdir(name)
        raise error or os._exit(1)

@pytest.fixture
def broken(): fail_once("fixture", AssertionError())
def test_fixture(broken): pass
def test_result(): fail_once("result", AssertionError("SetupFailed: no"))
def test_time_out(): fail_once("time", TimeoutError())
def test_death(): fail_once("death", None)
def test_skip(): pytest.skip()
def test_once(): fail_once("port", SetupFailed("no port"))
def test_always(): raise SetupFailed("never")
"""


def test_only_a_failed_set_up_is_repeated(tmp_path):
    done = run_pytest(tmp_path, FAILING_ONCE, "-n1")
    assert done.returncode == 1
    assert (tmp_path / "counts").read_text() == "1 6\n", done.stdout
    assert sorted(re.findall("^repeated: (.*)", done.stdout, re.M)) == [
        "test_x.py::test_always: suite.SetupFailed: never",
        "test_x.py::test_once: suite.SetupFailed: no port"]


def test_a_test_cannot_ask_for_a_second_try(tmp_path):
    done = run_pytest(
        tmp_path, "import pytest\n@pytest.mark.flaky\ndef test_a(): pass")
    assert done.returncode != 0 and "no second try" in done.stderr


def test_a_taken_port_is_a_failed_set_up_and_a_refused_start_is_not(
        start_broker, bootstrap):
    with pytest.raises(SetupFailed):
        start_broker(PORTS=bootstrap.split(":")[1])
    with pytest.raises(subprocess.CalledProcessError):
        start_broker(**{"limits.loops": "many"})


MATRIX = """
import pytest

def test_plain(): pass
@pytest.mark.slow
def test_long(): pass
@pytest.mark.slow(cover="client,codec")
@pytest.mark.parametrize("codec", "xy")
@pytest.mark.parametrize("client", "abcd")
def test_m(client, codec): pass
"""


def test_the_gate_has_every_value_of_a_matrix_and_test_all_every_case(tmp_path):
    def selected(fast):
        return re.findall("::test_(.*)", run_pytest(
            tmp_path, MATRIX, "--collect-only", FAST=fast).stdout)
    assert selected("1") == ["plain", "m[a-x]", "m[b-y]", "m[c-x]", "m[d-y]"]
    assert len(selected("0")) == 10


NO_START = "echo FATAL: ThreadSanitizer: unexpected memory mapping; exit 66"


@pytest.mark.parametrize("first,is_repeated", [
    ("echo not ok 1; exit 1", False), ("kill -9 $$", False),
    ("echo ok 1; echo WARNING: ThreadSanitizer: data race; exit 66", False),
    ("echo not ok 1; " + NO_START, False), (NO_START, True)],
    ids=["wrong", "died", "race", "wrong-first", "no-start"])
def test_a_unit_test_is_repeated_only_if_it_could_not_start(
        tmp_path, first, is_repeated):
    program = tmp_path / "x_test"
    program.write_text(f"#!/bin/sh\nif mkdir ran; then {first}; fi\necho ok 1")
    program.chmod(0o755)
    done = run(tmp_path, LIB / "unit", program)
    assert (done.returncode == 0) == is_repeated
    assert ("repeated: " in done.stdout) == is_repeated


def run_gate(folder, it, fast="1"):
    """The gate over parts of one test each. `it` is the recipe of that part."""
    (folder / "tests/lib").mkdir(parents=True)
    shutil.copy(LIB / "gate", folder / "tests/lib")
    (folder / "Makefile").write_text(
        f".DEFAULT:\n\t@{PASSED}\nit:\n\t@{it}\ngate:\n\t+@tests/lib/gate\n"
        f"sim: a b c\n\t@{PASSED}\na b c:\n\t@sleep 0.1\n")  # parallel jobs
    return run(folder, "make", "-sj2", "gate", FAST=fast)


TABLE = "echo client version; echo kcat 1 5 5; echo java 4 5 {}; echo; "
PASSED = "echo 1 passed, 0 failed"


@pytest.mark.parametrize("fast,total", [("1", 13), ("0", 14)])
def test_the_closing_table_lists_each_repeat(tmp_path, fast, total):
    done = run_gate(
        tmp_path, TABLE.format(5) + "echo repeated: a: why; " + PASSED, fast)
    assert done.returncode == 0
    assert re.search(r"\nit +1 passed .*\n    repeated: a: why\n", done.stdout)
    assert done.stdout.endswith(f"\n{total} passed, 0 failed\n")


@pytest.mark.parametrize("it", [
    TABLE.format(0) + PASSED, PASSED, TABLE.format(5),
    TABLE.format(5) + PASSED + "; false"],
    ids=["unused-client", "no-clients", "no-total", "bad-status"])
def test_the_gate_fails_though_no_test_did(tmp_path, it):
    done = run_gate(tmp_path, it)
    assert done.returncode != 0
    assert done.stdout.endswith(" passed, 1 failed\n")
