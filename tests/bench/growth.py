"""What grows no faster than it must: each module of growth/ measures one kind
of work at its usual size and at ten times that, on a broker of its own.

A module has a docstring whose first line says what is measured, SIZE (the
usual one), LIMIT (the highest ratio of the two costs) and measure(broker,
size), which gives the cost of work of that size in any one unit.
broker("KEY=VALUE", ...) starts a broker with these settings; its topics are
made by the module.

A cost of type int is a count, which is the same on any machine: above LIMIT,
the case fails. For a time, LIMIT is only a goal or a Guard."""
import contextlib
import importlib.util
import pathlib
import signal
import statistics
import types
from collections.abc import Callable, Iterator

import ask
import brokers
from options import LONG_PAIRS, SHRINK
from results import Row, progress, short
from verdicts import at_most

FACTOR = 10
FOLDER = pathlib.Path(__file__).parent / "growth"


class Broker(brokers.Tidemark):
    """One that runs until the measurement is over."""

    def __init__(self, settings: tuple[str, ...]) -> None:
        super().__init__(sync=True)
        self.settings = settings

    def command(self) -> list[str]:
        return super().command() + [
            word for setting in self.settings for word in ("--set", setting)]

    def make_topic(self) -> None:
        """Modules make their own."""

    def stop(self) -> None:
        """SIGTERM, and waits until it has ended."""
        self.kill(signal.SIGTERM)

    def restart(self) -> None:
        """Starts it on the folder that is there, after stop() or kill()."""
        self.kill(signal.SIGTERM)
        self.spawn()
        ask.first_answer(self.port, self.started, brokers.START_S)


@contextlib.contextmanager
def starter() -> Iterator[Callable[..., Broker]]:
    """Gives the function that starts brokers, and ends them all behind it."""
    started: list[Broker] = []

    def start(*settings: str) -> Broker:
        started.append(Broker(settings))
        started[-1].begin()
        return started[-1]

    try:
        yield start
    finally:
        for broker in started:
            broker.end()


def names() -> list[str]:
    """All kinds of work that are measured."""
    return sorted(path.stem for path in FOLDER.glob("*.py"))


def load(name: str) -> types.ModuleType:
    spec = importlib.util.spec_from_file_location(name, FOLDER / f"{name}.py")
    if spec is None or spec.loader is None:
        raise ImportError(name)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def cost(module: types.ModuleType, size: int) -> float:
    progress(f"size {size:,}")
    with starter() as start:
        return module.measure(start, size)


def run(name: str) -> Iterator[Row]:
    module = load(name)
    sizes = [module.SIZE * factor // SHRINK for factor in (1, FACTOR)]
    costs = [[cost(module, size) for _ in range(LONG_PAIRS)] for size in sizes]
    usual, large = map(statistics.median, costs)
    ratio = large / usual if usual else float(large > 0) * FACTOR
    if isinstance(costs[0][0], int) and ratio > module.LIMIT:
        raise RuntimeError(f"the count grew from {usual} to {large}, which is "
                           f"more than {module.LIMIT:g} times")
    yield Row({"cost": (module.__doc__ or name).splitlines()[0].rstrip("."),
               "N": f"{sizes[0]:,}", "at N": short(usual),
               f"at {FACTOR} N": short(large), "ratio": short(ratio)},
              costs, at_most(ratio, module.LIMIT, "ratio"))
