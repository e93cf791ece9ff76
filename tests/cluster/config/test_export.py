"""`tidemark export` and saved plans work beside any broker of a cluster."""
import json

TOPICS = """topics = {
  all = { partitions = 3, partitioner = "murmur2",
    serializers = { { "redact", mask = { "card" } } } },
  one = { replication_factor = 1, config = { ["retention.ms"] = "30d" } } }
groups = { g = { assignor = "lag-aware" } }
"""


def test_an_export_of_one_broker_has_an_empty_plan_on_another(
        cluster, tmp_path):
    config = tmp_path / "topics.lua"
    saved = tmp_path / "saved.plan"

    def plan(node, *args, status):
        return node.cli("plan", "--config", config, "--data", node.data, *args,
                        status=status).stdout

    config.write_text(TOPICS)
    assert "1 partition, replication factor 1, retention.ms" in plan(
        cluster[1], "--out", saved, status=2)
    rows = map(json.loads, plan(cluster[1], "--json", status=2).splitlines())
    assert [row.get("replication_factor") for row in rows
            if row["kind"] == "create"] == [None, 1]
    cluster[2].cli("apply", saved)
    assert "is stale" in cluster[3].cli("apply", saved, status=1).stderr
    cluster.create("client", partitions=2, factor=2)

    text, = {node.cli("export").stdout for node in cluster}
    assert "client = { partitions = 2, replication_factor = 2 }" in text
    assert "all = {\n    partitions = 3,\n" in text
    config.write_text(
        text.replace("-- cluster = ", "cluster = ") + "strict = true\n")
    for node in cluster:
        assert "Nothing to do." in plan(node, status=0)
