"""Pipelines, their lookups and their plans with registered keys and values."""
import json
import subprocess
import uuid

import pytest

import calls
import formats
import secure
from clients import PROGRAM
from pipelines import Operator
from records import batch
from registered import Clients, plain
from registries import framed, record, serving_registry
from waiting import until

pytestmark = pytest.mark.ours

USER = formats.record("User", name="string")
FIND = """local bytes = tm.lookup("T.table", record.key or record:json())
  local user, why = tm.schema.decode(bytes)
  tm.emit { value = user and user.name or why or "-" }"""
OUT = f"schemas['T.out-value'] = {{ schema = '{json.dumps(USER)}' }}\n"
CHECKED = OUT + "topics['T.out'].serializers = { 'schema' }\n"
ENCODE = "tm.emit { value = tm.schema.encode('T.out-value', record:json()) }"


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("pipelines")) as made:
        made.registry.call("PUT", "/config", {"compatibility": "NONE"})
        yield made


class Case(Clients):
    """The pipeline T reads T.in, looks up T.table and writes T.out."""

    def __init__(self, one):
        super().__init__(one.broker.bootstrap, one.registry.url)
        self.op = Operator(one.path, one.broker.dir())
        self.name = "t" + uuid.uuid4().hex[:8]
        self.user = self.avro(USER)
        self.asked = 0

    def apply(self, body=None, more="", head=""):
        config = """schemas, pipelines = {}, {}
          topics = { ["T.in"] = { partitions = 1 },
            ["T.out"] = { partitions = 1 }, ["T.table"] = { partitions = 2,
              config = { ["cleanup.policy"] = "compact" } } }
        """ + bool(body) * f"""pipelines.{self.name} = {{ from = "T.in",
          to = "T.out", lookup = "T.table", processor = "{self.name}" }}
        """ + more
        script = f"""{head}
          return {{ api = 2, on_record = function(record) {body} end }}"""
        self.op.path.joinpath("config.lua").write_text(self.named(config))
        self.op.path.joinpath(f"plugins/{self.name}.lua").write_text(
            self.named(script))
        return self.op.run("apply", "--yes", "--force")

    def named(self, text):
        return text.replace("T.", self.name + ".")

    def put(self, key, name, **how):
        self.send(self.name + ".table", key,
                  name and (self.user, {"name": name}), **how)

    def ask(self, *keys):
        """Bytes and pairs are sent as record.key, all others as JSON."""
        for key in keys:
            self.send(self.name + ".in", *(
                (key, "0") if isinstance(key, tuple | bytes)
                else (None, json.dumps(key))))
        self.asked += len(keys)

    def find(self, *keys):
        self.ask(*keys)
        return self.op.values(self.name + ".out", self.asked)[-len(keys):]

    def replay(self):
        return [row["emits"][0]["value"] for row in self.op.rows(
            "plugin", "replay", self.name, "--topic", self.name + ".in")]


@pytest.fixture
def case(one):
    return Case(one)


def test_keys_are_found_by_their_value_in_each_format(case, tmp_path):
    case.apply()
    pair = case.avro(record("K", shop="string", n="int", x=["null", "int"]))
    rows = [
        ((case.avro("string"), 'c"\u00e9'), 'c"\u00e9'),
        ((case.avro("long"), 2 ** 60), 2 ** 60),
        ((pair, {"shop": "a", "n": 1, "x": None}), {"n": 1.0, "shop": "a"}),
        ((case.json(type="string"), "j"), "j"),
        ((case.protobuf(tmp_path, "string id = 1;"), {"id": "p"}), "p"),
        ((case.protobuf(tmp_path, "string z = 1; int64 a = 2;"), {"z": "q"}),
         {"a": 0, "z": "q"}),
        ((plain, {"z": [1, {"b": 2}], "a": True}),
         {"a": True, "z": [1, {"b": 2}]}),
        (framed(99999, b'"foreign"'), "foreign"),
        ("text", (case.avro("string"), "text"))]
    users = [case.user, case.json(), plain,
             case.protobuf(tmp_path, "string name = 1;")]
    for n, (key, asked) in enumerate(rows):
        case.user = users[n % 4]
        case.put(key, str(n))
        case.ask(asked)
    assert "warning" not in case.apply(
        FIND + " assert(user or record.offset > 8)")
    assert case.find("none", {"shop": "a"}, {"id": "p"}) == ["-", "-", "4"]
    assert case.op.values(case.name + ".out") == case.replay() == [
        *"012345678--4"]
    case.put((plain, {"z": 1, "a": 2}), "late")
    assert case.find({"a": 2, "z": 1}) == ["late"]


def test_the_newest_record_wins_across_ids_and_partitions(one, case):
    case.apply(FIND)
    old, new, third = (case.avro(record("K", id="string", **{
        name: (["null", "int"], None) for name in more}))
        for more in ["", "a", "ab"])
    # Each order of reading meets an older record after a newer one.
    for key, partition, name in [("a", 0, "new"), ("b", 1, "new"),
                                 ("c", 0, None), ("d", 1, None)]:
        case.put((old, {"id": key}), "old", partition=1 - partition,
                 timestamp=1000)
        case.put((new, {"id": key}), name, partition=partition, timestamp=2000)
    case.put((new, {"id": "e"}), "first", partition=0, timestamp=2000)
    case.put((old, {"id": "e"}), "last", partition=0, timestamp=1000)
    wanted = ["new", "new", "-", "-", "last"]
    assert case.find(*"abcde") == wanted
    for serializer in old, third:
        assert case.find(*((serializer, {"id": k}) for k in "abcde")) == wanted
    assert case.replay() == wanted * 3

    def is_reported():
        return "will return after compaction" in subprocess.run(
            [PROGRAM, "doctor", "--data", case.op.data], capture_output=True,
            text=True, timeout=120, check=False).stdout

    until(is_reported)
    assert "will return after compaction" in one.broker.log()
    assert "will return after compaction" in case.apply(FIND + ";")
    until(is_reported)
    for key, partition in zip("abcd", [1, 0, 1, 0], strict=True):
        case.put((old, {"id": key}), None, partition=partition)
    assert case.find(*"abcde") == wanted
    until(lambda: not is_reported())
    assert "warning" not in case.apply(FIND)
    assert case.find(*((new, {"id": k}) for k in "abcde")) == wanted


def test_the_only_field_of_a_key_may_be_renamed(case):
    case.apply(FIND)
    for field in "id", "number":
        for key in "both", field:
            case.put((case.avro(record("K", **{field: "string"})),
                      {field: key}), field)
    assert case.find("id", "number", "both") == ["id", "number", "number"]


def test_the_last_spelling_of_a_json_key_counts(case):
    case.apply(FIND)
    keys = ['{"a":1' + " " * (n * 7 % 40) + "}" for n in range(40)]
    for n, key in enumerate(keys):
        case.put(key, str(n), partition=0)
    assert case.find({"a": 1}, keys[0]) == ["39", "0"]
    case.put(keys[0], None, partition=0)
    assert case.find({"a": 1}, keys[0], keys[1]) == ["-", "-", "1"]


def test_keys_of_different_types_stay_apart(one, case):
    case.apply(FIND)
    keys = [framed(one.registry.register(name, record(name, id="int")), b"\2")
            for name in ["Customer", "Product"]]
    case.put(keys[0], "Ada")
    case.put(keys[1], "desk")
    assert case.find(*keys) == ["Ada", "desk"]


def test_types_of_one_subject_stay_apart(one, case):
    text = """syntax = "proto3"; message X {} message Customer { int32 id = 1; }
        message Product { int32 id = 1; }"""
    first, second = (one.registry.register(case.name, text + more, "PROTOBUF")
                     for more in ("", "message More {}"))
    union = [record(f"{name}.Key", id="int") for name in ("user", "product")]
    keys = [framed(first, b"\2\2\x08\1"), framed(second, b"\2\4\x08\1"),
            framed(one.registry.register(case.name, json.dumps(union)),
                   b"\0\4"),
            framed(one.registry.register(case.name,
                                         json.dumps([*union, "null"])),
                   b"\2\4")]
    case.apply(FIND)
    for key, name in zip(keys, ["Ada", "desk", "Bob", "lamp"], strict=True):
        case.put(key, name, partition=0)
    assert case.find(*keys) == ["Ada", "desk", "Bob", "lamp"]


@pytest.mark.parametrize("schema, data", [
    (record("K", id=["null", "string"]), b"\2\4c1"),
    (record("Renamed", id="string"), b"\4c1")], ids=["optional", "renamed"])
def test_a_key_stays_the_same_in_a_new_version(one, case, schema, data):
    old = framed(one.registry.register(case.name, record("K", id="string")),
                 b"\4c1")
    new = framed(one.registry.register(case.name, schema), data)
    case.apply(FIND)
    case.put(old, "old", partition=0)
    case.put(new, "new", partition=0)
    assert case.find(old) == ["new"]
    case.put(new, None, partition=0)
    assert case.find(old) == ["-"]


def test_a_decoded_key_takes_no_more_memory_than_its_bytes(case):
    case.apply(FIND)
    case.put((case.avro("string"), "k" * 5000), "Ada")
    assert case.find("k" * 5000) == ["Ada"]
    key, value, overhead = 5007, 9, 96
    case.op.status(case.name, memory_bytes=key + value + overhead)


@pytest.mark.parametrize("more,wanted", [
    ("topics['T.table'].serializers = { { 'redact', mask = { 'name' }, "
     "on = 'fetch' } }", "***"),
    ("topics['T.table'].config['tidemark.decode'] = false", "decode=false"),
    ("topics['T.in'].config = { ['tidemark.decode'] = false }", "Ada")],
    ids=["mask", "lookup-off", "source-off"])
def test_a_lookup_follows_the_rules_of_its_topic(case, more, wanted):
    case.apply(FIND, more)
    case.put("k", "Ada")
    assert wanted in case.find("k")[0]
    assert wanted in case.replay()[0]


def test_decode_gives_the_reason(one, case):
    case.apply(FIND)
    known = one.registry.register("reasons", USER)
    for key, value in {"a": framed(99999, b"\2"), "b": framed(known, b"\6A"),
                       "c": framed(99999, b'{"name":"Ada"}'), "d": "x"}.items():
        case.send(case.name + ".table", key, value)
    assert [text.split(":")[0] for text in case.find(*"abcd")] == [
        "schema id 99999 is unknown",
        f"cannot decode it with schema id {known}", "Ada", "not JSON"]


@pytest.mark.parametrize("head,call,wanted", [
    ("", "tm.json.decode(record.value)", "read it with tm.schema.decode"),
    ("", "tm.json.get(record.value, 'name')", "read it with tm.schema.decode"),
    ("", "pcall(tm.json.edit, record.value, {})", "with tm.schema.decode"),
    ("tm.avro.schema 'int'", "record:json()", "or use tm.schema.decode")])
def test_readers_of_json_name_the_decoder(case, head, call, wanted):
    case.apply()
    # These bytes also look like JSON: a blank and a number.
    case.send(case.name + ".in", None, (case.user, {"name": "1" * 16}))
    assert wanted in case.apply(
        f"tm.emit {{ value = select(2, {call}) }}", head=head)
    assert wanted in case.op.values(case.name + ".out", 1)[0]


def test_the_plan_warns_of_a_string_for_a_key_with_two_fields(case):
    case.apply()
    case.put((case.avro(record("K", a="int", b="int")), {"a": 1, "b": 2}), "x")
    case.ask(1)
    assert "pass a table with all their fields" in case.apply(FIND)


def test_json_for_an_avro_topic_is_announced_before_any_record(case):
    plan = case.apply("tm.emit { value = { name = 'x' } }", CHECKED)
    assert case.named(
        'JSON: emit value = tm.schema.encode("T.out-value"') in plan
    case.ask(1)
    until(lambda: "tm.schema.encode" in str(case.op.status(case.name)))


@pytest.mark.parametrize("body", [
    ENCODE, "if record:json 'name' then tm.forward() end",
    "tm.emit { key = record:json 'name', value = record.value }"])
def test_a_script_that_may_emit_avro_gets_no_warning(case, body):
    assert "warning" not in case.apply(body, CHECKED)


def test_the_trial_finds_output_without_the_targets_id(case):
    case.apply()
    case.ask({"name": "Ada"})
    case.send(case.name + ".in", None, (case.avro("int"), 1))
    assert "1 of 2 values lack its id: emit" in case.apply("tm.forward()", OUT)
    case.apply(None, CHECKED)
    assert "2 of 2 values lack its id: add a processor" in case.apply(
        None, "pipelines.copy = { from = 'T.in', to = 'T.out', paused = true }")


def test_the_trial_finds_protobuf_for_an_avro_topic(case, tmp_path):
    case.apply()
    case.send(case.name + ".in", None,
              (case.protobuf(tmp_path, "string name = 1;"), {"name": "Ada"}))
    assert "1 of 1 values lack its id" in case.apply("tm.forward()", OUT)


def test_one_apply_declares_a_schema_and_its_writer(case):
    case.apply()
    case.ask({"name": "Ada"})
    plan = case.apply(ENCODE, CHECKED)
    assert "warning" not in plan
    assert case.read_avro(case.op.read(case.name + ".out", 1)[0]) == {
        "name": "Ada"}


def test_a_worker_gets_the_defaults_of_a_referenced_schema(one, case):
    one.registry.register("inner", record("Inner", n=("int", 7)))
    one.registry.register(
        case.name + ".out-value", record(inner="Inner"),
        references=[{"name": "Inner", "subject": "inner", "version": 1}])
    case.apply(ENCODE)
    case.ask({"inner": {}})
    assert case.op.read(case.name + ".out", 1)[0]["decoded"] == (
        '{"inner":{"n":7}}')


@pytest.mark.slow
def test_a_subject_may_exceed_the_buffer_of_a_connection(one, case):
    for n in range(12):
        one.registry.register(case.name + ".out-value",
                              USER | {"name": f"U{n}", "doc": "x" * 800_000})
    case.apply(ENCODE)
    case.ask({"name": "Ada"})
    assert case.op.read(case.name + ".out", 1)[0]["decoded"] == '{"name":"Ada"}'


def test_a_remote_replay_needs_only_the_right_to_read(tmp_path):
    script = tmp_path / "find.lua"
    script.write_text("""return { api = 2, on_record = function()
      local name = tm.schema.decode(tm.lookup("users", "k"))
      tm.emit { value = tm.schema.encode("s", name .. "!") }
    end }""")
    with secure.running() as broker:
        broker.add_user("ann")
        broker.run("acl", "allow", "User:ann", "read", "--topic", "users")
        with broker.connect(secure.BOSS) as raw:
            calls.verb(raw, "registry.request", method="POST",
                       target="/subjects/s/versions",
                       body=json.dumps({"schema": '"string"'}))
            calls.create(raw, "users")
            calls.append(raw, "users", batch([framed(1, b"\6Ada")],
                                             key=framed(1, b"\2k")))
        assert 'AVRO "Ada!"' in broker.remote("ann").run(
            "plugin", "replay", script, "--topic", "users")[1]


def test_a_join_reads_keys_and_values_of_each_format(case, tmp_path):
    case.apply(more=f"""pipelines.{case.name} = {{ to = "T.out",
      from = {{ "T.in", "T.table" }}, processor = "join" }}""")
    case.put((case.avro("string"), "k"), "Ada")
    case.send(case.name + ".in", (case.json(type="string"), "k"),
              (case.protobuf(tmp_path, "int64 id = 1;"), {"id": 2 ** 60}))
    assert list(map(json.loads, case.op.values(case.name + ".out", 1))) == [
        {case.name + ".in": {"id": 2 ** 60},
         case.name + ".table": {"name": "Ada"}}]
