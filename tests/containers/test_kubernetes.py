"""The manifests. Their pods run as containers on an internal network."""
import contextlib
import http.client
import itertools
import os
import pathlib
import ssl

import kubernetes_validate
import pytest
import yaml

from engine import (ORDERS, PARTITIONER, ROOT, Load, call, commands, consume,
                    inspect, login, podman, produce, sql, succeeds, tidemark)
from waiting import until

OBJECTS = [one for path in ROOT.glob("scripts/package/kubernetes/*.yaml")
           for one in yaml.safe_load_all(path.read_text())]
KINDS = {one["kind"]: one for one in OBJECTS}
SET = KINDS["StatefulSet"]["spec"]
POD = SET["template"]["spec"]
CONTAINER, = POD["containers"]
PORTS = {port["name"]: port["containerPort"] for port in CONTAINER["ports"]}
GUIDE = (ROOT / "core/docs/kubernetes.md").read_text()


class Pods:
    """Does the kubelet's work: volumes, variables, names and probes."""

    def __init__(self, count):
        self.addresses = {}
        self.unused = (f"10.77.0.{n}" for n in itertools.count(10))
        podman("network", "create", "--internal", "--subnet=10.77.0.0/24",
               "pods")
        os.mkdir("config")
        os.mkdir("secret")
        for key in "cluster.secret", "admin.password":
            pathlib.Path("secret", key).write_text(os.urandom(32).hex())
            os.chown(f"secret/{key}", 0, POD["securityContext"]["fsGroup"])
            os.chmod(f"secret/{key}",
                     POD["volumes"][1]["secret"]["defaultMode"])
        self.configure(count)
        for n in range(count):
            self.start(n)
        self.wait_ready(*range(count))

    def configure(self, count, more=""):
        pathlib.Path("config/config.lua").write_text(
            KINDS["ConfigMap"]["data"]["config.lua"].replace(
                f"brokers = {SET['replicas']}", f"brokers = {count}") + more)

    def mounts(self, n):
        """As with fsGroup, root owns the volume and the group may write."""
        group = POD["securityContext"]["fsGroup"]
        os.makedirs(f"data-{n}/lost+found", exist_ok=True)
        call("sh", "-c", f"chgrp -R {group} data-{n} && "
             f"chmod -R g+rwX data-{n} && chmod g+s data-{n}")
        for mount in CONTAINER["volumeMounts"]:
            folder = os.path.abspath(mount["name"].replace("data", f"data-{n}"))
            mode = "ro" if mount.get("readOnly") else "rw"
            yield f"--volume={folder}:{mount['mountPath']}:{mode}"

    def start(self, n, address=None):
        """A new container, by default with a new address."""
        name = f"tidemark-{n}"
        fields = {"metadata.name": name, "metadata.namespace": "shop"}
        self.addresses[n] = address or next(self.unused)
        podman("run", "-d", "--replace", f"--name={name}", f"--hostname={name}",
               "--network=pods", f"--ip={self.addresses[n]}",
               f"--network-alias={name}.{SET['serviceName']}.shop.svc",
               "--network-alias=tidemark.shop.svc", "--cap-drop=ALL",
               "--read-only", "--read-only-tmpfs=false",
               "--security-opt=no-new-privileges",
               f"--user={POD['securityContext']['runAsUser']}",
               f"--memory={CONTAINER['resources']['limits']['memory'][:-1]}",
               *(f"--env={one['name']}="
                 + fields[one["valueFrom"]["fieldRef"]["fieldPath"]]
                 for one in CONTAINER["env"]),
               *self.mounts(n), CONTAINER["image"])

    def passes(self, n, kind):
        probe = CONTAINER[f"{kind}Probe"]
        if "exec" in probe:
            return succeeds("exec", f"tidemark-{n}", *probe["exec"]["command"])
        connection = http.client.HTTPSConnection(
            self.addresses[n], PORTS[probe["httpGet"]["port"]], timeout=10,
            context=ssl._create_unverified_context())
        with contextlib.suppress(OSError), contextlib.closing(connection):
            connection.request("GET", probe["httpGet"]["path"])
            return connection.getresponse().status == 200
        return False

    def wait_ready(self, *numbers):
        until(lambda: all(self.passes(n, kind) for n in numbers
                          for kind in ("startup", "liveness", "readiness")), 90)

    def client(self):
        """Follows "Connect a client" of the guide."""
        pathlib.Path("/run/resolv.conf").write_text("nameserver 10.77.0.1\n")
        said = call("sh", "-ec", "\n".join(
            line.replace("kubectl", "podman").replace(" -- ", " ")
            for line in commands(GUIDE, "kubectl exec")[:2]))
        return {"bootstrap.servers": "tidemark.shop.svc:9092",
                **login(said, "ca.crt")}


@pytest.mark.parametrize("version", ("1.33", "1.37"))
def test_the_manifests_fit_the_schemas(version):
    for one in OBJECTS:
        kubernetes_validate.validate(one, version, strict=True)
    with pytest.raises(kubernetes_validate.ValidationError):
        kubernetes_validate.validate({**OBJECTS[0], "typo": 1}, version, True)


def test_services_and_the_budget_select_the_pods():
    labels = [{**SET["template"]["metadata"]["labels"],
               "statefulset.kubernetes.io/pod-name": f"tidemark-{n}"}
              for n in range(SET["replicas"])]
    for spec in (one["spec"] for one in OBJECTS if "spec" in one):
        selector = spec["selector"].get("matchLabels", spec["selector"])
        assert any(selector.items() <= pod.items() for pod in labels)
        for port in spec.get("ports", []):
            assert port["port"] == PORTS[port["name"]]


def test_a_kill_new_addresses_and_a_rolling_restart_under_load():
    pods = Pods(3)
    with Load(pods.client()) as load:
        for verb, n in ("kill", 0), ("stop", 2), ("stop", 1), ("stop", 0):
            podman(verb, f"tidemark-{n}")
            load.wait_for_writes()
            assert inspect(f"tidemark-{n}")["State"]["ExitCode"] == (
                137 if verb == "kill" else 0)
            pods.start(n)
            pods.wait_ready(n)
    assert "intact and equal" in tidemark("tidemark-0", "cluster", "verify")
    tidemark("tidemark-0", "doctor")


def test_without_a_majority_a_pod_lives_and_two_may_swap_addresses():
    pods = Pods(3)
    with Load(pods.client()) as load:
        podman("rm", "-f", "-t", "0", "tidemark-1", "tidemark-2")
        until(lambda: not pods.passes(0, "readiness"), 90)
        assert pods.passes(0, "liveness")
        old = dict(pods.addresses)
        pods.start(1, old[2])
        pods.start(2, old[1])
        pods.wait_ready(0, 1, 2)
        load.wait_for_writes()


def test_one_broker_gets_a_plugin_grows_and_shrinks():
    pods = Pods(1)
    client = {**pods.client(), "sasl.username": "admin", "sasl.password":
              pathlib.Path("secret/admin.password").read_text()}
    pathlib.Path("config/last.lua").write_text(PARTITIONER)
    pods.configure(1, ORDERS)
    tidemark("tidemark-0", "apply", "--yes")
    produce(client, "orders", "one")
    pods.configure(4, ORDERS)
    for n in 1, 2, 3:
        pods.start(n)
    tidemark("tidemark-0", "cluster", "join")
    tidemark("tidemark-0", "cluster", "balance", "--yes")
    tidemark("tidemark-0", "cluster", "leave", "3", "--yes")
    pods.wait_ready(0, 1, 2)
    assert sql("tidemark-1", "select count(*) from brokers") == [(3,)]
    assert consume(client, "orders") == [[], [], [], ["one"]]
