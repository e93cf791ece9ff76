"""`tidemark doctor`: what keeps clients from records, and what to do."""
import http.server
import socket
import ssl
import subprocess
import threading
import time

import confluent_kafka
import pytest

import clients
from calls import append, commit, create, fetch
from commands import doctor, problems
from group_calls import settle
from records import batch
from wire import Connection

pytestmark = pytest.mark.ours


def test_a_healthy_broker_has_no_problem(start_broker):
    broker = start_broker()
    found = doctor(broker.bootstrap, broker.dir(), code=0)
    assert [f[:2] for f in found] == [("server", "ok"), ("advertised", "ok")]


def test_a_data_folder_alone_names_the_broker(start_broker):
    broker = start_broker()
    done = subprocess.run([clients.PROGRAM, "doctor", "--data", broker.dir()],
                          text=True, capture_output=True, timeout=60,
                          check=False)
    assert done.returncode == 0 and broker.bootstrap in done.stdout, done


def test_a_wrong_advertised_address_is_found(start_broker):
    with socket.create_server(("127.0.0.1", 0)) as closed:
        port = closed.getsockname()[1]
    broker = start_broker(**{"listeners.1.advertise": f"127.0.0.1:{port}"})
    [(check, _, text, remedy)] = problems(broker.bootstrap)
    assert check == "advertised"
    assert f"nothing listens on port {port}" in text
    assert "listeners.N.advertise" in remedy


def test_a_closed_port_and_the_broker_that_runs_are_found(start_broker):
    broker = start_broker()
    with socket.create_server(("127.0.0.1", 0)) as closed:
        port = closed.getsockname()[1]
    closed, found = doctor(f"127.0.0.1:{port}", broker.dir())
    assert closed[1] == "problem" and "nothing listens" in closed[2]
    assert broker.bootstrap in found[2]


def test_an_address_of_the_other_family_is_found(bootstrap):
    """The broker listens at 127.0.0.1 only."""
    port = bootstrap.rpartition(":")[2]
    [(_, _, text, remedy)] = problems(f"[::1]:{port}")
    assert f"the server listens at 127.0.0.1:{port}" in text
    assert f"give clients the address 127.0.0.1:{port}" in remedy


@pytest.fixture
def web(tmp_path):
    """Starts web servers; gives their addresses."""
    servers = []

    def start(tls):
        server = http.server.ThreadingHTTPServer(
            ("127.0.0.1", 0), http.server.BaseHTTPRequestHandler)
        if tls:
            subprocess.run(
                ["openssl", "req", "-x509", "-nodes", "-newkey", "ec",
                 "-pkeyopt", "ec_paramgen_curve:prime256v1", "-subj",
                 "/CN=localhost", "-keyout", tmp_path / "key", "-out",
                 tmp_path / "cert"], check=True, capture_output=True)
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(tmp_path / "cert", tmp_path / "key")
            server.socket = context.wrap_socket(server.socket,
                                                server_side=True)
        servers.append(server)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return f"127.0.0.1:{server.server_port}"

    yield start
    for server in servers:
        server.shutdown()
        server.server_close()


@pytest.mark.parametrize("tls, says", (
    (False, "an HTTP server answers"), (True, "the server speaks TLS")))
def test_servers_that_are_no_brokers_are_named(web, tls, says):
    [(_, _, text, _)] = problems(web(tls))
    assert says in text


def test_groups_that_began_at_the_end_are_found(start_broker):
    """One whose client has committed the end, and one whose client commits
    nothing before it has read something."""
    broker = start_broker()
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        append(raw, "t", batch([b"x"] * 7))
        commit(raw, "committed", "t", 7)
        consumer = confluent_kafka.Consumer(
            {"bootstrap.servers": broker.bootstrap, "group.id": "silent"})
        consumer.subscribe(["t"])
        deadline = time.monotonic() + 60
        while len(found := [text for _, _, text, _ in problems(
                broker.bootstrap, broker.dir())]) < 2:
            assert time.monotonic() < deadline, found
            consumer.poll(0.5)
        assert [text.split(":")[0] for text in found] == [
            f'group "{group}" began at the end of topic "t"'
            for group in ("committed", "silent")]
        assert all("7 older records" in text for text in found)
        consumer.close()
        # Once somebody has read them, nobody can tell.
        fetch(raw, "t", 0)
    assert doctor(broker.bootstrap, broker.dir(), code=0)[-1][1] == "ok"


def test_an_offset_that_a_tool_has_chosen_is_not_the_end(start_broker):
    broker = start_broker(**{"coordinator.initial_rebalance_delay": "0s"})

    def accused():
        return [text.split('"')[1] for _, _, text, _ in problems(
            broker.bootstrap, broker.dir())]

    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        append(raw, "t", batch([b"x"] * 10))
        commit(raw, "moved", "t", 4)
        joined = settle(raw, "member", SessionTimeoutMs=300000)
        assert commit(raw, "member", "t", 4, MemberId=joined["MemberId"],
                      GenerationIdOrMemberEpoch=joined["GenerationId"]) == 0
        assert accused() == ["member"]
        fetch(raw, "t", 4)
        commit(raw, "moved", "t", 10)
        commit(raw, "reader", "t", 8)  # it has read before its first commit
        assert accused() == ["member", "reader"]


def test_groups_that_near_their_limit_are_found(start_broker):
    broker = start_broker(**{"limits.groups": 5})
    with Connection(broker.bootstrap) as raw:
        create(raw, "t", 1)
        for number in range(4):
            assert commit(raw, f"random-{number}", "t", 0) == 0
    [(_, _, text, remedy)] = problems(broker.bootstrap, broker.dir())
    assert "80% of limits.groups (5)" in text and "group delete" in remedy
