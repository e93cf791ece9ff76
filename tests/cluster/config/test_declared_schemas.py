"""Three brokers with `schemas` in their config."""
from cluster import until
from declaring import reload
from two_configs import apply

OWN = """schemas = { ["*"] = { compatibility = "full" } }
for i = 1, 10 do
  schemas["s" .. i] = { compatibility = "none", mode = "readonly",
    schema = '{"type": "fixed", "name": "F", "size": ' .. i .. '}' }
end
schemas.a = { schema = '["null", "F"]', references = { F = "s9" } }
"""
NEWER = """schemas = { s1 = { state = "absent" },
  s2 = { compatibility = "full", mode = "readwrite" },
  s3 = { schema = '"int"' } }"""
STORED = ("select * from subjects left join schema_versions using (subject) "
          "order by subject, version")
COUNTS = "select count(*), max(version), max(schema_id) from schema_versions"


def test_brokers_start_together_and_keep_an_apply(new_cluster, tmp_path):
    cluster = new_cluster(config=OWN)
    cluster.start()
    assert cluster[1].sql(COUNTS) == [(11, 1, 11)]
    assert " error " not in cluster.told()
    assert "not applied" not in cluster.told()

    apply(tmp_path, cluster[1].data, NEWER)
    applied = cluster[1].sql(STORED)
    reload(cluster[2])
    cluster[3].stop()
    (cluster[3].data / ".declared").unlink()
    cluster.start()
    cluster[3].wait_says("in 3 items")
    assert cluster[3].sql(STORED) == applied

    # A restart adds an edited schema, but replaces no level.
    cluster[2].stop()
    cluster.configure(OWN + """schemas.s4.schema = '"long"'
                               schemas.s2.compatibility = "forward" """)
    cluster.start()
    cluster[2].wait_says("full -> forward (not applied)")
    assert cluster[2].sql(COUNTS) == [(13, 2, 13)]


def test_schemas_follow_the_feature_level(new_cluster):
    cluster = new_cluster(config=OWN + "cluster = { max_feature_level = 8 }")
    cluster.start()
    cluster[1].wait_says("need feature level 9")
    cluster.configure(OWN)
    for node in cluster:
        node.stop()
        cluster.start()
    until("the schemas", lambda: "schemas.s8: new version 1" in cluster.told())
    assert cluster[1].sql(COUNTS) == [(11, 1, 11)]
