"""Logins at the registry, and the right that each change needs."""
import concurrent.futures
import contextlib
import http.client
import json
import ssl
import time

import pytest

from keys import Key, certificate, key_server, oauth_settings
from registries import LISTENER, TYPE, Registry, body, record, serving_registry
from secure import BOSS, PASSWORD, ask_verb, b64, running
from waiting import until

pytestmark = pytest.mark.ours

KEY = Key("one")
TLS = {**LISTENER, "listeners.2.tls": "auto"}


class Client(Registry):
    """A client with TLS. Without a user, the secret is a token."""

    is_chunked = False

    def __init__(self, secure, user=None, secret=PASSWORD, cert=None):
        super().__init__(secure.broker.log)
        self.context = ssl.create_default_context(cafile=secure.ca)
        if cert:
            self.context.load_cert_chain(cert)
        self.headers = {"Content-Type": TYPE, "Expect": "100-continue"}
        if secret:
            self.headers["Authorization"] = (
                "Basic " + b64(f"{user}:{secret}".encode()) if user
                else f"Bearer {secret}")

    def request(self, method, target, content=None, headers=None):
        with contextlib.closing(http.client.HTTPSConnection(
                "127.0.0.1", int(self.url.rpartition(":")[2]), timeout=120,
                context=self.context)) as connection:
            text = content and json.dumps(content).encode()
            connection.request(
                method,
                target,
                [text[:9], text[9:]] if self.is_chunked else text,
                {**self.headers, **(headers or {})},
            )
            answer = connection.getresponse()
            assert (answer.status == 401) == (
                "WWW-Authenticate" in answer.headers)
            return answer.status, answer.read()

    def status(self):
        return self.request("GET", "/subjects")[0]


@pytest.fixture(scope="module")
def shop():
    with key_server([KEY.jwk()]) as keys, running(
            **TLS, **oauth_settings(keys.url, roles_claim="groups")) as secure:
        yield secure
        secure.broker.stop()
        secure.broker.assert_clean()


def audited(secure, event, user):
    return json.loads(secure.run(
        "sql", "--json", "select total(count) as n from audit where "
        f"event = '{event}' and principal = 'User:{user}'"))["n"]


def test_enforce_needs_a_login_even_on_loopback(shop):
    assert "HTTP Basic" in Client(shop, secret=None).get("/subjects", 40101)
    for user in BOSS, "unknown":
        assert Client(shop, user, "wrong").get(
            "/subjects", 40101) == "wrong user name or password"
    assert audited(shop, "login_failed", "unknown") == 1
    shop.await_log("login of User:unknown at the registry")


def test_clients_that_start_together_share_one_check(shop):
    shop.add_user("fleet")
    fleet = Client(shop, "fleet")
    with concurrent.futures.ThreadPoolExecutor(40) as pool:
        assert set(pool.map(Client.status, [fleet] * 40)) == {200}
    assert audited(shop, "login", "fleet") == 1
    assert Client(shop, "fleet", "wrong").status() == 401


@pytest.mark.parametrize("end", ["passwd", "delete"])
def test_a_cached_login_ends_with_its_password(shop, end):
    shop.add_user(end, "--write", end)
    user = Client(shop, end)
    user.register(f"{end}-key", {**record(), "doc": "x" * 200000})
    shop.run("user", end, end, *(["--yes"] if end == "delete" else []))
    assert user.status() == 401


def test_chunks_are_read_after_the_login(shop):
    shop.add_user("chunks", "--write", "chunks")
    user = Client(shop, "chunks")
    user.is_chunked = True
    user.register("chunks-key", {**record(), "doc": "x" * 200000})


def test_a_writer_cannot_use_the_optional_parts_of_settings(shop):
    shop.add_user("parts", "--write", "parts")
    user = Client(shop, "parts")
    user.call("PUT", "/config/parts-key", {"normalize": True}, 40301)
    user.call("PUT", "/config/parts-key",
              {"compatibility": "BACKWARD", "normalize": True}, 40301)
    user.call("DELETE", "/mode?recursive=true", code=40301)


def test_a_token_gives_its_roles(shop):
    shop.run("acl", "allow", "Role:eu", "write", "--topic", "eu")
    Client(shop, secret=KEY.token("app")).register(
        "eu-key", record(), code=40301)
    member = Client(shop, secret=KEY.token("app", groups=["eu"]))
    for subject in "eu-key", "eu-value":
        member.register(subject, record())
    assert Client(shop, secret=Key("one").token("app")).status() == 401


def test_a_cached_login_ends_with_its_token(shop):
    def accepted():  # clocks may differ by 30 s
        app = Client(shop, secret=KEY.token("app", exp=int(time.time()) - 27))
        return app.status() == 200 and app

    app = until(accepted)
    until(lambda: app.status() == 401)


def test_any_user_reads_and_registers_an_existing_version(shop):
    shop.add_user("reader")
    number = Client(shop, BOSS).register("wages-value", record())
    reader = Client(shop, "reader")
    assert reader.get("/subjects/wages-value/versions/latest")["id"] == number
    assert reader.register("wages-value", record()) == number
    reader.register("wages-value", record(a=("int", 0)), code=40301)
    assert audited(shop, "denied", "reader") == 1
    assert "write --topic wages" in shop.run("acl", "why", "User:reader")


@pytest.mark.parametrize("subject, resource, rights", [
    ("a-key-value", ["--topic", "a-key"], ["write", "alter_configs", "delete"]),
    ("a-values", ["--cluster"], ["create", "alter"])])
def test_each_change_needs_its_right(shop, subject, resource, rights):
    shop.add_user(subject)
    user = Client(shop, subject)
    changes = [  # each with the place of its right
        (0, "POST", f"/subjects/{subject}/versions", body(record())),
        (0, "PUT", f"/config/{subject}", {"compatibility": "BACKWARD"}),
        (1, "PUT", f"/config/{subject}", {"compatibility": "NONE"}),
        (1, "PUT", f"/mode/{subject}", {"mode": "READWRITE"}),
        (-1, "DELETE", f"/subjects/{subject}", None)]
    for right in rights:
        assert "alter on the cluster" in user.call(
            "PUT", "/config", {"compatibility": "NONE"}, 40301)
        own = [call for place, *call in changes if rights[place] == right]
        for call in own:
            assert f"needs {right} on" in user.call(*call, 40301)
        shop.run("acl", "allow", f"User:{subject}", right, *resource)
        for call in own:
            user.call(*call)


@pytest.mark.parametrize("mode, rows", [("audit", 1), ("off", 0)])
def test_other_modes_allow_changes_but_not_by_the_verb(mode, rows):
    with running(**TLS, **{"security.mode": mode}) as secure:
        Client(secure, secret=None).register("t-value", record())
        assert audited(secure, "would_deny", "ANONYMOUS") == rows
        secure.add_user("ann")
        with secure.connect("ann") as ann:
            row, _ = ask_verb(ann, {
                "verb": "registry.request", "method": "DELETE",
                "target": "/subjects/t-value"})
        assert row["status"] == 403


def test_beyond_loopback_a_login_is_needed_in_every_mode():
    with running(**{**TLS, "listeners.2.bind": "0.0.0.0:0",
                    "security.mode": "off"}) as secure:
        assert Client(secure, secret=None).status() == 401
        assert Client(secure, BOSS).status() == 200


def test_a_certificate_is_a_login_and_implies_enforce(tmp_path):
    cert = certificate(tmp_path, "robot")
    with serving_registry(
            tmp_path, **{"listeners.2.tls.client_ca": cert}) as one:
        one.ca = f"{one.broker.dir()}/ca.crt"
        robot = Client(one, secret=None, cert=cert)
        assert robot.status() == 200
        assert "User:robot needs write" in robot.register(
            "t-value", record(), code=40301)
