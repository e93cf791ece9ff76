"""Queues through kills, power cuts and a full volume."""
import contextlib
import itertools
import random
from concurrent.futures import ThreadPoolExecutor

import pytest

import calls
import records
import share
from node import Node
from suite import FAST
from volumes import fill, start_on_a_volume
from waiting import until
from wire import Closed

pytestmark = pytest.mark.slow
STEP = 5 if FAST else 1
COUNT = 12


def join(node):
    with node.connect() as raw:
        calls.create(raw, "t")
        calls.append(raw, "t", records.batch([b"job"] * COUNT))
        share.configure(raw, "g", start="earliest")
    return share.Member(node.bootstrap, "g", "t")


def deliveries(node):
    """{offset: delivery count} of all unfinished records."""
    with node.connect() as raw:
        calls.append(raw, "t", records.batch([b"last"]))
    found = {}
    with share.Member(node.bootstrap, "g", "t") as member:
        while COUNT not in found:
            job, = member.take(1)
            found[job.offset] = job.deliveries
    return found


def work_with_a_kill(at, how):
    """Whether the broker has made so many calls."""
    chance = random.Random(at)
    expected = {offset: {1} for offset in range(COUNT)}
    with Node() as node:
        arm = node.folder / "arm"
        node.start(journal=True, FAULT_PATHS="/quorum/", FAULT_ARM=arm,
                   FAULT_CALLS="write,sync", FAULT_AT=at, FAULT_HOW="kill")
        member = join(node)
        jobs = chance.sample(member.take(COUNT), 8)
        arm.touch()
        for job in jobs:
            kind, after = chance.choice(
                [(share.ACCEPT, None), (share.RELEASE, 2)])
            failed = any(member.try_acknowledge([job], kind).values())
            expected[job.offset] = {1, after} if failed else {after}
            if failed:
                break
        node.restore(node.power_cut().left(how, chance))
        member.disconnect()
        found = deliveries(node.start())
    assert all(found.get(n) in expected[n] for n in expected), (found, expected)
    return failed


@pytest.mark.parametrize("how", ["all", "some", "nothing"])
def test_a_confirmed_acknowledgement_survives(how):
    """The disk keeps so much of what was not synced; "all" is a kill -9."""
    kills = sum(1 for _ in itertools.takewhile(
        lambda at: work_with_a_kill(at, how), itertools.count(1, STEP)))
    assert kills >= 8 // STEP


def commit_until_the_stop(node, group):
    with contextlib.suppress(OSError, Closed), node.connect() as raw:
        for offset in itertools.count():
            calls.commit(raw, group, "t", offset)


def test_groups_that_commit_without_a_pause_only_delay_a_queue(node):
    member = join(node.start())
    jobs = member.take(COUNT)
    with ThreadPoolExecutor() as pool, node.connect() as raw:
        try:
            for group in "abcd":
                pool.submit(commit_until_the_stop, node, group)
            until(lambda: calls.committed(raw, "d"), pause=0.1)
            for job in jobs:
                member.acknowledge([job])
        finally:
            node.stop()
    member.disconnect()
    assert deliveries(node.start()) == {COUNT: 1}


def test_queues_work_at_the_reserve_and_wait_without_any_space(node):
    volume = start_on_a_volume(node)
    with join(node) as member, node.connect() as raw:
        jobs = member.take(COUNT)
        calls.create(raw, "filler")
        fill(volume, but=(node.data / ".reserve").stat().st_size * 3 // 4)
        until(lambda: calls.produce(raw, "filler", records.batch([b"x"]))[
            "ErrorCode"] != 0, pause=0.1)
        member.acknowledge(jobs[:4])

        (node.data / ".reserve").unlink(missing_ok=True)
        fill(volume)
        until(lambda: calls.commit(raw, "other", "t", 0) != 0, pause=0.1)
        assert all(member.try_acknowledge(jobs[4:8]).values())

        (volume.seen / "filler").unlink()
        member.acknowledge(jobs[8:])
        assert calls.committed(raw, "g") == {("t", 0): COUNT}
    node.kill()
