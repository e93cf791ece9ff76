/* transactions.c - producers that commit one transaction after the other.
 *
 *   transactions BOOTSTRAP TOPIC PRODUCERS RECORDS SECONDS
 *
 * Each producer has a thread and a partition. It first aborts a transaction,
 * which opens its connections. Then it commits RECORDS records of 100 B at a
 * time. Prints the commits a second and their number, or fails at the first
 * error. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#if __has_include(<librdkafka/rdkafka.h>)
#include "client.h"

enum { PRODUCERS_MAX = 64, VALUE_BYTES = 100 };

struct producer {
    rd_kafka_t *client;
    rd_kafka_topic_t *topic;
    pthread_t thread;
    int partition;
    long commits;
};

static pthread_barrier_t connected;
static long records_each;
static double seconds;

static double now_s(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec * 1e-9;
}

static void check_call(const rd_kafka_error_t *error)
{
    if (error != NULL) {
        check(false, rd_kafka_error_string(error));
    }
}

static void send_records(const struct producer *producer)
{
    static char value[VALUE_BYTES];

    check_call(rd_kafka_begin_transaction(producer->client));
    for (long i = 0; i < records_each; i++) {
        check(rd_kafka_produce(producer->topic, producer->partition, 0, value,
                               sizeof(value), NULL, 0, NULL) == 0,
              "RECORDS do not fit into the queue");
    }
}

static void *produce(void *arg)
{
    struct producer *producer = arg;
    double end;

    check_call(rd_kafka_init_transactions(producer->client, TIMEOUT_MS));
    send_records(producer);
    check_error(rd_kafka_flush(producer->client, TIMEOUT_MS));
    check_call(rd_kafka_abort_transaction(producer->client, TIMEOUT_MS));
    (void)pthread_barrier_wait(&connected);
    end = now_s() + seconds;
    do {
        send_records(producer);
        check_call(rd_kafka_commit_transaction(producer->client, -1));
        producer->commits++;
    } while (now_s() < end);
    return NULL;
}

static void start(struct producer *producer, char **words)
{
    char id[64];

    (void)snprintf(id, sizeof(id), "transactional.id=%d-%d", (int)getpid(),
                   producer->partition);
    producer->client = open_client(false, words[1], (char *[]){id, NULL});
    producer->topic = open_topic(producer->client, words[2], NULL);
    check(pthread_create(&producer->thread, NULL, produce, producer) == 0,
          "cannot start a thread");
}

int main(int count, char **words)
{
    static struct producer producers[PRODUCERS_MAX];
    long producers_count, commits = 0;
    double began;

    check(count == 6,
          "usage: transactions BOOTSTRAP TOPIC PRODUCERS RECORDS SECONDS");
    producers_count = strtol(words[3], NULL, 10);
    records_each = strtol(words[4], NULL, 10);
    seconds = strtod(words[5], NULL);
    check(producers_count >= 1 && producers_count <= PRODUCERS_MAX,
          "PRODUCERS must be between 1 and 64");
    (void)pthread_barrier_init(&connected, NULL, (unsigned)producers_count + 1);
    for (int i = 0; i < producers_count; i++) {
        producers[i].partition = i;
        start(&producers[i], words);
    }
    (void)pthread_barrier_wait(&connected);
    began = now_s();
    for (int i = 0; i < producers_count; i++) {
        (void)pthread_join(producers[i].thread, NULL);
        commits += producers[i].commits;
    }
    printf("%.1f %ld\n", (double)commits / (now_s() - began), commits);
    (void)fflush(stdout);
    _Exit(0); /* closing the clients would only add idle time to the run */
}
#endif
