"""DescribeUserScramCredentials and AlterUserScramCredentials. Kafka without
security gives the same answers to the tests with `raw`."""
import uuid

import pytest

from clients import JAVA, OURS
from kafka_tools import CONFIGS, tool
from secure import (BOSS, PASSWORD, LoginFailed, properties,  # noqa: F401
                    secure, upsertion)
from waiting import until
from wire import Connection

# ruff: noqa: F811
UNSUPPORTED_MECHANISM, NOT_FOUND, DUPLICATE, UNACCEPTABLE = 33, 91, 92, 93
CLUSTER_AUTHORIZATION_FAILED, SECURITY_DISABLED = 31, 54


@pytest.fixture
def raw(request):
    with (request.getfixturevalue("secure").connect(BOSS) if OURS else
          Connection(request.getfixturevalue("bootstrap"))) as own:
        yield own


@pytest.fixture
def name():
    return f"user-{uuid.uuid4().hex[:8]}"


def alter(connection, *upsertions, deletions=()):
    """The error of each user."""
    answer = connection.call(
        "AlterUserScramCredentials", 0, Upsertions=list(upsertions),
        Deletions=[{"Name": n, "Mechanism": m} for n, m in deletions])
    return {r["User"]: r["ErrorCode"] for r in answer["Results"]}


def describe(connection, *names):
    """For each user its error, or its (mechanism, iterations) pairs."""
    answer = connection.call("DescribeUserScramCredentials", 0,
                             Users=[{"Name": n} for n in names] or None)
    return answer["ErrorCode"] or {
        r["User"]: r["ErrorCode"] or sorted(
            (i["Mechanism"], i["Iterations"]) for i in r["CredentialInfos"])
        for r in answer["Results"]}


def test_passwords_are_set_described_and_deleted(raw, name):
    assert describe(raw, name) == {name: NOT_FOUND}
    assert alter(raw, upsertion(name)) == {name: 0}
    assert alter(raw, upsertion(name, mechanism="SCRAM-SHA-256")) == {name: 0}
    until(lambda: describe(raw).get(name) == [(1, 4096), (2, 4096)])
    assert describe(raw, name, name) == {name: DUPLICATE}
    for mechanism in (1, 2):
        assert alter(raw, deletions=[(name, mechanism)]) == {name: 0}
        assert alter(raw, deletions=[(name, mechanism)]) == {name: NOT_FOUND}
    until(lambda: name not in describe(raw))


def test_users_fail_one_by_one(raw, name):
    assert alter(raw, upsertion("both")) == {"both": 0}
    assert alter(
        raw, upsertion(""), upsertion("few", Iterations=4095),
        upsertion("many", Iterations=16385), upsertion("odd", Mechanism=3),
        upsertion("twice"), upsertion("twice"), upsertion("both"),
        upsertion(name), deletions=[("both", 2), ("none", 1)]) == {
            "": UNACCEPTABLE, "few": UNACCEPTABLE, "many": UNACCEPTABLE,
            "odd": UNSUPPORTED_MECHANISM, "twice": DUPLICATE, "both": DUPLICATE,
            "none": NOT_FOUND, name: 0}
    until(lambda: describe(raw, name, "twice") == {
        name: [(2, 4096)], "twice": NOT_FOUND})


@pytest.mark.ours
def test_a_password_that_could_never_match_is_refused(raw):
    assert set(alter(
        raw, upsertion("short", SaltedPassword=b"x"),
        upsertion("saltless", Salt=b""),
        upsertion("salty", Salt=bytes(129))).values()) == {UNACCEPTABLE}


@pytest.mark.ours
def test_no_password_is_set_for_a_reserved_name(raw):
    names = ("admin.sock", "ANONYMOUS", "*", "")
    assert alter(raw, *map(upsertion, names)) == dict.fromkeys(
        names, UNACCEPTABLE)


@pytest.mark.ours
def test_nobody_plants_a_password_before_security_is_on(bootstrap, name):
    with Connection(bootstrap) as stranger:
        assert alter(stranger, upsertion(name), deletions=[(BOSS, 1)]) == {
            name: SECURITY_DISABLED, BOSS: SECURITY_DISABLED}
        assert describe(stranger, name) == {name: NOT_FOUND}


@pytest.mark.ours
def test_a_user_cannot_change_even_its_own_password(secure, name):
    with secure.connect(BOSS) as boss:
        assert alter(boss, upsertion(name)) == {name: 0}
    with pytest.raises(LoginFailed):
        secure.connect(name, mechanism="SCRAM-SHA-256")
    with secure.connect(name, mechanism="PLAIN") as connection:
        assert describe(connection) == CLUSTER_AUTHORIZATION_FAILED
        assert alter(connection, upsertion(name)) == {
            name: CLUSTER_AUTHORIZATION_FAILED}


@pytest.mark.ours
@pytest.mark.parametrize(
    "is_whole", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_kafka_configs_manages_users(secure, name, is_whole):
    def configs(*args):
        return tool(CONFIGS, "--bootstrap-server", secure.bootstrap,
                    "--command-config", login, "--entity-type", "users",
                    "--entity-name", name, *args)

    login = secure.write(properties(
        secure.settings(JAVA, BOSS, PASSWORD, "PLAIN")))
    configs("--alter", "--add-config",
            "SCRAM-SHA-256=[iterations=5000,password=s3cret],"
            "SCRAM-SHA-512=[password=s3cret]")
    with secure.connect(name, "s3cret") as connection:
        if is_whole:
            assert "SCRAM-SHA-256=iterations=5000" in configs("--describe")
            configs("--alter", "--delete-config", "SCRAM-SHA-256")
            assert connection.ended(60)
