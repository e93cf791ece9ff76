"""Schemas with every type of Protobuf and Avro, and random values of them from
the official libraries."""
import decimal
import io
import pathlib
import random
import struct
import uuid
from typing import Any

import fastavro
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from grpc_tools import protoc

SCALARS = ["double", "float", "int32", "int64", "uint32", "uint64", "sint32",
           "sint64", "fixed32", "fixed64", "sfixed32", "sfixed64", "bool",
           "string", "bytes", "Color"]
KEYS = ["string", "int32", "uint64", "sint64", "fixed32", "bool"]


def fields(first: int, *patterns: str, types: list[str] = SCALARS) -> str:
    """A declaration for each pattern and type. {t} is the type, and {n} the
    field's number."""
    lines = [(pattern, kind) for pattern in patterns for kind in types]
    return "\n".join(pattern.format(t=kind, n=first + i) + ";"
                     for i, (pattern, kind) in enumerate(lines))


COMMON = fields(200, "map<{t}, All> by_{t} = {n}", types=KEYS) + fields(
    220, "map<string, {t}> to_{t} = {n}", "repeated {t} many_{t} = {n}") + """
    repeated All children = 300;
    oneof choice { int32 number = 301; All other = 302; string text = 303; }
    enum Color { option allow_alias = true;
                 NONE = 0; RED = 5; ROT = 5; DARK = -1; }"""
PACKED = fields(20, "repeated {t} packed_{t} = {n} [packed = true]",
                types=SCALARS[:13])
PROTOS = {
    "proto3": f"""syntax = "proto3"; package a.b;
        import "google/protobuf/timestamp.proto";
        message All {{ {COMMON}
          {fields(1, "{t} one_{t} = {n}", "optional {t} maybe_{t} = {n}")}
          All child = 536870911; google.protobuf.Timestamp at = 100; }}""",
    "proto2": rf"""syntax = "proto2"; package a.b;
        message All {{ {COMMON} {fields(1, "optional {t} one_{t} = {n}")}
          {PACKED}
          optional All child = 100;
          optional group Part = 101 {{ optional All inner = 1; }}
          repeated group Parts = 102 {{ optional int32 count = 1; }}
          optional int64 d1 = 110 [default = -9223372036854775808];
          optional uint64 d2 = 111 [default = 18446744073709551615];
          optional float d3 = 112 [default = 0.1];
          optional double d4 = 113 [default = -inf];
          optional bool d5 = 114 [default = true];
          optional string d6 = 115 [default = "a\\b\n"];
          optional bytes d7 = 116 [default = "\0001\377\n\"\\"];
          optional Color d8 = 117 [default = DARK];
          optional sint32 d9 = 118 [default = -0x10]; }}""",
    "edition": f"""edition = "2023"; package a.b;
        option features.field_presence = IMPLICIT;
        message All {{ {COMMON} {fields(1, "{t} one_{t} = {n}")}
          int32 maybe = 100 [features.field_presence = EXPLICIT];
          All child = 101 [features.message_encoding = DELIMITED]; }}""",
}


def compile_proto(folder: pathlib.Path, text: str, *,
                  imports: bool = True) -> pathlib.Path:
    """Returns the descriptor set, which is folder/x.desc."""
    (folder / "x.proto").write_text(text)
    known = pathlib.Path(protoc.__file__).parent / "_proto"
    assert protoc.main([
        "protoc", f"-I{folder}", f"-I{known}", "x.proto",
        f"--descriptor_set_out={folder}/x.desc",
        *["--include_imports"] * imports]) == 0
    return folder / "x.desc"


def message_class(descriptors: pathlib.Path, name: str) -> Any:
    pool = descriptor_pool.DescriptorPool()
    for file in descriptor_pb2.FileDescriptorSet.FromString(
            descriptors.read_bytes()).file:
        pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(name))


def make_integer(luck: random.Random, bits: int, signed: bool = True) -> int:
    low = -(1 << bits - 1) if signed else 0
    high = low + (1 << bits) - 1
    return luck.choice([0, 1, low, high, luck.randint(low, high),
                        luck.randint(low, high) >> luck.randrange(bits)])


def make_float(luck: random.Random) -> float:
    number = luck.choice([0.0, 1.5, float("inf"), luck.uniform(-1e9, 1e9)])
    return struct.unpack("f", struct.pack("f", number))[0]


def make_text(luck: random.Random) -> str:
    return "".join(luck.choices("a\0é😀", k=luck.choice([0, 1, 2, 70])))


def make_scalar(luck: random.Random, field: Any) -> Any:
    return {
        field.CPPTYPE_INT32: lambda: make_integer(luck, 32),
        field.CPPTYPE_INT64: lambda: make_integer(luck, 64),
        field.CPPTYPE_UINT32: lambda: make_integer(luck, 32, False),
        field.CPPTYPE_UINT64: lambda: make_integer(luck, 64, False),
        field.CPPTYPE_DOUBLE: lambda: luck.uniform(-1e300, 1e300),
        field.CPPTYPE_FLOAT: lambda: make_float(luck),
        field.CPPTYPE_BOOL: lambda: luck.random() < 0.5,
        field.CPPTYPE_ENUM: lambda: luck.choice(field.enum_type.values).number,
        field.CPPTYPE_STRING: lambda: (
            luck.randbytes(luck.randrange(4))
            if field.type == field.TYPE_BYTES else make_text(luck)),
    }[field.cpp_type]()


def map_entry(field: Any) -> Any:
    """The fields key and value of a map, or None."""
    kind = field.message_type
    return kind.fields if kind and kind.GetOptions().map_entry else None


def fill(luck: random.Random, message: Any, depth: int = 0) -> Any:
    """Sets random fields of the message, and returns it."""
    message.SetInParent()
    for field in message.DESCRIPTOR.fields:
        is_common = field.name in ("child", "other", "part", "inner")
        if depth > 2 or luck.random() > (0.6 if is_common else 0.3 / 8**depth):
            continue
        value, entry = getattr(message, field.name), map_entry(field)
        for _ in range(luck.randint(1, 2)):
            if entry and entry[1].message_type:
                fill(luck, value[make_scalar(luck, entry[0])], depth + 2)
            elif entry:
                value[make_scalar(luck, entry[0])] = make_scalar(luck, entry[1])
            elif field.message_type:
                fill(luck, value.add() if field.is_repeated else value,
                     depth + 1)
            elif field.is_repeated:
                value.append(make_scalar(luck, field))
            else:
                setattr(message, field.name, make_scalar(luck, field))
    return message


def proto_value(field: Any, value: Any) -> Any:
    if field.message_type:
        return proto_table(value)
    if field.enum_type:
        return next(v.name for v in field.enum_type.values if v.number == value)
    return str(value) if isinstance(value, int) and value >= 1 << 63 else value


def proto_table(message: Any) -> dict[str, Any]:
    """The message as the manual says that a script sees it."""
    table: dict[str, Any] = {}
    for field in message.DESCRIPTOR.fields:
        value, entry = getattr(message, field.name), map_entry(field)
        if entry:
            table[field.name] = {
                key if isinstance(key, str) else str(key).lower():
                proto_value(entry[1], value[key]) for key in value}
        elif field.is_repeated:
            table[field.name] = [proto_value(field, item) for item in value]
        elif (not field.has_presence or field.has_default_value
              or message.HasField(field.name)):
            table[field.name] = proto_value(field, value)
    return table


def record(name: str, /, **types: Any) -> dict[str, Any]:
    return {"type": "record", "name": name, "fields": [
        {"name": field, "type": kind} for field, kind in types.items()]}


def array(items: Any) -> dict[str, Any]:
    return {"type": "array", "items": items}


def logical(name: str, kind: str, /, **more: Any) -> dict[str, Any]:
    return {"type": kind, "logicalType": name, **more}


AVSC = {"namespace": "a.b", **record(
    "All", int="int", long={"type": "long"}, null="null", flag="boolean",
    float="float", double="double", bytes="bytes", text="string",
    color={"type": "enum", "name": "Color", "symbols": ["RED", "DARK"]},
    foreign=record("c.Foreign", own={"type": "fixed", "name": "Color",
                                     "size": 3},
                   again="Color", outer="a.b.Color"),
    again="Color", nulls=array("null"), empties=array(record("Empty")),
    lists={"type": "map", "values": array("long")},
    price=logical("decimal", "bytes", precision=40, scale=3),
    whole=logical("decimal", "fixed", name="Whole", size=9, precision=20),
    id=logical("uuid", "string"), at=logical("timestamp-micros", "long"),
    day=logical("date", "int"), odd=logical("unknown", "string"),
    choice=["null", "long", "string", "c.Foreign", array("boolean")],
    next=["null", "All"], children=array("a.b.All"))}


def make_avro(luck: random.Random, depth: int = 0) -> dict[str, Any]:
    def some(make: Any) -> list[Any]:
        return [make() for _ in range(luck.randrange(3))]

    def amount(digits: int, scale: int) -> decimal.Decimal:
        limit = 10 ** luck.randint(0, digits) - 1
        return decimal.Decimal(f"{luck.randint(-limit, limit)}e-{scale}")

    foreign = {"own": luck.randbytes(3), "again": luck.randbytes(3),
               "outer": "DARK"}
    return {
        "int": make_integer(luck, 32), "long": make_integer(luck, 64),
        "null": None, "flag": luck.random() < 0.5, "float": make_float(luck),
        "double": luck.random(), "bytes": luck.randbytes(luck.randrange(4)),
        "text": make_text(luck), "color": luck.choice(["RED", "DARK"]),
        "foreign": foreign, "again": "RED", "nulls": some(lambda: None),
        "empties": some(dict), "price": amount(40, 3), "whole": amount(20, 0),
        "lists": {make_text(luck): some(lambda: make_integer(luck, 64))
                  for _ in range(luck.randrange(3))},
        "id": uuid.UUID(bytes=luck.randbytes(16)), "odd": "x",
        "at": make_integer(luck, 64), "day": make_integer(luck, 32),
        "choice": luck.choice([None, 7, "x", foreign, [True]]),
        "next": make_avro(luck, depth + 1) if luck.random() < 0.3 else None,
        "children": some(lambda: make_avro(luck, 1)) if depth == 0 else []}


def avro_bytes(schema: Any, value: Any) -> bytes:
    out = io.BytesIO()
    fastavro.schemaless_writer(out, schema, value)
    return out.getvalue()


def nested(depth: int) -> bytes:
    """An Order with so many levels of `next`."""
    data = b""
    for _ in range(depth):
        size = len(data)
        data = bytes([0x12, size & 127 | 128, size >> 7]) + data
    return data
