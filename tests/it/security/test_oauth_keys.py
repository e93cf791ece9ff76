"""The answers of key servers and gateways, and the report of missing keys."""
import json
import socket

import pytest

from keys import certificate, key_server, oauth_settings
from logins import EC, accepts
from secure import start_secure  # noqa: F401

# ruff: noqa: F811
pytestmark = pytest.mark.ours

BODY = json.dumps({"keys": [EC.jwk()]}).encode()
OK = b"HTTP/1.1 200 OK\r\n"
LIMIT = 1 << 20


def sized(body):
    return OK + b"Content-Length: %d\r\n\r\n%s" % (len(body), body)


def chunked(*parts):
    return OK + b"Transfer-Encoding: chunked\r\n\r\n" + b"".join(
        b"%x\r\n%s\r\n" % (len(part), part) for part in parts)


GOOD = {  # the answer, and whether the server closes the connection
    "chunks": (chunked(BODY[:1], BODY[1:], b""), False),
    "largest": (sized(BODY.rjust(LIMIT)), False),
    "hints": (b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" + sized(BODY),
              False),
    "no-length": (b"HTTP/1.0 200 OK\r\nX: " + b"x" * 20000 + b"\r\n\r\n" + BODY,
                  True),
}
BAD = {
    "redirect": (b"HTTP/1.1 302 Found\r\nlocation: /new\xff\r\nX: y\r\n\r\n",
                 "status 302 and redirects to /new?, but"),
    "status": (b"HTTP/1.1 503 Busy\r\n\r\n", "status 503"),
    "cut-chunks": (chunked(BODY), "cut off"),
    "cut-length": (sized(BODY + b" ")[:-1], "cut off"),
    "nothing": (b"", "cut off"),
    "large": (chunked(BODY.rjust(LIMIT), b" ", b""), "larger than"),
    "not-http": (b"SSH-2.0\r\n", "not valid HTTP"),
    "page": (sized(b"<html>"), "jwks_uri"),
    "no-keys": (sized(b'{"keys":[]}'), "no signing key"),
}


@pytest.mark.parametrize("has_tls", [False, True])
@pytest.mark.parametrize("case", GOOD)
def test_keys_are_read(start_secure, tmp_path, case, has_tls):
    pem = certificate(tmp_path, "id", "127.0.0.1")
    with key_server([], pem if has_tls else None, *GOOD[case]) as server:
        secure = start_secure(**oauth_settings(server.url, ca=pem))
        assert accepts(secure, EC.token("app")), secure.broker.log()
    assert "jwks" not in secure.run("cluster", "status")


def assert_reported(secure, words):
    assert not accepts(secure, EC.token("app"))
    for said in (secure.run("cluster", "status"), secure.run("doctor", code=1)):
        assert "broker 1 accepts no token" in said
        assert words in " ".join(said.split())
    secure.await_log(words)


@pytest.mark.parametrize("case", BAD)
def test_missing_keys_are_a_problem(start_secure, case):
    answer, words = BAD[case]
    with key_server([], answer=answer, closes=True) as server:
        assert_reported(start_secure(**oauth_settings(server.url)), words)


def test_a_missing_file_of_keys_is_a_problem(start_secure, tmp_path):
    secure = start_secure(**oauth_settings(tmp_path / "gone"))
    secure.await_log("cannot read the file")
    assert_reported(secure, "gone")


def test_a_closed_port_is_named(start_secure):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{closed.getsockname()[1]}/keys"
        assert_reported(start_secure(**oauth_settings(url)), "refused")


def test_an_answer_that_never_ends_is_given_up(start_secure):
    with key_server([], answer=chunked(BODY)) as server:
        assert_reported(start_secure(**oauth_settings(server.url)),
                        "did not answer in 5 s")
