"""SQL's queue tables and `tidemark consume --queue`, with three brokers."""
import json
import subprocess

import pytest

import share
from cluster import until


def fill(cluster, low, high):
    for index in range(3):
        numbers = range(low + index, high, 3)
        cluster.produce("jobs", [b"%d" % n for n in numbers], index)


@pytest.fixture
def jobs(cluster):
    cluster.create("jobs", 3)
    cluster.wait_in_sync("jobs")
    with cluster[1].connect() as raw:
        share.configure(raw, "work", start="earliest")
    fill(cluster, 0, 30)
    return cluster


def test_each_broker_shows_the_queues_of_all(jobs):
    with share.Member(jobs.bootstrap, "work", "jobs") as member:
        member.take(30)
        for node in jobs:
            out = node.cli("sql", "--json", "--data", node.data, """
                select count(*) as held, count(distinct broker) as brokers
                from queue_records join queues using (partition)
                where state = 'held'""")
            assert json.loads(out.stdout) == {"held": 30, "brokers": 3}


@pytest.mark.slow
def test_a_worker_outlives_its_coordinator_and_a_leader(jobs, tmp_path):
    path = tmp_path / "out"

    def await_printed(count):
        until(f"{count} jobs are printed", lambda: set(
            map(int, path.read_text().split())) == set(range(count)))

    with open(path, "w") as out, subprocess.Popen(
            [jobs[1].program, "consume", "jobs", "--queue", "work", "--server",
             jobs.controller().bootstrap], stdout=out) as worker:
        try:
            await_printed(30)
            jobs.controller().kill()
            fill(jobs, 30, 60)
            await_printed(60)
            jobs.start().wait_in_sync("jobs")
            jobs.leader("jobs").pause()
            fill(jobs, 60, 90)
            await_printed(90)
        finally:
            worker.terminate()
    assert worker.returncode == 0


@pytest.mark.slow
def test_doctor_blames_no_group_for_the_reads_of_an_old_leader(jobs):
    with share.Member(jobs.bootstrap, "work", "jobs") as member:
        member.acknowledge(member.take(30))
    jobs.leader("jobs").kill()
    fill(jobs, 30, 33)
    node = jobs.leader("jobs")
    told = subprocess.run([node.program, "doctor", "--data", node.data],
                          capture_output=True, text=True).stdout
    assert "is down" in told and "began at the end" not in told
