"""Groups share a broker's memory, its log and a topic."""
import pathlib
import re

import pytest

import calls
import records
import share
from secure import BOSS, running
from share import REJECT
from viewing import put
from views import Site
from waiting import BEFORE_TIMERS, until
from wire import Connection

pytestmark = pytest.mark.ours

CONFIG = """
topics = { big = { partitions = 24 }, mail = {}, out = {} }
groups = {
  ["*"] = { queue = { start = "earliest", lock = "1h" } },
  keyed = { queue = { start = "earliest", lock = "1h", router = "by-key" } },
  ["kept*"] = { queue = { start = "earliest", dead_letter = true } },
}
"""


def problems(site):
    return str(calls.ask(pathlib.Path(site.broker.dir(), "admin.sock"),
                         {"verb": "live.problems"}))


@pytest.mark.parametrize("memory", [
    "256MiB", pytest.param("512MiB", marks=pytest.mark.slow)])
def test_only_the_group_that_fills_the_memory_waits(
        tmp_path, start_broker, memory):
    each = 90_000
    site = Site(tmp_path).start(
        start_broker, CONFIG, **{"limits.memory": memory})
    batches = [records.batch([b""] * 1000, key=b"k")] * (each // 1000)
    with (Connection(site.broker.bootstrap) as raw,
          share.Member(site.broker.bootstrap, "keyed", "big") as large):
        for partition in range(24):
            calls.append(raw, "big", *batches, partition=partition)
        large.take(24, 200)
        until(lambda: not large.fetch()
              and "new records wait, because" in problems(site), 200)
        with share.Member(site.broker.bootstrap, "small", "mail") as small:
            for count in 1, 300:  # more than the 100 that any queue gets
                put(raw, "mail", *[[b"job"]] * count)
                small.take(count)
        assert "raise limits.memory" in problems(site)
        (least, total), = site.rows("""select min(open), sum(open) from queues
                                       where group_id = 'keyed'""")
        # Any broker has 256 MiB for open records.
        assert least >= 100 and 1_400_000 < total < 24 * each


@pytest.mark.parametrize("end", ["none", "stop", *(
    pytest.param(end, marks=pytest.mark.slow) for end in ("leave", "delete"))])
def test_the_log_counts_each_dropped_job(end, tmp_path):
    def dropped(group):
        return sum(map(int, re.findall(
            rf'group "{group}", \S+-0: dropped (\d+)', site.broker.log())))

    with running(**{"limits.loops": 1}) as site, site.connect(BOSS) as raw:
        (tmp_path / "config.lua").write_text(
            'groups = { ["*"] = { queue = { dead_letter = false } } }')
        site.run("apply", "--yes", "--config", tmp_path / "config.lua")
        calls.create(raw, "t")
        put(raw, "t", [b"job"] * 5)
        members = []
        for group, count in ("mails", 5), ("payments", 1):
            share.configure(raw, group, start="earliest")
            members.append(share.Member(site.bootstrap, group, "t",
                                        connect=lambda _: site.connect(BOSS)))
            for _ in range(count):
                members[-1].acknowledge(members[-1].take(1), REJECT)
        if end == "leave":
            members[0].close()
        elif end == "stop":
            site.broker.stop()
        elif end == "delete":
            calls.delete(raw, "t")
        until(lambda: (dropped("mails"), dropped("payments")) == (5, 1),
              BEFORE_TIMERS)
        for member in members:
            member.disconnect()
