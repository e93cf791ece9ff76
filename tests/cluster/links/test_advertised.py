"""The address that a client is told must lead to that broker."""
from cluster import until


def doctor(node, status=1):
    return node.cli("doctor", "--server", node.bootstrap, "--data", node.data,
                    status=status).stdout


def test_one_address_for_all_brokers_is_a_problem(new_cluster):
    cluster = new_cluster()
    first = cluster[1]
    for node in cluster:
        node.settings["listeners.1.advertise"] = first.bootstrap
    cluster.start()
    text = f"brokers 1 and 3 both advertise {first.bootstrap}"
    for node in cluster:
        node.wait_says(text)
    assert first.cli("cluster", "status", status=1).stdout.count(text) == 1
    said = doctor(first)
    assert text in said and said.count(": that works") == 1
    for node in cluster.others(first):
        node.stop()
        del node.settings["listeners.1.advertise"]
        cluster.start()
    until("all is well", lambda: first.cli(
        "cluster", "status", status=None).returncode == 0)
    assert doctor(first, None).count(": that works") == 3


def test_the_doctor_finds_swapped_addresses(new_cluster):
    cluster = new_cluster()
    cluster[2].settings["listeners.1.advertise"] = cluster[3].bootstrap
    cluster[3].settings["listeners.1.advertise"] = cluster[2].bootstrap
    said = doctor(cluster.start()[1])
    assert said.count("another broker of the cluster answers there") == 2


def test_a_missing_and_a_hidden_listener_are_named(new_cluster):
    cluster = new_cluster()
    cluster[1].settings |= {"listeners.2.bind": cluster.network.address(),
                            "listeners.2.name": "OUTSIDE"}
    cluster[2].settings |= {"listeners.2.bind": cluster.network.address(),
                            "listeners.2.advertise": "localhost"}
    cluster.start()
    for text in ("broker 2 has no listener OUTSIDE",
                 "listeners 1 and 2 of broker 2 are both called PLAINTEXT"):
        cluster[2].wait_says(text)
        assert text in doctor(cluster[1])
        assert text in cluster[1].cli("cluster", "status").stdout


def test_without_rights_the_doctor_finds_a_shared_address(new_cluster):
    cluster = new_cluster(config='security = { mode = "enforce" }')
    cluster[3].settings["listeners.1.advertise"] = cluster[2].bootstrap
    cluster.start()
    until("ACLs are enforced", lambda: doctor(cluster[1]).count(
        "another broker has the same address") == 2)


def test_the_local_doctor_tries_every_listener(new_cluster):
    cluster = new_cluster()
    for node in cluster:
        node.settings |= {"listeners.2.bind": cluster.network.address(),
                          "listeners.2.name": "OUTSIDE"}
    cluster[3].settings["listeners.2.advertise"] = cluster[2].bootstrap
    first = cluster.start()[1]
    assert "another broker of the cluster answers there" in first.cli(
        "doctor", "--data", first.data, status=1).stdout
