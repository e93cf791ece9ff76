"""Single writes to one partition, by a real client or the raw client."""
import confluent_kafka

import calls
import records
from cluster import until
from lanes import TOPIC

NOT_ENOUGH_REPLICAS = 19


class Client:
    """One idempotent confluent-kafka producer that writes to partition 0."""

    def __init__(self, cluster):
        self.errors = []
        self.producer = confluent_kafka.Producer({
            "bootstrap.servers": cluster.bootstrap,
            "enable.idempotence": True, "linger.ms": 1000,
            "topic.metadata.refresh.interval.ms": 500,
            "error_cb": self.note_fatal})
        self.producer.list_topics(TOPIC, timeout=60)

    def note_fatal(self, error):
        if error.fatal():
            self.errors.append(error)

    def send(self, *keys_and_values):
        """Sends one batch, and waits until it is acknowledged."""
        reports = []
        for key, value in keys_and_values:
            self.producer.produce(
                TOPIC, value, key, partition=0,
                on_delivery=lambda error, _: reports.append(error))
        self.producer.flush(60)
        assert (reports, self.errors) == ([None] * len(keys_and_values), [])


def write_error(node, topic, partition=0):
    """The answer to acks=1, once the broker leads."""
    def attempt():
        with node.connect() as connection:
            code = calls.produce(connection, topic, records.batch([b"new"]),
                                 partition=partition, acks=1)["ErrorCode"]
        return code in (0, NOT_ENOUGH_REPLICAS) and [code]
    return until("it leads", attempt)[0]
