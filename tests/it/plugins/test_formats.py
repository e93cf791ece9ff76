"""Scripts read Protobuf, Avro and MessagePack as the official libraries wrote
them, and get their schemas from files."""
import decimal
import json
import pathlib
import random
import struct
import subprocess
import uuid
from collections.abc import Iterator
from typing import Any

import fastavro
import msgpack
import pytest

import formats
from clients import PROGRAM
from formats import array, nested, record
from plugin_folders import Kit

pytestmark = pytest.mark.ours

# Reads [value in hex, path, ...], and answers with the result for each path.
READ = """local schema, reader
local function show(value)
  if type(value) == "table" then
    local is_list = value[1] ~= nil or next(value) == nil and
      tm.json.encode(value) == "[]"
    local copy = is_list and tm.json.array() or {}
    for key, item in pairs(value) do copy[key] = show(item) end
    return copy
  end
  if math.type(value) == "float" then
    return "f" .. tm.hex.encode(string.pack(">d", value))
  end
  return type(value) == "string" and "s" .. tm.hex.encode(value) or value
end
return {
  api = 1,
  options = { protobuf = { type = "string" }, avro = { type = "string" },
    message = { type = "string" }, prefix = { type = "boolean" } },
  init = function(o)
    reader = o.avro and tm.avro or tm.protobuf
    schema = reader.schema(o.avro or o.protobuf, o.message or o.prefix)
  end,
  on_produce = function(record)
    local asked, results = record:json(), {}
    local bytes = tm.hex.decode(asked[1])
    for i = 2, #asked do
      local is_good, value, why = pcall(reader.get, schema, bytes, asked[i])
      results[i - 1] = not is_good and "raises " .. value or
        value == nil and (why or "nil") or show(value)
    end
    return tm.json.encode(results)
  end,
}"""
PREFIX = b"\0\0\0\0\7"
SHOP = """syntax = "proto3"; package shop;
    import "google/protobuf/timestamp.proto";
    message Order {
      string id = 1; Order next = 2; repeated sint32 counts = 3;
      enum State { NEW = 0; } State state = 4; map<int32, Order> parts = 5;
      oneof pay { string card = 6; Order gift = 7; }
      google.protobuf.Timestamp at = 8;
    }
    message Refund { message Item { string id = 1; } string id = 1; }"""


@pytest.fixture
def kit(tmp_path: pathlib.Path) -> Kit:
    made = Kit(tmp_path)
    made.plugin("read", READ)
    return made


def show(value: Any) -> Any:
    """The value as READ shows it."""
    if isinstance(value, dict):
        return {key: show(item) for key, item in value.items()}
    if isinstance(value, list):
        return [show(item) for item in value]
    if isinstance(value, float):
        return "f" + struct.pack(">d", value).hex()
    if isinstance(value, decimal.Decimal):
        return show(f"{value:f}")
    if isinstance(value, str | uuid.UUID):
        return show(str(value).encode())
    return "s" + value.hex() if isinstance(value, bytes) else value


def places(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    """Each path of a shown value with its result, and a missing index."""
    yield path, value
    before = path + "." if path else ""
    if isinstance(value, list):
        yield f"{before}{len(value)}", "nil"
        value = dict(enumerate(value))
    if isinstance(value, dict):
        for key, item in value.items():
            yield from places(item, f"{before}{key}")


def as_options(*options: str) -> list[str]:
    return [word for option in options for word in ("--option", option)]


def check(kit: Kit, cases: list[tuple[bytes, dict[str, Any]]],
          *options: str) -> None:
    """Each value has the wanted result at each path. "..." begins a part of an
    error."""
    lines = "".join(json.dumps([value.hex(), *wanted]) + "\n"
                    for value, wanted in cases)
    rows = kit.rows("run", "read", *as_options(*options), given=lines)
    for (value, wanted), row in zip(cases, rows, strict=True):
        results = json.loads(row["value"])
        for (path, one), got in zip(wanted.items(), results, strict=True):
            if isinstance(one, str) and one.startswith("..."):
                assert one[3:] in got, (value.hex(), path)
            else:  # As text, because True == 1.
                assert (json.dumps(got, sort_keys=True) ==
                        json.dumps(one, sort_keys=True)), (value.hex(), path)


def refusal(kit: Kit, *options: str) -> str:
    return str(kit.run("run", "read", *as_options(*options), code=1))


def avsc(kit: Kit, schema: Any) -> str:
    (kit.path / "x.avsc").write_text(json.dumps(schema))
    return "avro=@x.avsc"


@pytest.mark.parametrize("seed", [
    1, *(pytest.param(n, marks=pytest.mark.slow) for n in range(2, 12))])
@pytest.mark.parametrize("syntax", formats.PROTOS)
def test_every_field_of_random_protobuf(kit: Kit, syntax: str,
                                        seed: int) -> None:
    luck = random.Random(seed)
    kind = formats.message_class(
        formats.compile_proto(kit.path, formats.PROTOS[syntax]), "a.b.All")
    unknown = b"\xc0\x3e\1\xcb\x3e\xcb\x3e\x08\1\xcc\x3e\xcc\x3e"
    cases = []
    for n in range(9):
        # Messages in a row are merged.
        data = unknown.join(formats.fill(luck, kind()).SerializeToString()
                            for _ in range(n % 3 + 1))
        message = kind.FromString(data)
        wanted = {field.name: "nil" for field in message.DESCRIPTOR.fields}
        wanted.update(places(show(formats.proto_table(message))))
        wanted["choice"] = show(message.WhichOneof("choice")) or "nil"
        cases.append(((PREFIX + b"\0") * (n % 2) + data, wanted))
    check(kit, cases, "protobuf=@x.desc")


@pytest.mark.parametrize("seed", [
    1, *(pytest.param(n, marks=pytest.mark.slow) for n in range(2, 12))])
def test_every_field_of_random_avro(kit: Kit, seed: int) -> None:
    luck, schema = random.Random(seed), fastavro.parse_schema(formats.AVSC)
    values = [formats.make_avro(luck) for _ in range(80)]
    check(kit, [(PREFIX * (n % 2) + formats.avro_bytes(schema, value),
                 dict(places(show(value))))
                for n, value in enumerate(values)], avsc(kit, formats.AVSC))


def test_message_indexes_may_leave_out_the_entries_of_maps(kit: Kit) -> None:
    formats.compile_proto(kit.path, """syntax = "proto3";
        message Order {
          map<string, string> tags = 1;
          message Item { string id = 1; }
          message Other { string id = 1; }
        }""", imports=False)
    check(kit, [(PREFIX + b"\4\0\0\x0a\1a", {"id": show("a")}),
                (PREFIX + b"\4\0\2\x0a\1a", {"id": show("a")}),
                (PREFIX + b"\4\0\4\x0a\1a", {"id": "...names another"})],
          "protobuf=@x.desc", "message=Order.Item")


def test_unusual_and_bad_protobuf(kit: Kit) -> None:
    formats.compile_proto(kit.path, SHOP, imports=False)
    cut = "...cut off or has an overlong number at byte 3; check that"
    check(kit, [
        (b"", {"id": "s", "next": "nil", "next.id": "nil", "pay": "nil",
               "state": show("NEW"), "parts.1": "nil", "card": "nil"}),
        (b"\x18\1\x1a\2\2\3\x18\4", {"counts": [-1, 1, -2, 2], "counts.2": -2}),
        (b"\x20\x09", {"state": 9}),
        (b"\x2a\0", {"parts.0.id": "s", "parts.0.counts": []}),
        (b"\x3a\3\x0a\1a\x32\1b\x3a\2\x20\1\x3a\0",
         {"gift.id": "s", "gift.state": 1, "card": "nil", "pay": show("gift")}),
        (b"\x20\1\x0a\5ab", {"": cut, "state": cut}),
        (b"\x20\1\x20" + b"\xff" * 10 + b"\1", {"state": cut}),
        (b"\x1a\1\x80", {"counts": cut, "counts.0": cut}),
        (b"\x12\2\x0a\1\x12\1a", {"next.id": cut}),
        (b"\x08\1", {"id": '...field "id" has another type at byte 1'}),
        (b"\x0f", {"id": "...invalid tag"}),
        (b"\0\0", {"id": "...invalid tag"}),
        (b"\x4c", {"id": "...a group ends that has not begun"}),
        (b"\x4b\x54", {"id": "...a group ends with another number"}),
        (b"\x4b" * 100000, {"id": "...nested too deeply"}),
        (nested(100), {"next." * 99 + "id": "s", "next.state": show("NEW")}),
        (nested(2000), {"": "...more than 100 levels", "next.id": "s",
                        "next." * 100 + "id": "...at most 100 names"}),
        (b"\x42\0", {"": "...run protoc with --include_imports", "id": "s",
                     "at.seconds": "...raises path \"at.seconds\": the descr"}),
        (PREFIX + b"\2\0\x0a\1a", {"id": show("a")}),
        (PREFIX + b"\2\2\x0a\1a", {"id": "...names another message"}),
        (PREFIX, {"id": "...names another message"}),
        (b"", {"next.stat": '...no field "stat"; did you mean "state"?',
               "counts.x": "...write an index", "id.x": "...not a message",
               "pay.card": "...is a oneof", "counts.-1": "...write an index"}),
    ], "protobuf=@x.desc", "message=Order")
    check(kit, [(PREFIX + b"\4\2\0\x0a\1a", {"id": show("a")}),
                (PREFIX + b"\2\2\x0a\1a", {"id": "...names another message"}),
                (PREFIX + b"\0\x0a\1a", {"id": "...names another message"})],
          "protobuf=@x.desc", "message=.shop.Refund.Item")
    assert 'its last file has "shop.Order", "shop.Refund"' in refusal(
        kit, "protobuf=@x.desc")
    assert 'no message "Ordr"' in refusal(kit, "protobuf=@x.desc",
                                          "message=Ordr")
    for wrong in "protobuf=@x.proto", "protobuf=@missing.desc":
        assert "not a descriptor set: make one with" in refusal(kit, wrong)


HUGE = b"\xfe" + b"\xff" * 8 + b"\1"  # 2^63 - 1
LONGS = array("long")


@pytest.mark.parametrize("schema,cases", [
    (LONGS, [(b"\3\4\2\4\2\6\1\2\x08\0", {"": [1, 2, 3, 4], "3": 4}),
             (b"\3\2\2\4\0", {"0": "...does not have its stated size"}),
             (b"\1\x7e\2\0", {"": "...cut off"}), (HUGE, {"": "...cut off"}),
             (b"\2\2\0\0", {"0": "...more bytes follow the last field"}),
             (b"\0", {"": [], "x": '...raises path "x"'})]),
    (array("null"), [(b"\xd0\x0f\0", {"999": None, "1000": "nil"}),
                     (HUGE + b"\0", {"0": "...too many parts"})]),
    ({"type": "map", "values": "int"},
     [(b"\4\2a\2\2a\4\0", {"": {"a": 2}, "a": 2, "b": "nil"}),
      (b"\2\2a" + HUGE + b"\0", {"a": "...more than 32 bits"})]),
    (record("Loop", self="Loop"), [(b"", {"": "...more than 100 levels"})]),
    (record("R", name="string", flag="boolean", next=["null", "R"]),
     [(b"\2a\1\0", {"next": None, "next.name": "nil",
                    "next.nam": '...did you mean "name"?'}),
      (b"\2a\2\0", {"name": '...0 nor 1 near byte 4, in field "flag"'}),
      (b"\2\xfc\1\0", {"flag": "...not UTF-8"}), (b"\1", {"": "...negative"}),
      (b"\2a\1\4", {"name": "...unknown branch"})]),
    (formats.logical("uuid", "fixed", name="U", size=16),
     [(bytes(range(1, 17)), {"": show(uuid.UUID(bytes=bytes(range(1, 17))))})]),
    (formats.logical("decimal", "bytes", precision=400, scale=300),
     [(b"\x80\2\x80" + bytes(127),
       {"": show(decimal.Decimal(f"{-2 ** 1023}e-300"))}),
      (b"\x82\2" + bytes(129), {"": "...more than 128 bytes"})]),
])
def test_unusual_and_bad_avro(kit: Kit, schema: Any, cases: Any) -> None:
    check(kit, cases, avsc(kit, schema))


def test_a_zero_byte_of_avro_is_never_mistaken_for_a_prefix(kit: Kit) -> None:
    option = avsc(kit, record("R", count="int", text="string"))
    plain, both = b"\0\x0ahello", b"\0\x0cabc\2\2x"
    check(kit, [(plain, {"text": show("hello")}),
                (PREFIX + plain, {"text": show("hello")}),
                (both, {"text": "...set prefix to true or false"})], option)
    check(kit, [(both, {"text": show("x")}), (plain, {"text": "...not Avro"}),
                (b"\2\0", {"": "...does not begin with"})],
          option, "prefix=true")
    check(kit, [(both, {"text": show("abc\2\2x")}),
                (PREFIX + plain, {"text": "...not Avro"})],
          option, "prefix=false")


@pytest.mark.parametrize("schema,words", [
    (record("R", a="Missing"), 'field "a": unknown type "Missing"; define'),
    (record("R", a=record("R")), '"R" is defined twice'),
    (record("R", a={"type": "array"}), 'field "a": a type is missing'),
    ({"type": "record", "name": "R"}, 'needs a list of "fields"'),
    ({"type": "fixed", "name": "F"}, 'needs a "size"'),
    ({**record("R"), "fields": [{"name": "a", "type": "int"}] * 2},
     'two fields are named "a"'),
    (["null", ["int"]], "cannot contain a union"),
])
def test_a_bad_avro_schema_is_refused(kit: Kit, schema: Any,
                                      words: str) -> None:
    assert words in refusal(kit, avsc(kit, schema))


def test_messagepack_extensions_are_read_and_written_back(kit: Kit) -> None:
    kit.plugin("p", """local M, hex = tm.msgpack, tm.hex
        return { api = 1, on_produce = function(record)
          local bytes = hex.decode(record.value)
          local it = M.decode(bytes)[1]
          local made = it.type and M.extension(it.type, it.data) or
            M.timestamp(it.seconds, it.nanoseconds)
          return tm.json.encode { hex.encode(M.encode { it }),
            hex.encode(M.encode { made }), it.type or it.seconds,
            it.nanoseconds or #it.data, M.to_json(bytes) or false }
        end }""")
    times = {(0, 0): "1970-01-01T00:00:00Z", (2**32, 0): "2106-02-07T06:28:16Z",
             (1, 5): "1970-01-01T00:00:01.000000005Z", (2**63 - 1, 0): None,
             (-1, 999999999): "1969-12-31T23:59:59.999999999Z"}
    wanted = []
    for time, text in times.items():
        data = msgpack.packb([msgpack.Timestamp(*time)]).hex()
        wanted.append([data, data, *time, bool(text) and f'["{text}"]'])
    for size in 0, 1, 2, 3, 4, 8, 16, 17, 256, 65536:
        data = msgpack.packb([msgpack.ExtType(42, bytes(size))]).hex()
        wanted.append([data, data, 42, size, False])
    wanted += [["91c70cff" + "00" * 12, "91d6ff00000000", 0, 0,
                '["1970-01-01T00:00:00Z"]'],
               ["91d7ff" + "ff" * 8, "91d7ff" + "ff" * 8, -1, 8, False]]
    rows = kit.rows("run", "p", given="".join(f"{w[0]}\n" for w in wanted))
    assert [json.loads(row["value"]) for row in rows] == wanted


@pytest.mark.parametrize("name,content,kind,wanted", [
    ("t.json", b'{"acme": [1, 2]}', "map<string,integer[]>", "o.acme[2] == 2"),
    ("t.json", b'["a,b", "c"]', "string[]", "#o == 2 and o[1] == 'a,b'"),
    ("t.avsc", b'{"a": null}', "table", "o.a == tm.NULL"),
    ("t.csv", "a,é\xa0\r\n".encode("utf-16"), "string", r"o == 'a,é\u{a0}\n'"),
    ("t.csv", b"local,b\n", "string", r"o == 'local,b\n'"),
    ("t.csv", b"", "string", "o == ''"),
    ("t.txt", b"return\nrefund\n", "string", r"o == 'return\nrefund\n'"),
    ("t.txt", b"local time is 5", "string", "o == 'local time is 5'"),
    ("t.toml", b"strict = true", "string", "o == 'strict = true'"),
    ("t.map", b"-- zones\neu = 1", "string", r"o == '-- zones\neu = 1'"),
    ("t.desc", b"\r\n\0\xff\r", "string", r"o == '\r\n\0\xff\r'"),
    ("t.desc", b"\r\n\x18", "string", r"o == '\r\n\x18'"),
    ("t.csv", b"a\nZ\xfcrich", "string", None),
    ("t.json", b'[\n"Z\xfcrich"]', "json", None),
])
def test_a_file_is_an_option(kit: Kit, name: str, content: bytes, kind: str,
                             wanted: str | None) -> None:
    (kit.path / name).write_bytes(content)
    kit.plugin("p", f"""return {{ api = 1, partition = function() end,
      options = {{ data = {{ type = "{kind}" }} }},
      init = function(given) local o = given.data assert(o and {wanted or 1})
      end }}""")
    (kit.path / "config.lua").write_text(f"""topics = {{ t = {{
        partitioner = {{ "p", data = include "{name}" }} }} }}""")
    for command in (["config", "check", "--config", "config.lua"],
                    ["plugin", "run", "p", "--option", f"data=@{name}"]):
        done = subprocess.run([PROGRAM, *command], cwd=kit.path, input="",
                              text=True, capture_output=True, check=False)
        assert (done.returncode == 0) == (wanted is not None), done
        assert wanted or f"{name} is not UTF-8 at line 2: save" in done.stderr
