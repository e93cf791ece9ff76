"""Three brokers lose all disks, and `restore --from-tier` brings the uploaded
history back."""
import contextlib
import sqlite3

import pytest

import calls
from cluster import until
from s3_mock import S3Mock
from tiering import await_offloaded, folder_store

TOPICS = """topics = { plain = { partitions = 1 },
  t = { partitions = 2, replication_factor = 3, partitioner = "by-key",
    serializers = { "mask" }, config = { ["remote.storage.enable"] = true,
      ["local.retention.ms"] = 1, ["retention.ms"] = -1 } } }"""
PLUGINS = {
    "by-key": "return function(key) return tonumber(key) end",
    "mask": """return { api = 1,
      on_fetch = function(r) return r.value:sub(1, 2) .. "*" end }"""}


@pytest.fixture(params=["folder", "s3"])
def store(request, tmp_path):
    """The text of `tier`, and a function that gives an object's bytes."""
    with S3Mock() as s3:
        if request.param == "s3":
            settings, get = s3.settings(), s3.objects.get
        else:
            settings = folder_store(tmp_path / "store")

            def get(name):
                path = tmp_path / "store" / name
                return path.read_bytes() if path.exists() else None
        yield 'tier = { metadata_every = "1s", ' + ", ".join(
            f'{name[5:]} = "{value}"' for name, value in settings.items()
            if name.startswith("tier.")) + " }\n", get


def produce(node, key, *values):
    node.cli("produce", "t", *values, "--key", key, "--server", node.bootstrap)


def history(cluster):
    return [[value for _, value in cluster.read("t", i)] for i in (0, 1)]


def test_the_history_returns_after_all_disks_are_lost(new_cluster, store,
                                                      tmp_path):
    tier, get = store
    cluster = new_cluster(3, tier + TOPICS,
                          **{"storage.retention_check": "200ms"})
    for name, text in PLUGINS.items():
        (cluster.plugins / f"{name}.lua").write_text(text)
    cluster.start()
    cluster.leader("t")
    cluster.produce("plain", [b"gone"])
    for key, letter in enumerate("ab"):
        produce(cluster[1], key, f"{letter}1 secret", f"{letter}2 secret")
        await_offloaded(cluster[1].data, "t", 2, key)

    def commit(node):
        with node.connect() as connection:
            return calls.commit(connection, "g", "t", 1) == 0
    until("the group commits", lambda: any(map(commit, cluster)))
    name = "meta/" + cluster[1].metadata()["ClusterId"]

    def has_offset():
        (tmp_path / "copy").write_bytes(get(name))
        with contextlib.closing(sqlite3.connect(tmp_path / "copy")) as db:
            return db.execute("select 1 from offsets").fetchall()
    until("the store has the offset", lambda: get(name) and has_offset())
    for node in cluster:
        node.kill()
    for node in cluster:
        node.lose_disk()

    done = cluster[2].cli("restore", "--from-tier", "--config", "config.lua")
    assert "plain: the topic is empty, because it is not tiered" in done.stderr
    assert "transactions may be incomplete" in done.stderr
    assert "node.id = 2" in done.stdout
    assert "tier claim" in done.stdout
    cluster.configure(tier, peers=[])
    cluster.start(cluster[2])
    assert history(cluster) == [[b"a1*", b"a2*"], [b"b1*", b"b2*"]]
    assert cluster.read("plain") == []
    assert cluster[2].sql("select offset from offsets") == [(1,)]
    assert "No object is missing" in cluster[2].cli(
        "tier", "claim", "--yes", "--data", cluster[2].data).stdout

    cluster.configure(tier)
    for node in cluster[1], cluster[3]:
        node.spawn()
    cluster[2].cli("cluster", "join", "--data", cluster[2].data)
    cluster.wait_in_sync("t", copies=3)
    produce(cluster[1], 1, "b3 secret")
    await_offloaded(cluster[1].data, "t", 3, 1)
    cluster[2].stop()
    assert history(cluster) == [[b"a1*", b"a2*"], [b"b1*", b"b2*", b"b3*"]]
