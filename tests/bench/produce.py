"""Appends records: batches, and a client that tells how long it waited."""
import select
import socket
import struct
import time
from collections.abc import Iterable

PRODUCE, VERSION = 0, 3
TIMEOUT_S = 120


def crc_table() -> list[int]:
    table = []
    for i in range(256):
        for _ in range(8):
            i = i >> 1 ^ (0x82F63B78 if i & 1 else 0)
        table.append(i)
    return table


CRC_TABLE = crc_table()


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def varint(number: int) -> bytes:
    number <<= 1
    out = bytearray()
    while number > 0x7F:
        out.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes(out) + bytes([number])


def batch(value: bytes, timestamp_ms: int | None = None) -> bytes:
    """A batch of one record, of now if no time is given."""
    if timestamp_ms is None:
        timestamp_ms = time.time_ns() // 1_000_000
    # Attributes, time and offset in the batch are 0; no key, no headers.
    record = b"\0\0\0\1" + varint(len(value)) + value + b"\0"
    tail = struct.pack(">hiqqqhii", 0, 0, timestamp_ms, timestamp_ms,
                       -1, -1, -1, 1) + varint(len(record)) + record
    return struct.pack(">qiibI", 0, len(tail) + 9, 0, 2, crc32c(tail)) + tail


class Producer:
    """A connection that appends with acks=all."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def send(self, topic: str, data: bytes,
             partitions: Iterable[int] = (0,)) -> None:
        """One request that appends the batch to each of the partitions."""
        parts = [struct.pack(">ii", i, len(data)) + data for i in partitions]
        name = topic.encode()
        body = struct.pack(">hhihhhiih", PRODUCE, VERSION, 0, -1, -1, -1,
                           TIMEOUT_S * 1000, 1, len(name))
        body += name + struct.pack(">i", len(parts)) + b"".join(parts)
        self.socket.sendall(struct.pack(">i", len(body)) + body)

    def read(self, count: int) -> bytes:
        data = bytearray()
        while len(data) < count:
            more = self.socket.recv(count - len(data))
            if not more:
                raise ConnectionError("the broker closed the connection")
            data += more
        return bytes(data)

    def answered(self, within_s: float) -> bool:
        return bool(select.select([self.socket], [], [], max(within_s, 0))[0])

    def errors(self) -> list[tuple[int, int]]:
        """Waits for the answer to the oldest request. Returns each partition
        with its error code."""
        answer = self.read(*struct.unpack(">i", self.read(4)))
        at = 10 + struct.unpack_from(">h", answer, 8)[0]
        count, = struct.unpack_from(">i", answer, at)
        return [struct.unpack_from(">ih", answer, at + 4 + 22 * i)
                for i in range(count)]

    def receive(self) -> None:
        """Waits for the answer to the oldest request, which must succeed."""
        for index, error in self.errors():
            if error:
                raise RuntimeError(f"partition {index}: error {error}")

    def append(self, topic: str, data: bytes) -> float:
        """Appends to partition 0; the milliseconds until the answer."""
        start = time.monotonic()
        self.send(topic, data)
        self.receive()
        return (time.monotonic() - start) * 1000


def expected_wait(waits: list[float]) -> float:
    """What a write that comes at any moment has to wait, from the waits of a
    client that writes all the time: a long one counts as long as it lasts, and
    a single hiccup of the disk does not decide."""
    return sum(wait * wait for wait in waits) / sum(waits)
