"""Every client family behind a proxy: the offsets that it reports for records
that moved, and its retries after a cut connection and after kill -9."""
import json
import subprocess

import pytest

import clients
from partitioners import (AT_LEAST_ONCE, PARTITIONS, REGIONS,  # noqa: F401
                          broker, check_offsets, folder, orders)
from proxy import Cut, Proxy

pytestmark = pytest.mark.ours

LANE = 3
# These would report -1, 0, 1, ... and so get a base far below zero.
COUNT_FROM_MINUS_ONE = (clients.KCAT, clients.CONFLUENT, clients.SARAMA,
                        clients.AIOKAFKA)


def stored_numbers(bootstrap):
    """The numbers of the records of each partition."""
    done = subprocess.run(
        ["kcat", "-C", "-b", bootstrap, "-t", "orders", "-e", "-f", "%p %s\n",
         "-X", "fetch.wait.max.ms=10"], text=True, check=True,
        capture_output=True, timeout=60)
    found = [[] for _ in range(PARTITIONS)]
    for line in done.stdout.splitlines():
        partition, value = line.split(" ", 1)
        found[int(partition)].append(json.loads(value)["n"])
    return found


def test_retries_after_a_cut_and_a_kill(client, broker):  # noqa: F811
    """The first answer is lost with its connection, the second with the
    broker."""
    faults = [lambda: None, lambda: (broker.kill(), broker.restart())]

    def lose(_):
        if faults:
            faults.pop(0)()
            raise Cut

    sent = orders(client.name, 2000)
    homes = [REGIONS.get(json.loads(r.value)["region"], LANE) for r in sent]
    with Proxy(broker.bootstrap, answers={"Produce": lose}) as proxy:
        told = client.produce(proxy.bootstrap, "orders", sent, partition=LANE,
                              idempotent=1, retries=20, offsets=1, linger_ms=20)
    assert not faults
    assert {partition for partition, _ in told} == {LANE}
    check_offsets(client, [told[n][1] for n, home in enumerate(homes)
                           if home != LANE])
    for partition, found in enumerate(stored_numbers(broker.bootstrap)):
        assert (sorted(set(found)) if client in AT_LEAST_ONCE else found) == [
            n for n, home in enumerate(homes) if home == partition]


def test_some_clients_invent_offsets_from_minus_one(client, bootstrap, create,
                                                    topic):
    def rewrite(answer):
        answer["Responses"][0]["PartitionResponses"][0]["BaseOffset"] = -1

    with Proxy(bootstrap, answers={"Produce": rewrite}) as proxy:
        told = client.produce(proxy.bootstrap, create(topic), orders("a", 200),
                              partition=0, offsets=1, linger_ms=200)
    invents = any(offset is not None and offset >= 0 for _, offset in told)
    assert invents == (client in COUNT_FROM_MINUS_ONE)
