"""The fixtures of the cluster tests."""
import contextlib

import pytest

from cluster import Cluster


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
