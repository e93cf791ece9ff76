"""The settings of queues wait for feature level 9, and reach every broker."""
import pytest

import share
from metadata import all_have, equal_tables

ASSIGNOR = "groups = { g = { assignor = 'lag-aware' } }\n"
QUEUE = "groups.g.queue = { deliveries = 2, router = 'by-key' }\n"
STORED = "select stage, queue from plugin_attachments order by place"


@pytest.mark.slow
def test_queues_wait_for_the_level(new_cluster):
    cluster = new_cluster(config=ASSIGNOR)
    cluster[3].settings["cluster.max_feature_level"] = 8
    cluster.start()
    all_have(cluster, "select stage from plugin_attachments", [("assignor",)])
    cluster[1].stop()
    cluster.configure(ASSIGNOR + QUEUE)
    cluster.start()
    cluster[1].wait_says("need feature level 9, and the cluster is at 8")
    plan = cluster[1].cli("plan", "--data", cluster[1].data, status=1)
    assert "upgrade all brokers" in plan.stdout
    with cluster[2].connect() as raw:
        with pytest.raises(AssertionError, match="upgrade all brokers"):
            share.configure(raw, "g", deliveries=3)
        cluster[3].stop()
        del cluster[3].settings["cluster.max_feature_level"]
        cluster.start()
        all_have(cluster, "select count(*) from plugin_attachments", [(2,)])
        share.configure(raw, "g", deliveries=3)
    cluster[3].stop()
    cluster.start()
    all_have(cluster, STORED,
             [("assignor", None), ("router", '{"deliveries":2}')])
    assert len(equal_tables(cluster)["group_configs"]) == 1
