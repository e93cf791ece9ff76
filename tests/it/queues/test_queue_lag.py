"""The stored positions of a share group, and its lag."""
import pytest

import share
from calls import append, commit, create
from commands import Cli
from http_clients import LISTENER, Pages, value
from records import batch
from sql_command import tuples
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


def test_lag_needs_no_tables_of_queues_at_level_8(start_broker):
    broker = start_broker(**{"cluster.max_feature_level": 8})
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        append(raw, "t", batch([b"x"] * 30))
        assert commit(raw, "g", "t", 10) == 0
    assert tuples(broker, "select lag from lag") == [(20,)]
    assert "20" in Cli(broker.bootstrap).run("sql", "select lag from lag")
