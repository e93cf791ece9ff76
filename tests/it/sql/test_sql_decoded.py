"""`records.decoded`: values as consumers get them."""
import json

import pytest

import clients
from calls import append
from commands import Cli
from plugin_folders import Folder
from records import batch
from sql_command import ask, rows
from wire import Connection

pytestmark = pytest.mark.ours

PREFIX = b"\0\0\0\0\7"
REVERSE = """return { api = 1, kind = "serializer", name = "reverse",
  version = "1.0.0", samples = { "ab" },
  encode = function(value) return value:reverse() end,
  decode = function(stored) return stored:reverse() end }
"""
MASK = """return { api = 1, kind = "serializer", name = "mask",
  version = "1.0.0", on_fetch = function(record, ctx)
    if record.value == "spin" then while true do end end
    return ctx.client_id
  end }
"""


@pytest.fixture
def folder(tmp_path, start_broker):
    one = Folder(tmp_path, start_broker)
    one.plugin("msgpack", (clients.ROOT / "plugins/msgpack.lua").read_text())
    one.plugin("reverse", REVERSE)
    one.plugin("mask", MASK)
    return one


def select(folder, query):
    return [tuple(row.values()) for row in rows(folder.broker.dir(), query)]


def numbered(first, count, pad=""):
    return [json.dumps({"n": n, "pad": pad}, separators=(",", ":")).encode()
            for n in range(first, first + count)]


def test_each_record_is_decoded_by_the_codec_that_stored_it(folder):
    folder.config("topics = { t = { partitions = 2 } }")
    folder.start()
    cli = Cli(folder.broker.bootstrap)
    end = 0
    for serializers in ("false", "{ 'msgpack' }", "{ 'reverse' }", "false"):
        folder.config("topics = { t = { partitions = 2, serializers = "
                      f"{serializers} }} }}")
        cli.run("apply", "--yes", "--config", folder.path / "config.lua",
                "--data", folder.broker.dir())
        with Connection(folder.broker.bootstrap) as raw:
            for count, pad in ((1, ""), (200, ""), (2, "x" * 300000), (1, "")):
                for partition in (0, 1):
                    append(raw, "t", batch(
                        numbered(end + partition, count, pad),
                        gzipped=count == 200), partition=partition)
                end += count
    of_t = "from records where topic = 't'"
    assert select(folder, "select count(*), sum(decoded ->> 'n' = offset +"
                  f" partition), sum(decoded = value) {of_t}") == [
        (2 * end, 2 * end, end)]
    assert select(folder, f"select decoded {of_t} and partition = 0 order by"
                  " offset desc") == [
        (r["value"],) for r in cli.records("t", "--partition", "0")][::-1]
    assert select(folder, f"select decoded ->> 'n' {of_t} and partition = 1"
                  " and offset in (5, 300, 500)") == [(6,), (301,), (501,)]
    assert "decoded" not in rows(folder.broker.dir(),
                                 f"select * {of_t} limit 1")[0]


def test_prefixes_tombstones_masks_and_a_disabled_plugin(folder):
    folder.config("topics = { plain = {}, packed = { serializers = "
                  "{ 'msgpack' } }, masked = { serializers = "
                  "{ { 'mask', on_fetch_error = 'mark' } } } }")
    folder.start()
    with Connection(folder.broker.bootstrap) as raw:
        for topic in ("plain", "packed"):
            append(raw, topic, batch(
                [PREFIX + b'{"n":1}', None, b"", PREFIX + b"\2a", PREFIX]))
        append(raw, "masked", batch([b"secret"]))
        assert select(folder, "select decoded, value from records"
                      " where topic = 'masked'") == [("tidemark-sql", "secret")]
        append(raw, "masked", batch([b"spin"] * 2))
    assert select(folder, "select quote(decoded) from records"
                  " where topic in ('plain', 'packed')") == [
        ("'{\"n\":1}'",), ("NULL",), ("''",), ("X'00000000070261'",),
        ("X'0000000007'",)] * 2
    assert 'the plugin "mask" is disabled or not loaded' in ask(
        folder.broker.dir(), "select decoded from records"
        " where topic = 'masked';" * 50, "--timeout", "90s", code=1)
