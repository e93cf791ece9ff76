"""Records of unmodified clients go where a script says: each once, in order."""
import collections
import itertools
import json
import pathlib
import shutil
import subprocess

import pytest

import clients
import records
import txn
from calls import append, producer_id
from clients import Record
from partitioners import (PARTITIONS, REGIONS, broker, folder,  # noqa: F401
                          orders)
from waiting import until
from wire import Connection

# ruff: noqa: F811

pytestmark = pytest.mark.ours

INVALID_TXN_STATE = 48


def check(reads, sent, lane):
    """Each record is there once, at its home, and in order there."""
    assert (sorted(r.record.value for r in reads)
            == sorted(r.value for r in sent))
    seen = collections.defaultdict(list)
    for read in sorted(reads, key=lambda r: (r.partition, r.offset)):
        value = json.loads(read.record.value)
        assert read.partition == REGIONS.get(value["region"], lane), value
        seen[read.partition].append(value["n"])
    for numbers in seen.values():
        assert numbers == sorted(numbers)
    assert all(read.offset >= 0 for read in reads)


@pytest.mark.parametrize("codec", ("none", *clients.CODECS))
@pytest.mark.slow(cover="client,codec")
def test_records_go_where_the_script_says(client, codec, broker):
    if codec not in ("none", *client.codecs):
        return  # test_roundtrip: the client has no such codec
    sent = orders(client.name, 2000)
    options = {} if codec == "none" else {"codec": codec}
    told = client.produce(broker.bootstrap, "orders", sent, partition=3,
                          linger_ms=20, **options)
    reader = (client if codec in ("none", *client.foreign)
              else clients.CONFLUENT)
    reads = reader.consume(broker.bootstrap, "orders", len(sent))
    check(reads, sent, 3)
    # Of a record that moved no client reports an offset that could be one.
    at = {r.offset: r.record.value for r in reads if r.partition == 3}
    for record, (_, offset) in zip(sent, told, strict=True):
        assert offset is None or offset < 0 or at[offset] == record.value


def test_the_log_has_no_gap_where_records_left(broker):
    client = clients.CONFLUENT
    sent = orders(client.name, 400)
    client.produce(broker.bootstrap, "orders", sent, partition=3)
    by_partition = collections.defaultdict(list)
    for read in client.consume(broker.bootstrap, "orders", len(sent)):
        by_partition[read.partition].append(read.offset)
    for offsets in by_partition.values():
        assert sorted(offsets) == list(range(len(offsets)))


def test_clients_see_nothing_of_lanes(broker):
    listed = clients.CONFLUENT.run("admin", broker.bootstrap, "list")
    assert sorted(name for name, in listed) == ["orders", "plain"]
    assert any(path.name.startswith("__lanes.orders-") for path in
               (pathlib.Path(broker.dir()) / "log").iterdir())


def test_a_restart_and_a_kill_change_nothing(client, broker):
    """The lane knows again what each producer has sent, and the plugin is
    loaded from the metadata."""
    sent = []
    for how in (None, "kill", "restart"):
        if how == "kill":
            broker.kill()
        if how:
            broker.restart()
        more = orders(client.name, 200, len(sent))
        client.produce(broker.bootstrap, "orders", more, partition=3)
        sent += more
    check(client.consume(broker.bootstrap, "orders", len(sent)), sent, 3)


def test_a_topic_that_grows_uses_its_new_partitions(folder, start_broker):
    """The plugin knows them, and they have lanes: also after a restart."""
    (folder / "plugins/by-region.lua").write_text(
        "return function(key, all) return all[#all] end\n")
    broker = start_broker(CONFIG=str(folder / "config.lua"))
    client = clients.KAFKA_PYTHON_3

    def home(partition):
        """Where a record goes that a client sends to this partition."""
        record = Record(None, str(next(numbers)).encode(), [])
        client.produce(broker.bootstrap, "orders", [record],
                       partition=partition)
        reads = client.consume(broker.bootstrap, "orders", int(record.value))
        return next(r.partition for r in reads if r.record == record)

    numbers = itertools.count(1)
    assert home(0) == PARTITIONS - 1
    client.run("admin", broker.bootstrap, "grow", "orders", PARTITIONS + 2)
    until(lambda: home(0) == PARTITIONS + 1, pause=0,
          what="the plugin is loaded again")
    assert home(PARTITIONS) == PARTITIONS + 1
    broker.restart()
    assert home(PARTITIONS) == PARTITIONS + 1


@pytest.mark.parametrize("steadiness,error", (("key", 0), ("record", 40)))
def test_only_a_plugin_that_looks_at_keys_allows_compaction(
        steadiness, error, folder, start_broker):
    """Else the latest record of a key could be in another partition."""
    (folder / "plugins/by-region.lua").write_text(
        "return { api = 1, kind = 'partitioner',\n"
        f"  deterministic = '{steadiness}',\n"
        "  partition = function(key, all) return all[1] end }\n")
    broker = start_broker(CONFIG=str(folder / "config.lua"))
    with Connection(broker.bootstrap) as raw:
        answer = raw.call("IncrementalAlterConfigs", 1, Resources=[{
            "ResourceType": 2, "ResourceName": "orders", "Configs": [{
                "Name": "cleanup.policy", "ConfigOperation": 0,
                "Value": "compact"}]}], ValidateOnly=False)
    told = answer["Responses"][0]
    assert told["ErrorCode"] == error, told
    assert error == 0 or 'deterministic = "key"' in told["ErrorMessage"]


def test_clients_read_the_same_in_shadow_mode(folder, start_broker):
    text = (folder / "config.lua").read_text()
    (folder / "config.lua").write_text(text.replace(
        '"by-region"', '{ "by-region", mode = "shadow" }'))
    broker = start_broker(CONFIG=str(folder / "config.lua"))
    client = clients.KAFKA_PYTHON_3
    sent = orders(client.name, 500)
    for topic in ("orders", "plain"):
        client.produce(broker.bootstrap, topic, sent, partition=3)
    reads = [client.consume(broker.bootstrap, topic, len(sent))
             for topic in ("orders", "plain")]
    assert [r._replace(timestamp=0) for r in reads[0]] == [
        r._replace(timestamp=0) for r in reads[1]]
    assert {r.partition for r in reads[0]} == {3}


def plugin_rows(*args, given=None):
    """The output of `tidemark plugin ... --json`."""
    done = subprocess.run(
        [clients.PROGRAM, "plugin", *map(str, args), "--json"], input=given,
        text=True, check=True, capture_output=True, timeout=100)
    return [json.loads(line) for line in done.stdout.splitlines()]


def start_with(partitioner, folder, start_broker):
    """A broker whose topic "orders" has this value of `partitioner`."""
    config = folder / "config.lua"
    config.write_text(config.read_text().replace('"by-region"', partitioner))
    return start_broker(CONFIG=str(config))


@pytest.mark.parametrize("mode", ("shadow", "guard"))
def test_shadow_and_guard_count_and_change_no_byte(mode, folder, start_broker):
    """The same batches leave the same segments as without a plugin."""
    broker = start_with(f'{{ "by-region", mode = "{mode}" }}', folder,
                        start_broker)
    with Connection(broker.bootstrap) as raw:
        producer = producer_id(raw)
        # The script sends these to partition 1, Java to an odd partition.
        batches = [records.batch([b'{"region": "us"}'] * 5, key=b"k1",
                                 producer=(producer, 0, 5 * n), gzipped=n == 1)
                   for n in range(3)]
        for topic in ("orders", "plain"):
            append(raw, topic, *batches)
    stats, = plugin_rows("stats", "--data", broker.dir())
    assert (stats["mode"], stats["records"], stats["moved"]) == (mode, 15, 15)
    log = pathlib.Path(broker.dir()) / "log"
    with_plugin, without = (
        [b"".join(path.read_bytes() for path in log.glob(f"{topic}-{p}/*.log"))
         for p in range(PARTITIONS)] for topic in ("orders", "plain"))
    assert len(without[0]) == sum(map(len, batches))
    assert with_plugin == without


def test_guard_names_only_clients_that_hash_differently(folder, start_broker):
    broker = start_with('{ "by-region", mode = "guard" }', folder, start_broker)
    # kafka-python hashes keys as Java does.
    clients.KAFKA_PYTHON_3.produce(broker.bootstrap, "orders", orders("a", 100))
    stats, = plugin_rows("stats", "--data", broker.dir())
    assert (stats["records"], stats["moved"]) == (100, 0)
    with Connection(broker.bootstrap, client_id="odd") as raw:
        append(raw, "orders", records.batch([b"v"] * 2, key=[b"k1", None]))
    until(lambda: 'client "odd" sent 1 of 2 records to partition 0'
          in broker.log(), show=broker.log)


def test_the_broker_decides_as_plugin_run_does(folder, start_broker):
    """With the by-region that comes with Tidemark, and its options."""
    plugin = shutil.copy(clients.ROOT / "plugins/by-region.lua",
                         folder / "plugins")
    broker = start_with('{ "by-region", regions = { eu = { 1 }, '
                        'us = { 2, 3, 4 }, ap = { 5 } } }',
                        folder, start_broker)
    client = clients.CONFLUENT
    sent = orders(client.name, 2000)  # all records of "us" have a key
    client.produce(broker.bootstrap, "orders", sent, partition=0)
    homes = {read.record.value: read.partition
             for read in client.consume(broker.bootstrap, "orders", len(sent))}
    offline = plugin_rows(
        "run", plugin, "--records", "--partitions", PARTITIONS, "--option",
        'regions={"eu": [1], "us": [2, 3, 4], "ap": [5]}', given="".join(
            json.dumps({"partition": 0, "key": r.key and r.key.decode(),
                        "value": r.value.decode()}) + "\n" for r in sent))
    assert [homes[r.value] for r in sent] == [row["to"] for row in offline]
    assert set(homes.values()) == set(range(PARTITIONS))


def test_a_transactional_batch_needs_an_open_transaction(broker):
    with txn.Producer(broker.bootstrap, "t") as p:
        assert p.init().produce("orders", b"{}") == INVALID_TXN_STATE


def test_the_configs_of_a_topic_name_its_partitioner(broker):
    with Connection(broker.bootstrap) as raw:
        answer = raw.call("DescribeConfigs", 4, Resources=[{
            "ResourceType": 2, "ResourceName": "orders",
            "ConfigurationKeys": ["tidemark.partitioner"]}])
    config, = answer["Results"][0]["Configs"]
    assert (config["Value"], config["ConfigSource"], config["ReadOnly"]) == (
        "by-region", 5, True)
