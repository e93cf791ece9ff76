"""tidemark schema import, from one of our registries and from a mock."""
import base64
import socket

import pytest

from keys import certificate
from other_registry import mock
from registries import body, record, serving_registry
from waiting import until

pytestmark = pytest.mark.ours

ALL = "/schemas?deleted=true&original=true"
ODD = "z/ü %2F?&+"
# The descriptor of `syntax = "proto3"; message M {}`.
DESCRIPTOR = base64.b64encode(b'\n\x01m"\x03\n\x01Mb\x06proto3').decode()


@pytest.fixture
def source(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("source")) as one:
        yield one.registry


@pytest.fixture
def site(tmp_path):
    with serving_registry(tmp_path) as one:
        yield one


def pages_of(**versions):
    """The pages of a registry whose subjects have one version each."""
    pages = {"/subjects": list(versions)}
    for name, version in versions.items():
        pages[f"/subjects/{name}/versions"] = [1]
        pages[f"/subjects/{name}/versions/1"] = version
    return pages


def refer(name, subject):
    return [{"name": name, "subject": subject, "version": 1}]


def copy(site, url, *flags):
    """The numbers of copied versions, and of those that were there."""
    [row] = site.rows("schema", "import", url, *flags)
    return row["copied"], row["present"]


def refused(site, url, *flags, code=1):
    return site.run("schema", "import", url, *flags, code=code)[1]


def test_all_is_copied_and_a_second_run_adds_the_changes(source, site):
    assert copy(site, source.url) == (0, 0)
    source.call("PUT", "/config", {"compatibility": "NONE"})
    for kind in "int", "string", "boolean", "bytes":
        source.register("users", record(id=kind))
    for number in "1", "1?permanent=true", "4":
        source.call("DELETE", f"/subjects/users/versions/{number}")
    source.register("same", record(id="string"))
    source.register("json", {"type": "integer"}, "JSON")
    source.register(ODD, DESCRIPTOR, "PROTOBUF")
    source.register(
        "proto", 'syntax = "proto3"; import "m"; message N { M m = 1; }',
        "PROTOBUF", references=refer("m", ODD))
    source.register("part", record("Part"))
    source.register("car", record(p="Part"), references=refer("Part", "part"))
    source.call("PUT", "/config/users", {"compatibility": "FULL"})
    source.call("PUT", "/mode/users", {"mode": "READONLY"})
    before = source.get(ALL)

    assert copy(site, source.url + "/") == (9, 0)
    assert site.registry.get(ALL) == source.get(ALL) == before
    site.registry.get("/config/json", code=40408)

    source.call("DELETE", "/subjects/car")
    source.call("DELETE", "/subjects/part")
    source.register("json", {"type": "number"}, "JSON")
    source.call("PUT", "/mode/json", {"mode": "READWRITE"})
    source.call("PUT", "/mode", {"mode": "READONLY"})
    assert copy(site, source.url) == (1, 9)
    for target in (ALL, "/config", "/config/users", "/mode", "/mode/users",
                   "/mode/json"):
        assert site.registry.get(target) == source.get(target)

    site.registry.call("DELETE", "/subjects/json/versions/1")
    out, warnings = site.run("schema", "import", source.url)
    assert out == ("7 subjects: 0 versions copied, 10 already here, 0 failed\n"
                   "2 compatibility levels copied\n")
    assert "is now READONLY" in warnings and "stays deleted" in warnings


def test_a_conflict_is_found_before_anything_is_copied(site):
    site.registry.register("ours", '"int"')
    site.registry.register("gone", '"long"')
    for query in "", "?permanent=true":
        site.registry.call("DELETE", f"/subjects/gone{query}")
    before = site.registry.get(ALL)
    car = body(record(p="Part"), references=refer("Part", "a"))
    for schema in body('"string"'), car:
        for subject, number, message in (
                ("b", 1, "id 1 belongs"), ("b", 2, "id 2 belongs"),
                ("ours", 9, "has the id 1 here")):
            with mock(pages_of(a=body(record("Part"), id=7),
                               **{subject: {**schema, "id": number}})) as url:
                told = refused(site, url)
            assert message in told and "before producers register" in told
            assert "nothing was copied" in told and "delete" not in told
    assert site.registry.get(ALL) == before
    assert site.registry.register("next", '"bytes"') == 10


def test_each_omission_is_reported_and_keeps_its_id(site):
    bad = {"rules": body('"long"', id=90, ruleSet={"domainRules": [{"a": 1}]}),
           "broken": body("{", id=3), "zero": body('"bytes"', id=0),
           "huge": body(" " * 2_000_000, id=5),
           "xml": body("<a/>", "XSD", id=8),
           "loop": body(record(), id=4, references=refer("User", "loop"))}
    pages = pages_of(**bad, good=body('"int"', id=2, ruleSet=None))
    pages["/subjects"] += [":.test:a", "lost"]
    pages["/config/good"] = {"compatibilityLevel": "FULL", "alias": "other"}
    with mock(pages) as url:
        out, told = site.run("schema", "import", url, code=1)
    assert "1 version copied, 0 already here, 9 failed" in out
    for name in *bad, ":.test:a", "lost", "ruleSet", "alias":
        assert f'"{name}"' in told
    assert site.registry.get("/subjects") == ["good"]
    assert site.registry.get("/config/good") == {"compatibilityLevel": "FULL"}
    assert site.registry.register("next", '"bytes"') == 91


@pytest.mark.parametrize(
    "count", [100, pytest.param(2000, marks=pytest.mark.slow)])
def test_a_killed_import_is_resumed(source, site, count):
    for n in range(count):
        source.register(f"s{n * 2 // 3}", record(id=("int", n)))
    with site.spawn("schema", "import", source.url) as process:
        until(lambda: site.registry.get("/subjects"), 120)
        process.kill()
    assert site.registry.register("z", '"int"') == count + 1
    out, progress = site.run("schema", "import", source.url)
    assert " 0 already here" not in out
    assert progress.count("copying version") == count // 500
    assert site.registry.get(ALL)[:-1] == source.get(ALL)
    assert [row["subject"] for row in
            site.rows("schema", "list", "s")] == source.get("/subjects")


def test_https_and_a_login(site):
    pem = certificate(site.path, "source", "127.0.0.1")
    (site.path / "pw").write_text("sé:cret\r\n", encoding="utf-16")
    login = "Basic " + base64.b64encode("ann:sé:cret".encode()).decode()
    flags = "--ca", pem, "--password-file", "pw", "--user"
    with mock(pages_of(a=body('"int"', id=5)), pem, login) as url:
        assert "certificate is not trusted" in refused(site, url)
        assert "needs both" in refused(site, url, "--user", "ann", code=2)
        for told in (refused(site, url, *flags, "bob"),
                     refused(site, url.replace("//", "//a:secret@"), code=2)):
            assert "--password-file" in told and "cret" not in told
        assert copy(site, url, *flags, "ann") == (1, 0)


def test_a_wrong_source_is_named_and_changes_nothing(site):
    good = pages_of(a=body('"int"', id=1), b=body('"long"', id=2))
    other = "does not answer like a schema registry"
    for path, page, message in (
            ("/subjects", 404, other), ("/subjects", b"<html>", other),
            ("/subjects", {}, other), ("/subjects", [1], other),
            ("/subjects/b/versions/1", {}, other),
            ("/subjects", 403, "may read all subjects"),
            ("/config/b", 401, "check --user")):
        with mock({**good, path: page}) as url:
            [told] = refused(site, url).splitlines()
        assert url + path in told and message in told
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        assert "Connection refused" in refused(site, url)
        silent.listen()
        assert "did not answer in 2 s" in refused(site, url, "--timeout", "2s")
        assert "give one URL" in refused(site, url[7:], code=2)
    assert site.registry.get("/subjects") == []
