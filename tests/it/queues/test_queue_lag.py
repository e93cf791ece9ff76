"""The stored positions of a share group, and its lag."""
import pytest

import share
from calls import append, ask, commit, create
from commands import Cli
from http_clients import LISTENER, Pages, value
from records import batch
from sql_command import tuples
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours


def test_a_converted_group_lags_by_its_open_and_new_records(start_broker):
    broker = start_broker(**LISTENER, **{"limits.loops": 3})
    cli = Cli(broker.bootstrap)
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        append(raw, "t", batch([b"x"] * 30))
        assert commit(raw, "g", "t", 10) == 0
        history = tuples(broker, "select * from offsets_history")
        with share.Member(broker.bootstrap, "g", "t") as member:
            member.acknowledge(member.take(20)[2:])
            append(raw, "t", batch([b"x"] * 5))
            assert tuples(broker, "select offset, lag from lag") == [(10, 7)]
            assert value(Pages(broker).metrics(), "group_lag_records",
                         group="g", topic="t") == 7
            assert cli.lines("group", "list")[1].split()[4] == "7"

            assert raw.call("CreatePartitions", 3, TimeoutMs=10000, Topics=[{
                "Name": "t", "Count": 2, "Assignments": None}])[
                    "Results"][0]["ErrorCode"] == 0
            append(raw, "t", batch([b"added"]), partition=1)
            assert b"added" in [job.value for job in member.take(6)]
    assert tuples(broker, "select * from offsets_history") == history


def test_a_partition_without_a_queue_lags_from_its_start(start_broker):
    """That is the end of partition 1, and the first record of an added one."""
    broker = start_broker(**LISTENER)
    cli = Cli(broker.bootstrap)
    with Connection(broker.bootstrap) as raw:
        create(raw, "t", 2)
        append(raw, "t", batch([b"old"] * 5), partition=1)
        with share.Member(broker.bootstrap, "g", "t") as member:
            until(lambda: member.fetch() or tuples(
                broker, "select count(offset) from lag") == [(2,)])
        assert ask(f"{broker.dir()}/admin.sock", {
            "verb": "group.reset", "groups": [{"group": "g", "topics": [
                {"topic": "t", "offsets": [[1, 5, None]]}]}]})[-1]["done"]
        cli.run("topic", "alter", "t", "--partitions", "3", "--yes")
        append(raw, "t", batch([b"new"] * 3), partition=2)
    assert tuples(broker, "select partition, offset, lag from lag"
                  " order by 1") == [(0, 0, 0), (1, None, 0), (2, None, 3)]
    assert tuples(broker, "select sum(backlog) from queues") == [(3,)]
    assert value(Pages(broker).metrics(), "group_lag_records",
                 group="g", topic="t") == 3
    assert cli.lines("group", "list")[1].split()[4] == "3"


def test_lag_needs_no_tables_of_queues_at_level_8(start_broker):
    broker = start_broker(**{"cluster.max_feature_level": 8})
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        append(raw, "t", batch([b"x"] * 30))
        assert commit(raw, "g", "t", 10) == 0
    assert tuples(broker, "select lag from lag") == [(20,)]
    assert "20" in Cli(broker.bootstrap).run("sql", "select lag from lag")
