"""Leaders and followers that use their write-ahead logs lose power."""
import random
import threading

import injuries
import pytest
from backups import backup, restored
from folders import said
from placing import moves, reassign
from wide import (serve_metrics, wal_count, wal_ends, wal_files, wal_logs,
                  wal_records)

from cluster import until
from damage import verify
from metadata import LIMIT, stored_levels
from power_cuts import check, copies, create, cut_power, start
from recovery import recover


def replay_alone(node):
    """Starts a broker, which finds no others, until it has replayed."""
    node.spawn()
    until("the replay", lambda: not wal_files(node))


def test_all_brokers_lose_power_at_once(new_cluster):
    cluster = start(new_cluster)
    wide = create(cluster, [1, 2, 3])
    wide.fill_wal(cluster[1], *cluster)
    cut_power(*cluster)
    for node in cluster:
        replay_alone(node)
        node.kill()
    for p in wide.partitions:  # as many copies as min.insync.replicas
        assert sum(len(node.on_disk("wide", p)) >= wide.acked[p]
                   for node in cluster) >= 2
    check(cluster.start(), wide)
    verify(cluster[2])


def stuck_checkpoint(arm):
    """For the shim: once armed, no checkpoint with the topic "held" ends."""
    return {"FAULT_PATHS": "/held-0/00000000000000000000.log",
            "FAULT_CALLS": "sync", "FAULT_HOW": "slow", "FAULT_MS": 600_000,
            "FAULT_AT": 1, "FAULT_ARM": arm}


def keep_wal(cluster, node, wide, arm):
    """From now on, the broker keeps a file with appends of all partitions."""
    held = create(cluster, [node.id], "held", 1)
    while not wide.logs() | held.logs() <= wal_ends(node).keys():
        wide.fill_wal(cluster[1], node)
        held.run(node, 1)
    arm.touch()


@pytest.mark.slow
@pytest.mark.parametrize("how", ("nothing", "some", "all"))
def test_a_replay_brings_back_no_truncated_record(new_cluster, tmp_path, how):
    arm = tmp_path / "arm"
    cluster = start(new_cluster, one=stuck_checkpoint(arm))
    old, new, _ = cluster
    wide = create(cluster, [1, 2], partitions=12,
                  **{"min.insync.replicas": 1})
    wide.fill_wal(old)
    new.stop(60)
    kept = list(wide.acked)
    wide.run(old, 2)
    keep_wal(cluster, old, wide, arm)
    old.pause()
    cluster.start(new)
    for p in wide.partitions:
        until("the other replica is elected", lambda p=p: new.cli(
            "cluster", "elect", "wide", "--partition", p, "--broker", new.id,
            "--yes", status=None).returncode == 0)
    for p in wide.partitions[::2]:
        assert cluster.produce("wide", [b"new"], p) == kept[p]
    old.resume()
    cluster.wait_brokers()
    cluster.wait_in_sync("wide")
    wanted = copies(new, wide)
    until("the truncation", lambda: copies(old, wide) == wanted)
    for node in cluster.others(old):
        node.kill()
    cut_power(old, how=how)
    assert wide.logs() <= wal_logs(old)
    replay_alone(old)
    assert copies(old, wide) == wanted
    cluster.start().wait_in_sync()
    verify(old)
    assert "damage" not in said(old)


@pytest.mark.slow
def test_partitions_move_away_and_back(new_cluster, tmp_path):
    arm = tmp_path / "arm"
    cluster = start(new_cluster, three=stuck_checkpoint(arm))
    one, _, three = cluster
    wide = create(cluster, [1, 2, 3])
    keep_wal(cluster, three, wide, arm)
    for p in wide.partitions:
        assert reassign(one, "wide", [1, 2], p) == 0
    until("the copies are gone", lambda: not any(
        (three.data / "log" / log).exists() for log in wide.logs()))
    wide.run(one, 2)
    for p in wide.partitions[::2]:
        assert reassign(one, "wide", [1, 2, 3], p) == 0
    until("the moves are complete", lambda: not moves(one))
    wide.finish(one)
    cut_power(three)
    assert wide.logs() <= wal_logs(three)
    cluster.start().wait_in_sync()
    for p in wide.partitions:
        assert three.on_disk("wide", p) == (
            [] if p % 2 else one.on_disk("wide", p))
    verify(three)


@pytest.mark.slow
def test_a_follower_is_recovered_with_its_write_ahead_log(new_cluster):
    cluster = start(new_cluster)
    one, two, three = cluster
    wide = create(cluster, [1, 2, 3])
    wide.fill_wal(one, two)
    cut_power(*cluster)
    for node in (one, three):
        node.lose_disk()
    recover(two, "--yes")
    assert not wal_files(two)
    cluster.start(two).wait_in_sync("wide")
    wide.finish(two)


@pytest.mark.slow
def test_backup_and_verify_while_it_is_in_use(new_cluster, tmp_path):
    cluster = start(new_cluster)
    wide = create(cluster, [1, 2, 3])
    wide.fill_wal(cluster[1], *cluster)
    before = list(wide.acked)
    ended = threading.Event()
    writer = threading.Thread(target=wide.write_until, daemon=True,
                              args=(cluster[1], lambda: ended.wait(0.05)))
    writer.start()
    try:
        backup(cluster[2], tmp_path / "backup")
        assert verify(cluster[3])[0] == []
    finally:
        ended.set()
        writer.join()
    assert wide.acked > before
    wide.acked = before
    assert not list((tmp_path / "backup").rglob("*.wal"))
    with restored(tmp_path / "backup") as node:
        wide.check(node)


def test_level_7_has_no_write_ahead_log(new_cluster):
    """The same load turns it on at level 8."""
    cluster = new_cluster(1, **{"limits.loops": 1})
    cluster.configure(peers=[])
    node = serve_metrics(cluster[1])
    node.start()
    wide = create(cluster, [1])
    wide.fill_wal(node)
    enough = 3 * max(wide.sent)
    node.lose_disk()
    node.settings[LIMIT] = 7
    node.start()
    wide = create(cluster, [1])
    wide.write_until(node, lambda: min(wide.acked) > enough)
    assert stored_levels(cluster) == {7}
    assert wal_count(node) == 0
    assert not wal_files(node)


def flip_a_record(path, chance):
    """The rest of a file is zeros, and injuries.flip() may not find a bit."""
    record = chance.choice(list(wal_records(path)))
    data = bytearray(path.read_bytes())
    data[record.at + chance.randrange(record.size)] ^= 1 << chance.randrange(8)
    path.write_bytes(data)


def cut_a_record(path, chance):
    record = chance.choice(list(wal_records(path)))
    path.write_bytes(path.read_bytes()[:record.at + record.size // 2])


@pytest.mark.slow
@pytest.mark.parametrize("crash", ("kill", "power"))
@pytest.mark.parametrize("role", ("leader", "follower"))
@pytest.mark.parametrize("injure", (flip_a_record, cut_a_record,
                                    injuries.delete))
def test_a_damaged_file_is_harmless(new_cluster, injure, role, crash):
    """The row of test_damaged_files.py for write-ahead files, which exist only
    under load. The other copies have the records."""
    cluster = start(new_cluster)
    victim = cluster[1 if role == "leader" else 2]
    wide = create(cluster, [1, 2, 3])
    wide.fill_wal(cluster[1], victim)
    wide.run(cluster[1], 3)
    cut_power(victim, how="all" if crash == "kill" else "nothing")
    for path in wal_files(victim):
        if any(wal_records(path)):
            injure(path, random.Random(role))
    cluster.start().wait_in_sync()
    assert ("missing in" in victim.log.read_text(errors="replace")) == (
        injure is injuries.delete)
    victim.cli("cluster", "verify", status=None)
    check(cluster, wide)
    verify(victim)


def test_a_leader_whose_loop_hangs_in_a_sync_hands_over(new_cluster,
                                                        monkeypatch, tmp_path):
    """Only on a quick disk does a loop sync, so the data is in memory."""
    monkeypatch.setattr("tempfile.tempdir", "/dev/shm")
    cluster = start(new_cluster, one={
        "FAULT_MAIN": 1, "FAULT_PATHS": ".wal", "FAULT_CALLS": "sync",
        "FAULT_HOW": "slow", "FAULT_MS": 600_000, "FAULT_AT": 20,
        "FAULT_ARM": tmp_path / "arm"})
    wide = create(cluster, [1, 2, 3], partitions=8)
    (tmp_path / "arm").touch()
    wide.write_until(cluster[1], lambda: wide.acked != wide.sent)
    until("broker 2 leads all", lambda: {2} == {
        p["LeaderId"]
        for p in cluster[2].metadata("wide")["Topics"][0]["Partitions"]})
    wide.finish(cluster[2])
