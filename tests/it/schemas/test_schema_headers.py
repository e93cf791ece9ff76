"""Keys and values whose schema is named by a header, and not by a prefix."""
import base64
import contextlib
import hashlib
import json
import struct
import subprocess
import types
import uuid

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    avro,
    header_schema_id_serializer,
    json_schema,
    protobuf,
)
from confluent_kafka.serialization import SerializationContext
from google.protobuf import json_format

import calls
import formats
from clients import PROGRAM
from formats import record
from pipelines import Operator
from records import batch
from registries import AdminRegistry, body, framed, serving_registry
from serving import value_of
from wire import Connection

pytestmark = pytest.mark.ours

KEY, VALUE = "__key_schema_id", "__value_schema_id"
IN_HEADER = {"schema.id.serializer": header_schema_id_serializer}
# In Avro, a value with these zeros begins like a prefix.
USER = record("User", zero="int", name="string", email="string")
PROTO = """syntax = "proto3"; import "google/protobuf/empty.proto";
  message Other { google.protobuf.Empty e = 1; }
  message Outer { message User {
    int32 zero = 1; string name = 2; string email = 3; } }"""
ADA = {"zero": 0, "name": "Ada", "email": "ada@example.com"}
BOB = {"zero": 0, "name": "Bob", "email": "bob@example.com"}
ADA_AVRO = b"\0\6Ada\x1eada@example.com"
MASK = '{ "redact", mask = { "email" }, on = "%s" }'
PLUGINS = {
    "names": """return { api = 1, on_produce = function(record)
      local key = tm.schema.of(record.key)
      return tm.json.encode { record:key_json "name", record:json "name",
        tm.schema.decode(record.value).name, key.subjects[#key.subjects] }
    end }""",
    "ofs": """return { api = 1, on_produce = function(record)
      local key, value = tm.schema.of(record.key), tm.schema.of(record.value)
      return (key and "key" or "-") .. (value and "value" or "-") end }""",
    "wrap": """return { api = 1,
      on_produce = function(record) return "~" .. record.value end,
      on_fetch = function(record) return record.value:sub(2) end }""",
    "copy": """return { api = 1, on_produce = function(record)
      return { headers = { copy = record:json "email",
        __value_schema_id = record.headers.__value_schema_id } } end }""",
    "quote": """return { api = 1, on_produce = function(record)
      return tm.dead_letter("pin " .. record:json "pin") end }"""}


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("headers"), PLUGINS) as made:
        made.op = Operator(made.path, made.broker.dir())
        made.registry.call("PUT", "/config", {"compatibility": "NONE"})
        made.user = register(made, "user", USER)
        yield made


@pytest.fixture
def topic():
    return "t" + uuid.uuid4().hex[:8]


def register(one, subject, schema, *kind, **more):
    """The header that names the schema."""
    return header(one.registry.call("POST", f"/subjects/{subject}/versions",
                                    body(schema, *kind, **more))["guid"])


def header(guid):
    return b"\1" + uuid.UUID(guid).bytes


def java_guid(answer):
    """As Confluent's Java client computes it for an answer without a guid."""
    return str(uuid.UUID(bytes=hashlib.md5(answer["schema"].encode() + b"".join(
        (it["name"] + it["subject"]).encode() + struct.pack(">i", it["version"])
        for it in answer.get("references", []))).digest()))


def send(one, topic, value, *headers, key=None):
    """headers: pairs, or only the bytes of the value's header."""
    with one.connect() as raw:
        calls.append(raw, topic, batch([value], key=key, headers=[[
            it if isinstance(it, tuple) else (VALUE, it) for it in headers]]))


def decoded(rows, column="decoded"):
    return [json.loads(row.get(column, "null")) for row in rows]


class Client:
    """confluent-kafka with one format, which it names in headers."""

    def __init__(self, one, kind, folder):
        self.kind, self.bootstrap = kind, one.broker.bootstrap
        self.url = one.registry.url
        self.registry = SchemaRegistryClient({"url": self.url})
        self.producer = Producer({"bootstrap.servers": self.bootstrap})
        self.message = kind == "protobuf" and formats.message_class(
            formats.compile_proto(folder, PROTO), "Outer.User")
        self.text = {"avro": json.dumps(USER), "json": '{"title": "U"}'}.get(
            kind)

    def write(self, value, context, conf):
        if self.kind == "protobuf":
            return protobuf.ProtobufSerializer(
                self.message, self.registry, conf)(self.message(**value),
                                                   context)
        return (avro.AvroSerializer(self.registry, self.text, conf=conf)
                if self.kind == "avro" else json_schema.JSONSerializer(
                    self.text, self.registry, conf=conf))(value, context)

    def send(self, topic, value, key=None, conf=IN_HEADER):
        headers, errors = [("trace_id", b"1")], []
        key, value = (
            given and self.write(
                given, SerializationContext(topic, part, headers), conf)
            for given, part in [(key, "key"), (value, "value")])
        self.producer.produce(topic, value, key, headers=headers,
                              on_delivery=lambda err, _: errors.append(err))
        assert self.producer.flush(60) == 0 and errors == [None]

    def read(self, topic, count):
        """The values, by a client that has cached no schema."""
        registry = SchemaRegistryClient({"url": self.url})
        read = {
            "avro": lambda: avro.AvroDeserializer(registry),
            "json": lambda: json_schema.JSONDeserializer(
                None, schema_registry_client=registry),
            "protobuf": lambda: protobuf.ProtobufDeserializer(
                self.message, schema_registry_client=registry)}[self.kind]()
        with contextlib.closing(Consumer({"bootstrap.servers": self.bootstrap,
                                          "group.id": topic})) as consumer:
            consumer.assign([TopicPartition(topic, 0, 0)])
            values = [read(it.value(), SerializationContext(
                topic, "value", it.headers()))
                      for it in consumer.consume(count, 60)]
        return [{"zero": 0, **json_format.MessageToDict(it)}
                if self.message else it for it in values]


@pytest.fixture(params=["avro", "protobuf", "json"])
def app(request, one, tmp_path):
    return Client(one, request.param, tmp_path)


def test_consume_and_sql_read_what_the_client_reads(one, app, topic):
    one.declare(topic, '{ "schema", key = true }', "partitions = 1")
    app.send(topic, ADA, BOB)
    app.send(topic, BOB, ADA, conf={})
    assert app.read(topic, 2) == [ADA, BOB]
    rows = one.consume(topic)
    assert decoded(rows) == [ADA, BOB] == decoded(one.rows(
        "sql", f"select decoded from records where topic = '{topic}'"))
    assert decoded(rows, "decoded_key") == [BOB, ADA] == decoded(one.rows(
        "sql", f"select decoded_key from records where topic = '{topic}'"),
        "decoded_key")
    assert json.loads(one.run("consume", topic, "--to", "end", "--decode",
                              "--where", "value.name=Ada")[0]) == ADA


@pytest.mark.parametrize("on", ["produce", "fetch"])
def test_the_client_reads_a_masked_record(one, app, topic, on):
    one.declare(topic, MASK % on, "partitions = 1")
    app.send(topic, ADA)
    masked = [ADA | {"email": "***"}]
    assert app.read(topic, 1) == masked == decoded(one.rows(
        "sql", f"select decoded from records where topic = '{topic}'"))
    assert b"example" not in value_of(one.consume(topic)[0])


def test_by_field_places_it_like_a_record_with_a_prefix(one, app, topic):
    one.declare(topic, "", "partitions = 7, "
                'partitioner = { "by-field", field = "name" }')
    for conf in [{}] + 5 * [IN_HEADER]:
        app.send(topic, ADA, {"zero": 0, "name": uuid.uuid4().hex,
                                 "email": ""}, conf)
    assert len({row["partition"] for row in one.op.read(topic, 6)}) == 1


def test_views(one, app, topic):
    one.declare(topic, "", "partitions = 1")
    app.send(topic, ADA, BOB)
    app.send(topic, BOB, ADA)
    where = f'from = "{topic}", where = {{ ["value.name"] = "Ada" }}'
    plan = one.op.apply(f"""topics = {{ {topic} = {{ partitions = 1 }} }}
        views = {{ {topic}a = {{ {where} }},
                   {topic}b = {{ {where}, select = {{ "name" }} }} }}""")
    assert "1 of" in plan and "spelling" not in plan
    assert app.read(topic + "a", 1) == [ADA]
    (row,) = one.consume(topic + "b")
    assert json.loads(row["value"]) == {"name": "Ada"}
    assert json.loads(row["decoded_key"]) == BOB
    assert (VALUE in str(row["headers"])) == (app.kind == "json")


def test_a_script_reads_it_and_its_json_loses_the_header(one, app, topic):
    one.declare(topic, '"names"')
    app.send(topic, ADA, BOB)
    (row,) = one.consume(topic)
    assert json.loads(row["value"])[:3] == ["Bob", "Ada", "Ada"]
    assert KEY in str(row["headers"])
    assert (VALUE in str(row["headers"])) == (app.kind == "json")


def test_a_value_that_is_restored_on_fetch_keeps_its_header(one, topic):
    one.declare(topic, '"wrap"')
    send(one, topic, ADA_AVRO, one.user)
    assert decoded(one.consume(topic)) == [ADA]


def test_an_equal_key_and_value_have_their_own_headers(one, topic):
    one.declare(topic, '"ofs"', "partitions = 1")
    for name in KEY, VALUE:
        send(one, topic, ADA_AVRO, (name, one.user), key=ADA_AVRO)
    assert one.op.values(topic) == ["key-", "-value"]


def test_pipelines(one, app, topic):
    config = """topics = { Ta = { partitions = 1 }, Tb = { partitions = 1 },
        Tcopy = { partitions = 1 }, Tfound = { partitions = 1 },
        Tpairs = { partitions = 1 },
        Ttable = { config = { ["cleanup.policy"] = "compact" } } }
      pipelines = { Tc = { from = "Ta", to = "Tcopy" },
        Tf = { from = "Ta", to = "Tfound", lookup = "Ttable",
          processor = "Tf" },
        Tj = { from = { "Ta", "Tb" }, to = "Tpairs", processor = "join" } }"""
    script = """return { api = 2, on_record = function(record)
      local row = tm.schema.decode(tm.lookup("Ttable", record.key))
      tm.emit { key = "k", value = tm.schema.encode("user", row) } end }"""
    one.op.apply(config.replace("T", topic),
                 **{topic + "f": script.replace("T", topic)})
    app.send(topic + "table", BOB, ADA)
    app.send(topic + "b", BOB, ADA, conf={})
    app.send(topic + "a", ADA, ADA)
    (found,) = one.op.read(topic + "found", 1)
    assert decoded([found]) == [BOB] and "schema_id" not in str(found)
    assert app.read(topic + "copy", 1) == [ADA]
    (pair,) = one.op.read(topic + "pairs", 1)
    assert json.loads(pair["key"]) == ADA
    assert json.loads(pair["value"]) == {topic + "a": ADA, topic + "b": BOB}


def test_the_plan_knows_the_format_of_a_copy(one, topic):
    register(one, f"{topic}o-value", USER)
    config = """topics = { To = { serializers = { "schema" } }, Tin = {} }
      pipelines = { T = { from = "Tin", to = "To" } }""".replace("T", topic)
    one.run("topic", "create", topic + "in")
    send(one, topic + "in", ADA_AVRO, one.user)
    assert "warning" not in one.op.apply(config)


def test_the_plan_refuses_an_exempt_pipeline_with_an_open_target(one, topic):
    one.declare(topic, """{ "redact", mask = { "email" }, on = "fetch",
      except = { "User:tidemark.pipeline.leak" } }""")
    send(one, topic, ADA_AVRO, one.user)
    one.plugin("leak", """return { api = 2, on_record = function(record)
      tm.emit { key = record:json().email, value = "x" } end }""")
    one.config(f"""topics = {{ leaked = {{}} }} pipelines = {{
      leak = {{ from = "{topic}", to = "leaked", processor = "leak" }} }}""")
    assert f'masked "email" of {topic} unmasked' in one.run("plan", code=1)[0]


def test_an_upgrade_moves_no_key_and_widens_no_view(tmp_path, start_broker):
    declared = """topics = { out = { partitions = 1 }, t = { partitions = 7,
        partitioner = { "by-field", field = NAME, on_error = "keep" } },
        rows = { config = { ["cleanup.policy"] = "compact" } } }
      views = {
        v = { from = "t", where = { ["value.name"] = { "Ada", NAME } } },
        s = { from = "t", select = { NAME }, on_error = "skip" } }
      pipelines = { p = { from = "t", to = "out", lookup = "rows",
        processor = { "find", field = NAME } } }"""
    config, op = tmp_path / "broker.lua", Operator(tmp_path, None)
    (tmp_path / "plugins/find.lua").write_text("""return { api = 2,
      options = { field = { type = "string" } }, on_record = function(record)
        tm.emit { value = tostring(tm.schema.of(record.value) ~= nil) ..
          #tm.lookup("rows", "k") } end }""")
    old = declared.replace("NAME", "'name'")
    config.write_text("cluster = { max_feature_level = 10 }\n" + old)
    broker = start_broker(CONFIG=str(config))
    op.data = broker.dir()
    site = types.SimpleNamespace(registry=AdminRegistry(op.data),
                                 connect=lambda: Connection(broker.bootstrap))
    user = register(site, "user", USER)
    send(site, "rows", ADA_AVRO, user, key=b"k")
    config.write_text(old)
    broker.restart()

    def results(count):
        send(site, "t", ADA_AVRO, user)
        return (len({row["partition"] for row in op.read("t", count)}),
                len(op.read("v")), len(op.read("s")),
                op.values("out", count)[-1])

    assert results(1) == (1, 0, 0, f"false{len(ADA_AVRO)}")
    assert op.read("t")[0]["partition"] == 0
    told = subprocess.run([PROGRAM, "doctor", "--data", op.data], text=True,
                          capture_output=True).stdout
    for name in "by-field", 'view "v"', 'view "s"':
        assert f"{name} misses fields" in " ".join(told.split())
    worker = op.pid()
    op.apply(declared.replace("NAME", "'email'"))
    op.pid(but=worker)
    assert results(2) == (2, 2, 2, f"true{5 + len(ADA_AVRO)}")


def test_dead_letters_keep_their_schema(one, topic):
    one.declare(topic, '{ "schema", on_error = "dead_letter" }',
                "partitions = 1")
    for name in one.user, b"\1" * 17:
        send(one, topic, ADA_AVRO, name)
    letters = one.rows("dlq", "show", topic)
    assert decoded(letters) == [ADA, None]
    assert "not a live version" in letters[0]["reason"]
    assert "its header names no schema" in letters[1]["reason"]
    assert '"name":"Ada"' in one.run("dlq", "show", topic)[0]
    one.declare(topic, MASK % "fetch", "partitions = 1")
    assert "the fix" in one.run(
        "dlq", "replay", topic, "--fix", "copy", "--dry-run", code=1)[1]
    one.run("dlq", "replay", topic, code=1)  # no mask can read the second
    assert decoded(one.consume(topic)) == [ADA | {"email": "***"}]


def test_the_reason_of_a_masked_letter_quotes_no_number(one, topic):
    pin = register(one, topic, record("Pin", note="string", pin="long"))
    one.op.apply(f"""topics = {{ {topic} = {{ serializers = {{ "quote" }} }},
      ["{topic}.dlq"] = {{ serializers = {{
        {{ "redact", mask = {{ "pin" }}, on = "fetch" }} }} }} }}""")
    send(one, topic, b"\x28" + b"x" * 20 + b"\xce\x49", pin)
    (row,) = one.op.read(topic + ".dlq", 1)
    assert decoded([row])[0]["pin"] == 0 and "4711" not in str(row)


def test_doubtful_headers(one, topic):
    """Readers do as the Java client does, and a mask withholds in doubt."""
    user_id = one.registry.register("user", USER)
    swapped = register(one, topic, record("User", zero="int", email="string",
                                          name="string"))
    wide = register(one, topic, {"type": "fixed", "name": "F",
                                 "size": 5 + len(ADA_AVRO)})
    proto = register(one, topic, 'syntax = "proto3"; message U '
                     "{ int32 n = 1; string email = 2; }", "PROTOBUF")
    prefixed, text = framed(user_id, ADA_AVRO), json.dumps(ADA).encode()
    fits_text = register(one, topic, {"type": "fixed", "name": "T",
                                      "size": len(text)})
    mail, masked = b"\x12\3ada", ADA | {"email": "***"}
    cases = [  # the value, its headers, as it is read, and behind a mask
        (ADA_AVRO, [one.user, one.user], ADA, masked),
        (ADA_AVRO, [one.user + b"more"], ADA, masked),
        (ADA_AVRO, [framed(user_id, b"")], ADA, masked),
        (ADA_AVRO, [swapped, one.user], ADA, None),
        (ADA_AVRO, [(KEY, one.user)], None, None),
        *((ADA_AVRO, [bad], None, None) for bad in [
            b"", one.user[:-1], b"\2" + one.user[1:], b"\1" * 17,
            b"\1" * 13 + one.user[13:], b"\1" + bytes(16)]),
        (prefixed, [(VALUE, None)], ADA, masked),
        (prefixed, [one.user], ADA, masked),
        (prefixed, [b"\1" * 17], ADA, masked),
        (prefixed, [wide], base64.b64encode(prefixed).decode(), None),
        (text, [b"\1" * 17], ADA, masked),
        (text, [swapped, one.user], ADA, masked),
        (text, [fits_text], ADA, masked),
        (mail, [proto + b"\0more"], {"n": 0, "email": "ada"},
         {"n": 0, "email": "***"}),
        (b"", [proto + b"\0"], {"n": 0, "email": ""}, ...),
        (b"\0" + mail, [proto], None, None),
        (mail, [proto + b"\2\2"], None, None),
        (mail, [proto + b"\x08\2\x1a\6\2"], ..., None)]
    one.declare(topic, "", "partitions = 1")
    for value, headers, *_ in cases:
        send(one, topic, value, *headers)
    wrong = []
    for serializers, at in ("", 2), (MASK % "fetch", 3):
        one.declare(topic, serializers, "partitions = 1")
        for row, case in zip(one.consume(topic), cases, strict=True):
            shown = row.get("decoded")
            if case[0] is text or (serializers and not shown):
                shown = row.get("value_base64") or row["value"]
            if (row["value"] or "").startswith("cannot redact"):
                shown = None
            if case[at] is not ... and (shown or "null").replace(
                    " ", "") != json.dumps(case[at], separators=(",", ":")):
                wrong.append((at, row["offset"], shown))
    assert not wrong, str(wrong)
    marks = [str(row["headers"]) for row in one.consume(topic)]
    assert [at for at, mark in enumerate(marks) if "several" in mark] == [3, 14]
    assert "its header names no message" in marks[-1]


def test_decoding_can_be_off(one, topic):
    one.declare(topic, "", "config = { ['tidemark.decode'] = false }")
    send(one, topic, ADA_AVRO, one.user)
    assert decoded(one.consume(topic)) == [None]


def test_a_running_reader_learns_a_later_guid(one, topic):
    schema = {**USER, "name": topic}
    later = b"\1" + hashlib.md5(json.dumps(schema).encode()).digest()
    one.declare(topic, "", "partitions = 1")
    tail = one.spawn("consume", topic, "--count", 2, "--json")
    send(one, topic, ADA_AVRO, later)
    assert "decoded" not in tail.stdout.readline()
    register(one, topic, schema)
    send(one, topic, ADA_AVRO, later)
    assert decoded([json.loads(tail.communicate(timeout=60)[0])]) == [ADA]


def test_both_guids_are_served_also_with_references(one, topic, tmp_path):
    register(one, topic + "part", USER)
    app = Client(one, "avro", tmp_path)
    app.text = Schema(json.dumps(record("Pair", user="User")), "AVRO",
                         [SchemaReference("User", topic + "part", 1)])
    one.declare(topic, MASK.replace("email", "user.email") % "fetch",
                "partitions = 1")
    app.send(topic, {"user": ADA})
    answer = one.registry.get(f"/subjects/{topic}-value/versions/1")
    send(one, topic, ADA_AVRO, header(java_guid(answer)))
    one.broker.restart()
    app = Client(one, "avro", tmp_path)
    assert app.read(topic, 2) == 2 * [{"user": ADA | {"email": "***"}}]
    schema = one.registry.get(f"/schemas/ids/{answer['id']}")
    for guid in answer["guid"], java_guid(answer).upper():
        assert one.registry.get(f"/schemas/guids/{guid}") == schema
    for guid in uuid.uuid4(), "x" * 32, "1":
        assert "no schema has the guid" in one.registry.get(
            f"/schemas/guids/{guid}", 40403)


def test_a_guid_survives_a_deletion_and_another_spelling(one, topic):
    schema = {**USER, "name": topic}
    target = f"/subjects/{topic}"
    answer = one.registry.call("POST", f"{target}/versions", body(schema))
    guids = [f"/schemas/guids/{it}"
             for it in (answer["guid"], java_guid(answer))]
    one.registry.call("DELETE", target)
    assert one.registry.get(guids[0]) == one.registry.get(guids[1])
    one.registry.call("DELETE", f"{target}?permanent=true")
    for guid in *guids, f"/schemas/guids/{uuid.UUID(int=0)}":
        one.registry.get(guid, 40403)
    register(one, topic, json.dumps(schema, indent=2))
    assert one.registry.get(guids[0])["guid"] == answer["guid"]


def test_where_and_a_waiting_row_of_join_take_the_key_by_its_value(one, topic):
    """In Avro, the id 26 has the byte of the text "4"."""
    named = register(one, f"{topic}-key", record("Key", id="long"))
    a, b, out, alone = (f"{topic}.{name}" for name in ("a", "b", "o", "u"))
    one.op.apply(f"""topics = {{ ["{a}"] = {{ partitions = 1 }}, ["{b}"] = {{}},
        ["{out}"] = {{}}, ["{alone}"] = {{}} }}
      pipelines = {{ {topic} = {{ from = {{ "{a}", "{b}" }},
        to = {{ "{out}", "{alone}" }},
        processor = {{ "join", unmatched = "{alone}" }} }} }}""")
    for n in 4, 26:
        one.op.send(a, {"key_base64": base64.b64encode(bytes([2 * n])).decode(),
                        "value": str(n), "headers": [{
                            "name": KEY, "value_base64":
                            base64.b64encode(named).decode()}]})
    for n in "4", "26":
        assert [row["value"] for row in one.op.rows(
            "consume", a, "--to", "end", "--where", f"key={n}")] == [n]
    one.op.status(topic, lag=0)
    one.op.send(b, {"key": "26", "value": "0"})
    assert [row["key"] for row in one.op.read(out, 1)] == ['{"id":26}']


def test_a_new_key_of_text_loses_the_header_that_it_happens_to_fit(one, topic):
    named = register(one, f"{topic}-key", 'syntax = "proto3"; '
                     "message K { int32 id = 1; }", "PROTOBUF") + b"\0"
    one.op.apply(f"""topics = {{ {topic} = {{ partitions = 1 }},
        {topic}_out = {{}} }}
      pipelines = {{ {topic}_p = {{ from = "{topic}", to = "{topic}_out",
        processor = inline [[return {{ api = 2, on_record = function()
          tm.emit {{ key = "p1", value = "1" }} end }}]] }} }}""")
    send(one, topic, b"1", (KEY, named), key=b"\x08\1")
    [row] = one.op.read(f"{topic}_out", 1)
    assert (row["key"], row["headers"]) == ("p1", [])
