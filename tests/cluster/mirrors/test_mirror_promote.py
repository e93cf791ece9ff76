"""The status and the promotion of a mirror, from any of three brokers."""
import concurrent.futures
import json
import re
import subprocess
import time

import pytest

from cluster import until
from mirrors import setting
from secure import PASSWORD
from securing import start_secure

pytestmark = pytest.mark.slow

PROMOTE = "mirror", "promote", "old", "--yes"


def rows(node, *args):
    told = node.cli(*args, "--json", "--data", node.data, status=None).stdout
    return [json.loads(line) for line in told.splitlines()]


def await_state(cluster, state, lag=None):
    for node in cluster.running():
        for args in ("mirror", "status"), ("sql", "select * from mirrors"):
            until(f"{args} says {state}", lambda n=node, a=args: [
                (row["state"], row["lag"]) for row in rows(n, *a)
            ] == [(state, lag)] * 2)


@pytest.fixture
def pair(new_cluster):
    source = new_cluster(1).start()
    for topic in "a", "b":
        source.create(topic, 3)
        source.produce(topic, [b"v"])
    copy = new_cluster(3, setting(source.bootstrap)).start()
    await_state(copy, "copying", 0)
    return source, copy


def test_a_leader_without_the_setting_blocks_the_promotion(pair):
    _, copy = pair
    lacking, asked = copy.others(copy.controller())
    copy.configure()
    lacking.reload()
    await_state(copy, "waiting")
    words = f"waiting: broker {lacking.id} lacks this mirror"
    assert words in asked.cli(*PROMOTE, "--data", asked.data, status=1).stderr
    lacking.wait_says(words)
    told = lacking.cli(*PROMOTE, "--force", "--data", lacking.data).stdout
    assert "last known lag is 0" in told
    await_state(copy, "promoted")


def test_a_source_that_is_away_is_one_problem(pair):
    source, copy = pair
    source[1].kill()
    for node in copy:
        node.wait_says("are waiting")
    found = [row["text"] for row in rows(copy[1], "cluster", "status")
             if row.get("problem") == "mirror"]
    assert len(found) == 1, found


def test_a_promotion_outlasts_the_controller(pair):
    _, copy = pair
    controller = copy.controller()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = [pool.submit(node.cli, *PROMOTE, "--data", node.data,
                            status=None) for node in copy.others(controller)]
        time.sleep(1)
        controller.kill()
    for run in runs:  # it may meet a leaderless partition, or come second
        done = run.result()
        assert done.returncode == 0 or re.search(
            "waiting|is stopped, promoted", done.stderr)
    node = copy.running()[0]
    until("the promotion", lambda: not node.cli(
        *PROMOTE, "--data", node.data, status=None).returncode)
    await_state(copy, "promoted")
    copy.produce("a", [b"new"])


@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_two_of_three_brokers_can_promote(pair, fault):
    _, copy = pair
    lost, asked = copy.others(copy.controller())
    getattr(lost, fault)()
    until("the fencing", lambda: len(asked.metadata()["Brokers"]) == 2)
    await_state(copy, "copying", 0)
    asked.cli(*PROMOTE, "--data", asked.data)
    await_state(copy, "promoted")
    lost.kill()


def test_both_clusters_have_logins(new_cluster, monkeypatch, tmp_path):
    source = start_secure(new_cluster)
    for topic in "a", "b":
        source.create(topic, 3)
        source.produce(topic, [b"v"])
    monkeypatch.setenv("SOURCE_PASSWORD", PASSWORD)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    copy = start_secure(new_cluster)
    copy.configure(setting(source[1].secure, more=f"""user = "shop",
        password = secret("env:SOURCE_PASSWORD"),
        tls = {{ ca = "{source[1].data}/ca.crt" }}"""))
    for node in copy:
        node.reload()
    await_state(copy, "copying", 0)
    asked = copy.others(copy.controller())[0]
    asked.cli("acl", "allow", "shop", "alter", "--cluster")
    for args in (("profile", "add", "p", "--server", asked.secure, "--user",
                  "shop", "--ca", asked.data / "ca.crt", "--password-file",
                  "-"), (*PROMOTE, "--profile", "p")):
        subprocess.run([asked.program, *args], input=PASSWORD.encode(),
                       check=True)
    await_state(copy, "promoted")
    for node in copy:
        node.stop()
    for path in copy.folder.rglob("*"):
        assert not path.is_file() or PASSWORD.encode() not in path.read_bytes()
