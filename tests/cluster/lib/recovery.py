"""Copies that fall behind or conflict, and `tidemark cluster recover`."""
import json
import shutil

import calls
import records
from cluster import until
from placing import create_on

FIRST = [b"a", b"b", b"c"]
LATER = [b"d", b"e"]

OTHER = [b"x", b"y", b"z"]


def recover(node, *more, status=0):
    return node.cli("cluster", "recover", "--data", node.data, *more,
                    status=status)


def values(cluster, topic, index=0):
    return [value for _, value in cluster.read(topic, index)]


def commit(cluster, topic, offset):
    def attempt():
        with cluster.controller().connect() as connection:
            return calls.commit(connection, "g", topic, offset) == 0
    until("the offset is committed", attempt)


def committed(node):
    return node.sql('select topic, "offset" from offsets')


def files_of(folder):
    return {p.relative_to(folder): p.read_bytes() for p in folder.rglob("*")
            if p.is_file() and not p.name.startswith((".", "meta.db-"))}


def stored_anywhere(node):
    """The values in all segments and cut files below log/."""
    return {value for path in (node.data / "log").rglob("*")
            if path.suffix in (".log", ".cut")
            for batch in records.batches(path.read_bytes())
            for _, _, value in batch.records()}


def kill_all(cluster):
    for node in cluster:
        node.kill()


def fall_behind(cluster):
    """Broker 1 lacks the later records of "t" and has no copy of "away"."""
    one, two, _ = cluster
    create_on(one, "t", [2, 3, 1])
    create_on(one, "away", [2])
    cluster.wait_in_sync()
    cluster.produce("t", FIRST)
    cluster.produce("away", FIRST)
    one.stop()
    shutil.copytree(one.data / "log", one.folder / "log")
    cluster.start(one).wait_in_sync()
    cluster.produce("t", LATER)
    commit(cluster, "t", 5)
    until("broker 1 has the commit", lambda: committed(one))
    one.stop()
    shutil.rmtree(one.data / "log")
    (one.folder / "log").rename(one.data / "log")
    assert two.alive()


def rejoin(cluster, node):
    """Does what the message of an old member says."""
    for path in [*node.data.glob("meta.db*"), node.data / "quorum"]:
        path.rename(node.folder / path.name)
    cluster.start(node).wait_in_sync("t", copies=2)


def stop_all(cluster, last):
    """`last` stays eligible, and starts first."""
    for node in [*cluster.others(last), last]:
        node.stop()


def save(node, name):
    shutil.copytree(node.data / "log" / name, node.folder / name)


def roll_back(node, name):
    shutil.rmtree(node.data / "log" / name)
    shutil.copytree(node.folder / name, node.data / "log" / name)


def conflicts(node):
    lines = node.cli("cluster", "status", "--json", status=None).stdout
    return [row for row in map(json.loads, lines.splitlines())
            if "two histories" in row.get("text", "")]


def write_and_stop(cluster, **configs):
    """All have FIRST and LATER; saved copies of "t-0" have only FIRST."""
    create_on(cluster[1], "t", [1, 2, 3], **configs)
    cluster.wait_in_sync("t")
    cluster.produce("t", FIRST)
    for node in cluster:
        save(node, "t-0")
    cluster.produce("t", LATER)
    cluster.produce("t", [b"last"])
    stop_all(cluster, last=cluster[1])


def fork(cluster, **configs):
    """Brokers 1 and 2 commit OTHER where broker 3 has LATER."""
    one, two, three = cluster
    write_and_stop(cluster, **configs)
    roll_back(one, "t-0")
    roll_back(two, "t-0")
    cluster.start(one, two)
    assert cluster.produce("t", OTHER) == 3
    before = three.on_disk("t")
    cluster.start(three)
    return before
