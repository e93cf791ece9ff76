"""Queues over all kinds of logs, and through views, masks and codecs."""
import pathlib
import random
import time

import calls
import pytest
import records
import share
from calls import delete_records
from launcher import Broker
import zstandard
from mirrors import KEPT, QUICK, compacted_pair, starter
from queueing import MASK, ROUTER, await_start
from share import RELEASE, offsets
from txn import Producer
from viewing import GERMAN, orders, packed, put
from views import DROPPER, Site
from waiting import until

pytestmark = pytest.mark.ours

PARITY = """return { api = 1, partition = function(_, _, _, record)
  return tonumber(record.value) % 2
end }"""
CONFIG = f"""
topics = {{
  masked = {{ serializers = {{ "mask" }} }},
  large = {{ serializers = {{ "mask" }} }},
  failing = {{ serializers = {{ "mask" }} }},
  slow = {{ serializers = {{ "mask" }} }},
  disabled = {{ serializers = {{ {{ "mask", on_fetch_error = "mark" }} }} }},
  coded = {{ serializers = {{ "msgpack" }} }},
  split = {{ partitions = 2, partitioner = "parity" }},
  orders = {{}}, words = {{}}, later = {{}},
}}
views = {{
  german = {{ from = "orders", {GERMAN}, select = {{ "id" }} }},
  skips = {{ from = "words", serializers = {{ "dropper" }},
            on_error = "skip" }},
  stops = {{ from = "words", serializers = {{ "dropper" }},
            on_error = "stop" }},
}}
groups = {{
  ["*"] = {{ queue = {{ start = "earliest", deliveries = 100, lock = "1h",
                        dead_letter = false }} }},
  ["routed*"] = {{ queue = {{ start = "earliest", router = "picky",
                              dead_letter = false }} }},
}}
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with starter(Broker) as start:
        yield Site(tmp_path_factory.mktemp("read"), mask=MASK, picky=ROUTER,
                   dropper=DROPPER, parity=PARITY).start(start, CONFIG, **QUICK)


@pytest.fixture
def bootstrap(site):
    return site.broker.bootstrap


def values(jobs):
    return [job.value for job in jobs]


def sent(member, count):
    """The batches of the next answer."""
    session, = member.sessions.values()
    session.start_fetch({}, count, 30000)
    part, = share.parts(session.connection.receive("ShareFetch", 2)).values()
    return list(records.batches(part["Records"]))


def test_only_a_small_part_of_a_large_batch_is_cut(bootstrap, raw, topic):
    calls.create(raw, topic)
    noise = [random.randbytes(1000) for _ in range(100)]
    put(raw, topic, [b"small"] * 10, noise)
    calls.append(raw, topic, packed(noise, "zstd"))
    with share.Member(bootstrap, topic, topic) as member:
        member.take(1)
        assert [[b.count for b in sent(member, n)] for n in (1, 11, 97)] == [
            [10], [8, 3], [100]]
        cut, = sent(member, 1)
        assert zstandard.decompress(cut.body, 9999) == records.record(
            0, None, noise[0])


@pytest.mark.slow(cover="has_view")
@pytest.mark.parametrize("has_view", [False, True])
@pytest.mark.parametrize("seed", range(10))
def test_each_committed_record_is_accepted_once(site, bootstrap, raw, seed,
                                                has_view):
    rng, topic, wanted = random.Random(seed), f"random{seed}{has_view}", set()
    calls.create(raw, topic, **{"segment.bytes": "1048576"})
    if has_view:
        site.apply(CONFIG +
                   f'views.v{topic} = {{ from = "{topic}", {GERMAN} }}')
    with Producer(bootstrap, topic) as producer:
        producer.init()
        for n in range(40):
            pattern = rng.choices("x.", k=rng.choice([1, 3, 40]))
            batch = orders(pattern, 100 * n, pad="p" * rng.choice([1, 9000]))
            producer.send(topic, *batch, gzipped=rng.random() < 0.3)
            if rng.random() < 0.3:
                producer.abort()
            else:
                producer.commit()
                wanted |= {v for v in batch if b"DE" in v or not has_view}
        producer.await_markers()
    share.configure(raw, topic, isolation="read_committed")
    with share.Member(bootstrap, topic, "v" * has_view + topic) as member:
        while wanted:
            jobs = member.take(min(rng.choice([1, 7, 300]), len(wanted)),
                               MaxBytes=rng.choice([1, 50000, 1 << 26]))
            rng.shuffle(jobs)
            member.acknowledge(jobs[1::2], RELEASE)
            member.acknowledge(jobs[::2])
            for job in jobs[::2]:
                wanted.remove(job.value)
        await_start(member, raw, calls.look_up(raw, topic, -1)[0])


def test_committed_only_sends_no_uncommitted_byte(bootstrap, raw, topic):
    calls.create(raw, topic, **{"tidemark.committed.only": "true"})
    with (Producer(bootstrap, topic) as producer,
          share.Member(bootstrap, topic, topic) as member):
        producer.init().send(topic, b"aborted")
        put(raw, topic, [b"a"])
        producer.send(topic, b"aborted")
        put(raw, topic, [b"b"])
        assert member.fetch() == []
        producer.abort()
        assert [batch.base for batch in sent(member, 9)] == [1, 3]


def test_a_mask_runs_for_the_router_and_the_receiver(bootstrap, raw):
    put(raw, "masked", [b"secret 1", b"secret 2", b"secret 3"])
    for name in "ann", "bob":
        with share.Member(bootstrap, "routed-mask", "masked",
                          client_id=name) as member:
            assert values(member.take(2)) == [
                f"{name} {n}".encode() for n in (1, 3)]


def test_a_mask_sees_only_the_wanted_records(site, bootstrap, raw):
    put(raw, "large", [b"secret" * 100] * 1000)
    with share.Member(bootstrap, "large", "large") as member:
        member.take(1)
        for _ in range(9):
            assert [b"secret" in b.body for b in sent(member, 1)] == [False]
    assert site.rows("select records from plugin_stats where topic = 'large'"
                     ) == [(1010,)]


def test_a_new_mask_covers_open_records(site, bootstrap, raw):
    put(raw, "later", [b"secret", b"secret fail", b"secret"])
    with share.Member(bootstrap, "later", "later") as member:
        member.acknowledge(member.take(1))
        site.apply(CONFIG + 'topics.later.serializers = { "mask" }')
        assert values(member.take(1)) == [b"raw"]
        site.apply(CONFIG + "topics.later.serializers = {}", "--allow-reveal")
        assert values(member.take(1)) == [b"secret fail"]


@pytest.mark.parametrize("name,bad", [
    ("failing", [b"secret fail"]),
    pytest.param("slow", [b"secret loop", b"spin"], marks=pytest.mark.slow)])
def test_later_records_pass_a_failed_record(bootstrap, raw, name, bad):
    put(raw, name, [b"a", *bad, b"b"])
    with share.Member(bootstrap, "routed-" + name, name) as member:
        jobs = member.take(2)
        assert values(jobs) == [b"a", b"b"]
        member.acknowledge(jobs)
        await_start(member, raw, 1)


@pytest.mark.slow
def test_a_queue_waits_for_a_disabled_mask(site, bootstrap, raw):
    put(raw, "disabled", [b"secret loop"] * 2, [b"secret"])
    until(lambda: calls.fetch(raw, "disabled") and
          "disabled: serializer mask is disabled" in site.broker.log())
    with share.Member(bootstrap, "disabled", "disabled") as member:
        assert member.fetch(wait=500) == []
        site.apply(CONFIG + 'topics.disabled.serializers = { "dropper" }',
                   "--allow-reveal")
        assert offsets(member.take(3)) == [0, 1, 2]


def test_a_router_sees_the_records_of_a_view(bootstrap, raw):
    put(raw, "orders", orders(".xx.x"), orders("." * 3000))
    with share.Member(bootstrap, "routed-view", "german") as member:
        jobs = member.take(2)
        assert values(jobs) == [b'{"id":1}', b'{"id":4}']
        member.acknowledge(jobs)
        await_start(member, raw, 3005)


def test_a_view_keeps_its_on_error(bootstrap, raw):
    put(raw, "words", [b"a", b"drop", b"fail", b"b"])
    for view, count, end in ("skips", 2, 4), ("stops", 1, 2):
        with share.Member(bootstrap, view, view) as member:
            member.acknowledge(member.take(count))
            await_start(member, raw, end)


def test_members_get_decoded_and_partitioned_records(bootstrap, raw):
    put(raw, "coded", [b'{"a":1}'])
    put(raw, "split", [b"0", b"1", b"2"])
    with share.Member(bootstrap, "coded", "coded", "split") as member:
        assert {job.value: job.partition for job in member.take(4)} == {
            b'{"a":1}': 0, b"0": 0, b"1": 1, b"2": 0}


def test_deleted_records_are_finished(bootstrap, raw, topic):
    calls.create(raw, topic)
    put(raw, topic, [b"v"] * 3, [b"v"] * 3)
    with share.Member(bootstrap, topic, topic) as member:
        member.acknowledge(member.take(2), RELEASE)
        delete_records(raw, topic, 4)
        jobs = member.take(2)
        assert offsets(jobs) == [4, 5]
        member.acknowledge(jobs)
        await_start(member, raw, 6)


def test_compaction_finishes_open_records(bootstrap, raw, topic):
    calls.create(raw, topic, **{"cleanup.policy": "compact", "segment.ms": "1",
                                "min.cleanable.dirty.ratio": "0"})

    def put_keys(*batches):
        for keys in map(bytes.split, batches):
            calls.append(raw, topic, records.batch(keys, key=keys))

    with share.Member(bootstrap, topic, topic) as member:
        put_keys(b"a", b"b c d", b"e")
        member.acknowledge(member.take(5), RELEASE)
        put_keys(b"a b d e")
        time.sleep(1.1)  # no segment is closed in its first second
        put_keys(b"f")
        until(lambda: calls.offsets(calls.fetch(raw, topic))[0] == 2)
        jobs = [member.take(1)[0] for _ in range(6)]
        assert offsets(jobs) == [2, 5, 6, 7, 8, 9]
        member.acknowledge(jobs)
        await_start(member, raw, 10)


@pytest.mark.slow
def test_a_queue_reads_over_the_gaps_of_a_mirror(tmp_path, start_broker):
    for one in compacted_pair(tmp_path, start_broker, "delete"):
        with one.connect() as raw:
            share.configure(raw, "g", start="earliest",
                            isolation="read_committed")
            with share.Member(one.bootstrap, "g", "t") as member:
                jobs = member.take(len(KEPT))
                assert [(j.offset, j.value.decode()) for j in jobs] == KEPT
                member.acknowledge(jobs)
                await_start(member, raw, 12)


@pytest.mark.slow
def test_a_queue_never_passes_damage(site, bootstrap, raw, topic):
    calls.create(raw, topic)
    put(raw, topic, [b"first"], [b"second"], [b"third"])
    path, = pathlib.Path(site.broker.dir()).glob(f"log/{topic}-0/*.log")
    time.sleep(1.1)  # the broker notices the change by the file's time
    with path.open("r+b") as file:
        file.seek(path.read_bytes().index(b"second"))
        file.write(b"S")
    with share.Member(bootstrap, topic, topic) as member:
        member.acknowledge(member.take(1))
        await_start(member, raw, 1)
        delete_records(raw, topic, 2)
        assert values(member.take(1)) == [b"third"]
