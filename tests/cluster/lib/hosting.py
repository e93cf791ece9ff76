"""Many pipelines of one topic, and the brokers that run their workers."""
import contextlib
import pathlib

from cluster import until
from reports import rows


def copies(count, keys=""):
    """A config with so many pipelines from src to out."""
    return f"""topics = {{ src = {{}}, out = {{}} }}
pipelines = {{}}
for i = 1, {count} do
  pipelines["p" .. i] = {{ from = "src", to = "out", {keys} }}
end"""


def worker_pids(cluster):
    parents = {node.process.pid for node in cluster.running()}
    found = set()
    for path in pathlib.Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            head, _, rest = path.read_text().rpartition(")")
            if (head.endswith("(tidemark-worker")
                    and int(rest.split()[1]) in parents):
                found.add(int(path.parent.name))
    return found


def hosts(cluster, count):
    """{name: (broker, pid)}, once SQL shows exactly the running processes."""
    def find():
        shown = {row["name"]: (row["broker"], row["pid"]) for row in rows(
            cluster.running()[0], "sql",
            "select * from pipelines where state = 'running'")}
        pids = {pid for _, pid in shown.values()}
        return len(pids) == count and pids == worker_pids(cluster) and shown

    return until("each pipeline has one worker", find)
