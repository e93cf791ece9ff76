"""Serializers and the subjects of their topics."""
import json
import shutil
import subprocess

import pytest

import clients
from registries import record
from views import Site

pytestmark = pytest.mark.ours

SUBJECT = "schemas = { ['t-value'] = { %s } }\n"
STORED = SUBJECT % f"schema = [=[{json.dumps(record(id='int'))}]=]"
TOPIC = "topics = { t = { serializers = { %s } } }\n"
LIVE = "select subject from schema_versions where not deleted"


def test_a_subject_stays_if_a_step_of_a_topic_fails(
        tmp_path, start_broker, monkeypatch):
    """The topic keeps the serializer `schema`, which needs the subject."""
    site = Site(tmp_path, keyed="return { api = 1, on_fetch = function() end, "
                "options = { key = { type = 'secret' } } }")
    site.start(start_broker, STORED + TOPIC % "'schema'")
    monkeypatch.setenv("NOT_IN_THE_BROKER", "1")
    absent = SUBJECT % "state = 'absent'"
    failing = TOPIC % "{ 'keyed', key = secret 'env:NOT_IN_THE_BROKER' }"
    site.apply(absent + failing, "--allow-delete", code=1)
    assert site.rows(LIVE) == [("t-value",)]
    site.apply(absent + TOPIC % "", "--allow-delete")
    assert site.rows(LIVE) == []


def test_a_renamed_json_schema_refuses_avro(tmp_path, start_broker):
    shipped = clients.ROOT / "plugins"
    site = Site(tmp_path, check=(shipped / "json-schema.lua").read_text()
                .replace('"json-schema"', '"check"'))
    shutil.copytree(shipped / "lib", tmp_path / "plugins/lib")
    site.start(start_broker, STORED
               + TOPIC % "{ 'check', schema = { type = 'object' } }")
    (tmp_path / "avro").write_bytes(b"\0\0\0\0\1\2")
    done = subprocess.run(
        ["kcat", "-P", "-b", site.broker.bootstrap, "-t", "t", "avro"],
        cwd=tmp_path, capture_output=True, text=True, timeout=60, check=False)
    assert "Policy violation" in done.stderr
