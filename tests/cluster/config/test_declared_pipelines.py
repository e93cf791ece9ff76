"""The pipelines of config.lua reach every broker of a cluster."""
from metadata import all_have, commit_until_the_log_is_cut, equal_tables
from two_configs import apply

CONFIG = """
topics = { a = {}, b = {} }
pipelines = { p = { from = 'a', to = 'b', paused = true, processor = inline [[
  return { api = 1, needs = { 'state' }, on_record = function() end } ]] } }
"""


def test_a_pipeline_waits_for_the_level_and_keeps_an_apply(new_cluster,
                                                           tmp_path):
    cluster = new_cluster(config=CONFIG)
    cluster[3].settings["cluster.max_feature_level"] = 8
    cluster.start()
    cluster[1].wait_says("need feature level 9, and the cluster is at 8")
    cluster[3].stop()
    del cluster[3].settings["cluster.max_feature_level"]
    cluster.start()
    all_have(cluster, "select count(*) from config_history "
             "where name = 'pipeline'", [(1,)])
    all_have(cluster, "select topic, json_array_length(replicas) "
             "from partitions where topic like 'p.%' order by 1",
             [("p.dlq", 3), ("p.state", 3)])

    apply(tmp_path, cluster[2].data, CONFIG + "pipelines.p.start = 'end'")
    cluster[3].stop()
    cluster.start()
    cluster[3].wait_says("pipeline p: start end -> first (not applied)")
    all_have(cluster, "select pipeline ->> 'start' from plugin_lineups",
             [("end",)])
    assert " error " not in cluster.told()


def test_a_snapshot_and_a_restart_keep_the_pipelines(new_cluster, tmp_path):
    cluster = new_cluster()
    for node in cluster:  # a small volume keeps few old entries
        node.spawn(FULL_FOLDER=node.disk, FULL_BYTES=200 << 20)
    cluster.wait_brokers()
    config = CONFIG + "pipelines.q = { from = 'a', to = 'b', paused = true }\n"
    apply(tmp_path, cluster[1].data, config)
    commit_until_the_log_is_cut(cluster, cluster.create("other", 12))
    emptied, restarted = cluster.others(cluster.controller())
    restarted.stop()
    cluster.start()
    emptied.kill()
    emptied.lose_disk()
    cluster.start()
    emptied.wait_says("installed a snapshot")
    apply(tmp_path, emptied.data, config + "pipelines.q.start = 'end'")
    tables = equal_tables(cluster)
    assert (len(tables["plugin_lineups"]), len(tables["digest"])) == (2, 1)
    for node in emptied, restarted:
        assert node.cli("export").stdout.count("paused = true") == 2
