"""until(), with which all other tests wait."""
import ast

import pytest

from clients import ROOT
from waiting import until


def test_it_returns_the_first_true_result():
    results = [None, 0, "first", "second"]
    assert until(lambda: results.pop(0)) == "first"


def test_a_failure_has_the_values_of_the_last_attempt():
    def leader():
        return 2

    wanted = 3
    with pytest.raises(AssertionError) as failed:
        until(lambda: leader() == wanted, 0.01, what="an election",
              show=lambda: "the log")
    assert set(str(failed.value).splitlines()) >= {
        "not within 0.01 s: an election", "last value: False", "leader() = 2",
        "wanted = 3", "the log"}


def test_it_ignores_only_the_named_exceptions():
    with pytest.raises(TimeoutError, match="last value: ZeroDivisionError"):
        until(lambda: 1 / 0, 0, ignore=ZeroDivisionError, error=TimeoutError)
    with pytest.raises(ZeroDivisionError):
        until(lambda: 1 / 0, ignore=OSError)


def short_deadlines(source):
    """The lines that wait for 5 to 59 seconds. Less is a pause, or a wait in
    which nothing may come."""
    for call in ast.walk(ast.parse(source)):
        if not isinstance(call, ast.Call):
            continue
        name = getattr(call.func, "attr", getattr(call.func, "id", None))
        given = [one.value for one in call.keywords
                 if one.arg in ("timeout", "seconds")]
        if name in ("until", "communicate", "settimeout", "ended"):
            given += call.args[:3]
        if any(isinstance(one, ast.Constant) and one.value in range(5, 60)
               for one in given):
            yield call.lineno


def test_short_deadlines_are_found():
    assert list(short_deadlines(
        "until(ready, 30)\nprocess.wait(timeout=10)\nuntil(ready, 60)\n"
        "until(ready, BEFORE_TIMERS)\nraw.ended(3)")) == [1, 2]


def test_no_test_has_a_short_deadline():
    """A slow machine would miss it. Wait for 60 s. If the test needs less, give
    the number a name that says why, as BEFORE_TIMERS does. The clients of
    `chaos` and the drivers have time-outs of their own."""
    assert [f"{path}:{line}"
            for part in ("it", "crash", "cluster", "web")
            for path in (ROOT / "tests" / part).rglob("*.py")
            if path.parent.name not in ("chaos", "drivers")
            for line in short_deadlines(path.read_text())] == []
