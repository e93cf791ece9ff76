"""SQL on a tiered partition, from its leader, a follower and a third broker."""
import json

from tiering import TIERED, await_offloaded, folder_store

BEGIN_MS = 1_700_000_000_000


def rows(node, query):
    return [tuple(json.loads(line).values()) for line in node.cli(
        "sql", "--json", "--data", node.data, query).stdout.splitlines()]


def test_each_broker_gives_all_records(new_cluster, tmp_path):
    cluster = new_cluster(**folder_store(tmp_path / "store")).start()
    cluster.create("t", factor=2, **TIERED)
    for number in range(30):
        cluster.produce("t", [b"x" * 5000] * 10,
                        timestamp=BEGIN_MS + 1000 * number)
    await_offloaded(cluster.leader("t").data, "t", 300)
    cluster.produce("t", [b"young"] * 10)
    offsets = ("select offset from records where topic = 't' and partition = 0 "
               "and value not null")
    wanted = [(n,) for n in range(310)]
    for node in cluster:
        assert rows(node, offsets) == wanted
        assert rows(node, f"{offsets} order by offset desc") == wanted[::-1]
        assert rows(node, f"{offsets} and timestamp > {BEGIN_MS + 20_000}"
                    ) == wanted[210:]
        assert rows(node, "select record_time('t', 0, 55), log_start, "
                    "local_start >= 300 from partitions") == [
            (BEGIN_MS + 5000, 0, 1)]
