"""The roles and the type of a token."""
import json

import pytest

from logins import ALLOWED, DENIED, check, start  # noqa: F401
from secure import start_secure  # noqa: F401

# ruff: noqa: F811
pytestmark = pytest.mark.ours

MANY = [str(i) for i in range(999)]
TEMP = {"roles": ["temp"]}
ROLES = {
    "groups": [
        ({"_claim_names": {"groups": "src1"}}, "application roles"),
        ({"_claim_names": {"groups": "src1"}, "groups": ["a"]}, "left out"),
        ({"_claim_names": {"address": "src1"}}, ALLOWED),
        ({"hasgroups": True}, "left out"),
        ({"hasgroups": "true", "groups": []}, "left out"),
        ({"hasgroups": False}, ALLOWED),
        ({"groups": "temp"}, DENIED),
        ({"groups": "temp managers"}, ALLOWED),
        ({"groups": ""}, ALLOWED),
        ({"groups": [*MANY, "temp"]}, DENIED),
        ({"groups": [*MANY, "a", "temp"]}, "more than 1000 roles"),
        ({"groups": ["x" * 1001]}, "1 to 1000 bytes"),
        ({"groups": ["temp\0"]}, "1 to 1000 bytes"),
        ({"groups": [["temp"]]}, "not a text"),
        ({"groups": {"temp": "yes"}}, "not a text"),
        ({"groups": ["[a, temp]"]}, "a list inside a text"),
        ({"groups": ["[EU]"]}, ALLOWED),
        ({"groups": 7}, "not a text"),
        ({"groups": '["temp"]'}, "a list inside a text")],
    "roles": [
        ({"_claim_names": {"groups": "src1"}}, "left out"),
        ({"_claim_names": {"groups": "src1"}, "roles": ["a"]}, ALLOWED),
        ({"hasgroups": True, **TEMP}, DENIED)],
    "scope": [
        ({"scope": " read  temp "}, DENIED),
        ({"scope": "read temps"}, ALLOWED),
        ({"scope": " ".join([*MANY, "temp"])}, DENIED),
        ({"scope": " ".join([*MANY, "a", "temp"])}, "more than 1000 roles")],
    "scp": [({"scp": "read temp"}, DENIED), ({"scp": ["a", "temp"]}, DENIED)],
    "access.kafka.example.roles": [
        ({"access": {"kafka.example": TEMP}}, DENIED),
        ({"access": {"kafka": {"example": {}}, "kafka.example": TEMP}}, DENIED),
        ({"access": {"kafka": 7, "kafka.example": TEMP}}, DENIED),
        ({"access.kafka": {"example": TEMP}}, DENIED),
        ({"access": {"kafka": TEMP}}, ALLOWED),
        ({"access": []}, ALLOWED),
        ({"access": [{"kafka.example": TEMP}]}, "not an object"),
        ({"access": {"kafka.example": json.dumps(TEMP)}}, "not an object"),
        ({"_claim_names": {"access": "src1"}}, "left out")],
}


@pytest.mark.parametrize("claim", ROLES)
def test_no_token_escapes_the_denial_of_its_role(start, claim):
    check(start(roles_claim=claim), ROLES[claim])


def test_the_first_token_without_the_roles_claim_is_logged(start):
    secure = start(roles_claim="grups")
    check(secure, [({"grups": []}, ALLOWED), ({}, ALLOWED), ({}, ALLOWED)])
    assert 'the token of "app-1" has no claim "grups"' in secure.broker.log()
    assert secure.broker.log().count("has no claim") == 1


def test_only_access_tokens_with_readable_claims_pass(start):
    wrong = "not an access token"
    logout = {"http://schemas.openid.net/event/backchannel-logout": {}}
    check(start(), [
        ({"typ": "ID"}, wrong),
        ({"typ": "Refresh"}, wrong),
        ({"token_use": "id"}, wrong),
        ({"token_use": "id", "cognito:username": "ada"}, ALLOWED),
        ({"events": logout}, wrong),
        ({"header": {"typ": "logout+jwt"}}, wrong),
        ({"header": {"typ": "application/SecEvent+JWT"}}, wrong),
        ({"header": {"typ": "at+jwt"}, "typ": "Bearer"}, ALLOWED),
        ({"header": {"typ": "JWT"}, "token_use": "access"}, ALLOWED),
        ({"typ": "own", "hasgroups": True}, ALLOWED),
        ({"unused": 2**64}, "too big integer"),
        ({"unused": "\ud800"}, "invalid Unicode")])


def test_a_denial_that_no_token_can_meet_is_reported(start):
    secure = start()
    assert "roles_claim" in secure.run("doctor", code=1)
    secure.run("user", "add", "ada", "--no-password", "--role", "temp")
    secure.run("doctor")
