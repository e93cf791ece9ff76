"""The status and the promotion of a mirror whose source answers in part."""
import socket
import time

import pytest

from mirror_round import commit, fill, stored
from mirrors import Site, setting
from proxy import Proxy
from waiting import until

pytestmark = pytest.mark.ours


@pytest.fixture
def old(tmp_path, start_broker):
    return Site(tmp_path / "old", start_broker)


def test_two_leaders_that_are_away_are_two_problems(old, tmp_path,
                                                    start_broker):
    ports = {}

    def move_leaders(answer):
        proxy.redirect(answer)
        for topic in answer["Topics"]:
            if port := ports.get(topic["Name"]):
                topic["Partitions"][0]["LeaderId"] = port
        answer["Brokers"] += [
            {**answer["Brokers"][0], "NodeId": port, "Port": port}
            for port in set(ports.values())]

    def names_both():
        told = new.run("mirror", "status", code=1)
        return told.count("->") == 2 and all(
            f"127.0.0.1:{port}" in told for port in ports.values())

    for name in "abc":
        fill(old, name)
    with (socket.socket() as one, socket.socket() as two,
          Proxy(old.bootstrap, answers={"Metadata": move_leaders}) as proxy):
        new = Site(tmp_path / "new", start_broker, setting(proxy.bootstrap))
        for name in "abc":
            new.mirrored(name, state="copying", lag=0)
        for closed in one, two:
            closed.bind(("127.0.0.1", 0))
        with proxy.lock:
            ports.update(a=one.getsockname()[1], b=one.getsockname()[1],
                         c=two.getsockname()[1])
        new.mirrored("c", state="waiting")
        until(names_both)


def test_promote_refuses_offsets_that_are_not_copied(old, tmp_path,
                                                     start_broker):
    def withhold(answer):
        time.sleep(0.05)  # the mirror fetches again at once
        answer["Responses"] = []

    fill(old, "t")
    commit(old, "ahead", "t", 7)
    commit(old, "level", "t", 0)
    with Proxy(old.bootstrap) as proxy:
        new = Site(tmp_path / "new", start_broker, setting(proxy.bootstrap))
        new.mirrored("t", state="copying", lag=0)
        with proxy.lock:
            proxy.answers["Fetch"] = withhold
        old.send("t", "late")
        commit(old, "ahead", "t", 11)
        until(lambda: stored(new, "ahead", "t")[0] == 10)
        told = new.run("mirror", "promote", "old", "--yes", code=1)
        assert '"ahead" has offsets that are not copied yet' in told
        assert '"level"' not in told
        new.mirrored("t", state="copying")
