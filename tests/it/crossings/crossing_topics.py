"""The axis "topic": how a case declares its topic, and how that topic shows a
record."""
import calls
from crossing_records import CUSTOMERS, JSON_ID, RECORDS, batch
from tiering import await_offloaded
from waiting import until

DIVERT = '{ "divert", on_error = "dead_letter" }'
MASK = '{ "redact", mask = { "card" }, on = "fetch" }'
TIERED = {"remote.storage.enable": "true", "local.retention.ms": "1"}


class Plain:
    partitions = 1
    keys = ""  # more keys of its declaration
    may_compact = False  # for a reader that needs compaction
    is_compacted = False
    diverts = False
    hides_card = False
    is_copy = False

    def __init__(self, case):
        self.case = case

    @property
    def shown(self):
        """The name that readers use."""
        return self.case.name

    @property
    def has_letters(self):
        return self.diverts or self.case.reader.needs_letters

    @property
    def stored(self):
        """The topic in which records wait for the reader."""
        return self.case.name + ".dlq" * self.has_letters

    def masks(self):
        return []

    def compacts(self, name):
        return name == self.shown.removesuffix(".view") and (
            self.is_compacted or
            (self.may_compact and self.case.reader.needs_compaction))

    def tiers(self, name):
        """With `store_away`, all kinds of topics are tiered if they can be."""
        return self.case.row.event == "store_away" and not self.compacts(name)

    def configs(self, name):
        compacts = self.compacts(name)
        expires = self.case.world.is_expiring and name == self.stored
        policy = "compact" + ",delete" * expires if compacts else "delete"
        return {"cleanup.policy": policy,
                "retention.ms": "1s" if expires else "7d",
                **(TIERED if self.tiers(name) else {})}

    def declare_topic(self, name, serializers, keys=""):
        configs = ", ".join(f'["{key}"] = "{value}"'
                            for key, value in self.configs(name).items())
        if serializers:
            keys += f"serializers = {{ {', '.join(serializers)} }},"
        return (f'topics["{name}"] = {{ partitions = {self.partitions}, '
                f"config = {{ {configs} }}, {keys} }}\n")

    def declare(self):
        text = self.declare_topic(self.case.name, [
            *[DIVERT] * self.has_letters, *self.masks(),
            *self.case.form.serializers], self.keys)
        if self.has_letters:
            text += self.declare_topic(self.stored, self.masks())
        return text

    def prepare(self):
        """Runs before the first records are written."""

    def settle(self):
        """Runs before the reader starts."""

    def await_offloaded(self):
        """Afterwards only the store has the records, if the topic is tiered."""
        main = self.case.world.main
        for partition, end in enumerate(main.ends(self.stored)):
            if end > 0 and self.tiers(self.stored):
                await_offloaded(main.data, self.stored, end, partition)

    def show(self, parts):
        """Changes a record's parts to those that a reader should get."""


class Compacted(Plain):
    """Its reader starts in a log from which compaction has removed a record."""
    is_compacted = True

    def configs(self, name):
        return {**super().configs(name), "segment.ms": "1s",
                "min.cleanable.dirty.ratio": 0}

    def prepare(self):
        if not self.has_letters:
            self.case.send(batch(RECORDS["json"], "", {"1y": "outdated"}))

    def settle(self):
        if self.has_letters:
            return

        def is_compacted():
            # Only a write closes a segment, and only closed ones are compacted.
            self.case.write(RECORDS["json"], {
                f"1x{len(self.case.wanted)}": CUSTOMERS[0]})
            return 0 not in calls.offsets(calls.fetch(raw, self.stored))

        with self.case.origin.connect() as raw:
            until(is_compacted, pause=0.4, what="compaction")


class Partitioned(Plain):
    partitions = 2
    may_compact = True

    @property
    def keys(self):
        # Compaction and tombstones need a place by key.
        if (self.case.reader.needs_compaction
                or "tombstone" in self.case.row.values):
            return 'partitioner = "murmur2",'
        return 'partitioner = { "by-field", field = "customer" },'

    def show(self, parts):
        if "by-field" in self.keys:
            parts["partition"] = CUSTOMERS.index(parts["value"]["customer"])
        else:
            del parts["partition"]


class Grown(Partitioned):
    """It gets its second partition with keep_order, while its reader pauses."""

    @property
    def partitions(self):
        needs_compaction = self.case.reader.needs_compaction  # which is refused
        return 2 if self.case.world.has_paused or needs_compaction else 1

    @property
    def keys(self):
        return super().keys + "keep_order = true,"

    def show(self, parts):
        if self.partitions == 2:
            super().show(parts)


class Masked(Plain):
    """The mask comes with the reader, so the plan tries it on records."""
    may_compact = hides_card = True

    def masks(self):
        return [MASK] * self.case.world.has_readers

    def show(self, parts):
        if parts["value"]:
            parts["value"]["card"] = "***"


class View(Plain):
    """It hides the card, and the orders of other customers."""
    may_compact = hides_card = True

    @property
    def shown(self):
        return self.case.name + ".view"

    def declare(self):
        return super().declare() + self.case.world.has_readers * (
            f'views["{self.shown}"] = {{ from = "{self.case.name}", '
            'where = { ["value.customer"] = { "ada", "bob" } }, '
            'select = { "id", "customer", "note" }, tombstones = true }\n')

    def prepare(self):
        self.case.send(
            batch(RECORDS["json"], self.case.secret, {"hidden": "eve"}))

    def show(self, parts):
        if parts["value"]:
            del parts["value"]["card"]
        if parts["schema"] != JSON_ID:
            parts["schema"] = b""


class DeadLetters(Plain):
    may_compact = diverts = True

    @property
    def shown(self):
        return self.case.name if self.case.reader.needs_letters else self.stored

    def show(self, parts):
        if self.shown == self.stored:
            del parts["timestamp"]  # a letter has the time of its failure


class Copy(Plain):
    """It is declared and written at the upstream broker."""
    may_compact = is_copy = True

    def settle(self):
        """A mirror does not copy these configs."""
        if self.tiers(self.stored):
            self.case.run("topic", "alter", self.stored, *(
                f"--config={key}={value}" for key, value in TIERED.items()))


class Tiered(Plain):
    """Its reader gets the first two rounds from the store."""
    may_compact = True

    def tiers(self, name):
        """Only the plan of a single case may be refused."""
        return self.case.world.has_readers or not self.compacts(name)


TOPICS = {"plain": Plain, "compacted": Compacted, "partitioner": Partitioned,
          "keep_order": Grown, "mask": Masked, "view": View,
          "dead_letters": DeadLetters, "copy": Copy, "tiered": Tiered}
