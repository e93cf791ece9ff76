"""The axis "record": the orders that a case writes, in each form."""
import dataclasses
import json
import time
from collections.abc import Callable

import records
import registries
from wire import Reader, varint

FIELDS = ("id", "customer", "card", "note")
CUSTOMERS = ("bob", "ada")  # by-field puts them into partitions 0 and 1
# A new registry gives these the ids 1, 2 and 3.
SCHEMAS = {
    "JSON": {"type": "object"},
    "AVRO": registries.record("Order", **dict.fromkeys(FIELDS, "string")),
    "PROTOBUF": 'syntax = "proto3"; message Order { string id = 1; '
                "string customer = 2; string card = 3; string note = 4; }"}
JSON_ID, AVRO_ID, PROTOBUF_ID = (registries.framed(n, b"") for n in (1, 2, 3))


def as_json(order):
    return json.dumps(order, separators=(",", ":")).encode()


def as_avro(order):
    return AVRO_ID + b"".join(records.field(order[f].encode()) for f in FIELDS)


def as_protobuf(order):
    return PROTOBUF_ID + b"\0" + b"".join(
        varint(number << 3 | 2) + varint(len(order[f])) + order[f].encode()
        for number, f in enumerate(FIELDS, 1))


def schema_id(value):
    return value[:5] if value and value[0] == 0 else b""


def decode(value):
    """The order in a value of any form; None for a tombstone."""
    if value is None:
        return None
    prefix = schema_id(value)
    body = Reader(value[len(prefix):])
    if prefix == AVRO_ID:
        return {f: body.take(body.zigzag()).decode() for f in FIELDS}
    if prefix == PROTOBUF_ID:
        order, body.at = {}, 1
        while body.at < len(body.data):
            name = FIELDS[(body.varint() >> 3) - 1]
            order[name] = body.take(body.varint()).decode()
        return order
    return json.loads(body.data)


@dataclasses.dataclass
class Form:
    encode: Callable = as_json
    serializers: tuple = ()
    note_size: int = 10
    is_compressed: bool = False
    has_timestamp: bool = True
    is_aborted: bool = False


RECORDS = {
    "json": Form(),
    "json_id": Form(lambda order: JSON_ID + as_json(order)),
    "avro": Form(as_avro),
    "protobuf": Form(as_protobuf),
    "codec": Form(serializers=('"msgpack"',)),
    "tombstone": Form(lambda _: None),
    "no_timestamp": Form(has_timestamp=False),
    "large": Form(note_size=1_500_000, is_compressed=True),
    "aborted": Form(is_aborted=True),
}


@dataclasses.dataclass
class Batch:
    form: Form
    values: dict  # by key
    timestamp: int


def batch(form, secret, customers):
    """customers: the customer of each key."""
    values = {key: form.encode({"id": key, "customer": customer,
                                "card": secret, "note": "n" * form.note_size})
              for key, customer in customers.items()}
    now = time.time_ns() // 1_000_000
    return Batch(form, values, now if form.has_timestamp else -1)
