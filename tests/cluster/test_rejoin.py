"""A follower of an idle partition returns to the in-sync replicas."""
import collections
import contextlib
import functools
import threading
import time

from network import Relay, pair
from placing import create_on

from cluster import until

HEADER_BYTES = 12
HANDSHAKE = 1  # the type of a frame
CONTROL, FETCH = 2, 3  # purposes of links
CHANNEL_BYTES = 8  # at the start of a poll
CUT_SECONDS = 4  # more, so that a broker gives up its pending commands
NO_REVIEW = {"cluster.replica_lag": "1m"}  # sessions are renewed too late
NO_REPORTS = b"\1\0"
Frame = collections.namedtuple(
    "Frame", "dialler acceptor purpose type body forward")


class Filter(Relay):
    """A relay of plain links. It hands each frame of a dialler to `watch`,
    which passes a body on with frame.forward(), now or later."""

    def __init__(self):
        super().__init__()
        self.watch = lambda frame: frame.forward(frame.body)

    def receive(self, source, chunks):
        def forward(head, body):
            chunks.put((0, len(body).to_bytes(4, "big") + head[4:] + body))

        route = None  # (dialler, acceptor, purpose)
        with contextlib.suppress(OSError), source.makefile("rb") as stream:
            is_dialler = source.getsockname() in (
                pair(node.place.peers) for node in self.nodes)
            while len(head := stream.read(HEADER_BYTES)) == HEADER_BYTES:
                body = stream.read(int.from_bytes(head[:4], "big"))
                if route:
                    self.watch(Frame(*route, head[4], body,
                                     functools.partial(forward, head)))
                    continue
                if is_dialler and head[4] == HANDSHAKE and len(body) > 100:
                    route = body[3], body[7], body[8]  # from its proof
                forward(head, body)
        chunks.put((0, b""))


def idle_topic(cluster):
    """Gives the topic's leader, a killed follower, and the topic's id."""
    other = cluster.controller()
    leader, follower = cluster.others(other)
    topic_id = create_on(leader, "idle", [leader.id, follower.id, other.id])
    cluster.wait_in_sync("idle")
    follower.kill()
    until("it is outside", lambda: not is_in_sync(cluster, leader, follower))
    return leader, follower, topic_id.bytes


def is_in_sync(cluster, leader, follower):
    return follower.id in cluster.partition("idle", 0, leader)["IsrNodes"]


def epoch(node, of):
    return node.sql("select epoch from brokers where broker_id = ?",
                    of.id)[0][0]


def release(gate, frames):
    gate.set()
    for frame in frames:
        frame.forward(frame.body)


def test_a_follower_that_registers_twice_rejoins(new_cluster):
    """It is cut off before it learns that its registration has arrived. The
    second one overtakes the leader's proposal to admit it."""
    cluster = new_cluster(network=Filter, **NO_REVIEW).start()
    leader, follower, topic_id = idle_topic(cluster)
    host, port = pair(follower.bootstrap)
    listener = host.encode() + port.to_bytes(4, "big")
    sent, registrations, proposals = [], [], []  # the last two are held back
    is_mended, may_register, may_propose = (
        threading.Event() for _ in range(3))

    def watch(frame):
        is_own = frame.dialler == follower.id
        if is_own and frame.purpose == CONTROL and listener in frame.body:
            sent.append(frame.body)
            if frame.body != sent[0] and not may_register.is_set():
                registrations.append(frame)
                return
        elif sent and follower.id in (frame.dialler, frame.acceptor):
            is_mended.wait(60)
        if (frame.dialler, frame.purpose) == (leader.id, CONTROL) and (
                topic_id in frame.body and not may_propose.is_set()):
            proposals.append(frame)
        else:
            frame.forward(frame.body)

    cluster.network.watch = watch
    follower.log.write_text("")
    follower.spawn()
    until("it has lost the majority",
          lambda: sent and "cluster: waiting for node" in follower.told())
    time.sleep(CUT_SECONDS)
    is_mended.set()
    until("it registers again", lambda: registrations)
    until("the leader proposes it", lambda: proposals)
    first = epoch(leader, follower)
    release(may_register, registrations)
    until("a new epoch", lambda: epoch(leader, follower) > first)
    release(may_propose, proposals)
    until("it is in sync", lambda: is_in_sync(cluster, leader, follower))


def test_a_leader_names_and_renews_a_session_that_it_never_saw(new_cluster):
    cluster = new_cluster(network=Filter, **{"cluster.replica_lag": "1s"})
    leader, follower, topic_id = idle_topic(cluster.start())
    lost = []

    def watch(frame):
        is_report = frame.purpose == FETCH and topic_id in frame.body
        if is_report and frame.dialler == follower.id and not lost:
            lost.append(frame)
            frame.forward(frame.body[:CHANNEL_BYTES] + NO_REPORTS)
        else:
            frame.forward(frame.body)

    cluster.network.watch = watch
    follower.spawn()
    until("the leader says why", lambda: (
        f'partition "idle-0": broker {follower.id} stays outside the in-sync '
        "replicas and gets a new session: it does not fetch") in leader.told())
    until("it is in sync", lambda: is_in_sync(cluster, leader, follower))
    assert lost
