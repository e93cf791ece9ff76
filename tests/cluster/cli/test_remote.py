"""An operator on another machine, and one on a broker's machine, in a secure
cluster. Where the machine allows it, each has a network namespace."""
import contextlib
import json
import os
import shutil
import socket
import subprocess
import types

import pytest

import calls
import network
from cluster import Cluster, until

PLUGIN = """return { api = 1, on_produce = function(record)
  if record.value == "bad" then return tm.reject("it is bad") end
  return record.value .. "%s"
end }"""
CONFIG = """topics = { orders = { partitions = 3,
  serializers = { { "check", on_error = "dead_letter" } } } }"""


class Laptop:
    """Has a profile, and no file of a broker."""

    def __init__(self, cluster, user, *rights):
        self.program = cluster[1].program
        self.home = cluster.folder / user
        self.home.mkdir()
        place = cluster.network.place(types.SimpleNamespace(
            id=100 + len(cluster.network.nodes)))
        self.enter = place.enter
        self.host = (place.clients.rpartition(":")[0] if place.enter
                     else "127.0.0.0/8")
        self.env = {**os.environ, "XDG_CONFIG_HOME": str(self.home)}
        password = json.loads(cluster[1].cli(
            "user", "add", user, "--json", *rights).stdout)["password"]
        shutil.copy(cluster[1].data / "ca.crt", self.home)
        self.cli("profile", "add", "prod", "--server", cluster.bootstrap,
                 "--ca", "ca.crt", "--user", user, "--password-file", "-",
                 data=password)
        self.env["TIDEMARK_PROFILE"] = "prod"

    def cli(self, *args, status=0, data=""):
        done = subprocess.run(
            [*self.enter, self.program, *map(str, args)], cwd=self.home,
            input=data, env=self.env, capture_output=True, text=True,
            timeout=120)
        assert status in (None, done.returncode), done
        return done.stdout + done.stderr


def await_metadata(cluster):
    """Until every broker knows all changes so far."""
    for node in cluster:
        node.sql("select 1")


@pytest.fixture(scope="module")
def secure():
    kind = (network.Namespaces if os.environ["OWN_NETWORK"] == "1"
            else network.Loopback)
    with Cluster(network=kind, **{"listeners.1.tls": "auto",
                                  "listeners.1.sasl": "true"}) as cluster:
        for node in cluster:
            node.settings.pop("listeners.1.allow_insecure", None)
            node.spawn()
        for node in cluster:
            node.wait_says("serves at")
        until("the cluster is whole, and has users", lambda: all(
            n.sql("select count(*) from brokers where state = 'live'") == [(3,)]
            and (n.data / "ca.crt").exists() for n in cluster))
        cluster.configure(CONFIG)
        for version in ("!", "?"):
            (cluster.plugins / "check.lua").write_text(PLUGIN % version)
            cluster[1].cli("apply", "--yes")
        yield cluster


@pytest.fixture(scope="module")
def boss(secure):
    laptop = Laptop(secure, "boss", "--superuser")
    await_metadata(secure)
    return laptop


def test_a_brokers_machine_reaches_all_leaders_without_a_login(secure):
    def cli(node, *args, data=None):
        """If the folder were not found, a command without flags would try the
        default port. So flags are left out only where that port is ours."""
        is_own = os.environ["OWN_NETWORK"] == "1"
        where = () if is_own else ("--data", node.data)
        return node.cli(*args, *where, data=data).stdout

    lines = "".join(f"{n}\n" for n in range(100000))
    cli(secure[2], "topic", "create", "big", "--partitions", 6)
    cli(secure[2], "produce", "big", data=lines)
    read = cli(secure[3], "consume", "big", "--to", "end", "--group", "g")
    assert sorted(read.split()) == sorted(lines.split())
    assert "big" in cli(secure[1], "group", "describe", "g")


@pytest.mark.slow
@pytest.mark.skipif(os.environ.get("OWN_NETWORK") != "1",
                    reason="it binds all addresses")
def test_doctor_checks_a_listener_on_all_addresses(secure, tmp_path):
    def doctor():
        return subprocess.run(
            [secure[1].program, "doctor", "--data", tmp_path / "data"],
            capture_output=True, text=True, timeout=60).stdout

    with subprocess.Popen([secure[1].program, "serve", "--secure"],
                          cwd=tmp_path) as broker:
        try:
            until("it has a CA", (tmp_path / "data" / "ca.crt").exists)
            until("doctor reaches it", lambda: (
                "127.0.0.1:9092: a Kafka broker answers, with a" in doctor()))
        finally:
            broker.terminate()


def test_a_principal_travels_to_the_controller(secure):
    ada = Laptop(secure, "ada")
    secure[1].cli("topic", "create", "mine", "--data", secure[1].data)
    secure[1].cli("acl", "allow", "User:ada", "read", "--topic", "mine",
                  "--group", "ada", "--host", ada.host)
    await_metadata(secure)
    for node in secure:  # two of them are not the controller
        at = ("--server", node.bootstrap, "--to", "end", "--yes")
        until("the leaders serve", lambda at=at: "not open" not in ada.cli(
            "group", "reset", "ada", "--topic", "mine", *at, status=None))
        assert 'User:ada needs describe on group "g"' in ada.cli(
            "group", "reset", "g", *at, status=1)
        authors = node.sql(
            "select distinct by_principal from offsets_history "
            "where group_id = 'ada' and by_address != 'admin.sock'")
        assert authors == [("User:ada",)]
        secure[1].cli("group", "delete", "ada", "--yes")


def test_an_operator_works_from_another_machine(secure, boss):
    boss.cli("produce", "orders", data="good\nbad\n")
    assert "check" in boss.cli("plugin", "list")
    until("the dead letter is there",
          lambda: "it is bad" in boss.cli("dlq", "show", "orders", status=None))
    assert "check" in boss.cli("plugin", "history", "check")
    boss.cli("plugin", "rollback", "check", "--yes")
    assert '"!"' in boss.cli("plugin", "show", "check")
    assert secure[2].sql("select by_principal from plugin_history order by "
                         "change desc limit 1") == [("User:boss",)]
    until("doctor finds no problem", lambda: {
        line.split()[0] for line in boss.cli(
            "doctor", status=None).splitlines()} == {"ok"})
    assert "controller" in boss.cli("cluster", "status", status=None)
    boss.cli("cluster", "balance", "--dry-run")
    boss.cli("cluster", "verify")
    boss.cli("backup", "copy")
    boss.cli("restore", "copy", "--check")
    assert ((boss.home / "copy" / "seal.key").read_bytes() ==
            (secure[1].data / "seal.key").read_bytes())


def test_a_new_user_gets_all_brokers_and_the_counts_of_all(secure):
    added = json.loads(secure[2].cli("user", "add", "new", "--json").stdout)
    assert sorted(added["settings"]["java"]["bootstrap.servers"].split(",")
                  ) == sorted(secure.bootstrap.split(","))
    owner = Laptop(secure, "owner")
    secure[1].cli("acl", "allow", "owner", "all", "--topic", "owned")
    await_metadata(secure)
    owner.cli("topic", "create", "owned", "--partitions", 3,
              "--replication-factor", 1)
    for partition in range(3):
        owner.cli("produce", "owned", "a", "b", "--partition", partition)
    assert "this would delete 6 records" in owner.cli(
        "topic", "alter", "owned", "--config", "retention.ms=0", "--dry-run")
    owner.cli("topic", "delete", "owned", "--yes")


def test_a_tunnel_ends_with_either_broker(secure):
    """It comes last, because it stops the brokers."""
    def tunnel(near, far):
        end = stack.enter_context(socket.socket(socket.AF_UNIX))
        end.settimeout(60)
        end.connect(str(near.data / "admin.sock"))
        end.sendall(b'{"verb":"connect","broker":%d}\n' % far.id)
        assert end.recv(100) == b'{"done":true}\n'
        return end

    def served(node):
        return [row for row in calls.ask(node.data / "admin.sock", {
            "verb": "live.connections"}) if row.get("listener") == "admin.sock"]

    with contextlib.ExitStack() as stack:
        assert "broker 9 did not answer" in calls.ask(
            secure[1].data / "admin.sock",
            {"verb": "connect", "broker": 9})[0]["error"]
        tunnel(secure[1], secure[2]).close()
        to_killed = tunnel(secure[1], secure[3])
        tunnel(secure[3], secure[2])
        assert served(secure[2])
        secure[3].kill()
        assert to_killed.recv(1) == b""
        until("no tunnel is left", lambda: not served(secure[2]))
        ends = tunnel(secure[1], secure[2]), tunnel(secure[2], secure[1])
        secure[1].stop()
        assert [end.recv(1) for end in ends] == [b"", b""]
