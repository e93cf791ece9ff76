"""A mirror creates and adopts topics, which are read-only until promoted."""
import calls
import pytest
import records
from launcher import Broker
from mirror_round import configs
from mirrors import Site, await_same, log_of, setting, starter
from txn import Producer
from waiting import until

POLICY_VIOLATION, INVALID_CONFIG = 44, 40
KEY = "tidemark.mirror"
REMEDY = "`tidemark mirror promote old`"
CHOSEN = '"t.*", "missing"'
DECLARED = """topics = {
  ["t.adopted"] = { partitions = 1, config = { ["retention.ms"] = 5000 } },
  ["t.taken"] = { partitions = 1 }, ["t.wide"] = { partitions = 4 },
  ["t.plugins"] = { partitions = 1, serializers = { "pass" } }, %s }
"""
NAMES = ["t.new", "t.adopted", "t.taken", "t.wide", "t.plugins", "t.x.dlq",
         "t.promoted", "t.anew"]
PASS = "return { api = 1, on_produce = function() end }"


def batch(value=b"v"):
    return records.batch([value])


def promote(site, *topics, mirror="old", force=False):
    return calls.ask(f"{site.data}/admin.sock", {
        "verb": "mirror.promote", "mirror": mirror, "topics": topics,
        "force": force, "user": "ann"})[-1]


def create_all(site, names):
    with site.connect() as raw:
        raw.call("CreateTopics", 4, timeoutMs=60000, Topics=[
            {"Name": name, "NumPartitions": 1, "ReplicationFactor": 1}
            for name in names])


def write_config(site, source, topics="", more=""):
    (site.path / "config.lua").write_text(
        DECLARED % topics + setting(source.bootstrap, CHOSEN) + more)


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    with starter(Broker) as start:
        site = Site(tmp_path_factory.mktemp("source"), start,
                    'defaults = { config = { ["retention.ms"] = -1 } }')
        with site.connect() as raw:
            for name in NAMES:
                calls.create(raw, name, 2)
                calls.append(raw, name, batch())
        site.apply('views = { ["t.view"] = { from = "t.new" } }')
        yield site


@pytest.fixture(scope="module")
def site(tmp_path_factory, source):
    with starter(Broker) as start:
        site = Site(tmp_path_factory.mktemp("site"), start)
        site.apply(DECLARED % "", **{"pass": PASS})
        site.send("t.taken", "local")
        site.reload(DECLARED % "" + setting(source.bootstrap, CHOSEN))
        site.mirrored("t.adopted", state="copying")
        await_same(source.bootstrap, site.bootstrap, "t.new")
        yield site


@pytest.mark.parametrize("name", ["t.new", "t.adopted", "t.plugins"])
def test_a_copy_has_the_partitions_and_defaults(source, site, name):
    await_same(source.bootstrap, site.bootstrap, name)
    row, = site.rows("topic", "describe", name)
    assert (row["mirror"], len(row["partitions"])) == ("old", 2)
    assert configs(site, name)["retention.ms"] == "-1"
    assert "mirror = old (copying" in site.run("topic", "describe", name)


def test_other_topics_are_left_alone(source, site):
    for name, says in [("t.taken", "records"), ("t.wide", "more partitions"),
                       ("missing", "lacks")]:
        site.mirrored(name, says, state="waiting")
        assert KEY not in configs(site, name)
    assert not configs(source, "missing")
    assert not configs(site, "t.view")
    assert "t.view" not in site.run("sql", "select topic from mirrors")


def test_a_copy_is_read_only(site):
    with site.connect() as raw:
        part = calls.produce(raw, "t.new", batch())
        assert part["ErrorCode"] == POLICY_VIOLATION
        assert REMEDY in part["ErrorMessage"]
        trimmed, = raw.call("DeleteRecords", 1, Topics=[{
            "Name": "t.new", "Partitions": [{"Offset": -1}]}])["Topics"]
        assert trimmed["Partitions"][0]["ErrorCode"] == POLICY_VIOLATION
        grown, = raw.call("CreatePartitions", 1, ValidateOnly=True, Topics=[{
            "Name": "t.new", "Count": 9, "Assignments": None}])["Results"]
        assert REMEDY in grown["ErrorMessage"]
    with Producer(site.bootstrap, "id") as producer:
        producer.init()
        assert producer.add_partitions(("t.new", 0)) == [POLICY_VIOLATION]
    assert REMEDY in site.run(
        "topic", "trim", "t.new", "--before", "end", "--yes", code=1)


def test_clients_cannot_change_the_config(site):
    def alter(api, topic, *items):
        return raw.call(api, 1, Resources=[{
            "ResourceType": 2, "ResourceName": topic, "Configs": items}]
        )["Responses"][0]["ErrorCode"]

    before = configs(site, "t.x.dlq")
    own = {"Name": KEY, "Value": before[KEY]}
    other = {**own, "Value": before[KEY].replace("copying", "promoted")}
    with site.connect() as raw:
        for api in "AlterConfigs", "IncrementalAlterConfigs":
            assert alter(api, "t.x.dlq", other) == INVALID_CONFIG
            assert alter(api, "t.taken", own) == INVALID_CONFIG
            assert alter(api, "t.x.dlq") == 0
            assert alter(api, "t.x.dlq", *(
                {"Name": n, "Value": v} for n, v in before.items())) == 0
        assert alter(api, "t.x.dlq",
                     {**own, "ConfigOperation": 1}) == INVALID_CONFIG
    assert configs(site, "t.x.dlq") == before
    assert "cannot be changed" in site.run(
        "topic", "create", "x", "--config", f"{KEY}={before[KEY]}", code=1)
    assert KEY not in site.run("export")


def test_plan_leaves_copies_to_the_source(source, site):
    write_config(site, source)
    plan = site.run("plan")
    assert "t.new" not in plan and "t.adopted" not in plan


@pytest.mark.parametrize("topics, more", [
    ('["t.new"] = { state = "absent" }', ""),
    ('["t.new"] = { partitions = 9 }', ""),
    ('["t.x"] = { serializers = { { "pass", on_error = "dead_letter" } } }',
     ""),
], ids=["delete", "grow", "dead_letters"])
def test_plan_shows_refusals(source, site, topics, more):
    write_config(site, source, topics, more)
    assert REMEDY in " ".join(site.run("plan", code=1).split())


@pytest.mark.parametrize("topics, more", [
    ('["t.new"] = { serializers = { "pass" } }', ""),
    ("", 'pipelines = { p = { from = "t.taken", to = "t.new" } }'),
], ids=["plugin", "pipeline"])
def test_plan_shows_the_writers_that_wait(source, site, topics, more):
    write_config(site, source, topics, more)
    assert "waits for the promotion" in " ".join(
        site.run("plan", code=2).split())


def test_a_copy_takes_its_labels_from_the_local_file(source, site):
    write_config(site, source, '["t.new"] = { owner = "standby" }')
    site.run("apply", "--yes")
    row, = site.rows("topic", "describe", "t.new")
    assert (row["owner"], row["mirror"]) == ("standby", "old")


def test_a_promotion_checks_all_topics_first(site):
    assert "no copy" in promote(site, "t.promoted", "t.taken")["error"]
    assert "no copy" in promote(site, "t.promoted", mirror="x")["error"]
    assert "no copy" in promote(site, "t.taken", mirror="", force=True)["error"]
    assert "no copy" in promote(site, 7)["error"]
    assert promote(site, "t.promoted") == {"done": True}
    site.send("t.promoted", "local")
    assert site.rows("sql", "select by_principal from config_history where "
                     "source = 'promote'") == [{"by_principal": "User:ann"}]


@pytest.mark.slow
def test_a_new_topic_id_stops_the_copy_until_it_is_deleted(source, site):
    with source.connect() as raw:
        calls.delete(raw, "t.anew")
        calls.create(raw, "t.anew")
        calls.append(raw, "t.anew", batch(b"a"), batch(b"b"))
    site.mirrored("t.anew", state="stopped")
    assert site.rows("sql", "select distinct by_principal as p from "
                     "config_history where source = 'mirror old'") == [
        {"p": "User:tidemark.mirror.old"}]
    assert "stopped" in promote(site, "t.anew")["error"]
    with site.connect() as raw:
        calls.delete(raw, "t.anew")
    await_same(source.bootstrap, site.bootstrap, "t.anew")


@pytest.mark.slow
def test_a_move_with_an_exported_config(tmp_path, start_broker):
    source = Site(tmp_path / "source", start_broker)
    source.run("topic", "create", "a", "--config", "retention.ms=1d")
    source.send("a", 1, partition=0)
    config = source.run("export") + "strict = true\n"
    mirror = setting(source.bootstrap)
    site = Site(tmp_path / "site", start_broker, config + mirror)
    await_same(source.bootstrap, site.bootstrap, "a")
    source.run("topic", "alter", "a", "--partitions", 9, "--config",
               "retention.ms=-1", "--yes")
    until(lambda: log_of(site.bootstrap, "a", 8)
          and configs(site, "a")["retention.ms"] == "-1")
    history = site.rows("sql", "select * from config_history")
    site.broker.kill()
    site.broker.restart()
    site.mirrored("a", state="copying", lag=0)
    site.run("apply", "--yes")
    assert site.rows("sql", "select * from config_history") == history
    site.apply(config + mirror + """topics.out = {}
        views = { v = { from = "a" } }
        pipelines = { p = { from = "v", to = "out" } }""")
    assert site.values("out", 1) == ["1"]
    (site.path / "plugins/pass.lua").write_text(PASS)
    (site.path / "config.lua").write_text(mirror + """
        topics = { a = { serializers = { "pass" } }, b = {} }
        pipelines = { q = { from = "b", to = "a" } }""")
    site.broker.restart()
    site.status("q", state="waiting", says=REMEDY)
    site.reload(setting(source.bootstrap, '"b*"'))
    site.mirrored("a", "paused")
    site.reload(setting(site.bootstrap))
    site.mirrored("a", "this cluster's id")


@pytest.mark.slow
def test_an_adoption_never_takes_a_local_record(tmp_path, start_broker):
    source, site = (Site(tmp_path / n, start_broker) for n in "ab")
    names = [f"t{i}" for i in range(1000)]
    create_all(source, names)
    create_all(site, names)
    site.reload(setting(source.bootstrap))
    with site.connect() as raw:
        written = {name for name in names if not calls.produce(
            raw, name, batch(), acks=1)["ErrorCode"]}

    def states():
        return {row["topic"]: row["value"].split()[2] for row in site.rows(
            "sql", f"select * from topic_configs where name = '{KEY}'")}

    adopted = set(names) - written
    until(lambda: states() == dict.fromkeys(adopted, "copying"))
    assert promote(site, *adopted) == {"done": True}
    assert states() == dict.fromkeys(adopted, "promoted")
