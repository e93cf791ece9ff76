"""A plan warns of work that retention would delete before it is done."""
import json
import subprocess
import time

import pytest

import clients
from applying import DAY_MS, Site
from calls import append
from records import batch
from share import Member

pytestmark = pytest.mark.ours

MONTH = "router = { 'not-before', delay = '30d' }"


@pytest.fixture
def site(tmp_path, start_broker):
    return Site(tmp_path, start_broker())


def kept(duration):
    return f"{{ config = {{ ['retention.ms'] = '{duration}' }} }}"


def queue(settings, topic="{}", others=""):
    return (f"{{ t = {topic}, {others} }} groups = {{ jobs = {{ queue = {{ "
            f"start = 'earliest', {settings} }} }} }}")


def pipeline(settings="", target="{}", source="90d"):
    return (f"{{ t = {kept(source)}, out = {target} }} pipelines = {{ "
            f"p = {{ from = 't', to = 'out', {settings} }} }}")


def apply(site, config):
    site.declare(config)
    site.apply()


def warnings(site, config):
    site.declare(config)
    out = site.run("plan", "--json", "--allow-delete", code=2)[0]
    return [each for line in out.splitlines()
            for each in json.loads(line).get("warnings", [])]


def write(site, days_ago):
    at = int(time.time() * 1000 - days_ago * DAY_MS)
    append(site.raw, "t", batch([b"job"], timestamp=at))


def finish_a_job(site, topic="t"):
    write(site, 0)
    with Member(site.broker.bootstrap, "jobs", topic) as member:
        member.acknowledge(member.take(1))


def test_a_queue_waits_longer_than_its_topic_keeps_jobs(site):
    apply(site, queue("", others=f"other = {kept('90d')}"))
    finish_a_job(site)
    assert warnings(site, queue(MONTH)) == [
        "the queue jobs delays jobs for up to 30d, but t keeps records for 7d, "
        "so retention would delete waiting jobs: raise retention.ms, or "
        "shorten the wait"]
    assert not warnings(site, queue(MONTH, kept("40d")))
    assert not warnings(site, queue(MONTH, kept("-1")))
    retries = "backoff = { '1d', '3d' }, deliveries = "
    assert "retries jobs for up to 10d" in warnings(
        site, queue(retries + "5"))[0]
    assert not warnings(site, queue(retries + "3"))
    assert "delays and retries jobs for up to 34d" in warnings(
        site, queue(f"{MONTH}, {retries} 3", kept("33d")))[0]


def test_a_delay_in_a_header_is_found_in_the_records(site):
    apply(site, queue(""))
    finish_a_job(site)
    assert not warnings(site, queue("router = 'not-before'"))
    due = int(time.time() * 1000) + 20 * DAY_MS
    site.run("produce", "t", "--header", f"not-before={due}", "job")
    assert "delays jobs" in warnings(site, queue("router = 'not-before'"))[0]


def test_a_new_queue_is_compared_with_all_topics(site):
    assert "no topic keeps records for more than 7d" in warnings(
        site, queue(MONTH))[0]
    assert not warnings(site, queue(MONTH, kept("40d"), "other = {}"))
    assert "need a retention.ms above 30d" in site.run("plan", code=2)[0]


def test_a_shorter_retention_names_the_queue_of_a_view(site):
    view = " views = { v = { from = 't' } }"
    apply(site, queue("", kept("40d")) + view)
    finish_a_job(site, "v")
    apply(site, queue(MONTH, kept("40d")) + view)
    assert not warnings(site, queue(MONTH, kept("39d")) + view)
    assert "but t keeps records for 20d" in warnings(
        site, queue(MONTH, kept("20d")) + view)[0]
    assert "the queue jobs delays jobs" in subprocess.check_output(
        [clients.PROGRAM, "topic", "alter", "t", "--config", "retention.ms=20d",
         "--dry-run", "--data", site.broker.dir()],
        text=True, stderr=subprocess.STDOUT, timeout=60)


def test_a_shorter_retention_comes_close_to_a_backlog(site):
    apply(site, queue("", kept("90d")))
    finish_a_job(site)
    write(site, 9)
    assert not warnings(site, queue("", kept("20d")))
    assert warnings(site, queue("", kept("10d")))[0].startswith(
        "the queue jobs has not finished records of t that are 9d old")


def test_a_pipeline_would_write_expired_records(site):
    apply(site, f"{{ t = {kept('90d')} }}")
    write(site, 40)
    write(site, 0)
    for settings in ("", "processor = 'dedup'"):
        assert warnings(site, pipeline(settings))[0].startswith(
            "the output of the pipeline p keeps the timestamps of its source, "
            "which are up to 40d old, but out keeps records for 7d")
    restamped = "{ config = { ['message.timestamp.type'] = 'LogAppendTime' } }"
    for correct in (pipeline(target=kept("60d")), pipeline(target=restamped),
                    pipeline("start = 'end'"), pipeline("processor = 'delay'")):
        assert not warnings(site, correct)
    apply(site, pipeline("paused = true", kept("60d")))
    assert "40d old" in warnings(site, pipeline("paused = true", kept("9d")))[0]
    assert "the pipeline p has not finished" in warnings(
        site, pipeline("paused = true", kept("60d"), "45d"))[0]
