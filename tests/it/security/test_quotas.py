"""Quotas: throttle times, muting, and Kafka's two requests about them.

The rates are so low that the time which a test takes changes little."""
import contextlib
import json

import pytest

import calls
from config_calls import CONSUME, PRODUCE, alter_quotas, limit
from http_clients import LISTENER, Pages, value
from kafka_tools import CONFIGS, tool
from launcher import Broker
from records import batch
from secure import BOSS, Secure, running
from waiting import until
from wire import Closed, Connection

pytestmark = pytest.mark.ours

PERCENT = "request_percentage"
WINDOW_MS = 10000


@pytest.fixture(scope="module")
def broker():
    started = Broker({"limits.loops": 2, **LISTENER})
    yield started
    started.stop()
    started.assert_clean()
    started.run("rm", started.handle)


@pytest.fixture
def raw(broker, topic):
    with Connection(broker.bootstrap) as connection:
        calls.create(connection, topic)
        yield connection


def describe(connection, *components, strict=False):
    answer = connection.call(
        "DescribeClientQuotas", 1, Strict=strict, Components=[
            {"EntityType": t, "MatchType": m, "Match": n}
            for t, m, n in components])
    return answer["ErrorCode"] or {
        tuple(e["EntityName"] for e in one["Entity"]):
        {v["Key"]: v["Value"] for v in one["Values"]}
        for one in answer["Entries"]}


def produce(connection, topic, size):
    """The throttle time."""
    answer = connection.call(
        "Produce", 9, **calls.to_produce(topic, batch([b"x" * size])))
    assert answer["Responses"][0]["PartitionResponses"][0]["ErrorCode"] == 0
    return answer["ThrottleTimeMs"]


def test_a_producer_is_served_and_told_to_wait(broker, raw, topic):
    limit(raw, topic, **{PRODUCE: 100})
    fields = calls.to_produce(topic, batch([b"x" * 100000]))
    with Connection(broker.bootstrap, client_id=topic) as first:
        size = len(first.frame("Produce", 9, **fields)) - 4
        assert produce(first, topic, 100000) == size * 10 - WINDOW_MS
    for _ in range(2):  # one on each loop
        with Connection(broker.bootstrap, client_id=topic) as other:
            assert produce(other, topic, 1) > 500000
    assert produce(raw, topic, 100000) == 0
    metrics = Pages(broker).metrics()
    assert value(metrics, "throttled_requests_total", request="Produce") >= 3
    assert value(metrics, "throttled_seconds_total", request="Produce") > 1900
    limit(raw, topic, **{PRODUCE: None})
    with Connection(broker.bootstrap, client_id=topic) as free:
        assert produce(free, topic, 100000) == 0


@pytest.mark.parametrize("acks", [0, -1])
def test_a_throttled_connection_is_not_read(broker, raw, topic, acks):
    limit(raw, topic, **{PRODUCE: 1})
    fields = calls.to_produce(topic, batch([b"x" * 1000]), acks=acks)
    with Connection(broker.bootstrap, client_id=topic) as eager:
        eager.socket.sendall(b"".join(
            eager.frame("Produce", 9, **fields) for _ in range(5)))
        assert calls.offsets(calls.fetch(raw, topic, wait=15000, low=1)) == [0]
        for offset in (1, 2):
            part = calls.produce(raw, topic, batch([b"y"]))
            assert part["BaseOffset"] == offset


def test_a_muted_connection_goes_on_afterwards(broker, raw, topic):
    limit(raw, topic, **{PRODUCE: 50000})
    with Connection(broker.bootstrap, client_id=topic) as eager:
        sent = [eager.send("Produce", 9, **calls.to_produce(
            topic, batch([b"x" * size]))) for size in (505000, 2000, 2000)]
        answers = [eager.receive("Produce", 9, one) for one in sent]
    assert 100 < answers[0]["ThrottleTimeMs"] < 110
    assert calls.look_up(raw, topic, -1)[0] == 3


def test_a_fetch_over_the_quota_is_empty_and_keeps_its_session(
        broker, raw, topic):
    calls.append(raw, topic, *[batch([b"x" * 50000])] * 3)
    limit(raw, topic, **{CONSUME: 100})
    with Connection(broker.bootstrap, client_id=topic) as reader:
        first = reader.call("Fetch", 11, SessionEpoch=0,
                            **calls.to_fetch(topic))
        # The first batch always fits, or the consumer would never advance.
        assert calls.offsets(first["Responses"][0]["Partitions"][0]) == [0]
        assert first["ThrottleTimeMs"] == 0 and first["SessionId"] != 0
        second = reader.call("Fetch", 11, SessionId=first["SessionId"],
                             SessionEpoch=1, **calls.to_fetch(topic, 1))
    assert (second["ErrorCode"], second["Responses"]) == (0, [])
    assert second["SessionId"] == first["SessionId"]
    assert 250000 < second["ThrottleTimeMs"] < 502000
    with Connection(broker.bootstrap, client_id=topic) as reader:
        full = reader.call("Fetch", 11, SessionEpoch=0, **calls.to_fetch(topic))
    assert (full["Responses"], full["SessionId"]) == ([], 0)
    assert 0 < full["ThrottleTimeMs"] <= second["ThrottleTimeMs"], "not counted"


def test_quotas_are_described_by_kafkas_filters(raw, request):
    # It would come before the quotas of the other tests.
    request.addfinalizer(lambda: alter_quotas(raw, {"user": None},
                                              **{CONSUME: None}))
    for number, names in enumerate((
            {"user": "ada"}, {"user": None}, {"user": "ada", "client-id": "x"},
            {"user": "bob", "client-id": None})):
        assert alter_quotas(raw, names,
                            **{CONSUME: 1e9 + number})["ErrorCode"] == 0
    assert alter_quotas(raw, {"user": "eve"}, True,
                        **{PRODUCE: 5})["ErrorCode"] == 0
    ada, anybody = ("user", 0, "ada"), ("user", 2, None)
    assert describe(raw, ada, strict=True) == {("ada",): {CONSUME: 1e9}}
    assert set(describe(raw, ada)) == {("ada",), ("x", "ada")}
    assert set(describe(raw, anybody, strict=True)) == {("ada",), (None,)}
    assert set(describe(raw, ("user", 1, None))) == {(None,)}
    assert set(describe(raw, anybody, ("client-id", 1, None))) == {
        (None, "bob")}
    assert describe(raw, ("user", 0, "*")) == {}
    assert describe(raw, ("ip", 2, None)) == {}
    assert describe(raw, ada, ada) == describe(raw, ("user", 0, None)) == 42
    assert describe(raw, ("team", 2, None)) == 35
    assert describe(raw, ("", 2, None)) == 42


def test_a_quota_that_is_not_enforced_is_refused_by_name(raw):
    for names, rates, words in (
            ({"user": "a"}, {"controller_mutation_rate": 5}, "mutation_rate"),
            *(({"user": "a"}, {PERCENT: share}, "above 0")
              for share in (0, -1, float("inf"), float("nan"))),
            ({"ip": "10.0.0.1"}, {"connection_creation_rate": 5}, '"ip"'),
            ({"user": "*"}, {PRODUCE: 5}, "--entity-default"),
            ({}, {PRODUCE: 5}, "needs a user"),
            *(({"user": "a"}, {PRODUCE: rate}, "whole number")
              for rate in (0, -1, 1.5, 1e19, float("nan")))):
        entry = alter_quotas(raw, names, **rates)
        assert entry["ErrorCode"] == 42 and words in entry["ErrorMessage"]
    assert describe(raw, ("user", 0, "a")) == {}


def test_removing_a_quota_that_is_not_enforced_succeeds(raw):
    """Tools that declare quotas remove each key that they do not set."""
    assert alter_quotas(raw, {"user": "op"}, controller_mutation_rate=None, **{
        PRODUCE: 2.0 ** 63, CONSUME: 7})["ErrorCode"] == 0
    assert describe(raw, ("user", 0, "op")) == {
        ("op",): {PRODUCE: 2.0 ** 63, CONSUME: 7}}
    assert alter_quotas(raw, {"user": "op"}, **{PRODUCE: None, CONSUME: None})[
        "ErrorCode"] == 0


def test_request_percentage_is_stored_and_slows_nobody(broker, raw, topic):
    def values():
        told = describe(raw, ("client-id", 0, topic))
        return list(told[topic,].items()) if told else None

    limit(raw, topic, **{PRODUCE: 5, CONSUME: 6, PERCENT: 1e-9})
    assert values() == [(CONSUME, 6), (PERCENT, 1e-9), (PRODUCE, 5)]
    limit(raw, topic, **{PRODUCE: None, CONSUME: None})
    assert values() == [(PERCENT, 1e-9)]
    with Connection(broker.bootstrap, client_id=topic) as free:
        assert produce(free, topic, 100000) == 0
    limit(raw, topic, **{PERCENT: None})
    assert values() is None


def test_commands_show_request_percentage_and_apply_keeps_it(
        start_broker, tmp_path):
    def apply(quotas):
        config.write_text(f"security = {{ quotas = {{ {quotas} }} }}")
        run("apply", "--yes", "--config", config)
        assert "quota" not in run("plan", "--config", config)

    config = tmp_path / "config.lua"
    broker = start_broker()
    run = Secure(broker).run
    with Connection(broker.bootstrap) as raw:
        limit(raw, "etl", **{PERCENT: 12.5})
        assert "12.5 (not enforced)" in run("quota", "list")
        assert json.loads(run("quota", "list", "--json"))[PERCENT] == 12.5
        assert json.loads(run("sql", "--json", f"select {PERCENT} from quotas")
                          ) == {PERCENT: 12.5}
        exported = run("export")
        assert "-- left out: request_percentage = 12.5" in exported
        assert "client_id =" not in exported
        apply('{ client_id = "etl", produce = 70000 }')
        assert describe(raw) == {("etl",): {PRODUCE: 70000, PERCENT: 12.5}}
        limit(raw, "etl", **{PERCENT: 20})
        apply("")
        assert describe(raw) == {("etl",): {PERCENT: 20}}
        run("quota", "set", "--client-id", "etl", "--consume", 9)
        run("quota", "remove", "--client-id", "etl", "--consume")
        assert describe(raw) == {("etl",): {PERCENT: 20}}
        run("quota", "remove", "--client-id", "etl")
        assert describe(raw) == {}


def test_kafka_configs_sets_a_quota(broker, raw):
    tool(CONFIGS, "--bootstrap-server", broker.bootstrap, "--alter", "--client",
         "etl", "--add-config", f"{PRODUCE}=1024")
    assert describe(raw, ("client-id", 0, "etl")) == {("etl",): {PRODUCE: 1024}}


@pytest.mark.slow
def test_kafka_configs_describes_and_removes_a_quota(broker, raw):
    def configs(*args):
        return tool(CONFIGS, "--bootstrap-server", broker.bootstrap,
                    "--client", "web", *args)

    limit(raw, "web", **{CONSUME: 2048})
    assert f"{CONSUME}=2048.0" in configs("--describe")
    configs("--alter", "--delete-config", CONSUME)
    assert describe(raw, ("client-id", 0, "web")) == {}


def test_a_users_quota_holds_for_all_its_clients_but_not_for_admin_sock(topic):
    with running() as secure:
        secure.add_user("shop", "--write", topic)
        secure.run("topic", "create", topic)
        secure.run("quota", "set", "--user", "*", "--produce", "100")
        with secure.connect("shop", client_id="one") as one:
            entry = alter_quotas(one, {"user": "shop"}, **{PRODUCE: 1e9})
            assert entry["ErrorCode"] == 31
            assert describe(one) == 31
            assert produce(one, topic, 100000) > 990000
        with secure.connect("shop", client_id="two") as two:
            assert produce(two, topic, 1) > 500000
        with secure.connect(BOSS) as boss:
            assert produce(boss, topic, 1) == 0
        secure.run("produce", topic, data=("x" * 500000 + "\n") * 6)


@pytest.mark.slow
def test_a_mute_does_not_count_as_a_slow_frame(start_broker, topic):
    broker = start_broker(**{"limits.frame_wait": "2s"})
    with Connection(broker.bootstrap, client_id="eager") as eager:
        calls.create(eager, topic)
        limit(eager, "eager", **{PRODUCE: 1000})
        first, second = (eager.frame("Produce", 9, **calls.to_produce(
            topic, batch([b"x" * size]))) for size in (14000, 1000))
        eager.socket.sendall(first + second[:500])
        assert eager.receive("Produce", 9, eager.correlation - 1)[
            "ThrottleTimeMs"] > 4000
        assert not eager.ended(3)
        eager.socket.settimeout(60)
        eager.socket.sendall(second[500:])
        assert eager.receive("Produce", 9)["ThrottleTimeMs"] > 0


@pytest.mark.slow
def test_muted_connections_leave_memory_for_others(start_broker, topic):
    """Each has begun a second request, so it keeps the block of its first."""
    broker = start_broker(**{"limits.frame_wait": "2s",
                             "limits.memory": "16MiB"})

    def connect(client_id):
        return stack.enter_context(
            Connection(broker.bootstrap, client_id=client_id))

    def is_served(connection, more=b""):
        frame = connection.frame("Produce", 9, **calls.to_produce(
            topic, batch([b"x" * 600000])))
        try:
            connection.socket.sendall(frame + more)
            return connection.receive("Produce", 9)
        except (Closed, ConnectionError):
            return None

    with contextlib.ExitStack() as stack:
        free = connect("free")
        calls.create(free, topic)
        limit(free, "eager", **{PRODUCE: 1})
        for _ in range(12):
            is_served(connect("eager"), b"\0\0")
        before_frame_wait = 20
        until(lambda: is_served(connect("free")), before_frame_wait)
