"""Groups on the command line: what it shows of them, for people and programs.
"""
import json

import pytest

import calls
from clients import OURS
from commands import Cli
from waiting import until


@pytest.fixture
def cli(bootstrap):
    return Cli(bootstrap)


def described(cli, group):
    return json.loads(cli.run("group", "describe", group, "--json"))


def test_a_group_with_its_members_and_its_lag(cli, topic, raw):
    cli.run("topic", "create", topic, "--partitions", "2")
    cli.run("produce", topic, "a", "b", "c", "--partition", "0")
    assert calls.commit(raw, topic, topic, 1) == 0
    with cli.start("consume", topic, "--group", topic) as reader:
        assert [reader.stdout.readline() for _ in "bc"] == ["b\n", "c\n"]

        def without_lag():
            told = described(cli, topic)
            return told["partitions"][0]["lag"] == 0 and told

        told = until(without_lag)
        member, = told.pop("members")
        assert member == {"member": member["member"], "instance": None,
                          "client_id": "tidemark-cli", "host": "127.0.0.1"}
        assert told == {
            "group": topic, "state": "Stable", "protocol_type": "consumer",
            "protocol": "range", "type": "classic",
            "last_rebalance": "a member joined" if OURS else None,
            "partitions": [
                {"topic": topic, "partition": 0, "committed_offset": 3,
                 "end_offset": 3, "lag": 0, "member": member["member"]},
                {"topic": topic, "partition": 1, "committed_offset": 0,
                 "end_offset": 0, "lag": 0, "member": member["member"]}]}
        head, *more = cli.lines("group", "describe", topic)
        assert head == f'group "{topic}": Stable, 1 member, assigned by range'
        assert [line.split() for line in more[-3:]] == [
            ["TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "MEMBER",
             "HOST"],
            [topic, "0", "3", "3", "0", member["member"], "127.0.0.1"],
            [topic, "1", "0", "0", "0", member["member"], "127.0.0.1"]]
        reader.terminate()
        reader.communicate(timeout=60)
    cli.run("produce", topic, *"defg", "--partition", "0")
    told = described(cli, topic)
    assert (told["state"], told["members"]) == ("Empty", [])
    assert told["partitions"][0] == {
        "topic": topic, "partition": 0, "committed_offset": 3,
        "end_offset": 7, "lag": 4, "member": None}


def test_members_without_a_partition_are_shown(cli, topic):
    cli.run("topic", "create", topic, "--partitions", "1")
    readers = [cli.start("consume", topic, "--group", topic) for _ in "ab"]
    try:
        def stable():
            told = "".join(cli.start("group", "describe", topic).communicate())
            return "Stable, 2 members" in told and told

        told = until(stable)
        busy, idle = (line.split() for line in told.splitlines()[-2:])
        assert busy[:2] == [topic, "0"]
        assert idle[:5] == ["-"] * 5 and idle[5] != busy[5]
    finally:
        for reader in readers:
            reader.terminate()
            reader.communicate(timeout=60)


def test_groups_are_listed(cli, topic, create, raw):
    create(topic)
    assert calls.commit(raw, topic, topic, 1) == 0
    listed = [json.loads(line) for line in cli.lines("group", "list", "--json")]
    assert {"group": topic, "state": "Empty", "protocol_type": None,
            "members": 0, "lag": 0, "type": "classic"} in listed
    assert [g["group"] for g in listed] == sorted(g["group"] for g in listed)
    assert [topic, "Empty", "-", "0", "0", "classic"] in [
        line.split() for line in cli.lines("group", "list")]


def test_the_nearest_group_is_suggested(cli, topic, create, raw):
    create(topic)
    assert calls.commit(raw, topic, topic, 1) == 0
    assert cli.run("group", "describe", topic + "x", code=1) == (
        f'tidemark: group "{topic}x" does not exist; did you mean "{topic}"?\n')
    assert cli.run("group", "describe", "?" * 40, code=1) == (
        f'tidemark: group "{"?" * 40}" does not exist; `tidemark group list` '
        "shows all groups\n")
