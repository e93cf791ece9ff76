"""Brokers of one cluster that start one by one and need not come to serve,
which scripts/broker would wait for."""
import contextlib
import os
import subprocess

import clients


class Peers(contextlib.ExitStack):
    def __init__(self, folder, count):
        super().__init__()
        self.folder = folder
        self.peers = ",".join(f"{node}@127.0.0.1:{clients.free_port()}"
                              for node in range(1, count + 1))

    def start(self, node, *settings, **env):
        settings = (f"node.id={node}", f"node.data_dir={node}",
                    f"cluster.peers={self.peers}", "cluster.secret=env:SECRET",
                    "listeners.1.bind=127.0.0.1:0", *settings)
        with open(self.folder / f"{node}.log", "w") as log:
            broker = self.enter_context(subprocess.Popen(
                [clients.PROGRAM, "serve", *(f"--set={s}" for s in settings)],
                cwd=self.folder, stdout=log, stderr=log,
                env={**os.environ, "SECRET": str(self.folder), **env}))
        self.callback(broker.kill)
        return broker

    def log(self, node):
        return (self.folder / f"{node}.log").read_text()
