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


FEATURES = """
import collections, pytest
Client = collections.namedtuple("Client", "source")

def test_new(): pass
@pytest.mark.parametrize("n", "12")
def test_some(n): pass
@pytest.mark.parametrize("client", [
    Client(s) for s in ("apt", "maven", "go", "npm")], ids=lambda c: c.source)
def test_each(client): pass
@pytest.mark.slow
def test_long(): pass
"""
QUICK = """# A comment
it     test_x.py::test_some[2]
it     test_*.py::test_each
crash  test_x.py::test_new
"""


def run_part(folder, gate, quick, *args):
    """The part `it` of a tree that has FEATURES in a sub-folder."""
    for name, text in (
            ("lib/suite.py", (LIB / "suite.py").read_text()),
            ("quick.txt", quick), ("it/pytest.ini", "[pytest]"),
            ("it/subject/test_x.py", FEATURES)):
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return run(folder / "it", sys.executable, "-m", "pytest", "-q", "-p",
               "suite", *args, PYTHONPATH=str(folder / "lib"), GATE=gate)


def test_each_case_belongs_to_one_of_the_two_targets(tmp_path):
    def selected(gate):
        return re.findall("::test_(.*)", run_part(
            tmp_path, gate, QUICK, "--collect-only").stdout)
    assert selected("quick") == ["some[2]", "each[apt]"]
    assert selected("more") == [
        "new", "some[1]", "each[maven]", "each[go]", "each[npm]"]


def test_make_test_imports_only_the_files_that_it_needs(tmp_path):
    (tmp_path / "it").mkdir()
    (tmp_path / "it/test_y.py").write_text("import not_installed")
    done = run_part(tmp_path, "quick", "it test_x.py::test_new")
    assert done.returncode == 0, done.stdout


@pytest.mark.parametrize("line", [
    "it test_x.py::test_gone", "ti test_x.py::test_new"], ids=["test", "part"])
def test_a_quick_line_that_selects_nothing_fails(tmp_path, line):
    done = run_part(tmp_path, "quick", QUICK + line, "-n1")
    assert done.returncode != 0
    assert line.split()[1] in done.stdout + done.stderr


@pytest.mark.parametrize("gate", ["quick", "more"])
def test_a_quick_line_cannot_select_a_slow_case_or_a_large_client(
        tmp_path, gate):
    patterns = ["test_gone.py::*", "test_x.py::test_long",
                "test_x.py::test_each[go]"]
    done = run_part(tmp_path, gate, QUICK + "".join(
        f"it {pattern}\n" for pattern in patterns))
    assert done.returncode != 0
    assert re.findall(r"^(\S+) selects no test", done.stdout, re.M) == patterns


def test_a_part_without_a_quick_test_fails(tmp_path):
    assert run_part(tmp_path, "quick", "").returncode != 0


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
    assert (f"\nFAILED {program}: " in done.stdout) != is_repeated


def test_the_slowest_unit_tests_are_listed(tmp_path):
    program = tmp_path / "x_test"
    program.write_text("#!/bin/sh\necho ok 1")
    program.chmod(0o755)
    assert re.search(r"slowest 20 programs:\n\d+s \S+x_test\n1 passed, 0 f",
                     run(tmp_path, LIB / "unit", program).stdout)


PASSED = "echo 1 passed, 0 failed"
TABLE = "echo client version; echo kcat 1 5 5; echo java 4 5 {}; echo; "
GOOD_IT = TABLE.format(5) + PASSED
TARGETS = "quick", "more", "all"


def run_gate(folder, target, it=GOOD_IT, more="", **env):
    """The gate over parts of one test each. `it` is the recipe of that part,
    and `more` has other rules."""
    (folder / "tests/lib").mkdir(parents=True, exist_ok=True)
    for name in "gate", "cpu_time.py":
        shutil.copy(LIB / name, folder / "tests/lib")
    (folder / "Makefile").write_text(
        f".DEFAULT:\n\t@echo $@ $(SAN) $(GATE) $(FAST) $(SEEDS) >> made; "
        f"{PASSED}\n"
        f"it:\n\t@{it}\ngate:\n\t+@tests/lib/gate {target}\n"
        f"sim: a b c\n\t@echo sim $(FROM) $(SEEDS) >> made; {PASSED}\n"
        f"a b c:\n\t@sleep 0.1\n{more}")  # parallel jobs
    # At the lowest priority, the parts would wait for all other tests.
    (folder / "chrt").write_text('#!/bin/sh\nshift 2; exec "$@"')
    (folder / "chrt").chmod(0o755)
    return run(folder, "make", "-sj2", "gate",
               PATH=f"{folder}:{os.environ['PATH']}", **env)


@pytest.mark.parametrize("target,total", [
    ("quick", 10), ("more", 10), ("all", 15)])
def test_the_closing_table_lists_each_repeat(tmp_path, target, total):
    done = run_gate(
        tmp_path, target, TABLE.format(5) + "echo repeated: a: why; " + PASSED)
    assert done.returncode == 0
    assert re.search(r"\nit +1 passed .*\n    repeated: a: why\n", done.stdout)
    assert done.stdout.endswith(f"\n{total} passed, 0 failed\n")


@pytest.mark.parametrize("line", ["FAILED a_test: why", "not ok a.c"])
def test_the_closing_table_names_each_failure(tmp_path, line):
    done = run_gate(tmp_path, "quick",
                    TABLE.format(5) + f"echo {line}; echo 0 passed, 1 failed")
    assert re.search(rf"\nit +0 passed .*\n    {line}\n", done.stdout)


@pytest.mark.parametrize("target,made", [
    ("quick", "cluster quick 1, crash quick 1, golden quick 1, house quick 1, "
     "sim 1 10, tidy quick 1, unit quick 1"),
    ("more", "cluster more 1, crash more 1, "
     "fuzz-seeds address,undefined more 1, lint more 1, sim 11 50, "
     "unit address,undefined more 1, web more 1"),
    ("all", "cluster 0, crash 0, fuzz-seeds address,undefined 0, golden 0, "
     "house 0, lint 0, sim, tidy 0, "
     "unit 0, unit address,undefined 0, unit thread 0, web 0")], ids=TARGETS)
def test_each_target_runs_its_parts_once(tmp_path, target, made):
    run_gate(tmp_path, target)
    assert made == ", ".join(sorted(
        line for line in (tmp_path / "made").read_text().splitlines()
        if not line.startswith(("test-", "unit-programs", "Makefile"))))


def test_test_all_resumes_with_the_parts_that_have_not_passed(tmp_path):
    def parts_run(*changed, does_web_pass=False, **env):
        for name in changed:
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).touch()
        (tmp_path / "made").write_text("")
        done = run_gate(tmp_path, "all", **env, more=(
            f"web:\n\t@echo web >> made; {PASSED}; test -e mended\n"))
        assert done.stdout.endswith(
            f"\n15 passed, {int(not does_web_pass)} failed\n"), done.stdout
        made = (tmp_path / "made").read_text()
        return set(re.findall("^(crash|cluster|lint|web)", made, re.M))

    every = {"crash", "cluster", "lint", "web"}
    assert parts_run(SEEDS="1") == every
    assert parts_run() == every
    assert parts_run() == {"web"}
    assert parts_run("tests/crash/test_a.py") == {"crash", "lint", "web"}
    assert parts_run("tests/crash/conftest.py") == every
    assert parts_run("core/a.c") == every
    assert parts_run("mended", does_web_pass=True) == {"web"}
    assert parts_run(does_web_pass=True) == every


@pytest.mark.parametrize("target", ["quick", "more"])
def test_the_targets_of_ci_keep_no_result(tmp_path, target):
    for _ in range(2):
        run_gate(tmp_path, target, "false")
    assert (tmp_path / "made").read_text().count("cluster") == 2


BUSY = """import time
while time.process_time() < 2: pass
"""


def test_a_parts_cpu_time_includes_the_processes_that_left_it(tmp_path):
    """As a broker does. `cat` waits for its end, and is not its parent."""
    (tmp_path / "busy.py").write_text(BUSY)
    done = run_gate(tmp_path, "quick", (
        f"(sh -c '{sys.executable} busy.py; true' &) | cat; {GOOD_IT}"))
    assert int(re.search(r"\nit .* (\d+) s of CPU", done.stdout)[1]) >= 2


@pytest.mark.parametrize("it", [
    TABLE.format(0) + PASSED, PASSED, TABLE.format(5),
    TABLE.format(5) + PASSED + "; false"],
    ids=["unused-client", "no-clients", "no-total", "bad-status"])
def test_the_gate_fails_though_no_test_did(tmp_path, it):
    for target in TARGETS:
        done = run_gate(tmp_path / target, target, it)
        assert done.returncode != 0
        assert done.stdout.endswith(" passed, 1 failed\n")


@pytest.mark.parametrize("step", ["test-tools", "test-downloads"])
def test_no_broker_is_tested_without_the_build_or_the_downloads(tmp_path, step):
    done = run_gate(tmp_path, "quick", more=f"{step}:\n\t@false\n")
    assert done.returncode != 0 and "==> it" not in done.stdout
    assert done.stdout.endswith("\n0 passed, 1 failed\n")


def test_the_downloads_run_beside_the_build(tmp_path):
    """Each opens one end of a pipe, and so waits for the other."""
    os.mkfifo(tmp_path / "meeting")
    assert run_gate(tmp_path, "quick", more=(
        "test-tools:\n\t@timeout 100 cat meeting\n"
        "test-downloads:\n\t@timeout 100 tee meeting\n")).returncode == 0


def test_the_slowest_tests_of_a_part_are_kept(tmp_path):
    run_gate(tmp_path, "quick", TABLE.format(5) + (
        "echo == slowest 20 durations ==; echo 2.50s call a; echo ==; "
        "echo 3s of something else; ") + PASSED)
    assert (tmp_path / "build/gate/quick/slowest.txt").read_text() == (
        "==> ./it.out\n2.50s call a\n")


@pytest.mark.parametrize("test,total", [
    ("echo 2 passed, 0 failed", "3 passed, 0 failed"),
    ("echo 2 passed, 3 failed; false", "3 passed, 3 failed"),
    ("echo 2 passed, 0 failed; false", "3 passed, 1 failed"),
    ("true", "1 passed, 1 failed")],
    ids=["good", "failed", "bad-status", "no-total"])
def test_ci_runs_both_targets_and_has_one_total(tmp_path, test, total):
    for name in ".ci/run", "tests/lib/total":
        (tmp_path / name).parent.mkdir(parents=True)
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "Makefile").write_text(
        f"test:\n\t@{test}\ntest-more:\n\t@{PASSED}\n")
    done = run(tmp_path, ".ci/run")
    assert done.stdout.endswith(f"\n{total}\n")
    assert (done.returncode == 0) == total.endswith(" 0 failed")


@pytest.mark.parametrize("args,said", [
    ([], "is not a test: correct or remove it"),
    (["test_gone.py::test_a"], "no folder of tests/it has test_gone.py")],
    ids=["left-out", "named"])
def test_the_runner_fails_for_a_test_that_does_not_exist(tmp_path, args, said):
    """The copy has no tests, and so lacks those that TSan leaves out."""
    for name in "tests/it/run", "tests/lib/subjects.sh":
        (tmp_path / name).parent.mkdir(parents=True)
        shutil.copy(ROOT / name, tmp_path / name)
    done = run(tmp_path, "tests/it/run", *args)
    assert done.returncode != 0 and said in done.stderr
    assert done.stdout == "0 passed, 1 failed\n"


def test_a_c_file_is_linted_again_only_after_a_change(tmp_path):
    shutil.copytree(ROOT / "tests/lint", tmp_path / "tests/lint")
    shutil.copy(ROOT / ".clang-tidy", tmp_path)
    for folder in "build/lint", "core", "bin":
        (tmp_path / folder).mkdir(parents=True)
    subprocess.run([ROOT / "tests/lint/run", "--setup"], check=True)
    for path in (ROOT / "build/lint").iterdir():
        if path.name != "passed":
            (tmp_path / "build/lint" / path.name).symlink_to(path)
    (tmp_path / "bin/cppcheck").write_text(
        '#!/bin/sh\n[ "$1" = --version ] || touch linted')
    (tmp_path / "bin/cppcheck").chmod(0o755)
    (tmp_path / "core/a.c").write_text(
        '#include "a.h"\nint a(void) { return 6 / SIZE; }\n')
    (tmp_path / "core/a.h").write_text('#include "b.h"\n')

    def lint(size, **env):
        (tmp_path / "core/b.h").write_text(f"#define SIZE {size}\n")
        (tmp_path / "linted").unlink(missing_ok=True)
        done = run(tmp_path, "tests/lint/run", "core/a.c",
                   PATH=f"{tmp_path}/bin:{os.environ['PATH']}", **env)
        return done.stdout.splitlines()[-1], (tmp_path / "linted").exists()

    assert lint(1) == ("1 passed, 0 failed", True)
    assert lint(1) == ("1 passed, 0 failed", False)
    assert lint(1, FAST="1") == ("1 passed, 0 failed", True)
    for _ in range(2):  # the analyzer's finding, also with FAST=1
        assert lint(0, FAST="1")[0] == "0 passed, 1 failed"


def test_a_fuzzer_that_fails_on_a_seed_fails_the_gate(tmp_path):
    (tmp_path / "tests/fuzz/x").mkdir(parents=True)
    (tmp_path / "x.c").write_text(
        "int LLVMFuzzerTestOneInput(char *data, long bytes)"
        "{ if (bytes == 3) __builtin_trap(); return 0; }"
        "void must_fail(void) {}")
    subprocess.run(["gcc", f"-I{ROOT}/core", "-ox", "x.c", LIB / "fuzz_main.c"],
                   cwd=tmp_path, check=True)
    for seed, total in ("ok", "1 passed, 0"), ("bad", "0 passed, 1"):
        (tmp_path / "tests/fuzz/x" / seed).write_text(seed)
        done = run(tmp_path, LIB / "fuzz-seeds", "./x")
        assert done.stdout.endswith(f"{total} failed\n")
