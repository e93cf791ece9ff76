"""Share groups through a change of the controller, and below their level."""
import pytest

from cluster import until
from heartbeats import NOT_COORDINATOR
from share_calls import alter, beat, describe, starts
from wire import Closed


def test_the_next_controller_has_the_members_and_the_lag(cluster):
    cluster.create("t", 3)
    cluster.produce("t", [b"a", b"b"])
    wanted = {0: (0, 2), 1: (0, 0), 2: (0, 0)}
    old = cluster.controller()
    with cluster.others(old)[0].connect() as raw:
        assert beat(raw, "t")["ErrorCode"] == NOT_COORDINATOR
        assert alter(raw, "t", 0) == NOT_COORDINATOR
    with old.connect() as raw:
        assert [alter(raw, "t", 0, index) for index in wanted] == [0, 0, 0]
        until("all leaders answer", lambda: starts(raw, "t") == wanted)
        epoch = beat(raw, "t")["MemberEpoch"]
        before = describe(raw, "t")
    old.kill()
    until("there is a new controller", lambda: cluster.controller() is not old)
    with cluster.controller().connect() as raw:
        until("it has the group", lambda: describe(raw, "t") == before)
        answer = beat(raw, "t", epoch)
        assert (answer["MemberEpoch"], answer["Assignment"]) == (epoch, None)
        until("all leaders answer", lambda: starts(raw, "t") == wanted)


def test_level_8_offers_no_share_groups(new_cluster):
    cluster = new_cluster(1)
    cluster.configure(peers=[])
    cluster[1].settings["cluster.max_feature_level"] = 8
    cluster.start()
    with cluster[1].connect() as raw:
        told = raw.call("ApiVersions", 4, ClientSoftwareName="raw",
                        ClientSoftwareVersion="1")
        assert max(key["ApiKey"] for key in told["ApiKeys"]) < 76
        assert "share.version" not in repr(told)
        with pytest.raises(Closed):
            beat(raw, "t")
