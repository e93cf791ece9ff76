"""The cost of security: TLS with SCRAM beside Kafka, and many ACLs.

The secure brokers have the same certificate, user and ACL. The runner's own
requests use a second listener without a login, where it is a superuser.

Kafka gets the password by PLAIN, because it refuses the SCRAM of librdkafka
before 2.6.1, which Debian 12 has. A login happens once for each connection."""
import functools
import pathlib
import statistics
import subprocess
import time
from collections.abc import Iterator

import apache_kafka
import ask
import cases
from brokers import TIDEMARK, Kafka, Tidemark, free_port
from cases import Goal
from options import PAIRS, SCALE, SHORT, TMP
from results import Row, progress, short, spread
from verdicts import Guard, at_most

USER, PASSWORD = "bench", "only for loopback"
ACLS = 10_000
ACL_COST_MAX = 1.02
AUDIT_DELAY_S = 1.5
# Names and prefixes around the topic "t", and other users on it.
ACL_CONFIG = f"""
local acls = {{
  {{ principal = "User:ANONYMOUS", topic = "t", allow = {{ "all" }} }} }}
for i = 2, {ACLS} do
  local topics = {{ "t", "t" .. i, "t" .. i .. "*", "orders." .. i }}
  acls[i] = {{ principal = "User:u" .. i, topic = topics[i % 4 + 1],
              allow = {{ "write" }} }}
end
security = {{ mode = "enforce", acls = acls }}
"""


@functools.cache
def certificate() -> pathlib.Path:
    """One PEM file with a key and its self-signed certificate."""
    path = TMP / "bench.pem"
    path.write_bytes(subprocess.run(
        ["openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt",
         "ec_paramgen_curve:P-256", "-subj", "/CN=bench", "-addext",
         "subjectAltName=IP:127.0.0.1", "-keyout", "-"],
        check=True, capture_output=True).stdout)
    return path


class Secure:
    """Sends the load programs to the secure listener."""

    @property
    def boot(self) -> str:
        return f"127.0.0.1:{self.secure_port}"

    @property
    def properties(self) -> tuple[str, ...]:
        return ("security.protocol=SASL_SSL",
                f"sasl.mechanism={self.mechanism}",
                f"sasl.username={USER}", f"sasl.password={PASSWORD}",
                f"ssl.ca.location={certificate()}",
                "ssl.endpoint.identification.algorithm=https")

    def start(self) -> None:
        self.secure_port = free_port()
        super().start()
        self.add_user()
        ask.wait_for(f"{self.name} takes an ACL",
                     lambda: ask.allow_topics(self.port, f"User:{USER}"), 60)


class SecureTidemark(Secure, Tidemark):
    mechanism = "SCRAM-SHA-512"

    def command(self) -> list[str]:
        settings = (f"listeners.2.bind={self.boot}", "listeners.2.sasl=true",
                    f"listeners.2.tls.cert={certificate()}",
                    f"listeners.2.tls.key={certificate()}",
                    "security.mode=enforce",
                    "security.superusers=User:ANONYMOUS")
        return super().command() + [
            word for setting in settings for word in ("--set", setting)]

    def add_user(self) -> None:
        file = TMP / "bench.password"
        file.touch(0o600)
        file.write_text(PASSWORD)
        subprocess.run([TIDEMARK, "user", "add", USER, "--password-file", file,
                        "--data", self.dir], check=True, capture_output=True)


class SecureKafka(Secure, Kafka):
    mechanism = "PLAIN"

    def command(self) -> list[str]:
        controller = free_port()
        jaas = "org.apache.kafka.common.security.plain.PlainLoginModule"
        return apache_kafka.prepare(self.dir, 1, self.port, {1: controller}, {
            "listeners": f"PLAINTEXT://127.0.0.1:{self.port},"
                         f"SASL_SSL://{self.boot},"
                         f"CONTROLLER://127.0.0.1:{controller}",
            "listener.security.protocol.map":
                "PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
            "sasl.enabled.mechanisms": self.mechanism,
            "listener.name.sasl_ssl.plain.sasl.jaas.config":
                f'{jaas} required user_{USER}="{PASSWORD}";',
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": certificate(),
            "ssl.cipher.suites": "TLS_AES_128_GCM_SHA256",
            "authorizer.class.name":
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS",
        })

    def add_user(self) -> None:
        """Its settings have the user."""


def secured(case: cases.Case, cpu: float, rate: float = 1) -> cases.Case:
    case.goals = (Goal("rate", "kafka", least=rate),
                  Goal("cpu_ns", "kafka", most=cpu))
    case.floor = False
    case.title += ", TLS and a login"
    return case


CASES = {
    "tls_produce100": secured(cases.Produce(100, 2_000_000), cpu=Guard(0.522)),
    "tls_produce1k": secured(cases.Produce(1024, 500_000), cpu=Guard(0.578)),
    "tls_consume100": secured(cases.Consume(100, 3_000_000, ()),
                              cpu=Guard(0.627), rate=Guard(0.862)),
    "tls_consume1k": secured(cases.Consume(1024, 700_000, ()),
                             cpu=Guard(0.552)),
}


class SettledTidemark(Tidemark):
    """Waits until the rows of its start are in meta.db and audit.db, because
    writing 10,000 of them would count as the cost of producing."""

    def make_topic(self) -> None:
        super().make_topic()
        time.sleep(AUDIT_DELAY_S)


class TidemarkWithAcls(SettledTidemark):
    def command(self) -> list[str]:
        config = TMP / "acls.lua"
        config.write_text(ACL_CONFIG)
        return [*super().command(), "--config", str(config)]


def acl_row(case: cases.Case, most: float | None) -> Row:
    brokers = {"with": TidemarkWithAcls(), "without": SettledTidemark()}
    runs: dict[str, list[float]] = {name: [] for name in brokers}
    count = PAIRS if SHORT else PAIRS * case.repeats
    for i in range(count):
        progress(f"{case.title}: turn {i + 1} of {count}")
        for name in sorted(brokers, reverse=i % 2 == 1):
            try:
                runs[name].append(case.run(brokers[name], SCALE)["cpu_ns"])
            finally:
                brokers[name].end()
    ratios = [a / b for a, b in zip(runs["with"], runs["without"], strict=True)]
    return Row({"work": case.title,
                f"CPU ns each, {ACLS:,} ACLs":
                    short(statistics.median(runs["with"])),
                "without security": short(statistics.median(runs["without"])),
                "ratio": spread(ratios)},
               {"runs": runs, "ratios": ratios},
               at_most(statistics.median(ratios), most, "CPU, x without ACLs")
               if most else [])


def run_acls() -> Iterator[Row]:
    """One record a request is the worst case: each request is checked."""
    yield acl_row(cases.CASES["produce100"], ACL_COST_MAX)
    yield acl_row(cases.CASES["tiny"], None)
