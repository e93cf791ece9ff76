"""The driver of aiokafka (see README.md)."""
import asyncio
import signal
import sys
import threading

import aiokafka
from aiokafka.abc import AbstractTokenProvider
from aiokafka.admin import AIOKafkaAdminClient, NewPartitions, NewTopic
from aiokafka.admin.config_resource import ConfigResource, ConfigResourceType
from aiokafka.helpers import create_ssl_context

import lines


class FixedToken(AbstractTokenProvider):
    def __init__(self, token):
        self.fixed = token

    async def token(self):
        return self.fixed


def connection(bootstrap):
    """The login has the settings of kafka-python; only the CA differs."""
    settings = {**lines.login(), "bootstrap_servers": bootstrap}
    if ca := settings.pop("ssl_cafile", None):
        settings["ssl_context"] = create_ssl_context(cafile=ca)
    if token := settings.pop("token", None):
        settings["sasl_oauth_token_provider"] = FixedToken(token)
    return settings


def version():
    lines.say(aiokafka.__version__)


async def run_produce(bootstrap, topic, options):
    settings = {}
    if "codec" in options:
        settings["compression_type"] = options["codec"]
    if "acks" in options:
        acks = options["acks"]
        settings["acks"] = acks if acks == "all" else int(acks)
    if "idempotent" in options:
        settings["enable_idempotence"] = options["idempotent"] == "1"
    if "linger_ms" in options:
        settings["linger_ms"] = int(options["linger_ms"])
    producer = aiokafka.AIOKafkaProducer(
        **connection(bootstrap), **settings)
    await producer.start()
    try:
        futures = [await producer.send(topic, value, key, partition,
                                       headers=headers)
                   for partition, key, value, headers in lines.records_in()]
        for future in futures:
            # With acks=0 there is nothing to tell.
            meta = await future
            lines.say(meta and meta.partition, meta and meta.offset)
    finally:
        await producer.stop()


async def run_consume(bootstrap, topic, count, options):
    consumer = aiokafka.AIOKafkaConsumer(
        topic, **connection(bootstrap), auto_offset_reset="earliest")
    await consumer.start()
    try:
        for _ in range(int(count)):
            m = await consumer.getone()
            lines.record_out(m.partition, m.offset, m.timestamp, m.key,
                             m.value, m.headers)
    finally:
        await consumer.stop()


async def run_group(bootstrap, topic, group, options):
    names = {"session_ms": ("session_timeout_ms", int),
             "heartbeat_ms": ("heartbeat_interval_ms", int),
             "rack": ("client_rack", str),
             "instance": ("group_instance_id", str)}
    consumer = aiokafka.AIOKafkaConsumer(
        topic, group_id=group, **connection(bootstrap),
        auto_offset_reset=options.get("reset", "earliest"),
        enable_auto_commit=False,
        **{n: kind(options[k]) for k, (n, kind) in names.items()
           if k in options})
    state = lines.Group(options)
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, state.end)
    await consumer.start()
    try:
        while not state.ended:
            polled = await consumer.getmany(timeout_ms=100)
            if consumer.assignment() or state.shown:
                state.assigned(p.partition for p in consumer.assignment())
            for tp, messages in polled.items():
                for m in messages:
                    state.record(tp.partition, m.offset, m.value)
            if polled:
                try:
                    await consumer.commit()
                except aiokafka.errors.CommitFailedError:
                    continue  # a rebalance came between
                state.committed()
    finally:
        await consumer.stop()


async def run_offsets(bootstrap, topic, partition, timestamp):
    consumer = aiokafka.AIOKafkaConsumer(**connection(bootstrap))
    await consumer.start()
    try:
        tp = aiokafka.TopicPartition(topic, int(partition))
        consumer.assign([tp])
        lines.say("beginning", (await consumer.beginning_offsets([tp]))[tp])
        lines.say("end", (await consumer.end_offsets([tp]))[tp])
        at = (await consumer.offsets_for_times({tp: int(timestamp)}))[tp]
        lines.say("at", at.offset)
        consumer.seek(tp, at.offset)
        lines.say("seek", lines.pack((await consumer.getone()).value))
    finally:
        await consumer.stop()


async def run_admin(bootstrap, what, topic=None, partitions="1", value=None):
    client = AIOKafkaAdminClient(**connection(bootstrap))
    await client.start()
    try:
        if what == "create":
            answer = await client.create_topics(
                [NewTopic(topic, int(partitions), 1)])
            failed = [e for e in answer.topic_errors if e[1] != 0]
            if failed:
                raise RuntimeError(failed)
        elif what == "delete":
            await client.delete_topics([topic])
        elif what == "grow":
            await client.create_partitions(
                {topic: NewPartitions(int(partitions))})
        elif what == "set":
            await client.alter_configs([ConfigResource(
                ConfigResourceType.TOPIC, topic, {partitions: value})])
        elif what == "configs":
            answer, = await client.describe_configs(
                [ConfigResource(ConfigResourceType.TOPIC, topic)])
            for entry in answer.resources[0][4]:
                lines.say(*entry[:2])
        else:
            for name in await client.list_topics():
                lines.say(name)
    finally:
        await client.close()


class Transactions:
    def __init__(self):
        self.producers = {}

    async def open(self, name, bootstrap, transactional_id, timeout_ms):
        self.producers[name] = aiokafka.AIOKafkaProducer(
            **connection(bootstrap), transactional_id=transactional_id,
            transaction_timeout_ms=int(timeout_ms))
        await self.producers[name].start()

    async def begin(self, name):
        await self.producers[name].begin_transaction()

    async def commit(self, name):
        await self.producers[name].commit_transaction()

    async def abort(self, name):
        await self.producers[name].abort_transaction()

    async def send(self, name, topic, partition, value):
        await self.producers[name].send_and_wait(
            topic, value.encode(), partition=int(partition))

    async def take(self, name, bootstrap, group, topic):
        async with aiokafka.AIOKafkaConsumer(
                topic, **connection(bootstrap), group_id=group,
                auto_offset_reset="earliest", enable_auto_commit=False,
                isolation_level="read_committed") as consumer:
            m = await consumer.getone()
            await self.producers[name].send_offsets_to_transaction(
                {aiokafka.TopicPartition(topic, m.partition): m.offset + 1},
                group)
        return [m.value.decode()]

    async def read(self, bootstrap, topic, fetch_bytes, last):
        values = []
        async with aiokafka.AIOKafkaConsumer(
                **connection(bootstrap), auto_offset_reset="earliest",
                isolation_level="read_committed",
                max_partition_fetch_bytes=int(fetch_bytes)) as consumer:
            consumer.assign([aiokafka.TopicPartition(topic, 0)])
            while last not in values:
                values.append((await consumer.getone()).value.decode())
        return values


class Blocking:
    """Runs an object's coroutines on a loop that lives between the calls."""

    def __init__(self, inner):
        self.inner = inner
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def __getattr__(self, name):
        return lambda *args: asyncio.run_coroutine_threadsafe(
            getattr(self.inner, name)(*args), self.loop).result()


def transact():
    lines.transact(Blocking(Transactions()), lambda error: type(error).__name__)


def produce(*args, **options):
    asyncio.run(run_produce(*args, **options))


def consume(*args, **options):
    asyncio.run(run_consume(*args, **options))


def group(*args, **options):
    asyncio.run(run_group(*args, **options))


def offsets(*args):
    asyncio.run(run_offsets(*args))


def admin(*args):
    asyncio.run(run_admin(*args))


if __name__ == "__main__":
    lines.main(sys.modules[__name__])
