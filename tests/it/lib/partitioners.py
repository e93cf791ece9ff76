"""Orders that a partitioner places by region, and their offsets."""
import json

import pytest

import clients
from clients import Record

PARTITIONS = 6
REGIONS = {"eu": 0, "us": 1, "ap": 4}
SCRIPT = """
local homes = { eu = 0, us = 1, ap = 4 }
return function(key, all, available, record)
  return homes[record:json("region")]
end
"""
CONFIG = """
topics = {
  orders = { partitions = %d, partitioner = "by-region" },
  plain = { partitions = %d },
}
"""

KEEP_MINUS_ONE = (clients.JAVA, clients.KAFKA_PYTHON_3, clients.FRANZ)
AT_LEAST_ONCE = (clients.KAFKA_PYTHON_2,)  # it has no idempotence


@pytest.fixture
def folder(tmp_path):
    """A config, and the plugin that it names."""
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/by-region.lua").write_text(SCRIPT)
    (tmp_path / "config.lua").write_text(CONFIG % (PARTITIONS, PARTITIONS))
    return tmp_path


@pytest.fixture
def broker(folder, start_broker):
    return start_broker(CONFIG=str(folder / "config.lua"))


def orders(name, count, first=0):
    """Keyed and unkeyed records of three regions, and of none."""
    regions = (*REGIONS, "elsewhere")
    return [Record(f"{name}-{n % 50}".encode() if n % 2 else None,
                   json.dumps({"n": n, "by": name,
                               "region": regions[n % 4]}).encode(), [])
            for n in range(first, first + count)]


def check_offsets(client, offsets):
    """As the table in plugins/REFERENCE.md says."""
    if client in KEEP_MINUS_ONE:
        assert set(offsets) == {-1}
    elif client is clients.CONFLUENT:
        assert set(offsets) == {None}
    else:
        assert max(offsets) < -4_000_000_000_000_000_000
