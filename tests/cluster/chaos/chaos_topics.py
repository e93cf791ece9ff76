"""The topics of `make chaos`, their plugins, and what these do to a record.

The plugins decide by the key, which is a random number."""
import collections
import dataclasses
import shutil

import chaos_jobs
import chaos_ledger
import chaos_security
import chaos_views
import eras
from carts import java_partition
from clients import ROOT
from reader_check import DROPPED, REJECTED

PARTITIONS = 3
KEYS = 3 * 5 * 7 * 11
PLUGINS = {
    "modulo": "return function(key, all) return tonumber(key) % #all end",
    "loops": """return function(key, all)
      while tonumber(key) % 77 == 0 do end
      return tonumber(key) % #all
    end""",
    "sift": """return { api = 1, on_produce = function(record)
      if tonumber(record.key) % 5 == 0 then return tm.reject("bad") end
      if tonumber(record.key) % 11 == 0 then return tm.drop("unwanted") end
    end }""",
    "strict": """return { api = 1, on_produce = function(record)
      if tonumber(record.key) % 35 == 0 then return tm.reject("bad") end
    end }""",
    chaos_ledger.NAME: chaos_ledger.PLUGIN,
    chaos_jobs.DELAYED: chaos_jobs.PLUGIN,
    eras.PLUGIN_NAME: eras.PLUGIN,
    "sevens": chaos_views.PLUGIN,
    **{f"stamp-{stamp}": f"""return {{ api = 1, on_produce = function(record)
      return record.value .. " {stamp}"
    end }}""" for stamp in "ab"},
}
MOVE = 'partitioner = "modulo"'
# These producers let their client choose, and rely on the order of all records.
NARROW_PRODUCERS = "confluent", "java", "python"
NARROW = ('partitioner = { "loops", on_error = "murmur2", narrow = { '
          'client_ids = { "confluent", "java", "python" } } }')
SIFT = '{ "sift", on_error = "dead_letter" }'
# The serializers of the topic "changed". All give the same verdicts.
LINEUPS = (f'{SIFT}, "stamp-a"', f'"stamp-b", {SIFT}',
           f'{SIFT}, "stamp-a", "msgpack"', f'{SIFT}, "stamp-b", "msgpack"')
RETENTION = ('config = { ["retention.ms"] = "8s", ["segment.ms"] = "2s", '
             '["file.delete.delay.ms"] = "1s" }')
COMPACTION = ('config = { ["cleanup.policy"] = "compact", '
              '["segment.ms"] = "2s", ["delete.retention.ms"] = "30s", '
              '["min.cleanable.dirty.ratio"] = 0.01 }')
TIERING = ('config = { ["remote.storage.enable"] = true, '
           '["local.retention.ms"] = "3s", ["segment.ms"] = "4s", '
           '["file.delete.delay.ms"] = "1s" }')

# Such a home is unavailable for as long as one of its brokers is.
TWO_COPIES = 'replication_factor = 2, config = { ["min.insync.replicas"] = 2 }'


@dataclasses.dataclass(frozen=True)
class Topic:
    name: str
    width: int = PARTITIONS  # its number of partitions
    copies: int = 3
    keys: int = KEYS
    moves: bool = False
    is_narrow: bool = False
    sifts: bool = False
    stamps: bool = False
    rejects: bool = False
    expires: bool = False
    is_trimmed: bool = False
    is_compacted: bool = False
    is_tiered: bool = False

    def declaration(self, lineup):
        serializers = (lineup if self.stamps else SIFT if self.sifts else
                       '"strict"' if self.rejects else None)
        return f"topics.{self.name} = {{ " + ", ".join(filter(None, (
            f"partitions = {self.width}",
            NARROW if self.is_narrow else self.moves and MOVE,
            serializers and f"serializers = {{ {serializers} }}",
            self.copies == 2 and TWO_COPIES,
            self.is_compacted and COMPACTION,
            self.is_tiered and TIERING,
            self.expires and RETENTION))) + " }\n"

    def lanes(self):
        return [(self.name, index) for index in range(self.width)]

    def partitions(self):
        """Its own and those of its dead letters."""
        return self.lanes() + [(f"{self.name}.dlq", index)
                               for index in range(self.width) if self.sifts]

    def outcome(self, index, key, value):
        """Where a record for this partition belongs, and with which values."""
        if self.rejects and key % 35 == 0:
            return REJECTED, (value,)
        if self.sifts and key % 5 == 0:
            return (f"{self.name}.dlq", index), (value,)
        if self.is_narrow and key % 77 == 0:
            home = java_partition(b"%d" % key, self.width)
            return (self.name, home), (value,)
        values = (value + b" a", value + b" b") if self.stamps else (value,)
        if self.sifts and key % 11 == 0:
            return DROPPED, values
        return (self.name, key % self.width if self.moves else index), values


# The pipelines read the source, and write the targets in transactions.
SOURCE = Topic("payments")
TARGETS = BOOKED, LATEST, ROUTED, BALANCES, REMINDERS, STATE = (
    Topic("booked"), Topic("latest", is_compacted=True),
    Topic("routed", moves=True, sifts=True, is_tiered=True),
    Topic("balances"), Topic("reminders", moves=True),
    Topic(f"{chaos_ledger.NAME}.state", width=1, is_compacted=True))
QUEUED = Topic(chaos_jobs.ORDERED, keys=6), Topic(chaos_jobs.UNORDERED)
# chaos_order.py changes this topic. Each config.lua keeps its first rule.
FIRST_RULE = eras.Rule(2)
CARTS = Topic("carts", width=FIRST_RULE.partitions, keys=12)
CARTS_DECLARATION = FIRST_RULE.declaration(CARTS.name)
TOPICS = {topic.name: topic for topic in (
    SOURCE, *TARGETS, *QUEUED, CARTS,
    Topic("plain"),
    Topic("moved", moves=True),
    Topic("narrow", moves=True, is_narrow=True),
    Topic("fragile", copies=2, moves=True),
    Topic("sifted", sifts=True),
    Topic("changed", moves=True, sifts=True, stamps=True),
    Topic("expiring", moves=True, expires=True),
    Topic("trimmed", moves=True, sifts=True, is_trimmed=True),
    Topic("tiered", is_tiered=True),
    Topic("pruned", is_tiered=True, is_trimmed=True),
    Topic("strict", moves=True, rejects=True),
    # So many logs wait for a sync at once that they share the write-ahead log.
    Topic("wide", width=24),
    Topic("scattered", width=12, moves=True))}
# A group with the consumer protocol reads this topic.
GROUP, GROUP_TOPIC, ASSIGNOR = "readers", TOPICS["scattered"], "lag-aware"
PRODUCED = [topic for topic in TOPICS.values()
            if topic not in (*TARGETS, CARTS)]
ALL_PARTITIONS = [p for topic in TOPICS.values() for p in topic.partitions()]
TIERED_PARTITIONS = [p for topic in TOPICS.values() if topic.is_tiered
                     for p in topic.lanes()]
VIEW_PARTITIONS = [(view, index) for view in chaos_views.SOURCES
                   for index in range(PARTITIONS)]


def topic_of(partition):
    return TOPICS[partition[0].removesuffix(".dlq")]


def by_topic(values):
    """{topic: {index: value}} for {(topic, index): value}."""
    topics = collections.defaultdict(dict)
    for (topic, index), value in values.items():
        topics[topic][index] = value
    return topics


def config(lineup=LINEUPS[0]):
    return ('storage = { retention_check = "1s" }\n'
            'coordinator = { consumer_session = "10s" }\n'
            f'groups = {{ {GROUP} = {{ assignor = "{ASSIGNOR}" }} }}\n'
            'topics = {}\n' +
            "".join(topic.declaration(lineup) for topic in TOPICS.values()
                    if topic not in (STATE, CARTS)) + chaos_ledger.CONFIG +
            chaos_views.config(KEYS) + chaos_jobs.CONFIG +
            chaos_security.CONFIG + CARTS_DECLARATION)


def without_carts(text):
    """A config for an apply that must not change that topic."""
    return text.replace(CARTS_DECLARATION, "")


def without_tiering(text):
    return text.replace(f", {TIERING}", "")


def grown_partitions(cluster):
    """The partitions that changes have added."""
    found, = cluster.controller().metadata(CARTS.name)["Topics"]
    return [(CARTS.name, index)
            for index in range(CARTS.width, len(found["Partitions"]))]


def write_plugins(folder):
    for name in "msgpack", "by-key", ASSIGNOR:
        shutil.copy(ROOT / f"plugins/{name}.lua", folder)
    shutil.copytree(ROOT / "plugins/lib", folder / "lib", dirs_exist_ok=True)
    for name, text in PLUGINS.items():
        (folder / f"{name}.lua").write_text(text + "\n")
