"""The processor time of ten alerts on 10,000 offsets."""

import json
import pathlib
import time
from collections.abc import Iterator

import ask
import growth
import produce
from lag_history import cpu_s
from operator_goals import timed
from options import SCALE
from results import Row, expect, progress, short
from verdicts import at_most

CORE_PERCENT, DEFAULT_EVERY_S = 2, 60  # the goal
PARTITIONS, EVERY_S, ROUNDS = 100, 10, 4
OWNERS = "left join topic_owners using (topic)"
# Each pair is a query, and whether it finds rows here.
MIXED = [
    ("select group_id, topic from lag where behind_ms > 3600000", False),
    (f"select group_id, topic, team from lag {OWNERS} where lag > 0", True),
    ("select group_id, sum(lag) as value from lag group by 1", True),
    ("select group_id, topic from lag where lost > 0", False),
    ("select group_id, topic from lag where growth_per_second > 1000", False),
    ("select group_id from lag_status where status = 'new'", False),
    (
        "select group_id, topic from lag "
        "where group_id like 'g1%' and behind_ms > 3600000",
        False,
    ),
    ("select topic from partitions where bytes > 1e9", False),
    ("select name from pipelines where state = 'failing'", False),
    ("select group_id, topic from queues", False),
]
SETS = {
    "ten kinds": MIXED,
    "ten times `behind_ms`": MIXED[:1] * 10,
    "ten times `lag_status`": MIXED[5:6] * 10,
}


def fill(broker: growth.Broker, groups: int) -> None:
    """Each group is behind at an offset of its own."""
    ask.create_topic(broker.port, "t", {}, PARTITIONS)
    producer = produce.Producer(broker.port)
    for i in range(groups):
        producer.send("t", produce.batch(b"x"), range(PARTITIONS))
        producer.receive()
        ask.commit_to_all(broker.port, f"g{i}", "t", PARTITIONS, i)


def cpu_of_round(
    broker: growth.Broker, queries: list[tuple[str, bool]]
) -> float:
    config = pathlib.Path(broker.dir) / "alerts.lua"
    config.write_text(
        "".join(
            [
                "alerts = {\n",
                *(
                    f'a{i} = {{ every = "{EVERY_S}s", sql = [[{sql}]] }},\n'
                    for i, (sql, _) in enumerate(queries)
                ),
                "}\n",
            ]
        )
    )
    timed(broker, "apply", "--yes", "--config", str(config))
    # Rounds begin at whole steps of the monotonic clock.
    time.sleep(EVERY_S + (-0.5 - time.monotonic()) % EVERY_S)
    before = cpu_s(broker.pid)
    time.sleep(ROUNDS * EVERY_S)
    spent = (cpu_s(broker.pid) - before) / ROUNDS
    found = "select distinct name, state from alerts order by name"
    expect(
        [json.loads(line) for line in timed(broker, "sql", "--json", found)[1]],
        [
            {"name": f"a{i}", "state": "firing"}
            for i, (_, has_rows) in enumerate(queries)
            if has_rows
        ],
        "alerts that fire",
    )
    return spent


def run() -> Iterator[Row]:
    groups = int(100 * SCALE)
    for name, queries in SETS.items():
        with growth.starter() as start:
            progress(name)
            broker = start("history.keep=0")
            fill(broker, groups)
            spent = cpu_of_round(broker, queries)
        percent = 100 * spent / DEFAULT_EVERY_S
        yield Row(
            {
                "alerts": name,
                "offsets": f"{groups * PARTITIONS:,}",
                "CPU ms a round": short(1000 * spent),
                "% of a core, at one a minute": short(percent),
            },
            spent,
            at_most(percent, CORE_PERCENT, "% of a core"),
        )
