"""A broker with an old config.lua does not undo a `tidemark apply`."""
from declaring import reload
from two_configs import APPLIED, OWN, PLUGINS, STORED, apply, write_plugins


def test_a_restart_and_sighup_keep_an_apply(new_cluster, tmp_path):
    cluster = new_cluster(config=OWN)
    write_plugins(cluster.plugins)
    cluster.start()
    assert " error " not in cluster.told()
    write_plugins(tmp_path / "plugins")
    (tmp_path / "plugins/first.lua").write_text(PLUGINS["last"])
    apply(tmp_path, cluster[1].data,
          "topics = { b = { partitioner = 'first' } }")
    apply(tmp_path, cluster[1].data)
    reload(cluster[2])
    assert cluster[2].sql(STORED) == APPLIED

    cluster[3].stop()
    cluster.start()
    cluster[3].wait_says('topic "old" was not created')
    reload(cluster[3])
    assert cluster[3].sql(STORED) == APPLIED
    assert cluster[3].sql("select generation from plugin_attachments "
                          "where topic = 'b'") == [(2,)]

    cluster.configure(OWN + "topics.a.partitioner = false")
    reload(cluster[3])
    assert cluster[3].sql(STORED) == [r for r in APPLIED if r[0] != "a"]


def test_a_broker_that_joins_later_keeps_an_apply(new_cluster, tmp_path):
    cluster = new_cluster()
    write_plugins(cluster.plugins)
    cluster.configure(OWN, peers=[])
    cluster.start(cluster[1])
    apply(tmp_path, cluster[1].data)
    cluster.configure(OWN)
    reload(cluster[1])
    cluster.start()
    reload(cluster[3])
    assert cluster[3].sql(STORED) == APPLIED
