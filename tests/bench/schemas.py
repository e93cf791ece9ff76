"""The schema registry, each figure beside a reference from the same run."""
import base64
import concurrent.futures
import contextlib
import http.client
import json
import signal
import socket
import statistics
import struct
import subprocess
import time
from collections.abc import Iterator

import ask
import brokers
import produce
from options import OUT, PAIRS, SCALE, SHRINK
from results import Row, expect, progress, spread
from verdicts import at_least, at_most

CONNECTIONS, READS, ROUNDS = 8, 16_000, 1_000_000
READS_MIN, REGISTER_MS, CHECK_US, DECODE_US = 5000, 20, 1, 2  # the goals
ENCODE_US = 3
MASK_RATIO_MAX = 2  # to the same mask on JSON
GROWTH_MAX = 12  # for ten times the versions
PASSWORD = b"open sesame 123"
# Fields of these types take about 100 B in both formats.
VALUE = {"id": 1234567, "time": 1790000000000, "price": 19.99, "count": 3,
         "country": "DE", "action": "purchase", "user": "ada@example.com",
         "text": "please leave the parcel with the neighbour"}
TYPES = {int: ("long", "sint64", 0), float: ("double", "double", 1),
         str: ("string", "string", 2)}  # Avro, Protobuf, its wire type


def avro(doc: object = "", more_fields: int = 0) -> str:
    fields = VALUE | {f"f{i}": 0 for i in range(more_fields)}
    return json.dumps({"type": "record", "name": "Order", "doc": str(doc),
                       "fields": [{"name": name, "type": TYPES[type(value)][0]}
                                  for name, value in fields.items()]})


def proto() -> str:
    return 'syntax = "proto3"; message Order {' + "".join(
        f"{TYPES[type(value)][1]} {name} = {number};"
        for number, (name, value) in enumerate(VALUE.items(), 1)) + "}"


def varint(n: int) -> bytes:
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def encode(is_avro: bool) -> bytes:
    out = b"" if is_avro else b"\0"
    for number, value in enumerate(VALUE.values(), 1):
        out += b"" if is_avro else varint(number << 3 | TYPES[type(value)][2])
        if isinstance(value, str):
            out += varint(len(value) << is_avro) + value.encode()
        elif isinstance(value, int):
            out += varint(value << 1)
        else:
            out += struct.pack("<d", value)
    return out


class Broker(brokers.Tidemark):
    """A durable broker with listeners for the registry and for monitoring."""

    def __init__(self) -> None:
        super().__init__(sync=True)
        self.registry, self.health = brokers.free_port(), brokers.free_port()
        self.client = http.client.HTTPConnection("127.0.0.1", self.registry, 60)

    def command(self) -> list[str]:
        self.client.close()
        return [*super().command(), *(f"--set=listeners.{text}" for text in (
            f"2.bind=127.0.0.1:{self.registry}", "2.http=true",
            "2.registry=true", f"3.bind=127.0.0.1:{self.health}",
            "3.http=true"))]

    def call(self, target: str, **body: str) -> dict:
        self.client.request("POST" if body else "GET", target,
                            json.dumps(body).encode() if body else None,
                            {"Content-Type": "application/json"})
        answer = json.load(self.client.getresponse())
        expect(answer.get("message"), None, target)
        return answer

    def register(self, subject: str, schema: str) -> float:
        """Returns the milliseconds until the answer."""
        start = time.monotonic()
        self.call(f"/subjects/{subject}/versions", schema=schema)
        return (time.monotonic() - start) * 1000

    def restart(self) -> tuple[float, float]:
        """The milliseconds until it answers, and its private memory then."""
        self.kill(signal.SIGTERM)
        self.spawn()
        ask.wait_for("the start", pause_s=0.001,
                     ready=lambda: ask.ask(self.port, ask.API_VERSIONS, 0))
        return ((time.monotonic() - self.started) * 1000,
                brokers.idle_memory(self.pids)["idle_private_mb"])


def row(title: str, own: list[float], reference: str, other: list[float],
        most: float | None = None) -> Row:
    ratios = [a / b for a, b in zip(own, other, strict=True)]
    return Row({"figure": title, "measured": spread(own),
                "reference": reference, "its figure": spread(other),
                "ratio": spread(ratios)}, [own, other],
               at_most(statistics.median(own), most, title) if most else [])


def read_rate(port: int, target: str, field: str = "") -> float:
    request = f"GET {target} HTTP/1.1\r\nHost: localhost\r\n{field}\r\n"
    rounds = int(READS * SCALE) // CONNECTIONS
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_connection(
            ("127.0.0.1", port), 60)) for _ in range(CONNECTIONS)]
        start = time.monotonic()
        for _ in range(rounds):
            for one in sockets:
                one.sendall(request.encode())
            for one in sockets:  # on loopback, a small answer comes whole
                expect(one.recv(4096)[:12], b"HTTP/1.1 200", target)
        return rounds * CONNECTIONS / (time.monotonic() - start)


def reads(broker: Broker) -> Iterator[Row]:
    broker.register("read", avro())
    subprocess.run([brokers.TIDEMARK, "user", "add", "ann", "--data",
                    broker.dir, "--password-file", "-"], input=PASSWORD,
                   check=True, capture_output=True)
    login = base64.b64encode(b"ann:" + PASSWORD).decode()
    for title, field in (
            ("reads by id a second", ""),
            ("the same with a password", f"Authorization: Basic {login}\r\n")):
        own, other = [], []
        for _ in range(PAIRS):
            own.append(read_rate(broker.registry, "/schemas/ids/1", field))
            other.append(read_rate(broker.health, "/health"))
        result = row(title, own, "`/health`", other)
        result.verdicts += at_least(statistics.median(own), READS_MIN, title)
        yield result


def registrations(broker: Broker) -> Iterator[Row]:
    client, record = produce.Producer(broker.port), produce.batch(b"{}")

    def register_slowly(turn: int) -> None:
        for i in range(max(1, int(5 * SCALE))):
            broker.register("slow", avro((turn, i), 10_000))

    own, append, alone, beside = [], [], [], []
    for turn in range(PAIRS):
        own.append(statistics.median(
            broker.register("quick", avro((turn, i))) for i in range(50)))
        waits = [client.append("t", record) for _ in range(1000 // SHRINK)]
        append.append(statistics.median(waits))
        alone.append(sorted(waits)[len(waits) * 99 // 100])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            slow, waits = pool.submit(register_slowly, turn), []
            while not (waits and slow.done()):
                waits.append(client.append("t", record))
            slow.result()
        beside.append(sorted(waits)[len(waits) * 99 // 100])
    yield row("a registration, ms", own, "a durable append", append,
              REGISTER_MS)
    yield row("p99 of appends beside slow registrations, ms", beside,
              "without them", alone)


def value_us(kind: str, form: bytes, value: bytes) -> list[list[float]]:
    """The times to check and decode the value, and to encode JSON and Lua."""
    turns = [subprocess.check_output(
        [OUT / "schemas", kind.upper(), base64.b64encode(form),
         base64.b64encode(b"\0\0\0\0\1" + value), str(int(ROUNDS * SCALE))],
        timeout=120).splitlines() for _ in range(PAIRS)]
    expect(json.loads(turns[0][1]), VALUE, f"the decoded {kind}")
    return [[*map(float, times)] for times in
            zip(*(turn[0].split() for turn in turns), strict=True)]


def mask_row(kind: str, form: bytes) -> Row:
    def mask_us(value: bytes) -> float:
        return float(subprocess.check_output(
            [OUT / "masks", kind.upper(), base64.b64encode(form),
             base64.b64encode(value), str(int(ROUNDS * SCALE))], timeout=120))

    own, other = [], []
    for _ in range(PAIRS):
        own.append(mask_us(b"\0\0\0\0\1" + encode(kind == "Avro")))
        other.append(mask_us(json.dumps(VALUE).encode()))
    return row(f"mask {kind}, µs", own, "mask its JSON", other,
               MASK_RATIO_MAX * statistics.median(other))


def values(broker: Broker) -> Iterator[Row]:
    number = broker.call("/subjects/proto/versions", schema=proto(),
                         schemaType="PROTOBUF")["id"]
    file = base64.b64decode(
        broker.call(f"/schemas/ids/{number}?format=serialized")["schema"])
    scan, _ = value_us("JSON", b"{}", json.dumps(VALUE).encode())
    for kind, form in (("Avro", avro().encode()),
                       ("Protobuf", b"\x0a" + varint(len(file)) + file)):
        check, decode, *written = value_us(kind, form, encode(kind == "Avro"))
        yield row(f"check {kind}, µs", check, "scan its JSON", scan, CHECK_US)
        yield row(f"decode {kind}, µs", decode, "scan its JSON", scan,
                  DECODE_US)
        for source, own in zip(("JSON", "Lua"), written, strict=True):
            yield row(f"encode {kind} from {source}, µs", own, "scan its JSON",
                      scan, ENCODE_US)
        yield mask_row(kind, form)


def growth(broker: Broker) -> Iterator[Row]:
    stored, before = 0, [broker.restart() for _ in range(PAIRS)]
    for count in (2000 // SHRINK, 20_000 // SHRINK):
        for i in range(stored, count):
            broker.register(f"s{i // 10}", avro(i))
        turns = [broker.restart() for _ in range(PAIRS)]
        expect(json.loads(broker.call(f"/schemas/ids/{count}")["schema"]),
               json.loads(avro(count - 1)), "the last schema")
        for i, title in enumerate((
                f"start with {count:,} versions, ms",
                f"private memory with {count:,} versions, MiB")):
            other = [turn[i] for turn in before]
            yield row(title, [turn[i] for turn in turns], f"with {stored:,}",
                      other, GROWTH_MAX * statistics.median(other))
        stored, before = count, turns


def run() -> Iterator[Row]:
    broker = Broker()
    try:
        for part in (reads, registrations, values, growth):
            progress(part.__name__)
            broker.begin()
            yield from part(broker)
    finally:
        broker.end()
