"""Draws schemas, records and paths. Every reader of fields must get the value
that a model finds, also for names with dots."""
import itertools
import json
import random
import re

import pytest
from confluent_kafka.schema_registry import protobuf
from google.protobuf import json_format

import formats
from carts import java_partition
from formats import array, record
from pipelines import Operator
from registered import Clients, plain
from registries import LISTENER, Registry

pytestmark = pytest.mark.ours

SEEDS = [1, *(pytest.param(n, marks=pytest.mark.slow) for n in range(2, 8))]
NAMES = ["a", "b", "c"]
KEYS = ["a", "b", "a.b", "b.c", "c.a.b", "lab.samples"]
PATHS, PARTITIONS = 6, 7
SERIAL = itertools.count()
# Emits what each function of a plugin finds.
READER = """local paths
return { api = 2, options = { paths = { type = "string[]" } },
  init = function(options) paths = options.paths end,
  on_record = function(record)
    local json, found = record:json_text(), {}
    for _, path in ipairs(paths) do
      local value = record:json(path)
      local edited = value and tm.json.edit(json, { set = { [path] = "new" } })
      found[path] = { value or tm.NULL, tm.json.get(json, path) or tm.NULL,
        not value or edited == json:gsub(tm.json.encode(value), '"new"') }
    end
    tm.emit { value = found }
  end }"""


def draw_type(luck, depth=0):
    kinds = ["record", "map", "map", "array", "string"]
    kind = "record" if depth == 0 else "string" if depth > 2 else (
        luck.choice(kinds))
    if kind == "record":
        return kind, {name: draw_type(luck, depth + 1) for name in NAMES}
    inner = None if kind == "string" else draw_type(luck, depth + 1)
    # Protobuf has no maps or arrays directly within another.
    if inner and inner[0] in ("map", "array"):
        inner = "record", {"a": inner}
    return kind, inner


def draw_value(luck, kind, inner):
    if kind == "record":
        return {name: draw_value(luck, *inner[name]) for name in inner}
    if kind == "map":
        return {key: draw_value(luck, *inner) for key in luck.sample(KEYS, 3)}
    if kind == "array":
        return [draw_value(luck, *inner) for _ in range(luck.randint(1, 2))]
    return f"<{next(SERIAL)}>"


def as_avro(kind, inner):
    if kind == "record":
        return record(f"R{next(SERIAL)}",
                      **{name: as_avro(*inner[name]) for name in inner})
    if kind == "map":
        return {"type": "map", "values": as_avro(*inner)}
    return array(as_avro(*inner)) if kind == "array" else ["null", "string"]


def as_protobuf(messages, kind, inner):
    """The type of a field. Adds its messages to the list."""
    if kind == "map":
        return f"map<string, {as_protobuf(messages, *inner)}>"
    if kind == "array":
        return f"repeated {as_protobuf(messages, *inner)}"
    if kind == "string":
        return kind
    name = f"M{next(SERIAL)}"
    messages.insert(0, f"message {name} {{ " + "".join(
        f"{as_protobuf(messages, *inner[field])} {field} = {number}; "
        for number, field in enumerate(inner, 1)) + "}")
    return name


def serializer(form, shape, clients, folder):
    if form == "json":
        return plain
    if form == "avro":
        return clients.avro(as_avro(*shape))
    messages = []
    name = as_protobuf(messages, *shape)
    kind = formats.message_class(formats.compile_proto(
        folder, 'syntax = "proto3"; ' + " ".join(messages)), name)
    write = protobuf.ProtobufSerializer(kind, clients.registry)
    return lambda value, to: write(json_format.ParseDict(value, kind()), to)


def leaves(value, path=""):
    """The model: each text with its path."""
    if isinstance(value, str):
        return [(path[1:], value)]
    pairs = enumerate(value) if isinstance(value, list) else value.items()
    return [leaf for name, part in pairs
            for leaf in leaves(part, f"{path}.{name}")]


def has_dotted_name(value, path):
    for name in path.split("."):
        if isinstance(value, str) or (
                isinstance(value, dict) and name not in value):
            return True
        if isinstance(value, list) and not name.isdigit():
            return True
        value = value[int(name) if isinstance(value, list) else name]
    return False


def find_all(value, path):
    """Also objects and arrays, and each reading of the path."""
    if path is None:
        return [value]
    if isinstance(value, str):
        return []
    pairs = enumerate(value) if isinstance(value, list) else value.items()
    return [found for name, part in pairs if f"{path}.".startswith(f"{name}.")
            for found in find_all(part, path[len(f"{name}."):] or None)]


def draw(luck):
    """A shape, paths, and values in which each path has one text or none."""
    while True:
        shape = draw_type(luck)
        values = [draw_value(luck, *shape) for _ in range(40)]
        every = dict(leaves(values[0]))
        dotted = [path for path in every if has_dotted_name(values[0], path)]
        if len(dotted) < PATHS - 2 or len(every) - len(dotted) < 2:
            continue
        paths = luck.sample(dotted, PATHS - 2) + luck.sample(
            sorted(every.keys() - dotted), 2)
        values = [value for value in values if all(
            [type(found) for found in find_all(value, path)] in ([], [str])
            for path in paths)]
        if len(values) > 20 and all(
                any(find_all(value, path) for value in values)
                for path in paths):
            return shape, paths, values


def without_indexes(path):
    return re.sub(r"\.\d+", "", path)


def declare(paths, wanted):
    lines = ["topics = { src = { partitions = 1 }, out = { partitions = 1 } }",
             "views = {}",
             f"""pipelines = {{ read = {{ from = "src", to = "out", processor =
               {{ "reader", paths = {{ {json.dumps(paths)[1:-1]} }} }} }} }}"""]
    for n, path in enumerate(paths):
        texts = json.dumps([text for text in wanted[path] if text])[1:-1]
        lines.append(f"""
          topics.placed{n} = {{ partitions = {PARTITIONS},
            partitioner = {{ "by-field", field = "{path}" }} }}
          views.where{n} = {{ from = "src",
            where = {{ ["value.{path}"] = {{ {texts} }} }} }}
          views.select{n} = {{ from = "src", select = {{ "{path}" }} }}
          views.masked{n} = {{ from = "src", serializers = {{ {{ "redact",
            on = "fetch", mask = {{ "{without_indexes(path)}" }} }} }} }}""")
    return "\n".join(lines)


def texts_in(op, topic):
    return [set(re.findall(r"<\d+>", line)) for line in op.run(
        "consume", topic, "--to", "end", "--decode").splitlines()]


def check_path(op, n, path, wanted):
    present = [offset for offset, text in enumerate(wanted) if text]
    sql = op.rows("sql", f"select decoded ->> '{path}' as found from records "
                  "where topic = 'src' order by offset")
    assert [row["found"] for row in sql] == wanted
    assert [row["offset"] for row in op.read(f"where{n}")] == present
    assert [row["offset"] for row in op.rows(
        "consume", "src", "--to", "end", "--where",
        f'value.{path}="{wanted[present[-1]]}"')] == present[-1:]
    assert texts_in(op, f"select{n}") == [{text} - {None} for text in wanted]
    assert not any(text in shown for text, shown in
                   zip(wanted, texts_in(op, f"masked{n}"), strict=True))
    places = {int(row["key"]): row["partition"]
              for row in op.read(f"placed{n}")}
    assert places == {
        offset: java_partition(text.encode(), PARTITIONS) if text else 0
        for offset, text in enumerate(wanted)}


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("form", ["json", "avro", "protobuf"])
def test_each_reader_finds_the_same_value(tmp_path, start_broker, form, seed):
    broker = start_broker(**LISTENER)
    op = Operator(tmp_path, broker.dir())
    clients = Clients(broker.bootstrap, Registry(broker.log).url)
    shape, paths, values = draw(random.Random(f"{form} {seed}"))
    wanted = {path: [next(iter(find_all(value, path)), None)
                     for value in values] for path in paths}
    op.apply(declare(paths, wanted), reader=READER)
    write = serializer(form, shape, clients, tmp_path)
    for topic in "src", *(f"placed{n}" for n in range(PATHS)):
        for key, value in enumerate(values):
            clients.send(topic, str(key), (write, value), partition=0)
    for n, path in enumerate(paths):
        check_path(op, n, path, wanted[path])
    found = [json.loads(value) for value in op.values("out", len(values))]
    assert found == [{path: [wanted[path][i], wanted[path][i], True]
                      for path in paths} for i in range(len(values))]
    assert "finds it in 0" not in op.run("doctor")


OWN_SCHEMA = """local reader, schema
return { api = 1,
  options = { form = { type = "string" }, text = { type = "string" } },
  init = function(options)
    reader = tm[options.form]
    schema = reader.schema(options.text,
      options.form == "protobuf" and "M" or nil)
  end,
  on_produce = function(record)
    local is_good, value = pcall(reader.get, schema, record.value, record.key)
    return is_good and (value or "nil") or "refused"
  end }"""


@pytest.mark.parametrize("form", ["avro", "protobuf"])
def test_an_own_schema_finds_keys_with_dots(tmp_path, start_broker, form):
    broker = start_broker(**LISTENER)
    op = Operator(tmp_path, broker.dir())
    clients = Clients(broker.bootstrap, Registry(broker.log).url)
    value = {"a": {"x.y": "1", "x": "2"}, "b": {"x.y": {"c": "3"}}}
    if form == "avro":
        schema = record("M", a={"type": "map", "values": ["null", "string"]},
                        b={"type": "map", "values": record("N", c="string")})
        file, data = tmp_path / "m.avsc", formats.avro_bytes(schema, value)
        file.write_text(json.dumps(schema))
    else:
        file = formats.compile_proto(tmp_path, """syntax = "proto3";
          message M { map<string, string> a = 1; map<string, N> b = 2; }
          message N { string c = 1; }""")
        data = json_format.ParseDict(
            value, formats.message_class(file, "M")()).SerializeToString()
    op.apply(f"""topics = {{ t = {{ partitions = 1, serializers = {{
      {{ "own", form = "{form}", text = include "{file}" }} }} }} }}""",
             own=OWN_SCHEMA)
    cases = {"a.x.y": "1", 'a."x.y"': "1", "a.x": "2", "a.x.z": "nil",
             'b."x.y".c': "3", "b.x.y.c": "refused"}
    for path in cases:
        clients.send("t", path, data)
    assert op.values("t") == list(cases.values())


MASKS = ["a", "a.b", "b.c", "c.a", "lab.samples", "a/b", "a->c", "b;c",
         "a.\\1", "a\\/b", "b::a"]


@pytest.mark.parametrize("seed", SEEDS)
def test_a_plan_knows_what_redact_hides(tmp_path, start_broker, seed):
    """It refuses a partitioner exactly if that would get the mask."""
    luck = random.Random(seed)
    op = Operator(tmp_path, start_broker().dir())
    inner = {name: f"<{name}>" for name in [*NAMES, "1", "2"]}
    value = {"a": {**inner, "c": [inner, inner]}, "b": [inner], "c": inner,
             "a/b": "<slash>", "lab.samples": inner}
    cases = list(itertools.product(MASKS, dict(leaves(value))))
    near = [(mask, path) for mask, path in cases if mask[0] == path[0]]
    cases = luck.sample(near, 60) + luck.sample(cases, 10)

    def config(partitioner):
        return "topics = {" + "".join(
            f"t{n} = {{ partitions = 1, {partitioner % {'path': path}} "
            f"serializers = {{ {{ 'redact', mask = {{ [[{mask}]] }} }} }} }},\n"
            for n, (mask, path) in enumerate(cases)) + "}"

    op.apply(config(""))
    hidden = set()
    for n, (_, path) in enumerate(cases):
        op.send(f"t{n}", json.dumps(value))
        stored = json.loads(op.values(f"t{n}")[0])
        if find_all(stored, path) != find_all(value, path):
            hidden.add(n)
    (op.path / "config.lua").write_text(
        config("partitioner = { 'by-field', field = '%(path)s' },"))
    warned = {int(n) for n in re.findall(
        r"by-field decides by .* but t(\d+) masks", op.run("plan", code=1))}
    assert 5 < len(hidden) < 60
    assert not [cases[n] for n in warned ^ hidden]
