"""Every broker of a cluster refuses to delete a protected topic."""
from cluster import until

OWNERS = "select topic, team from topic_owners"


def test_the_protection_outlasts_the_controller(cluster, tmp_path):
    config = tmp_path / "topics.lua"

    def apply(node, keys):
        config.write_text(f"topics = {{ t = {{ {keys} }} }}")
        node.cli("apply", "--yes", "--config", config, "--data", node.data)

    def delete(node):
        return node.call("DeleteTopics", 5, TimeoutMs=30000, TopicNames=["t"]
                         )["Responses"][0]["ErrorCode"]

    def wait_owners(rows):
        until("all know the owners",
              lambda: all(node.sql(OWNERS) == rows for node in cluster))

    apply(cluster[1], "owner = 'checkout', protect = true")
    wait_owners([("t", "checkout")])
    assert [delete(node) for node in cluster] == [44] * 3
    first = cluster.controller()
    first.kill()
    cluster.start()
    cluster.controller()
    assert [delete(node) for node in cluster] == [44] * 3

    apply(first, "protect = false")
    assert delete(cluster.others(first)[0]) == 0
    wait_owners([])
