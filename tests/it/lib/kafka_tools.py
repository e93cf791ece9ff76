"""Runs Kafka's own command-line tools."""
import re
import subprocess

import clients
from clients import java

TOOLS = "org.apache.kafka.tools."
CONFIGS = "ConfigCommand"
# The scripts by which users know them.
SCRIPTS = {
    CONFIGS: "kafka-configs",
    "AclCommand": "kafka-acls",
    "BrokerApiVersionsCommand": "kafka-broker-api-versions",
    "ClusterTool": "kafka-cluster",
    "ConsoleProducer": "kafka-console-producer",
    "ConsumerPerformance": "kafka-consumer-perf-test",
    "DeleteRecordsCommand": "kafka-delete-records",
    "DumpLogSegments": "kafka-dump-log",
    "FeatureCommand": "kafka-features",
    "GetOffsetShell": "kafka-get-offsets",
    "GroupsCommand": "kafka-groups",
    "LeaderElectionCommand": "kafka-leader-election",
    "LogDirsCommand": "kafka-log-dirs",
    "MetadataQuorumCommand": "kafka-metadata-quorum",
    "ProducerPerformance": "kafka-producer-perf-test",
    "TopicCommand": "kafka-topics",
    "TransactionsCommand": "kafka-transactions",
    "VerifiableConsumer": "kafka-verifiable-consumer",
    "VerifiableProducer": "kafka-verifiable-producer",
    "consumer.ConsoleConsumer": "kafka-console-consumer",
    "consumer.ConsoleShareConsumer": "kafka-console-share-consumer",
    "consumer.group.ConsumerGroupCommand": "kafka-consumer-groups",
    "consumer.group.ShareGroupCommand": "kafka-share-groups",
    "reassign.ReassignPartitionsCommand": "kafka-reassign-partitions",
}

GROUPS = "consumer.group.ConsumerGroupCommand"


def tool(name, *args, data=None, code=0):
    """What a tool prints; where it is to fail, with its complaints."""
    command = java(TOOLS + name, *map(str, args))
    done = subprocess.run(
        command, input=data, text=True, capture_output=True, timeout=60)
    assert done.returncode == code, done.stderr[-4000:]
    clients.tally_tool(SCRIPTS[name])
    return done.stdout + (done.stderr if code else "")


def dump(files, *options):
    """What kafka-dump-log says of files, none of it a complaint."""
    out = tool("DumpLogSegments", *options, "--files",
               ",".join(map(str, files)))
    assert not re.search("mismatch|corrupt|invalid|isvalid: false|exception",
                         out, re.I), out
    return out


def groups(bootstrap, *args):
    """The lines that it prints, as words."""
    out = tool(GROUPS, "--bootstrap-server", bootstrap, *args)
    return [line.split() for line in out.splitlines() if line.strip()]
