"""The fixture `tidemark`. pytest finds it through the wheel's entry point."""
from collections.abc import Iterator

import pytest

from .broker import Broker


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "tidemark(brokers=1, config=None, settings=None, "
        "secure=False): the arguments of tidemark.Broker for the fixture "
        "`tidemark`")


def start(request: pytest.FixtureRequest) -> Iterator[Broker]:
    """A new, empty tidemark.Broker. A test that fails shows its log."""
    mark = request.node.get_closest_marker("tidemark")
    with Broker(*mark.args, **mark.kwargs) if mark else Broker() as broker:
        yield broker
        print(broker.log, end="")


tidemark = pytest.fixture(name="tidemark")(start)
