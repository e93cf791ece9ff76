"""The status of readers. The brokers' clocks jump, so that no test waits."""

import json
import time

import pytest

import calls
import group_calls
import pages
import share
from cluster import until
from consumers import assignment
from ordering import FIXED, Applying, barrier, fixed
from pipelines import Operator
from retention import set_clock, spawn_with_clock
from txn import Producer

PATIENT = {"SessionTimeoutMs": 300000, "RebalanceTimeoutMs": 300000}
QUICK = {"coordinator.initial_rebalance_delay": "0s"}


class World:
    """Brokers with one shifted clock, and raw consumers of the topic t."""

    def __init__(self, cluster, partitions=1):
        self.cluster, self.shift, self.members = cluster, 0, {}
        for node in cluster:
            spawn_with_clock(node, 0)
        for node in cluster:
            assert node.serves(60), node.told()
        cluster.wait_brokers()
        cluster.create("t", partitions)

    def wait(self, seconds):
        self.shift += seconds
        for node in self.cluster:
            set_clock(node, self.shift)

    def restart(self, node):
        node.spawn(CLOCK_FILE=node.folder / "clock")
        assert node.serves(60), node.told()

    def send(self, count=1, index=0, **batch):
        self.cluster.produce("t", [b"x"] * count, index, **batch)

    def join(self, group, partitions=(0,)):
        with self.cluster.controller().connect() as raw:
            joined = group_calls.join(raw, group, version=3, **PATIENT)
            parts = assignment({"t": list(partitions)})
            answer = group_calls.sync(
                raw, group, joined, [(joined["MemberId"], parts)]
            )
        assert answer["ErrorCode"] == 0, answer
        self.members[group] = {
            "MemberId": joined["MemberId"],
            "GenerationIdOrMemberEpoch": joined["GenerationId"],
        }

    def leave(self, group):
        with self.cluster.controller().connect() as raw:
            group_calls.leave(raw, group, self.members.pop(group))
        until(
            "the group is stored as empty",
            lambda: not self.rows(
                f"select 1 from group_members where group_id = '{group}'"
            ),
        )

    def commit(self, group, offset, index=0):
        member = self.members.get(group, {})
        with self.cluster.controller().connect() as raw:
            assert calls.commit(raw, group, "t", offset, index, **member) == 0

    def cli(self, *args):
        node = self.cluster.running()[0]
        return node.cli(*args, "--data", node.data)

    def rows(self, query):
        lines = self.cli("sql", "--json", query).stdout.splitlines()
        return [tuple(json.loads(line).values()) for line in lines]

    def statuses(self):
        return dict(
            self.rows(
                "select group_id, group_concat(distinct ifnull(status, '?')) "
                "from lag_status group by 1"
            )
        )

    def expect(self, **statuses):
        """Waits only for leaders, so a wrong status gets no second try."""
        found = until(
            "each partition has a leader",
            lambda: "?" not in str(now := self.statuses()) and now,
        )
        assert found == statuses


@pytest.fixture
def world(new_cluster):
    return World(new_cluster(1, **QUICK))


def test_healthy_readers_are_ok_or_new(world):
    """The records have old timestamps, as from a backfill."""
    world.send(3, timestamp=1000)
    for group in "quiet", "fresh":
        world.join(group)
    for group in "quiet", "assigns":
        world.commit(group, 3)
    world.wait(3600)
    world.expect(quiet="ok", assigns="ok", fresh="new")
    world.send(timestamp=1000)
    world.wait(20)
    world.expect(quiet="ok", assigns="ok", fresh="new")
    world.wait(110)
    world.expect(quiet="stalled", assigns="stopped", fresh="new")


def test_an_old_marker_or_a_long_transaction_is_no_stall(world):
    world.join("g")
    with Producer(world.cluster.bootstrap, "id") as producer:
        producer.init().send("t", b"x").commit().await_markers()
        world.commit("g", 1)
        world.wait(3600)
        world.send()
        world.expect(g="ok")
        world.commit("g", 3)
        producer.send("t", b"x")
        world.send()
        assert world.rows("select lag from lag") == [(2,)]
        world.expect(g="ok")
        producer.commit().await_markers()
    world.wait(200)
    world.expect(g="stalled")


def test_a_reader_gets_twice_its_own_interval(world):
    for offset in range(1, 15):
        world.send()
        world.commit("quick", offset)
    for offset in 1, 2:
        world.commit("slow", offset)
        world.wait(300 if offset == 1 else 0)
    world.send()
    world.wait(40)
    world.expect(quick="stopped", slow="ok")
    world.wait(500)
    world.expect(quick="stopped", slow="ok")
    world.wait(100)
    world.expect(quick="stopped", slow="stopped")


def test_hung_and_dead_readers_keep_their_status_through_failures(new_cluster):
    world = World(new_cluster(3, **QUICK))
    world.send(5)
    for group in "hangs", "dies", "good":
        world.join(group)
    for group in "hangs", "dies", "assigned":
        world.commit(group, 1)
    world.commit("good", 5)
    world.leave("dies")
    for _ in range(10):
        world.wait(20)
        world.commit("hangs", 1)  # as kafka-python repeats its offset
    wanted = {"hangs": "stalled", "dies": "stopped", "assigned": "stopped"}
    world.expect(**wanted, good="ok")
    for node in world.cluster:
        node.kill()
        world.expect(**wanted, good="ok")
        world.restart(node)
        world.cluster.wait_in_sync("t")
    for node in world.cluster:
        node.stop()
    for node in world.cluster:
        node.spawn(CLOCK_FILE=node.folder / "clock")
    for node in world.cluster:
        assert node.serves(60), node.told()
    world.cluster.wait_brokers()
    world.expect(**wanted, good="ok")


def test_a_restart_is_no_stall_but_a_crash_loop_is(world):
    world.send(5)
    world.join("g")
    world.commit("g", 1)
    world.leave("g")
    world.expect(g="stopped")
    world.wait(3600)
    world.join("g")
    world.expect(g="ok")
    for _ in range(3):
        world.leave("g")
        world.join("g")
    world.expect(g="stalled")
    world.commit("g", 5)
    world.expect(g="ok")


def test_a_backlog_is_ok_while_it_shrinks(new_cluster):
    """Both consumers read partition 0 first, and let partition 1 wait."""
    world = World(new_cluster(1, **QUICK), partitions=2)
    for index in 0, 1:
        world.send(10, index)
    world.cluster.produce("t", [b""] * 40000, gzipped=True)
    for group in "slow", "fast":
        world.join(group, (0, 1))
        for index in 0, 1:
            world.commit(group, 0, index)
    world.wait(3600)
    for turn in range(1, 400):
        world.send(10)
        world.commit("slow", turn)
        world.commit("fast", 100 * turn)
        time.sleep(0.1)
        if turn > 10 and world.statuses() == {
            "slow": "falling behind",
            "fast": "ok",
        }:
            break
    else:
        pytest.fail(str(world.statuses()))
    assert 'status: falling behind in 2 partitions of topic "t"' in (
        world.cli("group", "describe", "slow").stdout
    )


def test_doctor_names_the_readers_that_need_somebody(world):
    world.send(5)
    for group in "hangs", "good":
        world.join(group)
    world.commit("hangs", 1)
    world.commit("good", 5)
    world.wait(200)
    node = world.cluster[1]
    told = node.cli("doctor", "--data", node.data, status=None).stdout
    assert (
        'group "hangs" is stalled in 1 partition of topic "t", with a lag of 4'
    ) in " ".join(told.split())
    assert '"good" is' not in told


def test_a_reset_warns_of_a_consumer_that_is_no_member(world):
    def reset():
        done = world.cli("group", "reset", "g", "--to", "0", "--yes")
        return "without being a member" in done.stdout

    world.send(5)
    world.commit("g", 1)
    assert not reset()
    world.expect(g="stopped")
    for offset in 2, 3:
        world.commit("g", offset)
    world.expect(g="ok")
    assert reset()
    for offset in 2, 3:
        world.commit("g", offset)
    world.wait(200)
    assert not reset()


def test_queues_and_pipelines(world):
    node = world.cluster[1]
    config = (
        'topics = { out = {} } pipelines = { p = { from = "t", to = "out" } }\n'
        'groups = { later = { queue = { start = "earliest", window = 100, '
        'router = { "not-before", delay = "1d" } } },\n'
        'hangs = { queue = { start = "earliest" } } }'
    )
    world.cluster.configure(config)
    node.cli("apply", "--yes")
    world.send(timestamp=int(time.time() * 1000))
    servers = world.cluster.bootstrap
    with (
        share.Member(servers, "later", "t") as later,
        share.Member(servers, "hangs", "t") as hangs,
    ):
        hangs.acknowledge(hangs.take(1))
        until(
            "the job is delayed, and the pipeline has committed",
            lambda: not later.fetch()
            and world.rows("select 1 from queues where delayed > 0")
            and len(world.rows("select 1 from offsets")) == 3
            and world.rows("select 1 from pipelines where lag = 0"),
        )
        world.cluster.configure(
            config.replace('"out" }', '"out", paused = true }')
        )
        node.cli("apply", "--yes")
        world.send(200, timestamp=int(time.time() * 1000))
        assert not later.fetch()
        world.wait(200)
        world.expect(
            **{
                "later": "ok",
                "hangs": "stalled",
                "tidemark.pipeline.p": "stopped",
            }
        )


def test_a_reader_of_a_view_is_ok_with_a_new_leader(world):
    """It has committed behind its last record, and has fetched on since."""
    node = world.cluster[1]
    world.cluster.configure(
        'views = { v = { from = "t", where = { ["value.a"] = 1 } } }'
    )
    node.cli("apply", "--yes")
    world.cluster.produce("t", [b'{"a":1}', b"{}", b"{}"])
    with node.connect() as raw:
        assert calls.commit(raw, "g", "v", 1) == 0
    node.stop()
    world.restart(node)
    for value, status in (b"{}", "ok"), (b'{"a":1}', "stopped"):
        world.cluster.produce("t", [value])
        with node.connect() as raw:
            assert calls.fetch(raw, "v", 3)["ErrorCode"] == 0
        world.wait(200)
        world.expect(g=status)


def test_the_barrier_of_keep_order_stalls_only_the_awaited(world, tmp_path):
    site = Operator(tmp_path, world.cluster[1].data)
    site.apply(fixed("t", 0), fixed=FIXED)
    world.send()
    for group in "good", "hangs":
        world.join(group)
        world.commit(group, 0)
    with Applying(tmp_path, site.data, fixed("t", 1), "apply", "--wait", "1h"):
        barrier(site, "t", "rehearse", ["good", "hangs"])
        world.send(2)
        world.commit("good", 3)
        world.commit("hangs", 1)
        barrier(site, "t", "drain", ["hangs"])
        world.send()
        world.commit("good", 0, 1)
        world.wait(200)
        stalled = "select group_id from lag_status where status = 'stalled'"
        troubled = stalled.replace("= 'stalled'", "not in ('ok', 'new')")
        assert world.rows("select 1 from lag where group_id = 'good' and lag")
        assert world.rows(stalled) == [("hangs",)]
        assert ("good",) not in world.rows(troubled)


def test_a_new_leader_takes_no_small_lag_for_a_backlog(world):
    """The group reads slowly, but is only a few seconds behind."""
    node = world.cluster[1]
    world.send(1000)
    node.stop()
    world.restart(node)
    for turn in range(1, 1000):
        world.send(1000)
        world.commit("g", turn)
        time.sleep(0.1)
        if world.rows("select 1 from lag where growth_per_second > 0"):
            break
    world.expect(g="ok")
    for offset in range(turn + 1, turn + 11):
        world.wait(20)
        world.commit("g", offset)
    world.expect(g="falling behind")


def test_a_group_is_stopped_where_it_has_never_committed(new_cluster):
    """It has committed an hour ago by the clock of the commands."""
    world = World(new_cluster(1, **QUICK), partitions=2)
    node = world.cluster[1]
    world.wait(-3600)
    world.join("dies", (0, 1))
    world.commit("dies", 0)
    world.leave("dies")
    world.send(3, 1)
    told = node.cli("doctor", "--data", node.data, status=None).stdout
    assert 'group "dies" is stopped in 1 partition' in " ".join(told.split())
    guide = pages.blocks(pages.page("core/docs/alerts.md"), "lua")
    [alert] = [block for block in guide if "consumer_in_trouble" in block]
    query = alert.split("[[")[1].split("]]")[0]
    assert world.rows(query) == [("dies", "t", None)]


def test_doctor_trusts_a_reader_of_a_view_after_a_failover(new_cluster):
    config = 'topics = { t = {} } views = { v = { from = "t" } }'
    cluster = new_cluster(config=config).start()
    cluster.wait_in_sync("t")
    cluster.produce("t", [b"x"] * 3)
    with cluster.leader("t").connect() as raw:
        until("the view is read", lambda: calls.offsets(calls.fetch(raw, "v")))
    with cluster.controller().connect() as raw:
        for offset in 0, 3:
            assert calls.commit(raw, "g", "v", offset) == 0
    cluster.leader("t").stop()
    node = cluster.leader("t")
    told = node.cli("doctor", "--data", node.data, status=None).stdout
    assert "skipped" not in told


def test_a_pipeline_learns_no_long_patience(world):
    group = "tidemark.pipeline.p"
    world.cluster.configure(
        'topics = { out = {} } pipelines = { p = { from = "t", to = "out", '
        'processor = "fails" } }'
    )
    node = world.cluster[1]
    (node.folder / "plugins").mkdir(exist_ok=True)
    (node.folder / "plugins/fails.lua").write_text(
        "return { api = 1, on_record = function(r) assert(r.value == 'x') end }"
    )
    node.cli("apply", "--yes")
    for end in 1, 2:
        world.wait(600)
        world.send()
        query = f"select 1 from offsets where offset = {end}"
        until("the pipeline commits", lambda query=query: world.rows(query))
    world.cluster.produce("t", [b"bad"])
    world.wait(200)
    # The first restarts of its worker count as rebalances.
    until("it stalls", lambda: world.statuses() == {group: "stalled"})
