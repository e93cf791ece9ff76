"""A short run that goes wrong at its n-th call, for every n.

The calls to a partition's log, to the quorum's and to meta.db are counted
apart. What was acknowledged is there after a restart, once and in order; what
an idempotent producer sends again is not doubled; where the process ended at
the call, this is so too when all is lost that no sync had saved. So no answer
left before the sync that it speaks of."""
import itertools

import pytest

import backups
import power
from ask import new_producer, read_all, send
from calls import ask, create
from load import Idempotent, Load, TOPICS
from node import FILES, Node
from short_run import EVERY, ShortRun, serves_or_ended

# Where a failure may be passed over: the quorum's mark stays at what is true
# too, and a topic that is on its way out has nothing to lose.
PASSED_OVER = ("/quorum/term", "/log/doomed-")


@pytest.mark.parametrize("file", FILES)
@pytest.mark.parametrize("calls", ("write", "sync", "truncate,rename"))
def test_killed_before_each(each, file, calls):
    for run, status in each(file, "kill", calls):
        assert status == -9
        run.live_on("nothing", "some")


@pytest.mark.parametrize("file", FILES)
def test_killed_in_the_middle_of_each_write(each, file):
    for run, status in each(file, "torn", "write"):
        assert status == -9
        run.live_on("some")


@pytest.mark.parametrize("file", FILES)
@pytest.mark.parametrize("calls", ("write", "sync"))
def test_each_that_fails_ends_the_process(each, file, calls):
    for run, status in each(file, "eio", calls):
        assert status > 0 or status == 0 and any(
            part in run.where() for part in PASSED_OVER), run.node.told()
        run.live_on("nothing")


@pytest.mark.parametrize("file", FILES)
def test_a_restart_does_not_trust_the_pages_of_a_failed_sync(each, file,
                                                             monkeypatch):
    """Linux keeps them readable, and never writes them. It does not lose names
    in that way: a file system whose journal fails takes no further change."""
    monkeypatch.setattr(power.Folder, "give_up", lambda *_: None)
    for run, _ in each(file, "eio", "sync"):
        node = run.node
        node.start(journal=node.power_cut())
        run.load.finish(node)
        node.stop()
        node.restore(node.power_cut().left("nothing"))
        node.start()
        run.load.check(node)
        backups.run("cluster", "verify", "--data", node.data)


def test_a_start_writes_the_wal_of_sqlite_again(node):
    """After a failed sync, the disk may have only its older pages. A power cut
    behind the next checkpoint would put them over newer ones."""
    with node.start().connect() as connection:
        create(connection, "t")
    ask(node.data / "admin.sock", {"verb": "sync"})
    node.kill()
    wal = node.data / "meta.db-wal"
    written = wal.read_bytes()
    disk = power.Disk(node.disk)
    file = disk.by_inode[wal.stat().st_ino]
    file.certain.clear()
    node.start(journal=disk).power_cut()
    assert written and file.after(len(file.changes)).startswith(written)


@pytest.mark.parametrize("file", FILES)
@pytest.mark.parametrize("calls", ("write", "sync"))
def test_a_disk_that_is_full_for_a_moment(each, file, calls):
    """Three calls fail. It may refuse for a while or end; it loses nothing,
    also of what a sync that failed did not write."""
    for run, _ in each(file, "enospc", calls, serves_or_ended, times=3):
        run.live_on("nothing")


def test_writes_that_are_short_go_on(node):
    run = ShortRun(node, "all", "short", "write", 1, times=1 << 30)
    assert node.alive(), node.told()
    run.load.finish(node)
    run.live_on()


def test_killed_at_each_call_of_the_first_start():
    """A folder that is half made is no obstacle to the next start."""
    for at in itertools.count(1, EVERY):
        with Node() as node:
            node.spawn(journal=True, FAULT_HOW="kill", FAULT_AT=at)
            if node.serves():
                assert at > 1, "nothing was counted"
                return
            cut = node.power_cut()
            for how in ("all", "nothing"):
                node.restore(cut.left(how))
                node.start()
                with node.connect() as connection:
                    load = Load(connection)
                load.finish(node)
                node.kill()


def test_a_clean_stop_with_five_in_flight_doubles_nothing(node):
    node.start()
    with node.connect() as connection:
        create(connection, TOPICS[0])
        producer = Idempotent(TOPICS[0], new_producer(connection))
    for turn in range(1, 6):
        with node.connect() as connection:
            for index in range(producer.acked, producer.acked + 5):
                send(connection, TOPICS[0], producer.batch(index))
            node.stop()
        node.start()
        producer.run(node, 5 * turn)
        with node.connect() as connection:
            found = read_all(connection, TOPICS[0])
        producer.check(found)
        assert len(found) == 5 * turn * producer.EACH


def test_retries_after_a_clean_stop_get_the_first_answers(node):
    node.start()
    with node.connect() as connection:
        create(connection, TOPICS[0])
        first = Idempotent(TOPICS[0], new_producer(connection))
    first.run(node, 9)
    node.stop()
    node.start()
    again = Idempotent(TOPICS[0], first.producer)
    again.acked, again.offsets = 4, first.offsets[:4]
    again.run(node, 9)
    assert again.offsets == first.offsets
