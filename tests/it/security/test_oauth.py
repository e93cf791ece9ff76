"""OAUTHBEARER against a key server on loopback, seen by the raw client."""
import json
import time

import pytest

import keys
from keys import AUDIENCE, Key, key_server, oauth_settings
from logins import (BEARER, EC, TOPIC_DENIED, UNKNOWN_TOPIC, accepts, is_served,
                    refusal)
from secure import (LoginFailed, authenticate, handshake, log_in,  # noqa: F401
                    running, start_secure)
from waiting import until
from wire import Closed

# ruff: noqa: F811
pytestmark = pytest.mark.ours


@pytest.fixture(scope="module")
def signers():
    return {"RS": Key("rsa", 2048), "weak": Key("weak", 1024), "ES256": EC,
            "ES384": Key("ec384", "P-384"), "ES512": Key("ec521", "P-521")}


@pytest.fixture(scope="module")
def secure(signers, tmp_path_factory):
    pem = keys.certificate(tmp_path_factory.mktemp("id"), "id", "127.0.0.1")
    listed = [{"kty": "oct", "kid": "rsa", "k": "c2VjcmV0"}, 7,
              {"kty": "OKP", "crv": "Ed25519", "x": "AAAA"},
              EC.jwk(kid="sealing", use="enc"),
              signers["RS"].jwk(kid="only-rs256", alg="RS256"),
              *(key.jwk() for key in signers.values())]
    with key_server(listed, pem) as server, running(**oauth_settings(
            server.url, ca=pem, roles_claim="realm.roles")) as started:
        yield started


def test_each_allowed_algorithm_passes(secure, signers):
    for family in ("RS", "PS", "ES"):
        for bits in keys.HASHES:
            key = signers.get(family + bits, signers["RS"])
            assert accepts(secure, key.token("app", family + bits))
    assert accepts(secure, EC.token("app", header={"kid": None}))
    assert accepts(secure, EC.token("app", aud=["other", AUDIENCE],
                                    nbf=time.time() + 10))


def test_a_token_that_the_issuer_did_not_sign_fails(secure, signers):
    rsa = signers["RS"]
    head, _, signature = EC.token("app").split(".")
    twice = keys.b64url(b'{"alg":"ES256","kid":"ec","\\u0061lg":"HS256"}')
    for token, words in [
            (f"{twice}.e30.{signature}", "is not a JWT"),
            (rsa.token("boss", "none"), "is not signed with RS256"),
            (rsa.token("boss", "HS256"), "is not signed with RS256"),
            (f"{head}.{EC.token('boss').split('.')[1]}.{signature}",
             "signature is wrong"),
            (rsa.token("boss", "PS256", {"kid": "only-rs256"}),
             "signature is wrong"),
            (EC.token("boss", header={"kid": "sealing"}), "does not list"),
            (signers["weak"].token("boss", "RS256"), "does not list"),
            (EC.token("boss", header={"crit": ["b64"]}), "extension"),
            (f"{head}.AAAAA===.{signature}", "is not a JWT"),
            ("opaque", "is not a JWT")]:
        assert words in refusal(secure, "", token, BEARER)
        assert token not in secure.broker.log()


def test_a_coordinate_may_lack_or_add_leading_zeros(start_secure):
    key = Key("ec", "P-521")
    while (x := key.private.public_key().public_numbers().x) >> 520:
        key = Key("ec", "P-521")
    listed = [key.jwk(kid=name, x=keys.b64url(start + x.to_bytes(65, "big")))
              for name, start in (("short", b""), ("long", b"\0\0"),
                                  ("wrong", b"\1\0"))]
    with key_server(listed) as server:
        secure = start_secure(**oauth_settings(server.url))
        assert [accepts(secure, key.token("app", "ES512", {"kid": k["kid"]}))
                for k in listed] == [True, True, False]
    secure.await_log('the key "wrong" is skipped: its numbers are not valid')


def test_each_skipped_key_is_logged_with_its_reason(secure):
    assert accepts(secure, EC.token("app"))
    for name, reason in (("weak", "it has fewer than 2048 bits"),
                         ("sealing", 'its "use" is not "sig"'),
                         ("rsa", "it is not RSA")):
        assert secure.broker.log().count(
            f'the key "{name}" is skipped: {reason}') == 1


def test_a_token_with_wrong_claims_fails(secure):
    for number, (claims, words) in enumerate([
            ({"iss": "https://other"}, 'iss is "https://other"'),
            ({"aud": ["other"]}, 'aud is "other"'),
            ({"aud": None}, "security.oauth.audience"),
            ({"exp": time.time() - 31}, "expired"),
            ({"exp": None}, "lacks exp"),
            ({"nbf": time.time() + 3000}, "becomes valid only in"),
            ({"sub": "boss\0x"}, "no user name"),
            ({"sub": ""}, "no user name"),
            ({"sub": "admin.sock"}, "is reserved"),
            ({"sub": "ANONYMOUS"}, "is reserved"),
            ({"sub": "*"}, "is reserved"),
            ({"realm": {"roles": ["eu", "*"]}}, "is reserved"),
            ({"realm": {"roles": [7]}}, "roles_claim")]):
        assert words in refusal(
            secure, "", EC.token(f"app-{number}", **claims), BEARER)
    with secure.connect() as connection:
        handshake(connection, BEARER)
        with pytest.raises(LoginFailed, match="another user"):
            authenticate(connection, f"n,a=boss,\1auth=Bearer "
                         f"{EC.token('app')}\1\1".encode())


def test_a_new_token_replaces_the_roles(secure, topic):
    def error():
        return connection.call(
            "Metadata", 9, Topics=[{"Name": topic}],
            AllowAutoTopicCreation=False)["Topics"][0]["ErrorCode"]

    secure.run("acl", "allow", "Role:eu", "describe", "--topic", topic)
    with secure.connect("", EC.token("app", realm={"roles": ["x", "eu"]}),
                        BEARER) as connection:
        assert error() == UNKNOWN_TOPIC
        assert 0 < log_in(connection, "", EC.token("app"), BEARER) <= 3600_000
        assert error() == TOPIC_DENIED
        with pytest.raises(LoginFailed, match="cannot change its user"):
            log_in(connection, "", EC.token("boss"), BEARER)


def test_the_lifetime_of_a_lasting_token_fits_the_timers_of_clients(secure):
    with secure.connect() as connection:
        assert log_in(connection, "", EC.token("app", exp=253402300799),
                      BEARER) == 2**31 - 1


def test_a_login_ends_with_its_token(secure):
    """The login may come after `exp`, and then lasts until the leeway ends."""
    with secure.connect() as connection:
        log_in(connection, "", EC.token("app", exp=time.time() + 0.7), BEARER)
        until(lambda: not is_served(connection), 90)


def test_a_key_server_with_a_foreign_name_is_not_believed(start_secure,
                                                          tmp_path):
    pem = keys.certificate(tmp_path, "id", "127.0.0.2")
    with key_server([EC.jwk()], pem) as server:
        secure = start_secure(**oauth_settings(server.url, ca=pem))
        with pytest.raises(Closed):
            secure.connect("", EC.token("app"), BEARER)
        assert server.fetches == 0
    secure.await_log("no token is accepted until that works")


def test_keys_are_fetched_for_the_first_login_and_seldom_again(start_secure):
    with key_server([EC.jwk()]) as server:
        secure = start_secure(**oauth_settings(server.url))
        assert server.fetches == 0
        begun = time.monotonic()
        assert accepts(secure, EC.token("app"))
        for i in range(3):
            assert not accepts(secure, EC.token("app", header={"kid": str(i)}))
        assert 1 <= server.fetches <= 1 + (time.monotonic() - begun) / 9


def test_a_file_of_keys_may_be_utf_16(start_secure, tmp_path):
    path = tmp_path / "jwks.json"
    path.write_text(json.dumps({"keys": [EC.jwk()]}), encoding="utf-16")
    secure = start_secure(**oauth_settings(path, user_claim="https://a.b/name"))
    assert accepts(secure, EC.token(None, **{"https://a.b/name": "app"}))


@pytest.mark.slow
def test_keys_rotate_and_outlive_a_failing_server(start_secure):
    new = Key("new")
    with key_server([EC.jwk()]) as server:
        secure = start_secure(**oauth_settings(server.url))
        assert accepts(secure, EC.token("app"))
        server.keys, server.status = [new.jwk()], 503
        until(lambda: not accepts(secure, new.token("app")) and
              "the earlier keys stay in use" in secure.broker.log(), 90)
        assert accepts(secure, EC.token("app"))
        assert "uses the earlier keys" in secure.run("cluster", "status")
        server.status = 200
        until(lambda: accepts(secure, new.token("app")), 90)
        assert "jwks" not in secure.run("cluster", "status")
        assert not accepts(secure, EC.token("app"))
