"""What a cluster does and advises around offsets that are lost."""
import pytest
from cluster import until
from damage import ALL, consume, fill, problems, restart, segments
from placing import moves, reassign

pytestmark = pytest.mark.slow


def status(node):
    return node.cli("cluster", "status", status=None).stdout


def test_the_remedy_names_the_file_that_a_repair_has_left(cluster):
    fill(cluster, "t", (1, 2))
    one, two, _ = cluster

    def delete():
        for path in *segments(one, "t")[:2], segments(two, "t")[1]:
            path.unlink()
    restart(cluster, delete)
    for _ in range(2):
        until("the rest is lost", lambda: problems(one, "lost") == [
            (1, "t", 100, 199), (2, "t", 100, 199)])
        said = one.cli("cluster", "status", "--json", status=1).stdout
        assert f"{100:020}.log" in said
        assert f"{0:020}.log" not in said
        restart(cluster, lambda: None, one)


def test_elect_names_the_damage(cluster):
    fill(cluster, "t", (1, 2))
    one, two, _ = cluster
    restart(cluster, lambda: [segments(n, "t")[1].unlink() for n in (one, two)])
    until("both are marked", lambda: one.sql(
        "select * from partitions where json_array_length(damaged) = 2"))
    cluster.wait_in_sync("t")
    other = two if cluster.leader("t") is one else one
    said = one.cli("cluster", "elect", "t", "--partition", "0", "--broker",
                   str(other.id), "--yes", status=1).stderr
    assert f"t-0 on broker {other.id} is damaged" in said
    assert "no record is lost" not in said


@pytest.mark.parametrize("leader", [1, 2])
def test_an_only_replica_without_its_oldest_segments_gains_another(
        cluster, leader):
    fill(cluster, "t", [1])
    one, two, _ = cluster
    restart(cluster, lambda: segments(one, "t")[0].unlink(), one)
    assert reassign(one, "t", [1, 2]) == 0
    until("the move has ended", lambda: not moves(one))
    restart(cluster, lambda: None, one)
    cluster.wait_in_sync("t", copies=2)
    one.cli("cluster", "elect", "t", "--partition", "0", "--broker",
            str(leader), "--yes")
    assert consume(cluster, "t", 250) == ALL[100:]
    until("the loss is reported",
          lambda: problems(two, "lost") == [(1, "t", 0, 99)])
    two.cli("cluster", "accept-loss", "t", "--yes")
    until("the loss is accepted", lambda: "lost" not in status(two))
    assert one.on_disk("t") == two.on_disk("t")


def test_it_gains_another_at_level_7_too(new_cluster):
    cluster = new_cluster(**{"cluster.max_feature_level": 7}).start()
    fill(cluster, "t", [1])
    one, two, _ = cluster
    restart(cluster, lambda: segments(one, "t")[0].unlink(), one)
    assert reassign(one, "t", [1, 2]) == 0
    until("the move has ended", lambda: not moves(one))
    assert consume(cluster, "t", 250) == ALL[100:]
    assert one.on_disk("t") == two.on_disk("t")
    assert "offsets 0 to 99 of t-0" in status(two)
