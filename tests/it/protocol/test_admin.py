"""Topics created, listed and deleted by each client that can."""
import pytest

import clients
from calls import append, look_up, producer_id
from records import batch
from waiting import until


def names(client, bootstrap):
    return {line[0] for line in client.run("admin", bootstrap, "list")}


@pytest.mark.clients(admin=True)
def test_creates_lists_and_deletes(client, bootstrap, topic, raw):
    client.run("admin", bootstrap, "create", topic, 3)
    assert topic in names(client, bootstrap)
    answer = raw.call("Metadata", 9, Topics=[{"Name": topic}],
                      AllowAutoTopicCreation=False)
    assert len(answer["Topics"][0]["Partitions"]) == 3
    client.run("admin", bootstrap, "delete", topic)
    until(lambda: topic not in names(client, bootstrap))


@pytest.mark.clients(admin=False)
def test_lists(client, bootstrap, topic, create):
    create(topic)
    assert topic in names(client, bootstrap)


@pytest.mark.clients(configs=True)
def test_changes_configs_and_adds_partitions(client, bootstrap, topic, create,
                                             raw):
    create(topic)
    client.run("admin", bootstrap, "set", topic, "retention.ms", 54321)
    until(lambda: dict(client.run("admin", bootstrap, "configs", topic)).get(
        "retention.ms") == "54321")
    client.run("admin", bootstrap, "grow", topic, 3)
    answer = raw.call("Metadata", 9, Topics=[{"Name": topic}],
                      AllowAutoTopicCreation=False)
    assert len(answer["Topics"][0]["Partitions"]) == 3


@pytest.mark.parametrize(
    "client", [c for c in clients.ALL if c.asks], ids=lambda c: c.name)
def test_trims_a_partition_and_asks_about_the_cluster(
        client, bootstrap, topic, raw, create, log_dir):
    create(topic, 3)
    append(raw, topic, batch([b"x"] * 5), batch(
        [b"y"] * 4, producer=(producer_id(raw), 0, 0)))
    broker = raw.call("Metadata", 9, Topics=[])["Brokers"][0]["NodeId"]
    size = (log_dir / f"{topic}-0" / f"{0:020}.log").stat().st_size
    expected = {"controller": broker, "trimmed": 3, "bytes": size,
                "reassignments": 0, "election": 84, "producers": 1,
                "quorum": broker, "partitions": 3}
    assert client.run("cluster", bootstrap, topic, 3) == [
        [what, str(expected[what])] for what in client.asks]
    assert look_up(raw, topic, -2)[0] == 3
