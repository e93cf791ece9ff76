"""Growth of a topic with `keep_order` beside N stopped groups, seconds."""
import concurrent.futures
import pathlib
import struct
import subprocess
import time
from collections.abc import Callable
from functools import partial

import ask
import brokers
from options import ROOT
from results import expect

SIZE = 2000
LIMIT = 13
PARTITIONS = 4
JOIN_GROUP, LEAVE_GROUP, SYNC_GROUP = 11, 13, 14
NO_ERROR = bytes(2)


def run_group(port: int, number: int) -> None:
    """A member joins, commits and leaves. A group that never had a member would
    get no offsets in the new partitions."""
    group, topic = ask.text(f"g{number}"), ask.text("t")
    subscription = struct.pack(">hi", 0, 1) + topic + struct.pack(">i", -1)
    joined = ask.ask(
        port, JOIN_GROUP, 0, group + struct.pack(">i", 60_000) + ask.text("")
        + ask.text("consumer") + struct.pack(">i", 1) + ask.text("range")
        + struct.pack(">i", len(subscription)) + subscription)
    expect(joined[:2], NO_ERROR, "JoinGroup")
    at = 6 + len(ask.text("range"))  # the leader, which is this member
    member = joined[at:at + 2 + int.from_bytes(joined[at:at + 2], "big")]
    sender = group + joined[2:6] + member
    expect(ask.ask(port, SYNC_GROUP, 0, sender + bytes(4))[:2], NO_ERROR,
           "SyncGroup")
    committed = ask.ask(
        port, ask.OFFSET_COMMIT, 2, sender + struct.pack(">qi", -1, 1) + topic
        + struct.pack(">iiqh", 1, 0, 0, 0))
    expect(committed[-2:], NO_ERROR, "OffsetCommit")
    expect(ask.ask(port, LEAVE_GROUP, 0, group + member), NO_ERROR,
           "LeaveGroup")


def measure(broker: Callable, size: int) -> float:
    def command(*words: object) -> str:
        done = subprocess.run(
            [brokers.TIDEMARK, *words, "--data", one.dir], check=False,
            text=True, capture_output=True, timeout=300)
        expect(done.returncode, 0, done.stderr[-300:])
        return done.stdout

    def apply(partitions: int) -> float:
        config = pathlib.Path(one.dir) / "topics.lua"
        config.write_text(
            f'plugins = {{ path = "{ROOT}/plugins" }}\n'
            f"topics = {{ t = {{ partitions = {partitions}, "
            'partitioner = "murmur2", keep_order = true } }\n')
        began = time.monotonic()
        command("apply", "--yes", "--config", config)
        return time.monotonic() - began

    one = broker("coordinator.initial_rebalance_delay=0")
    apply(PARTITIONS)
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(partial(run_group, one.port), range(size)))
    command("sql", "select 1")  # waits until meta.db has the commits
    seconds = apply(2 * PARTITIONS)
    expect(command("sql", "--csv", "select count(*) from offsets").split()[-1],
           str(size * (1 + PARTITIONS)), "offsets")
    return seconds
