"""A mirror copies records with their offsets, or names the reason why not."""
import contextlib
import shutil
import socket
import struct

import calls
import pytest
import records
import txn
from mirrors import Site, await_same, log_of, setting
from proxy import Proxy
from txn import Producer
from waiting import until

pytestmark = pytest.mark.ours


@pytest.fixture
def source(tmp_path, start_broker):
    site = Site(tmp_path / "source", start_broker)
    site.run("topic", "create", "t", "--partitions", 1)
    return site


@pytest.fixture
def mirror_of(tmp_path, start_broker):
    return lambda servers: Site(tmp_path / "copy", start_broker,
                                setting(servers))


def same(source, copy):
    await_same(source.bootstrap, copy.bootstrap, "t")


def write(site, *values):
    with site.connect() as raw:
        calls.append(raw, "t", records.batch([v.encode() for v in values]))


def trim(site, offset):
    site.run("topic", "trim", "t", "--before", offset, "--yes")


@contextlib.contextmanager
def away(site):
    site.broker.kill()
    yield
    site.broker.restart()


def partitions(answer, topics="Responses"):
    return [p for topic in answer[topics] for p in topic["Partitions"]]


def test_records_and_transactions_keep_their_offsets(source, mirror_of):
    write(source, *"abc")
    write(source, *"def")
    trim(source, 4)
    with Producer(source.bootstrap, "id") as producer:
        producer.init()
        producer.send("t", b"aborted")
        producer.abort()
        producer.send("t", b"open")
        copy = mirror_of(source.bootstrap)
        same(source, copy)
        assert copy.values("t") == ["e", "f"]
        with away(copy):
            producer.commit()
            producer.await_markers()
    same(source, copy)
    assert [(r["offset"], r["value"]) for r in copy.read("t")] == [
        (4, "e"), (5, "f"), (8, "open")]
    trim(source, 10)
    same(source, copy)


@pytest.mark.parametrize("later", [
    ["new"], pytest.param([], marks=pytest.mark.slow)])
def test_a_transaction_whose_end_was_deleted_holds_up_nobody(
        source, mirror_of, later):
    copy = mirror_of(source.bootstrap)
    with Producer(source.bootstrap, "id") as producer:
        producer.init()
        producer.send("t", b"open")
        same(source, copy)
        with away(copy):
            producer.commit()
            producer.await_markers()
            write(source, *"abc")
            trim(source, 5)
            source.send("t", *later)
    same(source, copy)
    write(source, "last")
    assert copy.values("t", len(later) + 1) == [*later, "last"]
    assert 'deleted offsets 1 to 4 of "t-0"' in copy.broker.log()


@pytest.mark.parametrize("instead,state,says", [
    (["xyz", "more"], "stopped", "other records"),
    pytest.param(["wxyz"], "stopped", "other records", marks=pytest.mark.slow),
    pytest.param(["xyz"], "stopped", "other records", marks=pytest.mark.slow),
    pytest.param(["xy"], "waiting", "", marks=pytest.mark.slow),
    ([], "stopped", "ends before offset 6")])
def test_another_history_is_never_joined(source, mirror_of, tmp_path, instead,
                                         state, says):
    write(source, *"abc")
    source.broker.stop()
    shutil.copytree(source.data, tmp_path / "earlier")
    source.broker.restart()
    write(source, *"def")
    copy = mirror_of(source.bootstrap)
    same(source, copy)
    with away(copy):
        with away(source):
            shutil.rmtree(source.data)
            shutil.move(tmp_path / "earlier", source.data)
        for batch in instead:
            write(source, *batch)
    copy.mirrored("t", says, state=state, lag=None)
    write(source, *"123456")
    copy.mirrored("t", state="stopped")
    assert copy.values("t") == list("abcdef")
    copy.run("topic", "delete", "t", "--yes")
    same(source, copy)


@pytest.mark.slow
def test_copying_goes_on_when_the_source_is_back(source, mirror_of):
    write(source, "a")
    copy = mirror_of(source.bootstrap)
    same(source, copy)
    with away(source):
        copy.mirrored("t", source.bootstrap, state="waiting", lag=None)
    write(source, "b")
    same(source, copy)
    copy.mirrored("t", state="copying", lag=0, problem=None)


@pytest.mark.slow
def test_a_silent_source_delays_no_client(mirror_of):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        copy = mirror_of(address)
        copy.send("own", "a")
        assert copy.values("own") == ["a"]
        until(lambda: address in copy.run(
            "sql", "select problem from mirrors", "--json"))
        copy.broker.stop()
        copy.broker.assert_clean()


def with_base(base):
    return lambda data: struct.pack(">q", base) + data[8:]


@pytest.mark.slow
@pytest.mark.parametrize("damage", [
    lambda data: data[:-2] + b"!!", lambda data: data[:-2],
    with_base(1 << 40), with_base(-5)])
def test_a_damaged_answer_is_named_and_not_stored(source, mirror_of, damage):
    def spoil(answer):
        for part in partitions(answer):
            part["Records"] = part["Records"] and damage(part["Records"])

    write(source, *"abc")
    with Proxy(source.bootstrap, answers={"Fetch": spoil}) as proxy:
        copy = mirror_of(proxy.bootstrap)
        copy.mirrored("t", "damaged batch at offset 0", state="waiting")
        assert log_of(copy.bootstrap, "t") == (0, 0, [])
        del proxy.answers["Fetch"]
        same(source, copy)


@pytest.mark.slow
def test_a_source_without_sessions_and_ids_is_copied(source, mirror_of):
    """These are the versions of Kafka 1.0."""
    def age(answer):
        for api in answer["ApiKeys"]:
            api["MaxVersion"] = {1: 6, 2: 2, 3: 5}.get(api["ApiKey"],
                                                       api["MaxVersion"])

    with Proxy(source.bootstrap, answers={"ApiVersions": age}) as proxy:
        copy = mirror_of(proxy.bootstrap)
        for value in "ab":
            write(source, value)
            same(source, copy)
        source.run("topic", "delete", "t", "--yes")
        source.run("topic", "create", "t", "--partitions", 1)
        write(source, *"xyz")
        copy.mirrored("t", "truncated or replaced", state="stopped")
        assert copy.values("t") == ["a", "b"]


@pytest.mark.slow
def test_offsets_beyond_32_bits_stay(source, mirror_of):
    """The proxy shows the source's only batch at a far offset."""
    far = 100 << 30
    batch = records.batch([b"a", b"b"], base=far)
    asked = {}

    def listed(answer):
        for part in partitions(answer, "Topics"):
            part["Offset"] += far

    def note(request):
        for part in partitions(request, "Topics"):
            asked.update(part)

    def fetched(answer):
        for part in partitions(answer):
            part.update(ErrorCode=0, HighWatermark=far + 2, LogStartOffset=far,
                        Records=batch * (asked["FetchOffset"] < far + 2))

    write(source, "a", "b")
    with Proxy(source.bootstrap, {"Fetch": note},
               {"ListOffsets": listed, "Fetch": fetched}) as proxy:
        copy = mirror_of(proxy.bootstrap)
        until(lambda: (log_of(copy.bootstrap, "t") or [0])[0] == far)
    copy.broker.kill()
    copy.broker.restart()
    assert [r["offset"] for r in copy.read("t")] == [far, far + 1]
    with copy.connect() as raw:
        assert txn.last_stable_offset(raw, "t") == far + 2


@pytest.mark.slow
def test_damage_behind_the_last_copied_batch_is_named(source, mirror_of):
    """Each attempt first gets that good batch."""
    def spoil(answer):
        for part in partitions(answer):
            part["Records"] = (part["Records"] or b"").replace(b"good", b"evil")

    write(source, "a")
    write(source, "good")
    with Proxy(source.bootstrap, answers={"Fetch": spoil}) as proxy:
        copy = mirror_of(proxy.bootstrap)
        copy.mirrored("t", "damaged batch at offset 1", state="waiting")
        del proxy.answers["Fetch"]
        copy.mirrored("t", state="copying", lag=0, problem=None)


@pytest.mark.slow
def test_a_batch_may_exceed_a_lowered_segment_size(source, mirror_of):
    source.run("topic", "alter", "t", "--config", "max.message.bytes=3000000")
    for value in "a", "b" * 2000000, "c":
        write(source, value)
    source.run("topic", "alter", "t", "--config", "max.message.bytes=1000000",
               "--config", "segment.bytes=1048576")
    copy = mirror_of(source.bootstrap)
    same(source, copy)
    with away(copy):
        write(source, "d")
    same(source, copy)


@pytest.mark.slow
def test_a_mask_that_times_out_at_the_source_loses_no_value(source, mirror_of):
    config = 'topics = { t = { partitions = 1, serializers = { "mask" } } }'
    mask = """return { api = 1, on_fetch = function(r)
      while r.value == "%s" do end
      return r.value:upper() end }"""
    source.apply(config, mask=mask % "slow")
    write(source, "a")
    write(source, "slow", "slow", "slow", "b")
    copy = mirror_of(source.bootstrap)
    copy.mirrored("t", "a mask or decoder", state="waiting")
    assert "is disabled" not in source.broker.log()
    source.apply(config, mask=mask % "never")
    assert copy.values("t", 5) == ["A", "SLOW", "SLOW", "SLOW", "B"]


@pytest.mark.slow
def test_backlogs_take_turns_without_a_session(source, mirror_of):
    """The proxy's answers have room for one batch."""
    served = []

    def age(answer):
        for api in answer["ApiKeys"]:
            if api["ApiKey"] == 1:
                api["MaxVersion"] = 6

    def narrow(answer):
        filled = [part for part in partitions(answer) if part["Records"]]
        for part in filled:
            first = next(records.batches(part["Records"]))
            part["Records"] = part["Records"][:first.size * (part is filled[0])]
        served.extend(part["PartitionIndex"] for part in filled[:1])

    source.run("topic", "create", "wide", "--partitions", 100)
    with source.connect() as raw:
        for index in 0, 1:
            calls.append(raw, "wide", *[records.batch([b"x"])] * 100,
                         partition=index)
    with Proxy(source.bootstrap,
               answers={"ApiVersions": age, "Fetch": narrow}) as proxy:
        mirror_of(proxy.bootstrap)
        until(lambda: len(served) >= 200)
    assert "01" * 5 in "".join(map(str, served))


@pytest.mark.slow
def test_a_promoted_copy_has_a_standby(source, mirror_of, tmp_path,
                                       start_broker):
    """There, a copied and a later producer have one id, and its epoch falls."""
    def transact(site, epochs):
        with Producer(site.bootstrap, "id") as producer:
            for _ in range(epochs):
                producer.init()
            for end in producer.abort, producer.commit:
                producer.send("t", end.__name__.encode())
                end()
            producer.send("t", b"open")
            return producer.id

    copy = mirror_of(source.bootstrap)
    standby = Site(tmp_path / "standby", start_broker, setting(copy.bootstrap))
    first = transact(source, 5)
    same(source, standby)
    copy.run("mirror", "promote", "old", "--force", "--yes")
    assert transact(copy, 1) == first
    same(copy, standby)
    standby.run("mirror", "promote", "old", "--force", "--yes")
    write(standby, "local")
    assert standby.values("t", 3) == ["commit", "commit", "local"]
