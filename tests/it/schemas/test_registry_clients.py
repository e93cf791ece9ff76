"""Four real clients of the schema registry read each other's records."""
import contextlib
import io
import json
import subprocess

import fastavro
import jsonschema
import pytest
import referencing.jsonschema
from confluent_kafka.schema_registry import (
    Schema,
    SchemaRegistryClient,
    avro,
    json_schema,
    protobuf,
)
from confluent_kafka.serialization import SerializationContext
from google.protobuf.json_format import MessageToDict

import clients
from clients import pack, unpack
from formats import compile_proto, message_class
from registries import body, decoded, record, serving_registry, through_topic

pytestmark = pytest.mark.ours
NAMES = ["python", "franz", "kafkajs", "confluent"]


def user(name):
    return {"login": name, "age": -7, "tags": ["a", "é"], "scores": {"x": 1.5},
            "home": {"city": "Zürich"}}


class Format:
    """A topic's schema with one reference. Its names contain the topic, so
    that no other test has registered it."""

    def __init__(self, topic, folder):
        self.topic, self.folder = topic, folder
        self.job = {"topic": topic}
        name, imported, schema = self.define()
        self.job["imported"] = body(imported, self.kind)
        self.job["schema"] = body(schema, self.kind, references=[
            {"name": name, "subject": name, "version": 1}])
        self.reference = name
        self.texts = [self.job[key]["schema"] for key in ("imported", "schema")]

    def python_schema(self, client):
        client.register_schema(self.reference,
                               Schema.from_dict(self.job["imported"]))
        return Schema.from_dict(self.job["schema"])


class Avro(Format):
    kind = "AVRO"

    def define(self):
        home = f"{self.topic}.Home"
        return home, record(home, city="string"), record(
            f"{self.topic}.User", age=(["null", "int"], None), home=home,
            login="string", tags={"type": "array", "items": "string"},
            scores={"type": "map", "values": "double"})

    def load(self, texts):
        named = {}
        return [fastavro.parse_schema(json.loads(text), named)
                for text in texts][-1]

    def encode(self, value):
        out = io.BytesIO()
        fastavro.schemaless_writer(out, self.load(self.texts), value)
        return out.getvalue()

    def decode(self, texts, payload):
        return fastavro.schemaless_reader(io.BytesIO(payload), self.load(texts))

    def serialize(self, client, *args):
        return avro.AvroSerializer(client, self.python_schema(client))(*args)

    def deserialize(self, client, *args):
        return avro.AvroDeserializer(client)(*args)


class Json(Format):
    kind = "JSON"

    def define(self):
        home = f"{self.topic}.json"
        return home, {"$id": home, "type": "object", "required": ["city"]}, {
            "title": "User", "type": "object", "properties": {
                "age": {"type": "integer"}, "home": {"$ref": home}}}

    def encode(self, value):
        return json.dumps(value).encode()

    def decode(self, texts, payload):
        home, schema, value = map(json.loads, [*texts, payload])
        known = referencing.Registry().with_resource(
            self.reference, referencing.jsonschema.DRAFT7.create_resource(home))
        jsonschema.validate(value, schema, registry=known)
        return value

    def serialize(self, client, *args):
        schema = self.python_schema(client)
        return json_schema.JSONSerializer(schema, client)(*args)

    def deserialize(self, client, *args):
        return json_schema.JSONDeserializer(
            None, schema_registry_client=client)(*args)


class Protobuf(Format):
    kind = "PROTOBUF"

    def __init__(self, topic, folder):
        super().__init__(topic, folder)
        (folder / topic).mkdir()
        self.job["message"] = f"{topic}.User"
        self.message = self.load(self.texts)
        self.job["descriptors"] = pack((folder / "x.desc").read_bytes())

    def define(self):
        home = f"{self.topic}/home.proto"
        head = f'syntax = "proto3"; package {self.topic};'
        return home, head + "message Home { string city = 1; }", f"""{head}
            import "{home}";
            message User {{
              string login = 1;
              optional sint32 age = 2;
              repeated string tags = 3;
              map<string, double> scores = 4;
              oneof place {{ Home home = 5; string post_box = 6; }}
            }}"""

    def load(self, texts):
        (self.folder / self.reference).write_text(texts[0])
        return message_class(compile_proto(self.folder, texts[1]),
                             self.job["message"])

    def encode(self, value):
        return self.message(**value).SerializeToString()

    def decode(self, texts, payload):
        return MessageToDict(self.load(texts).FromString(payload))

    def serialize(self, client, value, context):
        return protobuf.ProtobufSerializer(self.message, client)(
            self.message(**value), context)

    def deserialize(self, client, *args):
        return MessageToDict(
            protobuf.ProtobufDeserializer(self.message, {}, client)(*args))


class Python:
    def __init__(self, url):
        self.client = SchemaRegistryClient({"url": url})

    def write(self, case, value):
        return case.serialize(self.client, value,
                              SerializationContext(case.topic, "value"))

    def read(self, case, data):
        self.client.clear_caches()
        return case.deserialize(self.client, data,
                                SerializationContext(case.topic, "value"))


class Driver:
    """See "The schema registry" in drivers/README.md."""

    def __init__(self, stack, *command):
        self.process = stack.enter_context(
            clients.Client("", "", "", command).start(stdin=subprocess.PIPE))
        stack.callback(self.process.kill)

    def ask(self, case, **job):
        print(json.dumps(case.job | job), file=self.process.stdin, flush=True)
        answer = json.loads(self.process.stdout.readline())
        assert isinstance(answer, str) or "error" not in answer, answer["error"]
        return answer

    def write(self, case, value):
        return unpack(self.ask(case, verb="write", value=value,
                               payload=pack(case.encode(value))))

    def read(self, case, data):
        answer = self.ask(case, verb="read", bytes=pack(data))
        if "payload" in answer:
            return case.decode(answer["texts"], unpack(answer["payload"]))
        # Confluent's JavaScript client wraps the field of a oneof.
        if place := answer.pop("place", None):
            answer[place["case"]] = place["value"]
        return answer


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("clients")) as one:
        yield one


@pytest.fixture(scope="module")
def drivers(served):
    url, node = served.registry.url, clients.node("registry.js")
    with contextlib.ExitStack() as stack:
        yield {"python": Python(url),
               "franz": Driver(stack, *clients.golang("sr"), url),
               "kafkajs": Driver(stack, *node, "kafkajs", url),
               "confluent": Driver(stack, *node, "confluent", url)}


@pytest.mark.slow(cover="first,kind")
@pytest.mark.parametrize("first", NAMES)
@pytest.mark.parametrize("kind", [Avro, Json, Protobuf])
def test_clients_read_each_other(served, drivers, tmp_path, kind, first):
    """The first writer decides in which spelling the schema is stored."""
    case = kind(f"{kind.kind.lower()}_{first}", tmp_path)
    writers = sorted(NAMES, key=lambda name: name != first)
    values = through_topic(served, case.topic, [
        drivers[name].write(case, user(name)) for name in writers])
    assert len({value[:5] for value in values}) == 1, "the ids differ"
    for writer, value in zip(writers, values, strict=True):
        lacks_indexes = kind is Protobuf and writer == "kafkajs"
        for reader in [writer] if lacks_indexes else NAMES:
            assert drivers[reader].read(case, value) == user(writer), reader
    assert decoded(served, case.topic) == [user(name) for name in writers]


def test_franz_go_manages_a_subject(drivers, tmp_path):
    case = Avro("managed", tmp_path)
    drivers["franz"].write(case, user("franz"))
    assert drivers["franz"].ask(case, verb="manage") == {
        "level": "FULL", "mode": "READONLY", "text": case.texts[1], "listed": 1,
        "importer": "managed-value", "compatible": False, "deleted": [1]}


def test_kafkajs_sets_its_level_and_refuses_another(served, drivers, tmp_path):
    case, target = Avro("level", tmp_path), "/config/level-value"
    drivers["kafkajs"].write(case, user("a"))
    assert served.registry.get(target) == {"compatibilityLevel": "BACKWARD"}
    served.registry.call("PUT", target, {"compatibility": "FULL"})
    with pytest.raises(AssertionError, match="BACKWARD != FULL"):
        drivers["kafkajs"].write(case, user("a"))
