"""What `plan` says about a topic with `keep_order`, and without it."""
import json

import pytest

from calls import commit, create
from group_calls import enter, subscription
from serving import serving

pytestmark = pytest.mark.ours

KEEP = "partitioner = 'murmur2', keep_order = true"
COMPACT = ", config = { ['cleanup.policy'] = 'compact' }"
ORDERED = "keeps each key's order"
PLUGINS = {
    "leaves": "return function() end",
    "passes": "return { api = 1, on_produce = function() end }",
    "shows": "return { api = 1, on_fetch = function() end }",
}


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("order"), PLUGINS,
                 **{"coordinator.initial_rebalance_delay": 0}) as one:
        yield one


class Topic:
    """It has four partitions, and a record for each of 100 keys."""

    def __init__(self, served, name, keys, rest=""):
        self.served, self.name, self.rest = served, name, rest
        self.write(keys, 4)
        served.run("apply", "--yes")
        served.run("produce", name, "--records", data="".join(
            json.dumps({"key": f"k{n}", "value": "v"}) + "\n"
            for n in range(100)))

    def write(self, keys, partitions):
        self.served.config(f"topics = {{ ['{self.name}'] = {{ partitions = "
                           f"{partitions}, {keys} }} }} {self.rest}")

    def plan(self, keys, partitions=4, code=2):
        self.write(keys, partitions)
        return self.served.run("plan", code=code)[0]

    def items(self):
        return [row for row in self.served.rows("plan", code=2)
                if row.get("topic") == self.name]

    def add_reader(self, group, topic=None):
        with self.served.connect() as raw:
            joined = enter(raw, group, SessionTimeoutMs=120000, Protocols=[
                {"Name": "stream", "Metadata": subscription(self.name)}])
            member = {"GenerationId": joined["GenerationId"],
                      "MemberId": joined["MemberId"]}
            assert not raw.call("SyncGroup", 3, GroupId=group, Assignments=[],
                                **member)["ErrorCode"]
            for name in self.name, topic or self.name:
                assert not commit(
                    raw, group, name, 0, MemberId=joined["MemberId"],
                    GenerationIdOrMemberEpoch=joined["GenerationId"])


def test_an_ordered_change_names_its_readers_without_a_warning(served, topic):
    t = Topic(served, topic, KEEP, f"views = {{ v = {{ from = '{topic}' }} }}")
    assert f"{ORDERED}, and waits for no reader" in t.plan(KEEP, 8)
    t.add_reader("billing", "v")
    t.add_reader("audit")
    said = t.plan(KEEP, 8)
    assert (f'would go to another partition; {ORDERED}, and waits for group '
            '"audit", group "billing"') in said
    assert "warning:" not in said
    item, = t.items()
    assert item["keeps_order"] and item["readers"] == ["audit", "billing"]
    assert item["keys_moved"] > 0


@pytest.mark.parametrize("keys, partitions, is_ordered", (
    ("partitioner = 'crc32', keep_order = true", 4, True),
    (KEEP + ", active_partitions = 2", 4, True),
    (KEEP + ", serializers = { 'shows', 'passes' }", 4, True),
    (KEEP + ", active_partitions = 4", 8, False),
    (KEEP + ", serializers = { 'shows' }", 4, False),
    (KEEP + ", serializers = { { 'passes', mode = 'shadow' } }", 4, False),
    (KEEP + ", shadow_partitioner = 'crc32'", 4, False),
    ("partitioner = 'murmur2'", 8, False)), ids=range(8))
def test_only_a_new_partitioning_is_ordered(served, topic, keys, partitions,
                                            is_ordered):
    t = Topic(served, topic, KEEP)
    assert (ORDERED in t.plan(keys, partitions)) == is_ordered
    served.run("apply", "--yes")
    barriers = served.rows("sql", "select * from topic_history where "
                           f"topic = '{topic}' and name = 'barrier'")
    assert len(barriers) == is_ordered


def test_keep_order_counts_from_the_apply_that_sets_it(served, topic):
    t = Topic(served, topic, "partitioner = 'murmur2'")
    said = t.plan(KEEP)
    assert "; keep_order false -> true" in said and ORDERED not in said
    said = t.plan(KEEP, 8)
    assert ORDERED in said and "warning:" not in said


def test_a_compacted_topic_cannot_move_keys_in_order(served, topic):
    t = Topic(served, topic, KEEP)
    refusal = "keep_order cannot move the keys of a compacted topic"
    assert refusal in t.plan(KEEP + COMPACT, 8, code=1)
    assert refusal in t.plan(
        "partitioner = 'crc32', keep_order = true" + COMPACT, code=1)
    t.plan(KEEP + COMPACT + ", active_partitions = 4", 8)
    said = t.plan("partitioner = 'murmur2'" + COMPACT, 8)
    assert "old and deleted values of moved keys would stay" in said
    assert "to keep each key's order" not in said

    t.write("partitioner = 'crc32', keep_order = true", 4)
    served.run("apply", "--yes")
    served.run("topic", "alter", topic, "--config", "cleanup.policy=compact")
    assert refusal in " ".join(served.run(
        "plugin", "rollback", "crc32", "--topic", topic, "--yes", code=1))


def test_the_first_partitioner_needs_its_own_apply(served, topic):
    t = Topic(served, topic, "")
    assert ORDERED not in t.plan(KEEP)
    t.add_reader(topic)
    said = t.plan(KEEP, code=1)
    assert ("without new partitions, first apply only the partitioner that "
            "moves no key") in said
    assert 'partitioner = "murmur2"' in said
    assert "1 partitioner changed" in served.hang_up("config.lua again")


def test_the_warning_about_moved_keys_names_the_key(served, topic):
    t = Topic(served, topic, "")
    assert ("crc32 for librdkafka), then this change with keep_order = true"
            ) in t.plan("", 8)
    t.write("partitioner = 'murmur2'", 4)
    served.run("apply", "--yes")
    assert ("would go to another partition; to keep each key's order, set "
            "keep_order = true") in t.plan("partitioner = 'murmur2'", 8)


def test_records_that_follow_their_clients_get_a_warning(served, topic):
    keys = "partitioner = 'leaves', keep_order = true"
    assert "records could lose their order" in Topic(served, topic, keys).plan(
        keys, 8)


def test_the_state_of_kafka_streams_does_not_move(served, topic):
    t = Topic(served, topic, KEEP)
    with served.connect() as raw:
        create(raw, "count-store-changelog")
    t.add_reader("count")
    warning = 'warning: the state of the Kafka Streams group "count" would not'
    assert warning in t.plan(KEEP, 8)
    assert warning in t.plan("partitioner = 'murmur2'", 8)
