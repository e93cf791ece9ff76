"""Codecs, masks and replays on three brokers."""
import json

import records
from cluster import until

CODEC = """return { api = 1, samples = { "x" },
  encode = function(value) return "TAG" .. value end,
  decode = function(stored) return (assert(stored:match "^TAG(.*)")) end }"""
CHECK = """return { api = 1,
  on_produce = function(r)
    if r.value == "bad" then return tm.reject("bad") end
  end,
  on_fetch = function(r) return (r.value:gsub("%d", "*")) end }"""
MEND = 'return { api = 1, on_produce = function() return "mended3" end }'
CONFIG = """topics = { t = { partitions = 3, replication_factor = 3,
  serializers = { { "check", on_error = "dead_letter" }, "codec" } } }"""


def test_a_new_leader_decodes_masks_and_takes_replays(new_cluster):
    cluster = new_cluster(**{"coordinator.initial_rebalance_delay": "0s"})
    (cluster.plugins / "check.lua").write_text(CHECK)
    (cluster.plugins / "mend.lua").write_text(MEND)
    cluster.start()
    cluster.configure(CONFIG)

    def replay():
        return json.loads(cluster.running()[0].cli(
            "dlq", "replay", "t", "--fix", "mend",
            "--json", "--server", cluster.bootstrap).stdout)["delivered"]

    for tag in "AB":
        (cluster.plugins / "codec.lua").write_text(CODEC.replace("TAG", tag))
        cluster[1].cli("apply", "--yes")
        for index in range(3):
            cluster[1].cli("produce", "t", "--partition", index, "--server",
                           cluster.bootstrap, data="pin12\nbad\n")
        if tag == "A":
            assert replay() == 3
    cluster.wait_in_sync(copies=3)
    until("all copies have the stored bytes", lambda: all(
        [value for one in records.on_disk(node.data / "log", "t")
         for _, _, value in one.records()] == [
             b"Apin12", b"Amended3", b"Bpin12"] for node in cluster))

    cluster.leader("t").kill()
    assert replay() == 3
    assert replay() == 0
    for index in range(3):
        assert cluster.read("t", index) == list(
            enumerate([b"pin**", b"mended*"] * 2))
