"""writer.py CLIENT BOOTSTRAP NAME [TIMEOUT_MS]: see writer_process.py."""
import functools
import json
import logging
import os
import sys
import threading

client, bootstrap, name, *timeout = sys.argv[1:]
FOREVER_MS = 2**31 - 1


def records():
    """(number, topic, partition, key, value) for each line of the input."""
    os.write(1, b"ready\n")
    for line in sys.stdin:
        number, topic, partition, key = line.split()
        yield (number, topic, int(partition), key.encode(),
               f"{name} {number}".encode())


def tell(number, error, _=None):
    line = f"failed {number} {error!r}" if error else f"ok {number}"
    os.write(1, f"{line}\n".encode())


def kafka_python():
    import kafka
    settings = {}
    if timeout:
        logging.basicConfig(format="%(asctime)s %(message)s")
        settings = {"request_timeout_ms": int(timeout[0]),
                    "delivery_timeout_ms": FOREVER_MS,
                    "max_block_ms": FOREVER_MS}
    producer = kafka.KafkaProducer(bootstrap_servers=bootstrap.split(","),
                                   client_id=name, **settings)
    for number, topic, partition, key, value in records():
        sent = producer.send(topic, value, key,
                             partition=None if partition < 0 else partition)
        sent.add_callback(tell, number, None)
        sent.add_errback(tell, number)
    producer.flush()
    producer.close()


def confluent(**settings):
    import confluent_kafka
    settings |= json.loads(os.environ["WRITER_LOGIN"])
    if timeout:
        settings |= {"request.timeout.ms": timeout[0], "debug": "eos",
                     "delivery.timeout.ms": FOREVER_MS}
    producer = confluent_kafka.Producer({
        "bootstrap.servers": bootstrap, "client.id": name, **settings})
    ended = threading.Event()

    def poll():
        try:
            while not ended.is_set() or len(producer):
                producer.poll(0.1)
        except confluent_kafka.KafkaException as fatal:
            print(fatal, file=sys.stderr, flush=True)
            os._exit(1)

    polling = threading.Thread(target=poll, daemon=True)
    polling.start()
    for number, topic, partition, key, value in records():
        producer.produce(topic, value, key, partition,
                         on_delivery=functools.partial(tell, number))
    ended.set()
    polling.join()


{"kafka-python": kafka_python,
 "confluent": confluent,
 "idempotent": lambda: confluent(**{"enable.idempotence": True})}[client]()
