"""python_rejections.py BOOTSTRAP TOPIC COUNT: one idempotent kafka-python
producer sends at least COUNT records, and goes on until its input is closed.

Record n has the key n % 3 and the value "bad n" if n % 500 == 7, or else
"ok n". Runs of 20 records go to partitions 0, 1 and 2 in turn. Prints the
client's version, then "VALUE<tab>ERROR" for each record, with "-" for success.
"""
import select
import sys

import kafka

WINDOW = 2000  # records that may be unanswered


def main(bootstrap, topic, count):
    print(kafka.__version__)
    producer = kafka.KafkaProducer(
        bootstrap_servers=bootstrap.split(","), enable_idempotence=True,
        batch_size=400, max_block_ms=120_000, delivery_timeout_ms=240_000)
    sent = []
    while len(sent) < int(count) or not select.select([0], [], [], 0)[0]:
        n = len(sent)
        value = f"{'bad' if n % 500 == 7 else 'ok'} {n}"
        sent.append((value, producer.send(
            topic, value.encode(), b"%d" % (n % 3), partition=n // 20 % 3)))
        if n % WINDOW == WINDOW - 1:
            producer.flush()
    producer.close()
    for value, future in sent:
        assert future.is_done, value
        error = future.exception
        print(value, f"{type(error).__name__}: {error}" if error else "-",
              sep="\t")


if __name__ == "__main__":
    main(*sys.argv[1:])
