"""Relays that record and count the frames between brokers."""
import collections
import contextlib
import struct

from cluster import until
from network import Relay

HEADER = struct.Struct(">IB7x")  # core/io/net/link.h
PING, MESSAGE = 2, 3
ONE_LOOP = {"limits.loops": 1}


class Recorder(Relay):
    """A relay that keeps the bytes of each direction of each connection."""

    def __init__(self):
        super().__init__()
        self.streams = []

    def receive(self, source, chunks):
        self.streams.append(stream := bytearray())
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 18):
                stream += data
                chunks.put((0, data))
        chunks.put((0, b""))

    def carried(self, text):
        return any(text.encode() in stream for stream in self.streams)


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
