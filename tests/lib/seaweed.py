"""A real S3 server on loopback: SeaweedFS. Mark its tests as slow.

    with Seaweed(tmp_path) as weed:
        start_broker(**weed.settings())

It takes `weed` from PATH, or installs conda-forge's below build/."""
import contextlib
import fcntl
import http.client
import json
import os
import pathlib
import random
import shutil
import socket
import subprocess
import time

from s3_mock import TIME_FORMAT, UNSIGNED, bucket_settings, signature
from waiting import until

VERSION = "4.18"
BUILD = pathlib.Path(__file__).resolve().parents[2] / "build"


def program():
    if found := shutil.which("weed"):
        return found
    prefix = BUILD / f"seaweedfs-{VERSION}"
    with open(f"{prefix}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / "bin/weed").exists():
            assert shutil.which("micromamba"), (
                f"this test needs SeaweedFS {VERSION}: put its `weed` into "
                "PATH, or install micromamba (see mamba.readthedocs.io), which "
                "then fetches it from conda-forge")
            subprocess.run(["micromamba", "create", "-q", "-y", "-p", prefix,
                            "-c", "conda-forge", f"seaweedfs={VERSION}"],
                           check=True)
    return prefix / "bin/weed"


def free_ports(count):
    """Below the ephemeral range, so that no client's own port takes one."""
    ports = set()
    while len(ports) < count:
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", random.randrange(10000, 32000)))
            ports.add(probe.getsockname()[1])
    return ports


class Seaweed:
    """One bucket, with its data in the folder. stop() kills the server, and
    start() brings it back on the same ports."""

    bucket = "bucket"
    region = "us-east-1"
    access_key = "WEEDACCESSKEY"
    secret_key = "weed/secret+key"

    def __init__(self, folder):
        self.folder = pathlib.Path(folder) / "seaweed"
        (self.folder / "data").mkdir(parents=True)
        (self.folder / "s3.json").write_text(json.dumps({"identities": [{
            "name": "tidemark",
            "actions": ["Admin", "Read", "Write", "List"],
            "credentials": [{"accessKey": self.access_key,
                             "secretKey": self.secret_key}]}]}))
        names = [f"{part}.port{kind}" for kind in ("", ".grpc")
                 for part in ("master", "volume", "filer", "s3")]
        self.ports = dict(zip(names, free_ports(len(names)), strict=True))
        self.host = f"127.0.0.1:{self.ports['s3.port']}"
        self.process = None

    def settings(self, prefix=""):
        """For --set: {"tier.url": ..., "tier.region": ..., ...}."""
        url = f"http://{self.host}/{self.bucket}/{prefix}".rstrip("/")
        return bucket_settings(self.folder, url, self.region, self.access_key,
                               self.secret_key)

    def log(self):
        return (self.folder / "log").read_text(errors="replace")

    def request(self, method, path, content=b""):
        """The status and the content of the answer. path: "/bucket/name"."""
        now = time.strftime(TIME_FORMAT, time.gmtime())
        signed = {"host": self.host, "x-amz-content-sha256": UNSIGNED,
                  "x-amz-date": now}
        proof = signature(self.secret_key, self.region, method, path, signed)
        with contextlib.closing(
                http.client.HTTPConnection(self.host, timeout=60)) as server:
            server.request(method, path, content, signed | {
                "Authorization":
                f"AWS4-HMAC-SHA256 Credential={self.access_key}/{now[:8]}/"
                f"{self.region}/s3/aws4_request, "
                f"SignedHeaders={';'.join(signed)}, Signature={proof}"})
            answer = server.getresponse()
            return answer.status, answer.read()

    def start(self):
        """Returns when it stores objects."""
        def is_ready():
            assert self.process.poll() is None, self.log()[-3000:]
            self.request("PUT", f"/{self.bucket}")
            return self.request("PUT", probe, b"ready")[0] == 200

        probe = f"/{self.bucket}/ready"
        with open(self.folder / "log", "ab") as log:
            # setpriv ends the server with a test that is killed.
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", program(), "server", "-s3",
                 "-s3.config=s3.json", "-dir=data", "-ip=127.0.0.1",
                 "-ip.bind=127.0.0.1", "-master.telemetry=false",
                 "-s3.port.iceberg=0", "-master.volumeSizeLimitMB=1024",
                 "-volume.max=100", "-filer.localSocket=filer.sock",
                 "-s3.localSocket=s3.sock",
                 *(f"-{name}={port}" for name, port in self.ports.items())],
                cwd=self.folder, stdout=log, stderr=log,
                env={"PATH": os.environ["PATH"], "HOME": str(self.folder)})
        until(is_ready, 120, pause=0.2, what="SeaweedFS stores an object",
              ignore=(OSError,), show=lambda: self.log()[-3000:])
        self.request("DELETE", probe)

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_):
        self.stop()
