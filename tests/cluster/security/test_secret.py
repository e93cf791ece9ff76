"""The cluster's secret changes while clients write."""
import re

import pytest
from workload import Workload

from cluster import SECRET, until
from securing import NEW_SECRET, give_secret, problems, reload_secret

TLS = {"cluster.always_tls": "true"}
LINKS = pytest.mark.parametrize("links", [
    pytest.param({}, id="plain", marks=pytest.mark.slow),
    pytest.param(TLS, id="tls")])
WRITERS = ("confluent-kafka",)


def restart(cluster, node, secret, old=None):
    node.stop()
    give_secret(node, secret, old)
    cluster.start()
    cluster.wait_in_sync()


def wait_unused(cluster):
    until("the old secret is not in use", lambda: problems(cluster[1]) == {
        f"broker {node.id} still accepts the old secret, which is no longer "
        "in use" for node in cluster})


def check_refused(cluster, node):
    """The broker returns with only the old secret."""
    node.stop()
    give_secret(node, SECRET)
    node.spawn()
    until("it says why", lambda: re.search(
        "cannot connect to node .*: the secrets differ", node.told()))
    for other in cluster.others(node):
        until("it stays out", lambda n=other: node.id not in {
            broker["NodeId"] for broker in n.metadata()["Brokers"]})


@LINKS
def test_a_reload_changes_the_secret_and_closes_no_link(new_cluster, links):
    cluster = new_cluster(**links).start()
    with Workload(cluster, WRITERS) as load:
        reload_secret(cluster[1], NEW_SECRET, SECRET)
        assert problems(cluster[1]) == {
            f"broker {i} does not use the new secret yet" for i in (2, 3)}
        reload_secret(cluster[2], NEW_SECRET, SECRET)
        until("only broker 3 is left", lambda: problems(cluster[1]) == {
            "broker 3 does not use the new secret yet"})
        assert "3 does not use the new" in cluster[3].cli(
            "cluster", "status").stdout
        reload_secret(cluster[3], NEW_SECRET, SECRET)
        wait_unused(cluster)
        until("the log says so", lambda: all(
            "all brokers use the new" in n.log.read_text() for n in cluster))
        for node in cluster:
            load.wait_progress()
            reload_secret(node, NEW_SECRET)
        load.wait_progress()
        for node in cluster:
            told = node.log.read_text()
            assert not problems(node)
            for words in ("cannot connect", "connection closed", "a restart",
                          "cannot reach a majority", NEW_SECRET, SECRET):
                assert words not in told
        load.check()
        assert not load.failures()
    check_refused(cluster, cluster[3])


@pytest.mark.slow
@LINKS
def test_restarts_change_the_secret_with_a_majority(new_cluster, links):
    cluster = new_cluster(**links).start()
    with Workload(cluster, WRITERS) as load:
        for node in cluster:
            restart(cluster, node, NEW_SECRET, SECRET)
            load.wait_progress()
        wait_unused(cluster)
        for node in cluster:
            restart(cluster, node, NEW_SECRET)
            load.wait_progress()
        load.check()
        assert not load.failures()
    check_refused(cluster, cluster[1])


def test_removing_the_old_secret_ends_the_links_that_need_it(cluster):
    for node in (cluster[1], cluster[2]):
        reload_secret(node, NEW_SECRET, SECRET)
    until("only broker 3 is left", lambda: len(problems(cluster[1])) == 1)
    for node in (cluster[1], cluster[2]):
        reload_secret(node, NEW_SECRET)
    until("broker 3 is out", lambda: len(cluster[1].metadata()["Brokers"]) == 2)
    until("it says why", lambda: "the secrets differ" in cluster[3].told())
    give_secret(cluster[3], NEW_SECRET, SECRET)
    cluster[3].reload()
    cluster.wait_brokers()


def test_a_reload_with_only_a_new_secret_changes_nothing(cluster):
    reload_secret(cluster[1], NEW_SECRET)
    assert "set cluster.old_secret to the running secret" in cluster[1].told()
    cluster[2].stop()
    cluster.start()
