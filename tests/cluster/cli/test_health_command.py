"""`tidemark health` tells a rolling restart when to go on."""
from cluster import until


def health(node):
    done = node.cli("health", "--data", node.data, status=None)
    assert (done.returncode == 0) == (done.stdout == "ok\n"), done
    return done.stdout + done.stderr


def test_it_waits_for_replicas_and_needs_a_majority(new_cluster):
    cluster = new_cluster().start()
    cluster.create("t", 100)
    for index in range(100):
        cluster.produce("t", [b"x" * 100_000], index)
    node = cluster[3]
    node.stop()
    assert "is not running" in health(node)
    node.lose_disk()
    node.spawn()
    until("it is healthy", lambda: health(node) == "ok\n")
    assert all(node.on_disk("t", index) for index in range(100))
    for other in cluster.others(node):
        other.kill()
    until("it is alone", lambda: health(node).startswith("unavailable: "))
