"""Shadows, rollbacks and the sums of `plugin stats` on three brokers."""
import re

from cluster import until
from declaring import reload
from reports import rows, sql

CONFIG = """topics = { t = { partitions = 3, partitioner = 'live',
  shadow_partitioner = 'trial' } }"""
TRIAL = """return function(key, all, available, record)
  assert(record.value ~= "bad", "no luck")
  return tonumber(record.value)
end"""


def test_a_shadow_is_summed_up_and_a_rollback_outlasts_sighup(new_cluster):
    cluster = new_cluster(config=CONFIG)
    (cluster.plugins / "live.lua").write_text("return function() return 1 end")
    (cluster.plugins / "trial.lua").write_text(TRIAL)
    cluster.start()
    until("the shadow is attached", lambda: all(
        node.sql("select count(*) from plugin_attachments") == [(2,)]
        for node in cluster))
    cluster.wait_in_sync("t")
    for index in range(3):
        cluster.produce("t", [b"0", b"1"], index)
    cluster.produce("t", [b"bad"])
    assert len(cluster.read("t", 1)) == 7
    node = cluster[1]
    assert sql(node, "select plugin, records, disagreed, failed "
               "from plugin_stats order by 1") == [
        ("live", 7, 0, 0), ("trial", 7, 4, 1)]
    assert [(r["plugin"], r["broker"]) for r in rows(node, "plugin", "stats")
            ] == [(p, b) for p in ("live", "trial") for b in (1, 2, 3)]
    _, live, trial = node.cli("plugin", "stats").stdout.splitlines()
    assert re.match(r"t +live +live +4 +7 ", live)
    assert "4 disagreed (57.1 %)" in trial
    _, live, trial = node.cli("plugin", "list").stdout.splitlines()
    assert live.endswith("works")
    assert re.search(r"failing on broker \d \(1 failure, the last: .*no luck",
                     trial)
    assert len(node.cli("plugin", "list", "--by-broker").stdout
               .splitlines()) == 7

    # Broker 2 first reads the edited plugin after the rollback.
    (cluster.plugins / "live.lua").write_text("return function() return 2 end")
    node.cli("apply", "--yes")
    cluster[3].cli("plugin", "rollback", "live", "--yes")
    reload(cluster[2])
    cluster.produce("t", [b"0"])
    assert len(cluster.read("t", 1)) == 8
    cluster[2].cli("plan", status=2)


def test_a_shadow_needs_feature_level_8(new_cluster):
    cluster = new_cluster(count=1, **{"cluster.max_feature_level": 7})
    for name in ("live", "trial"):
        (cluster.plugins / f"{name}.lua").write_text(TRIAL)
    node, = cluster.start()
    cluster.configure(CONFIG)
    assert "needs feature level 8" in node.cli("apply", "--yes",
                                               status=1).stderr
    (cluster.plugins / "live.lua").write_text("return function() return 1 end")
    cluster.configure("topics = { t = { partitioner = 'live' } }")
    node.cli("apply", "--yes")
    assert "feature level 8" in node.cli("plugin", "history", "live").stdout
    node.cli("plugin", "rollback", "live", "--generation", 1, "--yes")
    assert node.sql("select generation from plugin_attachments") == [(1,)]
