"""Idle brokers send few messages, and still notice failures."""
import collections
import struct

import network
from test_commands import status
from test_controller import wait_said
from test_links import Recorder

from cluster import until

HEADER = struct.Struct(">IB7x")  # core/io/net/link.h
PING, MESSAGE = 2, 3
ONE_LOOP = {"limits.loops": 1}


def count_busy(streams):
    """The streams with all heartbeats, or with twice as many frames of Raft."""
    most = max(types[MESSAGE] for types in streams)
    return sum(types[MESSAGE] > most / 3 for types in streams)


class Counter(Recorder):
    """Counts frames. It cannot cut links."""

    def caller(self, _near):
        return None

    def totals(self):
        for stream in map(bytes, list(self.streams)):
            types, at = collections.Counter(), 0
            while at + HEADER.size <= len(stream):
                size, kind = HEADER.unpack_from(stream, at)
                types[kind] += 1
                at += HEADER.size + size
            yield types

    def watch(self, pings=8):
        """Each stream's frames by type, until one stream has these pings."""
        before = list(self.totals())

        def added():
            found = [now - then for now, then in zip(
                self.totals(), before, strict=False)]
            return max(types[PING] for types in found) >= pings and found
        return until("enough pings", added, pause=0.5)

    def wait_calm(self, busy):
        """Until only `busy` streams are busy, and unused links rest."""
        def is_calm():
            streams = self.watch()
            used = sum(types[MESSAGE] > 0 for types in streams)
            return count_busy(streams) == busy and sum(
                types[PING] > 2 for types in streams) <= 2 * used
        until("the links are calm", is_calm)


def test_only_the_links_of_the_controller_are_busy(new_cluster):
    cluster = new_cluster(9, network=Counter, **ONE_LOOP).start()
    cluster.wait_in_sync(cluster.create("t", 18))
    cluster.network.wait_calm(busy=4 * 8)  # Raft and heartbeats, both ways
    old = cluster.controller()
    until("each status has the levels of all brokers", lambda: all(
        row.get("supported_level")
        for node in cluster for row in status(node)["broker"]))

    silent = (old, cluster.others(old)[0])
    for node in silent:
        node.pause()
    for node in silent:
        wait_said(f"fenced broker {node.id}, because it has not answered",
                  *cluster)
    for index in range(18):
        cluster.leader("t", index)


def test_a_cut_between_two_idle_followers_is_noticed(new_cluster):
    cluster = new_cluster(5, network=network.cuttable, **ONE_LOOP).start()
    cluster.wait_in_sync(cluster.create("t", 5, 5))
    one, other, *_ = cluster.others(cluster.controller())

    def silences(node, peer):
        return node.log.read_text().count(f"could not reach node {peer.id} ")

    before = silences(one, other), silences(other, one)
    cluster.network.cut(one, other)
    until("both log the cut", lambda: silences(one, other) > before[0] and
          silences(other, one) > before[1])
    cluster.network.heal()
    for index in range(5):
        cluster.produce("t", [b"again"], index)
    cluster.wait_in_sync("t")
