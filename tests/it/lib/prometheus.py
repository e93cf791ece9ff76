"""A real Prometheus on loopback, with the rule of the guide to alerts."""

import http.client
import json
import pathlib
import re
import subprocess
import time
import urllib.parse

from pages import blocks, page
from waiting import until

(RULES,) = blocks(page("core/docs/alerts.md"), "yaml")
OWN_LABELS = ("__name__", "alertname", "alertstate", "job")


def row_labels(labels):
    """Without the labels that Prometheus adds."""
    return {k: v for k, v in labels.items() if k not in OWN_LABELS}


class Prometheus:
    """Scrapes `targets`, a list of "127.0.0.1:PORT", while its `with` lasts.

    A scrape that takes longer than the step fails, and so makes a gap."""

    def __init__(self, folder, targets, step_s=2):
        self.folder = pathlib.Path(folder) / "prometheus"
        self.folder.mkdir()
        self.log = self.folder / "log"
        self.began = time.time()
        step = f"{step_s}s"
        config = {
            "global": {"scrape_interval": step, "evaluation_interval": "1s"},
            "rule_files": ["rules.yml"],
            "scrape_configs": [
                {
                    "job_name": "tidemark",
                    "static_configs": [{"targets": list(targets)}],
                }
            ],
        }
        (self.folder / "prometheus.yml").write_text(json.dumps(config))
        (self.folder / "rules.yml").write_text(RULES)

    def __enter__(self):
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [
                    *("setpriv", "--pdeathsig", "KILL", "prometheus"),
                    "--config.file=prometheus.yml",
                    "--storage.tsdb.path=data",
                    "--web.listen-address=127.0.0.1:0",
                ],
                cwd=self.folder,
                stdout=log,
                stderr=log,
            )
        try:
            until(
                lambda: "Server is ready" in self.log.read_text(),
                show=self.log.read_text,
            )
            self.port = until(
                lambda: re.search(
                    r'"Listening on" address=127.0.0.1:(\d+)',
                    self.log.read_text(),
                )
            )[1]
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def get(self, route, **query):
        connection = http.client.HTTPConnection(
            "127.0.0.1", int(self.port), timeout=60
        )
        try:
            path = f"/api/v1/{route}?{urllib.parse.urlencode(query)}"
            connection.request("GET", path)
            answer = json.load(connection.getresponse())
        finally:
            connection.close()
        assert answer["status"] == "success", answer
        return answer["data"]

    def firing(self):
        """The alerts that fire now: `labels`, `value`, `summary`, and
        `active_at`, which changes if one resolves and fires again."""
        found = [
            {
                "labels": row_labels(one["labels"]),
                "value": float(one["value"]),
                "summary": one["annotations"]["summary"],
                "active_at": one["activeAt"],
            }
            for one in self.get("alerts")["alerts"]
            if one["state"] == "firing"
        ]
        return sorted(found, key=lambda one: sorted(one["labels"].items()))

    def count_up(self):
        """The number of targets whose last scrape has succeeded."""
        targets = self.get("targets")["activeTargets"]
        return sum(target["health"] == "up" for target in targets)

    def ever_fired(self):
        """The labels of each alert that has fired since the start."""
        span_s = int(time.time() - self.began) + 60
        query = f'count_over_time(ALERTS{{alertstate="firing"}}[{span_s}s])'
        found = self.get("query", query=query)["result"]
        labels = [row_labels(one["metric"]) for one in found]
        return sorted(labels, key=lambda one: sorted(one.items()))

    def wait(self, count, seconds=60):
        """Waits until so many alerts fire, and returns them."""
        last = []

        def have_count():
            last[:] = self.firing()
            return len(last) == count

        until(have_count, seconds, pause=0.2, show=lambda: last)
        return last
