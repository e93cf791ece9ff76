"""A short run that goes wrong at its n-th call, for every n."""
import copy
import random

from load import Load
from node import FILES, Closed, Node
from suite import FAST

# FAST=1 tries one n in so many. A prime does not fall into step with the
# calls that repeat in a run, such as the two writes of a page of SQLite.
EVERY = 11 if FAST else 1
# A number that so many runs in a row do not come to is beyond the last: how
# many calls a run makes differs a little from run to run.
MISSES = 3


class ShortRun:
    """A run in which call number `at` to a kind of file goes wrong: load,
    then a clean stop, unless it ended before."""
    FILES = FILES
    LOAD = Load

    def __init__(self, node, file, how, calls, at, times=1):
        self.node, self.at = node, at
        self.calls = node.folder / "calls"
        arm = node.folder / "arm"
        node.start(journal=True, FAULT_PATHS=self.FILES.get(file, "/data/"),
                   FAULT_HOW=how, FAULT_CALLS=calls, FAULT_AT=at,
                   FAULT_TIMES=times, FAULT_ARM=arm, FAULT_LOG=self.calls)
        with node.connect() as connection:
            self.load = self.LOAD(connection)
        arm.touch()
        self.load.run(node)

    def where(self):
        """The file of call number `at`; None when there was no such call."""
        for line in self.calls.read_text().splitlines():
            _, _, number, *_, path = line.split(" ", 7)
            if int(number) == self.at:
                return path
        return None

    def ended(self):
        """Its status: it ended by itself, or is asked to."""
        if self.node.alive():
            self.node.process.terminate()
        return self.node.ended()

    def live_on(self, *lefts):
        """A restart serves what was acknowledged, and the producer goes on:
        from the files as they are, and from what power cuts leave."""
        cut = self.node.power_cut()
        for how in ("as it is", *lefts):
            if how in lefts:
                self.node.restore(cut.left(how, random.Random(self.at)))
            load = copy.deepcopy(self.load)
            self.node.start()
            load.check(self.node)
            load.finish(self.node)
            self.node.kill()


def every_run(file, how, calls, meanwhile=lambda run: None, times=1,
              kind=ShortRun, every=EVERY):
    """A run for each n up to the last; of each that came to its n the run,
    which has done `meanwhile` before the stop, and the process's status."""
    at, misses = 1, 0
    while misses < MISSES:
        with Node() as node:
            run = kind(node, file, how, calls, at, times)
            meanwhile(run)
            status = run.ended()
            if run.where():
                yield run, status
                at, misses = at + times * every, 0
            else:
                assert status == 0, node.told()
                misses += 1


def serves_or_ended(run):
    try:
        run.load.check(run.node)
    except (Closed, OSError):
        run.node.ended()
