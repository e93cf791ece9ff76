"""Moves and mirrors leave the last space of a disk to producers, and each
remedy of the status works on small volumes."""
import contextlib
import os
import re
import sqlite3
import subprocess

import pytest

import calls
from cluster import until
from metadata import commit_until_the_log_is_cut
from mirrors import setting
from placing import create_on, moves, place, reassign
from records import batch
from reports import rows, status
from sick_disks import wait_stepped_back
from volumes import BYTES, RESERVE, MadeUp, fill
from waiting import BEFORE_TIMERS

MIB = 1 << 20
HEADROOM = BYTES * 15 // 100
PIECE = 500_000
NO_SPACE = "the disk has no space for it"


def start(cluster, *nodes):
    """Each broker gets a volume of 64 MiB; returns them by id."""
    volumes = {node.id: MadeUp(node.disk) for node in cluster}
    for node in nodes or cluster:
        node.spawn(**volumes[node.id].start)
    for node in nodes or cluster:
        assert node.serves(), node.told()
    cluster.wait_brokers()
    return volumes


def run(node, *args, **more):
    return node.cli(*args, "--server", node.bootstrap, **more)


def write(cluster, topic, pieces, index=0):
    for _ in range(pieces):
        cluster.produce(topic, [os.urandom(PIECE)], index)


def wait_problem(node, cause):
    return until(f"the problem {cause}", lambda: next(
        (p for p in status(node)["problem"] if p.get("cause") == cause), None))


def wait_clean(node):
    until("no problem", lambda: not status(node)["problem"])


def test_a_leave_that_does_not_fit_is_refused_waits_and_is_taken_back(
        new_cluster):
    cluster = new_cluster(4)
    volumes, one = start(cluster), cluster[1]
    place(cluster, "big", [4, 1, 2], [4, 2, 3], [4, 3, 1])
    place(cluster, "other", [1, 2, 3])
    for index in range(3):
        write(cluster, "big", 24, index)
    for n in 1, 2, 3:
        fill(volumes[n], but=HEADROOM + 3 * MIB)

    leave = "cluster", "leave", 4
    (plan,) = rows(one, *leave, "--dry-run", status=1)
    assert plan["bytes"] // PIECE == 72
    assert {row["broker"]: (row["copied_bytes"] // PIECE,
                            row["freed_bytes"] // PIECE,
                            row["lacking_bytes"] > 0)
            for row in plan["disks"]} == {
                1: (24, 0, True), 2: (24, 0, True), 3: (24, 0, True),
                4: (0, 72, False)}
    refused = run(one, *leave, "--yes", status=1)
    assert "Broker 2 copies 11.4 MiB, and has room for" in refused.stdout
    assert "do not fit on brokers 1,2,3" in refused.stderr
    assert not moves(one)

    run(one, *leave, "--yes", "--force", "--timeout", "1s", status=1)
    until("all moves wait", lambda: sum(
        p.get("cause") == "no_room" for p in status(one, 0)["problem"]) == 3)
    assert all(volumes[n].left() > HEADROOM - MIB for n in (1, 2, 3))
    assert "a disk lacks room" in run(
        one, *leave, "--yes", "--force", "--timeout", "1s", status=1).stderr
    write(cluster, "other", 6)  # into the space that the moves have left
    cluster.wait_in_sync("other")
    remedy = "`tidemark cluster join 4`"
    assert remedy in wait_problem(one, "no_room")["remedy"]

    fill(volumes[2], but=2 * MIB)
    full = wait_problem(one, "full")
    assert "unfinished moves take" in full["text"] and remedy in full["remedy"]
    assert "Took back 3 moves" in run(one, "cluster", "join", 4).stdout
    wait_clean(one)
    write(cluster, "other", 1)
    assert not moves(one)
    assert len(cluster.read("big", 1)) == 24


def test_the_lack_includes_the_space_that_copying_leaves_free(new_cluster):
    cluster = new_cluster(4)
    volumes, one = start(cluster), cluster[1]
    place(cluster, "t", [4, 1, 2])
    write(cluster, "t", 4)
    fill(volumes[3], but=HEADROOM - 4 * MIB)
    leave = "cluster", "leave", 4, "--dry-run"
    (plan,) = rows(one, *leave, status=1)
    lacking = sum(row["lacking_bytes"] for row in plan["disks"])
    filler = volumes[3].seen / "filler"
    os.truncate(filler, filler.stat().st_size - lacking - MIB)
    run(one, *leave)


def test_a_balance_relieves_a_full_disk(new_cluster):
    cluster = new_cluster()
    volumes, one = start(cluster), cluster[1]
    for topic in "abc":
        create_on(one, topic, [3])
        write(cluster, topic, 8)
    fill(volumes[3], but=RESERVE - MIB)
    wait_stepped_back(one, {3: "full"})
    run(one, "cluster", "balance", "--yes")
    wait_stepped_back(one, {})
    assert [len(cluster.read(topic)) for topic in "abc"] == [8, 8, 8]


def test_a_move_continues_when_there_is_room_and_members_never_wait(
        new_cluster):
    cluster = new_cluster()
    volumes, one = start(cluster), cluster[1]
    create_on(one, "t", [1])
    create_on(one, "member", [1, 2, 3])
    write(cluster, "t", 8)
    cluster[2].stop()
    write(cluster, "member", 4)
    fill(volumes[2], but=HEADROOM - MIB)
    start(cluster, cluster[2])
    cluster.wait_in_sync("member")

    assert reassign(one, "t", [1, 2]) == 0
    problem = wait_problem(one, "no_room")
    assert "1 moving partition waits" in problem["text"]
    assert "`tidemark cluster balance --cancel`" in problem["remedy"]
    assert "a disk lacks room" in run(
        one, "cluster", "join", 2, "--timeout", "1s", status=1).stderr
    run(one, "cluster", "balance", "--cancel", "--yes")
    wait_clean(one)

    assert reassign(one, "t", [2]) == 0
    wait_problem(one, "no_room")
    (volumes[2].seen / "filler").unlink()
    until("the move ends", lambda: not moves(one))
    wait_clean(one)
    assert len(cluster.read("t")) == 8


@pytest.mark.parametrize("cause,before", [
    ("no_room", 6), ("no_room", 15), ("full", 6)])
def test_a_trim_reaches_a_replica_that_waits_for_space(new_cluster, cause,
                                                       before):
    cluster = new_cluster()
    volumes, one = start(cluster), cluster[1]
    create_on(one, "t", [1] if cause == "no_room" else [1, 2, 3],
              **{"segment.bytes": MIB})
    floor = HEADROOM if cause == "no_room" else RESERVE
    fill(volumes[2], but=floor + 13 * PIECE)
    if cause == "no_room":
        write(cluster, "t", 16)
        assert reassign(one, "t", [1, 2]) == 0
    else:
        write(cluster, "t", 14)
        until("it has left the ISR",
              lambda: 2 not in cluster.partition("t")["IsrNodes"])
    wait_problem(one, cause)
    run(one, "topic", "trim", "t", "--before", before, "--yes")
    until("it catches up", lambda: 2 in cluster.partition("t")["IsrNodes"],
          BEFORE_TIMERS)


def test_balance_and_plan_count_their_bytes(new_cluster):
    cluster = new_cluster()
    volumes, one = start(cluster), cluster[1]
    place(cluster, "t", [1], [1], [1])
    for index in range(3):
        write(cluster, "t", 4, index)
    fill(volumes[3], but=HEADROOM + 3 * MIB // 2)
    refused = run(one, "cluster", "balance", "--yes", status=1)
    assert "Broker 1 frees 3.8 MiB." in refused.stdout
    assert "do not fit on broker 3:" in refused.stderr and not moves(one)

    assert reassign(one, "t", [3]) == 0
    wait_problem(one, "no_room")
    (cancel,) = rows(one, "cluster", "balance", "--cancel", "--dry-run")
    assert (cancel["moving"], cancel["freed_bytes"] > 0) == (1, True)
    (volumes[3].seen / "filler").unlink()
    until("the move ends", lambda: not moves(one))

    cluster.configure(
        "topics = { t = { partitions = 3, replication_factor = 3 } }")
    assert "this copies 11.4 MiB" in run(one, "plan", status=None).stdout


def test_a_new_broker_without_room_can_be_removed(new_cluster):
    cluster = new_cluster()
    one, two, three = cluster
    cluster.configure(peers=[one, two])
    volumes = start(cluster, one, two)
    cluster.create("t")
    write(cluster, "t", 8)
    fill(volumes[3], but=HEADROOM + 4 * MIB)
    cluster.configure()
    for node in one, two:
        node.reload()
    start(cluster, three)
    assert "`tidemark cluster leave 3`" in wait_problem(one,
                                                        "no_room")["remedy"]
    run(one, "cluster", "leave", 3, "--yes")
    assert not moves(one)
    write(cluster, "t", 1)


@pytest.mark.parametrize("remedy", ["space", "trim"])
def test_a_mirror_leaves_room_for_local_producers(new_cluster, remedy):
    source, copy = new_cluster(1).start(), new_cluster(1)
    source.create("t", **{"segment.bytes": MIB})
    write(source, "t", 28)
    copy.configure(setting(source.bootstrap))
    fill(MadeUp(copy[1].disk), but=HEADROOM + 14 * MIB)
    volume = start(copy)[1]
    problem = wait_problem(copy[1], "no_room")
    assert "1 mirrored partition waits" in problem["text"]
    write(copy, copy.create("local"), 2)
    if remedy == "space":
        (volume.seen / "filler").unlink()
    else:
        run(source[1], "topic", "trim", "t", "--before", 14, "--yes")
    until("all is copied", lambda: copy[1].on_disk("t")[-1][0] == 27)


@pytest.mark.parametrize("remedy,but", [
    ("trim", 2 * MIB), ("retention", 2 * MIB), ("trim", 0), ("retention", 0)])
def test_a_deletion_frees_the_full_disks_of_all_replicas(new_cluster, remedy,
                                                         but):
    cluster = new_cluster()
    volumes, one = start(cluster), cluster[1]
    cluster.create("t", **{"retention.ms": "-1"})
    for _ in range(12):
        cluster.produce("t", [os.urandom(PIECE)], timestamp=1000)
    for volume in volumes.values():
        fill(volume, but)
    wait_problem(one, "full")
    words = {"trim": ("trim", "t", "--before", "end", "--yes"),
             "retention": ("alter", "t", "--config", "retention.ms=1d",
                           "--allow-delete")}
    (told,) = rows(one, "topic", *words[remedy])
    assert told["freed_bytes"] // PIECE == 36
    until("the space is free", lambda: all(
        volume.left() > 5 * MIB for volume in volumes.values()), BEFORE_TIMERS)
    with cluster.leader("t").connect() as connection:
        until("it takes records", lambda: calls.produce(
            connection, "t", batch([b"x"]))["ErrorCode"] == 0)


@contextlib.contextmanager
def meta_db_behind(cluster, node):
    """Afterwards meta.db lacks a new topic, and needs space to store it."""
    status(node)  # writes the brokers to meta.db
    with contextlib.closing(sqlite3.connect(node.data / "meta.db")) as db:
        # An empty WAL must grow, and the lock keeps the topic's rows back.
        until("the WAL is empty", lambda: db.execute(
            "pragma wal_checkpoint(truncate)").fetchone()[0] == 0)
        db.execute("begin immediate")
        cluster.create("t", 50, node=list(cluster)[-1],
                       **{"retention.ms": "-1"})
        cluster.produce("t", [os.urandom(PIECE)], timestamp=1000)
        node.wait_says("database is locked")
        yield


def test_meta_db_gets_the_reserve_when_the_disk_is_full(new_cluster):
    cluster = new_cluster(1)
    volume, one = start(cluster)[1], cluster[1]
    with meta_db_behind(cluster, one):
        fill(volume, but=0)
    (row,) = rows(one, "topic", "alter", "t", "--config", "retention.ms=1d",
                  "--dry-run")
    assert row["freed_bytes"] // PIECE == 1


def test_a_disk_that_is_too_full_for_meta_db_is_named(new_cluster):
    cluster = new_cluster()
    volume, one = start(cluster)[1], cluster[1]
    with meta_db_behind(cluster, one), open(volume.seen / "filler",
                                            "wb") as file:
        # So much that nothing which the broker frees makes room.
        os.posix_fallocate(file.fileno(), 0, BYTES)
    one.wait_says("database or disk is full")
    wait_problem(one, "full")
    assert "does not answer" not in str(status(one)["problem"])


@pytest.mark.parametrize("fits", [True, False])
def test_a_deletion_frees_a_full_disk_that_needs_a_snapshot(new_cluster, fits):
    """fits: into the space of .reserve."""
    cluster = new_cluster()
    volumes = start(cluster)
    late, other = cluster.others(cluster.controller())
    write(cluster, cluster.create("t"), 24)
    cluster.wait_in_sync("t", copies=3)
    late.pause()
    cluster.wait_brokers()
    for topic in ["a"] if fits else ["a", "b"]:
        commit_until_the_log_is_cut(cluster, cluster.create(topic, 12))
    if fits:
        run(other, "topic", "delete", "a", "--yes")  # with its offsets
    fill(volumes[late.id], but=0)
    run(other, "topic", "delete", "t", "--yes")
    late.resume()
    if not fits:
        late.wait_says("free three times the size of the controller's meta.db")
        needed = 3 * (cluster.controller().data / "meta.db").stat().st_size
        filler = volumes[late.id].seen / "filler"
        os.truncate(filler, filler.stat().st_size - needed)
    late.wait_says("installed a snapshot")
    until("the space is free", lambda: volumes[late.id].left() > 20 * PIECE)


def is_called_rebuilt(node, state, is_missing):
    """Harms the file until a verification reports it. While the broker still
    stores its first state, a missing file counts as not yet written."""
    def verify():
        if is_missing:
            state.unlink(missing_ok=True)
        else:
            state.write_bytes(b"garbage")
        said = run(node, "cluster", "verify").stdout
        return ("rebuilt" in said or NO_SPACE in node.told()) and [said]

    return "rebuilt" in until("a report on the file", verify)[0]


@pytest.mark.parametrize("is_missing,has_space", [
    (True, False), (False, False), (True, True)])
def test_a_file_is_called_rebuilt_only_if_it_has_space(new_cluster, is_missing,
                                                       has_space):
    cluster = new_cluster(1)
    volume, one = start(cluster)[1], cluster[1]
    write(cluster, cluster.create("t"), 1)
    state = one.data / "log/t-0/producer-state"
    until("the file is stored", state.exists)
    if has_space:
        fill(volume, but=RESERVE - MIB)
    else:  # so much that nothing which the broker frees makes room
        with open(volume.seen / "filler", "wb") as file:
            os.posix_fallocate(file.fileno(), 0, BYTES)
    assert is_called_rebuilt(one, state, is_missing) == has_space
    assert (NO_SPACE in one.told()) != has_space
    if has_space:
        until("the file is back", state.exists)


def test_a_large_file_is_not_called_rebuilt_after_a_restart(new_cluster):
    cluster = new_cluster(1)
    volume, one = start(cluster)[1], cluster[1]
    cluster.create("t")
    for number in range(6000):
        cluster.produce("t", [b"x"], producer=(number, 0, 0))
    one.stop()
    one.spawn(**volume.start)
    assert one.serves(), one.told()
    state = one.data / "log/t-0/producer-state"
    assert state.stat().st_size > 64 << 10
    state.write_bytes(b"garbage")
    fill(volume, but=16 << 10)
    if is_called_rebuilt(one, state, False):  # the broker has freed more
        until("the file is back", lambda: state.stat().st_size > 64 << 10)


def wait_writable(cluster, topic, partitions=1):
    for index in range(partitions):
        cluster.produce(topic, [b"x"], index)


def stored(volume, topic):
    return sum(path.stat().st_size
               for path in volume.seen.rglob(f"{topic}-*/*.log"))


def test_the_remedy_for_uncommitted_records_that_hold_the_disks(new_cluster):
    cluster = new_cluster()
    volumes, one = start(cluster), cluster[1]
    create_on(one, "t", [1, 2, 3], **{"retention.ms": "-1"})
    cluster.produce("t", [b"a", b"b"], timestamp=1000)
    for n in 2, 3:
        fill(volumes[n], but=RESERVE - PIECE)
    with one.connect() as connection:
        def append(value):
            part = calls.produce(connection, "t",
                                 batch([value], timestamp=1000), acks=1)
            assert part["ErrorCode"] == 0
            return part["BaseOffset"] + 1
        until("only the leader is in sync", lambda: append(b"x") and
              cluster.partition("t")["IsrNodes"] == [1])
        end = max(append(os.urandom(PIECE)) for _ in range(12))
    fill(volumes[1], but=RESERVE - PIECE)

    (deletion,) = rows(one, "topic", "delete", "t", "--dry-run")
    assert deletion["freed_bytes"] == sum(stored(v, "t")
                                          for v in volumes.values())
    for config in "retention.ms=1d", "retention.bytes=1":
        alter = "topic", "alter", "t", "--config", config, "--dry-run"
        (row,) = rows(one, *alter)
        assert (row["freed_bytes"], row["held_bytes"]) == (
            0, deletion["freed_bytes"])
        assert not re.search(r"--before \d", run(one, *alter).stderr)
    (row,) = rows(one, "topic", "trim", "t", "--before", 1, "--dry-run")
    assert (row["held_bytes"], row["held_until"], row["uncommitted_bytes"]) == (
        deletion["freed_bytes"], None, stored(volumes[1], "t"))

    trim = "topic", "trim", "t", "--before", "end", "--yes"
    remedy = "topic alter t --config min.insync.replicas=1"
    for told in run(one, *trim).stdout, run(one, *trim).stderr:
        assert f"`tidemark {remedy}`" in told and "--before" not in told
    run(one, *remedy.split())
    until("all is committed", lambda: rows(
        one, *trim, "--dry-run")[0]["end_offset"] == end)
    assert "stay" not in run(one, *trim).stdout
    run(one, "topic", "alter", "t", "--config", "min.insync.replicas=2")
    until("the space is free", lambda: volumes[1].left() > 10 * PIECE,
          BEFORE_TIMERS)
    (volumes[2].seen / "filler").unlink()
    wait_writable(cluster, "t")


def test_a_fast_producer_leaves_the_reserve_and_trims_end_it(new_cluster):
    cluster = new_cluster()
    volumes, one = start(cluster), cluster[1]
    cluster.create("t", 3)
    for volume in volumes.values():
        fill(volume, but=RESERVE + 20 * MIB)

    def has_filled():
        subprocess.run(
            ["kcat", "-P", "-b", one.bootstrap, "-t", "t", "-X", "acks=1", "-X",
             "retries=0", "-X", "message.timeout.ms=5000", "-X",
             "batch.size=100000"],  # two loops may each take the last batch
            input=(b"x" * 999 + b"\n") * 80_000, capture_output=True,
            check=False)
        return any(p.get("cause") == "full" for p in status(one)["problem"])
    until("a disk is full", has_filled)
    assert min(volume.left() for volume in volumes.values()) > RESERVE - MIB

    def trim_as_told():
        done = run(one, "topic", "trim", "t", "--before", "end", "--yes",
                   status=None)
        told = done.stdout + done.stderr
        if "min.insync.replicas=1" in told:
            run(one, "topic", "alter", "t", "--config", "min.insync.replicas=1")
        return done.returncode == 0 and "stay" not in told
    until("no bytes stay", trim_as_told, pause=0.5)
    run(one, "topic", "alter", "t", "--config", "min.insync.replicas=2")
    wait_writable(cluster, "t", 3)
    until("the space is free", lambda: all(
        volume.left() > 18 * MIB for volume in volumes.values()), BEFORE_TIMERS)
