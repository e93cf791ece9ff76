/* latency.c - measures the time from produce to consume at a fixed rate.
 *
 *   latency BOOTSTRAP TOPIC COUNT RATE [PROPERTY=VALUE ...]
 *
 * 16 producers send COUNT records to random partitions, RATE a second in total.
 * 16 consumers share the partitions. The properties are for the producers.
 *
 * A record carries the time at which it was due, not that at which it was sent.
 * So a stall counts for every record that it delays.
 *
 * Prints the achieved rate, and then the median, p99 and p99.9 in milliseconds.
 * Fails if a record is missing or arrives twice. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <time.h>

#if __has_include(<librdkafka/rdkafka.h>)
#include "client.h"

enum { CLIENTS = 16, VALUE_BYTES = 100, NS_PER_S = 1000000000 };

struct value {
    int64_t number; /* -1: not timed */
    int64_t due_ns;
    char padding[VALUE_BYTES - 2 * sizeof(int64_t)];
};

static struct {
    rd_kafka_t *producers[CLIENTS];
    rd_kafka_topic_t *topics[CLIENTS]; /* of the producers */
    int partitions;
    int64_t count;
    int64_t *delays_ns; /* by number; 0 until the record arrives */
    int64_t sent;
    _Atomic int64_t received;
} run;

static int64_t now_ns(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * NS_PER_S + now.tv_nsec;
}

static void sleep_until(int64_t ns)
{
    struct timespec until = {.tv_sec = ns / NS_PER_S, .tv_nsec = ns % NS_PER_S};

    (void)clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
}

static void receive(const rd_kafka_message_t *record)
{
    struct value value;

    check_error(record->err);
    check(record->len == sizeof(value), "a record has the wrong size");
    memcpy(&value, record->payload, sizeof(value));
    if (value.number >= 0) {
        check(value.number < run.count && run.delays_ns[value.number] == 0,
              "a record arrived twice");
        run.delays_ns[value.number] = now_ns() - value.due_ns;
    }
    run.received++;
}

static void *consume(void *queue)
{
    rd_kafka_message_t *record;

    while ((record = rd_kafka_consume_queue(queue, TIMEOUT_MS)) != NULL) {
        receive(record);
        rd_kafka_message_destroy(record);
    }
    return NULL;
}

/* The consumer reads every 16th partition, from its present end. */
static void start_consumer(const char *bootstrap, const char *name, int first)
{
    rd_kafka_t *client = open_client(true, bootstrap, (char *[]){NULL});
    rd_kafka_topic_t *topic = open_topic(client, name, &run.partitions);
    rd_kafka_queue_t *queue = rd_kafka_queue_new(client);
    pthread_t thread;

    for (int i = first; i < run.partitions; i += CLIENTS) {
        int64_t start = 0, end = 0;

        /* On the consumer's connection, this would wait behind a fetch. */
        check_error(rd_kafka_query_watermark_offsets(run.producers[0], name, i,
                                                     &start, &end, TIMEOUT_MS));
        check(rd_kafka_consume_start_queue(topic, i, end, queue) == 0,
              "cannot consume");
    }
    check(pthread_create(&thread, NULL, consume, queue) == 0,
          "cannot start a thread");
}

static void send_record(int producer, int partition, struct value value)
{
    if (rd_kafka_produce(run.topics[producer], partition, RD_KAFKA_MSG_F_COPY,
                         &value, sizeof(value), NULL, 0, NULL) != 0) {
        check_error(rd_kafka_last_error());
    }
    (void)rd_kafka_poll(run.producers[producer], 0);
    run.sent++;
}

static void wait_received(void)
{
    int64_t deadline = now_ns() + (int64_t)TIMEOUT_MS * 1000000;

    while (run.received < run.sent) {
        check(now_ns() < deadline, "records are missing");
        sleep_until(now_ns() + 1000000);
    }
}

/* Each producer writes to each partition, so that all clients are connected
 * and all consumers are fetching before a record is timed. */
static void send_first_records(void)
{
    for (int i = 0; i < CLIENTS * run.partitions; i++) {
        send_record(i % CLIENTS, i / CLIENTS, (struct value){.number = -1});
    }
    wait_received();
    for (int i = 0; i < CLIENTS; i++) {
        check_error(rd_kafka_flush(run.producers[i], TIMEOUT_MS));
    }
}

/* Returns the achieved rate. */
static double send_timed_records(int64_t rate)
{
    int64_t began = now_ns();

    for (int64_t i = 0; i < run.count; i++) {
        struct value value = {.number = i,
                              .due_ns = began + i * NS_PER_S / rate};

        sleep_until(value.due_ns);
        send_record((int)(i % CLIENTS), (int)(random() % run.partitions),
                    value);
    }
    wait_received();
    return (double)run.count * NS_PER_S / (double)(now_ns() - began);
}

static int compare_delays(const void *one, const void *other)
{
    const int64_t *a = one, *b = other;

    return (*a > *b) - (*a < *b);
}

/* The delays must be sorted. */
static double quantile_ms(int64_t thousandths)
{
    int64_t rank = (run.count * thousandths + 999) / 1000;

    return (double)run.delays_ns[rank - 1] / 1e6;
}

int main(int count, char **words)
{
    int64_t rate;
    double achieved;

    check(count >= 5,
          "usage: latency BOOTSTRAP TOPIC COUNT RATE [PROPERTY=VALUE ...]");
    run.count = strtol(words[3], NULL, 10);
    rate = strtol(words[4], NULL, 10);
    check(run.count > 0 && rate > 0, "COUNT and RATE must be at least 1");
    check(run.count <= 100000000, "COUNT must be at most 100,000,000");
    run.delays_ns = calloc((size_t)run.count, sizeof(*run.delays_ns));
    check(run.delays_ns != NULL, "out of memory");
    for (int i = 0; i < CLIENTS; i++) {
        run.producers[i] = open_client(false, words[1], words + 5);
        run.topics[i] = open_topic(run.producers[i], words[2], NULL);
        start_consumer(words[1], words[2], i);
    }
    check(run.partitions > 0, "TOPIC does not exist");
    send_first_records();
    achieved = send_timed_records(rate);
    qsort(run.delays_ns, (size_t)run.count, sizeof(*run.delays_ns),
          compare_delays);
    check(run.delays_ns[0] > 0, "a record is missing");
    printf("%.1f %.3f %.3f %.3f\n", achieved, quantile_ms(500),
           quantile_ms(990), quantile_ms(999));
    (void)fflush(stdout);
    _Exit(0); /* closing the clients would only add idle time to the run */
}
#endif
