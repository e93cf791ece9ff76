"""Describes the hardware and the software of a run."""
import os
import pathlib
import platform
import re
import subprocess
import time

import apache_kafka
from brokers import CPUS, TIDEMARK
from options import TMP

BUSY_CORES = 0.5  # other work above this distorts the figures


def output(*command: str) -> str:
    return subprocess.check_output(command, text=True).strip()


def describe() -> dict[str, str]:
    cpu = pathlib.Path("/proc/cpuinfo").read_text()
    model = re.search(r"model name\s*: (.*)", cpu)
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    system = platform.freedesktop_os_release()["PRETTY_NAME"]
    return {
        "processor": f"{model[1] if model else platform.machine()}, "
                     f"{len(CPUS)} cores" + ", virtual" * ("hypervisor" in cpu),
        "memory": f"{memory / 2**30:.0f} GiB",
        "system": f"{system}, Linux {platform.release().partition('-')[0]}",
        "file system": output("df", "--output=fstype", str(TMP)).split()[-1],
        "Tidemark": output(TIDEMARK, "--version").splitlines()[0],
        "Apache Kafka": f"{apache_kafka.version()} on "
                        + " ".join(output("java", "--version").split()[:2]),
        "librdkafka": output("pkg-config", "--modversion", "rdkafka"),
    }


def busy_s() -> float:
    """CPU time of all cores: user, nice and system."""
    ticks = pathlib.Path("/proc/stat").read_text().split()[1:4]
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")


def is_busy() -> bool:
    """Watches for a second. The load average would still show the build."""
    before = busy_s()
    time.sleep(1)
    return busy_s() - before > BUSY_CORES
