"""Serializers on a broker that is hurt: each record passes through one version
of its plugin, and ends up once in the topic or once in its dead letters."""
import signal

import pytest

import clients
import letters
from ask import new_producer, receive, send
from calls import append, delete, fetch, produce
from lane_clients import Producing
from lanes import TOPIC, Splitter, numbers
from letters import DLQ, read_both
from records import batch, batches, on_disk
from registries import AdminRegistry, framed, record
from short_run import ShortRun
from sifting import stored_batches, write_plugins
from suite import REAL_PLUGIN_TIME
from waiting import until

POLICY_VIOLATION, OUT_OF_ORDER = 44, 45
REFUSE_ALL = "b" * 16


class LettersRun(ShortRun):
    LOAD = letters.Letters
    FILES = {"topic": "/log/orders-0/", "journal": "/log/__lanes.orders-0/",
             "letters": "/log/orders.dlq-0/"}

    def __init__(self, node, *how):
        letters.configure(node)
        super().__init__(node, *how)


@pytest.mark.parametrize("file", LettersRun.FILES)
def test_killed_before_each_write_and_sync(each, file):
    for run, status in each(file, "kill", "write,sync", kind=LettersRun):
        assert status == -9
        run.live_on("nothing")


class LargeSplitter(Splitter):
    def batch(self, index):
        return batch([b"s-%d-" % number for number in range(800)],
                     producer=(*self.producer, 0))


def leave_only_a_receipt(node, stamp=None, kind=Splitter):
    """Kills the broker between the receipt of a batch and its parts."""
    arm = node.folder / "arm"
    if stamp is not None:
        letters.configure(node, stamp)
    node.start(FAULT_PATHS="/log/__lanes.orders-0/00000000000000000000.log",
               FAULT_CALLS="sync", FAULT_HOW="kill", FAULT_AT=1, FAULT_ARM=arm)
    with node.connect() as connection:
        producer = kind(new_producer(connection))
        arm.touch()
        producer.send(connection, 0)
        assert node.ended() == -9
    return producer


@pytest.mark.parametrize("before,after,stamp", (
    ("", ("2", REFUSE_ALL), b""), ("1", ("2", "k" * 16), b"2")))
def test_a_retry_keeps_the_verdicts_of_a_replaced_plugin(node, before, after,
                                                         stamp):
    producer = leave_only_a_receipt(node, before)
    letters.configure(node, *after)
    producer.run(node.start(), 1)
    assert read_both(node) == [[b"s-0-" + stamp, b"s-3-" + stamp], [b"s-1-"]]
    with node.connect() as connection:
        letter, = stored_batches(connection, DLQ)
    assert b"sift.lua:4: bad for v" + before.encode() in letter.body
    assert b"bad for v2" not in letter.body


def test_a_retry_through_a_slow_plugin_takes_turns(node):
    node.settings |= REAL_PLUGIN_TIME
    producer = leave_only_a_receipt(node, "1", LargeSplitter)
    write_plugins(node.folder / "plugins", sift=letters.script().replace(
        "  local n =", "  for _ = 1, 200000 do end\n  local n ="))
    producer.run(node.start(), 1)
    kept, dead = letters.wanted(800)
    assert read_both(node) == [[b"s-%d-1" % n for n in kept],
                               [b"s-%d-" % n for n in dead]]


def test_a_retry_is_encoded_by_the_new_codec(node):
    producer = leave_only_a_receipt(node, "")
    letters.configure(node, "", more='"msgpack"')
    producer.run(node.start(), 1)
    assert read_both(node) == [[b"s-0-", b"s-3-"], [b"s-1-"]]
    part, = on_disk(node.data / "log", TOPIC)
    assert next(part.records())[2] != b"s-0-"


def test_a_retry_that_encodes_survives_a_registration(node):
    def register(**fields):
        return AdminRegistry(node.data).register("s", record(**fields))

    letters.configure(node)
    write_plugins(node.folder / "plugins", sift=letters.script().replace(
        'record.value .. "1"', 'tm.schema.encode("s", { v = record.value })'))
    node.start()
    register(v="string")
    node.stop()
    producer = leave_only_a_receipt(node)
    node.start()
    second = register(v="string", n=("int", 1))
    register(n="int")  # the values do not fit this version
    producer.run(node, 1)
    assert read_both(node) == [
        [framed(second, b"\x08s-%d-\2" % n) for n in (0, 3)], [b"s-1-"]]


def test_a_retry_that_can_never_pass_gets_a_final_error(node):
    """The old plugin's output is lost, and the new one refuses the records."""
    producer = leave_only_a_receipt(node, "1")
    letters.configure(node, "2", REFUSE_ALL)
    with node.start().connect() as connection:
        part = produce(connection, TOPIC, producer.batch(0))
        assert part["ErrorCode"] == POLICY_VIOLATION
        assert "bad for v2" in part["ErrorMessage"]
        append(connection, TOPIC,
               batch([b"s-9-"], producer=(producer.producer[0], 1, 0)))
    assert read_both(node) == [[], [b"s-9-"]]


def test_a_receipt_does_not_vouch_for_other_records(node):
    producer = leave_only_a_receipt(node, "")
    with node.start().connect() as connection:
        send(connection, TOPIC,
             batch([b"s-1-"] * 4, producer=(*producer.producer, 0)))
        assert receive(connection)["ErrorCode"] == OUT_OF_ORDER
    assert read_both(node) == [[], []]


def test_a_retry_reaches_a_recreated_dead_letter_topic(node):
    producer = leave_only_a_receipt(node, "")
    with node.start().connect() as connection:
        delete(connection, DLQ)
    producer.run(node, 5)
    assert [numbers(v, "s") for v in read_both(node)] == letters.wanted(20)


def last_values(node):
    """Of the topic's last batch. Fetches fail while a new epoch begins."""
    with node.connect() as connection:
        data = fetch(connection, TOPIC)["Records"] or b""
    return [value for one in list(batches(data))[-1:]
            for _, _, value in one.records()]


def test_plugins_are_replaced_under_load(node):
    """Every other version also adds or removes a codec."""
    letters.configure(node, "0")
    client = Producing(clients.CONFLUENT, node.start().bootstrap, 0)
    try:
        for version in range(1, 7):
            letters.configure(node, str(version),
                              more='"msgpack"' * (version // 2 % 2))
            node.process.send_signal(signal.SIGHUP)
            until(lambda v=version: any(
                value.endswith(b"-%d" % v) for value in last_values(node)))
        client.finish()
    finally:
        client.over.set()
        client.process.kill()
        client.process.wait()
    kept, dead = read_both(node)
    assert [numbers(v, client.name) for v in (kept, dead)] == letters.wanted(
        client.count)
    stamps = [value.split(b"-")[2] for value in kept]
    assert stamps == sorted(stamps) and {len(s) for s in stamps} == {1}
    assert all(value.endswith(b"-") for value in dead)
