"""A shadow_partitioner is compared with the live one, and changes nothing."""
import pytest

import records
from calls import append, delete, to_produce
from commands import refused
from plugin_folders import Served, goes_to
from suite import REAL_PLUGIN_TIME
from wire import Connection

pytestmark = pytest.mark.ours

BY_VALUE = "return function(k, all, up, r) return tonumber(r.value) % N end"
LIVE = "partitioner = 'three'"


@pytest.fixture
def served(tmp_path, start_broker):
    served = Served(tmp_path, start_broker)
    served.plugin("three", BY_VALUE.replace("N", "3"))
    served.plugin("two", BY_VALUE.replace("N", "2"))
    return served


def test_a_shadow_is_counted_survives_a_restart_and_is_promoted(served):
    served.topics(t=LIVE)
    served.start()
    served.topics(t=LIVE + ", shadow_partitioner = 'two'")
    planned = served.cli("plan", status=2).stdout
    assert "topic t shadow_partitioner  none -> two" in planned
    served.cli("apply", "--yes")
    assert served.spread("t") == [2, 2, 2]
    assert served.shadow("t") == (6, 4, 0)
    assert "4 disagreed (66.7 %)" in served.cli("plugin", "stats").stdout
    assert served.sql("select records from plugin_stats where plugin = "
                      "'three'") == [(6,)]

    served.broker.stop()
    served.broker.restart()
    assert served.spread("t") == [4, 4, 4]
    assert served.shadow("t") == (6, 4, 0)

    served.topics(t="partitioner = 'two'")
    served.hang_up("2 partitioners changed")
    assert served.spread("t") == [7, 7, 4]
    assert served.sql("select stage, plugin from plugin_attachments") == [
        ("partitioner", "two"), ("shadow_partitioner", None)]
    served.cli("plan")


def test_a_bad_shadow_changes_no_record_and_refuses_none(served, tmp_path):
    served.plugin("fails", "return function() error('no luck') end")
    served.plugin("hangs", "return function() while true do end end")
    served.plugin("refuses", "return function() return tm.reject('no') end")
    served.plugin("diverts", "return function() return tm.dead_letter('') end")
    served.plugin("locked", "return { api = 1, options = { key = { type = "
                  "'secret' } }, partition = function() end }")
    secret = tmp_path / "secret"
    secret.write_text("a secret")
    names = ("fails", "hangs", "refuses", "diverts")
    served.topics(
        **{name: f"{LIVE}, shadow_partitioner = {{ '{name}', on_error = "
                 "'reject' }" for name in names},
        locked=f"{LIVE}, shadow_partitioner = {{ 'locked', on_error = "
               f"'dead_letter', key = secret 'file:{secret}' }}",
        alone="shadow_partitioner = 'two'")
    served.start()
    served.broker.stop()
    secret.unlink()
    served.broker.restart()
    for name in (*names, "locked"):
        assert served.spread(name) == [2, 2, 2]
        assert served.shadow(name, "records, disagreed") == (6, 6)
    assert served.spread("alone") == [6, 0, 0]
    assert served.shadow("alone") == (6, 3, 0)
    states = {row["plugin"]: row["state"]
              for row in served.rows("plugin", "list")}
    assert (states["fails"], states["locked"], states["three"]) == (
        "failing", "cannot load", "works")
    assert served.sql("select name from topics where name like '%dlq'") == []

    with Connection(served.broker.bootstrap) as raw:
        delete(raw, "alone")
    assert served.sql("select stage from plugin_attachments "
                      "where topic = 'alone'") == [("shadow_partitioner",)]


@pytest.mark.slow
def test_slow_shadows_of_many_topics_share_their_time(served):
    """A record of 900 kB gives a serializer 0.9 s. Each topic gets only one."""
    served.plugin("hangs", "return { api = 1, on_produce = function(record)\n"
                  "  while record.size > 1000 do end end }")
    names = [f"t{n}" for n in range(8)]
    served.topics(**dict.fromkeys(
        names, "serializers = { { 'hangs', mode = 'shadow' } }"))
    served.start(**REAL_PLUGIN_TIME, **{"limits.plugin_threads": 1})
    large = records.batch([b"x" * 900_000])
    with Connection(served.broker.bootstrap, timeout=120) as raw:
        for name in names:
            append(raw, name, records.batch([b"opens the lane"]))
        data = [to_produce(name, large)["TopicData"][0] for name in names]
        raw.call("Produce", 9, Acks=-1, TimeoutMs=100_000, TopicData=data)
        assert [served.count(raw, name, 0) for name in names] == [2] * 8
    (seen, skipped), = served.sql(
        "select sum(records), sum(skipped) from plugin_stats")
    assert seen + skipped == 16 and skipped > 0


def test_a_shadow_with_a_typo_does_not_stop_a_start(served):
    served.plugin("typo", "return function(key all) end")
    served.topics(t=LIVE + ", shadow_partitioner = 'typo'")
    served.start()
    assert "plugins/typo.lua:1:" in served.broker.log()
    assert served.spread("t") == [2, 2, 2]
    served.plugin("typo", goes_to(0))
    served.hang_up("1 partitioner changed")
    served.spread("t")
    assert served.shadow("t") == (6, 4, 0)


def test_counts_start_again_beside_a_new_partitioner(served):
    served.plugin("zero", goes_to(0))
    served.topics(t=LIVE + ", shadow_partitioner = 'two'")
    served.start()
    served.spread("t")
    served.topics(t="partitioner = 'zero', shadow_partitioner = 'two'")
    served.cli("apply", "--yes")
    served.spread("t")
    assert served.shadow("t") == (6, 3, 0)


def test_the_plan_warns_when_shadow_mode_replaces_the_live_plugin(served):
    served.topics(t=LIVE)
    served.start()
    served.topics(t="partitioner = { 'two', mode = 'shadow' }")
    told = served.cli("apply", "--yes").stdout
    assert "warning: routing stops" in told and "shadow_partitioner" in told
    assert served.spread("t") == [6, 0, 0]


def test_a_shadow_cannot_be_live(served):
    line, = refused(served.path, "topics = { t = { shadow_partitioner = "
                    "{ 'two', mode = 'live' } } }")
    assert "topics.t.shadow_partitioner: a shadow has no mode" in line
