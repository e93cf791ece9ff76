"""A group of real clients, of both protocols, and its coordinator's view of it.

    with LiveGroup(bootstrap, "topic", 4) as group:
        one, two = group.join(clients.JAVA), group.join(clients.FRANZ)
        group.settle(2, 2)
        group.write()
        group.wait_read()

Some clients fall back to the classic protocol without a word. So `settle` also
checks the protocol that the coordinator sees each member use.
"""
import collections
import contextlib
import itertools
import threading

import calls
import clients
import records
from clients import Member
from waiting import until
from wire import Closed, Connection

CLIENTS = (clients.JAVA, clients.CONFLUENT, clients.FRANZ, clients.PLATFORMATIC)
MEMBER_TYPES = {0: "classic", 1: "consumer"}
PATIENCE = 120  # seconds; a killed member keeps its partitions for 45


def partitions(assignment):
    """The indexes in an assignment of ConsumerGroupDescribe, of all topics."""
    return sorted({index for topic in assignment["TopicPartitions"]
                   for index in topic["Partitions"]})


class LiveGroup:
    """`connect` makes a connection from an address, for example one that logs
    in. `append(topic, index, values)` replaces writing to the first broker."""

    def __init__(self, bootstrap, topic, count, name=None, connect=Connection,
                 append=None):
        self.bootstrap, self.topic, self.count = bootstrap, topic, count
        self.name, self.connect = name or topic, connect
        self.append = append or self.append_at_first_broker
        self.stack = contextlib.ExitStack()
        self.running = {}  # the protocol of each running Member
        self.all = []      # also those that have ended
        self.written, self.numbers = [], itertools.count()
        self.writer_lock = threading.Lock()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stack.close()

    def join(self, client, protocol="consumer", pattern=None, **options):
        if protocol == "consumer":
            options["protocol"] = protocol
        else:
            options.setdefault("heartbeat_ms", 300)
        if pattern:
            options["pattern"] = 1
        address = self.bootstrap
        if "," in address and client.source == "go":  # it takes one address
            address = next(self.ask("ApiVersions", 0))[0]
        member = self.stack.enter_context(Member(
            client, address, pattern or self.topic, self.name, **options))
        self.running[member] = protocol
        self.all.append(member)
        return member

    def leave(self, member):
        with contextlib.ExitStack() as stack:
            # After the signal, kcat commits a record that it does not print.
            if member.client is clients.KCAT:
                stack.enter_context(self.writer_lock)
                self.wait_read()
            del self.running[member]
            assert member.leave(PATIENCE) == 0, member.errors

    def kill(self, member):
        del self.running[member]
        member.kill()

    def ask(self, name, version, **fields):
        """(address, answer) for each broker that is up."""
        for address in self.bootstrap.split(","):
            with contextlib.suppress(OSError, Closed), \
                    self.connect(address) as connection:
                yield address, connection.call(name, version, **fields)

    def describe(self):
        """ConsumerGroupDescribe; None for a classic or an unknown group."""
        return next((
            answer["Groups"][0] for _, answer in self.ask(
                "ConsumerGroupDescribe", 1, GroupIds=[self.name])
            if answer["Groups"][0]["ErrorCode"] == 0), None)

    def wait(self, what, ready):
        """The first true result of ready(). No member may end meanwhile."""
        def report():
            return f"not {what}: {self.describe()}\n" + "\n".join(
                f"{m.client.name}, status {m.process.poll()}, assigned "
                f"{[sorted(a) for _, a in m.assigned]}\n{m.errors}"
                for m in self.all)

        def attempt():
            result = ready()
            assert result or all(
                m.process.poll() is None for m in self.running), report()
            return result

        return until(attempt, PATIENCE, pause=0.1, what=what, show=report)

    def hold(self, shares):
        """Whether the running members report these shares."""
        held = sorted(sorted(member.partitions) for member in self.running)
        return sorted(shares) in (held, sorted(map(len, held)))

    def settle(self, *shares):
        """Waits until the members and the coordinator agree on a stable group,
        and returns its description. A share is a number of partitions, or
        their list."""
        def is_settled():
            found = self.describe()
            if not found or found["GroupState"] != "Stable":
                return None
            seen = sorted((partitions(m["Assignment"]),
                           MEMBER_TYPES[m["MemberType"]])
                          for m in found["Members"])
            told = sorted((sorted(member.partitions), protocol)
                          for member, protocol in self.running.items())
            return seen == told and self.hold(shares) and found
        return self.wait(f"stable with {shares}", is_settled)

    def is_classic(self, state, count):
        return self.describe() is None and any(
            (found["GroupState"], len(found["Members"])) == (state, count)
            for _, answer in self.ask("DescribeGroups", 5, Groups=[self.name])
            for found in answer["Groups"])

    def settle_classic(self, *shares):
        """`settle` for a group that has had only classic members."""
        self.wait(f"classic with {shares}", lambda: self.hold(shares)
                  and self.is_classic("Stable", len(shares)))

    def append_at_first_broker(self, topic, index, values):
        with self.connect(self.bootstrap.split(",")[0]) as connection:
            calls.append(connection, topic, records.batch(values),
                         partition=index)

    def write(self, topic=None, count=None):
        """Writes a record with a new value to each partition."""
        for index in range(count or self.count):
            value = b"record %d" % next(self.numbers)
            self.append(topic or self.topic, index, [value])
            self.written.append(value)

    @contextlib.contextmanager
    def writing(self):
        """Writes in the background, five times a second."""
        stop, errors = threading.Event(), []

        def run():
            try:
                while not stop.wait(0.2):
                    with self.writer_lock:
                        self.write()
            except Exception as error:
                errors.append(error)

        thread = threading.Thread(target=run)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()
        assert not errors

    def read(self):
        """How often each value was read."""
        return collections.Counter(
            value for member in self.all for _, _, value in member.records)

    def wait_read(self):
        """Until the records that were written so far are read."""
        written = set(self.written)
        self.wait("all records read", lambda: self.read().keys() >= written)

    def flow(self):
        """Shows that each partition is being read."""
        self.write()
        self.wait_read()

    @contextlib.contextmanager
    def undisturbed(self, *members):
        """Checks that these members always hold the partitions that they have
        both before and after."""
        before = [(len(m.assigned), m.partitions) for m in members]
        yield
        for member, (start, had) in zip(members, before, strict=True):
            kept = had & member.partitions
            assert kept == min(had, member.partitions, key=len), member.assigned
            assert all(kept <= held for _, held in member.assigned[start:]), (
                member.client.name, member.assigned)
