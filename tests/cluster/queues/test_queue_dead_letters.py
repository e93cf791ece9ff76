"""Dead letters of a queue reach another broker, also while leaders die."""
import pytest
import share
from cluster import until

CONFIG = """
groups = { g = { queue = { start = "earliest", dead_letter = true } } }"""


@pytest.mark.slow
@pytest.mark.parametrize("target", ["jobs.dlq", "named"])
def test_each_rejected_record_gets_a_letter(new_cluster, target):
    cluster = new_cluster(3, CONFIG)
    cluster.start()
    cluster.create("jobs", 3, 3)
    if target == "named":
        cluster.create(target, 1, 3,
                       **{"errors.deadletterqueue.group.enable": "true"})
        with cluster[1].connect() as connection:
            share.configure(connection, "g", **{
                "errors.deadletterqueue.topic.name": target,
                "errors.deadletterqueue.copy.record.enable": "true"})
    sent = set()

    def has_all():
        member.try_acknowledge(member.fetch(), share.REJECT)
        return sent == {value for index in range(1 if target == "named" else 3)
                        for _, value in cluster.read(target, index)}

    with share.Member(cluster.bootstrap, "g", "jobs") as member:
        for node in cluster:
            for index in range(3):
                values = [f"{node.id} {index} {n}".encode() for n in range(50)]
                cluster.produce("jobs", values, index)
                sent.update(values)
            member.try_acknowledge(member.take(100), share.REJECT)
            node.kill()
            until("all letters are stored", has_all)
            cluster.start(node)
            cluster.wait_in_sync("jobs", target, copies=3)


def test_reopened_jobs_reach_each_leader_and_survive_it(new_cluster):
    def await_letters(count):
        until("the letters are stored", lambda: count == sum(
            len(cluster.read("jobs.dlq", index)) for index in range(3)))

    cluster = new_cluster(3, CONFIG)
    cluster.start()
    cluster.create("jobs", 3, 3)
    for index in range(3):
        cluster.produce("jobs", [b"a", b"b"], index)
    with share.Member(cluster.bootstrap, "g", "jobs") as member:
        member.acknowledge(member.take(6), share.REJECT)
        await_letters(6)
        cluster[1].cli("dlq", "replay", "jobs", "--server", cluster.bootstrap)
        member.acknowledge(member.take(6), share.REJECT)
        await_letters(12)
    cluster[2].cli("dlq", "replay", "jobs", "--server", cluster.bootstrap)
    for node in cluster:
        node.kill()
    cluster.start()
    with share.Member(cluster.bootstrap, "g", "jobs") as member:
        assert sorted(share.offsets(member.take(6))) == [0, 0, 0, 1, 1, 1]
    assert [len(cluster.read("jobs", index)) for index in range(3)] == [2] * 3
