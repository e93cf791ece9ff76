"""A home whose only copy has lost the marker of a lane. Parts count from 0 in
each transaction, so the next one's first part looks like a retry."""
import pytest

import ask
import calls
import txn
from folders import delete_producer_states
from lanes import TOPIC
from partitioning import BY_KEY, BY_NUMBER
from retention import trim

POLICY_VIOLATION = 44


def send_at_once(node, producer, values):
    """One batch for each value, all in flight together. Gives their errors."""
    connection = producer.leader(TOPIC, 1)
    first = producer.sequences[TOPIC, 1]
    batches = [producer.batch(TOPIC, value, key=b"0", producer=(
        producer.id, producer.epoch, first + n))
        for n, value in enumerate(values)]
    node.pause()
    sent = [connection.send("Produce", 9,
                            TransactionalId=producer.transactional_id,
                            **calls.to_produce(TOPIC, data, partition=1))
            for data in batches]
    node.resume()
    return [ask.receive(connection, one)["ErrorCode"] for one in sent]


@pytest.mark.slow
@pytest.mark.parametrize("is_deleted", [False, True])
def test_the_next_part_is_refused_until_an_abort(new_cluster, is_deleted):
    cluster = new_cluster(1, BY_KEY)
    (cluster.plugins / "by-number.lua").write_text(BY_NUMBER)
    node, = cluster.start()
    folder = node.data / f"log/{TOPIC}-0"
    with txn.Producer(node.bootstrap, "writer").init() as producer:
        producer.send(TOPIC, b"old", b"too", partition=1, key=b"0")
        producer.commit().await_markers()
        segment, = folder.glob("*.log")
        marker_end = segment.stat().st_size
        cluster.produce(TOPIC, [b"plain"], key=b"0")
        producer.succeed(producer.add_partitions, (TOPIC, 0), (TOPIC, 1))
        node.stop()
        stored = bytearray(segment.read_bytes())
        stored[marker_end - 1] ^= 0xFF
        segment.write_bytes(stored)
        delete_producer_states(folder)
        cluster.start()
        if is_deleted:
            assert trim(cluster, TOPIC, 0) == 4
        producer.close()
        # The third part has the sequence that follows the old one.
        assert producer.settled(lambda: send_at_once(
            node, producer, [b"a", b"b", b"c"])[0]) == POLICY_VIOLATION
        producer.abort().await_markers()
        producer.init().send(TOPIC, b"next", partition=1, key=b"0")
        producer.commit().await_markers()
        assert txn.read(producer.leader(TOPIC), TOPIC, offset=4) == [b"next"]
