"""JSON behind a schema registry's five bytes is read, and keeps these bytes."""
import pathlib
from collections.abc import Iterator

import pytest

import clients
from clients import Record
from plugin_folders import Kit
from serving import Serving, read, serving, value_of

pytestmark = pytest.mark.ours

# The second id is not UTF-8, and the third looks like JSON.
PREFIXES = [b"\0\0\0\0\7", b"\0\0\1\x86\xff", b'\0{"a"']
ADA = b'{"currency":"EUR","email":"ada@example.org","region":"eu"}'
MASKED = ADA.replace(b"ada@example.org", b"***")


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Serving]:
    with serving(tmp_path_factory.mktemp("prefix"), {}) as one:
        yield one


@pytest.mark.parametrize("on", ["produce", "fetch"])
def test_shipped_plugins_validate_mask_and_place_it(served: Serving,
                                                    on: str) -> None:
    served.declare(on, f"""
        {{ "json-schema", schema = {{ required = {{ "currency" }} }},
           on_error = "dead_letter" }},
        {{ "redact", mask = {{ "email" }}, on = "{on}" }}, "msgpack" """, """
        partitions = 2, partitioner = { "by-region", regions = { eu = { 1 } } }
        """)
    bad = [PREFIXES[0] + b"{}", PREFIXES[0], PREFIXES[0] * 2 + ADA,
           PREFIXES[1] + ADA.replace(b"ada", b"\xfc"), b"\1\0\0\0\7" + ADA]
    clients.CONFLUENT.produce(served.broker.bootstrap, on, [
        Record(b"k", value, [])
        for value in [prefix + ADA for prefix in PREFIXES] + bad], partition=0)
    assert read(served, on) == [(1, prefix + MASKED) for prefix in PREFIXES]
    bad[3] = PREFIXES[1] + MASKED  # the only one that the mask can change
    assert [value_of(row) for row in served.rows("dlq", "show", on)] == bad


@pytest.mark.parametrize("body,wanted", [
    ("local p = record:json() p.b = 2 return J.encode(p)", 'P{"a":1.50,"b":2}'),
    ("return { value = J.encode(J.decode(record.value)) }", 'P{"a":1.50}'),
    ("return J.edit(record.value, { set = { a = 2 } })", 'P{"a":2}'),
    ("return J.rewrite(record.value, { a = J.encode(record:json 'a' * 2) })",
     'P{"a":3.0}'),
    ("return J.get(record.value, 'a') .. record:key_json 'id'", "1.5k"),
    ("return record:json 'a' and record.value:sub(6)", '{"a":1.50}'),
    ("return J.encode(J.decode(record.value:sub(6)))", '{"a":1.50}'),
    ("return 'v=' .. J.encode(record:json())", 'v={"a":1.50}'),
])
def test_a_script_keeps_the_prefix_unless_it_cuts_it_off(
        tmp_path: pathlib.Path, body: str, wanted: str) -> None:
    kit, prefix = Kit(tmp_path), "\0\0\0\0\7"
    kit.plugin("p", f"""local J = tm.json
        return {{ api = 1, on_produce = function(record) {body} end }}""")
    row, = kit.rows("run", "p", "--keys", "|",
                    given=f'{prefix}{{"id":"k"}}|{prefix}{{"a":1.50}}\n')
    assert row["value"] == wanted.replace("P", prefix)


def test_a_binary_value_that_becomes_json_gets_no_prefix(
        tmp_path: pathlib.Path) -> None:
    kit = Kit(tmp_path)
    kit.plugin("p", """return { api = 1, on_produce = function(record)
        return tm.json.encode(record:json() or { size = record.value_size })
        end }""")
    row, = kit.rows("run", "p", given="\0\0\0\0\7\6ada\n")
    assert row["value"] == '{"size":9}'


def test_a_path_may_come_from_gsub(tmp_path: pathlib.Path) -> None:
    """gsub also returns a count, which is then in the place of the options."""
    kit = Kit(tmp_path)
    kit.plugin("p", """return { api = 1, on_produce = function(record)
        return record:json(("a/b"):gsub("/", ".")) end }""")
    row, = kit.rows("run", "p", given='{"a":{"b":"c"}}\n')
    assert row["value"] == "c"
