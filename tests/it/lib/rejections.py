"""Runs drivers/python_rejections.py, and checks what it reports."""
import contextlib
import subprocess

import clients

BY_KEY = "return function(key) return tonumber(key) end"
VERSIONS = {"new": "3.0.12", "newest": "3.0.13"}
REASON = "rejected by serializer obey: plugins/obey.lua:3: it is bad"
NEIGHBOUR = "KafkaError: KafkaError: Failed to append record because"


@contextlib.contextmanager
def producing(env, bootstrap, topic, count):
    """Gives a dict, which afterwards has the error of each value, or "-"."""
    reports = {}
    with subprocess.Popen(
            [*clients.python(env, "python_rejections.py"), bootstrap, topic,
             str(count)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True) as process:
        try:
            yield reports
            version, *lines = process.communicate("", 280)[0].splitlines()
        finally:
            process.kill()
    assert (process.returncode, version) == (0, VERSIONS[env])
    reports.update(line.split("\t") for line in lines)


def check(reports, homes):
    """Acknowledged records are stored once, in order and at their homes, and
    records of rejected batches are not. Returns the other reports."""
    found = [value.decode() for home in homes for value in home]
    assert len(found) == len(set(found))
    acknowledged = {value for value, error in reports.items() if error == "-"}
    assert acknowledged <= set(found)
    for index, home in enumerate(homes):
        numbers = [int(value.split()[1]) for value in home
                   if value.decode() in acknowledged]
        assert {n % 3 for n in numbers} == {index}
        for lane in range(3):
            of_lane = [n for n in numbers if n // 20 % 3 == lane]
            assert of_lane == sorted(of_lane)
    rejected = {value for value, error in reports.items()
                if error.startswith("InvalidRecordError") and REASON in error}
    neighbours = {value for value, error in reports.items()
                  if error.startswith(NEIGHBOUR)}
    assert rejected
    assert all(value.startswith("bad") for value in rejected)
    assert not (rejected | neighbours) & set(found)
    assert not [value for value in found if value.startswith("bad")]
    assert len(acknowledged) > len(reports) * 0.7
    return {value: reports[value] for value in
            reports.keys() - acknowledged - rejected - neighbours}
