"""What the crash tests share; `run` says where the program is."""
import pytest

import node as nodes
from short_run import every_run


@pytest.fixture
def node():
    with nodes.Node() as one:
        yield one


@pytest.fixture
def each(request, record_property):
    """every_run(), which says how many there were."""
    def runs(*args, **more):
        count = 0
        for run in every_run(*args, **more):
            count += 1
            yield run
        record_property("told", f"{request.node.name}: {count} points")
    return runs
