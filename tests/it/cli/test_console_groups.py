"""kafka-consumer-groups and kafka-get-offsets, as operators run them."""
import datetime
import json
import time

import pytest

import calls
from clients import CONFLUENT, OURS, Member
from commands import Groups
from kafka_tools import groups, tool
from records import batch
from waiting import until

MINUTE = 60_000


@pytest.fixture
def fill(create, raw):
    """A topic of ten records, a minute apart, the first of an hour ago."""
    def fill(topic, partitions=1):
        create(topic, partitions)
        first = int(time.time() * 1000) - 60 * MINUTE
        for i in range(10):
            calls.append(raw, topic, batch([b"x"],
                                           timestamp=first + i * MINUTE))
        return first
    return fill


def test_a_running_group_is_described(bootstrap, topic, fill):
    fill(topic, 2)
    with Member(CONFLUENT, bootstrap, topic, topic) as member:
        member.wait_records(10)

        def without_lag():
            titles, *rows = groups(bootstrap, "--describe", "--group", topic)
            told = {row[2]: row for row in rows}
            return told["0"][3:6] == ["10", "10", "0"] and (titles, told)

        titles, told = until(without_lag)
        assert titles == ["GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET",
                          "LOG-END-OFFSET", "LAG", "CONSUMER-ID", "HOST",
                          "CLIENT-ID"]
        owner = told["0"][6]
        assert told["0"] == [topic, topic, "0", "10", "10", "0", owner,
                             "/127.0.0.1", "rdkafka"]
        assert told["1"][4] == "0" and told["1"][6] == owner

        _, row = groups(bootstrap, "--describe", "--group", topic, "--members",
                        "--verbose")
        assert row[:5] == [topic, owner, "/127.0.0.1", "rdkafka", "2"]
        assert f"{topic}:0,1" in row
        _, row = groups(bootstrap, "--describe", "--group", topic, "--state")
        assert row[0] == topic and row[-3:] == ["range", "Stable", "1"]
        assert [topic, "Classic", "Stable"] in groups(
            bootstrap, "--list", "--state", "Stable", "--type", "classic")
        assert [topic] in groups(bootstrap, "--list")


@pytest.fixture
def ours(request):
    """`tidemark group`; None where Kafka is asked."""
    return Groups(request.getfixturevalue("data_dir")) if OURS else None


# With the same in the words of `tidemark group reset`.
@pytest.mark.parametrize("how,same,expected", [
    (["--to-earliest"], ["--to", "first"], 0),
    (["--to-latest"], ["--to", "end"], 10),
    (["--to-offset", "7"], ["--to", "7"], 7),
    (["--to-current"], ["--shift", "0"], 4),
    (["--shift-by", "2"], ["--shift", "2"], 6),
    (["--shift-by", "-2"], ["--shift", "-2"], 2),
    (["--to-datetime", 4.5], ["--to"], 5),
    (["--by-duration", "PT54M30S"], ["--to", "3270s"], 6),
    (["--from-file", "FILE"], ["--from-file"], 3)], ids=lambda v: str(v[0])
    if isinstance(v, list) else None)
def test_offsets_are_reset(bootstrap, topic, fill, raw, tmp_path, ours, how,
                           same, expected):
    first = fill(topic)
    assert calls.commit(raw, topic, topic, 4) == 0
    scope = ["--topic", topic]
    if how[0] == "--to-datetime":
        when = datetime.datetime.fromtimestamp(
            (first + how[1] * MINUTE) / 1000, datetime.UTC)
        how = [how[0], when.strftime("%Y-%m-%dT%H:%M:%S.000")]
        same = [*same, how[1]]
    elif how[0] == "--from-file":
        plan = tmp_path / "plan.csv"
        plan.write_text(f"{topic},0,3\n")
        how, scope, same = [how[0], plan], [], [*same, plan]
    if ours:
        row, = ours.run("reset", topic, *same, "--dry-run",
                        "--json").splitlines()
        assert json.loads(row)["offset"] == expected
    _, row = groups(bootstrap, "--reset-offsets", "--group", topic, *scope,
                    *how, "--execute")
    assert row == [topic, topic, "0", str(expected)]
    assert calls.committed(raw, topic) == {(topic, 0): expected}
    if ours and expected != 4:
        assert ours.change("undo", topic) == {(topic, 0): (expected, 4)}


def test_a_dry_run_resets_nothing_and_then_all_is_deleted(
        bootstrap, topic, fill, raw, ours, tmp_path):
    fill(topic, 2)
    for partition in range(2):
        assert calls.commit(raw, topic, topic, 4, partition) == 0
    plan = groups(bootstrap, "--reset-offsets", "--group", topic,
                  "--all-topics", "--to-earliest", "--dry-run", "--export")
    assert sorted(plan) == [[f'"{topic}",0,0'], [f'"{topic}",1,0']]
    assert set(calls.committed(raw, topic).values()) == {4}

    done = groups(bootstrap, "--delete-offsets", "--group", topic, "--topic",
                  topic + ":1")
    assert [topic, "1", "Successful"] in done
    assert calls.committed(raw, topic) == {(topic, 0): 4}
    done, = groups(bootstrap, "--delete", "--group", topic)
    assert done[-2:] == ["was", "successful."]
    assert calls.committed(raw, topic) == {}
    if ours:
        assert ours.change("undo", topic) == {(topic, 0): (None, 4)}
        (tmp_path / "plan").write_text("\n".join(line for line, in plan))
        assert ours.change("reset", topic, "--from-file",
                           tmp_path / "plan") == {
            (topic, 0): (4, 0), (topic, 1): (None, 0)}
        _, *rows = groups(bootstrap, "--describe", "--group", topic)
        assert sorted(row[1:6] for row in rows) == [
            [topic, "0", "0", "10", "10"], [topic, "1", "0", "0", "0"]]


def test_get_offsets(bootstrap, topic, fill):
    first = fill(topic)
    for when, offset in ("earliest", 0), ("latest", 10), (first + 1, 1):
        assert tool("GetOffsetShell", "--bootstrap-server", bootstrap,
                    "--topic", topic, "--time", when) == f"{topic}:0:{offset}\n"
