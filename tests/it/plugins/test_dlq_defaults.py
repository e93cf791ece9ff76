"""With default settings, a dead letter is not changed, lost or doubled."""
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from confluent_kafka import Consumer, TopicPartition

import calls
import share
from records import batch
from secure import BOSS, running
from serving import Serving, serving
from share import REJECT
from viewing import put
from waiting import until

pytestmark = pytest.mark.ours

DAY = 86_400_000
CENTS = """return { api = 1, on_produce = function(r)
  local set = { total = r:json("total") * 100, %s = "EUR" }
  return tm.json.edit(r.value, { set = set })
end }"""
PLUGINS = {
    "misspelt": CENTS % "curency",
    "cents": CENTS % "currency",
    "place": """return { api = 1, partition = function(_, _, _, r)
      if not r:json("currency") then return tm.dead_letter("no currency") end
    end }""",
    "copy": "return { api = 1, on_record = function() tm.emit {} end }",
    "any": "return { api = 1, route = function() end }",
    "upper": """return { api = 1,
      on_produce = function(r) return r.value:upper() end }""",
}
SCHEMA = """serializers = { { "json-schema", on_error = "dead_letter",
  schema = { required = { "currency" } } } }"""
PARTITIONER = 'partitioner = { "place", on_error = "dead_letter" }'


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Serving]:
    with serving(tmp_path_factory.mktemp("letters"), PLUGINS) as started:
        yield started


def declare(site: Serving, topic: str, keys: str, more: str = "") -> None:
    site.config(f'topics = {{ ["{topic}"] = {{ partitions = 1, {keys} }} }}\n'
                + more)
    site.run("apply", "--yes", "--allow-delete")


def values(site: Serving, topic: str) -> list[str]:
    return [row["value"] for row in site.consume(topic)]


@pytest.mark.parametrize("check", [SCHEMA, PARTITIONER],
                         ids=["serializer", "partitioner"])
def test_a_fix_is_never_applied_twice(
        site: Serving, topic: str, check: str) -> None:
    replay = "dlq", "replay", topic, "--fix"
    declare(site, topic, check)
    site.run("produce", topic, '{"total":5}')
    dry = site.rows(*replay, "misspelt", "--dry-run", code=1)[-1]
    assert (dry["delivered"], dry["failed"]) == (0, 1)
    assert "currency" in dry["reason"]
    assert site.rows(*replay, "cents", "--dry-run")[-1]["delivered"] == 1
    assert (values(site, topic), len(values(site, f"{topic}.dlq"))) == ([], 1)
    site.run(*replay, "misspelt", code=1)
    letter, = site.rows("dlq", "show", topic)
    assert letter["value"] == '{"total":5}' and "currency" in letter["reason"]
    site.run(*replay, "cents")
    assert values(site, topic) == ['{"total":500,"currency":"EUR"}']


def retention(site: Serving, topic: str) -> int | None:
    rows = site.rows("sql", "select value from effective_configs where "
                     f"topic = '{topic}.dlq' and name = 'retention.ms'")
    return int(rows[0]["value"]) if rows else None


def kept(ms: int) -> str:
    return f'config = {{ ["retention.ms"] = {ms} }}'


@pytest.mark.parametrize("keys,wanted", [
    (kept(-1), -1), (kept(30 * DAY), 30 * DAY), (kept(DAY), 7 * DAY),
    ('config = { ["cleanup.policy"] = "compact" }', -1),
    (kept(-1) + ', dead_letter = { retention = "2d" }', 2 * DAY)],
    ids=["for-ever", "long", "short", "compacted", "given"])
def test_letters_are_kept_as_long_as_the_records(
        site: Serving, topic: str, keys: str, wanted: int) -> None:
    declare(site, topic, f"{SCHEMA}, {keys}")
    assert retention(site, topic) == wanted
    site.run("plan")
    assert f"{topic}.dlq" not in site.run("export")[0]


def test_letters_follow_a_longer_retention_only(
        site: Serving, topic: str) -> None:
    def alter(name: str, days: int) -> None:
        site.run("topic", "alter", name, "--allow-delete", "--config",
                 f"retention.ms={days * DAY}")

    declare(site, topic, SCHEMA)
    for days in 20, 10, 40:
        alter(topic, days)
        until(lambda days=days: retention(site, topic) == max(days, 20) * DAY)
    alter(f"{topic}.dlq", 3)  # a choice, which stays
    alter(topic, 50)
    declare(site, f"{topic}-later", SCHEMA)
    assert retention(site, topic) == 3 * DAY
    site.run("topic", "alter", f"{topic}.dlq", "--delete-config",
             "retention.ms")
    until(lambda: retention(site, topic) == 50 * DAY)


def test_the_letters_of_a_pipeline_follow_its_source(
        site: Serving, topic: str) -> None:
    pipeline = f"""topics["{topic}-out"] = {{}}
      pipelines = {{ ["{topic}-p"] = {{ from = "{topic}", to = "{topic}-out",
        processor = {{ "copy", on_error = "dead_letter" }} }} }}"""
    for days in 20, 30:
        declare(site, topic, kept(days * DAY), pipeline)
        until(lambda days=days: retention(site, f"{topic}-p") == days * DAY)


def queue(topic: str, more: str = "") -> str:
    return (f'groups = {{ ["{topic}"] = {{ queue = {{ start = "earliest", '
            f"{more} }} }} }}")


def kill_jobs(site: Serving, topic: str, *jobs: str) -> None:
    site.run("produce", topic, "--key", "k", data="\n".join(jobs))
    site.run("consume", topic, "--queue", topic, "--reject", "--count",
             len(jobs))
    until(lambda: any((row["topic"], row["waiting"]) == (topic, len(jobs))
                      for row in site.rows("dlq", "list")))


def test_a_replay_reopens_jobs_and_appends_nothing(
        site: Serving, topic: str) -> None:
    jobs = [str(number) for number in range(20)]
    declare(site, topic, kept(-1), queue(topic))
    kill_jobs(site, topic, *jobs)
    assert retention(site, topic) == -1
    assert "Would reopen 20 of 20" in site.run(
        "dlq", "replay", topic, "--dry-run")[0]
    assert "Reopened 20 of 20" in site.run("dlq", "replay", topic)[0]
    assert site.rows(
        "sql", f"select lag from lag where group_id = '{topic}'") == [
            {"lag": 20}]
    assert site.run("consume", topic, "--queue", topic, "--count",
                    20)[0].split() == jobs
    assert "No dead letters" in site.run("dlq", "replay", topic)[0]
    other = Consumer({"bootstrap.servers": site.broker.bootstrap,
                      "group.id": f"{topic}-other"})
    assert other.get_watermark_offsets(TopicPartition(topic, 0)) == (0, 20)
    other.close()


@pytest.mark.parametrize("more", ["", 'router = "any"'],
                         ids=["plain", "routed"])
def test_a_running_worker_keeps_its_locks(
        site: Serving, topic: str, more: str) -> None:
    declare(site, topic, "", queue(topic, more))
    site.run("produce", topic, data="dead\nheld\ndead too\n")
    with share.Member(site.broker.bootstrap, topic, topic) as member:
        first, held, last = member.take(3)
        member.acknowledge([first, last], REJECT)
        until(lambda: any((row["topic"], row["waiting"]) == (topic, 2)
                          for row in site.rows("dlq", "list")))
        site.run("dlq", "replay", topic)
        again = member.take(2)
        assert [(job.offset, job.deliveries) for job in again] == [
            (0, 1), (2, 1)]
        member.acknowledge([*again, held])
    with site.connect() as raw:
        until(lambda: calls.committed(raw, topic) == {(topic, 0): 3})


@pytest.mark.parametrize("cause", ["its record is gone", "the fix changes it",
                                   "its queue is gone"])
def test_a_job_is_appended_only_if_nobody_else_reads(
        site: Serving, topic: str, cause: str) -> None:
    fix = ("--fix", "upper") if "fix" in cause else ()
    replay = "dlq", "replay", topic, *fix
    declare(site, topic, "", queue(topic))
    kill_jobs(site, topic, "job")
    if "record" in cause:
        site.run("topic", "trim", topic, "--before", "end", "--yes")
    if "queue" in cause:
        site.run("group", "delete", topic, "--yes")
    with site.connect() as raw:
        calls.commit(raw, f"{topic}-audit", topic, 1)
    before = values(site, topic)
    for more in ["--dry-run"], []:
        error = site.run(*replay, *more, code=1)[1]
        assert f'{cause}, and group "{topic}-audit" would get' in error
    site.run(*replay, "--dry-run", "--force")
    assert values(site, topic) == before
    site.run("group", "delete", f"{topic}-audit", "--yes")
    site.run(*replay)
    assert values(site, topic) == [*before, "JOB" if fix else "job"]


@pytest.mark.parametrize("kind", ["pipeline", "group"])
def test_the_readers_of_views_count_too(
        site: Serving, topic: str, kind: str) -> None:
    view = f'views = {{ ["{topic}-v"] = {{ from = "{topic}" }} }}\n'
    pipeline = f"""topics["{topic}-out"] = {{}}
      pipelines = {{ ["{topic}-r"] = {{
        from = "{topic}-v", to = "{topic}-out", paused = true }} }}\n"""
    declare(site, topic, "",
            view + (pipeline if kind == "pipeline" else "") + queue(topic))
    kill_jobs(site, topic, "job")
    if kind == "group":
        with site.connect() as raw:
            calls.commit(raw, f"{topic}-r", f"{topic}-v", 1)
    assert f'{kind} "{topic}-r" would get' in site.run(
        "dlq", "replay", topic, "--fix", "upper", code=1)[1]
    assert "Reopened 1 of 1" in site.run("dlq", "replay", topic)[0]


def test_reopening_needs_read_on_the_group(tmp_path: Path) -> None:
    (tmp_path / "config.lua").write_text("topics = { t = {} }\n" + queue("t"))
    with running() as secure, secure.connect(BOSS) as boss:
        secure.run("apply", "--yes", "--config", tmp_path / "config.lua")
        secure.add_user("ann")
        for right in (("--topic", "t", "read", "write", "describe_configs"),
                      ("--topic", "t.dlq", "read", "write"),
                      ("--group", "tidemark.dlq.t", "read")):
            secure.run("acl", "allow", "User:ann", *right)
        put(boss, "t", [b"job"])
        with share.Member(secure.bootstrap, "t", "t",
                          connect=lambda _: secure.connect(BOSS)) as member:
            member.acknowledge(member.take(1), REJECT)
            until(lambda: calls.committed(boss, "t") == {("t", 0): 1})
            ann = secure.remote("ann")
            assert 'needs read on group "t"' in ann.run(
                "dlq", "replay", "t", code=1)[2]
            secure.run("acl", "allow", "User:ann", "--group", "t", "read")
            ann.run("dlq", "replay", "t", code=0)
            assert share.offsets(member.take(1)) == [0]


@pytest.mark.parametrize("policy,days,is_renewed", [
    ("delete", 8, True), ("delete", 6, True), ("compact,delete", 8, True),
    ("delete", 5, False), ("compact", 8, False)])
def test_retention_does_not_delete_a_replayed_record(
        site: Serving, topic: str, policy: str, days: int,
        is_renewed: bool) -> None:
    replay = "dlq", "replay", topic, "--fix", "cents"
    now = int(time.time()) * 1000
    sent = now - days * DAY
    declare(site, topic, f"""{SCHEMA}, config = {{
      ["cleanup.policy"] = "{policy}", ["retention.ms"] = {7 * DAY} }}""")
    with site.connect() as raw:
        calls.append(raw, topic,
                     batch([b'{"total":1}'], key=[b"k"], timestamp=sent))
    planned = site.rows(*replay, "--dry-run")[0]
    site.run(*replay)
    for row in planned, *site.consume(topic):
        assert (row["timestamp"] >= now if is_renewed
                else row["timestamp"] == sent)


def test_retention_does_not_delete_an_appended_job(
        site: Serving, topic: str) -> None:
    now = int(time.time()) * 1000
    declare(site, topic, "", queue(topic))
    with site.connect() as raw:
        calls.append(raw, topic, batch([b"job"], timestamp=now - 6 * DAY))
    site.run("consume", topic, "--queue", topic, "--reject", "--count", 1)
    until(lambda: any(row["topic"] == topic and row["waiting"]
                      for row in site.rows("dlq", "list")))
    site.run("dlq", "replay", topic, "--fix", "upper", "--force")
    assert site.consume(topic)[-1]["timestamp"] >= now
