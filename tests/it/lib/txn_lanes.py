"""A topic whose plugins obey its records, for tests of transactions.

A value is "WORD HOME TAG". sifting.OBEY acts on the word, and the partitioner
sends the record to partition HOME.
"""
import txn
from sifting import OBEY

HOMES = 3
PLUGINS = {"obey": OBEY, "homing": """\
return function(key, all, available, record)
  return tonumber(record.value:match("^%a+ (%d)"))
end
"""}
SETTINGS = ('partitions = 3, partitioner = "homing", serializers = { "obey" }, '
            "dead_letter = {}")


def mixed(tag):
    """A record for each home, a changed one, a dropped one, a dead letter."""
    return [f"{start} {tag}".encode() for start in (
        "keep 0", "keep 1", "keep 2", "change 1", "drop 1", "dead 1")]


def placed(values):
    """What committed readers see of these values: a list for each home, and
    last the dead letters."""
    places = [[] for _ in range(HOMES + 1)]
    for value in values:
        word, home = value.split()[:2]
        if word != b"drop":
            places[HOMES if word == b"dead" else int(home)].append(
                value.upper() if word == b"change" else value)
    return places


def committed(leader, topic):
    """As placed(). leader(topic, partition) gives a connection."""
    def read(name, partition):
        return txn.read(leader(name, partition), name, partition)

    return [*(read(topic, home) for home in range(HOMES)),
            [v for lane in range(HOMES) for v in read(topic + ".dlq", lane)]]
