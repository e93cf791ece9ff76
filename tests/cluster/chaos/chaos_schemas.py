"""Registrations under faults, and the verdict on their ids."""
import contextlib
import json

from registries import AdminRegistry, body, record
from workload import Worker


class Registrar(Worker):
    """Registers new versions at one broker, which may be away."""

    def __init__(self, node, interval=1):
        self.INTERVAL = interval
        self.registry = AdminRegistry(node.data)
        self.subject = f"at-{node.id}"
        self.count = 0
        self.answered = []  # (subject, version, id, text)
        super().__init__()

    def step(self):
        self.count += 1
        sent = body(record(a=("string", f"{self.subject} {self.count}")))
        with contextlib.suppress(OSError):
            status, text = self.registry.request(
                "POST", f"/subjects/{self.subject}/versions", sent)
            is_full = status == 500 and b"free some space" in text
            assert status in (200, 503) or is_full, text
            if status == 200:
                got = json.loads(text)
                self.answered.append(
                    (self.subject, got["version"], got["id"], sent["schema"]))


def check(cluster, registrars):
    """Ends the registrars. Each broker must have every answered version, with
    its id and its text. Returns their number."""
    for registrar in registrars:
        registrar.finish()
    answered = {row for r in registrars for row in r.answered}
    assert answered, "no registration was answered"
    for node in cluster:
        lost = answered - set(node.sql(
            "select subject, version, id, text from schema_versions "
            "join schemas on id = schema_id"))
        assert not lost, f"broker {node.id} lacks {sorted(lost)[:12]}"
    return len(answered)
