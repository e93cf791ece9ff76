"""The routes of the schema registry, and their errors."""
import json
import pathlib
from concurrent.futures import ThreadPoolExecutor

import pytest
from registries import body, record, serving_registry

pytestmark = pytest.mark.ours


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("api")) as one:
        yield one.registry


@pytest.fixture
def fresh(tmp_path):
    with serving_registry(tmp_path) as one:
        yield one


@pytest.fixture
def name(topic):
    """A subject that is also the name of an Avro record."""
    return "".join(c if c.isalnum() else "_" for c in topic)


def grown(name, count):
    return record(name, **{f"f{n}": ("int", 0) for n in range(count)})


def reference(subject, version=1):
    return [{"name": subject, "subject": subject, "version": version}]


def test_a_schema_is_served_by_id_and_by_version_after_a_kill(fresh):
    api = fresh.registry
    text = json.dumps(grown("A", 1), indent=2)
    assert api.get("/subjects") == api.get("/schemas") == []
    guid = "f65a5595-322c-31bd-2c93-922f00000001"  # stored records have it
    first = {"subject": "a", "version": 1, "id": 1, "guid": guid,
             "schema": text}
    assert api.call("POST", "/subjects/a/versions", {"schema": text}) == first
    assert api.register("a", grown("A", 2)) == 2
    assert api.register("b/c ü", grown("A", 1)) == 1
    fresh.broker.kill()
    fresh.broker.restart()
    assert api.get("/subjects") == ["a", "b/c ü"]
    assert api.get("/subjects?subjectPrefix=b%2Fc+") == ["b/c ü"]
    assert api.get("/subjects/a/versions") == [1, 2]
    assert api.get("/subjects/a/versions/1") == first
    assert api.call("POST", "/subjects/a?normalize=True&deleted=False",
                    body(grown("A", 1))) == first
    assert api.get("/subjects/a/versions/-1")["id"] == 2
    assert api.get("/subjects/a/versions/latest/schema") == grown("A", 2)
    assert api.get("/schemas/ids/1?subject=other") == {"guid": guid,
                                                       "schema": text}
    assert api.request("GET", "/schemas/ids/1/schema") == (200, text.encode())
    assert api.get("/schemas/ids/1/subjects") == ["a", "b/c ü"]
    assert api.get("/schemas/ids/2/versions") == [
        {"subject": "a", "version": 2}]
    assert api.get("/schemas/types") == ["AVRO", "JSON", "PROTOBUF"]
    for query, ids in (("", [1, 2, 1]), ("latestOnly=true", [2, 1]),
                       ("offset=1&limit=1", [2]), ("limit=-1", [1, 2, 1])):
        assert [one["id"] for one in api.get(f"/schemas?{query}")] == ids
    assert api.register("a", grown("A", 3)) == 3


def test_no_thread_runs_before_the_first_request(fresh):
    def threads():
        tasks = pathlib.Path(f"/proc/{fresh.broker.pid()}/task")
        return {path.read_text().strip() for path in tasks.glob("*/comm")}

    assert "registry" not in threads()
    fresh.registry.get("/subjects")
    assert "registry" in threads()


@pytest.mark.parametrize("method,target,content,code", [
    ("GET", "/associations/resources/-/t", None, 404),
    ("PUT", "/subjects", {}, 40501),
    ("GET", "/subjects/missing/versions", None, 40401),
    ("POST", "/subjects/missing", body('"int"'), 40401),
    ("DELETE", "/subjects/missing", None, 40401),
    ("GET", "/subjects/known/versions/2", None, 40402),
    ("POST", "/subjects/known", body('"long"'), 40403),
    ("GET", "/schemas/ids/99999999999999999999", None, 40403),
    ("GET", "/schemas/ids/%ff", None, 40403),
    ("GET", "/config/known", None, 40408),
    ("GET", "/mode/known", None, 40409),
    ("POST", "/subjects/known/versions", body('"string"'), 40901),
    ("POST", "/subjects/known/versions", body({}, "JSON"), 40901),
    ("POST", "/subjects/x/versions", b"{", 40001),
    ("POST", "/subjects/x/versions", b'{"schema":"\xff"}', 40001),
    ("POST", "/subjects/x/versions", {"schema": {"type": "int"}}, 42201),
    ("POST", "/subjects/x/versions", body('"int"', "XML"), 42201),
    ("POST", "/subjects/x/versions", body('"int"', references=[1]), 42201),
    ("POST", "/subjects/x/versions",
     body('"int"', references=reference("missing")), 42201),
    ("POST", "/subjects/x/versions",
     body({}, "JSON", references=reference("known")), 42201),
    ("GET", "/subjects/known/versions/0", None, 42202),
    ("POST", "/subjects/x/versions", body('"int"', version=5), 42202),
    ("PUT", "/config/known", {"compatibility": "SOME"}, 42203),
    ("PUT", "/mode/known", {}, 42204),
    ("POST", "/subjects/x/versions", body('"int"', id=777777), 42205),
    ("POST", "/subjects/a%00b/versions", body('"int"'), 42208),
    ("POST", "/subjects/*/versions", body('"int"'), 42208),
    ("POST", "/subjects/x/versions", body('"int"' + " " * 2**20), 42209),
    ("POST", "/subjects/x/versions",
     body('"int"', ruleSet={"domainRules": [{"name": "encrypt"}]}), 42210),
    ("PUT", "/config/x", {"compatibility": "FULL", "alias": "y"}, 42210),
])
def test_each_error_has_its_code(api, method, target, content, code):
    api.register("known", '"int"', metadata={"tags": {}}, ruleSet=None)
    assert api.call(method, target, content, code)
    api.get("/subjects/x/versions", 40401)


@pytest.mark.parametrize("level,accepted", [
    ("NONE", "abcde"), ("BACKWARD", "acd"), ("FORWARD", "bcd"), ("FULL", "cd"),
    ("BACKWARD_TRANSITIVE", "ad"), ("FORWARD_TRANSITIVE", "bd"),
    ("FULL_TRANSITIVE", "d")])
def test_each_level_compares_its_versions(api, name, level, accepted):
    api.register(name, record(n="long", old=("int", 0)))
    api.register(name, record(n="long"))
    api.call("PUT", f"/config/{name}", {"compatibility": level})
    for key, schema in {"a": record(n="double"), "b": record(n="int"),
                        "c": record(n="long", old=("string", "")),
                        "d": record(n="long", new=("int", 0)),
                        "e": record(n="string")}.items():
        verdict = api.call(
            "POST", f"/compatibility/subjects/{name}/versions?verbose=true",
            body(schema))
        assert verdict["is_compatible"] == (key in accepted), key
        assert (verdict["messages"] == []) == (key in accepted)
        if key not in accepted:
            assert verdict["messages"][0] in api.register(name, schema,
                                                          code=40901)
    assert api.call("POST", f"/compatibility/subjects/{name}/versions/2", body(
        record(n="long", old=("string", "")))) == {"is_compatible": True}


def test_a_subject_overrides_the_default_level_and_mode(fresh):
    api = fresh.registry
    assert api.get("/config") == {"compatibilityLevel": "BACKWARD"}
    assert api.call("PUT", "/config", {"compatibility": "none"}) == {
        "compatibility": "NONE"}
    assert api.get("/config/a?defaultToGlobal=true") == {
        "compatibilityLevel": "NONE"}
    assert [api.register("a", t) for t in ('"int"', '"string"')] == [1, 2]
    api.call("PUT", "/mode", {"mode": "READONLY"})
    assert api.register("a", '"int"') == 1
    api.register("a", '"null"', code=42205)
    api.call("DELETE", "/subjects/a", code=42205)
    api.call("PUT", "/config/a", {"compatibility": "FULL"}, 42205)
    api.call("PUT", "/mode/a", {"mode": "READWRITE"})
    api.call("PUT", "/config/a", {"compatibility": "FULL"})
    api.register("a", '"null"', code=40901)
    assert api.call("DELETE", "/config/a") == {"compatibilityLevel": "FULL"}
    assert api.register("a", '"null"') == 3
    assert api.get("/subjects") == ["a"]


def test_a_deletion_is_soft_and_then_permanent(api, name):
    ids = [api.register(name, grown(name, n)) for n in (1, 2, 3)]
    subject = f"/subjects/{name}"
    api.call("DELETE", f"{subject}/versions/3?permanent=true", code=40407)
    assert api.call("DELETE", f"{subject}/versions/latest") == 3
    api.call("DELETE", f"{subject}/versions/3", code=40406)
    assert api.get(f"{subject}/versions") == [1, 2]
    assert api.get(f"{subject}/versions/3?deleted=true")["deleted"]
    assert api.get(f"/schemas/ids/{ids[2]}/versions") == []
    assert api.register(name, grown(name, 3)) == ids[2]
    assert api.call("DELETE", f"{subject}/versions/3?permanent=true") == 3
    api.call("DELETE", f"{subject}?permanent=true", code=40405)
    assert api.call("DELETE", subject) == [1, 2, 4]
    api.call("DELETE", subject, code=40404)
    assert name not in api.get("/subjects")
    assert name in api.get("/subjects?deleted=true")
    assert api.get(f"/schemas/ids/{ids[2]}/schema") == grown(name, 3)
    assert api.call("DELETE", f"{subject}?permanent=true") == [1, 2, 4]
    assert "deleted permanently: register the same schema again" in api.get(
        f"/schemas/ids/{ids[2]}", 40403)
    assert api.register(name, grown(name, 4)) > ids[2]
    assert api.register(name, grown(name, 1)) == ids[0]


def test_a_referenced_version_cannot_be_deleted(api, name):
    api.register(name, grown(name, 1))
    outer = api.register(f"{name}-outer", record(inner=name),
                         references=reference(name, -1))
    assert api.get(f"/schemas/ids/{outer}")["references"] == reference(name)
    assert api.get(f"/subjects/{name}/versions/1/referencedby") == [outer]
    for query in ("", "?permanent=true"):
        assert f"{name}-outer" in api.call(
            "DELETE", f"/subjects/{name}{query}", code=42206)
        api.call("DELETE", f"/subjects/{name}-outer{query}")
        api.call("DELETE", f"/subjects/{name}{query}")


def test_a_reference_counts_by_its_content(api, name):
    def register(subject, inner):
        api.register(subject, inner)
        return api.register(f"{name}-outer", record(inner=name), references=[
            {"name": name, "subject": subject, "version": 1}])

    outer = register(f"{name}-a", grown(name, 1))
    assert register(f"{name}-b", grown(name, 1)) == outer
    assert register(f"{name}-c", grown(name, 2)) != outer
    api.call("DELETE", f"/subjects/{name}-outer")
    api.call("DELETE", f"/subjects/{name}-a")
    assert register(f"{name}-b", grown(name, 1)) == outer
    assert api.get(f"/subjects/{name}-b/versions/1/referencedby") == [outer]


def test_an_import_chooses_ids_but_cannot_change_one(fresh):
    api = fresh.registry
    api.call("PUT", "/mode", {"mode": "IMPORT"})
    for _ in range(2):
        assert api.register("a", '"int"', id=70, version=4) == 70
        assert api.register("a", '"string"', id=9, version=2) == 9
        assert api.register("b", '{"type":"int"}', id=71) == 71
    assert api.get("/subjects/a/versions") == [2, 4]
    api.register("c", '"null"', code=42205)
    api.register("a", '"null"', id=72, version=4, code=42205)
    api.call("DELETE", "/subjects/a")
    api.call("DELETE", "/subjects/a?permanent=true")
    api.register("c", '"null"', id=70, code=42205)
    assert api.call("PUT", "/schemas/ids/99/reserved", {}) == {"id": 99}
    api.call("DELETE", "/mode")
    fresh.broker.restart()
    assert api.register("b", '"int"') == 71
    assert api.register("c", '"null"') == 100


def test_concurrent_registrations_get_one_id_for_each_schema(api, name):
    with ThreadPoolExecutor(20) as pool:
        ids = list(pool.map(
            lambda n: api.register(name, grown(name, n // 2)), range(60)))
    assert ids[0::2] == ids[1::2]
    assert len(set(ids)) == 30
    assert api.get(f"/subjects/{name}/versions") == list(range(1, 31))


def test_a_full_registry_refuses_until_a_version_is_removed(fresh):
    api = fresh.registry
    for n in range(70):
        big = body({**record(f"R{n}"), "doc": "x" * 1_040_000})
        if api.request("POST", f"/subjects/s{n}/versions", big)[0] != 200:
            break
    assert "is full" in api.call("POST", "/subjects/z/versions", big, 42209)
    assert "offset and limit" in api.get("/schemas", 42209)
    api.call("DELETE", "/subjects/s1")
    api.call("DELETE", "/subjects/s1?permanent=true")
    assert api.call("POST", "/subjects/z/versions", big)["id"] == n + 1
