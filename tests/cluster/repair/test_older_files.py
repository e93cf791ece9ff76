"""An older folder or list of epochs hides no uncommitted record."""
import json
import shutil

import pytest

from cluster import until
from damage import delete_files, restart, segments, wait_whole
from folders import said, values
from forks import (BIG, FORKS, fork_on_three, try_to_elect,
                   write_ahead_on_follower)
from placing import create_on, elect
from producers import write_error
from recovery import kill_all, recover, roll_back, save

EPOCHS, POINT = "leader-epoch-checkpoint", "flushed-point"
OLDER = "is older than the write-ahead log"


def slow(*case):
    return pytest.param(*case, marks=pytest.mark.slow)


def copy_after_an_election(cluster):
    """Saves the folder of broker 1 with an uncommitted record of a new epoch,
    which its point does not know yet. Gives the committed values."""
    one, two, _ = cluster
    create_on(one, "t", [2, 1], **{"min.insync.replicas": 2})
    cluster.produce("t", [b"a"])
    restart(cluster, lambda: shutil.copy(
        one.data / "log/t-0" / POINT, one.folder), one)
    cluster.wait_in_sync("t")
    two.stop()
    assert write_error(one, "t") == 0
    one.stop()
    save(one, "t-0")
    shutil.copy(one.folder / POINT, one.folder / "t-0")
    assert cluster.start(two).leader("t") is two
    cluster.start().wait_in_sync("t")
    cluster.produce("t", [b"two"])
    return [b"a", b"two", *write_ahead_on_follower(cluster, b"a later value")]


@pytest.mark.parametrize("lost", [[], slow([EPOCHS]), slow([POINT])], ids=str)
def test_a_start_finds_a_folder_from_just_after_an_election(cluster, lost):
    one, two, _ = cluster
    committed = copy_after_an_election(cluster)
    one.kill()
    roll_back(one, "t-0")
    delete_files(one, *lost)
    wait_whole(cluster.start(), "t", [one, two])
    elect(cluster, 1)
    assert values(cluster, "t") == committed
    assert OLDER in said(one)


def copy_in_the_same_epoch(cluster):
    create_on(cluster[1], "t", [2, 1])
    cluster.produce("t", [b"a"])
    restart(cluster, lambda: save(cluster[1], "t-0"), cluster[1])
    cluster.wait_in_sync("t")
    cluster.produce("t", [BIG])  # too large for the write-ahead log
    return [b"a", BIG, *write_ahead_on_follower(cluster, b"a later value")]


def incomplete(node, how="--dry-run"):
    rows = map(json.loads, recover(node, how, "--json").stdout.splitlines())
    return {row["topic"]: row["state"] for row in rows
            if row["kind"] == "partition" and row["state"] != "in_sync"}


@pytest.mark.parametrize(
    "copy", [slow(copy_after_an_election), copy_in_the_same_epoch])
def test_offline_commands_name_an_older_folder(cluster, copy):
    one = cluster[1]
    copy(cluster)
    kill_all(cluster)
    assert not incomplete(one)
    one.cli("log", "check", one.data / "log")
    roll_back(one, "t-0")
    assert incomplete(one) == {"t": "older"}
    assert "an older folder" in recover(one, "--dry-run").stdout
    assert OLDER in one.cli("log", "check", one.data / "log", status=1).stdout
    assert incomplete(one, "--yes") == {"t": "older"}
    assert b"a later value" in segments(one, "t")[-1].read_bytes()


def test_a_recovery_names_a_volume_from_before_the_last_run(cluster):
    one = cluster[1]
    cluster.produce(cluster.create("t"), [b"a"])
    restart(cluster, lambda: shutil.copytree(
        one.data / "log", one.folder / "log"), one)
    cluster.wait_in_sync("t")
    cluster.produce("t", [b"b"])
    kill_all(cluster)
    assert not incomplete(one)
    shutil.rmtree(one.data / "log")
    (one.folder / "log").rename(one.data / "log")
    assert incomplete(one) == {"t": "older"}


@pytest.mark.slow
@pytest.mark.parametrize("text", ["0\n1\n0 0\n", "0\n1\n99 0\n", ""])
def test_a_wrong_list_alone_costs_no_replay(cluster, text):
    one, two, _ = cluster
    copy_after_an_election(cluster)
    one.kill()
    (one.data / "log/t-0" / EPOCHS).write_text(text)
    wait_whole(cluster.start(), "t", [one, two])
    assert OLDER not in said(one)


def has_fork(node):
    return any(b"fork" in path.read_bytes() for path in segments(node, "t"))


def start_beside_the_fork(cluster, **faults):
    """The only source of broker 2 is the one with the uncommitted record."""
    _, two, three = cluster
    waits = said(two).count("waiting for broker")
    if not three.alive():
        three.spawn()
    two.spawn(**faults)
    assert two.serves(60) and three.serves(60)
    cluster.wait_brokers()
    until("the repair waits", lambda: has_fork(two) or
          said(two).count("waiting for broker") > waits)
    until("it has asked broker 3", lambda: BIG in b"".join(
        path.read_bytes() for path in segments(two, "t")[1:2]))
    assert not has_fork(two)


def assert_healed(cluster, committed):
    wait_whole(cluster.start(), "t")
    assert values(cluster, "t") == committed
    assert not any(map(has_fork, cluster))


def put_back(node, names):
    delete_files(node, *names)
    for name in names:
        if (node.folder / "t-0" / name).exists():
            shutil.copy(node.folder / "t-0" / name, node.data / "log/t-0")


@pytest.mark.parametrize(("segment", "older"), [
    ("last", [EPOCHS]), slow("middle", [EPOCHS]),
    slow("middle", [EPOCHS, POINT])], ids=str)
def test_a_lost_segment_hides_no_older_list(cluster, segment, older):
    base, before, after = FORKS[segment]
    fork_on_three(cluster, before, after)
    put_back(cluster[2], older)
    delete_files(cluster[2], f"{base:020}.log")
    start_beside_the_fork(cluster)
    assert_healed(cluster, before + after)


@pytest.mark.parametrize("lost", [[], slow([POINT])], ids=str)
def test_an_older_point_does_not_vouch_for_an_older_list(cluster, lost):
    one, two, _ = cluster
    after = [b"b", BIG, BIG, BIG]
    fork_on_three(cluster, [b"a"], after)
    put_back(two, [EPOCHS, POINT])
    delete_files(two, *lost)
    cluster.start(one, two)
    until("it can lead", lambda: try_to_elect(two))
    assert_healed(cluster, [b"a", *after])
    assert "damage" not in said(two)


@pytest.mark.parametrize("fault", ["full", slow("deleted"), slow("unreadable")])
def test_a_guess_outlives_its_file(cluster, fault):
    two = cluster[2]
    base, before, after = FORKS["middle"]
    fork_on_three(cluster, before, after)
    delete_files(two, f"{base:020}.log", EPOCHS)
    full = {"FAULT_PATHS": "guessed-epochs", "FAULT_HOW": "enospc",
            "FAULT_AT": 1, "FAULT_TIMES": 10**9}
    start_beside_the_fork(cluster, **(full if fault == "full" else {}))
    two.kill()
    guess = two.data / "log/t-0/guessed-epochs"
    assert guess.exists() == (fault != "full")
    guess.unlink(missing_ok=True)
    if fault == "unreadable":
        guess.write_text("?")
    start_beside_the_fork(cluster)
    assert guess.exists()
    assert_healed(cluster, before + after)
    until("the guess has ended", lambda: not guess.exists())
