"""Real clients with the consumer protocol of KIP-848 on three brokers."""
import pytest

from clients import CONFLUENT
from coordinating import group_on, wait_committed, with_plugin
from live_group import CLIENTS


@pytest.mark.parametrize("chosen,end", [
    pytest.param((CONFLUENT, CONFLUENT), "kill", id="kill-confluent-kafka"),
    pytest.param(CLIENTS, "kill", id="kill", marks=pytest.mark.slow),
    pytest.param(CLIENTS, "stop", id="stop", marks=pytest.mark.slow)])
def test_a_failover_moves_nothing(cluster, chosen, end):
    shares = [2] * len(chosen)
    with group_on(cluster, sum(shares)) as group:
        members = [group.join(client) for client in chosen]
        before = group.settle(*shares)
        group.flow()
        wait_committed(cluster, group)
        with group.undisturbed(*members):
            getattr(cluster.controller(), end)()
            group.settle(*shares)
            group.flow()
            wait_committed(cluster, group)
            after = group.settle(*shares)
        assert after["GroupEpoch"] == before["GroupEpoch"]
        assert assignments(after) == assignments(before)
        group.leave(members[0])
        group.settle(*((4,) if len(chosen) == 2 else (2, 3, 3)))
        group.flow()


def assignments(description):
    return {member["MemberId"]: (member["MemberEpoch"], member["Assignment"])
            for member in description["Members"]}


@pytest.mark.slow
@pytest.mark.parametrize("client", CLIENTS[:3], ids=lambda c: c.name)
def test_the_next_coordinator_follows_a_pattern(cluster, client):
    with group_on(cluster, 2) as group:
        member = group.join(client, pattern="(t|t-.*)$")
        group.settle(2)
        with group.undisturbed(member):
            cluster.controller().kill()
            group.flow()
            group.write(cluster.create("t-new", 3, factor=2), 3)
            group.settle(3)
        group.wait_read()


@pytest.mark.slow
@pytest.mark.parametrize("client", CLIENTS, ids=lambda c: c.name)
def test_a_migration_goes_on_after_a_failover(new_cluster, client):
    cluster = with_plugin(new_cluster, "canary").start()
    with group_on(cluster, 6) as group:
        old = [group.join(client, "classic") for _ in range(2)]
        group.settle_classic(3, 3)
        group.join(client)
        group.settle(2, 2, 2)
        group.flow()
        wait_committed(cluster, group)
        cluster.controller().kill()
        group.flow()
        wait_committed(cluster, group)
        with group.writing():
            for member in old:
                group.leave(member)
                group.join(client)
                assert group.settle(2, 2, 2)["AssignorName"] == "canary"
        group.flow()


@pytest.mark.slow
def test_the_shipped_rack_aware_works_unchanged(new_cluster):
    cluster = with_plugin(new_cluster, "rack-aware")
    for node in cluster:
        node.settings["node.rack"] = f"r{node.id}"
    with group_on(cluster.start(), 6) as group:
        members = {node.id: group.join(CONFLUENT, rack=f"r{node.id}")
                   for node in cluster}
        group.settle(2, 2, 2)
        for index in range(6):
            assert index in members[cluster.leader("t", index).id].partitions
        group.flow()
