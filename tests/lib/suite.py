"""The pytest plugin of tests/it, tests/crash and tests/cluster. It selects the
cases of `make test` and `make test-more`, repeats a failed set-up and counts
the results. It also has the limits that fixtures raise for slow machines."""
import collections
import os
import pathlib
import re

import pytest

GATE = os.environ.get("GATE", "")  # "quick", "more", or "" for both
FAST = os.environ.get("FAST", "0") != "0" or bool(GATE)
QUICK_LIST = pathlib.Path(__file__).resolve().parents[1] / "quick.txt"
QUICK_PARTS = ("it", "crash", "cluster")
PATTERNS = pytest.StashKey[list]()
# The origins in clients.txt that `make test` does not install.
LARGE_SOURCES = ("maven", "go", "npm")
# Fixtures give plugins more time, so that a slow machine changes no result.
# Tests of the time limits, and of turns, pass REAL_PLUGIN_TIME.
AMPLE_PLUGIN_TIME = {"limits.plugin_time_factor": 10}
REAL_PLUGIN_TIME = {"limits.plugin_time_factor": 1}

# A developer's default profile would send commands to a real cluster.
os.environ["XDG_CONFIG_HOME"] = "/nonexistent"
os.environ.pop("TIDEMARK_PROFILE", None)

# A failed assert in these shared modules prints its operands, as in a test
# file. Other modules give their own messages, which pytest would shorten.
pytest.register_assert_rewrite(
    "acls", "alerting", "applying", "compaction", "config_calls", "declaring",
    "group_calls", "http_clients", "kafka_tools", "lane_clients", "launcher",
    "logins", "partitioners", "partitioning", "plugin_folders", "power_cuts",
    "producers", "queueing", "recovery", "sql_command", "syncs", "tutorial",
    "volumes")


class SetupFailed(Exception):
    """The machine, not the broker, kept a test from starting. This is the only
    failure after which a test runs again."""


def check_port(log):
    """Raises SetupFailed if a new broker's log says that another program took
    the port that the test had found free."""
    for line in log.splitlines():
        if "the port is taken" in line:
            raise SetupFailed(line)


def command_words(args):
    """The arguments of `tidemark` as text. A query gets a minute instead of
    10 s, unless the test passes its own --timeout."""
    words = [*map(str, args)]
    if words[:1] == ["sql"] and "--timeout" not in words:
        words[1:1] = ["--timeout", "1m"]
    return words


def pytest_configure(config):
    config.addinivalue_line(
        "markers", "slow(cover): only in `make test-all`, except for enough "
        "cases to use every value of the parameters named in `cover`")
    if GATE not in ("", "quick", "more"):
        raise pytest.UsageError(f"GATE={GATE} is not quick or more")
    if GATE:
        config.stash[PATTERNS] = list(read_quick_list(config.rootpath.name))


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


def read_quick_list(wanted_part):
    """The tests that quick.txt lists for this part."""
    for line in QUICK_LIST.read_text().splitlines():
        if line.strip() and not line.startswith("#"):
            part, _, pattern = line.partition(" ")
            if part not in QUICK_PARTS or "::" not in pattern:
                raise pytest.UsageError(
                    f"{QUICK_LIST.name}: '{line}' is not PART FILE::TEST")
            if part == wanted_part:
                yield pattern.strip()


def matches(pattern, name):
    """Only * is special, because the names of cases have brackets."""
    return re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), name)


def selects(pattern, item):
    params = item.callspec.params if hasattr(item, "callspec") else {}
    if getattr(params.get("client"), "source", None) in LARGE_SOURCES:
        return False
    return any(matches(pattern, f"{item.path.name}::{name}")
               for name in (item.name, item.originalname))


def report_error(config, text):
    """A fault of quick.txt. pytest-xdist would not show an exception's text."""
    config.hook.pytest_collectreport(report=pytest.CollectReport(
        QUICK_LIST.name, "failed", text, []))


def quick_cases(config, items):
    """Fails if a line of quick.txt selects nothing, unless the command line
    has named the files to collect."""
    found = set()
    for pattern in config.stash[PATTERNS]:
        cases = [item for item in items if selects(pattern, item)]
        if not cases and not config.option.file_or_dir:
            report_error(config, f"{pattern} selects no test")
        found.update(cases)
    return found


def pytest_ignore_collect(collection_path, config):
    """`make test` imports only its own files: the others need time, and
    libraries that it does not install."""
    if GATE == "quick" and collection_path.suffix == ".py" and not any(
            matches(pattern.partition("::")[0], collection_path.name)
            for pattern in config.stash[PATTERNS]):
        return True
    return None


def deselect(config, items, left_out):
    config.hook.pytest_deselected(items=list(left_out))
    items[:] = [item for item in items if item not in left_out]


# Before -k, so that a case belongs to the same target with and without it.
@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    if FAST:
        deselect(config, items, only_in_test_all(items))
    if GATE:
        quick = quick_cases(config, items)
        deselect(config, items, quick if GATE == "more" else set(items) - quick)
    for item in items:
        if item.get_closest_marker("flaky"):
            raise pytest.UsageError(
                f"{item.nodeid}: a wrong result gets no second try; remove "
                "the marker `flaky` and wait for a condition")
        item.add_marker(pytest.mark.flaky(reruns=1, only_rerun="^SetupFailed:"))


@pytest.hookimpl(tryfirst=True, optionalhook=True)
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
