"""`narrow`: chosen producers see one partition, keep their order, and cannot
consume. `doctor` advises it, and a running client keeps its list."""
import json
import re
import zlib

import confluent_kafka
import pytest

import calls
import carts
import clients
import group_calls
import share_calls
from carts import java_partition, pairs, send_confluent, send_python
from heartbeats import Member as Beating
from pages import page
from reader_check import Ledger, consumed, printed
from records import batch
from secure import BOSS, running
from serving import serving
from transactor import Transactor
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

DENIED = 29  # TOPIC_AUTHORIZATION_FAILED
PARTITIONS = 8
NARROW = 'narrow = { client_ids = { "shop*" } }'
BY_CUSTOMER = page("plugins/PARTITIONERS.md").split(
    "-- plugins/by-customer.lua\n")[1].split("```")[0]
PLUGINS = {
    "by-customer": BY_CUSTOMER,
    "by-key": "return function(key, all, available, record, ctx)\n"
              "  return tm.hash.crc32(key .. '!') % #all end",
    "by-sender": "return function(_, _, _, _, ctx)\n"
                 "  return #ctx.client_id % 2 end",
    "leaves": "return function() end",
    "fails": "return function() error('no') end",
    "stays": "return function(_, _, _, record) return record.partition end",
    "own": """local narrow
return { api = 1, options = { narrow = { type = "integer", required = true } },
  init = function(options) narrow = options.narrow end,
  partition = function() return narrow end }""",
}


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("narrow"), PLUGINS) as one:
        yield one


def write(served, topic, partitioner):
    served.config(f'topics = {{ ["{topic}"] = {{ partitions = {PARTITIONS}, '
                  f"partitioner = {partitioner} }} }}")


def declare(served, topic, partitioner=f'{{ "by-customer", {NARROW} }}'):
    write(served, topic, partitioner)
    served.run("apply", "--yes")


def connect(served, client_id):
    return Connection(served.broker.bootstrap, client_id=client_id)


def listed(connection, topic):
    answer = connection.call("Metadata", 9, Topics=[{"Name": topic}],
                             AllowAutoTopicCreation=False)
    return len(answer["Topics"][0]["Partitions"])


def findings(served, topic, code=0):
    return [row for row in served.rows("doctor", code=code)
            if f'topic "{topic}"' in row["text"]]


@pytest.mark.parametrize("send", (send_confluent, send_python))
def test_the_advice_of_doctor_restores_the_order(served, topic, send):
    boot = served.broker.bootstrap
    declare(served, topic, '"by-customer"')
    ledger = carts.by_customer(topic, PARTITIONS)
    send(boot, topic, carts.events(ledger, "old", 1000), client_id="old")
    before = printed(served.consume(topic))
    assert {p.kind for p in ledger.problems(before)} == {"out of order"}
    finding, = findings(served, topic)
    assert finding["status"] == "advice"
    assert re.search('client "old" .* arrive out of order', finding["text"])
    line, name = re.search(r"write partitioner = (.*) for this topic.* "
                           r"client id (\S+),", finding["remedy"]).groups()
    declare(served, topic, line)
    ledger = carts.by_customer(topic, PARTITIONS)
    send(boot, topic, carts.events(ledger, "new", 1000), client_id=name)
    ledger.assert_exact(set(printed(served.consume(topic))) - set(before))
    assert not findings(served, topic)


@pytest.mark.parametrize("plugin,partition,is_advised", (
    ("murmur2", -1, False), ("by-key", -1, False), ("by-customer", 3, False),
    ("by-sender", -1, True)))
def test_order_is_advised_only_where_a_key_loses_it(
        served, topic, plugin, partition, is_advised):
    declare(served, topic, f'"{plugin}"')
    events = carts.events(carts.by_customer(topic, PARTITIONS), "p", 1000)
    send_confluent(served.broker.bootstrap, topic, events, partition)
    assert is_advised == any("out of order" in row["text"]
                             for row in findings(served, topic))


def test_a_field_that_equals_the_key_gets_no_advice(served, topic):
    declare(served, topic, '"by-customer"')
    ledger = carts.by_customer(topic, PARTITIONS)
    send_confluent(served.broker.bootstrap, topic, pairs([
        ledger.add("p", b"c%d" % (n % 500), subject=n % 500,
                   value=b'{"customer":{"id":"c%d"},"n":%d}' % (n % 500, n))
        for n in range(3000)]))
    ledger.assert_exact(printed(served.consume(topic)))
    assert not findings(served, topic)


def test_the_advice_keeps_the_hash_of_the_client(served, topic):
    declare(served, topic, '"by-customer"')
    events = carts.events(carts.by_customer(topic, PARTITIONS), "p", 3000)
    send_confluent(served.broker.bootstrap, topic, [
        event for event in events if java_partition(event[0], PARTITIONS) == 2
    ], partitioner="murmur2_random")
    assert 'hash = "murmur2" }' in findings(served, topic)[0]["remedy"]


def test_the_command_line_gets_advice_of_its_own(served, topic):
    declare(served, topic)
    events = carts.events(carts.by_customer(topic, PARTITIONS), "p", 300)
    served.run("produce", topic, "--keys", "=", data="".join(
        f"{key.decode()}={value.decode()}\n" for key, value in events))
    assert "with --partition 0" in findings(served, topic)[0]["remedy"]


def test_keys_that_hash_to_one_lane_prove_that_there_are_others(served, topic):
    """So a broker that leads only one of the lanes gives the advice too."""
    declare(served, topic, '"by-customer"')
    events = carts.events(carts.by_customer(topic, PARTITIONS), "p", 1000)
    send_python(served.broker.bootstrap, topic, [
        event for event in events if java_partition(event[0], PARTITIONS) == 2])
    assert "out of order" in findings(served, topic)[0]["text"]


def test_only_the_named_clients_see_fewer_partitions(served, topic):
    declare(served, topic, '{ "by-customer", narrow = { partitions = 2, '
            'client_ids = { "shop*", "tidemark*" } } }')
    with connect(served, "shop-1") as named, connect(served, "sho") as other:
        assert (listed(named, topic), listed(other, topic)) == (2, PARTITIONS)
        calls.append(named, topic, batch([b"{}"]), partition=5)
    assert [row["partition"] for row in served.consume(topic)] == [5]
    assert ('narrow = { client_ids = { "shop*", "tidemark*" }, partitions = 2 }'
            in " ".join(served.run("export")[0].split()))
    served.broker.restart()
    assert "Nothing to do" in served.run("plan")[0]
    with connect(served, "shop-1") as named:
        assert listed(named, topic) == 2


def crc32_partition(key, partitions):
    return zlib.crc32(key) % partitions


@pytest.mark.parametrize("send,plugin,more,choose", (
    (send_confluent, '"leaves"', "", crc32_partition),
    (send_python, '"leaves"', "", java_partition),
    (send_confluent, '"leaves"', 'hash = "murmur2"', java_partition),
    (send_python, '"stays"', 'hash = "crc32"', crc32_partition),
    (send_python, '"fails", on_error = "keep"', "", java_partition),
    (send_python, '"by-key", apply_to = "unkeyed"', "", java_partition)))
def test_unplaced_records_go_where_their_client_would_send_them(
        tmp_path, send, plugin, more, choose):
    with serving(tmp_path, PLUGINS) as served:
        declare(served, "t", f'{{ {plugin}, narrow = {{ client_ids = '
                f'{{ "shop" }}, {more} }} }}')
        ledger = Ledger("t", lambda key, _: choose(key, PARTITIONS))
        send(served.broker.bootstrap, "t", pairs([
            ledger.add("p", b"k%d" % (n % 99), b"%d" % n, subject=n % 99)
            for n in range(500)]), client_id="shop")
        ledger.assert_exact(printed(served.consume("t")))


def test_unplaced_batches_without_keys_are_spread_whole(served, topic):
    declare(served, topic, f'{{ "leaves", {NARROW} }}')
    with connect(served, "shop") as raw:
        calls.append(raw, topic, *(batch([b"%d" % n] * 5) for n in range(200)))
    places = {(row["value"], row["partition"]) for row in served.consume(topic)}
    assert len(places) == 200
    assert {partition for _, partition in places} == set(range(PARTITIONS))


def test_narrow_works_beside_dead_letters_a_view_and_a_pipeline(tmp_path):
    """The worker's and the view's readers see all partitions, although the
    patterns fit every id of Tidemark's own clients."""
    with serving(tmp_path, PLUGINS) as served:
        served.config(f"""topics = {{ copy = {{}}, t = {{
          partitions = {PARTITIONS}, dead_letter = {{}},
          serializers = {{ {{ "json-schema", on_error = "dead_letter",
                              schema = {{ required = {{ "id" }} }} }} }},
          partitioner = {{ "by-customer", narrow = {{
            client_ids = {{ "shop", "tidemark*" }} }} }} }} }}
          views = {{ all = {{ from = "t" }} }}
          pipelines = {{ p = {{ from = "t", to = "copy", processor = inline [[
            return {{ api = 2, on_record = function() tm.forward() end }}
          ]] }} }}""")
        served.run("apply", "--yes")
        ledger = carts.by_customer("t", PARTITIONS)
        events = carts.events(ledger, "p", 100)
        send_confluent(served.broker.bootstrap, "t",
                       [*events[:99], (b"bad", b"{}"), *events[99:]],
                       client_id="shop")
        ledger.assert_exact(printed(served.consume("t")))
        assert [row["key"] for row in served.consume("t.dlq")] == ["bad"]
        until(lambda: len(served.consume("copy")) == len(events))
        with connect(served, "shop") as raw:
            assert listed(raw, "all") == PARTITIONS
            assert calls.fetch(raw, "all", partition=3)["ErrorCode"] == 0


def test_a_named_client_cannot_consume_in_any_way(tmp_path):
    with serving(tmp_path, PLUGINS) as served:
        declare(served, "t")
        with connect(served, "shop-reader") as raw:
            calls.create(raw, "other")
            assert calls.fetch(raw, "t")["ErrorCode"] == DENIED
            assert calls.fetch(raw, "other")["ErrorCode"] == 0
            assert group_calls.join(raw, "g", **group_calls.reads(
                "other", "t"))["ErrorCode"] == DENIED
            assert Beating(raw, "c", ["other"]).error() == 0
            assert not Beating(raw, "c", SubscribedTopicRegex="o.*").error()
            for answer in (Beating(raw, "c", ["t"]).ask(),
                           Beating(raw, "c", SubscribedTopicRegex="t|x").ask(),
                           share_calls.beat(raw, "t")):
                assert answer["ErrorCode"] == DENIED
                assert "setting narrow names it" in answer["ErrorMessage"]
        assert 't: client "shop-reader" cannot consume' in served.broker.log()
        finding, = findings(served, "t", code=1)
        assert 'client "shop-reader" could not consume' in finding["text"]


def test_a_named_client_does_not_assign_the_partitions_of_others(tmp_path):
    def member(client_id, topic):
        consumer = confluent_kafka.Consumer({
            "bootstrap.servers": served.broker.bootstrap, "group.id": "g",
            "client.id": client_id, "heartbeat.interval.ms": 200})
        consumer.subscribe([topic])
        members.append(consumer)

    def count_assigned():
        for consumer in members:
            consumer.poll(0.05)
        return [len(consumer.assignment()) for consumer in members]

    members = []
    with serving(tmp_path, PLUGINS) as served:
        declare(served, "t")
        served.run("topic", "create", "other", "--partitions", 1)
        try:
            member("shop", "other")
            until(lambda: count_assigned() == [1])
            member("reader", "t")
            until(lambda: count_assigned() == [1, PARTITIONS])
        finally:
            for consumer in members:
                consumer.close()


def test_a_named_leader_is_refused_if_no_other_can_lead(tmp_path):
    with serving(tmp_path, PLUGINS) as served:
        declare(served, "t")
        declare(served, "u", '{ "leaves", narrow = { client_ids = { "x" } } }')
        with connect(served, "shop") as first, connect(served, "x") as second:
            joined = group_calls.settle(first, "g", **group_calls.reads("u"))
            second.send("JoinGroup", 3, **group_calls.to_join(
                "g", **group_calls.reads("t")))
            until(lambda: group_calls.beat(first, "g", joined) != 0)
            assert group_calls.join(first, "g", member=joined["MemberId"],
                                    **group_calls.reads("u")
                                    )["ErrorCode"] == DENIED


@pytest.mark.parametrize("before,after", (
    ('"by-customer"', f'{{ "by-customer", {NARROW} }}'),
    (f'{{ "by-customer", {NARROW} }}', '"by-customer"'),
    (f'{{ "by-customer", {NARROW} }}', "false"),
    (f'{{ "by-customer", {NARROW} }}',
     '{ "by-customer", narrow = { client_ids = { "shop*" }, partitions = 2 } }')
), ids=("add", "remove", "detach", "change"))
def test_the_list_does_not_change_under_a_connected_client(
        tmp_path, before, after):
    refusal = 'narrow would change for the connected client "shop-1"'
    with serving(tmp_path, PLUGINS) as served:
        declare(served, "t", before)
        write(served, "t", after)
        served.run("plan", "--out", "saved", code=2)
        with connect(served, "shop-1") as raw, connect(served, "b") as other:
            seen = listed(raw, "t"), listed(other, "t")
            assert refusal in "".join(served.run("plan", code=1))
            assert refusal in "".join(served.run("apply", "--yes", code=1))
            assert refusal in "".join(
                served.run("apply", "--yes", "saved", code=1))
            served.hang_up(refusal)
            assert (listed(raw, "t"), listed(other, "t")) == seen
            raw.close()
            until(lambda: served.spawn("apply", "--yes").wait(60) == 0)
            with connect(served, "shop-1") as again:
                assert listed(again, "t") != seen[0]


def test_other_changes_do_not_wait_for_a_connected_client(served, topic):
    declare(served, topic)
    with connect(served, "shop-1") as raw:
        assert listed(raw, topic) == 1
        declare(served, topic, '{ "leaves", narrow = { client_ids = '
                '{ "shop*", "till" } } }')
        assert listed(raw, topic) == 1


def test_a_rollback_of_the_script_keeps_narrow(tmp_path):
    with serving(tmp_path, {"p": "return function() return 1 end"}) as served:
        declare(served, "t", '"p"')
        served.plugin("p", "return function() return 2 end")
        declare(served, "t", f'{{ "p", {NARROW} }}')
        with connect(served, "shop") as raw:
            assert listed(raw, "t") == 1
            served.run("plugin", "rollback", "p", "--yes")
            calls.append(raw, "t", batch([b"v"]))
            assert listed(raw, "t") == 1
        assert [row["partition"] for row in served.consume("t")] == [1]


@pytest.mark.parametrize("settings,message", (
    ('narrow = { client_ids = { "rd*" } }', 'matches "rdkafka", a default id'),
    ('narrow = { client_ids = { "*" } }', "a default id of clients"),
    ('narrow = { client_ids = { "a*b" } }', "only a final *"),
    ('narrow = { client_ids = "shop" }', "expected a list of 1 to 100 texts"),
    ('narrow = { clients = { "shop" } }', 'unknown key "clients"'),
    ("narrow = true", "expected a table that names the producers"),
    ("narrow = { partitions = 2 }", "expected a table that names"),
    ('narrow = { principals = { "ann" } }', 'write it like "User:checkout"'),
    ('narrow = { principals = { "User:*" } }', "without a login"),
    ('narrow = { client_ids = { "a1" }, partitions = 9 }', "which are 8"),
    ('narrow = { client_ids = { "a1" }, hash = "fnv" }', 'or "crc32"'),
    (NARROW + ', keep = { client_ids = { "shop-old" } }', "overlaps with keep"),
    (NARROW + ', keep = { client_ids = { "sh*" } }', "overlaps with keep"),
    (NARROW + ', mode = "shadow"', "only for the live partitioner")))
def test_a_wrong_setting_is_refused(served, settings, message):
    write(served, "t", f'{{ "by-customer", {settings} }}')
    told = "".join(served.run("plan", code=1))
    assert message in told and "config.lua:1" in told, told


def test_a_plugin_keeps_its_own_option_of_that_name(served, topic):
    declare(served, topic, '{ "own", narrow = 3 }')
    served.run("produce", topic, "x", "--partition", 0)
    assert [row["partition"] for row in served.consume(topic)] == [3]


def test_narrow_needs_its_feature_level(tmp_path):
    with serving(tmp_path, PLUGINS,
                 **{"cluster.max_feature_level": 10}) as served:
        write(served, "t", f'{{ "by-customer", {NARROW} }}')
        assert "narrow needs feature level 11" in "".join(
            served.run("plan", code=1))
        assert "its partitioner runs without that setting" in served.hang_up(
            "1 topic created")
        with connect(served, "shop") as raw:
            until(lambda: listed(raw, "t") == PARTITIONS)


@pytest.fixture(scope="module")
def secure():
    """The drivers set no client id, so `narrow` names their user."""
    with running() as started:
        started.add_user("shop")
        started.run("acl", "allow", "User:shop", "all", "--topic", "*",
                    "--group", "*", "--transactional-id", "*")
        yield started


def declare_for_user(secure, topic):
    secure.run("apply", "--yes", "--config", secure.write(
        f'topics = {{ ["{topic}"] = {{ partitions = {PARTITIONS},\n'
        f"  partitioner = {{ inline [[{BY_CUSTOMER}]],\n"
        '    narrow = { principals = { "User:shop" } } } } }'))


def test_each_client_keeps_its_order(secure, client, topic):
    declare_for_user(secure, topic)
    ledger = carts.by_customer(topic, PARTITIONS)
    events = carts.events(ledger, "p", 500)
    secure.client(client, "shop").produce(
        secure.bootstrap, topic, [clients.Record(*e, []) for e in events])
    ledger.assert_exact(consumed(topic, secure.client(
        clients.CONFLUENT, BOSS).consume(secure.bootstrap, topic, len(events))))


def count_offsets(secure, topic):
    return json.loads(secure.run(
        "sql", "--json", "select sum(high_watermark) as n from partitions "
        f"where topic = '{topic}'"))["n"]


@pytest.mark.clients(transactions=True)
@pytest.mark.slow(cover="client")
def test_each_client_commits_and_aborts(secure, client, topic):
    declare_for_user(secure, topic)
    ledger = Ledger(topic, carts.by_customer(topic, PARTITIONS).rule)
    with Transactor(secure.client(client, "shop")) as driver:
        driver.do("open", "p", secure.bootstrap, topic, 60_000)
        for end in "abort", "commit":
            driver.do("begin", "p")
            for n in range(10):
                value = f'{{"customer":{{"id":"c{n % 5}"}},"{end}":{n}}}'
                driver.do("send", "p", topic, 0, value)
                if end == "commit":
                    ledger.add("p", None, value.encode(), subject=n % 5)
            if client is clients.KCAT:  # it reports no acknowledgement
                until(lambda: count_offsets(secure, topic) >= 10)
            driver.do(end, "p")
    ledger.assert_exact(consumed(topic, secure.client(
        clients.CONFLUENT, BOSS).consume(secure.bootstrap, topic, 10)))
