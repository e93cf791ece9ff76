"""A value that a mask withholds is reported, and deletes no key."""
import subprocess

import pytest

import clients
import txn
from mirrors import Site, seen, setting
from waiting import until

pytestmark = pytest.mark.ours

REDACT = '{ "redact", mask = { "email" }, on = "fetch" }'
OWN = """return { api = 1, null_values = true,
  on_produce = function(r)
    if r.key == "marked" then return tm.mark("a real tombstone") end
  end,
  on_fetch = function(r)
    assert(r.key ~= "fail")
    if r.key == "own" then
      return { value = tm.NULL,
               headers = { { "tidemark.mark", "no" }, { "z", "" } } }
    end
  end }"""
READ_TO_END = """import kafka, sys
consumer = kafka.KafkaConsumer(bootstrap_servers=sys.argv[1])
partition = kafka.TopicPartition("t", 0)
consumer.assign([partition])
consumer.seek(partition, 1)
while consumer.position(partition) < 4:
    assert not consumer.poll(100)
"""


def topics(serializers):
    return f"""topics = {{ src = {{}}, out = {{}}, t = {{ partitions = 1,
      config = {{ ["cleanup.policy"] = "compact" }},
      serializers = {{ {serializers} }} }} }}
    """


def put(site, *pairs):
    site.send("t", *({"key": key, "value": value} for key, value in pairs))


@pytest.fixture
def site(tmp_path, start_broker):
    return Site(tmp_path / "source", start_broker)


def test_the_plan_the_counters_and_doctor_report_it(site):
    site.apply(topics(""))
    put(site, ("a", "secret"), ("b", '{"email":1}'), ("c", None),
        ("fail", "{}"))
    assert "1 would be null; the first reason: cannot redact" in site.run(
        "plugin", "replay", "redact", "--topic", "t", "--option", "on=fetch",
        "--option", 'mask=["email"]')
    told = site.apply(topics(f'"own", {REDACT}'), own=OWN)
    assert "redact changes 1 of the last 4" in told
    assert "redact would withhold 1 of the last 4 values" in told
    assert "own would withhold 1 of the last 4 values" in told
    assert site.values("t") == [None, '{"email":"***"}', None, None]
    assert "1 changed, 1 withheld" in site.run("plugin", "stats")
    assert "works; has withheld 1 value" in site.run("plugin", "list")
    assert site.rows("sql", "select withheld, left_alone from plugin_stats"
                     ) == [{"withheld": 1, "left_alone": 0}] * 2
    told += site.run("doctor", code=1)
    assert "redact has withheld values" in told
    assert "secret" not in told
    site.run("cluster", "status")
    site.run("health")
    site.apply(topics(""))
    site.run("doctor")


def test_a_lookup_reports_it_and_a_copying_pipeline_stops(site):
    site.apply(topics('"own"') + """pipelines = {
      copy = { from = "t", to = "out" },
      p = { from = "src", to = "out", lookup = { "t" }, processor = "find" }
    }""", own=OWN, find="""return { api = 1, on_record = function(r)
      tm.emit { value = tm.lookup("t", r.value) or "none" } end }""")
    put(site, ("own", "secret"))
    site.send("src", "own")
    assert "withheld" in site.status("copy", state="failing")["error"]
    assert site.values("out", 1) == ["none"]
    until(lambda: 'lookup "t" has withheld the value at partition 0, offset 0'
          in site.broker.log())


@pytest.mark.parametrize("level", [9, 10])
def test_a_marked_tombstone_passes_unless_leaders_may_be_older(
        tmp_path, start_broker, level):
    cluster = f"cluster = {{ max_feature_level = {level} }}\n"
    site = Site(tmp_path / "source", start_broker, cluster)
    site.apply(cluster + topics('"own"')
               + 'pipelines = { p = { from = "t", to = "out" } }', own=OWN)
    put(site, ("marked", None), ("own", "secret"))
    assert f"at offset {level - 9} " in site.status(state="failing")["error"]


def test_a_failing_pipeline_quotes_no_masked_data(site):
    site.apply("""topics = { out = {}, strict = { serializers = { "no" } },
      t = { partitions = 1, serializers = { { "redact", mask = { "email" },
        on = "fetch", except = { "User:tidemark.pipeline.p",
                                 "User:tidemark.pipeline.q" } } } } }
      pipelines = { p = { from = "t", to = "out", processor = "bad" },
                    q = { from = "t", to = "strict", processor = "copy" } }""",
               bad="""return { api = 1, on_record = function(r)
                 error("bad " .. r:json("email")) end }""",
               copy="""return { api = 1, on_record = function(r)
                 tm.emit { value = r.value } end }""",
               no="""return { api = 1, on_produce = function(r)
                 return tm.reject("no " .. r:json("email")) end }""")
    put(site, ("a", '{"email":"bob@home"}'))
    told = "".join(site.status(name, state="failing")["error"] for name in "pq")
    assert "plugins/bad.lua:2" in told and '"strict" rejects' in told
    told += site.run("doctor", code=1) + site.run("cluster", "status")
    assert "bob@home" not in told + site.broker.log()
    until(lambda: all(f"{word} bob@home" in site.run("plugin", "errors")
                      for word in ("bad", "no")))


def test_a_mirror_leaves_its_offset_empty(site, tmp_path, start_broker):
    def await_withheld(count):
        copy.mirrored("t", state="copying", lag=0)
        until(lambda: copy.rows("mirror", "status")[0].get("withheld") == count)

    site.apply(topics(f'"own", {REDACT}'), own=OWN)
    site.run("produce", "t", "--keys", ":", "--compression", "gzip",
             data="a:{}\na:secret\nb:[]\nfail:{}\nown:{}\n")
    put(site, ("b", None), ("marked", None), ("fail", None))
    with txn.Producer(site.bootstrap, "id").init() as producer:
        producer.send("t", b"secret", key=b"a").commit().await_markers()
    put(site, ("a", "secret"))
    copy = Site(tmp_path / "copy", start_broker, setting(site.bootstrap, '"t"'))
    await_withheld(5)
    kept = [(0, "{}"), (2, "[]"), (5, None), (6, None), (7, None)]
    assert seen(copy) == kept
    report = 'the copy of "t" lacks records'
    until(lambda: report in copy.broker.log())
    assert report in copy.run("doctor", code=1)
    assert report in copy.run("mirror", "status")

    copy.broker.stop()
    copy.broker.restart()
    put(site, ("c", "{}"), ("c", "secret"))
    await_withheld(1)
    assert seen(copy) == [*kept, (11, "{}")]


def test_kafka_python_2_reads_a_copy_that_ends_empty(
        site, tmp_path, start_broker):
    site.apply(topics(REDACT))
    put(site, ("a", "{}"))
    put(site, ("a", "secret"), ("b", "secret"))
    put(site, ("a", "secret"))
    copy = Site(tmp_path / "copy", start_broker, setting(site.bootstrap, '"t"'))
    copy.mirrored("t", state="copying", lag=0)
    subprocess.run([clients.BUILD / "old/bin/python", "-c", READ_TO_END,
                    copy.bootstrap], check=True, timeout=60)
