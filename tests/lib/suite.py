"""The pytest plugin of tests/it, tests/crash and tests/cluster. It selects the
cases of `make test`, repeats a failed set-up and counts the results."""
import collections
import os
import pathlib

import pytest

FAST = os.environ.get("FAST", "0") != "0"

# A developer's default profile would send commands to a real cluster.
os.environ["XDG_CONFIG_HOME"] = "/nonexistent"
os.environ.pop("TIDEMARK_PROFILE", None)


class SetupFailed(Exception):
    """The machine, not the broker, kept a test from starting. This is the only
    failure after which a test runs again."""


def check_port(log):
    """Raises SetupFailed if a new broker's log says that another program took
    the port that the test had found free."""
    for line in log.splitlines():
        if "the port is taken" in line:
            raise SetupFailed(line)


def pytest_configure(config):
    config.addinivalue_line(
        "markers", "slow(cover): only in `make test-all`, except for enough "
        "cases to use every value of the parameters named in `cover`")


def covering(cases, names):
    """A few cases of a test that together have every value of the named
    parameters. The values of all parameters are spread evenly over them."""
    values = {case: {(n, repr(v)) for n, v in case.callspec.params.items()}
              for case in cases}
    missing = {(n, repr(c.callspec.params[n])) for c in cases for n in names}
    uses = collections.Counter()
    while missing:
        best = max(cases, key=lambda case: (
            len(values[case] & missing), -sum(uses[v] for v in values[case])))
        missing.difference_update(values[best])
        uses.update(values[best])
        yield best


def only_in_test_all(items):
    slow = collections.defaultdict(list)
    for item in items:
        if marker := item.get_closest_marker("slow"):
            slow[item.function, marker.kwargs.get("cover")].append(item)
    left_out = set()
    for (_, cover), cases in slow.items():
        left_out.update(cases)
        if cover:
            left_out.difference_update(covering(cases, cover.split(",")))
    return left_out


def pytest_collection_modifyitems(config, items):
    if FAST:
        left_out = only_in_test_all(items)
        config.hook.pytest_deselected(items=list(left_out))
        items[:] = [item for item in items if item not in left_out]
    for item in items:
        if item.get_closest_marker("flaky"):
            raise pytest.UsageError(
                f"{item.nodeid}: a wrong result gets no second try; remove "
                "the marker `flaky` and wait for a condition")
        item.add_marker(pytest.mark.flaky(reruns=1, only_rerun="^SetupFailed:"))


@pytest.hookimpl(tryfirst=True)
def pytest_handlecrashitem():
    """Keeps pytest-rerunfailures from repeating a test whose process died."""
    return True


def pytest_terminal_summary(terminalreporter):
    """Prints the repeats, and each record_property("told", text) of a test."""
    stats = terminalreporter.stats
    if hasattr(terminalreporter.config, "workerinput"):
        return
    for report in stats.get("passed", []):
        for name, text in report.user_properties:
            if name == "told":
                terminalreporter.write_line(text)
    for report in stats.get("rerun", []):
        terminalreporter.write_line(
            f"repeated: {report.nodeid}: {report.longrepr.reprcrash.message}")
    if "IT_COUNTS" in os.environ:
        # A skipped test counts as failed.
        passed, *others = (len(stats.get(kind, []))
                           for kind in ("passed", "failed", "error", "skipped"))
        pathlib.Path(os.environ["IT_COUNTS"]).write_text(
            f"{passed} {sum(others)}\n")
