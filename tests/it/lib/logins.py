"""Tries logins with passwords and OAuth tokens, and returns the outcome."""
import json

import pytest

from keys import Key, oauth_settings
from secure import PASSWORD, LoginFailed, log_in
from wire import Closed

UNSUPPORTED_SASL_MECHANISM, ILLEGAL_SASL_STATE, FAILED = 33, 34, 58

BEARER = "OAUTHBEARER"
UNKNOWN_TOPIC, TOPIC_DENIED = 3, 29
EC = Key("ec")

ALLOWED, DENIED = "ALLOWED", "DENIED"


def is_served(connection):
    try:
        return bool(connection.call("Metadata", 9, Topics=[])["Brokers"])
    except (Closed, OSError):
        return False


def refusal(secure, user, password=PASSWORD, mechanism="SCRAM-SHA-256"):
    with secure.connect() as connection:
        with pytest.raises(LoginFailed) as failed:
            log_in(connection, user, password, mechanism)
        assert connection.ended(60)
    assert failed.value.args[0] == FAILED
    return failed.value.args[1]


def accepts(secure, token):
    try:
        with secure.connect("", token, BEARER) as connection:
            return is_served(connection)
    except (LoginFailed, Closed):
        return False


@pytest.fixture
def start(start_secure, tmp_path):
    """Starts a broker whose topic `wages` is for all but Role:temp."""
    def started(**oauth):
        path = tmp_path / "keys.json"
        path.write_text(json.dumps({"keys": [EC.jwk()]}))
        secure = start_secure(**oauth_settings(path, **oauth))
        secure.run("acl", "allow", "User:*", "read", "--topic", "wages")
        secure.run("acl", "deny", "Role:temp", "all", "--topic", "wages")
        return secure
    return started


def outcome(secure, token, topic="wages"):
    """ALLOWED, DENIED, or the reason why the login failed."""
    try:
        with secure.connect("", token, BEARER) as connection:
            answer = connection.call("Metadata", 9, Topics=[{"Name": topic}],
                                     AllowAutoTopicCreation=False)
    except LoginFailed as failure:
        return failure.args[1]
    return {UNKNOWN_TOPIC: ALLOWED,
            TOPIC_DENIED: DENIED}[answer["Topics"][0]["ErrorCode"]]


def check(secure, cases):
    """Each case has its own user, so that failures are not slowed down."""
    for number, (claims, words) in enumerate(cases):
        token = EC.token(f"app-{number}", **claims)
        assert words in outcome(secure, token), claims
