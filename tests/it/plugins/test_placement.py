"""A partitioner places each record, whatever its batch is, or the producer
waits. The checker judges what a reader gets."""
import concurrent.futures
import json
import select

import pytest

import calls
from carts import java_partition, pairs, send_confluent, send_python
from pages import page
from reader_check import Ledger, printed
from records import batch
from serving import serving
from sifting import stored
from suite import REAL_PLUGIN_TIME
from waiting import until

pytestmark = pytest.mark.ours

NOT_LEADER, POLICY_VIOLATION = 6, 44
SPIN = "local function spin(n) for _ = 1, n do end end\n"
KEEPS_LOOPS = '{ "loops", on_error = "keep" }'
PLUGINS = {
    # About 15 microseconds for a record, of the 20 that it may take.
    "costly": SPIN + """return function(key, all)
  spin(3000)
  return tonumber(key) % #all
end""",
    "loops": """return function(key, all)
  local id = tonumber(key)
  while id < 0 do end
  return id % #all
end""",
    # Each batch leaves more in ctx.batch than the plugin's memory holds.
    "hoards": """return function(key, all, _, _, ctx)
  ctx.batch[key] = key:rep(200)
  return tonumber(key) % #all
end""",
    "signed": """return { api = 1, options = { key = { type = "secret" } },
  partition = function(key, all) return tonumber(key) % #all end }""",
    # 10 ms for a record, or more on a slow machine.
    "slow": """return function(key, all)
  local text = ("x"):rep(100000)
  for _ = 1, 150 do tm.hash.crc32(text:upper()) end
  return 1
end""",
}


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("placement"), PLUGINS,
                 **REAL_PLUGIN_TIME, **{"limits.plugin_threads": 1}) as one:
        yield one


def declare(served, topic, partitioner, partitions=4):
    served.declare(topic, "", f"partitions = {partitions}, "
                              f"partitioner = {partitioner}")


def by_number(topic, partitions=4):
    """A record with a negative key stays in partition 0."""
    return Ledger(topic, lambda key, _: max(key, 0) % partitions)


def numbered(ledger, keys, producer="p"):
    return pairs([ledger.add(producer, key, b"%d" % len(ledger.sent), lane=0)
                  for key in keys])


def as_batch(records, **more):
    return batch([value for _, value in records],
                 key=[key for key, _ in records], **more)


def check(served, ledger):
    ledger.assert_exact(printed(served.consume(ledger.topic)))


def stats(served, topic):
    row, = (row for row in served.rows("plugin", "stats")
            if row["topic"] == topic)
    return row


def findings(served, topic):
    done = served.spawn("doctor", "--json")
    rows = map(json.loads, done.communicate(timeout=120)[0].splitlines())
    return [row for row in rows if f'topic "{topic}"' in row["text"]]


def test_the_recipe_of_the_manual_places_a_large_batch(served, topic):
    recipe = page("plugins/LIBRARY.md").split("-- plugins/rendezvous.lua\n")[1]
    served.plugin("rendezvous", recipe.split("```")[0])
    declare(served, topic, '"rendezvous"', 36)
    keys = [b"k%d" % n for n in range(1000)]
    with served.connect() as raw:  # small batches tell the rule's results
        for at in range(0, len(keys), 50):
            calls.append(raw, topic, batch(keys[at:at + 50],
                                           key=keys[at:at + 50]))
    first = printed(served.consume(topic))
    homes = {record.key: record.partition[1] for record in first}
    ledger = Ledger(topic, lambda key, _: homes[key])
    send_python(served.broker.bootstrap, topic, pairs([
        ledger.add("p", keys[n % 1000], b"%d" % n, lane=0)
        for n in range(40_000)]), 0, batch_size=500_000, linger_ms=60_000)
    ledger.assert_exact(set(printed(served.consume(topic))) - set(first))
    assert not findings(served, topic)


@pytest.mark.parametrize("plugin", ("costly", "hoards"))
def test_a_batch_of_many_turns_is_placed(served, topic, plugin):
    declare(served, topic, f'{{ "{plugin}", on_error = "reject" }}')
    ledger = by_number(topic)
    send_confluent(served.broker.bootstrap, topic,
                   numbered(ledger, range(30_000)), 0, linger_ms=60_000)
    check(served, ledger)
    assert stats(served, topic)["failed"] == 0


def test_looping_records_fail_alone_and_doctor_reports_them(served, topic):
    declare(served, topic, KEEPS_LOOPS)
    ledger = by_number(topic)
    with served.connect() as raw:
        for keys in [[1, -1, 2]] * 10 + [[-1, 1, -2, 2, -3, 3] * 30, range(99)]:
            calls.append(raw, topic, as_batch(numbered(ledger, keys)))
    check(served, ledger)
    assert stats(served, topic)["left_alone"] == 0
    finding, = findings(served, topic)
    assert "has failed for 100 records on broker 1" in finding["text"]
    assert "tidemark plugin errors" in finding["remedy"]


def has_answer(connection):
    return bool(select.select([connection.socket], [], [], 0)[0])


def test_an_endless_script_holds_up_only_its_own_producer(served, topic):
    """The looping batch needs minutes. Deleting its topic ends it."""
    other = f"{topic}-other"
    for name in topic, other:
        declare(served, name, KEEPS_LOOPS)
    with served.connect() as bad, served.connect() as good:
        first = calls.producer_id(bad)
        bad.send("Produce", 9, **calls.to_produce(topic, batch(
            [b"v"] * 50_000, key=b"-1", producer=(first, 0, 0)),
            timeout_ms=600_000))
        for name in other, topic:
            ledger, producer = by_number(name), calls.producer_id(good)
            for at in range(0, 50, 5):
                calls.append(good, name, as_batch(
                    numbered(ledger, range(5)), producer=(producer, 0, at)))
            check(served, ledger)
        assert not has_answer(bad)
        calls.delete(good, topic)
        answer = bad.receive("Produce", 9)
    assert answer["Responses"][0]["PartitionResponses"][0]["ErrorCode"] != 0


def test_a_batch_that_its_plain_producer_has_given_up_is_not_stored(
        served, topic):
    declare(served, topic, KEEPS_LOOPS)
    with served.connect() as raw:
        answer = raw.call("Produce", 9, **calls.to_produce(
            topic, batch([b"v"] * 50_000, key=b"-1"), timeout_ms=1))
    part = answer["Responses"][0]["PartitionResponses"][0]
    assert part["ErrorCode"] == NOT_LEADER
    assert "too slow for the request's timeout" in part["ErrorMessage"]
    assert served.consume(topic) == []
    assert "too slow for 50000 records" in findings(served, topic)[0]["text"]


def test_a_rejected_batch_gets_no_further_turns(served, topic):
    declare(served, topic, '{ "loops", on_error = "reject" }')
    with served.connect() as raw:
        part = calls.produce(raw, topic, batch([b"v"] * 50_000, key=b"-1"))
    assert part["ErrorCode"] == POLICY_VIOLATION
    assert stats(served, topic)["failed"] == 1


def test_producers_wait_while_the_plugin_is_not_loaded(tmp_path):
    secret = tmp_path / "key"
    secret.write_text("k")
    with serving(tmp_path, PLUGINS) as served:
        served.config("topics = {}\n" + "".join(
            f"""topics.{word} = {{ partitions = 4, partitioner = {{ "signed",
                on_error = "{word}", key = secret "file:{secret}" }} }}\n"""
            for word in ("keep", "murmur2", "reject")))
        served.run("apply", "--yes")
        secret.unlink()
        served.broker.restart()
        with served.connect() as raw:
            parts = {word: calls.produce(raw, word, batch([b"v"], key=b"1"))
                     for word in ("keep", "murmur2", "reject")}
            assert stored(raw, "murmur2", java_partition(b"1", 4)) == [b"v"]
        assert [part["ErrorCode"] for part in parts.values()] == [
            NOT_LEADER, 0, NOT_LEADER]
        assert "could not be loaded" in parts["keep"]["ErrorMessage"]
        for word in "keep", "reject":
            assert "its producers wait" in findings(served, word)[0]["text"]
        ledger = by_number("keep")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            sending = [
                pool.submit(send, served.broker.bootstrap, "keep",
                            numbered(ledger, range(3000), send.__name__), 0,
                            **small)
                for send, small in (
                    (send_confluent, {"batch_num_messages": 100}),
                    (send_python, {"batch_size": 2000}))]
            until(lambda: stats(served, "keep")["batches"] > 20)
            assert served.consume("keep") == []
            assert stats(served, "keep")["failed"] == 0
            secret.write_text("k")
            served.run("apply", "--yes")
            for one in sending:
                one.result()
        check(served, ledger)


@pytest.mark.parametrize("factor,home", ((1, 0), (100, 1)))
def test_one_setting_multiplies_the_time_limits(tmp_path, factor, home):
    with serving(tmp_path, PLUGINS,
                 **{"limits.plugin_time_factor": factor}) as served:
        declare(served, "t", '{ "slow", on_error = "keep" }')
        with served.connect() as raw:
            calls.append(raw, "t", batch([b"v"]))
            assert stored(raw, "t", home) == [b"v"]
