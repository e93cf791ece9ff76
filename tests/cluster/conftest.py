"""The fixtures of the cluster tests."""
import contextlib
import fcntl
import pathlib
import tempfile

import pytest

from cluster import Cluster


def pytest_collection_modifyitems(items):
    """Orders the files by name, whatever their folder, so that the heavy tests
    of one subject do not all run at the same time."""
    items.sort(key=lambda item: item.path.name)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_protocol(item):
    """A test with the marker `alone` waits for the running tests, and keeps
    new ones waiting. No time-out runs meanwhile."""
    folder = pathlib.Path(tempfile.gettempdir())  # of this run
    mode = fcntl.LOCK_EX if item.get_closest_marker("alone") else fcntl.LOCK_SH
    with (folder / "running.lock").open("a") as running:
        with (folder / "next.lock").open("a") as waiting:
            fcntl.flock(waiting, fcntl.LOCK_EX)
            fcntl.flock(running, mode)
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    """Adds the brokers' logs to the report of a failed test."""
    report = yield
    if report.failed:
        for one in Cluster.open:
            report.sections.append(("brokers", one.told()))
            one.keep()
    return report


@pytest.fixture
def new_cluster():
    """Cluster(...), not started yet; it ends with the test."""
    with contextlib.ExitStack() as stack:
        yield lambda *args, **more: stack.enter_context(Cluster(*args, **more))


@pytest.fixture
def cluster(new_cluster):
    """Three running brokers for this test alone."""
    return new_cluster().start()


@pytest.fixture(scope="module")
def shared():
    """Three running brokers for all tests of a file that break nothing."""
    with Cluster() as one:
        yield one.start()
