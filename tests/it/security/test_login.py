"""Logins with SCRAM, PLAIN and certificates, seen by the raw client."""
import base64
import concurrent.futures
import re
import struct
import time
import urllib.request
import uuid

import pytest

import calls
import keys
from logins import (FAILED, ILLEGAL_SASL_STATE, UNSUPPORTED_SASL_MECHANISM,
                    is_served, refusal)
from secure import (BOSS, MECHANISMS, PASSWORD, SCRAMS,  # noqa: F401
                    LoginFailed, Scram, authenticate, handshake,
                    log_in, secure, start_secure, upsertion)
from waiting import until
from wire import APIS, Closed

# ruff: noqa: F811
pytestmark = pytest.mark.ours

LOGIN_REQUESTS = ("ApiVersions", "SaslHandshake", "SaslAuthenticate")


@pytest.fixture
def user(secure):
    name = f"user-{uuid.uuid4().hex[:8]}"
    secure.add_user(name)
    return name


def rows(secure, query):
    return secure.run("sql", "--csv", query).splitlines()[1:]


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_one_password_serves_each_mechanism(secure, mechanism):
    name = f"a,b=c {mechanism} \u00fc"
    password = "p\u00e4ss \u2168 \u00ad,=\u2603"
    secure.add_user(name, password=password)
    with secure.connect(name, password, mechanism,
                        client_id=mechanism) as connection:
        assert is_served(connection)
        assert rows(secure, "select principal, mechanism, tls from connections "
                    f"where client_id = '{mechanism}'") == [
                        f'"User:{name}",{mechanism},1']


def test_nothing_but_the_handshake_is_served_before_a_login(secure):
    others = [a for a in APIS.values() if a.name not in LOGIN_REQUESTS]
    for key, version in [(10000, 0), *((a.key, a.served.low & 0x7FFF)
                                       for a in others)]:
        with secure.connect() as connection:
            assert connection.call("ApiVersions", 0)["ErrorCode"] == 0
            if key % 2:
                handshake(connection, "PLAIN")
            frame = struct.pack(">hhih", key, version, 1, 0) + bytes(64)
            connection.socket.sendall(struct.pack(">i", len(frame)) + frame)
            assert connection.ended(60), key
    with secure.connect() as connection:
        handshake(connection, "SCRAM-SHA-256")
        authenticate(connection, Scram("SCRAM-SHA-256", BOSS, "").first())
        assert not is_served(connection)


def test_the_log_names_the_setting_that_a_client_lacks(start_secure):
    secure = start_secure()
    with secure.connect() as connection:
        assert not is_served(connection)
    secure.await_log("came without a login")
    secure.await_log("set security.protocol=SASL_SSL")
    with secure.connect() as connection:
        with pytest.raises(LoginFailed) as failed:
            handshake(connection, "GSSAPI")
        assert failed.value.args == (UNSUPPORTED_SASL_MECHANISM, [*MECHANISMS])
        assert connection.ended(60)
    secure.await_log("set sasl.mechanism to SCRAM-SHA-256, SCRAM-SHA-512 or "
                     "PLAIN")
    refusal(secure, BOSS, "guessed-password", "PLAIN")
    secure.await_log("failed (PLAIN): the password is wrong")
    refusal(secure, "nobody\nforged line")
    secure.await_log("there is no such user")
    assert "guessed-password" not in secure.broker.log()
    assert "\nforged" not in secure.broker.log()


def test_messages_out_of_order_end_the_connection(secure, raw):
    with pytest.raises(LoginFailed, match=rf"\({ILLEGAL_SASL_STATE}, \[\]\)"):
        handshake(raw, "PLAIN")  # on a listener without SASL
    with secure.connect() as connection:
        with pytest.raises(LoginFailed, match=f"{ILLEGAL_SASL_STATE}"):
            authenticate(connection, f"\0{BOSS}\0{PASSWORD}".encode())
        assert not is_served(connection)
    with secure.connect() as connection:
        handshake(connection, "PLAIN")
        with pytest.raises(LoginFailed, match=f"{ILLEGAL_SASL_STATE}"):
            handshake(connection, "PLAIN")
        assert connection.ended(60)


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_an_unknown_user_looks_like_a_wrong_password(secure, user, mechanism):
    assert refusal(secure, user, "wrong", mechanism) == refusal(
        secure, f"no-{user}", "wrong", mechanism)


def challenge(secure, user, mechanism):
    """The salt and the iterations."""
    with secure.connect() as connection:
        handshake(connection, mechanism)
        return authenticate(connection, Scram(mechanism, user, "").first())[
            "AuthBytes"].split(b",")[1:]


def test_an_unknown_user_has_a_salt_that_lasts(start_secure):
    secure = start_secure()

    def challenges():
        return [challenge(secure, name, mechanism)
                for name in (BOSS, "ghost", "phantom") for mechanism in SCRAMS]

    before = challenges()
    assert len({salt for salt, _ in before}) == len(before)
    assert len({(len(salt), count) for salt, count in before}) == 1
    secure.broker.restart()
    assert challenges() == before

    # Kafka's tools choose fewer iterations, and salts of letters and digits.
    salt = b"1r5xq0c7hz2m9kd4wv8nbt3fya"
    with secure.connect(BOSS) as boss:
        boss.call("AlterUserScramCredentials", 0, Upsertions=[
            upsertion(BOSS, Salt=salt, mechanism=m) for m in SCRAMS])
    until(lambda: {count for _, count in challenges()} == {b"i=4096"})
    for told, _ in challenges():
        assert re.fullmatch(rb"1[0-9a-z]{25}", base64.b64decode(told[2:]))


def send_final(secure, final):
    with secure.connect() as connection:
        handshake(connection, "SCRAM-SHA-256")
        scram = Scram("SCRAM-SHA-256", BOSS, PASSWORD)
        told = authenticate(connection, scram.first())["AuthBytes"]
        message = final(scram, told)
        authenticate(connection, message)
        assert is_served(connection)
        return message


def test_the_final_nonce_of_old_librdkafka_passes_but_no_replay(secure):
    recorded = send_final(secure, lambda scram, told: scram.final(
        told, lambda right: scram.nonce + right))
    with pytest.raises(LoginFailed):
        send_final(secure, lambda scram, told: recorded)
    with pytest.raises(LoginFailed):
        send_final(secure, lambda scram, told: scram.final(
            told, lambda _: scram.nonce))


@pytest.mark.parametrize("mechanism,message", [
    ("PLAIN", f"{BOSS}\0other\0{PASSWORD}"), ("PLAIN", f"\0{BOSS}\0"),
    ("PLAIN", ""), ("SCRAM-SHA-256", f"n,a={BOSS},n=other,r=x"),
    ("SCRAM-SHA-256", f"n,,n={'x' * 20000},r=x")], ids=range(5))
def test_a_malformed_message_fails_the_login(secure, mechanism, message):
    with secure.connect() as connection:
        handshake(connection, mechanism)
        with pytest.raises(LoginFailed, match=f"{FAILED}"):
            authenticate(connection, message.encode())
        assert connection.ended(60)


def bare(connection, message):
    connection.socket.sendall(struct.pack(">i", len(message)) + message)
    return connection.read(struct.unpack(">i", connection.read(4))[0])


def test_handshake_0_is_followed_by_bare_messages(secure):
    with secure.connect() as connection:
        connection.call("SaslHandshake", 0, Mechanism="SCRAM-SHA-512")
        scram = Scram("SCRAM-SHA-512", BOSS, PASSWORD)
        final = scram.final(bare(connection, scram.first()))
        assert bare(connection, final) == scram.server_final
        assert is_served(connection)
    with secure.connect() as connection:
        connection.call("SaslHandshake", 0, Mechanism="PLAIN")
        with pytest.raises(Closed):
            bare(connection, f"\0{BOSS}\0wrong".encode())


def test_a_second_login_keeps_the_user_and_the_mechanism(secure, user):
    with secure.connect(user) as connection:
        assert log_in(connection, user) == 0
        assert is_served(connection)
        with pytest.raises(LoginFailed, match="cannot change its user"):
            log_in(connection, BOSS)
        assert not is_served(connection)
    with secure.connect(user) as connection:
        with pytest.raises(LoginFailed, match=f"{ILLEGAL_SASL_STATE}"):
            log_in(connection, user, mechanism="PLAIN")
        assert not is_served(connection)


def test_after_reauth_only_another_login_is_served(start_secure):
    secure = start_secure(**{"security.reauth": "1s"})

    def is_renewed(connection):
        assert log_in(connection, BOSS) == 1000
        # A slow machine may let this login expire too.
        return is_served(connection) or time.monotonic() - begun > 1

    with (secure.connect(BOSS) as renewing, secure.connect(BOSS) as pinging,
          secure.connect(BOSS) as lazy):
        until(lambda: not is_served(lazy))
        secure.await_log("came after the login had expired")
        begun = time.monotonic()
        assert is_renewed(renewing)
        with pytest.raises((Closed, OSError)):
            pinging.call("ApiVersions", 0)


def test_deleting_a_user_closes_its_connections(secure, user, topic):
    secure.run("acl", "allow", f"User:{user}", "read", "--topic", topic)
    with (secure.connect(BOSS) as other, secure.connect(user) as parked,
          secure.connect(user, mechanism="PLAIN") as idle,
          secure.connect() as halfway):
        calls.create(other, topic)
        parked.send("Fetch", 11, **calls.to_fetch(topic, wait=600_000, low=1))
        handshake(halfway, "SCRAM-SHA-256")
        scram = Scram("SCRAM-SHA-256", user, PASSWORD)
        told = authenticate(halfway, scram.first())["AuthBytes"]
        secure.run("user", "delete", user, "--yes")
        assert parked.ended(60) and idle.ended(60)
        with pytest.raises(LoginFailed):
            authenticate(halfway, scram.final(told))
        assert is_served(other)


def change_password(secure, user, password, *flags):
    secure.run("user", "passwd", user, "--password-file",
               secure.write(password), *flags)


def test_keep_old_keeps_both_passwords(secure, user):
    with secure.connect(user) as old:
        change_password(secure, user, "second password", "--keep-old", "1d")
        for mechanism in MECHANISMS:
            for password in (PASSWORD, "second password"):
                secure.connect(user, password, mechanism).close()
        assert is_served(old)
        change_password(secure, user, "third password")
        assert old.ended(60)
    refusal(secure, user)


def test_the_end_of_an_old_password_closes_its_connections(secure, user):
    with secure.connect(user) as old:
        change_password(secure, user, "second password", "--keep-old", "1s")
        with secure.connect(user, "second password") as new:
            assert old.ended(60)
            refusal(secure, user)
            refusal(secure, user, mechanism="PLAIN")
            assert is_served(new)


def test_an_open_connection_follows_the_roles_of_its_user(secure, user, topic):
    def error():
        return connection.call(
            "Metadata", 9, Topics=[{"Name": topic}],
            AllowAutoTopicCreation=False)["Topics"][0]["ErrorCode"]

    secure.run("acl", "allow", f"Role:{user}", "describe", "--topic", topic)
    with secure.connect(user) as connection:
        assert error() == 29
        secure.run("user", "alter", user, "--role", user)
        assert error() == 3


def test_without_the_sealing_key_nobody_logs_in(start_secure, tmp_path):
    certificate = keys.certificate(tmp_path, "broker", "127.0.0.1")
    certificate.chmod(0o600)
    secure = start_secure(**{"listeners.1.tls.cert": certificate,
                             "listeners.1.tls.key": f"file:{certificate}"},
                          ca=certificate)
    secure.broker.stop()
    (secure.data / "seal.key").unlink()
    secure.broker.restart()
    for mechanism in MECHANISMS:
        assert "wrong user name or password" in refusal(
            secure, BOSS, mechanism=mechanism)
    until(lambda: re.search(r"login of .*seal\.key", secure.broker.log()))


def test_a_client_certificate_is_a_login(start_secure, tmp_path):
    own = keys.certificate(tmp_path, "broker", "127.0.0.1")
    own.chmod(0o600)
    client = keys.certificate(tmp_path, "till-7")
    reserved = [keys.certificate(tmp_path, name)
                for name in ("admin.sock", "ANONYMOUS", "*")]
    trusted = tmp_path / "trusted.pem"
    trusted.write_text("".join(path.read_text().partition("-----BEGIN PRIV")[0]
                               for path in (client, *reserved)))
    settings = {"listeners.1.tls.cert": own,
                "listeners.1.tls.key": f"file:{own}",
                "listeners.1.tls.client_ca": trusted}
    query = ("select principal, mechanism from connections "
             "where client_id = 'raw'")
    secure = start_secure(**settings, **{"listeners.1.sasl": "false"}, ca=own)
    with secure.connect(cert=client) as connection:
        assert is_served(connection)
        assert rows(secure, query) == ["User:till-7,certificate"]
    for path in reserved:
        with secure.connect(cert=path) as connection:
            assert not is_served(connection)
        secure.await_log(f'"{path.stem}" is reserved')
    secure = start_secure(**settings, **{"listeners.1.sasl": "true"}, ca=own)
    with secure.connect(cert=client) as connection:
        assert not is_served(connection)
    with secure.connect(BOSS, cert=client):
        assert f"User:{BOSS},SCRAM-SHA-256" in rows(secure, query)


def test_logins_are_counted_and_a_flood_stops_no_client(start_secure):
    secure = start_secure(**{"listeners.2.name": "HTTP",
                             "listeners.2.http": "true",
                             "listeners.2.bind": "127.0.0.1:0"})
    port = re.search(r"HTTP at \S+:(\d+),", secure.broker.log())[1]
    url = f"http://127.0.0.1:{port}/metrics"

    def counts():
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(url, timeout=60) as page:
            return page.read().decode()

    with secure.connect(BOSS, mechanism="PLAIN") as served:
        for i in range(20):
            with secure.connect() as stranger:  # leaves during its check
                handshake(stranger, "PLAIN")
                stranger.send("SaslAuthenticate", 2,
                              AuthBytes=f"\0stranger-{i}\0x".encode())
        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            refusals = [pool.submit(refusal, secure, f"u{i}", "x", "PLAIN")
                        for i in range(10)]
            assert is_served(served)
        assert all(r.result() for r in refusals)
    assert 'tidemark_logins_total{mechanism="PLAIN"} 1\n' in counts()
    assert 10 <= int(re.search(r'logins_failed_total{mechanism="PLAIN"} (\d+)',
                               counts())[1]) <= 30
    secure.broker.stop()
    secure.broker.assert_clean()
