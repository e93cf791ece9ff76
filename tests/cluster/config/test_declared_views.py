"""Views of config.lua on three brokers."""
import json

import pytest

from cluster import until
from declaring import reload
from two_configs import apply

STORED = ("select name, view_definition ->> 'select' from topics "
          "where view_of not null order by 1")


def config(paths):
    """paths: one letter for each. Fewer of them need no --allow-reveal."""
    listed = ", ".join(f"'{path}'" for path in paths)
    return ("topics = { orders = { partitions = 3 } }\n"
            f"views = {{ eu = {{ from = 'orders', select = {{ {listed} }},\n"
            "  serializers = { { 'redact', mask = { 'e' }, on = 'fetch' } } }\n"
            "}\n")


def all_have(cluster, paths):
    listed = json.dumps(list(paths), separators=",:")
    until("the view", lambda: all(
        cluster[i].sql(STORED) == [("eu", listed)] for i in (1, 2, 3)))


def test_an_old_file_does_not_undo_a_change(new_cluster, tmp_path):
    cluster = new_cluster(config=config("abc"))
    cluster.start()
    all_have(cluster, "abc")
    assert " error " not in cluster.told()
    apply(tmp_path, cluster[2].data, config("bc"))
    cluster[3].stop()
    cluster.start()
    cluster[3].wait_says('select ["b","c"] -> ["a","b","c"] (not applied)')
    reload(cluster[1])
    all_have(cluster, "bc")
    cluster.configure(config("c"))
    reload(cluster[3])
    all_have(cluster, "c")


@pytest.mark.slow
def test_views_wait_for_the_feature_level(new_cluster):
    cluster = new_cluster(config=config("a"))
    cluster[3].settings["cluster.max_feature_level"] = 7
    cluster.start()
    cluster[1].wait_says("need feature level 8, and the cluster is at 7")
    assert " error " not in cluster.told()

    # Broker 3 comes back without the view, so the running brokers create it.
    cluster[3].stop()
    cluster.configure()
    del cluster[3].settings["cluster.max_feature_level"]
    cluster.start()
    all_have(cluster, "a")
