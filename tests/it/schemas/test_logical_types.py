"""Avro's logical types and Protobuf's well-known types mean the same in SQL,
views, plans and the encoder. fastavro and Google's protobuf are the judges."""
import datetime
import io
import json
import re

import fastavro
import pytest
from google.protobuf import json_format

import calls
from formats import array, compile_proto, logical, message_class
from http_clients import PASSWORD, Site, basic
from records import batch
from registries import decoded, framed, record, serving_registry
from serving import read

pytestmark = pytest.mark.ours

UTC = datetime.UTC
SECONDS = 1606298400  # 2020-11-25 10:00:00
PER_SECOND = {"millis": 10**3, "micros": 10**6, "nanos": 10**9}
STAMPS = {f"{place}timestamp_{unit}": SECONDS * count + count // 4
          for place in ("", "local_") for unit, count in PER_SECOND.items()}
MICROS = logical("timestamp-micros", "long")
AVRO = record(
    **{name: logical(name.replace("_", "-"), "long") for name in STAMPS},
    day=logical("date", "int"), time_millis=logical("time-millis", "int"),
    time_micros=logical("time-micros", "long"), plain="long",
    maybe=["null", MICROS], either=[logical("date", "int"), MICROS],
    list=array(MICROS), invalid=logical("date", "long"))
AVRO_VALUE = {
    **STAMPS, "day": 18591, "time_millis": 36_000_000, "plain": SECONDS * 1000,
    "time_micros": 36_000_000_000, "maybe": SECONDS * 10**6,
    "either": SECONDS * 10**6, "list": [SECONDS * 10**6], "invalid": 3}
NUMBERS = ["Int32", "Int64", "UInt32", "UInt64", "Float", "Double"]
PROTO = """syntax = "proto3"; package lab;
    import "google/protobuf/duration.proto";
    import "google/protobuf/field_mask.proto";
    import "google/protobuf/struct.proto";
    import "google/protobuf/timestamp.proto";
    import "google/protobuf/wrappers.proto";
    message Sample {
      int64 order_id = 1; string own_name = 2 [json_name = "Other"];
      G.Timestamp at = 3; G.Duration took = 4; G.StringValue country = 5;
      G.BoolValue paid = 6; G.BytesValue raw = 7; G.FieldMask mask = 8;
      G.Struct extra = 9; G.Value any_value = 10; G.ListValue list = 11;
      repeated G.Int32Value counts = 12; map<string, G.Value> by_name = 13;
      Sample inner_sample = 14; %s }""".replace("G.", "google.protobuf.") % (
    "".join(f"google.protobuf.{name}Value {name.lower()}_n = {number};"
            for number, name in enumerate(NUMBERS, 20)))
SAMPLE = {"at": "2020-11-25T10:00:00.250Z", "took": "1.500s", "country": "DE",
          "paid": True, "raw": "AAE=", "counts": [3],
          **{f"{name.lower()}N": 3 for name in NUMBERS}}
TIMES = [*(("avro", name) for name in [*STAMPS, "maybe", "either", "list.0"]),
         ("proto", "at")]
EDIT = """return { api = 1, on_produce = function(record)
  local sample = record:json()
  sample.extra.fields.a.number_value = "x"
  return tm.schema.encode("standard-value", sample)
end }"""


def avro_bytes(schema, value):
    out = io.BytesIO()
    fastavro.schemaless_writer(out, schema, value)
    return out.getvalue()


def fill(one, topic, *values):
    one.run("topic", "create", topic, "--partitions", 1)
    with one.connect() as raw:
        calls.append(raw, topic, batch(list(values)))


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    path = tmp_path_factory.mktemp("logical")
    with serving_registry(path, {"edit": EDIT}, **{
            "listeners.3.name": "web", "listeners.3.http": "true",
            "listeners.3.bind": "127.0.0.1:0", "listeners.3.console": "true"
    }) as made:
        made.Sample = message_class(compile_proto(path, PROTO), "lab.Sample")
        ids = {topic:
               made.registry.register(f"{topic}-value", PROTO, "PROTOBUF")
               for topic in ("proto", "empty", "standard")}
        sample = json_format.ParseDict(SAMPLE, made.Sample())
        fill(made, "proto", *[framed(
            ids["proto"], b"\0" + sample.SerializeToString())] * 3)
        fill(made, "avro", *[framed(made.registry.register("avro-value", AVRO),
                                    avro_bytes(AVRO, AVRO_VALUE))] * 3)
        fill(made, "json", json.dumps({
            "ms": SECONDS * 1000, "s": SECONDS, "us": SECONDS * 10**6,
            "julian": 2459178.5, "real": SECONDS * 1000 + 0.5,
            "zero": 0, "text": "2020-11-25T10:00:00Z",
            "digits": f"{SECONDS}000", "country": {"value": "DE"}}).encode())
        yield made


def ask(one, query, topic="avro", field="", code=0):
    """The first row, and the warnings. F is the field, and T the topic."""
    query = re.sub(r"\bF\b", f"(decoded ->> '{field}')", query)
    out, said = one.run("sql", "--json", re.sub(
        r"\bT\b", f"records where topic = '{topic}'", query), code=code)
    return out and list(json.loads(out.splitlines()[0]).values()), said


def check(one, topic, field, answers):
    assert ask(one, f"select {', '.join(answers)} from T", topic, field) == (
        list(answers.values()), "")


# --- SQL ---

@pytest.mark.parametrize("topic, field", TIMES)
def test_sql_reads_a_timestamp(one, topic, field):
    check(one, topic, field, {
        "F > ago('1h')": 0, "now() < F": 0, "F > ago('10000d')": 1,
        "F > unixepoch('now')": 0, "F > unixepoch('2020-11-25')": 1,
        "F > '2030-01-01'": 0, "F > '2020-11-25 09:59'": 1,
        "F < '2020-11-25T10:30+01:00'": 0, "F < datetime('now')": 1,
        "F between '2020-11-25' and '2020-11-26'": 1,
        "F between '2020-11-25' and now()": 1,
        "F > date(timestamp, '+1 day')": 0,
        "now() - F between 1e10 and 1e12": 1, "date(F)": "2020-11-25",
        "datetime(F, '+1 hour')": "2020-11-25 11:00:00",
        "unixepoch(F)": SECONDS,
        "date(F, 'unixepoch')": "2020-11-25", "strftime('%H', F)": "10",
        "coalesce(F, 0) > ago('1h')": 0, "date(max(F))": "2020-11-25",
        "max(F) > ago('1h')": 0, "min(F) < '2021-01-01'": 1})


def test_sql_reads_dates_and_times_of_day(one):
    check(one, "avro", "day", {
        "date(F)": "2020-11-25", "F > ago('10000d')": 1, "F > now()": 0,
        "F = '2020-11-25'": 1, "F in ('2020-11-24', '2020-11-25')": 1,
        "F < date('now')": 1, "date(json_extract(decoded, '$.day'))":
        "2020-11-25"})
    for field in "time_millis", "time_micros":
        check(one, "avro", field, {
            "time(F)": "10:00:00", "F > '09:30'": 1, "F = '10:00:00'": 1,
            "F between '10:00:01' and '11:00'": 0})
    check(one, "proto", "at", {"F = '2020-11-25 10:00:00.250'": 1,
                               "strftime('%f', F)": "00.250"})


def test_sql_reads_wrappers(one):
    for name in NUMBERS:
        check(one, "proto", f"{name.lower()}_n", {
            "F > 100": 0, "F = 3": 1, "F in (2, 3)": 1, "F * 2": 6, "-F": -3,
            "cast(F as real)": 3, "F < offset + 4": 1, "abs(F)": 3,
            "sum(F)": 9, "avg(F)": 3})
    check(one, "proto", "country", {
        "F = 'DE'": 1, "F != 'DE'": 0, "F like 'D%'": 1, "lower(F) = 'de'": 1,
        "coalesce(F, '') = 'DE'": 1, "length(F)": 2, "F < 'E'": 1,
        "case F when 'DE' then 7 end": 7})
    check(one, "proto", "paid", {
        "F = true": 1, "F is true": 1, "not F": 0, "F and 1": 1,
        "iif(F, 7, 8)": 7, "case when F then 7 end": 7})
    check(one, "proto", "int64_n", {"date(F)": "1970-01-01"})
    check(one, "proto", "raw", {"F = 'AAE='": 1})
    assert ask(one, "select count(*) from records where F and topic = 'proto'",
               field="paid") == ([3], "")


def test_each_use_of_one_field_gets_its_own_form(one):
    check(one, "avro", "maybe", {
        "F < now()": 1, "F": SECONDS * 10**6,
        "decoded -> 'maybe'": f"{SECONDS}000000",
        "json_type(decoded, '$.maybe')": "integer",
        "F + 1": SECONDS * 10**6 + 1,
        "json_extract(decoded, '$.maybe') < now()": 1})
    check(one, "proto", "country", {
        "F = 'DE'": 1, "F": '{"value":"DE"}',
        "decoded -> 'country'": '{"value":"DE"}'})


def test_a_count_by_groups_converts_each_record(one):
    assert ask(one, "select date(F), F, count(*) from T and F < now() "
               "group by 1", field="maybe") == (
        ["2020-11-25", SECONDS * 10**6, 3], "")
    assert ask(one, "select F, count(*) from T and F = 'DE' group by 1",
               "proto", "country") == (['{"value":"DE"}', 3], "")


def test_correct_queries_keep_their_answers(one):
    micros = STAMPS["timestamp_micros"]
    check(one, "avro", "timestamp_micros", {
        "F": micros, f"F = {micros}": 1, "F / 1000 > ago('1h')": 0,
        "F > ago('10000d') * 1000": 1, "F / 1000 > ago('10000d')": 1,
        "F > decoded ->> 'maybe'": 1, "date(F / 1000000, 'unixepoch')":
        "2020-11-25", "date(F / 1000)": "2020-11-25", "max(F)": micros})
    check(one, "avro", "day", {
        "date(F * 86400, 'unixepoch')": "2020-11-25", "F = 18591": 1,
        "F < now() / 86400000": 1, "date(F + 2440587.5)": "2020-11-25",
        "decoded ->> 'invalid' < now() - 1000": 1,
        "date(decoded ->> 'invalid')": "1970-01-01"})
    check(one, "proto", "country", {
        "F": '{"value":"DE"}', "F ->> 'value' = 'DE'": 1, "F is null": 0,
        "decoded ->> 'country.value' = 'DE'": 1, """F = '{"value":"DE"}'""": 1,
        "F = json_object('value', 'DE')": 1, """F like '%"DE"%'""": 1,
        "decoded ->> 'at.seconds' < unixepoch()": 1, "count(F)": 3,
        "decoded ->> 'took.nanos' > 5": 1, "F in (select F from T)": 1,
        "decoded ->> 'int32_n' = decoded ->> 'counts.0'": 1})
    check(one, "json", "country", {"F = 'DE'": 0})
    check(one, "json", "text", {"F > '2020-11-25 11:00'": 1,
                                "F = '2020-11-25T10:00:00Z'": 1})
    assert ask(one, "select f > ago('1h'), date(f) from (select F f from T)",
               field="timestamp_millis") == ([0, "2020-11-25"], "")
    assert decoded(one, "avro")[0] == AVRO_VALUE


@pytest.mark.parametrize("topic, field, use, answer", [
    *((*time, use, answer) for time in TIMES if "millis" not in time[1]
      for use, answer in [("X > ago('1h')", 0), ("date(X)", "2020-11-25")]),
    ("avro", "timestamp_millis", "X > '2020-11-25 09:00'", 1),
    ("avro", "timestamp_millis", "X > unixepoch()", 0),
    ("avro", "day", "X > ago('10000d')", 1),
    ("avro", "day", "date(X)", "2020-11-25"),
    ("avro", "day", "X = '2020-11-25'", 1),
    ("avro", "time_micros", "X > '10:30'", 0),
    ("avro", "time_millis", "time(X)", "10:00:00"),
    ("proto", "at", "X > '2030-01-01'", 0), ("proto", "at", "X > 2e9", 0),
    ("proto", "int32_n", "sum(X)", 9), ("proto", "int32_n", "max(X)", 3),
    ("proto", "country", "X = 'DE'", 1), ("proto", "took", "X > 2", 0),
    ("proto", "took", "sum(X)", 4.5)])
def test_a_field_of_a_subquery_gets_a_remedy_that_works(one, topic, field, use,
                                                        answer):
    query = f"select {use} from (select F as f from T)"
    fails = field == "at" and "ago" in use  # an object is not a time
    said = ask(one, query.replace("X", "f"), topic, field, int(fails))[1]
    remedy = re.search(r"write (.*) in place of f$", said, re.M)[1]
    assert ask(one, query.replace("X", remedy), topic, field) == ([answer], "")


@pytest.mark.parametrize("topic, query, remedy", [
    ("proto", "select decoded ->> 'took' > 1 from T",
     "((decoded ->> 'took' ->> 'seconds') + "),
    ("proto", "select decoded ->> 'int32_n' = decoded ->> 'order_id' from T",
     "(decoded ->> 'int32_n' ->> 'value')"),
    ("proto", "select 'DE' in (select decoded ->> 'country' from T)",
     "'value'"),
    ("avro", "select date(nullif(decoded ->> 'maybe', 0)) from T", "1000000"),
    ("proto", "select 1 from T order by decoded ->> 'int32_n'", "->> 'value'"),
    ("proto", "select decoded ->> 'at' as t from T order by 1", "'seconds'"),
    ("proto", "select sum(e.value) from records, json_each(decoded, '$.counts')"
     " e where topic = 'proto'", "(e.value ->> 'value')"),
    ("avro", "select e.value > now() from records, json_each(decoded, '$.list')"
     " e where topic = 'avro'", "(e.value / 1000)")])
def test_other_uses_get_a_warning(one, topic, query, remedy):
    assert remedy in ask(one, query, topic)[1]


def test_date_functions_take_milliseconds_of_plain_json(one):
    for field in "ms", "julian", "text", "digits":
        check(one, "json", field, {"date(F)": "2020-11-25",
                                   f"date(value ->> '{field}')": "2020-11-25",
                                   f"date(max(value ->> '{field}'))":
                                   "2020-11-25",
                                   f"date(json_extract(value, '$.{field}'))":
                                   "2020-11-25"})
    check(one, "json", "s", {
        "date(F, 'unixepoch')": "2020-11-25", "date(F * 1000)": "2020-11-25",
        "date(value ->> 'ms', 'unixepoch')": "2020-11-25",
        "date(value ->> 'zero')": "1970-01-01", "date(2459179)": "2020-11-25",
        "date(value ->> 'none')": None, "time(0.25)": "18:00:00",
        "date(F, 'auto')": "2020-11-25",
        "date(value ->> 'real')": "2020-11-25"})
    assert "'unixepoch'" in ask(one, "select date(F) from T", "json", "s")[1]
    assert "by 1000" in ask(one, "select date(F) from T", "json", "us")[1]


def test_a_time_may_be_declared_in_a_reference(one):
    inner = record("Inner", at=MICROS)
    one.registry.register("inner", inner)
    schema_id = one.registry.register(
        "outer-value", record(inner="Inner"),
        references=[{"name": "Inner", "subject": "inner", "version": 1}])
    fill(one, "outer", framed(schema_id, avro_bytes(MICROS, SECONDS * 10**6)))
    check(one, "outer", "inner.at", {"date(F)": "2020-11-25"})


def test_each_record_has_the_unit_of_its_own_schema(one):
    fill(one, "mixed", *(framed(
        one.registry.register(unit,
                              record(at=logical(f"timestamp-{unit}", "long"))),
        avro_bytes("long", SECONDS * count)) for unit,
                         count in PER_SECOND.items()))
    check(one, "mixed", "at", {"sum(date(F) = '2020-11-25')": 3})


def test_a_schema_whose_details_do_not_load_is_still_decoded(one):
    large = record(at="long", list=(array("int"), [0] * 450_000))
    schema_id = one.registry.register(
        "large", json.dumps(large, separators=(",", ":")))
    fill(one, "large",
         framed(schema_id, avro_bytes("long", SECONDS * 1000) + b"\0"))
    check(one, "large", "at", {"date(F)": "2020-11-25"})


def test_keys_are_converted_and_watched_too(one):
    one.run("topic", "create", "keyed", "--partitions", 1)
    with one.connect() as raw:
        calls.append(raw, "keyed", batch(
            [b'{"maybe": 1}'], key=read(one, "avro")[0][1]))
    check(one, "keyed", "maybe", {
        "date(decoded_key ->> 'maybe')": "2020-11-25", "date(F)": "1970-01-01"})
    query = "select f > now() from (select %s ->> 'maybe' f from T)"
    assert "key.maybe is a" in ask(one, query % "decoded_key", "keyed")[1]
    assert ask(one, query % "decoded", "keyed") == ([0], "")


def test_http_gives_the_same_answers_and_warnings(one):
    ports = re.findall(r":(\d+)", re.search(r"HTTP at (.*), data in",
                                            one.broker.log())[1])
    site, login = Site(int(ports[-1])), basic("ann")
    (one.path / "password").write_text(PASSWORD)
    one.run("user", "add", "ann", "--password-file", "password", "--read",
            "avro")
    inner = "select decoded ->> 'maybe' as f from records where topic = 'avro'"
    assert site.sql(inner.replace(" as f", " > ago('1h') as f"), login) == (
        200, [{"f": 0}] * 3)
    status, said = site.sql(f"select f > ago('1h') from ({inner})", login)
    assert status == 422 and "(f / 1000)" in str(said)


# --- views and plans ---

def plan(one, text):
    one.config("topics = { proto = {}, empty = {}, out = {} } " + text)
    out, said = one.spawn("plan").communicate(timeout=120)
    return " ".join((out + said).split())


@pytest.mark.parametrize("topic", ["proto", "empty"])
def test_the_plan_names_the_path_into_a_wrapper(one, topic):
    def view(field, test):
        return plan(one, f"""views = {{ v = {{ from = "{topic}",
            where = {{ ["value.{field}"] = {test} }} }} }}""")

    for field, test, part in [
            ("country", '"DE"', "value"), ("counts.0", "{ 1, 2 }", "value"),
            ("int32_n", "{ min = 1 }", "value"),
            ("at", "{ max = 5 }", "seconds")]:
        said = view(field, test)
        assert f'write "value.{field}.{part}"' in said
        assert "another type" not in said
    assert "warning" not in view("country.value", '"DE"').lower()
    assert "warning" not in view("country", "{ exists = true }").lower()
    for field in "int32_n", "int32_n.value":
        said = plan(one, f"""pipelines = {{ p = {{ from = "{topic}", to = "out",
            processor = {{ "window", sum = "{field}" }} }} }}""")
        assert ('write "int32_n.value' in said) == (field == "int32_n")
        said = plan(one, f"""topics.{topic}.partitioner =
            {{ "by-field", field = "{field}" }}""")
        assert ('write "int32_n.value' in said) == (field == "int32_n")


def test_a_wrapper_in_another_message_gives_no_warning(one):
    one.registry.register("two-value", """syntax = "proto3";
        import "google/protobuf/wrappers.proto";
        message A { google.protobuf.StringValue name = 1; }
        message B { string name = 1; }""", "PROTOBUF")
    assert "name.value" not in plan(one, """topics.two = {}
        views = { v = { from = "two", where = { ["value.name"] = "x" } } }""")


def test_a_view_of_a_wrapper_does_not_widen(one):
    one.config("""topics = { proto = {} } views = {
        outer_path = { from = "proto", where = { ["value.country"] = "DE" } },
        inner_path = { from = "proto", where = { ["value.country.value"] = "DE",
          ["value.at"] = { exists = true } } } }""")
    one.run("apply", "--yes")
    assert [len(one.consume(f"{v}_path")) for v in ("outer", "inner")] == [0, 3]
    for test, path in [("country=DE", "country.value"), ("at>5", "at.seconds"),
                       ("int32_n=0", "int32_n.value")]:
        out, said = one.run("consume", "proto", "--to", "end", "--where",
                            f"value.{test}")
        assert out == "" and f'write "value.{path}"' in said


# --- the encoder ---

def encode(one, topic, data, *flags, code=0):
    """The bytes behind the prefix of the new record, or the error."""
    said = one.run("produce", topic, "--encode", "--partition", 0, *flags,
                   data=data if isinstance(data, str) else json.dumps(data),
                   code=code)[1]
    return said if code else read(one, topic)[-1][1][5:]


def subject(one, topic, schema, kind="AVRO"):
    one.registry.register(f"{topic}-value", schema, kind)
    one.run("topic", "create", topic, "--partitions", 1)


@pytest.fixture(scope="module")
def standard(one):
    one.run("topic", "create", "standard", "--partitions", 1)
    return lambda *args, **how: encode(one, "standard", *args, **how)


@pytest.mark.parametrize("value", [
    SAMPLE, {"orderId": "7", "Other": "x", "innerSample": {"order_id": 1}},
    {"country": "", "paid": False, "int64N": "-9007199254740993",
     "doubleN": "Infinity", "counts": [0, 1]},
    *({"took": text} for text in ["2s", "-0.5s", "-1.000000001s", "0s",
                                  "315576000000s"]),
    {"mask": "a.fooBar,b"}, {"mask": ""},
    {"extra": {"a": True, "b": [1, None, {"c": "d"}, [], {}], "e": None}},
    {"extra": {"fields": {"a": 1}}}, {"extra": {"a": {"string_value": "x"}}},
    {"extra": {"fields": {"a": {"stringValue": "x"}}}},
    *({"anyValue": one} for one in [1.5, "x", False, [1], {"a": {}}]),
    {"list": [1, "a", [None]]}, {"list": []}, {"byName": {"a": None, "b": 2}}],
    ids=str)
def test_the_encoder_takes_standard_json(one, standard, value):
    assert one.Sample.FromString(standard(value)[1:]) == json_format.ParseDict(
        value, one.Sample())


def test_decoded_json_keeps_its_meaning(one, standard):
    wanted = json_format.ParseDict(
        {**SAMPLE, "extra": {"a": [1, None]}, "anyValue": "x", "mask": "a",
         "list": [True]}, one.Sample())
    standard(json_format.MessageToDict(wanted))
    own = decoded(one, "standard")[-1]
    assert own["any_value"] == {"string_value": "x"}
    assert one.Sample.FromString(standard(own)[1:]) == wanted
    own["anyValue"] = own.pop("any_value")
    assert one.Sample.FromString(standard(own)[1:]) == wanted


def test_a_decoded_struct_is_not_taken_for_plain_json(one, standard):
    standard({"extra": {"a": 1}})
    one.declare("edited", '"edit"')
    with one.connect() as raw:
        part = calls.produce(raw, "edited",
                             batch([read(one, "standard")[-1][1]]))
    assert "extra.fields.a.number_value" in part["ErrorMessage"]


def test_google_type_date(one):
    subject(one, "days", """syntax = "proto3"; import "google/type/date.proto";
        message M { google.type.Date day = 1; }""", "PROTOBUF")
    encode(one, "days", {"day": "2020-11-25"})
    check(one, "days", "day", {"date(F)": "2020-11-25", "F < '2020-12-01'": 1})
    query = "select X = '2020-11-25' from (select F as f from T)"
    said = ask(one, query.replace("X", "f"), "days", "day")[1]
    remedy = re.search("write (.*) in place", said)[1]
    assert ask(one, query.replace("X", remedy), "days", "day") == ([1], "")


def test_an_older_version_that_fits_as_before_is_still_chosen(one):
    one.registry.call("PUT", "/config/renamed-value", {"compatibility": "NONE"})
    text = 'syntax = "proto3"; message M { int32 %s; }'
    subject(one, "renamed", text % "orderId = 1", "PROTOBUF")
    one.registry.register("renamed-value", text % "order_id = 2", "PROTOBUF")
    assert encode(one, "renamed", {"orderId": 7}) == b"\0\x08\7"


def test_a_member_fills_only_one_field(one):
    subject(one, "alike", """syntax = "proto2"; message M {
        optional int32 a_b = 1; optional int32 aB = 2; optional int32 c_d = 3;
        }""", "PROTOBUF")
    assert encode(one, "alike", {"aB": 7, "cD": 1}) == b"\0\x10\7\x18\1"


def test_cells_fill_well_known_types(one, standard):
    data = standard(
        'country;doubleN;paid;took;Other;extra.a;extra.b;list;int32_n\n'
                    '007;1,5;TRUE;1.5s;x;1;007;[1];{"value":4}\n', "--csv")
    assert one.Sample.FromString(data[1:]) == json_format.ParseDict({
        "country": "007", "doubleN": 1.5, "paid": True, "took": "1.5s",
        "Other": "x", "extra": {"a": 1, "b": "007"}, "list": [1], "int32N": 4},
        one.Sample())
    assert standard("country.value,paid\nDE,\n", "--csv") == b"\0\x2a\4\n\2DE"
    assert standard("country\n{x\n", "--csv") == b"\0\x2a\4\n\2{x"
    assert "thousands" in standard("int32_n\n1.250\n", "--csv", code=1)


@pytest.mark.parametrize("value, reason", [
    ({"at": {"seconds": SECONDS * 1000}}, '"at": .* if it counts milliseconds'),
    ({"at": {"seconds": -62135596801}}, "years 1 to 9999"),
    ({"at": "0000-12-31T00:00:00Z"}, "years 1 to 9999"),
    ({"at": {"nanos": 10**9}}, "nanos"), ({"at": {"nanos": -1}}, "nanos"),
    ({"took": {"seconds": 1, "nanos": -1}}, "nanos"),
    ({"took": "315576000001s"}, "10,000 years"),
    *(({"took": text}, '"took": expected a Duration') for text in [
        "1.5", "s", "1.0000000001s", "1ms", "1e3s", "9" * 30 + "s", 5]),
    ({"orderId": 1, "order_id": 2}, '"orderId": .* also has "order_id"'),
    ({"orderId": 1, "ordrId": 2}, '"ordrId": the schema has no such'),
    ({"country": 5}, "expected a string"), ({"extra": 5}, "expected an object"),
    ({"country": {"valu": "x"}}, 'did you mean "value"')], ids=str)
def test_the_encoder_refuses(standard, value, reason):
    assert re.search(reason, standard(value, code=1))


def test_the_encoder_takes_only_times_that_fastavro_reads(one):
    fields = {"ms": logical("timestamp-millis", "long"), "us": MICROS,
              "day": logical("date", "int"),
              "clock": logical("time-millis", "int"),
              "fine": logical("time-micros", "long")}
    schema = record(**{name: (["null", kind], None)
                       for name, kind in fields.items()})
    subject(one, "ranges", schema)
    first, end = -62135596800, 253402300800
    for name, low, high in [
            ("ms", first * 1000, end * 1000),
            ("us", first * 10**6, end * 10**6),
            ("day", first // 86400, end // 86400), ("clock", 0, 86400_000),
            ("fine", 0, 86400 * 10**6)]:
        for good, bad in (low, low - 1), (high - 1, high):
            fastavro.schemaless_reader(io.BytesIO(
                encode(one, "ranges", {name: good})), schema)
            assert f'field "{name}"' in encode(one, "ranges", {name: bad},
                                               code=1)
    for name, number, unit in [
            ("ms", SECONDS * 10**6, "microseconds"),
            ("day", SECONDS, "seconds"),
            ("us", SECONDS * 10**9, "nanoseconds"),
            ("day", SECONDS * 1000, "milliseconds"),
            ("clock", 36 * 10**9, "microseconds")]:
        assert f"if it counts {unit}" in encode(one, "ranges", {name: number},
                                                code=1)
    for name, number, unit in [("ms", SECONDS, "seconds"),
                               ("us", SECONDS * 1000, "milliseconds")]:
        assert f"to count {unit}" in encode(
            one, "ranges", f"{name}\n{number}\n", "--csv", code=1)
    data = encode(one, "ranges", f"ms,us,clock\n{SECONDS}000,0,5\n", "--csv")
    assert fastavro.schemaless_reader(io.BytesIO(data), schema)["ms"] == (
        datetime.datetime(2020, 11, 25, 10, tzinfo=UTC))


def test_a_default_need_not_be_a_valid_time(one):
    subject(one, "unset", record(at=(logical("time-millis", "int"), -1)))
    assert encode(one, "unset", {}) == b"\1"
