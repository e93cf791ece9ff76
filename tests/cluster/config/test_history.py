"""Every broker has the same history of changes."""
import json
from typing import Any

from cluster import Broker, Cluster, until


def factors(node: Broker) -> list[tuple[Any, ...]]:
    listed = node.cli("sql", "--json", """
        select old_value, new_value, source, by_line, at > ago('1h')
        from config_history where name = 'replication_factor'
        order by change""").stdout
    return [tuple(json.loads(line).values()) for line in listed.splitlines()]


def test_a_new_replication_factor_is_in_the_history(
        cluster: Cluster, tmp_path: Any) -> None:
    config = tmp_path / "topics.lua"
    for factor in (3, 2):
        config.write_text("topics = {\n t = { partitions = 2, "
                          f"replication_factor = {factor} }} }}")
        cluster[1].cli("apply", "--config", config, "--data", cluster[1].data,
                       "--yes", "--allow-delete")
    for node in cluster:
        until("the broker has the row", lambda node=node: factors(node))
        assert factors(node) == [("3", "2", "config.lua", 2, 1)]


def test_the_history_asks_for_its_feature_level(new_cluster: Any) -> None:
    cluster = new_cluster(1)
    cluster.configure(peers=[])
    cluster[1].settings["cluster.max_feature_level"] = 7
    failed = cluster[1].start().cli("sql", "select * from topic_history",
                                    status=1)
    assert '"topic_history" needs a higher feature level' in failed.stderr
