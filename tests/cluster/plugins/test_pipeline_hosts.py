"""Pipelines spread over the brokers, and must fit their containers."""
import random

import pytest
from folders import problem_texts
from placing import create_on

from cluster import until
from hosting import copies, hosts
from pipelines import Operator

MIB = 1 << 20


def test_pipelines_spread_and_only_those_of_a_lost_broker_move(
        cluster, tmp_path):
    op = Operator(tmp_path, cluster[1].data)
    op.apply(copies(12))
    op.send("src", "a")
    first = hosts(cluster, 12)
    assert sorted(b for b, _ in first.values()) == sorted([1, 2, 3] * 4)
    cluster[3].kill()
    op.send("src", "b")
    then = hosts(cluster, 12)
    assert all(broker in (3, then[name][0])
               for name, (broker, _) in first.items())
    cluster.start()
    until("they are back", lambda: all(
        broker == first[name][0]
        for name, (broker, _) in hosts(cluster, 12).items()))
    op.send("src", "c")
    assert sorted(op.values("out", 36)) == sorted("abc" * 12)


def test_a_worker_writes_the_largest_letter_through_another_broker(
        cluster, tmp_path):
    create_on(cluster[1], "src", [1])
    cluster.produce("src", [random.randbytes(1_048_500)])
    op = Operator(tmp_path, cluster[1].data)
    op.apply(copies(3, "processor = 'no'") + """
      security = { mode = "enforce" }""", no="""return { api = 2,
      on_record = function() return tm.dead_letter "no" end }""")
    assert {op.status(f"p{i}", lag=0, dead_letters=1)["broker"]
            for i in (1, 2, 3)} == {1, 2, 3}


def start_in_containers(cluster, limit):
    folder = cluster.folder
    (folder / "mountinfo").write_text(
        f"31 22 0:27 / {folder} rw - cgroup2 cgroup2 rw\n")
    (folder / "cgroup").write_text("0::/\n")
    (folder / "memory.max").write_text(f"{limit}\n")
    for node in cluster:
        node.spawn(CGROUP_FOLDER=folder)
    assert all(node.serves(60) for node in cluster)
    cluster.wait_brokers()


@pytest.mark.parametrize("brokers", [
    pytest.param(1, marks=pytest.mark.slow), 3])
def test_plan_and_doctor_compare_memory_with_the_container(
        new_cluster, tmp_path, brokers):
    cluster = new_cluster(brokers)
    if brokers == 1:
        cluster.configure(peers=[])
    start_in_containers(cluster, 1024 * MIB)
    node = cluster[1]
    op = Operator(tmp_path, node.data)
    assert "container" not in op.apply(copies(6))
    assert not problem_texts(node, "pipeline")

    words = "its container leaves them only 768"
    assert words in op.apply(copies(6, "processor = 'dedup'"))
    assert words in node.cli("doctor", "--server", node.bootstrap,
                             status=None).stdout
    node.cli("cluster", "status")

    assert "container" not in op.apply(
        copies(6, "processor = 'dedup', memory = '100MiB'"))
    until("the warning ends", lambda: not problem_texts(node, "pipeline"))
