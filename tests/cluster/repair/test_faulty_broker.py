"""One broker's files or config destroy no record on the other replicas."""
import shutil

import calls
import pytest
import records
from folders import create_on as create_alone
from folders import problem_texts, said, values, wait_equal
from lanes import TOPIC
from placing import create_on, elect, moves, reassign

from cluster import until
from damage import (ALL, MIB, delete_files, fill, overwrite, problems, restart,
                    segments, wait_whole)
from forks import (BIG, FORKS, fork_on_three, try_to_elect,
                   write_ahead_on_follower)
from partitioning import BY_NUMBER
from power_cuts import cut_power
from producers import write_error
from recovery import conflicts, fork, roll_back, save
from retention import OFTEN, trim, wait_for_retention

COMPACTED = {"cleanup.policy": "compact", "segment.bytes": MIB,
             "min.cleanable.dirty.ratio": 0.01, "delete.retention.ms": 0}


@pytest.mark.parametrize("broker", [1, pytest.param(2, marks=pytest.mark.slow)])
def test_the_oldest_segment_is_deleted_with_its_mark(cluster, broker):
    fill(cluster, "t")
    restart(cluster, lambda: delete_files(cluster[broker], "0" * 20 + ".*"))
    wait_whole(cluster, "t")
    assert cluster.read("t") == ALL
    assert "the oldest segment files are missing" in said(cluster[broker])


@pytest.mark.slow
def test_a_compacted_segment_is_deleted_with_the_list(cluster):
    fill(cluster, "t", **{"cleanup.policy": "compact"})
    name = segments(cluster[1], "t")[1].stem
    restart(cluster, lambda: delete_files(cluster[1], f"{name}.*", "segments"))
    assert cluster.read("t") == ALL
    wait_whole(cluster, "t")


@pytest.mark.slow
def test_a_forced_loss_warns_that_absent_replicas_delete_too(cluster):
    fill(cluster, "t")
    one, two, three = cluster
    for node in three, two, one:
        node.stop()
    for node in one, two:
        segments(node, "t")[0].unlink()
    cluster.start(one, two)
    until("both have noticed", lambda: len(problems(one, "damaged")) == 2)
    assert "replicas that are down will delete them too" in one.cli(
        "cluster", "accept-loss", "t", "--force", "--yes").stderr
    wait_whole(cluster.start(), "t")
    assert three.on_disk("t")[0][0] == 100


def swap_volumes(one, two):
    (one.data / "log").rename(one.folder / "log")
    (two.data / "log").rename(one.data / "log")
    (one.folder / "log").rename(two.data / "log")


def stop_and_swap(cluster):
    for node in cluster:
        cluster.produce(create_alone(cluster, f"t{node.id}", node), [b"only"])
    cluster[1].stop()
    cluster[2].stop()
    swap_volumes(cluster[1], cluster[2])
    return cluster


def test_the_volume_of_another_broker_is_refused(cluster):
    one, two, _ = stop_and_swap(cluster)
    for node, owner in (one, 2), (two, 1):
        node.spawn()
        assert node.ended(60) == 1
        assert f"belongs to the node with node.id={owner}" in node.told()
    swap_volumes(one, two)
    cluster.start()
    assert values(cluster, "t1") == values(cluster, "t2") == [b"only"]


@pytest.mark.slow
def test_a_volume_of_unknown_origin_is_not_emptied(cluster):
    one, two, _ = stop_and_swap(cluster)
    for node in one, two:
        (node.data / "log/.disk").unlink()
    cluster.start()
    for node, topic in (one, "t2"), (two, "t1"):
        kept, = node.data.glob(f"log/{topic}-0.*-stray/*.log")
        assert b"only" in kept.read_bytes()


@pytest.mark.slow
@pytest.mark.parametrize("is_offline", [False, True])
def test_a_moved_replica_goes_only_while_there_is_a_leader(cluster, is_offline):
    one, two, three = cluster
    create_on(one, "t", [1, 2])
    cluster.produce("t", [b"a"])
    two.stop()
    assert reassign(one, "t", [1]) == 0
    until("the move is complete", lambda: not moves(three))
    if is_offline:
        one.stop()
    cluster.start(two)
    assert bool(list(two.data.glob("log/t-0*"))) == is_offline
    assert ("set aside" if is_offline else "moved away") in said(two)


def stored_values(node, key):
    batches, = until("no compaction replaces a file meanwhile",
                     lambda: [records.on_disk(node.data / "log", "t")])
    return [value for batch in batches
            for _, found, value in batch.records() if found == key]


def compact_until(cluster, what, is_done):
    def write():
        cluster.produce("t", [bytes(600_000)], key=b"filler")
        return is_done()
    until(what, write)


def start_with_a_key(new_cluster):
    cluster = new_cluster(**OFTEN).start()
    create_on(cluster[1], "t", [1, 2, 3], **COMPACTED)
    cluster.produce("t", [b"secret"], key=b"gone")
    cluster.produce("t", [b"stays"], key=b"kept")
    wait_equal(cluster, "t")
    return cluster


def purge(cluster):
    compact_until(cluster, "the key is gone", lambda: not any(
        stored_values(node, b"gone") for node in cluster))


def test_a_tombstone_waits_for_a_broker_that_is_down(new_cluster):
    cluster = start_with_a_key(new_cluster)
    one, _, three = cluster
    three.stop()
    cluster.produce("t", [None], key=b"gone")
    for _ in range(3):  # the second run would drop it
        cluster.produce("t", [b"old", b"new"], key=b"probe")
        compact_until(cluster, "a compaction has run",
                      lambda: stored_values(one, b"probe") == [b"new"])
    assert stored_values(one, b"gone") == [None]
    purge(cluster.start())
    assert "damage" not in said(three)


@pytest.mark.parametrize(("broker", "policy"), [
    (3, "compact"), pytest.param(1, "compact", marks=pytest.mark.slow),
    pytest.param(3, "delete", marks=pytest.mark.slow)])
def test_a_restored_folder_brings_no_deleted_key_back(
        new_cluster, broker, policy):
    cluster = start_with_a_key(new_cluster)
    node = cluster[broker]
    save(node, "t-0")
    cluster.produce("t", [None], key=b"gone")
    purge(cluster)
    node.cli("topic", "alter", "t", "--config", f"cleanup.policy={policy}",
             "--allow-delete", "--server", node.bootstrap)
    restart(cluster, lambda: roll_back(node, "t-0"))
    cluster.wait_in_sync("t", copies=3)
    until("the key is gone", lambda: not stored_values(node, b"gone"))
    assert stored_values(node, b"kept") == [b"stays"]
    assert "has missed the deletion of keys" in said(node)
    until("the repair has ended", lambda: not problems(node, "damaged"))
    node.cli("cluster", "verify")


@pytest.mark.slow
def test_a_new_replica_of_a_purged_log_is_not_damaged(new_cluster):
    cluster = start_with_a_key(new_cluster)
    for n in range(5):  # more than one update
        cluster.produce("t", [bytes(600_000)], key=b"%d" % n)
    cluster.produce("t", [None], key=b"gone")
    purge(cluster)
    cluster[3].lose_disk()
    cluster.start().wait_in_sync("t", copies=3)
    elect(cluster, 3)
    assert values(cluster, "t")[0] == b"stays"
    assert "damage" not in said(cluster[3])


def test_a_default_of_compact_spares_the_journals(new_cluster):
    cluster = new_cluster(1, config="""
topics = { probe = {}, orders = { partitions = 2, partitioner = "by-number",
  config = { ["cleanup.policy"] = "delete" } } }
defaults = { config = { ["cleanup.policy"] = "compact",
  ["segment.ms"] = 1000, ["min.cleanable.dirty.ratio"] = 0 } }""", **OFTEN)
    (cluster.plugins / "by-number.lua").write_text(BY_NUMBER)
    logs = cluster.start()[1].data / "log"
    with cluster[1].connect() as connection:
        producer = calls.producer_id(connection)
    sequences = iter(range(0, 1 << 30, 2))
    runs = set()

    def has_compacted_thrice():
        cluster.produce(TOPIC, [b"a", b"b"], key=[b"0", b"1"],
                        producer=(producer, 0, next(sequences)))
        cluster.produce("probe", [b"a"], key=b"k")
        runs.add((logs / "probe-0/compacted").read_text())
        return len(runs) > 2

    until("the other topic is compacted", has_compacted_thrice)
    assert cluster[1].on_disk(f"__lanes.{TOPIC}")
    assert not list(logs.glob("__lanes.*/compacted"))


@pytest.mark.slow
def test_a_leader_with_async_overrules_no_follower_that_syncs(new_cluster):
    cluster = new_cluster(**{"cluster.max_feature_level": 8})  # own defaults
    for broker in 1, 2:
        cluster[broker].settings["storage.flush"] = "async"
    before = fork(cluster.start())
    until("broker 3 is judged", lambda: conflicts(cluster[1]) or len(
        cluster.partition("t")["IsrNodes"]) == 3)
    assert cluster[3].on_disk("t") == before


def stop_with_uncommitted_record(cluster):
    """Stops both replicas of "t". Only broker 1 has its last record."""
    one, two, _ = cluster
    create_on(one, "t", [1, 2], **{"min.insync.replicas": 2})
    cluster.produce("t", [b"a"])
    two.stop()
    assert write_error(one, "t") == 0
    one.stop()


@pytest.mark.slow
def test_uncommitted_records_are_kept_for_a_day(new_cluster):
    cluster = new_cluster(**OFTEN).start()
    one, two, _ = cluster
    stop_with_uncommitted_record(cluster)
    assert cluster.start(two).leader("t") is two
    cluster.start().wait_in_sync("t")
    kept, = one.data.glob("log/t-0/*.uncommitted")
    assert b"new" in kept.read_bytes() and "are dropped" not in said(one)
    old = kept.with_stem(f"{int(kept.stem) - 25 * 3600_000:020}")
    restart(cluster, old.touch, one)
    until("the old file is gone", lambda: not old.exists())
    assert kept.exists()


@pytest.mark.slow
@pytest.mark.parametrize("later", [[b"b"], [b"b", b"c"]])
def test_an_epoch_is_lost_with_its_first_batch(cluster, later):
    create_on(cluster[1], "t", [1, 2, 3])
    cluster.produce("t", [b"a"])
    segment, = segments(cluster[1], "t")
    second = segment.stat().st_size
    for value in later:  # each in its own epoch
        restart(cluster, lambda: None)
        cluster.wait_in_sync("t")
        cluster.produce("t", [value])
    wait_equal(cluster, "t")

    def damage():
        delete_files(cluster[1], "leader-epoch-checkpoint")
        for position in range(second + 8, second + 17):  # length to magic
            overwrite(segment, position, 0x55)

    restart(cluster, damage)
    cluster.wait_in_sync("t")
    assert values(cluster, "t") == [b"a", *later]
    wait_whole(cluster, "t")


def test_damage_in_deleted_records_doubles_no_retry(new_cluster):
    node, = cluster = new_cluster(1).start()
    with node.connect() as connection:
        producer = calls.producer_id(connection), 0, 0
    cluster.produce(cluster.create("t"), [b"once"], producer=producer)
    cluster.produce("t", [b"other"])
    trim(cluster, "t", 0, 1)
    until("the producers are stored",
          lambda: list(node.data.glob("log/t-0/*.snapshot")))
    cluster.produce("t", [b"synced"])
    node.kill()
    for position in range(8, 61):  # its header
        overwrite(segments(node, "t")[0], position, 0x55)
    assert cluster.start().produce("t", [b"once"], producer=producer) == 0


@pytest.mark.slow
def test_a_new_address_is_named_with_its_remedy(cluster):
    one, two, three = cluster
    three.stop()
    old, three.place.peers = three.place.peers, cluster.network.address()
    cluster.configure()  # the others have not read it yet
    three.spawn()
    text, *_ = until("it is noticed", lambda: problem_texts(one, "address"))
    assert old in text and three.place.peers in text
    assert "empty folder" not in one.cli(
        "cluster", "status", status=None).stdout
    one.reload()
    two.reload()
    cluster.wait_brokers()
    assert not problem_texts(one, "address")


def test_a_new_log_folder_survives_a_power_cut(new_cluster):
    cluster = new_cluster(**{"storage.retention_check": "50ms"}).start()
    node = cluster[1]
    create_on(node, "old", [1, 2, 3])
    cluster.produce("old", [b"a"])
    until("the folder has all its files", (node.data / "wall-clock").exists)
    node.kill()
    shutil.rmtree(node.data / "log")
    node.spawn(journal=True)
    assert node.serves(60)
    cluster.wait_in_sync()
    create_on(node, "t", [1])
    cluster.produce("t", [b"a"])
    cut_power(node)
    assert node.on_disk("t")
    assert values(cluster.start(), "t") == [b"a"]


def test_no_replay_hides_the_uncommitted_end_of_an_older_folder(cluster):
    one, two, _ = cluster
    stop_with_uncommitted_record(cluster)
    save(one, "t-0")
    assert cluster.start(two).leader("t") is two
    # As the preferred replica, broker 1 would lead again after 5 s.
    assert reassign(two, "t", [2, 1]) == 0
    cluster.start().wait_in_sync("t")
    cluster.produce("t", [b"two"])
    restart(cluster, lambda: None, one)
    later = write_ahead_on_follower(cluster, b"a later value")
    one.kill()
    roll_back(one, "t-0")
    cluster.start().wait_in_sync("t")
    wait_whole(cluster, "t", [one, two])
    elect(cluster, 1)
    assert values(cluster, "t") == [b"a", b"two", *later]
    assert "is older than the write-ahead log" in said(one)
    assert list(one.data.glob("log/*.wal.cut"))


@pytest.mark.slow
def test_the_epoch_of_a_deleted_segment_is_flipped(cluster):
    create_on(cluster[1], "t", [1, 2, 3], **{"segment.bytes": MIB})
    cluster.produce("t", [bytes(700_000)])
    for leader in 3, 1:
        elect(cluster, leader)
    cluster.produce("t", [bytes(700_000)])
    wait_equal(cluster, "t")

    def damage():
        delete_files(cluster[2], "0" * 20 + ".log")
        path = cluster[2].data / "log/t-0/leader-epoch-checkpoint"
        assert "\n0 0\n" in path.read_text()
        path.write_text(path.read_text().replace("\n0 0\n", "\n1 0\n"))

    restart(cluster, damage, cluster[2])
    wait_whole(cluster, "t")


@pytest.mark.slow
def test_a_repaired_batch_with_an_old_timestamp_is_not_doubled(new_cluster):
    one, _, _ = cluster = new_cluster(**OFTEN).start()
    create_on(one, "t", [1, 2, 3], **{"retention.ms": -1})
    with one.connect() as connection:
        batch = records.batch([bytes(200)], timestamp=1000,
                              producer=(calls.producer_id(connection), 0, 0))
        assert calls.produce(connection, "t", batch)["ErrorCode"] == 0
    wait_equal(cluster, "t")

    def damage():
        delete_files(one, "producer-state", "*.producers", "*.snapshot")
        overwrite(segments(one, "t")[0], 100, 0x55)

    restart(cluster, damage)
    wait_whole(cluster, "t")
    elect(cluster, 1)
    wait_for_retention(cluster)
    answer = cluster.at_leader("t", 0, lambda c: calls.produce(c, "t", batch))
    assert (answer["ErrorCode"], answer["BaseOffset"]) == (0, 0)


@pytest.mark.slow
@pytest.mark.parametrize("is_repaired", [True, False])
@pytest.mark.parametrize("segment", FORKS)
def test_a_leader_without_its_epochs_cuts_a_fork(cluster, segment, is_repaired):
    one, two, three = cluster
    base, before, after = FORKS[segment]
    fork_on_three(cluster, before, after)
    delete_files(two, f"{base:020}.log", "leader-epoch-checkpoint")
    if is_repaired:
        cluster.start(one, two)
        until("the repair", lambda: one.on_disk("t") == two.on_disk("t"))
        until("it can lead", lambda: try_to_elect(two))
    else:
        cluster.start(two, three)
        until("the repair waits", lambda: "waiting for broker" in said(two))
        two.kill()  # the next start finds a list with the right checksum
        waits = said(two).count("waiting for broker")
        cluster.start(two)
        until("it waits again",
              lambda: said(two).count("waiting for broker") > waits)
    wait_whole(cluster.start(), "t")
    assert values(cluster, "t") == before + after
    assert not any(b"fork" in path.read_bytes()
                   for node in cluster for path in segments(node, "t"))
    until("the guess has ended",
          lambda: not list(two.data.glob("log/t-0/guessed-*")))


@pytest.mark.slow
def test_the_epochs_are_deleted_with_their_checksum(cluster):
    one, two, _ = cluster
    fork_on_three(cluster, [b"a"], [b"b", BIG, BIG, BIG])
    delete_files(two, "flushed-point", "leader-epoch-checkpoint")
    cluster.start(one, two)
    until("it can lead", lambda: try_to_elect(two))
    wait_whole(cluster.start(), "t")
    elect(cluster, 3)
    assert values(cluster, "t")[:2] == [b"a", b"b"]


def lose_tail_of_last_leader(cluster, pattern, **configs):
    """The followers die before they hear that the last record is committed."""
    one, two, three = cluster
    create_on(one, "t", [1, 2, 3], **{"segment.bytes": MIB}, **configs)
    for value in BIG, BIG, b"z":
        cluster.produce("t", [value])
    two.kill()
    three.kill()
    one.stop()
    delete_files(one, pattern, "leader-epoch-checkpoint")
    cluster.start()


@pytest.mark.slow
@pytest.mark.parametrize("pattern", ["*01.log", "*.log"])
def test_a_leader_without_its_epochs_does_not_wait_for_ever(cluster, pattern):
    lose_tail_of_last_leader(cluster, pattern)
    wait_whole(cluster, "t")
    assert values(cluster, "t") == [BIG, BIG, b"z"]


@pytest.mark.slow
def test_an_operator_keeps_records_that_no_follower_knows_as_committed(cluster):
    one, two, _ = cluster
    lose_tail_of_last_leader(cluster, "*.log", **{"min.insync.replicas": 1})
    until("it is repaired, or the log has the remedy",
          lambda: "Lost leader epochs" in said(one) or
          one.on_disk("t") == two.on_disk("t"))
    one.stop()
    until("it can lead", lambda: try_to_elect(two))
    wait_whole(cluster.start(), "t")
    assert values(cluster, "t") == [BIG, BIG, b"z"]
