"""Everything that reads a log also reads a copy with gaps and transactions."""
import pathlib
import subprocess

import calls
import clients
import pytest
import records
from launcher import Broker
from mirrors import (KEPT, compacted_pair, log_of, put, roll, seen, setting,
                     starter)
from txn import Producer
from waiting import until

pytestmark = [pytest.mark.ours, pytest.mark.slow]


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    with starter(Broker) as start:
        yield compacted_pair(tmp_path_factory.mktemp("gaps"), start, "delete")


def test_every_client_reads_over_the_gaps(client, pair):
    count = len(KEPT) + 2 * (client.name == "kafka-python-2")  # shows markers
    at_source, at_copy = (
        client.consume(site.bootstrap, "t", count) for site in pair)
    assert at_copy == at_source
    assert at_copy[-1].offset == 11


def test_tools_and_plugins_read_over_the_gaps(tmp_path, start_broker):
    source, copy = compacted_pair(tmp_path, start_broker, "delete")
    folder = pathlib.Path(copy.data) / "log"
    assert records.on_disk(folder, "t")[0].count == 0
    with copy.connect() as ours, source.connect() as theirs:
        for when in 0, *(b[4] for b in log_of(source.bootstrap, "t")[2]):
            assert (calls.look_up(ours, "t", when) ==
                    calls.look_up(theirs, "t", when))
    assert copy.rows("sql", "select offset from records where topic = 't'") == [
        {"offset": offset} for offset, _ in KEPT]
    copy.apply(setting(source.bootstrap) + """
      topics = { out = { partitions = 1 } }
      views = { v = { from = "t", serializers = { "mask" } } }
      pipelines = { p = { from = "t", to = "out", processor = "pass" } }""",
               mask="""return { api = 1,
                 on_fetch = function(r) return r.value:upper() end }""",
               **{"pass": """return { api = 1,
                 on_record = function(r) tm.emit { value = r.value } end }"""})
    assert seen(copy, "v") == [(at, value.upper()) for at, value in KEPT]
    assert copy.values("out", 4) == list("abcd")
    copy.run("cluster", "verify")
    subprocess.run([clients.PROGRAM, "log", "check", folder / "t-0"],
                   check=True)
    copy.run("mirror", "promote", "old", "--force", "--yes")
    copy.run("topic", "alter", "t", "--config", "retention.ms=1",
             "--allow-delete")
    until(lambda: log_of(copy.bootstrap, "t") == (12, 12, []))


def test_a_copy_that_ends_with_a_marker_goes_on_and_is_compacted(
        tmp_path, start_broker):
    source, copy = compacted_pair(tmp_path, start_broker, "compact")
    put(source, "b")
    with Producer(source.bootstrap, "id") as producer:
        producer.init()
        producer.send("t", b"aborted", key=b"c")
        producer.abort()
        producer.await_markers()
    until(lambda: (log_of(copy.bootstrap, "t") or [0, 0])[1] == 15)
    copy.broker.kill()
    copy.broker.restart()
    roll(source, "e")
    until(lambda: seen(copy) == seen(source) == [
        KEPT[0], *KEPT[2:], (12, "b"), (15, "e")])
    copy.mirrored("t", state="copying", lag=0)
