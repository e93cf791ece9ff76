"""A topic gets other configs and more partitions, and the broker is killed at
each call that this takes."""
from ask import append_to_all
from node import FILES
from records import batch
from short_run import ShortRun
from wire import Closed


def alter(connection, value):
    answer = connection.call("IncrementalAlterConfigs", 1, Resources=[{
        "ResourceType": 2, "ResourceName": "t", "Configs": [{
            "Name": "retention.ms", "ConfigOperation": 0, "Value": value}]}],
        ValidateOnly=False)
    assert answer["Responses"][0]["ErrorCode"] == 0, answer


def grow(connection, count):
    answer = connection.call("CreatePartitions", 3, TimeoutMs=10000, Topics=[{
        "Name": "t", "Count": count, "Assignments": None}],
        ValidateOnly=False)
    assert answer["Results"][0]["ErrorCode"] == 0, answer


# Each step, and what the topic is after it: retention.ms and partitions.
STEPS = ((alter, "5000"), (grow, 2), (alter, "6000"), (grow, 4))
STATES = (("604800000", 1), ("5000", 1), ("5000", 2), ("6000", 2), ("6000", 4))


class Changes:
    """A client that knows how many of its steps were answered."""

    def __init__(self, connection):
        answer = connection.call("CreateTopics", 5, timeoutMs=10000, Topics=[{
            "Name": "t", "NumPartitions": 1, "ReplicationFactor": 1}])
        assert answer["Topics"][0]["ErrorCode"] == 0
        self.answered = 0

    def run(self, node):
        try:
            with node.connect() as connection:
                for step, value in STEPS[self.answered:]:
                    step(connection, value)
                    self.answered += 1
        except (Closed, OSError):
            pass  # the broker was killed

    def check(self, node):
        """All that was answered is there, and perhaps the step under way. Each
        partition takes records."""
        with node.connect() as connection:
            answer = connection.call("DescribeConfigs", 4, Resources=[{
                "ResourceType": 2, "ResourceName": "t",
                "ConfigurationKeys": ["retention.ms"]}])
            retention = answer["Results"][0]["Configs"][0]["Value"]
            answer = connection.call("Metadata", 9, Topics=[{"Name": "t"}])
            count = len(answer["Topics"][0]["Partitions"])
            state = STATES.index((retention, count))
            assert self.answered <= state <= self.answered + 1
            append_to_all(connection, "t", batch([b"x"]), range(count))
            self.answered = state

    def finish(self, node):
        self.run(node)
        assert self.answered == len(STEPS)
        self.check(node)


class Run(ShortRun):
    FILES = {**FILES, "all": ":".join(FILES.values())}
    LOAD = Changes


def test_killed_at_each_call_while_a_topic_changes(each):
    runs = 0
    for run, _ in each("all", "kill", "write,sync", kind=Run):
        run.live_on("all", "nothing")
        runs += 1
    assert runs > 3
