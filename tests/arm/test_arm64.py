"""The README's tour on ARM64, and data folders that change the processor."""
import json
import os
import pathlib
import subprocess

import pytest

import txn
from calls import commit, committed, produce, producer_id
from clients import CODECS, PROGRAM, ROOT
from launcher import Broker
from pages import Reader, page
from pipelines import SUM, Operator
from records import batch
from wire import Connection

PROGRAMS = {"x86": ROOT / "build/tidemark", "arm": PROGRAM}
CONFIG = """
topics = {
  plain = {}, ledger = {}, src = {}, out = {},
  routed = { partitions = 8, partitioner = "by-key" },
}
pipelines = { p = { from = "src", to = "out", processor = "sum" } }
"""
BY_KEY = "return function(key, all) return tm.hash.kafka(key, #all) end"
# `char` is signed on x86-64 and unsigned on ARM64, which shows in these bytes.
KEYS = [f"{'ü' * n}{'x' * (n % 4)}€" for n in range(20)]


@pytest.fixture
def start_broker():
    started = []

    def start(**settings):
        started.append(Broker(settings))
        return started[-1]

    yield start
    for broker in started:
        broker.run("rm", broker.handle)


def processor(pid):
    program = pathlib.Path(os.readlink(f"/proc/{pid}/exe"))
    return {"qemu-aarch64": "arm", "tidemark": "x86"}[program.name]


def test_the_tour_of_the_readme(tmp_path, start_broker):
    reader = Reader(tmp_path).serve(start_broker)
    assert processor(reader.broker.pid()) == "arm"
    reader.follow(page("README.md"))


class Shop:
    """Writes the same records in each round, and checks all rounds."""

    def __init__(self, path, broker):
        self.bootstrap = broker.bootstrap
        self.op = Operator(path, broker.dir())
        self.op.apply(CONFIG, sum=SUM, **{"by-key": BY_KEY})
        with Connection(self.bootstrap) as raw:
            self.producer = producer_id(raw)
        self.ledger = txn.Producer(self.bootstrap, "ledger", timeout_ms=600000)
        self.ledger.init()
        self.rounds = 0
        self.split = b""

    def write(self):
        """Leaves a transaction open."""
        for codec in "none", *CODECS:
            self.op.run("produce", "plain", "--compression", codec, *KEYS)
        self.op.send("src", *({"key": key, "value": "1"} for key in KEYS))
        self.split = batch(
            [b"v"] * len(KEYS), key=[key.encode() for key in KEYS],
            producer=(self.producer, 0, self.rounds * len(KEYS)))
        self.rounds += 1
        with Connection(self.bootstrap) as raw:
            assert produce(raw, "routed", self.split)["ErrorCode"] == 0
            assert commit(raw, "grüße", "plain", self.rounds) == 0
        self.ledger.send("ledger", b"committed")
        self.ledger.commit()
        self.ledger.send("ledger", b"aborted")
        self.ledger.abort()
        self.ledger.send("ledger", b"open")
        self.ledger.send_offsets("books", {("plain", 0): self.rounds})
        self.ledger.close()
        self.op.read("out", self.rounds * len(KEYS))

    def check(self):
        """Commits the open transaction, and repeats the last split batch."""
        self.ledger.commit()
        self.ledger.await_markers()
        self.ledger.close()
        with Connection(self.bootstrap) as raw:
            assert produce(raw, "routed", self.split)["ErrorCode"] == 0
            assert txn.read(raw, "ledger") == [
                b"committed", b"open"] * self.rounds
            for group in "grüße", "books":
                assert committed(raw, group) == {("plain", 0): self.rounds}
        assert self.op.values("plain") == KEYS * (1 + len(CODECS)) * self.rounds
        homes = {}
        for row in self.op.read("routed"):
            homes.setdefault(row["key"], []).append(row["partition"])
        assert homes == {key: homes[key][:1] * self.rounds for key in KEYS}
        assert len({found[0] for found in homes.values()}) > 1
        self.op.status(state="running", lag=0)
        assert [(row["key"], json.loads(row["value"]))
                for row in self.op.read("out")] == [
            (key, n + 1) for n in range(self.rounds) for key in KEYS]


@pytest.mark.parametrize("end", ("stop", "kill"))
@pytest.mark.parametrize("first, second", (("x86", "arm"), ("arm", "x86")))
def test_a_data_folder_opens_on_the_other_processor(
        first, second, end, tmp_path, start_broker):
    broker = start_broker(TIDEMARK=str(PROGRAMS[first]))
    assert processor(broker.pid()) == first
    shop = Shop(tmp_path, broker)
    for name in second, first:
        shop.write()
        broker.run(end, broker.handle, "1")
        broker.run("restart", broker.handle, "1",
                   env={"TIDEMARK": str(PROGRAMS[name])})
        assert processor(broker.pid()) == name
        shop.check()
        assert processor(shop.op.pid()) == name
    broker.run("stop", broker.handle)
    broker.assert_clean()
    for program in PROGRAMS.values():
        subprocess.run([program, "log", "check", broker.dir()], check=True)
