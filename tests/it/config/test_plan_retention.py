"""A plan refuses a pipeline whose output would have expired."""
import time

import pytest

from applying import DAY_MS, Site
from calls import append
from records import batch

pytestmark = pytest.mark.ours


@pytest.fixture
def site(tmp_path, start_broker):
    return Site(tmp_path, start_broker())


def kept(duration):
    return f"{{ config = {{ ['retention.ms'] = '{duration}' }} }}"


def pipeline(settings="", target="{}"):
    return (f"{{ t = {kept('90d')}, out = {target} }} pipelines = {{ "
            f"p = {{ from = 't', to = 'out', {settings} }} }}")


def plan(site, config, code):
    site.declare(config)
    return " ".join("".join(site.run("plan", code=code)).split())


def write(site, days_ago):
    at = int(time.time() * 1000 - days_ago * DAY_MS)
    append(site.raw, "t", batch([b"job"], timestamp=at))


def test_a_pipeline_would_write_expired_records(site):
    site.declare(f"{{ t = {kept('90d')} }}")
    site.apply()
    write(site, 40)
    write(site, 0)
    for settings in ("", "processor = 'dedup'"):
        assert ("its output keeps the timestamps of its source, which are up "
                "to 40d old, but out keeps records for 7d"
                ) in plan(site, pipeline(settings), 1)
    restamped = "{ config = { ['message.timestamp.type'] = 'LogAppendTime' } }"
    for correct in (pipeline(target=kept("60d")), pipeline(target=restamped),
                    pipeline("start = 'end'"), pipeline("processor = 'delay'"),
                    pipeline("paused = true")):
        assert "timestamps" not in plan(site, correct, 2)
