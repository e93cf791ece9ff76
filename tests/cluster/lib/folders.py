"""Copies of data folders, and the remedies that brokers print."""
import json
import os
import pathlib
import re
import shutil
import subprocess

import placing
from cluster import until


def copy_folder(node, name="copy"):
    """Copies the data folder. A running broker is paused meanwhile, so that
    the copy is a snapshot."""
    is_running = node.alive()
    if is_running:
        node.pause()
        os.waitpid(node.process.pid, os.WUNTRACED)
    copy = shutil.copytree(node.data, node.folder / name,
                           ignore=shutil.ignore_patterns("*.sock", ".reserve"))
    if is_running:
        node.resume()
    return copy


def put_back(node, copy):
    node.lose_disk()
    shutil.copytree(copy, node.data)


def delete_producer_states(folder):
    for pattern in "*.producers", "*.snapshot", "producer-state":
        for state in folder.glob(pattern):
            state.unlink()


def said(node):
    return node.log.read_text(errors="replace")


def problem_texts(node, kind):
    """The problems of this kind that `cluster status` lists."""
    status = node.cli("cluster", "status", "--json", status=None).stdout
    return [row["text"] for row in map(json.loads, status.splitlines())
            if row.get("problem") == kind]


def remedy(node):
    """The commands that the broker printed when it last refused to run."""
    refusal = said(node).rpartition("tidemark: ")[2]
    return [line.strip() for line in refusal.splitlines()
            if line.startswith("    ")]


def follow_remedy(node):
    commands = remedy(node)
    assert commands, node.told()
    subprocess.run(["sh", "-ec", "\n".join(commands)], check=True, cwd="/")


def unreadable_file(node):
    """The file that a broker that has ended tells the operator to move away."""
    found = re.search(r'could not read "(.*?)".* move that file out of',
                      said(node).rstrip().rpartition("\n")[2])
    return found and pathlib.Path(found[1])


def follow_status_remedy(node):
    """If a running broker reports its own metadata as damaged, stops it and
    runs the remedy. Returns whether it did."""
    status = node.cli("cluster", "status", "--json", status=None).stdout
    for row in map(json.loads, status.splitlines()):
        if row.get("problem") == "metadata" and row["broker"] == node.id:
            node.stop(120)
            subprocess.run(["sh", "-ec", "\n".join(
                line for line in row["remedy"].splitlines()
                if line.startswith("    "))], check=True, cwd="/")
            return True
    return False


def accept_lost_tails(cluster, node):
    """Accepts each loss of a broker's newest offsets that no other copy has
    reached. Returns the problems that it has accepted."""
    def is_tail(row):
        return all(
            base < row["first_offset"] for other in cluster.others(node)
            for base, *_ in other.on_disk(row["topic"], row["partition"]))

    status = node.cli("cluster", "status", "--json", status=None).stdout
    lost = [row for row in map(json.loads, status.splitlines())
            if row.get("problem") == "lost" and row["broker"] == node.id
            and is_tail(row)]
    for row in lost:
        node.cli("cluster", "accept-loss",
                 row["topic"].removeprefix("__lanes."), "--partition",
                 row["partition"], "--yes", status=None)
    return lost


def elect_for_empty_copies(cluster, node):
    """Elects the newest copy of each partition that waits for a broker's lost
    disk while another copy has neither records nor receipts. A power cut can
    take its files, and the broker cannot prove that they were empty. Returns
    these partitions."""
    def is_empty(other, topic, index):
        logs = other.data / "log"
        names = [name for name in (topic, f"__lanes.{topic}")
                 if (logs / f"{name}-{index}").exists()]
        return names and not any(other.on_disk(name, index) for name in names)

    def newest(other, topic, index):
        return [(epoch, base)
                for base, epoch, _ in other.on_disk(topic, index)[-1:]]

    answer = node.cli(
        "sql", "--json", "select topic, partition from partitions where "
        f"awaits = 'disk' and awaited_broker = {node.id}", status=None).stdout
    elected = []
    for row in map(json.loads, answer.splitlines()):
        where = topic, index = row["topic"], row["partition"]
        copies = [cluster[i] for i in cluster.partition(*where)["ReplicaNodes"]
                  if i != node.id]
        if any(is_empty(copy, *where) for copy in copies):
            _, leader = max((newest(copy, *where), copy.id) for copy in copies)
            node.cli("cluster", "elect", topic, "--partition", index,
                     "--broker", leader, "--yes", status=None)
            elected.append(where)
    return elected


def values(cluster, topic, index=0):
    return [value for _, value in cluster.read(topic, index)]


def wait_equal(cluster, topic):
    """Until all brokers are in sync and store the same batches."""
    cluster.wait_in_sync(topic, copies=len(cluster.nodes))
    until("the copies are equal", lambda: len(
        {tuple(node.on_disk(topic)) for node in cluster}) == 1)


def create_on(cluster, topic, node):
    """A topic whose only replica is on this broker."""
    placing.create_on(node, topic, [node.id])
    cluster.leader(topic)
    return topic
