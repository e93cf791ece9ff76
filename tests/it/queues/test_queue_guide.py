"""The guide to queues works as it is written."""
import subprocess
import sys

import pytest

from pages import Reader, blocks, page

pytestmark = pytest.mark.ours


def test_the_worker_keeps_key_order_and_sql_finds_the_stuck_job(
        tmp_path, start_broker):
    start, rest = page("core/docs/queues.md").split("## Write a worker")
    work, stuck = rest.split("## Find a stuck job")
    reader = Reader(tmp_path).serve(start_broker)
    reader.follow(start.replace('"10s", ', ""))  # no retry during the queries
    source = blocks(work, "python")[0].replace("localhost:9092",
                                               reader.broker.bootstrap)
    reader.follow(work)
    with subprocess.Popen([sys.executable, "-c", source], text=True,
                          stdout=subprocess.PIPE) as worker:
        try:
            assert [worker.stdout.readline() for _ in range(3)] == [
                "b'bob' b'bounce' delivery 1\n",
                "b'eve' b'invoice' delivery 1\n",
                "b'bob' b'bounce' delivery 2\n"]
            reader.run("until tidemark sql 'select max(deliveries) from "
                       "queue_ranges' | grep 2; do sleep 0.1; done")
            reader.follow(stuck)
            reader.run("sed -i s/by-key/give-up/ config.lua && "
                       "tidemark apply --yes")
            assert worker.stdout.readline() == "b'bob' b'invoice' delivery 1\n"
        finally:
            worker.kill()
