"""The drivers survive the orders of events that a busy machine produces. Other
tests would otherwise fail now and then without a fault of the broker."""
import time

import pytest

import clients
from calls import append
from clients import Member
from proxy import Proxy
from records import batch

ILLEGAL_GENERATION, REBALANCE_IN_PROGRESS = 22, 27


@pytest.mark.slow(cover="client,error")
@pytest.mark.parametrize("error", (REBALANCE_IN_PROGRESS, ILLEGAL_GENERATION))
def test_a_member_reads_on_when_a_rebalance_overtakes_its_commit(
        client, error, bootstrap, raw, topic, create):
    refused = []

    def refuse_once(answer):
        if not refused:
            answer["Topics"][0]["Partitions"][0]["ErrorCode"] = error
            refused.append(append(raw, topic, batch([b"second"])))

    append(raw, create(topic), batch([b"first"]))
    with Proxy(bootstrap, answers={"OffsetCommit": refuse_once}) as proxy, \
            Member(client, proxy.bootstrap, topic, topic) as member:
        member.wait("the second record",
                    lambda: (0, 1, b"second") in member.records, 60)
        assert member.leave() == 0, member.errors


def test_kafka_python_joins_though_answers_are_slow(start_broker):
    broker = start_broker(**{"coordinator.initial_rebalance_delay": "0s"})
    clients.FRANZ.run("admin", broker.bootstrap, "create", "t", 2)
    with Proxy(broker.bootstrap, answers={
            "SyncGroup": lambda _: time.sleep(0.5)}) as proxy, \
            Member(clients.KAFKA_PYTHON_3, proxy.bootstrap, "t", "g") as member:
        member.wait_partitions(2)
