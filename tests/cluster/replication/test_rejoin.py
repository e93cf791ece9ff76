"""A follower of an idle partition returns to the in-sync replicas."""
import collections
import contextlib
import functools
import threading
import time

import pytest
from network import Relay, pair
from placing import create_on

from cluster import until

HEADER_BYTES = 12
HANDSHAKE, MESSAGE, REQUEST = 1, 3, 4  # types of frames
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


class Twice:
    """Cuts a starting follower off when it has sent its registration. After
    the cut, it holds back the second registration, and keeps the follower
    fenced by dropping its heartbeats."""

    def __init__(self, follower, controller, topic_id):
        host, port = pair(follower.bootstrap)
        self.listener = host.encode() + port.to_bytes(4, "big")
        self.follower, self.controller = follower.id, controller.id
        self.topic_id = topic_id
        self.first, self.held = None, []
        self.has_reported = self.has_session = self.is_released = False
        self.is_mended = threading.Event()

    def watch(self, frame):
        is_own = frame.dialler == self.follower
        is_control = is_own and (frame.acceptor, frame.purpose) == (
            self.controller, CONTROL)
        if self.first and (is_own or frame.acceptor == self.follower):
            self.is_mended.wait(60)
        if is_control and not self.is_released:
            if self.listener in frame.body:
                self.first = self.first or frame.body
                if frame.body != self.first:
                    self.held.append(frame)
                    return
            elif self.first and frame.type == MESSAGE:
                return
        elif is_own and (frame.purpose, frame.type) == (FETCH, REQUEST):
            self.has_session = self.has_reported  # it polls again
            self.has_reported |= self.topic_id in frame.body
        frame.forward(frame.body)


@pytest.mark.slow
def test_a_follower_that_registers_twice_rejoins(new_cluster):
    """Needs a machine that is not overloaded. Otherwise the follower may learn
    of its first registration before it can send a second one."""
    cluster = new_cluster(network=Filter, **NO_REVIEW).start()
    leader, follower, topic_id = idle_topic(cluster)
    twice = Twice(follower, cluster.controller(), topic_id)
    cluster.network.watch = twice.watch
    follower.log.write_text("")
    follower.spawn()
    until("it has lost the majority", lambda: twice.first and (
        "cluster: waiting for node" in follower.told()))
    time.sleep(CUT_SECONDS)
    twice.is_mended.set()
    until("it registers again", lambda: twice.held)
    until("it has a session", lambda: twice.has_session)
    first = epoch(leader, follower)

    def has_new_epoch():
        while twice.held:  # it is repeated if its link closes
            frame = twice.held.pop()
            frame.forward(frame.body)
        return epoch(leader, follower) > first

    until("a new epoch", has_new_epoch)
    twice.is_released = True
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
