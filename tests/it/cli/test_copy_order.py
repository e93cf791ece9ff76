"""`consume --to end --json | produce --json` keeps each key's order, also if
the topic has grown and so has a key in two partitions."""
import collections
import random
import time

import pytest

from calls import append, create
from carts import java_partition, send_confluent
from records import batch
from serving import serving

pytestmark = pytest.mark.ours

NOW = time.time_ns() // 1_000_000


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("copy"), {}) as one:
        yield one


def copy(served, topic, partitions):
    """The rows of the copy, read without a merge."""
    target = f"{topic}.copy"
    served.run("topic", "create", target, "--partitions", partitions)
    lines, _ = served.run("consume", topic, "--to", "end", "--json")
    served.run("produce", target, "--json", data=lines)
    return [row for p in range(partitions) for row in
            served.rows("consume", target, "--partition", p, "--to", "end")]


def fill(served, topic, *partitions):
    """Each partition is a list of key, value and relative timestamp."""
    with served.connect() as raw:
        create(raw, topic, len(partitions))
        for index, records in enumerate(partitions):
            append(raw, topic, *(
                batch([value], key=key, timestamp=NOW + at)
                for key, value, at in records), partition=index)


def values(rows, key):
    return [row["value"] for row in rows if row["key"] == key]


@pytest.mark.parametrize("padding", (0, 2000), ids=("small", "many fetches"))
def test_a_topic_that_has_grown_twice(served, topic, padding):
    keys = [b"k%d" % n for n in range(100)]
    served.run("topic", "create", topic, "--partitions", 2)
    for step, partitions in enumerate((2, 3, 5)):
        if step:
            served.run("topic", "alter", topic, "--partitions", partitions,
                       "--yes")
        send_confluent(
            served.broker.bootstrap, topic,
            [(key, b"%d " % (step * 20 + n) + b"x" * padding)
             for n in range(20) for key in random.sample(keys, len(keys))],
            partitioner="murmur2_random")
    found = collections.defaultdict(list)
    for row in copy(served, topic, 2):
        assert row["partition"] == java_partition(row["key"].encode(), 2)
        found[row["key"]].append(int(row["value"].split()[0]))
    assert len(found) == len(keys)
    assert [key for key in found if found[key] != list(range(60))] == []


def test_other_keys_with_later_timestamps_do_not_delay_a_key(served, topic):
    large = [(None, b"x" * 500_000, 900)] * 8  # so that the time decides
    fill(served, topic, [(b"k", b"new", 101), *large],
         [(b"other", b"ahead", 800), (b"k", b"old", 100), *large])
    rows = copy(served, topic, 1)
    assert values(rows, "k") == ["old", "new"] and len(rows) == 19


def test_a_partition_keeps_its_order_whatever_the_timestamps(served, topic):
    """The two keys wait for each other."""
    fill(served, topic, [(b"a", b"1", 9), (b"b", b"2", 2), (b"b", b"3", 1)],
         [(b"b", b"4", 8), (b"a", b"5", 3)])
    rows = served.consume(topic)
    assert [[row["value"] for row in rows if row["partition"] == p]
            for p in (0, 1)] == [["1", "2", "3"], ["4", "5"]]


def test_with_equal_timestamps_the_lower_partition_is_older(served, topic):
    fill(served, topic, [(b"a", b"new", 5)], [(b"k", b"old", 1)],
         [(b"k", b"new", 1), (b"a", b"old", 2)])
    rows = served.consume(topic)
    assert values(rows, "k") == values(rows, "a") == ["old", "new"]
