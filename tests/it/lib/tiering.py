"""Tiered topics, and what the metadata says about them."""
import contextlib
import pathlib
import sqlite3

import waiting

# A topic whose records leave the disks as soon as they are uploaded.
TIERED = {"remote.storage.enable": "true", "local.retention.ms": "1",
          "retention.ms": "-1", "segment.bytes": str(1 << 20)}


def folder_store(folder, **more):
    """Creates the folder; gives the settings of a broker that tiers to it."""
    pathlib.Path(folder).mkdir(exist_ok=True)
    return {"tier.folder": str(folder), "storage.retention_check": "200ms",
            **more}


def stored_rows(data, query, *args):
    """Rows of the meta.db in this data folder; none while a new broker has yet
    to write its tables."""
    with contextlib.closing(sqlite3.connect(
            f"file:{data}/meta.db?mode=ro", uri=True)) as db:
        level, = db.execute("pragma user_version").fetchone()
        return db.execute(query, args).fetchall() if level >= 11 else []


def starts(data, topic, partition=0):
    """(log_start, local_start, tiered_end); None: it is not tiered."""
    found = stored_rows(data, """
        select log_start, agreed_start, tiered_end
        from tier_partitions join partitions using (topic, partition)
        where topic = ? and partition = ?""", topic, partition)
    return found[0] if found else None


def object_names(data, topic, partition=0, state="stored"):
    """The names in the store, by offset."""
    return [name for name, in stored_rows(data, """
        select name from tier_objects where topic = ? and partition = ?
        and state = ? order by first_offset""", topic, partition, state)]


def await_offloaded(data, topic, end, partition=0):
    """Until this broker's disk has no record below `end`."""
    folder = pathlib.Path(data, "log", f"{topic}-{partition}")

    def is_offloaded():
        found = starts(data, topic, partition)
        bases = [int(path.stem) for path in folder.glob("*.log")]
        return found and found[1] >= end and bases and min(bases) >= end
    waiting.until(is_offloaded, 60, what=f"{topic} is offloaded up to {end}")


@contextlib.contextmanager
def away(folder):
    """The store is empty meanwhile, like a volume that is not mounted."""
    folder = pathlib.Path(folder)
    aside = folder.rename(folder.with_name(f"{folder.name}.away"))
    folder.mkdir()
    try:
        yield
    finally:
        folder.rmdir()  # fails if anything was written there
        aside.rename(folder)
