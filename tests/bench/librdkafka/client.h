/* client.h - opens the clients of the load programs. Any error ends the
 * program. */
#pragma once

#if __has_include(<librdkafka/rdkafka.h>)
#include <librdkafka/rdkafka.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TIMEOUT_MS = 120000 };

static inline void check(bool is_ok, const char *problem)
{
    if (!is_ok) {
        fprintf(stderr, "load: %s\n", problem);
        _Exit(1);
    }
}

static inline void check_error(rd_kafka_resp_err_t error)
{
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR) {
        check(false, rd_kafka_err2str(error));
    }
}

static inline void on_delivery(rd_kafka_t *client,
                               const rd_kafka_message_t *record, void *arg)
{
    check_error(record->err);
}

static inline void set(rd_kafka_conf_t *conf, const char *name,
                       const char *value)
{
    char problem[256] = "";

    check(rd_kafka_conf_set(conf, name, value, problem, sizeof(problem)) ==
              RD_KAFKA_CONF_OK,
          problem);
}

/* properties: ends with NULL. */
static inline rd_kafka_t *open_client(bool consumes, const char *bootstrap,
                                      char **properties)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    char problem[256] = "";
    rd_kafka_t *client;

    set(conf, "bootstrap.servers", bootstrap);
    /* The default differs between versions of librdkafka. */
    set(conf, "socket.nagle.disable", "true");
    if (consumes) {
        /* A full queue would pause fetching for a second. */
        set(conf, "queued.min.messages", "10000000");
        set(conf, "queued.max.messages.kbytes", "2000000");
    } else {
        rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    }
    for (; *properties != NULL; properties++) {
        char text[256], *value = text;
        const char *name;

        (void)snprintf(text, sizeof(text), "%s", *properties);
        name = strsep(&value, "=");
        check(value != NULL, "write each property as NAME=VALUE");
        set(conf, name, value);
    }
    client = rd_kafka_new(consumes ? RD_KAFKA_CONSUMER : RD_KAFKA_PRODUCER,
                          conf, problem, sizeof(problem));
    check(client != NULL, problem);
    return client;
}

/* Stores the number of partitions, unless `partitions` is NULL. */
static inline rd_kafka_topic_t *open_topic(rd_kafka_t *client, const char *name,
                                           int *partitions)
{
    rd_kafka_topic_t *topic = rd_kafka_topic_new(client, name, NULL);
    const struct rd_kafka_metadata *metadata = NULL;

    check(topic != NULL, "TOPIC is not a valid name");
    /* Otherwise the library may look for the leader only after a second. */
    check_error(rd_kafka_metadata(client, 0, topic, &metadata, TIMEOUT_MS));
    if (partitions != NULL) {
        *partitions = metadata->topics[0].partition_cnt;
    }
    rd_kafka_metadata_destroy(metadata);
    return topic;
}
#endif
