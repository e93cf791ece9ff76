/* script_broker.h - a broker that answers what a test wrote down.
 *
 * It is a thread with one listening socket: it reads a frame, and sends the
 * bytes of the next line of the script. */
#ifndef UNIT_CLIENT_SCRIPT_BROKER_H
#define UNIT_CLIENT_SCRIPT_BROKER_H

#include "base/must.h"
#include "tools/client/client.h"
#include "wire/api_versions.h"
#include "wire/envelope.h"
#include "wire/fetch.h"

#include "lib/fixture.h"
#include <arpa/inet.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum answer {
    ANSWER_VERSIONS,     /* ApiVersions 3: Metadata 0 to 9, Produce 3 to 3 */
    ANSWER_OLD_VERSIONS, /* 35 in version 0's form, then a proper one */
    ANSWER_METADATA,     /* one broker, one topic */
    ANSWER_CLOSE,        /* hangs up */
    ANSWER_HUGE,         /* a frame of 2 GiB, it says */
    ANSWER_NEGATIVE,
    ANSWER_OTHER, /* a correlation id that nobody sent */
    ANSWER_SHORT, /* half of an answer's fields */
    ANSWER_SILENCE,
    ANSWER_LEADER,     /* as ANSWER_METADATA, and hangs up: the next request
                          comes by another connection */
    ANSWER_NOT_LEADER, /* of a Fetch of partition 0 */
};

struct broker {
    int listener;
    uint16_t port;
    char address[32];
    const enum answer *script;
    size_t count;
    pthread_t thread;
};

static inline bool read_all(int fd, void *into, size_t bytes)
{
    return recv(fd, into, bytes, MSG_WAITALL) == (ssize_t)bytes;
}

static inline void send_all(int fd, const struct writer *w)
{
    struct str bytes = writer_output(w);

    (void)!send(fd, bytes.ptr, bytes.len, MSG_NOSIGNAL);
}

static inline void write_versions(struct writer *w, int16_t version,
                                  int16_t error)
{
    static struct api_versions_response_api_version keys[] = {
        {API_METADATA, 0, 9},
        {API_API_VERSIONS, 0, 3},
        {API_PRODUCE, 3, 3},
        {API_FETCH, 4, 12}};
    struct api_versions_response response;

    api_versions_response_init(&response);
    response.error_code = error;
    response.api_keys = keys;
    response.api_keys_count = ARRAY_COUNT(keys);
    api_versions_response_encode(w, version, &response);
}

static inline void write_metadata(struct writer *w, int16_t version,
                                  uint16_t port)
{
    struct metadata_response_broker broker;
    struct metadata_response_topic topic;
    struct metadata_response response;

    metadata_response_init(&response);
    metadata_response_broker_init(&broker);
    metadata_response_topic_init(&topic);
    broker.node_id = 5;
    broker.host = STR_LIT("127.0.0.1");
    broker.port = port;
    topic.name = STR_LIT("orders");
    response.brokers = &broker;
    response.brokers_count = 1;
    response.topics = &topic;
    response.topics_count = 1;
    metadata_response_encode(w, version, &response);
}

static inline void write_not_leader(struct writer *w, int16_t version)
{
    struct fetch_response_partition partition;
    struct fetch_response_topic topic;
    struct fetch_response response;

    fetch_response_init(&response);
    fetch_response_topic_init(&topic);
    fetch_response_partition_init(&partition);
    partition.error_code = ERR_NOT_LEADER_OR_FOLLOWER;
    topic.topic = STR_LIT("orders");
    topic.partitions = &partition;
    topic.partitions_count = 1;
    response.responses = &topic;
    response.responses_count = 1;
    fetch_response_encode(w, version, &response);
}

/* Answers one request. */
static inline void answer(const struct broker *broker, int fd, enum answer what,
                          const struct request_header *h, struct arena *arena)
{
    const struct api_info *api = api_find(h->request_api_key);
    int16_t version = h->request_api_version;
    struct writer w;

    writer_init(&w, arena, 256);
    if (what == ANSWER_HUGE || what == ANSWER_NEGATIVE) {
        writer_i32(&w, what == ANSWER_HUGE ? INT32_MAX : -1);
        send_all(fd, &w);
        return;
    }
    writer_frame_open(&w);
    if (what == ANSWER_OLD_VERSIONS && version > 0) {
        envelope_write_response(&w, api, 0, h->correlation_id);
        write_versions(&w, 0, ERR_UNSUPPORTED_VERSION);
    } else {
        envelope_write_response(&w, api, version,
                                what == ANSWER_OTHER ? -7 : h->correlation_id);
        if (what == ANSWER_METADATA || what == ANSWER_LEADER) {
            write_metadata(&w, version, broker->port);
        } else if (what == ANSWER_NOT_LEADER) {
            write_not_leader(&w, version);
        } else if (what == ANSWER_SHORT) {
            writer_i32(&w, 0);
        } else {
            write_versions(&w, version, 0);
        }
    }
    if (writer_frame_close(&w) == ERR_NONE) {
        send_all(fd, &w);
    }
}

static inline void *serve(void *arg)
{
    struct broker *broker = arg;
    struct arena arena = {0};
    int fd = -1;

    for (size_t i = 0; i < broker->count; i++) {
        struct request_header header;
        struct reader r;
        uint8_t size[4];
        uint8_t *frame;

        if (fd < 0) {
            fd = accept(broker->listener, NULL, NULL);
        }
        if (!read_all(fd, size, sizeof(size))) {
            break;
        }
        frame = arena_raw(&arena, bytes_get_u32(size));
        if (!read_all(fd, frame, bytes_get_u32(size))) {
            break;
        }
        reader_init(&r, frame, bytes_get_u32(size));
        if (envelope_read_request(&r, &header)) {
            break;
        }
        if (broker->script[i] != ANSWER_CLOSE &&
            broker->script[i] != ANSWER_SILENCE) {
            answer(broker, fd, broker->script[i], &header, &arena);
        }
        if (broker->script[i] == ANSWER_CLOSE ||
            broker->script[i] == ANSWER_LEADER) {
            close(fd);
            fd = -1;
        }
    }
    if (fd >= 0) {
        (void)!read(fd, (uint8_t[1]){0}, 1); /* until the client hangs up */
        close(fd);
    }
    arena_reset(&arena);
    return NULL;
}

static inline void broker_start(struct broker *broker,
                                const enum answer *script, size_t count)
{
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t bytes = sizeof(at);

    broker->script = script;
    broker->count = count;
    broker->listener = socket(AF_INET, SOCK_STREAM, 0);
    must(broker->listener >= 0);
    assert_int_equal(bind(broker->listener, (struct sockaddr *)&at, sizeof(at)),
                     0);
    assert_int_equal(listen(broker->listener, 4), 0);
    assert_int_equal(
        getsockname(broker->listener, (struct sockaddr *)&at, &bytes), 0);
    broker->port = ntohs(at.sin_port);
    snprintf(broker->address, sizeof(broker->address), "127.0.0.1:%u",
             broker->port);
    assert_int_equal(pthread_create(&broker->thread, NULL, serve, broker), 0);
}

/* The client goes first; a broker that still waits for one is told to stop. */
static inline void broker_end(struct broker *broker, struct client *client)
{
    client_close(client);
    shutdown(broker->listener, SHUT_RDWR);
    pthread_join(broker->thread, NULL);
    close(broker->listener);
}

#endif
