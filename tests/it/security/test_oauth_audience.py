"""security.oauth.audience and audience_claim."""
import pytest

from commands import tidemark
from logins import ALLOWED, check, start  # noqa: F401
from secure import start_secure  # noqa: F401

# ruff: noqa: F811
pytestmark = pytest.mark.ours


def test_a_token_needs_one_of_the_audiences(start):
    secure = start(audience="old,new")
    check(secure, [
        ({"aud": "old"}, ALLOWED),
        ({"aud": ["x", "new"]}, ALLOWED),
        ({"aud": "old,new"}, ALLOWED),
        ({"aud": {"x": "new"}}, "security.oauth.audience"),
        ({"aud": "account"}, "add the broker's audience at the issuer"),
        ({"aud": None, "client_id": "old"}, "audience_claim")])
    assert "old,new" in secure.run("sql", "select value from settings where "
                                   "name = 'security.oauth.audience'")


def test_another_claim_may_have_the_audience(start):
    check(start(audience_claim="client_id"), [
        ({"aud": None, "client_id": "tidemark"}, ALLOWED),
        ({"client_id": "shop"}, 'client_id is "shop"'),
        ({}, 'no claim "client_id"')])


def test_the_check_can_be_turned_off(start):
    check(start(audience="false"), [
        ({"aud": None}, ALLOWED), ({"aud": "x"}, ALLOWED),
        ({"iss": "x"}, 'iss is "x"')])


def test_the_setting_is_checked(tmp_path):
    for audience, is_good, words in [
            ('{ "old", "new" }', True, ""),
            ("false", True, ""),
            ('"account"', True, "Keycloak"),
            ('{ "a", "account" }', True, "Keycloak"),
            ("nil", False, "is missing"),
            ("true", False, "expected text"),
            ("{}", False, "expected text"),
            ('""', False, "1 to 2000 bytes"),
            ('{ "a", false }', False, "expected text")]:
        (tmp_path / "config.lua").write_text(
            'security = { oauth = { issuer = "i", jwks = "k", '
            f"audience = {audience} }} }}")
        code, said = tidemark("config", "check", cwd=tmp_path)
        assert (code == 0) == is_good and words in said, said
        assert ("warning" in said) == (words == "Keycloak"), said
