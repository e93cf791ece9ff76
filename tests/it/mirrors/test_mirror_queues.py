"""A mirror copies the progress of queues: a job may run twice, and none is
skipped."""
import pytest

import share
from mirror_round import check
from mirrors import Site, setting
from proxy import Proxy
from share_calls import alter
from waiting import until

pytestmark = pytest.mark.ours

GROUP_AUTHORIZATION_FAILED, UNKNOWN_SERVER_ERROR = 30, -1
JOBS = """topics = { jobs = { partitions = 1 } }
groups = { mail = { queue = { start = "%s" } } }
"""


def worked_pair(path, start, finished, more=""):
    """The source has 20 jobs. The standby's own `start` would skip them all."""
    main = Site(path / "main", start, JOBS % "earliest")
    main.send("jobs", *range(20))
    with share.Member(main.bootstrap, "mail", "jobs") as worker:
        jobs = worker.take(20)
        worker.acknowledge([jobs[i] for i in finished])
    standby = Site(path / "standby", start,
                   JOBS % "latest" + setting(main.bootstrap, more=more))
    standby.mirrored("jobs", state="copying", lag=0)
    return main, standby


def waiting_jobs(site, count):
    with share.Member(site.bootstrap, "mail", "jobs") as worker:
        jobs = worker.take(count)
        assert not worker.fetch()
    return sorted(share.offsets(jobs))


def test_the_waiting_jobs_run_after_a_promotion(tmp_path, start_broker):
    finished = [0, 1, 3, 4, 5, 9, 19]
    main, standby = worked_pair(tmp_path, start_broker, finished)
    with share.Member(main.bootstrap, "mail", "jobs"):
        assert check(standby, "jobs")[1]["mail"]["member"] == "a worker"
    main.send("jobs", 20)
    standby.mirrored("jobs", state="copying", lag=0)
    standby.run("mirror", "promote", "old", "--yes")
    standby.broker.restart()
    assert waiting_jobs(standby, 14) == [
        i for i in range(21) if i not in finished]


def test_queues_of_kafka(tmp_path, start_broker):
    """The source answers as Kafka does: it has no ranges, its start offset
    stays before the last fetch, and its lag is exact or missing."""
    lags = {"mail": 0, "busy": 5, "old": -1}
    main = Site(tmp_path / "main", start_broker, JOBS % "earliest")
    main.send("jobs", *range(20))
    with main.connect() as raw:
        for group in lags:
            assert alter(raw, group, 8, topic="jobs") == 0

    def hide_level(answer):
        answer["SupportedFeatures"] = answer["FinalizedFeatures"] = []

    def set_lag(answer):
        for group in answer["Groups"]:
            group["Topics"][0]["Partitions"][0]["Lag"] = lags[group["GroupId"]]

    with Proxy(main.bootstrap, answers={
            "ApiVersions": hide_level,
            "DescribeShareGroupOffsets": set_lag}) as proxy:
        standby = Site(tmp_path / "standby", start_broker,
                       setting(proxy.bootstrap))
        standby.mirrored("jobs", state="copying", lag=0)
        told = standby.run("mirror", "promote", "old", "--yes")
    assert '"busy" will run up to 7 finished jobs again' in told
    assert '"old" may run finished jobs again' in told
    assert '"mail"' not in told and "lack nothing" not in told
    standby.send("jobs", "new")
    assert waiting_jobs(standby, 1) == [20]
    with share.Member(standby.bootstrap, "busy", "jobs") as worker:
        assert sorted(share.offsets(worker.take(13))) == list(range(8, 21))


def test_a_reset_follows_until_the_queue_works_here(tmp_path, start_broker):
    main, standby = worked_pair(tmp_path, start_broker, range(20))
    main.run("group", "reset", "mail", "--topic", "jobs", "--to", 15, "--yes")
    assert check(standby, "jobs")[1]["mail"]["is_copied"]
    assert waiting_jobs(standby, 5) == [15, 16, 17, 18, 19]
    main.run("group", "reset", "mail", "--topic", "jobs", "--to", "end",
             "--yes")
    row, groups = check(standby, "jobs")
    assert groups["mail"]["kept_own"]
    assert [w["cause"] for w in row["warnings"]] == ["own_offsets"]
    assert waiting_jobs(standby, 5) == [15, 16, 17, 18, 19]


def test_a_copied_group_is_not_unused(tmp_path, start_broker):
    _, standby = worked_pair(tmp_path, start_broker, range(20))
    delete = ("group", "delete", "--unused", "1ms", "--yes")
    until(lambda: "a mirror keeps its offsets" in str(standby.run(*delete)))
    assert check(standby, "jobs")[1]["mail"]["is_copied"]


def test_a_trim_of_finished_jobs_is_no_loss_here(tmp_path, start_broker):
    main, standby = worked_pair(tmp_path, start_broker, range(10))
    check(standby, "jobs")
    standby.broker.stop()
    with share.Member(main.bootstrap, "mail", "jobs") as worker:
        worker.acknowledge(worker.take(10))
    main.run("topic", "trim", "jobs", "--before", 20, "--yes")
    (standby.path / "config.lua").write_text(
        JOBS % "latest" + setting(main.bootstrap, more='groups = { "none" }'))
    standby.broker.restart()
    until(lambda: not standby.read("jobs"))
    assert not standby.rows("sql", "select * from losses")
    assert 'the progress of the queue "mail"' in standby.run(
        "mirror", "promote", "old", "--dry-run")


def test_the_jobs_of_an_added_partition_are_not_skipped(tmp_path, start_broker):
    main = Site(tmp_path / "main", start_broker, JOBS % "latest")
    with share.Member(main.bootstrap, "mail", "jobs") as worker:
        assert not worker.fetch()
    until(lambda: main.rows("sql", "select 1 from offsets"))
    grown = (JOBS % "latest").replace("partitions = 1", "partitions = 2")
    main.apply(grown)
    main.run("produce", "jobs", "--partition", 1, data="a\nb\nc\n")
    standby = Site(tmp_path / "standby", start_broker,
                   grown + setting(main.bootstrap))
    standby.mirrored("jobs", state="copying", lag=0)
    standby.run("mirror", "promote", "old", "--yes")
    assert waiting_jobs(standby, 3) == [0, 1, 2]


def test_jobs_of_an_unconfirmed_leader_epoch_stay_open(tmp_path, start_broker):
    """The source may have finished other records at the copy's offsets."""
    config = (JOBS % "earliest").replace(
        "= 1", '= 1, config = { ["tidemark.flush"] = "async" }')
    main = Site(tmp_path / "main", start_broker, config)
    main.send("jobs", *range(5))
    withholds = []

    def answer_fetch(answer):
        for topic in answer["Responses"] if withholds else ():
            topic["Partitions"][0]["Records"] = b""

    with Proxy(main.bootstrap, answers={"Fetch": answer_fetch}) as proxy:
        standby = Site(tmp_path / "standby", start_broker,
                       config + setting(proxy.bootstrap))
        standby.mirrored("jobs", state="copying", lag=0)
        withholds.append(True)
        main.broker.kill()  # so a new leader epoch begins
        main.broker.restart()
        main.send("jobs", 5)
        with share.Member(main.bootstrap, "mail", "jobs") as worker:
            worker.acknowledge(worker.take(6))
        until(lambda: standby.rows("sql", "select 1 from offsets"))
        assert not check(standby, "jobs")[1]["mail"]["is_copied"]
        assert standby.rows("sql", "select offset from offsets") == [
            {"offset": 0}]
        withholds.clear()
        until(lambda: standby.rows(
            "sql", "select 1 from offsets where offset = 6"))


@pytest.mark.parametrize("error,code,says", [
    (GROUP_AUTHORIZATION_FAILED, 0, 'the progress of the queue "mail"'),
    (UNKNOWN_SERVER_ERROR, 1, '"mail"')])
def test_the_drill_names_a_queue_that_the_source_does_not_describe(
        tmp_path, start_broker, error, code, says):
    main = Site(tmp_path / "main", start_broker, JOBS % "earliest")
    main.send("jobs", 1)
    with share.Member(main.bootstrap, "mail", "jobs") as worker:
        worker.acknowledge(worker.take(1))

    def refuse(answer):
        answer["Groups"][0].update(ErrorCode=error, Topics=[])

    with Proxy(main.bootstrap,
               answers={"DescribeShareGroupOffsets": refuse}) as proxy:
        standby = Site(tmp_path / "standby", start_broker,
                       JOBS % "latest" + setting(proxy.bootstrap))
        assert standby.values("jobs", 1) == ["1"]
        assert says in standby.run("mirror", "promote", "old", "--dry-run",
                                   code=code)
