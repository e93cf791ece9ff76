"""Where the partitions of a topic are, on one broker or on several."""
import dataclasses
import struct

import ask

METADATA_VERSION = 7  # the first with leader epochs


@dataclasses.dataclass
class Partition:
    index: int
    port: int | None  # of the leader
    epoch: int
    is_in_sync: bool  # all replicas


class Reader:
    """Reads the fields of an answer in order."""

    def __init__(self, data: bytes) -> None:
        self.data, self.at = data, 0

    def take(self, form: str) -> tuple:
        fields = struct.unpack_from(">" + form, self.data, self.at)
        self.at += struct.calcsize(">" + form)
        return fields

    def number(self) -> int:
        return self.take("i")[0]

    def numbers(self) -> tuple[int, ...]:
        return self.take(f"{self.number()}i")

    def skip_text(self) -> None:
        self.take(f"{max(0, *self.take('h'))}x")


def partitions(port: int, topic: str) -> list[Partition]:
    answer = Reader(ask.ask(port, ask.METADATA, METADATA_VERSION,
                            struct.pack(">i", 1) + ask.text(topic) + b"\0"))
    ports = {}
    answer.number()  # throttle time
    for _ in range(answer.number()):
        node = answer.number()
        answer.skip_text()  # host
        ports[node] = answer.number()
        answer.skip_text()  # rack
    answer.skip_text()  # cluster id
    _controller, _topics, code = answer.take("iih")
    if code:
        raise RuntimeError(f"topic {topic}: error {code}")
    answer.skip_text()
    found = []
    for _ in range(answer.take("?i")[1]):
        _code, index, leader, epoch = answer.take("hiii")
        replicas, in_sync, _offline = (answer.numbers() for _ in range(3))
        found.append(Partition(index, ports.get(leader), epoch,
                               len(in_sync) == len(replicas)))
    return found


def leaders(port: int, topic: str) -> dict[int, list[int]]:
    """The partitions that each broker leads, by its port."""
    led: dict[int, list[int]] = {}
    for partition in partitions(port, topic):
        if partition.port is None:
            raise RuntimeError(f"partition {partition.index} has no leader")
        led.setdefault(partition.port, []).append(partition.index)
    return led


def record_count(port: int, topic: str) -> int:
    return sum(ask.record_count(leader, topic, indexes)
               for leader, indexes in leaders(port, topic).items())


def wait_ready(port: int, topic: str) -> None:
    """Waits until all replicas are in sync and all leaders answer."""
    ask.wait_for(f"all partitions of {topic} are ready", lambda: all(
        partition.is_in_sync for partition in partitions(port, topic))
        and record_count(port, topic) >= 0, pause_s=0.1)
