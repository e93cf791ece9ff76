"""Each broker shows every pipeline once, also while its worker is away."""
import json

from cluster import until

CONFIG = """
topics = { orders = { partitions = 3 }, out = {} }
pipelines = {
  live = { from = "orders", to = "out", processor = "pass" },
  idle = { from = "orders", to = "out", paused = true },
}
"""
PASS = """return { api = 1, on_record = function(record)
  assert(record.value ~= "bad", "a bad record")
  tm.emit {}
end }
"""
QUERY = ("select name, state, broker, records, lag, leaderless "
         "from pipelines order by name")


def rows(node, *command):
    out = node.cli(*command, "--json", status=None).stdout
    return [json.loads(line) for line in out.splitlines()]


def await_all(cluster, plugin_state, *wanted):
    for node in cluster.running():
        until(f"SQL shows {wanted}", lambda node=node: wanted == tuple(
            tuple(row.values()) for row in rows(node, "sql", QUERY)))
        until(f"the processor is {plugin_state}", lambda node=node: [
            row["state"] for row in rows(node, "plugin", "list")
        ] == [plugin_state])


def test_any_broker_shows_the_pipelines_of_the_cluster(cluster):
    cluster.create("orders", 3, 1)
    (cluster.plugins / "pass.lua").write_text(PASS)
    cluster.configure(CONFIG)
    cluster[1].cli("apply", "--yes")
    for index in range(3):
        cluster.produce("orders", [b"x"] * 10 ** index, index)
    home = cluster.leader("orders")
    idle, live = (row["broker"] for row in rows(home, "sql", QUERY))
    await_all(cluster, "works", ("idle", "paused", idle, 0, 111, 0),
              ("live", "running", live, 111, 0, 0))
    assert [row["lag"] for row in rows(home, "pipeline", "list")] == [111, 0]
    assert len(rows(home, "broker", "list")) == 3

    home.kill()
    await_all(cluster, "waiting", ("idle", "paused", None, None, None, 1),
              ("live", "waiting", None, None, None, 1))

    cluster.start(home)
    cluster.produce("orders", [b"bad"], 1)
    await_all(cluster, "failing", ("idle", "paused", idle, 0, 112, 0),
              ("live", "failing", live, 0, 1, 0))
    told = cluster.others(home)[0].cli("cluster", "status", status=None).stdout
    assert told.count(f'pipeline "live" is failing on broker {live}') == 1
