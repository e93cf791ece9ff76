"""The right on a share group ends while a fetch waits."""
import pytest

import acls
import calls
import records
import share
import share_calls
from secure import BOSS, running
from waiting import until

pytestmark = pytest.mark.ours


def test_a_waiting_fetch_needs_the_group():
    with running() as broker, broker.connect(BOSS) as boss:
        def join(user):
            return share.Member(broker.bootstrap, "mail", "jobs",
                                connect=lambda _: broker.connect(user))

        calls.create(boss, "jobs")
        calls.append(boss, "jobs", records.batch([b"allowed"]))
        share.configure(boss, "mail", start="earliest")
        acls.add_users(boss, "ann")
        acls.create(boss, acls.acl("ann", acls.READ, "jobs"),
                    acls.acl("ann", acls.READ, "mail", acls.GROUP))
        ann = join("ann")
        try:
            jobs = ann.take(1)
            session, = ann.sessions.values()
            session.start_fetch(share.acks_of(jobs), wait=300_000)
            # The stored acknowledgement proves that the fetch was admitted.
            until(lambda: share_calls.starts(boss, "mail")[0][0] == 1)
            acls.create(boss, acls.acl(
                "ann", acls.READ, "mail", acls.GROUP, acls.DENY))
            calls.append(boss, "jobs", records.batch([b"secret"]))
            answer = session.finish_fetch()
        finally:
            ann.disconnect()  # she may no longer send the heartbeat to leave
        assert answer["ErrorCode"] == acls.DENIED[acls.GROUP]
        assert answer["Responses"] == []
        with join(BOSS) as other:
            job, = other.take(1)
            assert (job.value, job.deliveries) == (b"secret", 1)
