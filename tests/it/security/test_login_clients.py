"""Every client produces, and consumes in a group, with TLS and a login."""
import ast
import json
import re

import pytest

import calls
import clients
import keys
from clients import Member, plain_records
from secure import BOSS, MECHANISMS, running, start_secure  # noqa: F401
from waiting import until

# ruff: noqa: F811
pytestmark = pytest.mark.ours

KEY = keys.Key("only")
PRINTED = {clients.JAVA: "Java", clients.KCAT: "librdkafka",
           clients.CONFLUENT: "librdkafka", clients.AIOKAFKA: "kafka-python",
           clients.KAFKA_PYTHON_2: "kafka-python",
           clients.KAFKA_PYTHON_3: "kafka-python"}
# kcat cannot be given a token.
WITH_TOKENS = [c for c in clients.ALL if c is not clients.KCAT]
# Clients that log in again on the same connection (KIP-368).
RENEWING = (clients.JAVA, clients.FRANZ, clients.SARAMA, clients.KAFKAJS,
            clients.CONFLUENT)


def named(client):
    return client.name


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    path = tmp_path_factory.mktemp("keys") / "jwks.json"
    path.write_text(json.dumps({"keys": [KEY.jwk()]}))
    with running(**keys.oauth_settings(path, roles_claim="groups")) as started:
        yield started


def round_trip(secure, client, topic):
    records = plain_records(client.name, 2)[:1] * 3
    with secure.connect(BOSS) as connection:
        calls.create(connection, topic)
    client.produce(secure.bootstrap, topic, records)
    with Member(client, secure.bootstrap, topic, topic) as member:
        member.wait_records(len(records), 60)
        assert [v for _, _, v in member.records] == [r.value for r in records]


def printed_settings(printed, title):
    """The lines below a heading of `user add`, as a user would paste them."""
    lines = re.search(rf"^# {title}.*\n((?:.+\n)+)", printed, re.M)[1]
    pairs = [line.split("=", 1) for line in lines.splitlines()]
    if title == "kafka-python":
        return {name: ast.literal_eval(text)[0] for name, text in pairs}
    return dict(pairs)


def test_a_client_works_with_what_user_add_prints(secure, client, topic):
    name = f"shop-{client.name}"
    printed = secure.run("user", "add", name, "--write", topic, "--read", topic,
                         "--group", topic)
    settings = printed_settings(printed, PRINTED.get(client, "librdkafka"))
    if client in PRINTED:
        client = secure.client(client, settings=settings)
    else:
        client = secure.client(client, name, settings["sasl.password"])
    round_trip(secure, client, topic)


@pytest.mark.slow
@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_a_client_works_with_an_unusual_name_and_password(
        secure, client, mechanism, topic):
    name, password = f"{client.name},a=b-{mechanism}", "p\u00e4ss,=\u2603\u2168"
    secure.add_user(name, "--superuser", password=password)
    round_trip(secure, secure.client(client, name, password, mechanism), topic)


@pytest.mark.parametrize("client", [
    c if c is clients.FRANZ else pytest.param(c, marks=pytest.mark.slow)
    for c in WITH_TOKENS], ids=named)
def test_a_client_works_with_a_token(secure, client, topic):
    role = f"Role:{client.name}"
    secure.run("acl", "allow", role, "all", "--topic", topic)
    secure.run("acl", "allow", role, "read", "--group", topic)
    token = KEY.token("app", groups=["staff", client.name])
    round_trip(secure, secure.client(client, "", token, "OAUTHBEARER"), topic)


@pytest.mark.slow
@pytest.mark.parametrize("client", RENEWING, ids=named)
def test_a_member_reads_on_while_its_logins_expire(start_secure, client, topic):
    secure = start_secure(**{"security.reauth": "3s", "log_level": "debug"})
    secure.add_user("reader", "--superuser")
    with secure.connect(BOSS) as connection:
        calls.create(connection, topic)
    with Member(secure.client(client, "reader"), secure.bootstrap, topic,
                topic) as member:
        member.wait_partitions(1, 60)
        until(lambda: re.search(r"(reader logged in from \S+ ).*\1",
                                secure.broker.log(), re.S), 60)
        secure.client(clients.FRANZ).produce(
            secure.bootstrap, topic, plain_records("late", 1))
        member.wait_records(1, 60)
