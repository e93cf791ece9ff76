"""A plugin that decodes and encodes a value changes nothing else in it, or
fails with an error that names the field."""
import json
import pathlib
import random
import struct
from collections.abc import Callable
from fractions import Fraction
from typing import Any

import pytest

from plugin_folders import Kit

pytestmark = pytest.mark.ours

SCRIPT = """local J, M, hex = tm.json, tm.msgpack, tm.hex
local loaded, kept = J.decode '{"limit":7.50,"id":28446744073709551557}'
return { api = 1, on_produce = function(record)
  local p = record:json()
  %s
end }"""
SAME = "return J.encode(p)"
PACKED = "return hex.encode(M.encode(M.decode(hex.decode(record.value))))"
# Both are 2^64 as a float.
A, B = "18446744073709551557", "18446744073709551558"
NUMBERS = [A, B, "10.10", "10.1", "0.123456789012345678", "1e400", "-1E+400",
           "1e-400", "0.0", "-0", "0", "-0.0", "1e2", "100.0", "0.00001", "0.1",
           "0.10000000000000001", "0.10000000000000000001", "9007199254740993",
           "-9223372036854775808", "9223372036854775808", "4.9e-324"]
STRINGS = ['""', '"é"', r'"\u00e9\/\n\u0000"', r'"\ud83d\ude00"', r'"\ud83d"',
           r'"\udc00"', '"\ufffd"', r'"\ufffd"', r'"\\ud800 and more"']


@pytest.fixture
def kit(tmp_path: pathlib.Path) -> Kit:
    return Kit(tmp_path)


def run(kit: Kit, body: str, *values: str, code: int = 0) -> list[str]:
    """For each value the result, or the reason of the failure."""
    kit.plugin("p", SCRIPT % body)
    lines = "".join(f"k:{value}\n" for value in values)
    return [row["reason"] or row["value"] for row in
            kit.rows("run", "p", "--keys", ":", given=lines, code=code)]


def exact(text: str, number: Callable[[str], Any] = str.encode) -> Any:
    """The value of JSON text, by default with the digits of its numbers."""
    return json.loads(text, parse_int=number, parse_float=number)


def make_json(luck: random.Random, depth: int = 0) -> str:
    roll = luck.random()
    if depth < 4 and roll < 0.8 - depth / 5:
        items = [make_json(luck, depth + 1) for _ in range(luck.randrange(6))]
        if luck.random() < 0.5:
            return "[" + ",".join(items) + "]"
        return "{" + ",".join(f'"{luck.choice("aé.")}{n}":{item}'
                              for n, item in enumerate(items)) + "}"
    digits = luck.randrange(10 ** luck.randrange(1, 25))
    return luck.choice([
        luck.choice(NUMBERS), luck.choice(NUMBERS), luck.choice(STRINGS),
        luck.choice(["null", "true", "false"]), f"{digits}", f"-0.{digits}0",
        f"{digits}e{luck.randrange(-330, 330)}", repr(luck.random())])


def make_packed(luck: random.Random, depth: int = 0) -> bytes:
    """MessagePack with sorted names and the shortest heads."""
    if depth < 3 and luck.random() < 0.8 - depth / 4:
        count = luck.randrange(6)
        first, keys = luck.choice([
            (0x90, [b""] * count),
            (0x80, [bytes([n + 1]) for n in range(count)]),
            (0x80, [b"\xa1%d" % n for n in range(count)])])
        return bytes([first + count]) + b"".join(
            key + make_packed(luck, depth + 1) for key in keys)
    number = luck.choice([1.5, 0.1, -0.0, 2.0 ** 64, luck.random()])
    return luck.choice([
        b"\xcf" + struct.pack(">Q", 2 ** 64 - luck.randrange(1, 4)),
        b"\xca" + struct.pack(">f", number),
        b"\xcb" + struct.pack(">d", number),
        b"\xc4\2\xff\0", b"\xc4\1a", b"\xa1a", b"\xc0", b"\xc3", b"\7"])


def test_random_json_comes_back_with_its_digits(kit: Kit) -> None:
    luck = random.Random(15)
    sent = [make_json(luck) for _ in range(1500)]
    for value, result in zip(sent, run(kit, SAME, *sent), strict=True):
        assert exact(result) == exact(value), value


def test_a_random_copy_keeps_every_value_or_fails(kit: Kit) -> None:
    luck = random.Random(16)
    sent = ["[" + ",".join(make_json(luck, 4) for _ in range(4)) + "]"
            for _ in range(1500)]
    results = run(kit, "return J.encode { p[1], p[2], p[3], p[4] }", *sent,
                  code=1)
    copied = 0
    for value, result in zip(sent, results, strict=True):
        if "Lua cannot tell apart" not in result:
            copied += 1
            assert exact(result, Fraction) == exact(value, Fraction), value
    assert copied > len(sent) * 0.8


def test_random_messagepack_comes_back_as_it_was(kit: Kit) -> None:
    luck = random.Random(17)
    sent = [(b"\x91" + make_packed(luck)).hex() for _ in range(1000)]
    assert run(kit, PACKED, *sent) == sent


@pytest.mark.parametrize("body,sent,wanted", [
    ('p.currency = "EUR" ' + SAME,
     f'{{"trace":{A},"amount":10.10,"rate":0.123456789012345678}}',
     f'{{"amount":10.10,"currency":"EUR","rate":0.123456789012345678,'
     f'"trace":{A}}}'),
    ("return J.encode { math.type(p[1]), p[1] == 2^64, p[2] * 2, p[3] + 1, "
     "getmetatable(p) == nil, setmetatable(p, {}) == p, p[2] }",
     f"[{A},10.10,-0]", '["float",true,20.2,1,true,true,10.10]'),
    ("p.a = p.a + 1 " + SAME, '{"a":1.50,"b":1.50}', '{"a":2.5,"b":1.50}'),
    ("return J.encode { id = p.a.b[1], n = p.n }",
     f'{{"a":{{"b":[{A}]}},"n":1e400}}', f'{{"id":{A},"n":1e400}}'),
    ('return J.edit("{}", { set = { id = record:json "a" } })',
     '{"a":99999999999999999999}', '{"id":99999999999999999999}'),
    ("table.remove(p, 1) " + SAME, f"[1.0,{A},2.50]", f"[{A},2.50]"),
    ("p[3] = 1 " + SAME, f"[{A},{B}]", f"[{A},{B},1]"),
    ("table.remove(p.a) " + SAME, '{"a":[1]}', '{"a":[]}'),
    ("p.a = 3 " + SAME, '{"a":1,"a":2,"b":1.0,"c":7,"c":7}',
     '{"a":3,"b":1.0,"c":7}'),
    (SAME, '{"a":1.5,"b":{},"a":1.5,"b":{}}', '{"a":1.5,"b":{}}'),
    (SAME, f'{{"a":[{A},1.50],"b":{B},"\\u0061":[{A},1.50],"b":{B}}}',
     f'{{"a":[{A},1.50],"b":{B}}}'),
    (PACKED, '84a161ca3fc00000a16282a16390a16390'
     'a161ca3fc00000a16282a16390a16390', '82a161ca3fc00000a16281a16390'),
    ("return J.encode { loaded, loaded.id, p }", "1.10",
     '[{"id":28446744073709551557,"limit":7.50},28446744073709551557,1.10]'),
    (SAME, r'{"a\ud800":"\udc00"}', r'{"a\ud800":"\udc00"}'),
    ("return J.encode(M.decode(M.encode(p)))", f"[{A},0.5]", f"[{A},0.5]"),
    ("return M.to_json(M.encode(p))", f"[{A},10.10]", f"[{A},10.1]"),
    ('return J.edit(\'{"a":"\\xfc","b":1.10}\', { remove = { "a" } })', "1",
     '{"b":1.10}'),
])
def test_untouched_values_are_kept(kit: Kit, body: str, sent: str,
                                   wanted: str) -> None:
    assert run(kit, body, sent) == [wanted]


def test_a_table_keeps_its_digits_and_a_record_does_not_affect_the_next(
        kit: Kit) -> None:
    body = "kept = kept or p; return J.encode { kept, p.id, 1.5 }"
    first = f'{{"a":[{A},{B}],"id":2.50}}'
    assert run(kit, body, first, '{"id":3.0,"x":1.50}', '{"id":3.00}') == [
        f"[{first},2.50,1.5]", f"[{first},3.0,1.50]", f"[{first},3.00,1.5]"]


@pytest.mark.parametrize("body,sent,field,problem", [
    ("return J.encode { id = p.a }", f'{{"a":{A},"b":{B}}}', "id", "apart"),
    ("table.remove(p, 1) " + SAME, f"[{A},{B}]", "0", "apart"),
    ("p.b = 0.1 " + SAME, '{"a":0.10000000000000000001}', "b", "apart"),
    (SAME, '{"x":[{"a":1,"a":2}]}', "x.0.a", "repeats this name"),
    (SAME, f'{{"a":{A},"\\u0061":{B}}}', "a", "repeats this name"),
    (SAME, '{"a":[1],"a":[2],"a":[2]}', "a", "repeats this name"),
    (SAME, '{"a":"{}","a":{},"a":{}}', "a", "repeats this name"),
    (PACKED, "82a1619101a1619102", "a", "repeats this name"),
    ('return M.encode(M.decode "\\x82\\xa1a\\1\\xa1a\\2")', "1", "a",
     "repeats this name"),
    ("return M.encode(p)", '{"a":[0.123456789012345678]}', "a.0",
     "cannot hold the number 0.123456789012345678"),
    ("return M.encode(p)", '{"a":18446744073709551616}', "a", "cannot hold"),
    ("return M.encode(p)", '{"a":1e400}', "a", "cannot hold"),
    ("return M.encode(p)", r'{"a":"\ud800"}', "a", "surrogate"),
    ('return J.encode { users = { { name = "J\\xfcrgen" } } }', "1",
     "users.0.name", "the string is not UTF-8 at byte 2"),
    ('return J.encode { a = { ["\\xed\\xa0\\x80"] = 1 } }', "1", "a.???",
     "the name is not UTF-8"),
    ('return J.edit(record.value, { set = { ["a.b"] = tm.hash.sha256 "x" } })',
     '{"a":{}}', "a.b", "tm.hex.encode"),
    ('return J.edit("{}", { set = { a = { b = "\\xc0\\x80" } } })', "1", "a.b",
     "not UTF-8"),
    ('return J.edit("{}", { set = { ["\\xff"] = 1 } })', "1", "?", "the name"),
    ("return J.edit('{\"a\":[1,\"\\xfc\"]}', { set = { b = 1 } })", "1", "a.1",
     "not UTF-8"),
    ('return J.rewrite(record.value, { a = "***" })', '{"a":1}', "a",
     "not JSON"),
    ("return J.encode { a = { 0 / 0 } }", "1", "a.0", "JSON has no NaN"),
    ("p.a[1] = nil " + SAME, '{"a":[1,2]}', "a", "has a key that is number"),
])
def test_the_error_names_the_field(kit: Kit, body: str, sent: str, field: str,
                                   problem: str) -> None:
    reason, = run(kit, body, sent, code=1)
    assert reason.startswith(f'plugins/p.lua:5: field "{field}": ')
    assert problem in reason


def test_the_largest_value_can_be_decoded_twice(kit: Kit) -> None:
    body = """local q = J.decode(record.value)
      return J.encode { p[1], q[#q] }"""
    assert run(kit, body, "[" + "1.5," * 250_000 + "2.50]") == ["[1.5,2.50]"]


def test_to_json_refuses_raw_bytes(kit: Kit) -> None:
    assert run(kit, 'return select(2, M.to_json "\\xc4\\1\\xff")', "1") == [
        "not MessagePack that JSON can express"]


def test_a_partitioner_hashes_equal_numbers_alike(kit: Kit) -> None:
    kit.plugin("p", """return function(_, _, _, record)
      return tm.json.encode(record:json()) == "[1.5]" and 7 or 0 end""")
    assert [row["to"] for row in kit.rows(
        "run", "p", given="[1.5]\n[1.50]\n[15e-1]\n")] == [7, 7, 7]


def test_numbers_with_similar_hashes_take_no_longer(kit: Kit) -> None:
    """Without a seed, these floats would crowd into one end of the index."""
    kit.plugin("p", SCRIPT % SAME)
    kit.plugin("p_test", """t.test("in time", function()
      local numbers, number = {}, 0.5
      while #numbers < 60000 do
        number = number + 1
        if tm.hash.xxh64(string.pack("d", number)) & 0x38000 == 0 then
          numbers[#numbers + 1] = number
        end
      end
      local value = "[" .. table.concat(numbers, ",") .. "]"
      t.ok(t.plugin():produce(t.record { value = value }).value == value)
    end)""")
    kit.rows("test", "p")
