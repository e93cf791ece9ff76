"""What a partitioner reads on a topic that has a codec."""
import json
from collections.abc import Iterator

import pytest

import clients
from clients import Record
from serving import Serving, serving

pytestmark = pytest.mark.ours

PLUGINS = {
    "tidy": """return { api = 1, on_produce = function(record)
      local region = record:json("region")
      if region == "drop" then return tm.drop() end
      if region == "dead" then return tm.dead_letter() end
      if region == "EU" then return '{"region":"eu"}' end
    end }""",
    "first-byte": """return function(_, _, _, record)
      local is_map = record.value:byte() == 0x81 and record:u8(1) == 0x81
      return is_map and record:json().home or 0
    end""",
}
BY_REGION = '{ "by-region", regions = { eu = { 3 }, us = { 2 } } }'


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Serving]:
    with serving(tmp_path_factory.mktemp("codec"), PLUGINS) as one:
        yield one


def homes(served: Serving, topic: str) -> list[tuple[int, str]]:
    return sorted((row["partition"], row["value"])
                  for row in served.consume(topic))


def region(name: str) -> str:
    return json.dumps({"region": name}, separators=(",", ":"))


def test_record_json_reads_the_value_before_encode(served: Serving) -> None:
    served.declare("mp", '"msgpack", "tidy"', "partitions = 4, "
                   f"dead_letter = {{}}, partitioner = {BY_REGION}")
    sent = ["drop", "eu", "dead", "us", "EU", "mars"]
    clients.CONFLUENT.produce(served.broker.bootstrap, "mp", [
        Record(b"k", region(name).encode(), []) for name in sent], partition=0)
    assert homes(served, "mp") == [(0, region("mars")), (2, region("us")),
                                   (3, region("eu")), (3, region("eu"))]
    replay, = served.rows("plugin", "replay", "by-region", "--topic", "mp",
                          "--option", 'regions={"eu":[3],"us":[2]}')
    assert (replay["records"], replay["moved"]) == (4, 0)


def test_record_value_is_the_encoded_value(served: Serving) -> None:
    served.declare("bytes", '"msgpack"',
                   'partitions = 4, partitioner = "first-byte"')
    served.run("produce", "bytes", '{"home":2}', "--partition", 0)
    assert homes(served, "bytes") == [(2, '{"home":2}')]
