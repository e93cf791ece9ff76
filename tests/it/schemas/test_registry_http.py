"""The registry's listener: its settings, guards and limits, and the verb."""
import contextlib
import http.client
import json
import re
import resource
import socket
import subprocess

import pytest

import clients
from http_clients import Site
from registries import TYPE, body, record, serving_registry
from waiting import until

pytestmark = pytest.mark.ours

CONSOLE = {"listeners.3.bind": "127.0.0.1:0", "listeners.3.http": "true",
           "listeners.3.console": "true"}
JSON = "Content-Type: application/json"
CHUNKED = "Transfer-Encoding: chunked"


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("http"), **CONSOLE, **{
            "listeners.2.advertise": "schemas.example"}) as started:
        yield started


def connect(address):
    return socket.create_connection(
        ("127.0.0.1", int(address.rpartition(":")[2])), 60)


def header(start, *fields, host="localhost"):
    return "\r\n".join(
        [f"{start} HTTP/1.1", f"Host: {host}", *fields, "", ""]).encode()


def receive(raw, method="GET", kind=TYPE):
    answer = http.client.HTTPResponse(raw, method=method)
    answer.begin()
    assert answer.headers["Content-Type"] == kind
    answer.json = json.loads(answer.read() or "null")
    return answer


def verb(one, name, **members):
    """The first line of the answer on admin.sock."""
    with socket.socket(socket.AF_UNIX) as raw, raw.makefile("rb") as lines:
        raw.connect(f"{one.broker.dir()}/admin.sock")
        raw.sendall(json.dumps({"verb": name, **members}).encode() + b"\n")
        return json.loads(lines.readline())


@pytest.mark.parametrize("keys, words", [
    ("bind = '127.0.0.1:1'", "with http = true"),
    ("bind = '127.0.0.1:1', http = true, console = true", "without console"),
    ("bind = '127.0.0.1:1', http = true, sasl = true", "without SASL"),
    ("bind = '0.0.0.0:1', http = true", 'Write tls = "auto"')])
def test_a_wrong_listener_is_refused(tmp_path, keys, words):
    (tmp_path / "config.lua").write_text(
        f"listeners = {{ {{ registry = true, {keys} }} }}")
    done = subprocess.run([clients.PROGRAM, "config", "check"], cwd=tmp_path,
                          text=True, capture_output=True, timeout=60)
    assert done.returncode != 0
    assert words in done.stderr


def test_every_refusal_is_json(one):
    for sent, code, words in (
            (b"hello\r\n\r\n", 40001, "not an HTTP request"),
            (header("GET /", "X: " + "x" * 20000), 40001, "16 KiB"),
            (header("GET /subjects", "Authorization: Digest a"), 40101,
             "HTTP Basic"),
            (header("GET /subjects", "Origin: http://localhost"), 40301,
             "Origin"),
            (header("GET /subjects", host="other.example"), 40301, "advertise"),
            (header("GET /", host="?").replace(b"?", b'"\xff'), 40301,
             "advertise"),
            (header("PATCH /config"), 40501, "PUT and DELETE"),
            (header("PUT /config", "Transfer-Encoding: gzip, chunked"), 41101,
             "Content-Length"),
            (header("PUT /config", CHUNKED, CHUNKED), 41101, "Content-Length"),
            (header("PUT /config", CHUNKED).replace(b"1.1", b"1.0"), 41101,
             "Content-Length"),
            (header("PUT /config", CHUNKED, "Content-Length: 2"), 40001,
             "content-length"),
            (header("PUT /config", "Content-Length: 2",
                    "Content-Type: text/plain"), 41501, "application/json")):
        with connect(one.registry.url) as raw:
            raw.sendall(sent)
            answer = receive(raw)
        assert (answer.status, answer.json["error_code"]) == (code // 100, code)
        assert words in answer.json["message"]
    assert "4 MiB" in one.registry.register("big", "x" * (4 << 20), code=42209)


def test_all_methods_and_json_types_share_a_connection(one):
    content = b'{"compatibility":"FULL"}'
    with connect(one.registry.url) as raw:
        for kind in (TYPE, "application/vnd.schemaregistry+json",
                     "Application/JSON; charset=utf-8",
                     "application/octet-stream"):
            raw.sendall(header("PUT /config/a%2Fb", f"Content-Type: {kind}",
                               f"Content-Length: {len(content)}") + content)
            assert receive(raw).json == json.loads(content)
        for method, query, status in (
                ("HEAD", "", 200), ("DELETE", "", 200), ("GET", "", 404),
                ("GET", "?defaultToGlobal=True", 200)):
            raw.sendall(header(f"{method} /config/a%2Fb{query}",
                               "Authorization: Basic Og==",
                               host="schemas.example:8081"))
            assert receive(raw, method).status == status


@pytest.mark.parametrize("accepted, kind", [
    (["*/*"], TYPE), (["text/html"], TYPE),
    ([f"{TYPE}, application/json"], TYPE),
    (["text/html", "text/plain, application/json;q=0.9"], "application/json")])
def test_the_answer_has_an_accepted_type(one, accepted, kind):
    with connect(one.registry.url) as raw:
        raw.sendall(header("GET /", *(f"Accept: {each}" for each in accepted)))
        assert receive(raw, kind=kind).status == 200


def test_bodies_in_chunks_share_a_connection(one):
    sent = body({**record(), "doc": "chunks " * 30000})
    content = json.dumps(sent).encode()
    with contextlib.closing(http.client.HTTPConnection(
            one.registry.url.split("//")[1], timeout=60)) as connection:
        for size in 97, 50000:
            connection.request("POST", "/subjects/chunks/versions", (
                content[at:at + size] for at in range(0, len(content), size)),
                {"Content-Type": TYPE, "Expect": "100-continue"})
            assert (
                json.load(connection.getresponse())["schema"] == sent["schema"]
            )
        connection.sock.sendall(
            header("DELETE /subjects/chunks", CHUNKED) + b"0\r\n\r\n"
            + header("GET /subjects/chunks/versions", "Connection: close"))
        with connection.sock.makefile("rb") as answers:
            assert re.findall(rb"HTTP/1.1 (\d+)", answers.read()) == [
                b"200", b"404"]


def test_refused_chunks_are_never_taken_for_a_request(one):
    for kind, chunks, code in (
            ("Content-Type: text/plain", b"", 41501), (JSON, b"2\n", 40001),
            (JSON, b"f" * 16 + b"\r\n" + b" " * (4 << 20), 42209)):
        with connect(one.registry.url) as raw:
            raw.sendall(header("PUT /config", kind, CHUNKED) + chunks
                        + header("GET /"))
            answer = receive(raw)
            assert answer.json["error_code"] == code
            assert answer.will_close and raw.recv(1) == b""


def test_a_client_that_expects_100_continue_gets_it(one):
    content = json.dumps(body(record())).encode()
    with connect(one.registry.url) as raw:
        raw.sendall(header("POST /subjects/waits/versions", JSON,
                           f"Content-Length: {len(content)}",
                           "Expect: 100-continue"))
        assert raw.recv(100) == b"HTTP/1.1 100 Continue\r\n\r\n"
        raw.sendall(content)
        assert receive(raw).json["version"] == 1


def test_large_contents_are_limited_and_small_ones_still_pass(one):
    def announce(stack):
        raw = stack.enter_context(connect(one.registry.url))
        raw.sendall(header("POST /subjects/a", JSON, "Expect: 100-continue",
                           f"Content-Length: {4 << 20}"))
        return int(raw.recv(100).split()[1])

    with contextlib.ExitStack() as stack:
        assert [announce(stack) for _ in range(9)] == [100] * 8 + [503]
        one.registry.register("small", record())
        for size, status in (64 << 10, 200), (65 << 10, 503):
            with connect(one.registry.url) as raw:
                raw.sendall(
                    header("PUT /config", JSON, CHUNKED)
                    + b"%x\r\n%s\r\n0\r\n\r\n" % (size, b"{}".ljust(size))
                )
                assert receive(raw).status == status
        stack.close()
        until(lambda: announce(stack) == 100)


def test_a_thousand_connections_stay_open(one):
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    number = one.registry.register("many", record())
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(connect(one.registry.url))
                   for _ in range(min(1000, most // 16))]
        for raw in sockets:
            raw.sendall(header(f"GET /schemas/ids/{number}"))
        assert {receive(raw).status for raw in sockets} == {200}


def test_large_answers_have_limits(one):
    for i in range(10):
        one.registry.register(f"wide{i // 7}.{i}",
                              {**record(), "doc": "x" * 900000})
    target = "/schemas?subjectPrefix=wide"
    row = verb(one, "registry.request", method="GET", target=target + "0")
    assert len(json.loads(row["body"])) == 7
    row = verb(one, "registry.request", method="GET", target=target)
    assert row["status"] == 422
    assert json.loads(row["body"])["error_code"] == 42209
    with contextlib.ExitStack() as stack:
        for _ in range(10):
            raw = stack.enter_context(connect(one.registry.url))
            raw.sendall(header(f"GET {target}"))
            start = raw.recv(12)
        assert start == b"HTTP/1.1 503"
        assert "wide0.0" in one.registry.get("/subjects")
    until(lambda: one.registry.request("GET", target)[0] == 200)


def test_the_verb_changes_schemas_but_not_for_the_console(one):
    assert '"method"' in verb(one, "registry.request")["error"]
    assert verb(one, "registry.request", method="POST",
                target="/subjects/verb/versions",
                body=json.dumps(body(record())))["status"] == 200
    port = re.search(r"HTTP at [\d.]+:(\d+),", one.broker.log())[1]
    site = Site(int(port)).log_in(
        token=verb(one, "console.link")["url"].partition("token=")[2])
    for method, target, status in (("DELETE", "/subjects/verb", 403),
                                   ("GET", "/subjects/verb/versions", 200)):
        row, _ = site.call("registry.request",
                           {"method": method, "target": target})
        assert row["status"] == status


def test_http_at_a_kafka_port_names_the_setting(one):
    with connect(one.broker.bootstrap) as raw:
        raw.sendall(header("DELETE /subjects/a"))
        until(lambda: "registry = true" in one.broker.log())


def test_a_reload_keeps_connections_and_a_stop_ends_them(tmp_path):
    with contextlib.ExitStack() as stack, serving_registry(tmp_path) as one:
        sockets = [stack.enter_context(connect(one.registry.url))
                   for _ in range(20)]
        assert "restart" not in one.hang_up("again")
        sockets[0].sendall(header("GET /subjects"))
        assert receive(sockets[0]).json == []
        sockets[0].sendall(header("PUT /mode", JSON, "Content-Length: 9"))
        for i, raw in enumerate(sockets[1:]):  # failed logins are delayed
            raw.sendall(header("GET /", f"Authorization: Bearer {i % 15}"))
        one.registry.get("/subjects")
