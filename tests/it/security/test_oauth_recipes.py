"""The configs of identity-providers.md, with a mock of each provider."""
import re

import pytest

from keys import Key, key_server
from logins import ALLOWED, DENIED, outcome
from pages import blocks, section
from secure import start_secure  # noqa: F401

# ruff: noqa: F811
pytestmark = pytest.mark.ours

# The claims of a good token, and changes to them with their outcomes.
PROVIDERS = {
    "Keycloak": (
        {"iss": "https://id.example/realms/acme", "typ": "Bearer",
         "aud": ["tidemark", "account"], "azp": "shop",
         "scope": "profile email",
         "realm_access": {"roles": ["default-roles-acme", "writer"]},
         "resource_access": {"account": {"roles": ["view-profile"]}}},
        [({"realm_access": None}, DENIED),
         ({"aud": "account"}, "audience at the issuer"),
         ({"typ": "ID"}, "not an access token")]),
    "Entra ID": (
        {"iss": "https://login.microsoftonline.com/TENANT_ID/v2.0",
         "aud": "APP_ID", "azp": "CLIENT_ID", "oid": "OBJECT_ID",
         "tid": "TENANT_ID", "roles": ["writer"], "ver": "2.0"},
        [({"roles": None}, DENIED),
         ({"_claim_names": {"groups": "src1"}}, ALLOWED),
         ({"iss": "https://sts.windows.net/TENANT_ID/"}, "oauth.issuer")]),
    "Cognito": (
        {"iss": "https://cognito-idp.REGION.amazonaws.com/POOL_ID",
         "aud": None, "client_id": "SHOP_CLIENT_ID", "token_use": "access",
         "scope": "tidemark/read tidemark/write", "version": 2},
        [({"scope": "tidemark/read"}, DENIED),
         ({"client_id": "BILLING_CLIENT_ID"}, ALLOWED),
         ({"client_id": "OTHER"}, "oauth.audience"),
         ({"token_use": "id", "cognito:username": "ada"},
          "not an access token")]),
}


@pytest.mark.parametrize("provider", PROVIDERS)
def test_the_recipe_works(start_secure, tmp_path, provider):
    good, changes = PROVIDERS[provider]
    key, path = Key("rsa", 2048), tmp_path / "config.lua"
    config, = blocks(
        section(provider, "core/docs/identity-providers.md"), "lua")
    with key_server([key.jwk(use="sig")]) as server:
        config, count = re.subn(r'(?<=jwks = ")https://[^/]*', server.url,
                                config)
        assert count == 1, "the broker must not ask the real provider"
        path.write_text(config)
        secure = start_secure(CONFIG=str(path))
        role = "tidemark/write" if provider == "Cognito" else "writer"
        secure.run("acl", "allow", f"Role:{role}", "write", "--topic", "orders")
        for change, words in [({}, ALLOWED), *changes]:
            token = key.token("subject", "RS256", **{**good, **change})
            assert words in outcome(secure, token, "orders"), change
    assert "security.oauth" not in secure.run("plan", "--config", path)
    path.write_text(re.sub("audience = .*", 'audience = { "a", "b" },', config))
    assert "a,b" in secure.run("plan", "--config", path)
