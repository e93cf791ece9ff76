/* load.c - produces or consumes JSON records with librdkafka.
 *
 *   load MODE BOOTSTRAP TOPIC COUNT BYTES [PROPERTY=VALUE ...]
 *
 *   produce   to partition 0, without keys, as fast as possible
 *   bursts    with random keys, and a flush after each 10,000 records
 *   consume   partition 0 from its start, checking offsets and sizes
 *   read      the same for a log of transactions, whose markers take offsets
 *
 * With PRODUCERS=N in the environment, so many producers share the records.
 * Prints the records a second, or fails at the first error.
 *
 * Only `make bench` installs librdkafka. So this file is outside the folders
 * that the Makefile builds by wildcard, and linters see it as empty on a
 * machine without the library. */
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#if __has_include(<librdkafka/rdkafka.h>)
#include "client.h"

enum {
    POOL_BYTES = 2 << 20, /* more than a batch, so none has a value twice */
    VALUE_BYTES_MIN = 80,
    PRODUCERS_MAX = 64,
    BURST = 10000,
    CHUNK = 1000, /* records between two polls */
};

struct load {
    rd_kafka_t *client;
    rd_kafka_topic_t *topic;
    size_t count;
    size_t value_bytes;
    bool in_bursts;
    bool has_markers;
};

static char pool[POOL_BYTES];

static double seconds_since(const struct timespec *began)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)(now.tv_sec - began->tv_sec) +
           (double)(now.tv_nsec - began->tv_nsec) * 1e-9;
}

/* An event with a text of few different words, which compresses like prose. */
static void write_value(char *value, size_t bytes)
{
    static const char *const words[] = {
        "login",  "logout", "purchase", "view",   "click",   "refund",
        "search", "broker", "segment",  "offset", "replica", "partition"};
    const long words_count = sizeof(words) / sizeof(words[0]);
    size_t at = (size_t)snprintf(
        value, bytes,
        "{\"user\":%ld,\"action\":\"%s\",\"amount\":%ld,\"note\":\"",
        random() % 1000000, words[random() % words_count], random() % 100000);

    while (at < bytes - 2) {
        at += (size_t)snprintf(value + at, bytes - at, "%s ",
                               words[random() % words_count]);
    }
    value[bytes - 2] = '"';
    value[bytes - 1] = '}';
}

static void send_record(const struct load *load, char *value)
{
    bool has_key = load->in_bursts;
    long key = has_key ? random() : 0;

    while (rd_kafka_produce(load->topic, has_key ? RD_KAFKA_PARTITION_UA : 0, 0,
                            value, load->value_bytes, has_key ? &key : NULL,
                            has_key ? sizeof(key) : 0, NULL) != 0) {
        if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) {
            check_error(rd_kafka_last_error());
        }
        (void)rd_kafka_poll(load->client, 1);
    }
}

static void *send_records(void *arg)
{
    const struct load *load = arg;
    size_t values = POOL_BYTES / load->value_bytes;

    check(values > 0, "the pool has no value");
    for (size_t i = 1; i < load->count; i++) {
        send_record(load, pool + i % values * load->value_bytes);
        if (load->in_bursts && i % BURST == 0) {
            check_error(rd_kafka_flush(load->client, TIMEOUT_MS));
        } else if (i % CHUNK == 0) {
            (void)rd_kafka_poll(load->client, 0);
        }
    }
    check_error(rd_kafka_flush(load->client, TIMEOUT_MS));
    return NULL;
}

/* Returns the rate of all producers. The first record of each is not timed: it
 * waits for a connection and a producer id. */
static double produce(struct load *loads, size_t producers)
{
    size_t bytes = loads->value_bytes, timed = 0;
    pthread_t threads[PRODUCERS_MAX];
    struct timespec began;

    for (size_t i = 0; i < POOL_BYTES / bytes; i++) {
        write_value(pool + i * bytes, bytes);
    }
    for (size_t i = 0; i < producers; i++) {
        send_record(&loads[i], pool);
        check_error(rd_kafka_flush(loads[i].client, TIMEOUT_MS));
        timed += loads[i].count - 1;
    }
    (void)clock_gettime(CLOCK_MONOTONIC, &began);
    for (size_t i = 1; i < producers; i++) {
        check(pthread_create(&threads[i], NULL, send_records, &loads[i]) == 0,
              "cannot start a thread");
    }
    (void)send_records(loads);
    for (size_t i = 1; i < producers; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    return (double)timed / seconds_since(&began);
}

/* Returns the rate, timed from the first record. */
static double consume(const struct load *load)
{
    rd_kafka_message_t *records[CHUNK];
    struct timespec began = {0};

    check(rd_kafka_consume_start(load->topic, 0, 0) == 0, "cannot consume");
    for (size_t offset = 0; offset < load->count;) {
        size_t wanted = offset == 0 ? 1 : load->count - offset;
        ssize_t got =
            rd_kafka_consume_batch(load->topic, 0, TIMEOUT_MS, records,
                                   wanted < CHUNK ? wanted : CHUNK);

        check(got > 0, "records are missing");
        if (offset == 0) {
            (void)clock_gettime(CLOCK_MONOTONIC, &began);
        }
        for (ssize_t i = 0; i < got; i++, offset++) {
            check_error(records[i]->err);
            check(
                (load->has_markers || records[i]->offset == (int64_t)offset) &&
                    records[i]->len == load->value_bytes,
                "a record has the wrong offset or size");
            rd_kafka_message_destroy(records[i]);
        }
    }
    return (double)(load->count - 1) / seconds_since(&began);
}

int main(int count, char **words)
{
    const char *mode = count >= 6 ? words[1] : "";
    struct load load = {.in_bursts = strcmp(mode, "bursts") == 0,
                        .has_markers = strcmp(mode, "read") == 0};
    bool consumes = load.has_markers || strcmp(mode, "consume") == 0;
    const char *many = consumes ? NULL : getenv("PRODUCERS");
    size_t producers = many == NULL ? 1 : strtoul(many, NULL, 10);
    struct load loads[PRODUCERS_MAX];

    check(consumes || load.in_bursts || strcmp(mode, "produce") == 0,
          "usage: load produce|bursts|consume|read BOOTSTRAP TOPIC COUNT "
          "BYTES [PROPERTY=VALUE ...]");
    load.count = strtoul(words[4], NULL, 10);
    load.value_bytes = strtoul(words[5], NULL, 10);
    check(load.count >= 2 * producers, "COUNT must be at least 2 a client");
    check(load.value_bytes >= VALUE_BYTES_MIN && load.value_bytes <= POOL_BYTES,
          "BYTES must be from 80 to 2 MiB");
    check(producers >= 1 && producers <= PRODUCERS_MAX,
          "PRODUCERS must be from 1 to 64");
    for (size_t i = 0; i < producers; i++) {
        loads[i] = load;
        loads[i].count = (load.count + i) / producers;
        loads[i].client = open_client(consumes, words[2], words + 6);
        loads[i].topic = open_topic(loads[i].client, words[3], NULL);
    }
    printf("%.1f\n", consumes ? consume(loads) : produce(loads, producers));
    (void)fflush(stdout);
    _Exit(0); /* closing the client would only add idle time to the run */
}
#endif
