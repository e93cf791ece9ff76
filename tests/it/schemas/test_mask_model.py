"""Masks random values of random schemas, and compares the results with a model
on fastavro and Google's protobuf. Each text is unique, so a search in the raw
bytes finds a secret that a library would skip."""
import datetime
import decimal
import io
import itertools
import json
import random
import re
import uuid

import fastavro
import pytest

import calls
import formats
from formats import array, avro_bytes, logical, map_entry, record
from records import batch
from registries import framed, serving_registry
from serving import read

pytestmark = pytest.mark.ours

# The key has the rules.
PLUGIN = """return { api = 1, on_produce = function(record)
  local value, why = tm.json.rewrite(record.value, tm.json.decode(record.key))
  return value or why end }"""
SEEDS = [11, *(pytest.param(n, marks=pytest.mark.slow) for n in range(1, 11))]
NAMES, KEYS = ["a", "b", "ab", "c"], ["a", "b", "a.b", "A", ""]
SERIAL = itertools.count()
ZEROS = {"null": None, "boolean": False, "long": 0, "float": 0, "double": 0,
         "string": "", "bytes": b"", "enum": "X", "fixed": bytes(2),
         "array": [], "map": {}, "decimal": decimal.Decimal(0), "odd": "",
         "uuid": uuid.UUID(int=0), "date": datetime.date(1970, 1, 1)}


class UnsearchableError(Exception):
    """A path leads into bytes."""


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("model"),
                          {"rules": PLUGIN}) as made:
        yield made


def secret():
    return f"<secret {next(SERIAL)}>"


def secrets(data):
    return set(re.findall(rb"<secret \d+>", data))


def make_rules(luck):
    return {".".join(luck.choices(NAMES, k=luck.choice([1, 2, 2, 3, 3, 4]))):
            luck.choice(["***", 'é"' * 50, None])
            for _ in range(luck.randint(1, 8))}


def inside(rules, name):
    return {path[len(name) + 1:]: text for path, text in rules.items()
            if path.startswith(name + ".")}


def masked(one, cases):
    """cases: each begins with its rules and its value."""
    topic = uuid.uuid4().hex
    one.declare(topic, '"rules"', "partitions = 1")
    with one.connect() as raw:
        for rules, value, *_ in cases:
            key = json.dumps({path: text is not None and json.dumps(text)
                              for path, text in rules.items()})
            calls.append(raw, topic, batch([value], key=key.encode()))
    return zip(cases, (value for _, value in read(one, topic)), strict=True)


def make_record(luck, name, depth):
    return record(name, **{field: make_type(luck, depth + 1)
                           for field in luck.sample(NAMES, 3)})


def make_type(luck, depth):
    name = f"T{next(SERIAL)}"
    if depth > 3 or luck.random() < 0.3:
        return luck.choice([
            "string", "string", "string", "bytes", "long", "float", "double",
            "boolean", logical("uuid", "string"), logical("date", "int"),
            logical("decimal", "bytes", precision=9, scale=2),
            logical("odd", "string"), ["long", "null", "string"],
            {"type": "enum", "name": name, "symbols": ["X", "Y"]},
            {"type": "fixed", "name": name, "size": 2}, ["Top", "null"]])
    inner = make_record(luck, name, depth)
    item = luck.choice([inner, make_type(luck, depth + 1)])
    return luck.choice([inner, array(item), {"type": "map", "values": item},
                        [inner, luck.choice(["null", "string", "long"])]])


def kind_of(schema):
    if isinstance(schema, dict):
        return schema.get("logicalType", schema["type"])
    return schema if isinstance(schema, str) else "union"


class Avro:
    def __init__(self, luck):
        self.luck, self.top = luck, make_record(luck, "Top", 0)
        self.parsed = fastavro.parse_schema(self.top)

    def load(self, data):
        stream = io.BytesIO(data)
        value = fastavro.schemaless_reader(stream, self.parsed)
        assert stream.read() == b""
        return value

    def make_block(self, schema, depth):
        """fastavro writes neither sizes nor duplicate keys."""
        count = self.luck.randint(1, 2)
        data = b"".join(
            self.make(schema["items"], depth) if "items" in schema else
            avro_bytes("string", self.luck.choice(KEYS))
            + self.make(schema["values"], depth) for _ in range(count))
        return self.luck.choice([
            avro_bytes("long", count) + data,
            avro_bytes("long", -count) + avro_bytes("bytes", data)])

    def make(self, schema, depth=0):
        schema = self.top if schema == "Top" else schema
        match kind := kind_of(schema):
            case "union":
                index = 1 if depth > 3 else self.luck.randrange(len(schema))
                return (avro_bytes("long", index)
                        + self.make(schema[index], depth))
            case "record":
                return b"".join(self.make(field["type"], depth + 1)
                                for field in schema["fields"])
            case "array" | "map":
                return b"".join(self.make_block(schema, depth + 1) for _
                                in range(self.luck.randrange(3))) + b"\0"
            case "string" | "odd" | "bytes":
                return avro_bytes("string", secret())
        return avro_bytes(schema, {
            "null": None, "boolean": True, "enum": "Y", "fixed": b"ab",
            "uuid": uuid.UUID(int=7), "decimal": decimal.Decimal("1.23"),
        }.get(kind, 4711))

    def hide(self, schema, text):
        branches = schema if isinstance(schema, list) else [schema]
        if text and "string" in branches:
            return text
        if text and "bytes" in branches:
            return text.encode()
        if "null" in branches:
            return None
        if kind_of(branches[0]) != "record":
            return ZEROS[kind_of(branches[0])]
        return {field["name"]: self.hide(field["type"], None)
                for field in branches[0]["fields"]}

    def model(self, schema, value, rules):
        if isinstance(value, bytes) and rules:
            raise UnsearchableError
        if isinstance(value, list):
            return [self.model(schema["items"], item, rules) for item in value]
        if not isinstance(value, dict):
            return value
        schema = schema[0] if isinstance(schema, list) else schema
        schema = self.top if schema == "Top" else schema
        types = {f["name"]: f["type"] for f in schema.get("fields", [])}
        out = {}
        for name, old in value.items():
            kind = types.get(name) or schema["values"]
            if name not in rules:
                out[name] = self.model(kind, old, inside(rules, name))
                continue
            text = rules[name]
            new = self.hide(kind, text)
            if types or (text and new in (None, text, text.encode())):
                out[name] = new
        return out


@pytest.mark.parametrize("seed", SEEDS)
def test_avro(one, seed):
    luck, cases, changed = random.Random(seed), [], 0
    for _ in range(20):
        avro = Avro(luck)
        number = one.registry.register(uuid.uuid4().hex, avro.top)
        cases += [(make_rules(luck), framed(number, avro.make("Top")), avro)
                  for _ in range(10)]
    for (rules, sent, avro), got in masked(one, cases):
        before = avro.load(sent[5:])
        try:
            wanted = avro.model("Top", before, rules)
        except UnsearchableError:
            assert b"leads into bytes" in got
            continue
        if b"leads into bytes" in got:  # under a duplicate key
            continue
        assert (got[:5], avro.load(got[5:])) == (sent[:5], wanted), rules
        assert not secrets(got) & (secrets(repr(before).encode())
                                   - secrets(repr(wanted).encode()))
        changed += wanted != before
    assert changed > len(cases) / 3


def make_fields(luck, syntax, depth=0):
    lines = []
    for number, name in enumerate(luck.sample(NAMES, 4), 1):
        kind = luck.choice(["string", "string", "M", "N", "M", "N",
                            luck.choice(formats.SCALARS)])
        label = luck.choice(["optional", "repeated"])
        forms = [f"{label} {kind} {name} = {number};",
                 f"map<string, {kind}> {name} = {number};",
                 (f"oneof o{number} {{ {kind} {name} = {number}; "
                  f"string z{number} = 1{number}; }}")]
        if syntax == "proto3":
            forms.append(f"{kind} {name} = {number};")
        elif kind not in "MN":
            forms.append(f"required {kind} {name} = {number};")
        elif depth == 0:
            forms.append(f"{label} group {name.title()} = {number} "
                         f"{{ {make_fields(luck, syntax, 1)} }}")
        lines.append(luck.choice(forms))
    return "\n".join(lines)


def fill(luck, message, depth=0):
    def scalar(field):
        if field.cpp_type != field.CPPTYPE_STRING:
            return formats.make_scalar(luck, field)
        return secret().encode()

    message.MergeFromString(b"\xfa\1\7unknown")
    for field in message.DESCRIPTOR.fields:
        if not field.is_required and luck.random() < 0.2 + depth / 5:
            continue
        value, entry = getattr(message, field.name), map_entry(field)
        for key in luck.sample(KEYS, 1 + field.is_repeated):
            if entry and entry[1].message_type:
                fill(luck, value[key], depth + 1)
            elif entry:
                value[key] = scalar(entry[1])
            elif field.message_type:
                fill(luck, value.add() if field.is_repeated else value,
                     depth + 1)
            elif field.is_repeated:
                value.append(scalar(field))
            else:
                setattr(message, field.name, scalar(field))
    return message


def takes(field, text):
    return (text and field.cpp_type == field.CPPTYPE_STRING
            and not field.is_repeated)


def model_value(field, value, rules):
    if field.message_type:
        model_message(value, rules)
    elif isinstance(value, bytes) and rules:
        raise UnsearchableError


def model_map(field, entries, rules):
    for key in list(entries):
        if key not in rules:
            model_value(field, entries[key], inside(rules, key))
        elif takes(field, rules[key]):
            entries[key] = rules[key].encode()
        else:
            del entries[key]


def model_message(message, rules):
    for field, value in message.ListFields():
        name, entry = field.name, map_entry(field)
        if name not in rules and entry:
            model_map(entry[1], value, inside(rules, name))
        elif name not in rules:
            for item in value if field.is_repeated else [value]:
                model_value(field, item, inside(rules, name))
        elif takes(field, rules[name]):
            setattr(message, name, rules[name].encode())
        elif field.is_required:
            setattr(message, name, field.default_value)
        else:
            message.ClearField(name)
    message.DiscardUnknownFields()
    return message


@pytest.mark.parametrize("seed", SEEDS)
def test_protobuf(one, tmp_path, seed):
    luck, cases, changed = random.Random(seed), [], 0
    for syntax in ["proto2", "proto3"] * 10:
        text = f"""syntax = "{syntax}"; enum Color {{ NONE = 0; RED = 5; }}
            message M {{ {make_fields(luck, syntax)} }}
            message N {{ {make_fields(luck, syntax)} }}"""
        kind = formats.message_class(formats.compile_proto(tmp_path, text), "N")
        number = one.registry.register(uuid.uuid4().hex, text, "PROTOBUF")
        for count in [1, 3] * 5:  # joined messages merge and override
            parts = [fill(luck, kind()).SerializeToString()
                     for _ in range(count)]
            cases.append((make_rules(luck),
                          framed(number, b"\2\2" + b"".join(parts)), kind,
                          parts))
    for (rules, sent, kind, parts), got in masked(one, cases):
        try:
            kept = b"".join(model_message(kind.FromString(part), rules)
                            .SerializeToString() for part in parts)
        except UnsearchableError:
            assert b"leads into bytes" in got
            continue
        assert (got[:7], secrets(got)) == (sent[:7], secrets(kept)), rules
        assert b"unknown" not in got
        message = kind.FromString(got[7:])
        assert message.IsInitialized()
        if len(parts) > 1:  # a hidden member of a oneof may stay as a zero
            model_message(message, rules)
        assert message == model_message(kind.FromString(sent[7:]), rules), rules
        changed += secrets(got) != secrets(sent)
    assert changed > len(cases) / 3
