/* requests.c - small requests, faster than a client library can send them.
 *
 *   requests produce PORT TOPIC COUNT   one record of 100 B in each, acks=1
 *   requests commit PORT TOPIC COUNT [GROUPS]
 *                                       one offset in each, by 16 groups or
 *                                       up to 256
 *
 * Both use partition 0 of a broker on loopback. Prints the requests a second,
 * or fails at the first answer with an error. */
#include "base/must.h"
#include "wire/batch.h"
#include "wire/envelope.h"
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum {
    VALUE_BYTES = 100,
    BURST = 50,      /* produce requests in one write */
    IN_FLIGHT = 200, /* produce requests; a group has one commit in flight */
    GROUPS_DEFAULT = 16,
    GROUPS_MAX = 256,
    ANSWER_BYTES_MAX = 512,
    TIMEOUT_MS = 60000,
    RETRY_MS = 50,
};

struct connection {
    int fd;
    FILE *answers; /* buffers the reads of fd */
    struct writer request;
};

static struct arena arena;
static uint16_t port;
static struct str topic;

static void check(bool is_ok, const char *problem)
{
    if (!is_ok) {
        fprintf(stderr, "requests: %s\n", problem);
        exit(1);
    }
}

static double now_seconds(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec * 1e-9;
}

static void connect_to_broker(struct connection *c)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons(port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};

    c->fd = socket(AF_INET, SOCK_STREAM, 0);
    check(c->fd >= 0 && connect(c->fd, (struct sockaddr *)&to, sizeof(to)) == 0,
          "cannot connect to the broker");
    (void)setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    c->answers = fdopen(c->fd, "r");
    must(c->answers != NULL);
}

static void begin_request(struct writer *w, int16_t key, int16_t version)
{
    writer_init(w, &arena, 256);
    writer_frame_open(w);
    envelope_write_request(
        w, &(struct request_header){.request_api_key = key,
                                    .request_api_version = version,
                                    .client_id = STR_LIT("bench")});
}

/* Writes a list of one topic with one partition, up to its index. */
static void write_partition(struct writer *w)
{
    writer_i32(w, 1);
    writer_str(w, false, false, topic);
    writer_i32(w, 1);
    writer_i32(w, 0);
}

static void send_bytes(const struct connection *c, struct str bytes)
{
    check(send(c->fd, bytes.ptr, bytes.len, MSG_NOSIGNAL) == (ssize_t)bytes.len,
          "the broker closed the connection");
}

/* Reads an answer, and returns the error code at this position of its body. */
static int16_t receive_error(const struct connection *c, size_t position)
{
    uint8_t answer[ANSWER_BYTES_MAX];
    size_t bytes;

    check(fread(answer, 4, 1, c->answers) == 1, "the broker did not answer");
    bytes = bytes_get_u32(answer);
    check(bytes >= 4 + position + 2 && bytes <= sizeof(answer) &&
              fread(answer, bytes, 1, c->answers) == 1,
          "an answer is malformed");
    return bytes_get_i16(answer + 4 + position);
}

/* An answer repeats the fields of write_partition() before the error code. */
static size_t partition_error_position(void)
{
    return 4 + 2 + topic.len + 4 + 4;
}

static void expect_success(const struct connection *c)
{
    int16_t code = receive_error(c, partition_error_position());

    if (code != 0) {
        fprintf(stderr, "requests: the broker answered with error %d\n", code);
        exit(1);
    }
}

static void write_produce(struct writer *w)
{
    static const char value[VALUE_BYTES];
    struct batch_record record = {.timestamp = time(NULL) * 1000,
                                  .value = str_sub(value, sizeof(value))};
    struct batch_builder builder;
    struct str batch;

    batch_builder_init(&builder, &arena, &BATCH_OPTIONS, 256);
    batch_builder_add(&builder, &record);
    must(batch_builder_finish(&builder, &batch) == ERR_NONE);
    begin_request(w, API_PRODUCE, 3);
    writer_str(w, false, true, STR_NULL); /* transactional id */
    writer_i16(w, 1);                     /* acks */
    writer_i32(w, TIMEOUT_MS);
    write_partition(w);
    writer_bytes(w, false, false, batch);
    must(writer_frame_close(w) == ERR_NONE);
}

/* Returns the seconds that it took. */
static double produce(size_t count)
{
    struct connection c;
    struct writer burst;
    size_t bytes, sent = 0;
    double began;

    connect_to_broker(&c);
    write_produce(&c.request);
    bytes = writer_total(&c.request);
    writer_init(&burst, &arena, BURST * bytes);
    for (int i = 0; i < BURST; i++) {
        writer_raw(&burst, c.request.start, bytes);
    }
    began = now_seconds();
    for (size_t answered = 0; answered < count; answered++) {
        while (sent < count && sent - answered + BURST <= IN_FLIGHT) {
            size_t more = MIN(count - sent, (size_t)BURST);

            send_bytes(&c, str_sub(burst.start, more * bytes));
            sent += more;
        }
        expect_success(&c);
    }
    (void)fclose(c.answers);
    return now_seconds() - began;
}

/* Repeats the request until it succeeds: Kafka creates and loads its topic of
 * offsets when the first group asks. */
static void wait_for_coordinator(struct connection *c, size_t error_position)
{
    must(writer_frame_close(&c->request) == ERR_NONE);
    for (int waited_ms = 0;; waited_ms += RETRY_MS) {
        send_bytes(c, writer_output(&c->request));
        if (receive_error(c, error_position) == 0) {
            return;
        }
        check(waited_ms < TIMEOUT_MS, "the coordinator accepts no commit");
        (void)poll(NULL, 0, RETRY_MS);
    }
}

/* Leaves the group's commit in c->request. */
static void open_group(struct connection *c, struct str group)
{
    struct writer *w = &c->request;

    connect_to_broker(c);
    begin_request(w, API_FIND_COORDINATOR, 0);
    writer_str(w, false, false, group);
    wait_for_coordinator(c, 0);
    begin_request(w, API_OFFSET_COMMIT, 2);
    writer_str(w, false, false, group);
    writer_i32(w, -1);                        /* generation */
    writer_str(w, false, false, STR_LIT("")); /* member */
    writer_i64(w, -1);                        /* retention */
    write_partition(w);
    writer_i64(w, 0);                     /* offset; send_commit() sets it */
    writer_str(w, false, true, STR_NULL); /* metadata */
    wait_for_coordinator(c, partition_error_position());
}

static void send_commit(struct connection *c, size_t offset)
{
    bytes_put_u64(c->request.at - 8 - 2, offset);
    send_bytes(c, writer_output(&c->request));
}

/* Returns the seconds that it took. */
static double commit(size_t count, int groups_count)
{
    static struct connection groups[GROUPS_MAX];
    struct pollfd fds[GROUPS_MAX];
    size_t sent = 0, answered = 0;
    double began;

    for (int i = 0; i < groups_count; i++) {
        open_group(&groups[i], arena_printf(&arena, "group%d", i));
        fds[i] = (struct pollfd){.fd = groups[i].fd, .events = POLLIN};
    }
    began = now_seconds();
    for (int i = 0; i < groups_count && sent < count; i++) {
        send_commit(&groups[i], ++sent);
    }
    while (answered < count) {
        check(poll(fds, (nfds_t)groups_count, TIMEOUT_MS) > 0,
              "the broker did not answer");
        for (int i = 0; i < groups_count; i++) {
            if (fds[i].revents == 0) {
                continue;
            }
            expect_success(&groups[i]);
            answered++;
            if (sent < count) {
                send_commit(&groups[i], ++sent);
            }
        }
    }
    return now_seconds() - began;
}

int main(int count, char **words)
{
    bool commits =
        (count == 5 || count == 6) && strcmp(words[1], "commit") == 0;
    bool produces = count == 5 && strcmp(words[1], "produce") == 0;
    int64_t number, requests, groups = GROUPS_DEFAULT;
    double seconds;

    if (!(commits || produces) || !str_to_i64(str_of(words[2]), &number) ||
        number < 1 || number > UINT16_MAX ||
        !str_to_i64(str_of(words[4]), &requests) || requests < 1 ||
        (count == 6 && !str_to_i64(str_of(words[5]), &groups)) || groups < 1 ||
        groups > GROUPS_MAX) {
        fprintf(stderr,
                "usage: requests produce|commit PORT TOPIC COUNT [GROUPS]\n");
        return 2;
    }
    port = (uint16_t)number;
    topic = str_of(words[3]);
    seconds = commits ? commit((size_t)requests, (int)groups)
                      : produce((size_t)requests);
    printf("%.1f\n", (double)requests / seconds);
    return 0;
}
