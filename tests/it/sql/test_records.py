"""`select ... from records`: what clients wrote, also while the broker deletes
and compacts it."""
import base64
import json
import pathlib
import subprocess

import pytest

import clients
import records
from calls import create as make, trim
from compaction import await_compacted, fill, keep_latest, put
from sql_command import rows
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours


@pytest.mark.parametrize("codec", clients.CODECS)
def test_records_are_what_a_client_wrote(
        codec, bootstrap, topic, create, data_dir, log_dir):
    create(topic)
    sent = clients.plain_records("sql", 200)
    clients.CONFLUENT.produce(bootstrap, topic, sent, codec=codec,
                              linger_ms=50)
    found = rows(data_dir, "select offset, key, value, headers, codec "
                 f"from records where topic = '{topic}'")
    assert [row["offset"] for row in found] == list(range(len(sent)))
    # The client does not compress a batch that would not get smaller.
    names = {records.CODECS[name]: name for name in ("none", codec)}
    stored = [names[batch.codec] for batch in records.on_disk(log_dir, topic)
              for _ in range(batch.count)]
    assert [row["codec"] for row in found] == stored and codec in stored
    assert [(row["key"].encode(), row["value"].encode(),
             [(name, text.encode()) for name, text
              in json.loads(row["headers"]).items()]) for row in found] == sent


def test_bytes_that_are_no_text_come_as_they_are(
        bootstrap, topic, create, data_dir):
    create(topic)
    sent = clients.odd_records(clients.CONFLUENT)
    clients.CONFLUENT.produce(bootstrap, topic, sent)
    found = rows(data_dir, "select hex(key) as k, hex(value) as v, key is null "
                 f"as no_key, value is null as no_value, headers from records "
                 f"where topic = '{topic}'")
    assert [(None if row["no_key"] else bytes.fromhex(row["k"]),
             None if row["no_value"] else bytes.fromhex(row["v"]))
            for row in found] == [(r.key, r.value) for r in sent]
    every = json.loads(found[3]["headers"])["bytes_base64"]
    assert base64.b64decode(every) == bytes(range(256))
    assert found[4]["headers"] == '{"n":"1","n":"2","m":"3"}'


class Query:
    """One whose rows are taken one by one: it waits meanwhile."""

    def __init__(self, folder, text):
        self.process = subprocess.Popen(
            [clients.PROGRAM, "sql", "--json", "--timeout", "100s", "--data",
             folder, text], text=True, stdout=subprocess.PIPE)

    def row(self):
        """The next one; None at the end."""
        line = self.process.stdout.readline()
        return json.loads(line) if line else None

    def rest(self):
        """All others; the query has not failed."""
        found = list(iter(self.row, None))
        assert self.process.wait(60) == 0
        return found


def test_a_query_goes_on_behind_what_is_deleted(start_broker):
    broker = start_broker()
    with Connection(broker.bootstrap) as raw:
        make(raw, "t", **{"segment.bytes": str(1 << 20),
                          "file.delete.delay.ms": "0"})
        fill(raw, "t", b"key", 100)
        query = Query(broker.dir(), "select offset, value from records "
                      "where topic = 't'")
        assert query.row()["offset"] == 0
        assert trim(raw, "t", 75) == (75, 0)
        folder = pathlib.Path(broker.dir()) / "log/t-0"
        until(lambda: min(folder.glob("*.log")).name >= f"{60:020}.log")
        offsets = [row["offset"] for row in query.rest()]
    assert offsets == sorted(set(offsets))
    # What was read ahead, and all that is left.
    assert len(offsets) < 60 and offsets[-25:] == list(range(75, 100))


def test_a_query_goes_on_in_what_is_compacted(start_broker):
    broker = start_broker(**{"storage.retention_check": "100ms"})
    with Connection(broker.bootstrap) as raw:
        keep_latest(raw, "t", **{"min.compaction.lag.ms": "2000"})
        for i in range(40):
            put(raw, "t", b"%d" % (i % 4), bytes(100_000))
            put(raw, "t", b"once%d" % i)
        query = Query(broker.dir(), "select offset, key, value from records "
                      "where topic = 't'")
        found = [query.row()]
        await_compacted(broker, "t", 1_000_000)
        found += query.rest()
    offsets = [row["offset"] for row in found]
    assert offsets == sorted(set(offsets))
    keys = [row["key"] for row in found]
    assert [key for key in keys if key.startswith("once")] == [
        f"once{i}" for i in range(40)]
    assert set(keys[-8::2]) == {"0", "1", "2", "3"}
    assert len(found) < 70  # compaction did take some
