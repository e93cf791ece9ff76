"""Configs that each have one mistake, made of a good one.

damaged(count, seed) gives so many: the text, the line of the mistake, the name
that a message must have, and a pattern of its remedy.
"""
import collections
import random

Damaged = collections.namedtuple("Damaged", "text line name remedy")
Entry = collections.namedtuple("Entry", "section name value kind")

# What a value of each kind must not be.
WRONG = {
    "number": ("'12x'", "true", "{}", "-5", "1.5", "function() end", "''"),
    "size": ("'1 gigabyte'", "false", "'12XB'", "{ 1 }", "-7"),
    "duration": ("'2 fortnights'", "true", "{}", "'1.5h'", "-1"),
    "word": ("'sometimes'", "12", "{ a = 1 }", "''"),
    "text": ("{}", "true", "{ 'a', 'b' }"),
}
# Of topic configs, Kafka's own bounds count.
WRONG_CONFIGS = {
    "number": ("'12x'", "'many'", "-500000"),
    "size": ("'1 gigabyte'", "'12XB'", "-7"),
    "duration": ("'2 fortnights'", "'soon'", "-7"),
    "word": ("'sometimes'", "12"),
}
REMEDY = (r"expected |must be |did you mean |from -?\d|at least|at most|"
          r"one of")

GOOD = [Entry(section, *entry) for section, entries in {
    "node": [("id", "3", "number"), ("rack", "'eu-1a'", "text"),
             ("data_dir", "'./data'", "text")],
    "storage": [("segment", "'256MiB'", "size"),
                ("segment_age", "'1d'", "duration"),
                ("flush", "'commit'", "word"),
                ("retention_check", "'1m'", "duration")],
    "defaults": [("partitions", "6", "number")],
    "limits": [("memory", "'1GiB'", "size"), ("connections", "500", "number"),
               ("frame", "'20MiB'", "size"), ("idle", "'1h'", "duration"),
               ("frame_wait", "'20s'", "duration"), ("loops", "2", "number"),
               ("disk_threads", "4", "number"), ("groups", "900", "number"),
               ("fetch_sessions", "100", "number"),
               ("producers", "1000", "number"),
               ("plugin_memory", "'8MiB'", "size")],
    "coordinator": [("initial_rebalance_delay", "'1s'", "duration"),
                    ("session_min", "'2s'", "duration"),
                    ("session_max", "'1h'", "duration"),
                    ("group_members", "70", "number"),
                    ("offset_metadata", "'16KiB'", "size")],
    "topics.orders": [("partitions", "12", "number"),
                      ("replication_factor", "1", "number"),
                      ("state", "'present'", "word")],
    "topics.orders.config": [
        ("retention.ms", "'7d'", "duration"),
        ("retention.bytes", "'4GiB'", "size"),
        ("segment.bytes", "'64MiB'", "size"),
        ("cleanup.policy", "'delete'", "word"),
        ("compression.type", "'lz4'", "word"),
        ("max.message.bytes", "2000000", "size"),
        ("min.insync.replicas", "1", "number"),
        ("message.timestamp.type", "'CreateTime'", "word"),
        ("delete.retention.ms", "'1h'", "duration")],
}.items() for entry in entries]

# Lines at the end of a good config, the name and the remedy.
LINES = [
    ("topcis = { a = {} }", "topcis", 'did you mean "topics"'),
    ("topics.clicks = { partition = 3 }", "topics.clicks",
     'did you mean "partitions"'),
    ("topics.clicks = { config = { retention = '1d' } }", "retention",
     "did you mean"),
    ("topics['my orders'] = {}", "topics.my orders", r"a-z|letters|\["),
    ("topics['__consumer_offsets'] = {}", "__consumer_offsets", "reserved"),
    ("topics['a.b'] = {}; topics['a_b'] = {}", "a_b|a\\.b", "must differ"),
    ("topics.clicks = { partitions = 200000 }", "topics.clicks.partitions",
     "from 1 to 100000"),
    ("topics.clicks = { partitioner = 'nowhere' }", "partitioner", "plugins"),
    ("topics.clicks = { config = { ['retention.ms'] = {} } }", "config",
     "expected|must be"),
    ("topics.clicks = 3", "topics.clicks", "expected a table such as"),
    ("topics.clicks = { replication_factor = 0 }", "replication_factor",
     "expected"),
    ("topics.clicks = { state = 'gone' }", "state", 'or "absent"'),
    ("listeners = { { bind = 'here' } }", "bind", "such as|expected"),
    ("listeners = { { bind = '0.0.0.0:9092' } }", "bind|listeners",
     "allow_insecure"),
    ("auto_create = 'perhaps'", "auto_create", "expected"),
    ("node.id = env('NOT_SET_ANYWHERE')", "NOT_SET_ANYWHERE", "default"),
    ("include 'nothing-there.lua'", "nothing-there.lua", "."),
    ("topics.clicks = { partitions = 3 }}", "", "expected"),
    ("topics.clicks = 'abc", "", "string|quote"),
    ("os.exit(0)", "os", "."),
]


def key(name):
    return name if name.isidentifier() else f"['{name}']"


def misspelt(rng, name):
    """One letter twice, or a letter too few, but not at the ends."""
    at = rng.randrange(1, len(name) - 1)
    return (name[:at] + name[at] * 2 + name[at + 1:] if rng.random() < 0.5
            else name[:at] + name[at + 1:])


def config(rng, damage=None, name=None, value=None):
    """A good config in some order; the entry `damage` has another name or
    value. Gives the text and the line of that entry."""
    lines, wrong = [], None
    sections = sorted({e.section for e in GOOD if "." not in e.section})
    rng.shuffle(sections)
    for section in [*sections, "topics.orders", "topics.orders.config"]:
        entries = [e for e in GOOD if e.section == section]
        rng.shuffle(entries)
        lines += ["-- a comment"] * rng.randrange(3)
        lines.append("topics = { orders = {" if section == "topics.orders"
                     else "config = {" if section.endswith(".config")
                     else f"{section} = {{")
        for entry in entries:
            if entry is damage:
                wrong = len(lines) + 1
                entry = entry._replace(name=name or entry.name,
                                       value=value or entry.value)
            lines.append(f"  {key(entry.name)} = {entry.value},")
        if section != "topics.orders":
            lines.append("} } }" if section.endswith(".config") else "}")
    return "\n".join(lines) + "\n", wrong


def all_mistakes(rng):
    for entry in GOOD:
        is_config = entry.section.endswith(".config")
        wrong = (WRONG_CONFIGS if is_config else WRONG)[entry.kind]
        if len(entry.name) > 4:
            name = misspelt(rng, entry.name)
            yield Damaged(*config(rng, entry, name=name), name,
                          f'did you mean "{entry.name}"')
        for value in wrong:
            yield Damaged(*config(rng, entry, value=value), entry.name, REMEDY)
    for line, name, remedy in LINES:
        text = config(rng)[0]
        yield Damaged(text + line + "\n", text.count("\n") + 1, name, remedy)


def damaged(count, seed=1):
    rng = random.Random(seed)
    mistakes = list(all_mistakes(rng))
    assert len(mistakes) >= count
    return rng.sample(mistakes, count)
