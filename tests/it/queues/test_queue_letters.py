"""The dead letters of queues: in Kafka's form, and in TOPIC.dlq."""
import json
import pathlib
import random

import calls
import mirrors
import pytest
import records
import share
from calls import delete_records
from launcher import Broker
from queueing import MASK, ROUTER, await_start
from share import REJECT, RELEASE
from viewing import batches, put
from views import Site
from waiting import until

ENABLED = {"errors.deadletterqueue.group.enable": "true"}
UNREADABLE = b"withheld: serializers may hide a part of this letter"
CONFIG = """
topics = {
  jobs = {}, twice = {},
  viewed = { serializers = { "mask" } },
  keyed = { config = { ["cleanup.policy"] = "compact" } },
  masked = { serializers = { "mask" } },
  private = { serializers = { "mask" } },
  coded = { serializers = { "msgpack" } },
}
views = { ids = { from = "coded", select = { "id" } },
          all = { from = "viewed", on_error = "skip" } }
groups = {
  ["own*"] = { queue = { start = "earliest", dead_letter = true } },
  ["routed*"] = { queue = { start = "earliest", dead_letter = true,
                            router = "picky" } },
}
"""


def letters(raw, topic, count, partition=0):
    """(key, value, headers) of all letters, once there are so many."""
    found = []

    def has_all():
        part = calls.fetch(raw, topic, len(found), partition=partition)
        if not part["ErrorCode"]:
            found.extend(record[1:] for batch in batches(part)
                         for record in batch.records(headers=True))
        return len(found) >= count
    until(has_all)
    return found


def name_target(raw, group, copies="true", **more):
    share.configure(raw, group, start="earliest", **more, **{
        "errors.deadletterqueue.topic.name": f"dlq.{group}",
        "errors.deadletterqueue.copy.record.enable": copies})
    return f"dlq.{group}"


def await_problem(broker, text):
    until(lambda: text in str(calls.ask(
        pathlib.Path(broker.dir(), "admin.sock"), {"verb": "live.problems"})))


@pytest.mark.parametrize("copies", ["false", "true"])
def test_letters_have_the_form_of_kafka(bootstrap, raw, create, topic, copies):
    topic = "read-" + topic
    create(topic, 4)
    create(f"dlq.{topic}", 2, **ENABLED)
    target = name_target(raw, topic, copies, deliveries=2)
    calls.append(raw, topic, records.batch(
        [b"v"] * 2, key=b"k", headers=[[("h", b"1")]] * 2), partition=3)
    with share.Member(bootstrap, topic, topic) as member:
        for kind in REJECT, RELEASE, RELEASE:
            member.acknowledge(member.take(1), kind)
        found = letters(raw, target, 2, partition=1)
    for offset, message in enumerate([
            "Offset rejected by client.",
            "Offset delivery count exceeded the threshold."]):
        *record, headers = found[offset]
        assert record == ([b"k", b"v"] if copies == "true" else [None, None])
        assert list(headers.items()) == [
            (f"__dlq.errors.{name}", str(value).encode()) for name, value in [
                ("topic", topic), ("partition", 3), ("offset", offset),
                ("group", topic), ("delivery.count", offset + 1),
                ("message", message)]]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with mirrors.starter(Broker) as start:
        yield Site(tmp_path_factory.mktemp("letters"), mask=MASK,
                   picky=ROUTER).start(start, CONFIG)


@pytest.mark.ours
class TestOurLetters:
    @pytest.fixture
    def bootstrap(self, site):
        return site.broker.bootstrap

    def test_dlq_lists_shows_and_replays_them(self, site, bootstrap, raw):
        own = {"__dlq.errors.topic": b"of the client"}
        calls.append(raw, "jobs", records.batch(
            [b"v"], key=b"k", headers=[own.items()], gzipped=True))
        with share.Member(bootstrap, "own", "jobs") as member:
            member.acknowledge(member.take(1), REJECT)
            await_start(member, raw, 1)
        assert "jobs" in site.run("dlq", "list")
        assert "rejected by client" in site.run("dlq", "reasons", "jobs")
        assert "own (offset 0, deliveries 1)" in site.run("dlq", "show", "jobs")
        row = json.loads(site.run("dlq", "show", "jobs", "--json"))
        assert (row["stage"], row["group"], row["value"]) == (
            "queue", "own", "v")
        # Only a job whose queue is gone is appended.
        site.run("group", "delete", "own", "--yes")
        site.run("dlq", "replay", "jobs")
        assert letters(raw, "jobs", 2) == [(b"k", b"v", own)] * 2

    @pytest.mark.slow
    def test_a_replay_keeps_the_later_value(self, site, bootstrap, raw):
        calls.append(raw, "keyed", records.batch(
            [b"old", b"only", b"new"], key=[b"a", b"b", b"a"]))
        with share.Member(bootstrap, "own-keyed", "keyed") as member:
            member.acknowledge(member.take(2), REJECT)
            letters(raw, "keyed.dlq", 2)
            site.run("dlq", "replay", "keyed")
            assert len(letters(raw, "keyed", 3)) == 3
            jobs = member.take(3)
            member.acknowledge([j for j in jobs if j.offset < 2], REJECT)
            letters(raw, "keyed.dlq", 4)
        site.run("group", "delete", "own-keyed", "--yes")
        site.run("dlq", "replay", "keyed", code=1)
        assert letters(raw, "keyed", 4)[3:] == [(b"b", b"only", {})]

    def test_they_are_stored_whole_and_read_masked(self, site, bootstrap, raw):
        put(raw, "masked", [b"secret fail", b"secret dead"])
        with share.Member(bootstrap, "routed", "masked") as member:
            await_start(member, raw, 2)
        failed, dead = letters(raw, "masked.dlq", 2)
        assert (failed[1], dead[1]) == (UNREADABLE, b"raw dead")
        assert site.rows("select cast(value as text) from records "
                         "where topic = 'masked.dlq'") == [
                             ("secret fail",), ("secret dead",)]
        assert b"mask.lua:2" in failed[2]["tidemark.dlq.reason"]
        assert b"it is dead" in dead[2]["__dlq.errors.message"]

    def test_a_view_sends_the_whole_decoded_record(self, bootstrap, raw):
        put(raw, "coded", [b'{"id":1,"more":2}'])
        with share.Member(bootstrap, "own-view", "ids") as member:
            member.acknowledge(member.take(1), REJECT)
            (_, value, headers), = letters(raw, "coded.dlq", 1)
        assert json.loads(value) == {"id": 1, "more": 2}
        assert headers["__dlq.errors.topic"] == b"ids"

    def test_a_named_topic_gets_no_masked_data(self, bootstrap, raw):
        calls.create(raw, "dlq.private", **ENABLED)
        put(raw, "private", [b"secret fail", b"secret"])
        target = name_target(raw, "private")
        with share.Member(bootstrap, "private", "private") as member:
            member.acknowledge(member.take(1), REJECT)
            assert "secret" not in str(letters(raw, target, 2))

    def test_a_failed_mask_below_a_view_makes_a_letter(self, bootstrap, raw):
        put(raw, "viewed", [b"secret fail"])
        with share.Member(bootstrap, "own-all", "all") as member:
            await_start(member, raw, 1)
        assert letters(raw, "viewed.dlq", 1)[0][1] == UNREADABLE

    def test_a_reason_goes_only_with_its_record(self, bootstrap, raw):
        calls.create(raw, "quoted")
        calls.create(raw, "dlq.routed-quoted", **ENABLED)
        target = name_target(raw, "routed-quoted", "false")
        put(raw, "quoted", [b"dead"])
        with share.Member(bootstrap, "routed-quoted", "quoted") as member:
            await_start(member, raw, 1)
        assert "it is dead" not in str(letters(raw, target, 1))

    @pytest.mark.slow
    def test_groups_share_them_and_can_read_them(self, site, bootstrap, raw):
        put(raw, "twice", [b"v"])
        for n, topic in enumerate(["twice", "twice", "twice.dlq"]):
            with share.Member(bootstrap, f"own{n}", topic) as member:
                member.acknowledge(member.take(1), REJECT)
                until(lambda: calls.committed(raw, member.group) == {
                    (member.topics[0], 0): 1})
        assert [[json.loads(line)["group"] for line in site.run(
            "dlq", "show", topic, "--json").splitlines()]
            for topic in ("twice", "twice.dlq.dlq")] == [
                ["own0", "own1"], ["own2"]]

    @pytest.mark.slow
    @pytest.mark.parametrize("topic,other,text", [
        ("a" * 249, "unused", "too long"),
        ("b" * 248, "b" * 248 + ".", "too long"),
        ("mine", "mine.dlq", "is compacted"),
        ("dlq.own-d", "spare", "the queue reads")], ids=lambda text: text[:9])
    def test_an_unfit_target_is_named(self, site, raw, topic, other, text):
        group = "own-" + topic[0]
        calls.create(raw, topic, 1 + (text == "too long"), **ENABLED)
        calls.create(raw, other, **{"cleanup.policy": "compact"})
        if topic.startswith("dlq."):
            name_target(raw, group)
        put(raw, topic, [b"v"])
        with share.Member(site.broker.bootstrap, group, topic) as member:
            member.acknowledge(member.take(1), REJECT)
            assert member.fetch(wait=1000) == []
            await_problem(site.broker, text)
        assert calls.fetch(raw, other, partition=1)["ErrorCode"]
        calls.delete(raw, topic)

    @pytest.mark.slow
    def test_a_copy_has_its_own_letters(self, tmp_path, start_broker):
        source = mirrors.Site(tmp_path / "source", start_broker)
        with source.connect() as raw:
            calls.create(raw, "t")
            put(raw, "t", [b"v"])
        copy = mirrors.Site(tmp_path / "copy", start_broker, mirrors.setting(
            source.bootstrap) + """ groups = { g = { queue = {
            start = "earliest", dead_letter = true } } }""")
        with (share.Member(copy.bootstrap, "g", "t") as member,
              copy.connect() as raw):
            member.acknowledge(member.take(1), REJECT)
            assert letters(raw, "t.dlq", 1)[0][1] == b"v"

    @pytest.mark.slow
    def test_a_record_waits_for_its_target(self, site, bootstrap, raw):
        calls.create(raw, "waits")
        calls.create(raw, "dlq.waits", **ENABLED)
        target = name_target(raw, "waits")
        calls.delete(raw, target)
        calls.create(raw, target)
        put(raw, "waits", [b"deleted", b"kept"])
        with share.Member(bootstrap, "waits", "waits") as member:
            member.acknowledge(member.take(2), REJECT)
            assert member.fetch(wait=300) == letters(raw, target, 0) == []
            until(lambda: "waits-0: cannot write dead letters"
                  in site.broker.log())
            delete_records(raw, "waits", 1)
            site.run("topic", "alter", target, "--config",
                     "errors.deadletterqueue.group.enable=true")
            await_start(member, raw, 2)
        assert [one[1] for one in letters(raw, target, 1)] == [b"kept"]

    @pytest.mark.parametrize("segment", [1 << 30, 1 << 20])
    def test_the_largest_record_blocks_nothing(self, bootstrap, raw, segment):
        topic = f"large{segment}"
        values = [b"a", random.randbytes(1048588 - 72), *[b"b"] * 5000]
        calls.create(raw, topic)
        calls.create(raw, f"dlq.{topic}", **ENABLED,
                     **{"segment.bytes": str(segment)})
        target = name_target(raw, topic)
        put(raw, topic, values[:1], values[1:2], values[2:])
        with share.Member(bootstrap, topic, topic) as member:
            member.acknowledge(member.take(len(values)), REJECT)
            await_start(member, raw, len(values))
        found = letters(raw, target, len(values))
        if segment == 1 << 20:
            assert b"too large" in found[1][2]["tidemark.mark"]
            values[1] = None
        assert [one[1] for one in found] == values
