"""What it costs to assign 10,000 partitions to 1,000 members.

`script` is the processor time that `plugin bench` reports. `rebalance` is that
of a whole broker, for all joins and syncs, the script and the store."""
import contextlib
import json
import pathlib
import statistics
import subprocess
import sys
from collections.abc import Iterator

import brokers
from options import PAIRS, ROOT, SHRINK
from results import Row, progress, short

sys.path.append(str(ROOT / "tests/it/lib"))

from consumers import Consumer, complete, rebalance  # noqa: E402
from wire import Connection  # noqa: E402
from verdicts import at_most

MEMBERS, PARTITIONS, GOAL_MS = 1000 // SHRINK, 10_000 // SHRINK, 100
TOPICS = [f"t{n}" for n in range(10)]
SHIPPED = ("lag-aware", "rack-aware", "canary")
CONFIG = """
node = { rack = "r0" }
coordinator = { initial_rebalance_delay = "2s" }
groups = {}
for _, name in ipairs { "lag-aware", "rack-aware", "canary" } do
  groups[name] = { assignor = name }
end
"""


class Broker(brokers.Tidemark):
    """Each group has the assignor of its own name."""

    def __init__(self) -> None:
        super().__init__(sync=True)

    def command(self) -> list[str]:
        folder = pathlib.Path(self.dir)
        (folder / "plugins").symlink_to(ROOT / "plugins")
        (folder / "config.lua").write_text(CONFIG)
        return [*super().command(), "--config", str(folder / "config.lua")]

    def make_topic(self) -> None:
        with Connection(self.boot, timeout=600) as connection:
            for topic in TOPICS:
                made, = connection.call(
                    "CreateTopics", 5, timeoutMs=600_000, Topics=[{
                        "Name": topic, "ReplicationFactor": 1,
                        "NumPartitions": PARTITIONS // len(TOPICS)}])["Topics"]
                assert made["ErrorCode"] == 0, made


def script_ms(name: str) -> float:
    options = ["--option", "match=00$"] if name == "canary" else []
    return json.loads(subprocess.run(
        [brokers.TIDEMARK, "plugin", "bench", ROOT / f"plugins/{name}.lua",
         "--members", str(MEMBERS), "--partitions", str(PARTITIONS), "--json",
         *options],
        check=True, capture_output=True).stdout)["ms"]


def rebalance_ms(broker: Broker, group: str, rounds: int) -> float:
    """The leader assigns nothing, so all partitions come from the script."""
    with contextlib.ExitStack() as stack:
        members = [Consumer(
            stack.enter_context(Connection(
                broker.boot, client_id="c" if n % 100 else "c-canary")),
            group, TOPICS, rack=f"r{n % 3}") for n in range(MEMBERS)]
        rebalance(members)
        leader, *others = sorted(members, key=lambda m: not m.members)
        spent = []
        for _ in range(rounds):
            before = brokers.cpu_s(broker.pid)
            leader.send_join()
            while others[0].heartbeat() == 0:
                pass
            for member in others:
                member.send_join()
            complete(members)
            spent.append(1000 * (brokers.cpu_s(broker.pid) - before))
            given = sum(len(ids) for m in members for ids in m.owned.values())
            assert given == (PARTITIONS if group in SHIPPED else 0), given
        return statistics.median(spent)


def run() -> Iterator[Row]:
    broker = Broker()
    try:
        broker.begin()
        plain = rebalance_ms(broker, "plain", PAIRS)
        for name in SHIPPED:
            progress(name)
            alone, whole = script_ms(name), rebalance_ms(broker, name, PAIRS)
            yield Row({"assignor": f"`{name}`", "script, ms": short(alone),
                       "rebalance, ms": short(whole),
                       "ratio to no assignor": short(whole / plain)},
                      {"script": alone, "rebalance": whole, "plain": plain},
                      at_most(max(alone, whole - plain), GOAL_MS,
                              f"{name}: added ms"))
    finally:
        broker.end()
