"""A log is compacted, and each call that this takes goes wrong once.

A run replaces the files of records that were acknowledged long ago. Whatever
happens to it, each key has its latest value afterwards, and the log its end."""
import itertools
import random
import shutil
import subprocess

import pytest

from ask import offsets, read_all
from calls import append, create
from node import PROGRAM, Node
from records import batch
from short_run import EVERY
from waiting import until

TOPIC = "compacted"
VALUE = 50_000  # bytes: some twenty records are a segment
KEYS = [b"%d" % i for i in range(8)]


def latest(connection):
    """The value of each key, which begins with it, and the log's end."""
    found = {value.split(b" ")[0]: value
             for _, value in read_all(connection, TOPIC)}
    return found, offsets(connection, TOPIC)


@pytest.fixture(scope="module")
def written(tmp_path_factory):
    """A folder with a log that was never compacted, and what it holds."""
    folder = tmp_path_factory.mktemp("written")
    with Node(**{"storage.retention_check": "1d"}) as node:
        node.start()
        with node.connect() as connection:
            create(connection, TOPIC, **{
                "cleanup.policy": "compact", "segment.bytes": str(1 << 20),
                "min.cleanable.dirty.ratio": "0"})
            for i in range(100):
                key = KEYS[i % len(KEYS)]
                append(connection, TOPIC, batch(
                    [(key + b" %d " % i).ljust(VALUE)], key=key))
            found = latest(connection)
        node.stop()
        shutil.copytree(node.disk, folder / "disk")
    assert len(found[0]) == len(KEYS) and found[1] == [100]
    return folder / "disk", found


def run_until_compacted(node, how, calls, at):
    """Starts it over the folder; whether it came to call number `at`."""
    folder = node.data / "log" / f"{TOPIC}-0"
    log = node.folder / "calls"
    node.settings["storage.retention_check"] = "10ms"
    node.spawn(journal=True, FAULT_PATHS=f"/{TOPIC}-0", FAULT_HOW=how,
               FAULT_CALLS=calls, FAULT_AT=at, FAULT_LOG=log)
    until(lambda: not node.alive() or (folder / "compacted").exists()
          or "is not compacted until" in node.told(),
          pause=0.005, show=node.told)
    return any(line.split(" ")[2] == str(at)
               for line in log.read_text().splitlines())


@pytest.mark.parametrize("how,calls", [
    ("kill", "write,sync,truncate,rename"), ("torn", "write"),
    ("eio", "write,sync,rename")])
def test_each_call_of_a_compaction(how, calls, written, record_property):
    disk, expected = written
    for at in itertools.count(1, EVERY):
        with Node() as node:
            shutil.rmtree(node.disk)
            shutil.copytree(disk, node.disk)
            if not run_until_compacted(node, how, calls, at):
                assert at > 5, "nothing was counted"
                record_property("told", f"compaction, {how}: "
                                f"{(at - 1) // EVERY} points")
                return
            cut = node.power_cut()
            node.settings["storage.retention_check"] = "1d"
            for left in ("as it is", "nothing", "some"):
                if left != "as it is":
                    node.restore(cut.left(left, random.Random(at)))
                node.start()
                with node.connect() as connection:
                    assert latest(connection) == expected, (at, left)
                node.stop()
                done = subprocess.run(
                    [PROGRAM, "log", "check", str(node.data)],
                    stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                    text=True, check=False)
                assert done.returncode == 0, (at, left, done.stdout)
                assert "damage" not in node.told(), node.told()
