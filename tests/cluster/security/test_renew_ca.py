"""`cluster renew-ca` replaces the automatic CA, and keeps the passwords."""
import shutil
import ssl

import confluent_kafka
import pytest
import secure
from folders import problem_texts

from cluster import until
from damage import restart
from retention import DAY, spawn_with_clock
from securing import add_secure_listener, start_secure, wait_login


def wait_cas(cluster, count):
    until(f"each ca.crt has {count}", lambda: all(
        (node.data / "ca.crt").read_text().count("BEGIN") == count
        for node in cluster))


def test_clients_with_both_cas_notice_nothing(new_cluster, tmp_path):
    one, two, three = cluster = start_secure(new_cluster)
    wait_cas(cluster, 1)
    old = shutil.copy(one.data / "ca.crt", tmp_path / "old.crt")
    assert "no new CA is waiting" in one.cli(
        "cluster", "renew-ca", "--finish", "--yes", status=1).stderr
    one.cli("cluster", "renew-ca")
    both = shutil.copy(one.data / "ca.crt", tmp_path / "both.crt")
    two.cli("cluster", "renew-ca")  # makes no third one
    restart(cluster, lambda: None, two)
    wait_cas(cluster, 2)
    for ca in old, both:
        wait_login(two, ca)
    assert "still uses the old CA" in problem_texts(one, "certificate")[0]

    three.stop()
    with secure.connect_tls(one.secure, old) as connection:
        two.cli("cluster", "renew-ca", "--finish", "--yes")
        secure.log_in(connection, "shop")
    wait_cas(cluster.start(), 1)
    for node in cluster:
        wait_login(node, one.data / "ca.crt")
        with pytest.raises(ssl.SSLCertVerificationError):
            secure.connect_tls(node.secure, old)
    assert len(confluent_kafka.Producer({
        "bootstrap.servers": one.secure, "security.protocol": "SASL_SSL",
        "ssl.ca.location": str(both), "sasl.mechanism": "SCRAM-SHA-256",
        "sasl.username": "shop", "sasl.password": secure.PASSWORD,
    }).list_topics(timeout=60).brokers) == 3
    assert not problem_texts(one, "certificate")


@pytest.mark.parametrize(("days", "words"), [(3, "from"), (-7300, "until")])
def test_a_ca_from_a_wrong_clock_is_replaced(new_cluster, days, words):
    node, = cluster = new_cluster(1)
    add_secure_listener(node)
    spawn_with_clock(node, days * DAY)
    wait_cas(cluster, 1)
    cluster.wait_brokers()
    node.cli("user", "add", "shop", "--password-file", "-",
             data=secure.PASSWORD)
    restart(cluster, lambda: None)
    status = node.cli("cluster", "status", status=None).stdout
    assert f"a CA that is valid only {words}" in status and "renew-ca" in status
    node.cli("cluster", "renew-ca")
    node.cli("cluster", "renew-ca", "--finish", "--yes")
    wait_login(node, node.data / "ca.crt")
