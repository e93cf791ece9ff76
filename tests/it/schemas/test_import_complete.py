"""tidemark schema import copies everything, or says that it did not."""
import hashlib
import json
import uuid

import pytest

from other_registry import Apicurio, Confluent, Raw, mock
from registries import body, record, serving_registry

pytestmark = pytest.mark.ours


@pytest.fixture
def site(tmp_path):
    with serving_registry(tmp_path) as one:
        yield one


def run(site, source, *flags, code=0):
    with mock(source) as url:
        return site.run("schema", "import", url, *flags, code=code)


def run_long(site, source, code):
    """Standard error of an import that may take minutes."""
    with mock(source) as url:
        process = site.spawn("schema", "import", url)
        told = process.communicate(timeout=1000)[1]
    assert process.returncode == code, told
    return told


def counts(site, source, code=0):
    """The row of --json, and standard error."""
    out, told = run(site, source, "--json", code=code)
    return json.loads(out), told


def next_id(site):
    return site.registry.register("next", record(age="int"))


def assert_same(site, source):
    assert {(one["subject"], one["version"], one["id"], "deleted" in one)
            for one in site.registry.get("/schemas?deleted=true")} == {
        (name, n, number, (name, n) in source.deleted)
        for name, ids in source.subjects.items()
        for n, number in enumerate(ids, 1)}


def throttle(seconds):
    return Raw(f"HTTP/1.1 429 X\r\nretry-after: {seconds}\r\n\r\n".encode())


def test_cut_lists_are_completed_by_ids(site):
    source = Apicurio([2, 3, 20, 10, 1, 21, 200], limit=3)
    source.add("twin", 2)  # it has no id of its own
    for number in 30, 31, 32, 33, 3:
        source.add("s2", number)
    source.deleted = {("s2", 2), ("s2", 5), ("s21", 1)}
    source.add("far", 5000)
    source.add("s3", 34, schema=json.dumps(record(r="R5000")), references=[
        {"name": "R5000", "subject": "far", "version": 1}])
    row, told = counts(site, source)
    assert row == {"subjects": 9, "copied": 15, "present": 0, "failed": 0,
                   "highest_id": 5000, "reserved": 0, "levels": 1,
                   "ignored_levels": 9}
    assert told.count("warning") == 1 and "more than 250 from" in told
    assert_same(site, source)
    assert next_id(site) == 105_001


def test_a_refused_list_of_an_ids_subjects_is_reported(site):
    source = Apicurio([1, 2, 3, 4], limit=3)
    source.add("twin", 2)
    source.before = {"/schemas/ids/2/versions": 403}.get
    row, told = counts(site, source, code=1)
    assert row["copied"] == 4 and "403" in told


def test_a_subject_without_a_level_gets_none(site):
    source = Confluent([1])
    source.before = {"/config/s1": {"normalize": True}}.get
    assert counts(site, source)[0]["levels"] == 1
    site.registry.call("PUT", "/config", {"compatibility": "NONE"})
    assert site.registry.get("/config/s1") == {"compatibilityLevel": "NONE",
                                               "normalize": True}


def test_pages_are_read_and_wide_gaps_cost_few_requests(site):
    source = Confluent([100_001, 100_002, 100_003, 100_004, 900_000], limit=2)
    for number in 100_005, 2_000_000, 5_000_000:
        source.add("s100001", number)
    assert run(site, source) == (
        "5 subjects: 8 versions copied, 0 already here, 0 failed\n"
        "1 compatibility level copied\n", "")
    assert_same(site, source)
    assert source.requests < 1000
    assert next_id(site) == 5_000_001


@pytest.mark.slow
@pytest.mark.timeout(1100)
def test_ten_thousand_subjects(site):
    source = Apicurio([*range(1, 1001), *range(2001, 11_001)])
    assert "more than 10000 from" in run_long(site, source, code=0)
    assert_same(site, source)
    assert source.requests < 90_000


@pytest.mark.slow
@pytest.mark.timeout(1100)
def test_the_search_ends_if_every_id_exists(site):
    source = Apicurio([1])
    source.before = lambda path: (
        403 if path.startswith("/schemas") and len(path) < 20 else None)
    assert "too many ids" in run_long(site, source, code=1)


def test_a_round_list_that_cannot_be_verified_is_reported(site):
    source = Confluent([1])
    source.before = {"/subjects": ["s1"] * 500,
                     "/schemas/ids/1/versions": 404}.get
    assert "limit for lists" in run(site, source, code=1)[1]


def test_ids_without_a_subject_are_reserved_until_they_get_one(site):
    source = Apicurio([1, 2, 3, 50])
    del source.subjects["s2"], source.uses[2]
    del source.subjects["s50"]  # as in another group of Apicurio
    out, told = run(site, source, code=1)
    assert "2 versions copied" in out and "2 ids reserved" in out
    assert "incomplete" in out
    assert "copy id 2: " in told and "copy id 50: " in told
    assert next_id(site) > 50
    source.add("a", 2)
    source.add("b", 50)
    assert counts(site, source)[0]["copied"] == 2
    del source.subjects["a"]  # the cluster has its id now
    assert counts(site, source)[0]["failed"] == 0


def test_items_that_the_login_may_not_read_are_reported(site):
    source = Confluent([1, 2, 3, *range(9000, 9020)])
    source.before = {
        "/subjects": ["s1", "s2", "s3"], "/subjects/s2/versions": 403,
        "/config/s3": 403,
        **{f"/schemas/ids/{n}": 403 for n in (2, *range(9000, 9020))}}.get
    row, told = counts(site, source, code=1)
    assert (row["copied"], row["reserved"], row["failed"]) == (2, 21, 23)
    assert 'subject "s2"' in told and "copy /config/s3" in told
    assert told.count("may read all subjects") == len(told.splitlines()) == 12
    assert next_id(site) == 9020


def test_a_login_that_sees_no_subject_is_noticed(site):
    source = {"/subjects": [], "/schemas/ids/100001": 403}
    assert "copy id 100001" in run(site, source, code=1)[1]


def test_a_failed_search_still_copies_the_listed_versions(site):
    for status in 403, 500:
        source = Apicurio([status])
        source.before = lambda path, status=status: (
            status if path.startswith("/schemas") else None)
        out, told = run(site, source, "--timeout", "1s", code=1)
        assert "1 version copied" in out and "may have left out" in told
        assert source.requests < 30
    assert next_id(site) > 100_000


def test_a_source_that_changes_meanwhile(site):
    def change(path):
        if path == "/subjects/s1/versions/1":
            source.add("early", 4)
            del source.subjects["s2"], source.schemas[2]
        elif path == "/subjects/s3/versions/1":
            del source.subjects["s3"], source.schemas[3]
        elif path == "/schemas/ids/5" and site.registry.get("/subjects"):
            source.add("late", 5)
            source.add("late", 6)

    source = Apicurio([1, 2, 3])
    source.before = change
    told = run(site, source, code=1)[1]
    for text in 'subject "s2"', 'version 1 of "s3"', "the ids from 5":
        assert text in told
    assert site.registry.get("/subjects") == ["early", "s1"]
    site.registry.get("/config/s1", code=40408)
    source.before = {}.get
    assert run(site, source)[1] == ""
    assert_same(site, source)


def test_ids_that_appear_during_the_copy_are_reserved(site):
    source = Confluent([1])
    source.before = lambda path: (
        body('"int"') if site.registry.get("/subjects") else None)
    assert "stop registrations" in run(site, source, code=1)[1]
    assert next_id(site) > 100_000


def test_temporary_failures_are_retried(site):
    source = Confluent([1, 2])
    source.before = lambda path: faults.pop(path, None)
    faults = {
        "/subjects": Raw(), "/config": throttle(1), "/config/s1": 503,
        "/config/s2": throttle("Fri, 31 Dec 1999 23:59:59 GMT"),
        "/subjects/s1/versions": Raw(), "/schemas/ids/3": 502,
        "/subjects/s2/versions/1":
            Raw(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{")}
    told = run(site, source)[1]
    assert told.startswith("retrying in 1 s: ") and "warning" not in told
    assert not faults
    assert_same(site, source)


def test_lasting_failures_end_with_their_own_advice(site):
    source = Confluent([1])
    for page, advice in ((throttle(10 ** 30), "limits its requests"),
                         (500, "is healthy"), (Raw(), "is healthy")):
        source.before = {"/config/s1": page}.get
        told = run(site, source, "--timeout", "2s", code=1)[1]
        assert advice in told and "check the URL" not in told
    assert "give the URL" in run(site, {"/subjects": 405}, code=1)[1]
    assert site.registry.get("/subjects") == []


def test_none_is_stored_only_if_it_is_the_subjects_own_level(site):
    source = Apicurio([1, 2])
    source.levels["s2"] = "FORWARD"
    out, told = run(site, source)
    assert "2 compatibility levels copied" in out and told == ""
    assert "ignored the level NONE of 1 subject:" in out
    site.registry.register("s1", record("R1", euros="int"), code=40901)
    assert site.registry.get("/config/s2") == {"compatibilityLevel": "FORWARD"}

    older = Apicurio([1, 2])
    older.before = {"/config/s2": 404}.get
    for source in Confluent([1]), older:
        source.levels["s1"] = "NONE"
        assert counts(site, source)[0]["levels"] == 2
        assert site.registry.call("DELETE", "/config/s1") == {
            "compatibilityLevel": "NONE"}


def test_an_earlier_incomplete_import_is_repaired(site):
    earlier = Confluent([1, 2, 3])
    earlier.levels = dict.fromkeys(earlier.subjects, "NONE")
    run(site, earlier)
    assert site.registry.register("s4", record("R4", age="int")) == 4
    source = Apicurio([1, 2, 3, 4, 5], limit=3)
    source.add("user", 6, schema=json.dumps(record(r="R4")), references=[
        {"name": "R4", "subject": "s4", "version": 1}])
    row, told = counts(site, source, code=1)
    assert (row["copied"], row["present"], row["failed"]) == (1, 3, 2)
    for text in ("id 4 belongs to another schema", "are misread",
                 '"user": it refers to', "kept the level NONE of 3"):
        assert text in told
    assert site.registry.get("/config/s1") == {"compatibilityLevel": "NONE"}
    site.registry.get("/schemas/ids/6", code=40403)
    assert next_id(site) > 6


def test_versions_are_copied_without_metadata_and_guids(site):
    source = Confluent()
    source.add("a", 1, metadata={"properties": {"confluent:version": "1"}})
    assert run(site, source)[1] == ""
    source.add("b", 4, schema='"int"',
               guid=str(uuid.UUID(bytes=hashlib.md5(b'"int"').digest())))
    assert run(site, source)[1] == ""
    for number in 2, 3:  # only their metadata differs
        source.add("a", number, schema=source.schemas[1]["schema"], guid="g",
                   metadata={"properties": {"owner": str(number)}})
    metadata, guids = run(site, source)[1].splitlines()
    assert 'metadata of 2 versions, such as version 2 of "a"' in metadata
    assert guids.startswith("warning: some guids were not copied")
    assert_same(site, source)
