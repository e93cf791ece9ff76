"""A backup restores the state of one moment, or says what it lacks."""
import contextlib
import signal
import time

import pytest

import calls
import records
import txn
from backups import backup, files, read, refused, restored, run, spawn
from cluster import until
from pipelines import SUM, Operator
from placing import elect, place
from recovery import commit
from retention import trim, wait_for_retention
from waiting import BEFORE_TIMERS

CONFIG = 'storage = { retention_check = "50ms" }\n'
EAGER = {"cleanup.policy": "compact", "segment.ms": "1",
         "delete.retention.ms": "0", "min.cleanable.dirty.ratio": "0"}
BRAKE = bytes(250_000)  # a run sleeps for seconds after this record
CHANCE_S = 2  # for a compaction that must not happen


@pytest.fixture
def folder(tmp_path):
    return tmp_path / "backup"


@pytest.fixture
def single(new_cluster):
    return new_cluster(1, CONFIG).start()


def put(cluster, key, value, topic="t"):
    cluster.produce(topic, [value], key=key)


def alter(cluster, config):
    cluster[1].cli("topic", "alter", "t", "--config", config, "--allow-delete",
                   "--server", cluster.bootstrap)


def add_brake(cluster):
    """The topic that a run copies first."""
    put(cluster, b"brake", BRAKE, cluster.create("a", **EAGER))


@contextlib.contextmanager
def stalled(node, folder, *more, status=0):
    """A run that stands still behind BRAKE. Afterwards it has `told`."""
    with spawn("backup", folder, "--data", node.data, "--rate", "100KiB",
               *more) as process:
        try:
            until("it copies", lambda: any(
                path.stat().st_size > len(BRAKE)
                for path in folder.glob("*/*/*.log")), pause=0.01)
            process.send_signal(signal.SIGSTOP)
            yield process
            process.send_signal(signal.SIGCONT)
            process.told = process.communicate(timeout=120)[1]
        finally:
            process.kill()
    assert process.returncode == status, process.told


def stored(node, topic="t"):
    """The values in the node's files, while no compaction swaps them."""
    path = node.data / "log" / f"{topic}-0"

    def look():
        names = {*path.glob("*.log*")}
        values = [value for batch in records.on_disk(path.parent, topic)
                  for _, _, value in batch.records()]
        return names == {*path.glob("*.log")} and [values]

    return until("the files are at rest", look)[0]


def compact_away(cluster, value, node=None, seconds=60):
    """Writes until compaction has removed the value from the node."""
    until(f"{value} is gone", lambda: put(cluster, b"filler", b"filler")
          or value not in stored(node or cluster[1]), seconds)


def invite_compaction(cluster, value, node=None):
    with contextlib.suppress(TimeoutError):
        compact_away(cluster, value, node, CHANCE_S)


def restored_values(folder):
    with restored(folder) as copy, copy.connect() as connection:
        assert "id" not in run("sql", "select id from backup_holds", "--json",
                               "--data", copy.data, status=None).stdout
        return [value for value in txn.read(connection, "t")
                if value not in (BRAKE, b"filler")]


def holds(node):
    return node.sql("select id from backup_holds")


def lease(node, hold, ms):
    return calls.ask(node.data / "admin.sock", {
        "verb": "backup.hold", "id": hold, "lease_ms": ms})[0]


def let_lapse(node):
    ((hold,),) = holds(node)
    lease(node, hold, 1)
    until("the lease ends", lambda: not holds(node))


def assert_lacks(folder, text):
    check = run("restore", folder, "--check")
    assert text in check.stderr and "is whole" not in check.stdout


def test_later_records_and_commits_replace_nothing(single, folder):
    add_brake(single)
    single.create("t", **EAGER)
    for key in b"changed", b"deleted", b"open":
        put(single, key, key)
    with txn.Producer(single.bootstrap, "id").init() as producer:
        producer.send("t", b"late", key=b"open")
        with stalled(single[1], folder) as process:
            producer.commit()
            put(single, b"deleted", None)
            put(single, b"changed", b"new")
            invite_compaction(single, b"changed")
            put(single, b"filler", b"filler")
    assert "note" not in process.told
    assert restored_values(folder) == [b"changed", b"deleted", b"open"]
    assert not holds(single[1])
    until("compaction goes on", lambda: b"open" not in stored(single[1]))


def test_tombstones_and_aborts_that_expire_meanwhile_count(single, folder):
    """The lag lets compaction begin only when the run has the old values."""
    lag = "min.compaction.lag.ms"
    single.create("t", **EAGER, **{lag: 10**9})
    put(single, b"deleted", b"deleted")
    with txn.Producer(single.bootstrap, "id").init() as producer:
        producer.send("t", b"aborted", key=b"aborted")
        put(single, b"brake", BRAKE)
        producer.abort()
        put(single, b"deleted", None)
        producer.send("t", b"kept", key=b"kept").commit().await_markers()
    with stalled(single[1], folder):
        alter(single, f"{lag}=0")
        invite_compaction(single, None)
    assert restored_values(folder) in ([b"deleted", None, b"kept"],
                                       [None, b"kept"], [b"kept"])


def test_a_restored_pipeline_goes_on_with_right_counts(single, folder,
                                                       tmp_path):
    operator = Operator(tmp_path, single[1].data)
    operator.apply('topics = { src = {}, out = {} } pipelines = { p = { '
                   'from = "src", to = "out", processor = "sum" } }', sum=SUM)
    operator.status(state="running")
    operator.run("topic", "alter", "p.state", "--config", "segment.ms=1",
                 "--config", "min.cleanable.dirty.ratio=0")
    operator.send_ones(10)
    operator.check_sums(10)
    add_brake(single)
    with stalled(single[1], folder), contextlib.suppress(TimeoutError):
        until("the state is compacted", lambda: operator.send_ones(10)
              or b"1" not in stored(single[1], "p.state"), CHANCE_S)
    with restored(folder) as copy:
        operator = Operator(tmp_path, copy.data)
        operator.send_ones(10)
        operator.check_sums(20)


def test_the_hold_outlasts_restarts_and_a_change_of_leader(new_cluster, folder):
    cluster = new_cluster(3, CONFIG).start()
    add_brake(cluster)
    place(cluster, "t", [1, 2, 3], **EAGER)
    put(cluster, b"k", b"old")
    with stalled(cluster[3], folder, "--timeout", "2m"):
        for node in cluster:
            node.kill()
        cluster.start().wait_in_sync()
        elect(cluster, 2)
        put(cluster, b"k", b"new")
        invite_compaction(cluster, b"old", cluster[2])
    assert restored_values(folder) == [b"old"]
    until("all replicas compact", lambda: put(cluster, b"filler", b"filler")
          or not any(b"old" in stored(node) for node in cluster))


def test_a_lapsed_lease_fails_the_run_and_the_next_one_is_right(single, folder):
    single.create("t", **EAGER)
    put(single, b"deleted", b"deleted")
    backup(single[1], folder)
    add_brake(single)
    with stalled(single[1], folder, status=1) as process:
        put(single, b"deleted", None)
        put(single, b"kept", b"kept")
        let_lapse(single[1])
        compact_away(single, None)
    assert "its hold on compaction lapsed" in process.told
    assert restored_values(folder) == [b"deleted"]
    assert backup(single[1], folder)["notes"] == []
    assert restored_values(folder) == [b"kept"]


def test_a_trim_and_a_deletion_during_a_run_are_named(single, folder):
    add_brake(single)
    for topic in "t", "u":
        single.produce(single.create(topic), [b"x"] * 10)
    commit(single, "t", 3)
    with stalled(single[1], folder) as process:
        trim(single, "t", 0, 4)
        single[1].cli("topic", "delete", "u", "--yes", "--server",
                      single.bootstrap)
    for text in "lacks offsets 0 to 3", "deleted during the backup":
        assert text in process.told
        assert_lacks(folder, text)
    assert backup(single[1], folder)["lacking"] == 0
    assert "is whole" in run("restore", folder, "--check").stdout
    assert not [*folder.glob("lacks.*")]


def test_retention_of_finished_records_leaves_a_backup_whole(single, folder):
    add_brake(single)
    single.produce(single.create("t"), [b"x"] * 10)
    commit(single, "t", 10)
    with stalled(single[1], folder) as process:
        alter(single, "retention.ms=1")
        until("they expire", lambda: not single[1].on_disk("t"))
    check = run("restore", folder, "--check")
    assert "is whole" in check.stdout
    for told in process.told, check.stderr:
        assert "of t-0" in told and "lacks" not in told


@pytest.mark.slow
def test_the_input_that_a_restored_pipeline_misses_is_named(single, folder,
                                                            tmp_path):
    operator = Operator(tmp_path, single[1].data)
    single.produce(single.create("t"), [b"x"] * 10)
    operator.apply('topics = { out = {} } pipelines = { p = { from = "t", '
                   'to = "out", processor = "sum", paused = true } }', sum=SUM)
    add_brake(single)
    with stalled(single[1], folder):
        trim(single, "t", 0, 4)
    assert_lacks(folder, "lacks offsets 0 to 3")


def test_retention_on_a_full_disk_is_no_loss(single, folder):
    """Neither the mark nor the list of segments can follow the deletion."""
    node = single[1]
    single.create("t", **{"segment.bytes": 1 << 20})
    for _ in range(3):
        single.produce("t", [bytes(600_000)])
    node.stop()
    node.spawn(FAULT_PATHS=".start.tmp:t-0/segments", FAULT_HOW="enospc",
               FAULT_AT=1, FAULT_TIMES=10**9)
    assert node.serves(60)
    alter(single, "retention.bytes=1000000")
    until("a segment goes", lambda: len(node.on_disk("t")) == 2)
    alter(single, "retention.bytes=-1")
    node.kill()
    single.start().produce("t", [b"x"])
    assert [offset for offset, _ in read(node, "t")] == [1, 2, 3]
    assert backup(node, folder, "--timeout", "5s")["notes"] == []


@pytest.mark.parametrize("start", [0, pytest.param(1, marks=pytest.mark.slow)])
def test_a_single_broker_misses_its_oldest_segment(single, folder, start):
    node = single[1]
    single.create("t", **{"segment.bytes": 1 << 20})
    for _ in range(4):
        single.produce("t", [bytes(600_000)])
    trim(single, "t", 0, start)
    backup(node, folder)
    before = files(folder)
    node.stop()
    gone = {p: p.read_bytes()
            for p in node.data.glob(f"log/t-0/{start:020}.*")}
    for path in gone:
        path.unlink()
    for _ in range(2):
        single.start()
        until("the status names the loss", lambda: "t-0" in node.cli(
            "cluster", "status", status=None).stdout, BEFORE_TIMERS)
        assert "damaged or lost" in refused(node, folder, "--timeout", "0")
        node.stop()
    assert files(folder) == before
    for path, data in gone.items():
        path.write_bytes(data)
    single.start()
    assert len(read(node, "t")) == 4 - start
    assert backup(node, folder)["notes"] == []


def test_a_run_during_an_upgrade_warns(new_cluster, folder):
    single = new_cluster(1, CONFIG, **{"cluster.max_feature_level": 9}).start()
    add_brake(single)
    put(single, b"k", b"old", single.create("t", **EAGER))
    with stalled(single[1], folder) as process:
        put(single, b"k", b"new")
        compact_away(single, b"old")
    assert "upgrade is not finished" in process.told
    assert_lacks(folder, "t-0: compaction overtook the run")


@pytest.mark.parametrize("more", [
    [], pytest.param(["--partial"], marks=pytest.mark.slow)])
def test_a_topic_that_becomes_compacted_fails_the_run(single, folder, more):
    single.create("t", **EAGER | {"cleanup.policy": "delete"})
    put(single, b"brake", BRAKE)
    put(single, b"k", b"old")
    with stalled(single[1], folder, *more, status=1) as process:
        alter(single, "cleanup.policy=compact")
        put(single, b"k", b"new")
        compact_away(single, b"old")
    assert "problem: t-0: compaction overtook the run" in process.told
    assert (folder / "manifest").exists() == bool(more)
    assert backup(single[1], folder)["lacking"] == 0
    assert restored_values(folder) == [b"new"]


@pytest.mark.slow
def test_a_run_without_a_hold_fails_at_any_compaction(single, folder):
    """It cannot know which transactions committed just after its metadata."""
    lag, hour = "min.compaction.lag.ms", 3_600_000
    add_brake(single)
    single.create("t", **EAGER | {lag: 9 * hour, "segment.bytes": 1 << 20})
    for value in b"old", b"new":
        single.produce("t", [bytes(600_000), value], key=b"k")
    put(single, b"k", bytes(600_000))
    others = [lease(single[1], 0, hour)["id"] for _ in range(32)]
    (note,) = backup(single[1], folder.with_name("calm"), "--timeout",
                     "0")["notes"]
    assert "32 other backups" in str(note)
    with stalled(single[1], folder, "--timeout", "0", status=1) as process:
        for hold in others:
            lease(single[1], hold, 0)
        alter(single, f"{lag}=0")
        until("it is compacted", lambda: b"old" not in stored(single[1]))
    assert "problem: t-0: compaction overtook the run" in process.told
    assert backup(single[1], folder)["notes"] == []


def test_backups_that_overlap_do_not_stop_compaction(single):
    hold = lease(single[1], 0, 600_000)["id"]
    put(single, b"k", b"old", single.create("t", **EAGER))

    def hand_over():
        nonlocal hold
        hold, older = lease(single[1], 0, 600_000)["id"], hold
        lease(single[1], older, 0)
        put(single, b"k", b"new")
        return b"old" not in stored(single[1])

    until("it is compacted", hand_over)
    assert lease(single[1], hold + 1000, 1)["id"] == 0
    assert "lease_ms" in lease(single[1], hold, -1)["error"]


@pytest.mark.slow
def test_a_tombstone_expires_below_the_hold(single, folder):
    """The first compaction gives it a horizon, and the second removes it."""
    lag, hour = "min.compaction.lag.ms", 3_600_000
    single.create("t", **EAGER, **{lag: 9 * hour})
    for hours, key, value in (
            (8, b"k", b"deleted"), (7, b"brake", BRAKE), (6, b"k", None),
            (5, b"1", b"filler"), (2, b"2", b"filler"), (1, b"3", b"kept")):
        single.produce("t", [value], key=key,
                       timestamp=int(time.time() * 1000) - hours * hour)
        time.sleep(1.1)  # no segment is closed before it is a second old
    wait_for_retention(single)
    with stalled(single[1], folder):
        alter(single, f"{lag}={4 * hour}")
        compact_away(single, b"deleted")
        alter(single, f"{lag}=0")
        compact_away(single, None)
    assert restored_values(folder) == [b"kept"]


@pytest.mark.slow
def test_a_new_leader_has_purged_more_than_the_old_one(new_cluster, folder):
    cluster = new_cluster(3, CONFIG)
    cluster[1].settings["storage.retention_check"] = "1h"
    place(cluster.start(), "t", [1, 2, 3], **EAGER)
    put(cluster, b"deleted", b"deleted")
    with txn.Producer(cluster[1].bootstrap, "id").init() as producer:
        producer.send("t", b"aborted", key=b"aborted")
        put(cluster, b"brake", BRAKE)
        producer.abort()
        put(cluster, b"deleted", None)
        producer.send("t", b"kept", key=b"kept").commit().await_markers()
    for node in cluster[2], cluster[3]:
        until("it has all", lambda n=node: b"kept" in stored(n))
        compact_away(cluster, None, node)
    with stalled(cluster[3], folder):
        elect(cluster, 2)
    assert restored_values(folder) == [b"kept"]


@pytest.mark.slow
def test_a_tail_that_the_cluster_loses_fails_the_run(new_cluster, folder):
    cluster = new_cluster(3, CONFIG).start()
    place(cluster, "a", [3])
    put(cluster, b"brake", BRAKE, "a")
    place(cluster, "t", [1, 2], **{"min.insync.replicas": "1"})
    cluster.produce("t", [b"shared"])
    cluster[2].stop()
    cluster.produce("t", [b"lost", b"lost"])
    with stalled(cluster[3], folder, status=1) as process:
        cluster[1].lose_disk()
        cluster.start(cluster[2])
        until("it is offline", lambda: cluster.partition("t")["LeaderId"] < 0)
        cluster[3].cli("cluster", "elect", "t", "--partition", 0, "--broker",
                       2, "--yes")
    assert "t-0: the cluster lost offsets 1 to 2" in process.told


@pytest.mark.slow
@pytest.mark.timeout(300)
def test_a_run_renews_its_hold_until_it_is_killed(single, folder):
    add_brake(single)
    with spawn("backup", folder, "--data", single[1].data, "--rate", "1KiB",
               "--timeout", "1s") as process:
        try:
            until("it renews", lambda: single[1].sql(
                "select id from backup_holds where renewed_index > id"))
        finally:
            process.kill()
    single[1].kill()
    assert holds(single.start()[1])
    until("the lease ends", lambda: not holds(single[1]), 200, pause=2)
