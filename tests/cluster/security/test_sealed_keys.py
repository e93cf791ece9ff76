"""Every broker of a cluster has the sealing key, the CA and the users."""
import pytest

from cluster import until
from metadata import commit_until_the_log_is_cut
from securing import start_secure, wait_login


def test_brokers_share_the_key_and_get_it_back(new_cluster):
    cluster = start_secure(new_cluster)
    ca = cluster[1].data / "ca.crt"
    for node in cluster:
        wait_login(node, ca)
    key = (cluster[1].data / "seal.key").read_bytes()
    cluster[2].stop()
    (cluster[2].data / "seal.key").unlink()
    until("acl suggest misses the broker", lambda: "broker 2 is not reachable"
          in cluster[1].cli("acl", "suggest", status=None).stderr)
    cluster.start()
    wait_login(cluster[2], ca)
    cluster[2].wait_says("got seal.key from broker")
    assert [(n.data / "seal.key").read_bytes() for n in cluster] == [key] * 3
    assert cluster[1].cli("sql", "--csv", "select distinct broker from audit "
                          "where event = 'login' order by 1"
                          ).stdout.split() == ["broker", "1", "2", "3"]


@pytest.mark.slow
def test_passwords_stay_while_a_stopped_broker_may_have_the_key(new_cluster):
    cluster = start_secure(new_cluster)
    ca = cluster[1].data / "ca.crt"
    for node in cluster:
        wait_login(node, ca)
    for node in cluster:
        node.kill()
    for node in (cluster[1], cluster[2]):
        (node.data / "seal.key").unlink()
        node.spawn()

    def forget(*flags):
        done = cluster[1].cli("user", "forget-passwords", *flags, status=None)
        assert done.returncode != 0
        return done.stderr

    until("two brokers have a controller", lambda: cluster[1].cli(
        "acl", "allow", "User:x", "read", "--topic", "t",
        status=None).returncode == 0)
    until("it names the broker", lambda: "broker 3 does not answer" in forget())
    cluster.start(cluster[3])
    wait_login(cluster[1], ca)
    assert "has not lost" in forget("--force")


@pytest.mark.slow
def test_a_snapshot_and_a_recovery_bring_the_key(new_cluster):
    cluster = start_secure(new_cluster, 200 << 20)  # it keeps few old entries
    commit_until_the_log_is_cut(cluster, cluster.create("t", 12))
    node = cluster[3]
    node.lose_disk()
    cluster.start()
    node.wait_says("installed a snapshot")
    wait_login(node, cluster[1].data / "ca.crt")
    assert "got seal.key" not in node.log.read_text()
    for one in cluster:
        one.kill()
    node.cli("cluster", "recover", "--data", node.data, "--yes")
    cluster.configure('security = { mode = "audit" }', peers=[])
    cluster.start(node)
    wait_login(node, cluster[1].data / "ca.crt")
