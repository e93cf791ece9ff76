"""Orders, views of them, and a reader of views on the raw client."""
import json
import struct

import lz4.frame
import snappy
import zstandard

import calls
import records

CONTROL = 0x20
GERMAN = 'where = { ["value.country"] = "DE" }'

FOR_EVER = {"wait": 100_000, "low": 1}
# A value is "WORD ...", or an order with such a word as its note.
OBEY = """return { api = 1, on_fetch = function(record, ctx)
  local word = record:json("note") or record.value:match("^%a*")
  if word == "hide" then return tm.drop("unwanted") end
  if word == "fail" then error("it failed") end
  if word == "reject" then return tm.reject("bad") end
  if word == "topic" then return ctx.topic end
  if word == "move" then return (record.value:gsub("US", "DE")) end
  while word == "loop" do end
end }
"""
UPPER = """return { api = 1,
  on_fetch = function(record) return record.value:upper() end }"""
# Runs out of time for a record unless it is the first of its call.
SLOW = """return { api = 1, on_fetch = function(_, ctx)
  while ctx.batch.has_run do end
  ctx.batch.has_run = true
end }"""


def xerial(data):
    """Snappy in the frames of the Java client."""
    block = snappy.compress(data)
    return b"\x82SNAPPY\0" + struct.pack(">iii", 1, 1, len(block)) + block


PACKERS = {"snappy": xerial, "lz4": lambda data: lz4.frame.compress(
    data, block_linked=False, store_size=False), "zstd": zstandard.compress}


def order(number, country, **more):
    return json.dumps({"id": number, "country": country, **more},
                      separators=(",", ":")).encode()


def orders(pattern, first=0, **more):
    """An order for each character: "x" is from DE, and "." from the US."""
    return [order(first + i, "DE" if mark == "x" else "US", **more)
            for i, mark in enumerate(pattern)]


def packed(values, codec="none", **options):
    if codec in PACKERS:
        options.update(attributes=records.CODECS[codec], pack=PACKERS[codec])
    return records.batch(values, gzipped=codec == "gzip", **options)


def put(connection, topic, *batches, partition=0):
    """Appends each list of values as a batch."""
    calls.append(connection, topic, *map(records.batch, batches),
                 partition=partition)


def batches(part):
    assert part["ErrorCode"] == 0, part
    found = list(records.batches(part["Records"] or b""))
    assert all(batch.intact for batch in found)
    return found


def shown(part):
    """(offset, value) of the records in a part of a Fetch answer."""
    return [(offset, value) for batch in batches(part)
            if not batch.attributes & CONTROL
            for offset, _, value in batch.records()]


def position(part, offset):
    """Where a consumer goes on, after it has fetched from `offset`."""
    return max((b.base + b.last_delta + 1 for b in batches(part)),
               default=offset)


def read(connection, view, offset=0, *, end=None, fetch=calls.fetch, **how):
    """(offset, value) of all records up to `end` or the high watermark. An
    answer may be empty while a plugin loads."""
    found = []
    for _ in range(1000):
        part = fetch(connection, view, offset, **{"wait": 10, "low": 1, **how})
        found += shown(part)
        offset = position(part, offset)
        if offset >= (part["HighWatermark"] if end is None else end):
            return found
    raise AssertionError(f"{view} stays at offset {offset}")


def declare(site, source, view, topic=""):
    """Applies a topic and a view of it, and returns the view's name."""
    site.config(
        f'topics = {{ ["{source}"] = {{ {topic} }} }}\n'
        f'views = {{ ["{source}.v"] = {{ from = "{source}", {view} }} }}')
    site.run("apply", "--yes", "--allow-reveal")
    return f"{source}.v"


def spans(part):
    """(kind, base offset, last offset) of each batch."""
    return [("marker" if b.attributes & CONTROL else "data", b.base,
             b.base + b.last_delta) for b in batches(part)]


def receive(connection):
    return connection.receive("Fetch", 11)["Responses"][0]["Partitions"][0]
