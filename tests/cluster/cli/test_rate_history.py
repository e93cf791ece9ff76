"""One broker keeps the rates and the lag of a cluster, through failures.

The gate has tests/web/test_overview.py for this."""
import pytest

import calls
from cluster import until

pytestmark = pytest.mark.slow


def ask(node, verb, **members):
    *rows, end = calls.ask(node.data / "admin.sock", {"verb": verb, **members})
    assert end == {"done": True}, end
    return rows


def values(node, metric, **members):
    return next(row["values"] for row in ask(
        node, "history.chart", span_ms=3_600_000, **members)
        if row["metric"] == metric)


def await_newest(node, metric, value, **members):
    """Waits for a later sample that has this value. Returns all values."""
    count = len(values(node, metric, **members))
    until(f"{metric} is {value}", lambda: values(
        node, metric, **members)[count:][-1:] == [value], 120)
    return values(node, metric, **members)


def test_numbers_stay_right_when_the_controller_dies_and_returns(cluster):
    victim = cluster.controller()
    keeper, other = cluster.others(victim)
    cluster.create("copied", 3, 3)
    cluster.create("single", 3, 1)
    cluster.wait_in_sync()
    assert {cluster.leader("copied", i) for i in range(3)} == set(cluster)
    with victim.connect() as raw:
        for topic in ("copied", "single"):
            for index in range(3):
                assert calls.commit(raw, "g", topic, 0, index) == 0
    ask(keeper, "console.link")
    # The first sample is taken at once, so the second covers less than 10 s.
    await_newest(keeper, "records_in_per_second", 0)

    def write_and_check(lag):
        count = len(await_newest(keeper, "records_in_per_second", 0))
        for index in range(3):
            cluster.produce("copied", [b"x"] * 1000, index)
        await_newest(keeper, "lag", lag, group="g", topic="copied")
        rates = await_newest(keeper, "records_in_per_second", 0)[count:]
        # A copy that counts, or a broker that is missing, is a third or more.
        assert 10 * sum(rates) == pytest.approx(3000, rel=0.25)

    write_and_check(3000)
    early = values(keeper, "lag", topic="copied")
    victim.kill()
    write_and_check(6000)
    assert values(keeper, "lag", topic="single")[-1] is None
    cluster.start(victim)
    cluster.wait_in_sync()
    write_and_check(9000)
    assert values(keeper, "lag", topic="single")[-1] == 0

    lag = values(keeper, "lag", topic="copied")
    known = [value for value in lag if value is not None]
    assert lag[:len(early)] == early
    assert known == sorted(known)
    assert ask(other, "history.latest") == []


def test_below_feature_level_8_there_are_only_gaps(new_cluster):
    cluster = new_cluster(**{"cluster.max_feature_level": 7}).start()
    cluster.create("t", 3, 3)
    cluster.produce("t", [b"x"])
    ask(cluster[1], "console.link")
    rates = await_newest(cluster[1], "records_in_per_second", None)
    assert set(rates) == {None}
