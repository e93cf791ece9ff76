"""Runs the cases, and prints and saves the result of each.

A case fails if it cannot run or if a result is wrong. A missed goal or a
regression is only reported, because times depend on the machine."""
import dataclasses
import os
import signal
import sys
import time
from functools import partial

import alerts
import assignors
import cases
import cluster
import compare
import console
import group_join
import growth
import machine
import joins
import keep_order
import lag_history
import mirror
import nearest
import one_test
import operator_goals
import options
import partitions
import pipelines
import plugins
import queues
import records
import results
import scans
import schemas
import scrub
import security
import sizing
import slow_disk
import splitting
import tiers
import transactions
import validators
import verdicts
import views
import wide_cluster

SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
SINGLES, TRIOS = compare.Singles(), cluster.Trios()
SECURE = compare.Singles(security.SecureTidemark, security.SecureKafka)
SLOW = compare.Singles(slow_disk.Tidemark, slow_disk.Kafka)
SINGLE_CASES = {**cases.CASES, **partitions.SINGLE_CASES,
                **transactions.SINGLE_CASES}
# Each function gives the rows of its case. They run in this order.
CASES = {
    **{name: partial(SINGLES.run, case) for name, case in SINGLE_CASES.items()},
    **{name: partial(SECURE.run, case)
       for name, case in security.CASES.items()},
    "acls": security.run_acls,
    **{name: partial(SLOW.run, case) for name, case in slow_disk.CASES.items()},
    "sizing_writes": sizing.run_writes,
    "sizing_commits": sizing.run_commits,
    **{name: partial(TRIOS.run, case) for name, case in cluster.CASES.items()},
    "read_committed": transactions.run_reads,
    "cluster_wide": wide_cluster.run,
    "nearest": nearest.run,
    "plugins": plugins.run,
    "murmur2": partial(splitting.run, 1, 100),
    "cluster_murmur2": partial(splitting.run, 3, 100),
    "java_split100": partial(splitting.run, 1, 100, client=splitting.JAVA),
    "java_split1000": partial(splitting.run, 1, 1000,
                              client=splitting.WIDE_JAVA),
    "narrow": splitting.run_narrow,
    "murmur2_named": splitting.run_named,
    "murmur2_growth": partial(splitting.run, 1, 10, 100, 300),
    "keep_order_change": keep_order.run_changes,
    "keep_order_cost": keep_order.run_cost,
    "validators": validators.run,
    "views": views.run,
    "view_source": views.run_source,
    "view_beside": views.run_beside,
    "pipelines": pipelines.run,
    "joins": joins.run,
    "queues": queues.run,
    "mirror": mirror.run,
    "tier_beside": tiers.run_beside,
    "tier_reads": tiers.run_reads,
    "tier_cache": tiers.run_cache,
    "tier_objects": tiers.run_objects,
    "tier_takeover": tiers.run_takeover,
    "schemas": schemas.run,
    "assignors": assignors.run,
    "group_join": group_join.run,
    "records": records.run,
    "sql_scans": scans.run,
    "one_test": one_test.run,
    "scrub": scrub.run,
    "lag_history_queries": lag_history.run_queries,
    "lag_history_sampling": lag_history.run_sampling,
    "unused_groups_week": lag_history.run_unused_week,
    "unused_groups_sampling": lag_history.run_unused_sampling,
    "alerts": alerts.run,
    "console_pages": console.run_pages,
    "console_beside": console.run_beside,
    **{name: partial(operator_goals.run, name)
       for name in operator_goals.GOALS},
    **{name: partial(growth.run, name) for name in growth.names()},
}


def conditions():
    return {
        "machine": machine.describe(),
        "settings": "".join(f"{name}={os.environ[name]} "
                            for name in ("PAIRS", "SCALE", "WARM", "FIFO")
                            if name in os.environ),
        "is_full": (not options.SHORT and options.SCALE >= 1
                    and options.WITH_KAFKA),
        "remark": ("Other work ran on the machine, so these figures are rough."
                   if machine.is_busy() else "")}


def stop_brokers(but_for=None):
    """Stops the shared brokers, except those that the named case uses."""
    if but_for not in SINGLE_CASES:
        SINGLES.close()
    if but_for not in security.CASES:
        SECURE.close()
    if but_for not in slow_disk.CASES:
        SLOW.close()
    if but_for not in cluster.CASES:
        TRIOS.close()


def measure(name):
    stop_brokers(but_for=name)
    began = time.monotonic()
    result = {"at": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
    try:
        result["rows"] = [dataclasses.asdict(row) for row in CASES[name]()]
    except Exception as e:  # the other cases still run, on new brokers
        result["error"] = f"{type(e).__name__}: {e}"
        stop_brokers()
    return {**result, "seconds": round(time.monotonic() - began)}


def main(names):
    unknown = [name for name in names if name not in CASES]
    if unknown:
        sys.exit(f"no case {unknown[0]}: there are {' '.join(CASES)}")
    names = [name for name in CASES if name in names or not names]
    common, failed, judged = conditions(), [], {}
    if common["remark"]:
        print("the machine is busy: times and rates say little, ratios and "
              "CPU a little more", file=sys.stderr)
    for i, name in enumerate(names, 1):
        print(f"==> {name} ({i} of {len(names)})")
        result = measure(name)
        results.save(name, {**common, **result})
        print(f"{results.report(result)}{name} took {result['seconds']} s\n")
        judged[name] = results.verdicts_of(result)
        if "error" in result:
            failed.append(name)
    print("the results are in build/bench/results.md and results.json")
    print(verdicts.summary(judged))
    if common["remark"] or not common["is_full"]:
        print("these verdicts say little: goals and guards are for a run of "
              "full size with Kafka, on an idle machine")
    if failed:
        print("failed:", *failed)
    print(f"{len(names) - len(failed)} passed, {len(failed)} failed")
    return 1 if failed else 0


def interrupt(*_):
    """Ctrl-C arrives twice, also through timeout(1); the second one must not
    interrupt the stopping of brokers."""
    for number in SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    sys.exit("interrupted; the finished cases are in build/bench/results.md")


if __name__ == "__main__":
    for number in SIGNALS:
        signal.signal(number, interrupt)
    try:
        os.nice(-10)
    except PermissionError:
        print("without priority: the figures spread more", file=sys.stderr)
    try:
        sys.exit(main(sys.argv[1:]))
    finally:
        stop_brokers()
