"""until(), with which all other tests wait."""
import pytest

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
