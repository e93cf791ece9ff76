"""`active_partitions`: only the first partitions of a topic get records."""
import json
import subprocess

import pytest

import carts
import clients
from calls import append, produce
from carts import java_partition, send_confluent, send_python
from reader_check import Ledger, printed
from records import batch
from serving import serving
from wire import Connection

pytestmark = pytest.mark.ours

ALL, ACTIVE = 8, 3
KEYS = [b"k%d" % n for n in range(200)]
PLUGINS = {
    "leaves": "return function() end",
    "fails": "return function() error('no') end",
    "stays": "return function(_, _, _, record) return record.partition end",
    "five": "return function() return 5 end",
    "endless": "return function() while true do end end",
    "counts": """local count
return { api = 1, init = function(_, env) count = env.partitions end,
  partition = function(_, all, available)
    return tm.reject(count .. "/" .. #all .. "/" .. #available) end }""",
    "only-three": """return { api = 1, partition = function() return 2 end,
  init = function(_, env) assert(env.partitions == 3, "not three") end }""",
    "own": """local to
return { api = 1, options = { active_partitions = { type = "integer" } },
  init = function(options) to = options.active_partitions end,
  partition = function() return to end }""",
}


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("active"), PLUGINS) as one:
        yield one


def write(served, topic, partitioner, more="", active=ACTIVE, partitions=ALL):
    keys = {"partitions": partitions, "partitioner": partitioner,
            "active_partitions": active}
    text = "".join(f"{key} = {value}, " for key, value in keys.items()
                   if value is not None)
    served.config(f'topics = {{ ["{topic}"] = {{ {text}{more} }} }}')


def declare(served, *args, **how):
    write(served, *args, **how)
    return served.run("apply", "--yes")[0]


def send_keys(served, topic, client_id="test", lane=7):
    with Connection(served.broker.bootstrap, client_id=client_id) as raw:
        append(raw, topic, batch(KEYS, key=KEYS), partition=lane)


def homes(served, topic):
    return {row["key"].encode(): row["partition"]
            for row in served.consume(topic)}


def refusal(served, topic):
    with served.connect() as raw:
        answer = produce(raw, topic, batch([b"v"], key=b"k"), partition=7)
    assert answer["ErrorCode"] != 0
    return str(answer)


def plugin_run(served, *args):
    """It needs no broker."""
    done = subprocess.run(
        [clients.PROGRAM, "plugin", "run", *args, "--key", "k"], input="v",
        cwd=served.path, text=True, capture_output=True, timeout=120,
        check=False)
    return done.stdout + done.stderr


@pytest.mark.parametrize("send", (send_confluent, send_python))
def test_clients_fill_only_the_active_partitions(served, topic, send):
    declare(served, topic, '"murmur2"')
    ledger = Ledger(topic, lambda key, _: java_partition(key, ACTIVE))
    send(served.broker.bootstrap, topic, carts.pairs(
        ledger.add("p", key, b"%s %d" % (key, n), subject=key)
        for n in range(5) for key in KEYS))
    ledger.assert_exact(printed(served.consume(topic)))


@pytest.mark.parametrize("partitioner", (
    '"leaves"', '"stays"', '{ "fails", on_error = "keep" }',
    '{ "five", on_error = "keep" }', '{ "murmur2", apply_to = "unkeyed" }',
    '{ "murmur2", keep = { client_ids = { "test" } } }'), ids=range(6))
def test_a_record_that_stays_takes_its_lane_modulo(served, topic, partitioner):
    declare(served, topic, partitioner)
    send_keys(served, topic)
    assert homes(served, topic) == dict.fromkeys(KEYS, 7 % ACTIVE)


@pytest.mark.parametrize("plugin", ("leaves", "stays"))
def test_narrow_agrees_with_clients_that_see_all(served, topic, plugin):
    declare(served, topic, f'{{ "{plugin}", on_error = "reject", '
            'narrow = { client_ids = { "shop" } } }')
    send_keys(served, topic, "shop", lane=0)
    assert homes(served, topic) == {
        key: java_partition(key, ALL) % ACTIVE for key in KEYS}


def test_the_fallback_hashes_over_the_active_partitions(served, topic):
    declare(served, topic, '{ "fails", on_error = "murmur2" }')
    send_keys(served, topic)
    assert homes(served, topic) == {
        key: java_partition(key, ACTIVE) for key in KEYS}


def test_a_plugin_sees_the_active_count(served, topic):
    for active, seen in (3, 3), (5, 5), (None, ALL):
        declare(served, topic, '{ "counts", on_error = "reject" }',
                active=active)
        assert f"{seen}/{seen}/{seen}" in refusal(served, topic)
        for plugin in (), ("./plugins/counts.lua",):
            told = plugin_run(served, *plugin, "--topic", topic)
            assert f"{seen}/{seen}/{seen}" in told


def test_a_higher_answer_is_a_failure(served, topic):
    declare(served, topic, '{ "five", on_error = "reject" }')
    assert "returned 5 for a topic with active_partitions = 3 (0-2)" in refusal(
        served, topic)


def test_every_load_has_the_active_count(served, topic):
    shadow = 'shadow_partitioner = "only-three"'
    declare(served, topic, "false", active=None)
    write(served, topic, '"only-three"', shadow, partitions=None)
    served.hang_up("config.lua again")
    assert "Nothing to" in served.run("plan")[0]
    declare(served, topic, '"only-three"', shadow, partitions=12)
    send_keys(served, topic)
    assert homes(served, topic) == dict.fromkeys(KEYS, 2)
    assert "Applied 2 changes" in declare(
        served, topic, '{ "only-three", on_error = "keep" }', shadow,
        partitions=16)


def test_a_shadow_sees_the_same_count(served, topic):
    declare(served, topic, '"leaves"', 'shadow_partitioner = "stays"')
    send_keys(served, topic)
    assert served.rows("sql", "select records, disagreed, failed from "
                       f"plugin_stats where topic = '{topic}' and plugin = "
                       "'stays'") == [
        {"records": len(KEYS), "disagreed": 0, "failed": 0}]


def test_keep_order_refuses_what_an_overrun_would_misplace(served, topic):
    declare(served, topic, '{ "endless", on_error = "murmur2" }',
            "keep_order = true")
    text = "a topic with keep_order cannot store the key elsewhere"
    assert text in refusal(served, topic)
    assert text in plugin_run(served, "--topic", topic)


def test_the_plan_and_replay_count_with_the_active_partitions(served, topic):
    declare(served, topic, '"murmur2"')
    send_keys(served, topic)
    write(served, topic, '"murmur2"', partitions=16)
    item = served.rows("plan", code=2)[0]
    assert (item["keys"], item["keys_moved"]) == (len(KEYS), 0)
    write(served, topic, '"murmur2"', active=2)
    moved = sum(java_partition(key, 2) != java_partition(key, ACTIVE)
                for key in KEYS)
    item = served.rows("plan", code=2)[0]
    assert item["keys_moved"] == moved and len(item["shares"]) == 2
    assert "; active_partitions 3 -> 2" in item["plugin"]
    assert served.rows("plugin", "replay", "--topic", topic)[0][
        "moved"] == moved
    write(served, topic, '"murmur2"', active=None)
    assert "; active_partitions 3 -> all" in served.run("plan", code=2)[0]


def test_fewer_partitions_are_refused_with_the_key(served, topic):
    declare(served, topic, '"murmur2"', active=None)
    write(served, topic, '"murmur2"', active=None, partitions=5)
    assert "active_partitions = 5" in served.run("plan", code=1)[0]
    with served.connect() as raw:
        answer, = raw.call("CreatePartitions", 2, TimeoutMs=10000, Topics=[
            {"Name": topic, "Count": 5, "Assignments": None}])["Results"]
    assert answer["ErrorCode"] == 37
    assert "active_partitions" in answer["ErrorMessage"]
    write(served, topic, '"murmur2"', active=9, partitions=None)
    assert "active_partitions is 9, but the topic has only 8" in served.run(
        "plan", code=1)[0]


@pytest.mark.parametrize("partitioner, more, active, said", (
    (None, "", 3, "active_partitions: needs a partitioner"),
    ("false", "keep_order = true", None, "keep_order: needs a partitioner"),
    ('{ "murmur2", mode = "guard" }', "", 3, "needs a live partitioner"),
    ('"murmur2"', "", 0, "expected an integer from 1"),
    ('"murmur2"', "", 9, "9 is more than the topic's 8 partitions"),
    ('"murmur2"', "keep_order = 'yes'", None, "expected false or true"),
    ('{ "murmur2", keep_order = true }', "", None, "beside partitioner"),
    ('{ "murmur2", active_partitions = 2 }', "", None, "beside partitioner"),
    ('{ "murmur2", narrow = { client_ids = { "x" }, partitions = 4 } }', "", 3,
     "the active partitions of the topic, which are 3")), ids=range(9))
def test_mistakes_name_their_line(served, partitioner, more, active, said):
    write(served, "t", partitioner, more, active)
    told = "".join(served.run("plan", code=1))
    assert "config.lua:1: topics.t." in told and said in told


def test_a_plugin_keeps_its_own_option_of_that_name(served, topic):
    declare(served, topic, '{ "own", active_partitions = 6 }', active=None)
    send_keys(served, topic)
    assert homes(served, topic) == dict.fromkeys(KEYS, 6)


def test_export_writes_both_keys(tmp_path):
    with serving(tmp_path, {}) as served:
        declare(served, "t", '"murmur2"', "keep_order = true")
        row, = (row for row in served.rows("export") if row.get("topic") == "t")
        assert (row["keep_order"], row["active_partitions"]) == (True, ACTIVE)
        assert "keep_order" not in json.dumps(row["partitioner"])
        served.config(served.run("export")[0])
        assert "Nothing to do" in served.run("plan")[0]


def test_both_keys_need_their_feature_level(tmp_path):
    with serving(tmp_path, {}, **{"cluster.max_feature_level": 10}) as served:
        write(served, "t", '"murmur2"', "keep_order = true", active=None)
        assert "keep_order needs feature level 11" in served.run(
            "plan", code=1)[0]
        write(served, "t", '"murmur2"')
        assert "active_partitions needs feature level 11" in served.run(
            "plan", code=1)[0]
        assert "it runs without these keys" in served.hang_up("1 topic created")
