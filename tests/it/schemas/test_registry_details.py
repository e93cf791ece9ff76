"""The details of errors and the check of ids, which our commands rely on."""
import json

import pytest

import calls
from registries import record, serving_registry

pytestmark = pytest.mark.ours


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("details")) as one:
        yield one


@pytest.mark.parametrize("kind, text, needs_reference", [
    ("AVRO", '{"type": "array",\n"items": "Money"}', True),
    ("JSON", '{\n"$ref": "money.json"}', True),
    ("PROTOBUF", 'syntax = "proto3";\nimport "money.proto";', True),
    ("PROTOBUF", 'syntax = "proto3";\nreference', None)])
def test_only_our_commands_get_the_details(site, kind, text, needs_reference):
    ours, theirs = (json.loads(calls.ask(f"{site.broker.dir()}/admin.sock", {
        "verb": "registry.request", "method": "POST", "declared": declared,
        "target": "/subjects/bad/versions",
        "body": json.dumps({"schema": text, "schemaType": kind})})[0]["body"])
        for declared in (True, False))
    assert (ours["line"], ours.get("needs_reference")) == (2, needs_reference)
    assert theirs == {"error_code": 42201,
                      "message": f"line 2: {ours['reason']}"}


def test_ids_and_versions_in_use_are_not_free(site):
    api = site.registry
    api.register("s", record())
    assert api.call("GET", "/subjects/s/ids/2/free?version=2") == {"id": 2}
    api.call("GET", "/subjects/s/ids/2/free?version=1", code=42205)
    api.call("GET", "/subjects/s/ids/x/free", code=42202)
    for query in "", "?permanent=true":
        api.call("DELETE", f"/subjects/s{query}")
        api.call("GET", "/subjects/other/ids/1/free", code=42205)
