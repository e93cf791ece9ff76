"""A pipeline's source, state or output loses records."""
import shutil

import pytest

from cluster import until
from histories import Tally
from metadata import LIMIT, stored_levels
from placing import create_on, moves, reassign
from power_cuts import cut_power
from recovery import recover
from slow import SlowDisk

slow = pytest.mark.slow
SYNCED = "src = { config = { ['tidemark.flush'] = 'commit' } }, out = {}"


@pytest.fixture
def node(new_cluster):
    cluster = new_cluster(1)
    cluster.configure(peers=[])
    return cluster[1]


@pytest.fixture
def op(node, tmp_path):
    return Tally(tmp_path, node.data)


def swap(node, name):
    """Exchanges a partition's folder with its saved copy."""
    used, saved = node.data / "log" / name, node.folder / name
    node.stop()
    aside = used.rename(node.folder / "aside")
    saved.rename(used)
    aside.rename(saved)
    node.start()


def lose_second_half(node, op, name):
    """The pipeline counts 20 records and is paused. The partition's folder is
    replaced by a copy from the time of the tenth."""
    node.start()
    op.declare().count_to(10)
    node.stop()
    shutil.copytree(node.data / "log" / name, node.folder / name)
    node.start()
    op.count_to(20)
    op.pause()
    swap(node, name)


@pytest.mark.parametrize("grows_first", [
    True, pytest.param(False, marks=slow)])
def test_a_source_that_was_cut_is_read_from_the_cut(node, op, grows_first):
    lose_second_half(node, op, "src-0")
    if not grows_first:
        op.declare().status(state="running")
    op.send_ones(10)  # the log ends at the pipeline's offset again
    op.declare().wait_output(30)
    node.wait_says('"src-0" has lost offsets 10 to 19')
    node.stop()
    node.start()
    op.count_to(40)


@slow
def test_a_power_cut_takes_the_tail_of_an_async_source(node, op):
    op.topics = SYNCED.replace("commit", "async")
    node.start()
    op.declare().count_to(100, 100)
    node.stop()
    node.start(journal=True)
    op.count_to(200, 100)
    cut_power(node)
    node.start()
    assert len(op.read("src")) == 100
    op.count_to(350, 150)


@pytest.mark.parametrize("name, error", [
    ("src-0", None),
    pytest.param("p.state-0", "state differs", marks=slow),
    pytest.param("out-0", "has lost output", marks=slow)])
def test_records_that_return_count_once(node, op, name, error):
    lose_second_half(node, op, name)
    op.declare()
    if error:
        op.stopped(error)
    else:
        op.status(state="running")
    swap(node, name)
    op.count_to(30)


@pytest.mark.parametrize("rewinds", [True, pytest.param(False, marks=slow)])
def test_lost_output_stops_it_although_the_target_has_grown(node, op, rewinds):
    lose_second_half(node, op, "out-0")
    op.send("out", *["other"] * 50)
    message = op.declare().stopped('"out-0" has lost output')
    if rewinds:
        op.obey_paused(message, "group reset", "topic delete")
        op.stopped("has lost output")
    op.obey(message, "cluster accept-loss")
    op.status(state="running")
    node.stop()
    node.start()
    op.send_ones(10)
    wanted = sorted(("123" if rewinds else "3") * 10)
    assert op.wait_output(60 + len(wanted))[60:] == wanted


@pytest.mark.parametrize("returns", [False, pytest.param(True, marks=slow)])
def test_it_waits_for_the_oldest_segment_of_its_state(node, op, returns):
    node.start()
    op.declare().count_to(10)
    op.run("topic", "alter", "p.state", "--config", "segment.ms=1")
    folder = node.data / "log/p.state-0"

    def has_rolled():
        op.send("p.state", {"key": "unused", "value": None})
        return len(list(folder.glob("*.log"))) > 1

    until("a second segment", has_rolled)
    op.send_ones(1)
    op.wait_output(11)
    node.stop()
    oldest = min(folder.glob("*.log"))
    aside = oldest.rename(node.folder / "aside")
    node.start()
    op.send_ones(10)
    node.wait_says("of p.state-0 are lost")
    if returns:
        node.stop()
        aside.rename(oldest)
        node.start()
    else:
        told = node.cli("cluster", "accept-loss", "p.state", "--yes").stderr
        assert 'the state of the pipeline "p"' in told
        op.stopped("10 then, 1 now")
        op.obey_paused(told, "group reset", "topic delete")
    assert op.wait_output(21 if returns else 32)[-10:] == ["3", *"2" * 9]


@pytest.mark.parametrize("count", [1, pytest.param(3, marks=slow)])
def test_output_is_as_durable_as_the_offsets(new_cluster, tmp_path, count):
    cluster = new_cluster(count, **{"storage.flush": "async"})
    op = Tally(tmp_path, cluster[1].data)
    op.topics = SYNCED
    for total in 10, 20:  # a new pipeline, and one that a start has found
        for node in cluster:
            node.spawn(journal=True)
        cluster.wait_brokers()
        op.declare().count_to(total)
        cut_power(*cluster)
    cluster.start()
    op.count_to(30)


def test_its_own_topics_get_the_replicas_of_the_source(cluster, tmp_path):
    op = Tally(tmp_path, cluster[1].data)
    op.topics = "src = { replication_factor = 1 }, out = {}"
    op.declare().count_to(10)
    first = cluster.leader("p.state")
    op.topics = op.topics.replace("1", "3")
    op.declare()
    cluster.wait_in_sync("src", "p.state", "p.dlq", copies=3)
    op.data = cluster.others(first)[0].data
    first.stop()
    op.count_to(20)


@slow
@pytest.mark.parametrize("topic", ["src", "out", "p.state"])
def test_an_election_loses_records_under_a_running_worker(
        cluster, tmp_path, topic):
    create_on(cluster[1], "src", [1, 2])
    op = Tally(tmp_path, cluster[1].data).declare()
    host = cluster[op.status(state="running")["broker"]]
    ahead, behind = cluster.others(host)
    op.data = host.data
    for name in "src", "out", "p.state":
        op.run("topic", "alter", name, "--config", "min.insync.replicas=1")
        assert reassign(host, name, [
            ahead.id if name == topic else host.id, behind.id]) == 0
    until("the moves", lambda: not moves(host))
    op.count_to(10)
    cluster.wait_in_sync()
    behind.stop()
    op.count_to(20)
    ahead.kill()
    cluster.start(behind)
    until("no leader", lambda: cluster.partition(topic)["LeaderId"] < 0)
    told = host.cli("cluster", "elect", topic, "--partition", 0,
                    "--broker", behind.id, "--yes").stderr
    if topic == "src":
        op.count_to(50, 30)
        return
    assert 'of the pipeline "p"' in told
    op.stopped("accept-loss")
    op.data = behind.data
    op.obey(told, "cluster accept-loss")
    op.send_ones(10)
    count, last = (20, "3") if topic == "out" else (30, "2")
    assert op.wait_output(count)[-1] == last


@slow
@pytest.mark.parametrize("writes", [False, True])
def test_a_worker_on_another_broker_notices_lost_output(
        cluster, tmp_path, writes):
    op = Tally(tmp_path, cluster[1].data).declare()
    host = cluster[op.status(state="running")["broker"]]
    other = next(n for n in cluster.others(host) if n != cluster.controller())
    op.data = host.data
    assert reassign(host, "out", [other.id]) == 0
    until("the move", lambda: not moves(host))
    op.count_to(10)
    other.stop()
    shutil.copytree(other.data / "log/out-0", other.folder / "out-0")
    cluster.start()
    op.count_to(20)
    swap(other, "out-0")
    if writes:
        op.send_ones(10)
    op.stopped('"out-0" has lost output')
    assert op.values("out") == ["1"] * 10


@slow
def test_a_recovery_and_a_higher_level_do_not_stop_it(new_cluster, tmp_path):
    cluster = new_cluster()
    one, two, three = cluster
    op = Tally(tmp_path, one.data)
    three.settings[LIMIT] = 9
    cluster.start()
    op.declare().count_to(10)
    assert op.rows("sql", "select metadata from offsets") == [{"metadata": ""}]
    three.stop()
    del three.settings[LIMIT]
    cluster.start()
    until("the level rises", lambda: min(stored_levels(cluster)) > 9)
    until("a checkpoint", lambda: one.sql("select * from pipeline_checkpoints"))
    op.count_to(20)
    for node in three, two, one:
        node.stop()
    recover(one, "--yes")
    cluster.configure(peers=[one])
    cluster.start(one)
    op.count_to(30)


@slow
def test_kills_on_slow_disks_cause_no_mismatch(new_cluster, tmp_path):
    cluster = new_cluster()
    disks = {node: SlowDisk(node.folder, sync_ms=30) for node in cluster}
    for node in cluster:
        node.spawn(**disks[node].env)
    cluster.wait_brokers()
    op = Tally(tmp_path, cluster[1].data)
    op.topics = "src = { partitions = 3 }, out = { partitions = 3 }"
    op.declare()
    for node in cluster:
        op.send_ones(5000)
        node.kill()
        node.start(**disks[node].env)
        cluster.wait_in_sync()
    op.count_to(15_010)
    for node in cluster:
        assert "has lost o" not in node.log.read_text()
        assert "state differs" not in node.log.read_text()
