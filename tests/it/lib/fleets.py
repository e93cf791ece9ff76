"""Many raw idempotent producers of a topic whose partitioner is DIGITS."""
import calls
import reader_check
import records
from plugin_folders import RETRIABLE
from waiting import until

DIGITS = "return function(key) return tonumber(key) end"


class Fleet:
    """Producers that send a record for each of `homes` in every batch."""

    def __init__(self, topic, partitions, homes):
        self.topic, self.partitions = topic, partitions
        self.keys = [b"%d" % home for home in range(homes)]
        self.ledger = reader_check.Ledger(topic, lambda key, _: int(key))

    def make(self, producer, lanes, turn):
        """The producer's batch of this turn for each lane."""
        made = {}
        for lane in lanes:
            values = [b"%d %d %d %s" % (producer, lane, turn, key)
                      for key in self.keys]
            for key, one in zip(self.keys, values, strict=True):
                self.ledger.add(producer, key, one, lane)
            made[lane] = records.batch(values, key=self.keys, producer=(
                producer, 0, turn * len(values)))
        return made

    def request(self, batches):
        return {"Acks": -1, "TimeoutMs": 60_000, "TopicData": [
            {"Name": self.topic, "PartitionData": [
                {"Index": lane, "Records": data}
                for lane, data in batches.items()]}]}

    def offer(self, connection, batches):
        """The parts of the answer that have an error."""
        topic, = connection.call("Produce", 9,
                                 **self.request(batches))["Responses"]
        return [p for p in topic["PartitionResponses"] if p["ErrorCode"]]

    def deliver(self, connection, batches):
        def is_stored():
            codes = {p["ErrorCode"] for p in self.offer(connection, batches)}
            assert codes <= set(RETRIABLE), codes
            return not codes
        until(is_stored, 60)

    def read(self, connection, index):
        offset = 0
        while data := calls.fetch(connection, self.topic, offset,
                                  partition=index)["Records"]:
            for batch in records.batches(data):
                for at, key, one in batch.records():
                    offset = at + 1
                    yield reader_check.Stored((self.topic, index), at, key, one)

    def assert_exact(self, connection):
        self.ledger.assert_exact([
            record for index in range(self.partitions)
            for record in self.read(connection, index)])
