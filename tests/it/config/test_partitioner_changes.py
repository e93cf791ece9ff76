"""The declared partitioner places each record: after a client has deleted the
topic and created it again, and while `apply` adds partitions."""
import itertools
import json
import threading

import pytest

import reader_check
from calls import append, ask, create, delete, produce
from mirrors import Site
from records import batch
from waiting import until

pytestmark = pytest.mark.ours

LAST = "return function(key, all) return all[#all] end"
FIRST = "return function(key, all) return 0 end"
SIMPLE = "topics = { t = { partitions = 4, partitioner = 'last' } }"


@pytest.fixture
def site(tmp_path, start_broker):
    """The broker's own file declares nothing."""
    one = Site(tmp_path / "broker", start_broker)
    one.path = tmp_path
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/last.lua").write_text(LAST)
    (tmp_path / "plugins/first.lua").write_text(FIRST)
    return one


def attached(site):
    return {(row["topic"], row["stage"]): row["plugin"] for row in site.rows(
        "sql", "select * from plugin_attachments where plugin is not null")}


def place(site, topic="t"):
    """The partition of a record that is sent to partition 1."""
    value = f"v{len(site.read(topic))}"
    site.send(topic, value, partition=1)
    return next(r["partition"] for r in site.read(topic) if r["value"] == value)


def remove(site, topic="t"):
    with site.connect() as raw:
        delete(raw, topic)


def test_a_partitioner_outlives_a_deletion_by_a_client(site):
    site.apply("""topics = { t = { partitions = 4, shadow_partitioner = 'first',
      partitioner = { 'last', on_error = 'dead_letter' } } }""")
    before = attached(site)
    remove(site)
    site.broker.kill()
    site.broker.restart()
    assert attached(site) == before
    assert {(row["topic"], row["state"]) for row in site.rows(
        "plugin", "list")} == {("t", "no such topic")}
    assert site.run("plugin", "stats")
    ledger = reader_check.Ledger("t", lambda key, value: 2)
    with site.connect() as raw:
        create(raw, "t", 3)  # fewer than before
        for n in range(20):
            value = b"%d" % n
            ledger.add("tool", None, value, lane=0)
            append(raw, "t", batch([value]))
    ledger.assert_exact(reader_check.printed(site.read("t")))
    assert attached(site) == before
    assert ('topic "t" was created again with 3 partitions, and keeps its '
            "partitioner last") in site.broker.log()
    site.broker.kill()
    site.broker.restart()  # it compares its digest with the tables
    assert place(site) == 2


def test_doctor_reports_a_kept_partitioner_that_breaks_compaction(site):
    config = "topics = { t = { partitions = 4, partitioner = %s } }"
    site.apply(config % "{ 'by-field', field = 'c' }")
    remove(site)
    site.run("topic", "create", "t", "--config", "cleanup.policy=compact")
    site.send("t", {"key": "k", "value": "{}"})
    assert 'topic "t" is compacted, but its' in site.run("doctor", code=1)
    site.apply(config % "false")
    site.run("doctor")


def test_a_shadow_alone_outlives_it_too(site):
    site.apply(
        "topics = { t = { partitions = 2, shadow_partitioner = 'first' } }")
    remove(site)
    with site.connect() as raw:
        create(raw, "t", 2)
    assert place(site) == 1
    assert [row["records"] for row in site.rows("plugin", "stats")] == [1]


def test_a_plan_decides_about_a_kept_partitioner(site):
    for declared, home in (("partitioner = 'last'", 3), ("", 3),
                           ("partitioner = 'first'", 0),
                           ("partitioner = false", 1)):
        site.apply(SIMPLE)
        remove(site)
        site.apply(f"topics = {{ t = {{ partitions = 4, {declared} }} }}")
        assert place(site) == home, declared
        site.run("plan")


def test_a_deletion_by_apply_detaches_the_partitioner(site):
    absent = "topics = { t = { state = 'absent' } }"
    site.apply(SIMPLE)
    site.apply(absent)
    assert attached(site) == {}
    site.apply(SIMPLE)
    remove(site)
    (site.path / "config.lua").write_text("topics = {}")
    assert "last: not in the file, unmanaged" in site.run("plan")
    assert "-> none" in site.apply(absent)
    assert attached(site) == {}
    site.run("plan")
    site.broker.kill()
    site.broker.restart()
    with site.connect() as raw:
        create(raw, "t", 4)
    assert place(site) == 1


def test_a_view_that_takes_the_name_drops_it(site):
    site.apply(SIMPLE)
    remove(site)
    site.apply("topics = { s = {} } views = { t = { from = 's' } }")
    assert attached(site) == {}
    site.broker.kill()
    site.broker.restart()
    site.run("plan")


def test_a_brokers_older_file_does_not_replace_it(tmp_path, start_broker):
    older = "topics = { t = { partitions = 4, partitioner = '%s' } }"
    site = Site(tmp_path / "broker", start_broker, older % "murmur2")
    own, site.path = site.path, tmp_path
    (tmp_path / "plugins").mkdir()
    site.apply(SIMPLE, last=LAST)
    remove(site)
    with site.connect() as raw:  # creates it automatically
        raw.call("Metadata", 9, Topics=[{"Name": "t"}],
                 AllowAutoTopicCreation=True)
    assert place(site) == 3
    remove(site)
    site.broker.kill()
    site.broker.restart()
    assert place(site) == 3
    remove(site)
    site.path = own
    site.reload(older % "crc32")
    until(lambda: attached(site) == {("t", "partitioner"): "crc32"})


# Both versions put each key into the same one of the first four partitions.
MODULO = """local count
return { api = 1, deterministic = 'key',
  init = function(_, env) count = env.partitions end,
  partition = function(key, all)
    assert(count == #all)
    return tonumber(key) %% (#all - %d)
  end }"""
TOPICS = [f"t{n}" for n in range(10)]


def grown(partitions, more=""):
    return "topics = {}" + "".join(
        f" topics.{topic} = {{ partitions = {partitions}, "
        f"partitioner = 'modulo', {more} }}" for topic in TOPICS)


@pytest.mark.parametrize(
    "more", ["", "config = { ['cleanup.policy'] = 'compact' }"],
    ids=["plain", "becomes-compacted"])
def test_partitions_and_their_partitioner_change_together(site, more):
    site.apply(grown(4), modulo=MODULO % 0)
    ledgers = {topic: reader_check.Ledger(topic, lambda key, _: int(key) % 4)
               for topic in TOPICS}
    is_done = threading.Event()

    def send():
        with site.connect() as raw:
            for n, topic in enumerate(itertools.cycle(TOPICS)):
                keys = [b"%d" % (4 * n + i) for i in range(4)]
                if not produce(raw, topic, batch(keys, key=keys))["ErrorCode"]:
                    for key in keys:
                        ledgers[topic].add("raw", key, key, lane=0)
                if is_done.is_set() and n > 20:
                    return

    sender = threading.Thread(target=send)
    sender.start()
    try:
        site.apply(grown(5, more), modulo=MODULO % 1)
    finally:
        is_done.set()
        sender.join()
    # One command has made both changes, so no kill can come between them.
    assert site.rows("sql", """select count(distinct log_index) as commands
      from config_history where name in ('partitions', 'partitioner')
      and old_value is not null group by topic""") == [{"commands": 1}] * 10
    for topic, ledger in ledgers.items():
        ledger.assert_exact(reader_check.printed(site.read(topic)))
    site.run("plan")
    site.broker.kill()
    site.broker.restart()
    site.run("plan")


def test_partitions_are_not_added_without_their_partitioner(site):
    site.apply(SIMPLE)
    (site.path / "config.lua").write_text(
        "topics = { t = { partitions = 5, partitioner = 'first' } }")
    site.run("plan", "--out", "saved.plan", code=2)
    saved = json.loads((site.path / "saved.plan").read_text().split("\n", 1)[1])
    steps = [json.loads(item["step"]) for item in saved["steps"]]
    site.apply("topics = { t = { partitioner = 'murmur2' } }")
    answers = ask(site.data + "/admin.sock", {"verb": "apply", "steps": steps})
    assert "has changed since the plan" in str(answers)
    assert site.rows("sql", "select partitions from topics "
                     "where name = 't'") == [{"partitions": 4}]


def test_a_late_failure_brings_no_old_rule_to_the_new_partitions(site):
    """The load before the change is told generation 1."""
    site.apply(SIMPLE)
    (site.path / "plugins/last.lua").write_text("""return { api = 1,
      deterministic = 'key', partition = function() end,
      init = function(_, env) assert(env.generation == 1, 'late') end }""")
    (site.path / "config.lua").write_text(SIMPLE.replace(
        "= 4", "= 5, config = { ['cleanup.policy'] = 'compact' }"))
    assert "it stays attached" in site.run("apply", "--yes", code=1)


def test_a_partitioner_is_loaded_again_before_it_sees_more_partitions(site):
    site.apply(SIMPLE, last="""local count
      return { api = 1,
        init = function(_, env) count = env.partitions end,
        partition = function(key, all) return count == #all and 1 or 2 end }""")
    with site.connect() as raw, site.connect() as admin:
        for count in range(5, 45):
            grower = threading.Thread(target=admin.call, args=(
                "CreatePartitions", 3), kwargs={"TimeoutMs": 10000, "Topics": [
                    {"Name": "t", "Count": count, "Assignments": None}]})
            grower.start()
            while grower.is_alive():
                append(raw, "t", batch([b"v"]), partition=1)
    assert {row["partition"] for row in site.read("t")} == {1}
