"""A validator and a codec on three brokers: each record of an idempotent
producer is once in the topic or once in its dead letters."""
import clients
import letters
from cluster import until
from lane_clients import Producing
from lanes import TOPIC, numbers
from letters import DLQ
from sifting import write_plugins


def test_the_leaders_of_a_topic_and_its_dead_letters_are_killed(new_cluster):
    cluster = new_cluster(3, letters.CONFIG % (1, '"msgpack"'))
    write_plugins(cluster.plugins, sift=letters.script())
    cluster.start()

    def read(topic):
        return [value for _, value in cluster.read(topic, 0)]

    def wait_progress():
        mark = client.count
        until("new dead letters are stored", lambda: max(
            numbers(read(DLQ), client.name), default=0) > mark)

    def wait_in_sync():
        for topic in (TOPIC, DLQ):
            cluster.wait_in_sync(topic, copies=3)

    wait_in_sync()
    client = Producing(clients.CONFLUENT,
                       ",".join(node.bootstrap for node in cluster), 0)
    try:
        for topic in (TOPIC, DLQ):
            wait_progress()
            leader = cluster.leader(topic, 0)
            leader.kill()
            wait_progress()
            cluster.start(leader)
            wait_in_sync()
        client.finish()
    finally:
        client.over.set()
        client.process.kill()
        client.process.wait()
    kept, dead = letters.wanted(client.count)
    assert read(TOPIC) == [f"{client.name}-{n}-1".encode() for n in kept]
    assert read(DLQ) == [f"{client.name}-{n}-".encode() for n in dead]
