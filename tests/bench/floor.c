/* floor.c - the least that any broker must do: check a CRC, append, send files.
 *
 *   floor PORT FOLDER sync|async|check [PARTITIONS]
 *
 * One thread serves one partition on loopback, under any topic name. Each round
 * reads from all ready clients, writes once, syncs once if asked to, and then
 * answers. It speaks only to the load programs of this folder, and aborts on a
 * request that they do not send. It starts with an empty log. With `check` it
 * does not sync, but reads the batches of a fetch and checks their CRC.
 *
 * With more partitions it is only a write-ahead log: all partitions share the
 * offsets and one file. It overwrites that file in a circle, because a sync is
 * cheapest when the file's length stays the same. Nothing can be fetched. */
#include "base/crc32c.h"
#include "base/mem.h"
#include "base/must.h"
#include "wire/apis.h"
#include "wire/batch.h"
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <sys/uio.h>
#include <unistd.h>

enum {
    CLIENTS_MAX = 64,
    INPUT_BYTES = 1 << 20,
    RING_BYTES = 32 << 20,
    NODE_ID = 1,
};

/* A file, and the bytes that this round appends to it. */
struct sink {
    int fd;
    struct iovec parts[IOV_MAX]; /* point into the clients' input */
    int parts_count;
    size_t gathered_bytes;
    off_t position;
    bool is_ring;
};

/* Where a batch starts, or where the log ends. */
struct boundary {
    int64_t offset;
    off_t position;
};

struct client {
    int fd;
    bool is_closed;
    uint8_t *input;
    size_t input_bytes;
    size_t served_bytes; /* of the input */
    struct arena arena;
    struct writer answers;
    off_t fetch_from; /* these bytes of the log follow the answers */
    off_t fetch_to;
};

static uint16_t port;
static bool syncs, checks;
static int32_t partitions_count;
static struct sink records, commits;
static struct boundary *boundaries; /* the last is the end of the log */
static size_t batches_count, boundaries_capacity;
static struct client *clients[CLIENTS_MAX];
static size_t clients_count;

static void check(bool is_ok, const char *what)
{
    if (!is_ok) {
        perror(what);
        exit(1);
    }
}

/* ---- files ---- */

static void sink_open(struct sink *sink, const char *name)
{
    sink->fd = open(name, O_RDWR | O_CREAT | O_TRUNC, 0600);
    check(sink->fd >= 0, name);
}

static void sink_make_ring(struct sink *sink)
{
    static char zeros[256 << 10];

    for (size_t i = 0; i < RING_BYTES / sizeof(zeros); i++) {
        check(write(sink->fd, zeros, sizeof(zeros)) == (ssize_t)sizeof(zeros),
              "incomplete write");
    }
    check(fsync(sink->fd) == 0, "fsync");
    sink->is_ring = true;
}

static void sink_flush(struct sink *sink)
{
    ssize_t written;

    if (sink->parts_count == 0) {
        return;
    }
    if (sink->is_ring &&
        sink->position + (off_t)sink->gathered_bytes > RING_BYTES) {
        sink->position = 0;
    }
    written = pwritev(sink->fd, sink->parts, sink->parts_count, sink->position);
    check(written == (ssize_t)sink->gathered_bytes, "incomplete write");
    check(!syncs || fdatasync(sink->fd) == 0, "fdatasync");
    sink->position += written;
    sink->parts_count = 0;
    sink->gathered_bytes = 0;
}

static void sink_add(struct sink *sink, const void *ptr, size_t bytes)
{
    if (sink->parts_count == IOV_MAX) {
        sink_flush(sink);
    }
    sink->parts[sink->parts_count++] =
        (struct iovec){(void *)(uintptr_t)ptr, bytes};
    sink->gathered_bytes += bytes;
}

static int64_t end_offset(void)
{
    return boundaries[batches_count].offset;
}

static void append(struct str batch)
{
    struct boundary end = boundaries[batches_count];
    struct batch_header header;

    must(batch_parse(batch.ptr, batch.len, &header) == ERR_NONE);
    batch_set_base_offset((void *)(uintptr_t)batch.ptr, end.offset);
    sink_add(&records, batch.ptr, batch.len);
    if (++batches_count == boundaries_capacity) {
        boundaries_capacity *= 2;
        boundaries = mem_realloc(boundaries, boundaries_capacity * sizeof(end));
    }
    boundaries[batches_count] = (struct boundary){
        end.offset + header.record_count, end.position + (off_t)batch.len};
}

/* For bsearch(): consumers read whole batches, so they ask at a boundary. */
static int compare_offset(const void *key, const void *element)
{
    int64_t offset = *(const int64_t *)key;
    const struct boundary *boundary = element;

    return (offset > boundary->offset) - (offset < boundary->offset);
}

/* ---- requests ---- */

/* Copies the request's only topic and partition to the answer, without an
 * error. */
static void echo_partition(struct reader *r, struct writer *w)
{
    const uint8_t *start = r->at;

    must(reader_i32(r) == 1);
    (void)reader_str(r, false);
    must(reader_i32(r) == 1);
    must(reader_i32(r) < partitions_count);
    writer_raw(w, start, (size_t)(r->at - start));
    writer_error(w, 0);
}

static void write_address(struct writer *w)
{
    writer_i32(w, NODE_ID);
    writer_str(w, false, false, STR_LIT("127.0.0.1"));
    writer_i32(w, port);
}

static void serve_produce(struct client *client, struct reader *r)
{
    struct writer *w = &client->answers;

    (void)reader_take(r, 2 + 2 + 4); /* no transaction, acks, time-out */
    echo_partition(r, w);
    writer_i64(w, end_offset());
    writer_i64(w, -1); /* append time */
    writer_i32(w, 0);  /* throttle */
    append(reader_bytes(r, false));
}

/* Small pieces stay in the processor's cache. */
static void check_batch(const struct boundary *batch)
{
    static uint8_t piece[128 << 10];
    uint32_t crc = 0, stored = 0;

    for (off_t at = batch->position; at < batch[1].position;) {
        size_t bytes = MIN(sizeof(piece), (size_t)(batch[1].position - at));
        size_t from = at == batch->position ? BATCH_ATTRIBUTES_AT : 0;

        check(pread(records.fd, piece, bytes, at) == (ssize_t)bytes, "pread");
        stored = from > 0 ? bytes_get_u32(piece + BATCH_CRC_AT) : stored;
        crc = crc32c(crc, piece + from, bytes - from);
        at += (off_t)bytes;
    }
    must(crc == stored);
}

static void serve_fetch(struct client *client, struct reader *r)
{
    struct writer *w = &client->answers;
    const struct boundary *first, *last;
    int64_t offset;
    int32_t bytes_max;

    must(!records.is_ring);
    (void)reader_take(r, 4 * 4 + 1); /* replica, three limits, isolation */
    writer_i32(w, 0);                /* throttle */
    echo_partition(r, w);
    offset = reader_i64(r);
    bytes_max = reader_i32(r);
    first = last = bsearch(&offset, boundaries, batches_count + 1,
                           sizeof(*first), compare_offset);
    must(first != NULL);
    while (last < boundaries + batches_count &&
           (last == first || last[1].position - first->position <= bytes_max)) {
        if (checks) {
            sink_flush(&records);
            check_batch(last);
        }
        last++;
    }
    client->fetch_from = first->position;
    client->fetch_to = last->position;
    writer_i64(w, end_offset()); /* high watermark */
    writer_i64(w, end_offset()); /* last stable offset */
    writer_i32(w, 0);            /* aborted transactions */
    writer_i32(w, (int32_t)(last->position - first->position));
}

static void serve_list_offsets(struct client *client, struct reader *r)
{
    (void)reader_i32(r); /* replica */
    echo_partition(r, &client->answers);
    must(reader_i64(r) == -1);        /* asks for the end */
    writer_i64(&client->answers, -1); /* timestamp */
    writer_i64(&client->answers, end_offset());
}

static void write_partition(struct writer *w, int32_t index)
{
    writer_error(w, 0);
    writer_i32(w, index);
    writer_i32(w, NODE_ID);                /* leader */
    for (int list = 0; list < 2; list++) { /* replicas, in-sync replicas */
        writer_i32(w, 1);
        writer_i32(w, NODE_ID);
    }
}

static void serve_metadata(struct client *client, struct reader *r)
{
    struct writer *w = &client->answers;
    bool has_topic = reader_i32(r) > 0;

    writer_i32(w, 0); /* throttle */
    writer_i32(w, 1); /* brokers */
    write_address(w);
    writer_str(w, false, true, STR_NULL);         /* rack */
    writer_str(w, false, true, STR_LIT("floor")); /* cluster id */
    writer_i32(w, NODE_ID);                       /* controller */
    writer_i32(w, has_topic);
    if (!has_topic) {
        return;
    }
    writer_error(w, 0);
    writer_str(w, false, false, reader_str(r, false));
    writer_bool(w, false); /* internal */
    writer_i32(w, partitions_count);
    for (int32_t i = 0; i < partitions_count; i++) {
        write_partition(w, i);
    }
}

static void serve_offset_commit(struct client *client, struct reader *r)
{
    sink_add(&commits, r->at, reader_left(r));
    (void)reader_str(r, false);      /* group */
    (void)reader_take(r, 4 + 2 + 8); /* generation, no member, retention */
    echo_partition(r, &client->answers);
}

static void serve_find_coordinator(struct client *client, struct reader *r)
{
    writer_error(&client->answers, 0);
    write_address(&client->answers);
}

static void serve_init_producer_id(struct client *client, struct reader *r)
{
    writer_i32(&client->answers, 0); /* throttle */
    writer_error(&client->answers, 0);
    writer_i64(&client->answers, 1); /* id */
    writer_i16(&client->answers, 0); /* epoch */
}

/* Each request is served in one version. */
static const struct {
    int16_t key;
    int16_t version;
    void (*serve)(struct client *client, struct reader *r);
} served[] = {
    {API_PRODUCE, 3, serve_produce},
    {API_FETCH, 4, serve_fetch},
    {API_LIST_OFFSETS, 1, serve_list_offsets},
    {API_METADATA, 4, serve_metadata},
    {API_OFFSET_COMMIT, 2, serve_offset_commit},
    {API_FIND_COORDINATOR, 0, serve_find_coordinator},
    {API_INIT_PRODUCER_ID, 0, serve_init_producer_id},
};

static void write_versions(struct writer *w, int16_t version)
{
    bool flex = version >= 3;

    writer_error(w, 0);
    (void)writer_count(w, flex, false, ARRAY_COUNT(served));
    for (size_t i = 0; i < ARRAY_COUNT(served); i++) {
        writer_i16(w, served[i].key);
        /* Without version 0 of Produce, librdkafka 2.0 does not compress. */
        writer_i16(
            w, (int16_t)(served[i].key == API_PRODUCE ? 0 : served[i].version));
        writer_i16(w, served[i].version);
        if (flex) {
            writer_u8(w, 0); /* tags */
        }
    }
    if (version >= 1) {
        writer_i32(w, 0); /* throttle */
    }
    if (flex) {
        writer_u8(w, 0);
    }
}

static void serve(struct client *client, struct reader *r)
{
    struct writer *w = &client->answers;
    size_t start = writer_total(w);
    int16_t key = reader_i16(r);
    int16_t version = reader_i16(r);
    size_t i = 0;

    writer_i32(w, 0);                    /* length, set below */
    writer_i32(w, reader_i32(r));        /* correlation id */
    (void)reader_str_nullable(r, false); /* client id */
    if (key == API_API_VERSIONS) {
        write_versions(w, version);
    } else {
        while (served[i].key != key || served[i].version != version) {
            must(++i < ARRAY_COUNT(served));
        }
        served[i].serve(client, r);
    }
    must(!r->failed);
    bytes_put_i32(w->start + start,
                  (int32_t)(writer_total(w) - start - 4) +
                      (int32_t)(client->fetch_to - client->fetch_from));
}

/* ---- connections ---- */

static void send_answers(struct client *client)
{
    struct str answers = writer_output(&client->answers);
    int flags = client->fetch_from < client->fetch_to ? MSG_MORE : 0;

    if (answers.len > 0 &&
        send(client->fd, answers.ptr, answers.len, flags) < 0) {
        client->is_closed = true;
    }
    client->answers.at = client->answers.start;
    while (!client->is_closed && client->fetch_from < client->fetch_to) {
        client->is_closed =
            sendfile(client->fd, records.fd, &client->fetch_from,
                     (size_t)(client->fetch_to - client->fetch_from)) <= 0;
    }
}

/* Reads once, and serves the requests that are complete. */
static void receive(struct client *client)
{
    ssize_t bytes;

    if (client->served_bytes > 0) {
        client->input_bytes -= client->served_bytes;
        memmove(client->input, client->input + client->served_bytes,
                client->input_bytes);
        client->served_bytes = 0;
    }
    must(client->input_bytes < INPUT_BYTES);
    bytes = read(client->fd, client->input + client->input_bytes,
                 INPUT_BYTES - client->input_bytes);
    if (bytes <= 0) {
        client->is_closed = true;
        return;
    }
    client->input_bytes += (size_t)bytes;
    for (;;) {
        const uint8_t *frame = client->input + client->served_bytes;
        size_t left = client->input_bytes - client->served_bytes;
        struct reader r;

        if (left < 4 || left - 4 < bytes_get_u32(frame)) {
            return;
        }
        reader_init(&r, frame + 4, bytes_get_u32(frame));
        client->served_bytes += 4 + reader_left(&r);
        serve(client, &r);
        /* The records of a fetch must precede the next answer. */
        if (client->fetch_from < client->fetch_to) {
            sink_flush(&records);
            send_answers(client);
        }
    }
}

static void add_client(int listener)
{
    struct client *client = MEM_NEW(struct client);

    must(clients_count < CLIENTS_MAX);
    client->fd = accept(listener, NULL, NULL);
    check(client->fd >= 0, "accept");
    client->input = mem_alloc(INPUT_BYTES);
    writer_init(&client->answers, &client->arena, 4096);
    clients[clients_count++] = client;
}

static void remove_client(size_t i)
{
    (void)close(clients[i]->fd);
    arena_reset(&clients[i]->arena);
    mem_free(clients[i]->input);
    mem_free(clients[i]);
    clients[i] = clients[--clients_count];
}

static void run_round(int listener)
{
    struct pollfd fds[1 + CLIENTS_MAX] = {{.fd = listener, .events = POLLIN}};

    for (size_t i = 0; i < clients_count; i++) {
        fds[1 + i] = (struct pollfd){.fd = clients[i]->fd, .events = POLLIN};
    }
    check(poll(fds, 1 + clients_count, -1) > 0, "poll");
    for (size_t i = 0; i < clients_count; i++) {
        if (fds[1 + i].revents != 0) {
            receive(clients[i]);
        }
    }
    sink_flush(&records);
    sink_flush(&commits);
    for (size_t i = clients_count; i-- > 0;) {
        send_answers(clients[i]);
        if (clients[i]->is_closed) {
            remove_client(i);
        }
    }
    if (fds[0].revents != 0) {
        add_client(listener);
    }
}

static int open_listener(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(port),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    int on = 1;

    check(fd >= 0, "socket");
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    /* BBR, the default of some kernels, paces even on loopback. */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, "cubic", sizeof("cubic"));
    check(bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0, "bind");
    check(listen(fd, CLIENTS_MAX) == 0, "listen");
    return fd;
}

/* 0: the word is not a number from 1 to 65535. */
static uint16_t parse_number(const char *word)
{
    int64_t number;

    return str_to_i64(str_of(word), &number) && number > 0 &&
                   number <= UINT16_MAX
               ? (uint16_t)number
               : 0;
}

int main(int count, char **words)
{
    int listener;

    port = count == 4 || count == 5 ? parse_number(words[1]) : 0;
    partitions_count = count == 5 ? parse_number(words[4]) : 1;
    syncs = port > 0 && strcmp(words[3], "sync") == 0;
    checks = port > 0 && strcmp(words[3], "check") == 0;
    if (port == 0 || partitions_count == 0 ||
        (!syncs && !checks && strcmp(words[3], "async") != 0)) {
        fprintf(stderr,
                "usage: floor PORT FOLDER sync|async|check [PARTITIONS]\n");
        return 2;
    }
    check(chdir(words[2]) == 0, words[2]);
    sink_open(&records, "records");
    sink_open(&commits, "commits");
    if (partitions_count > 1) {
        sink_make_ring(&records);
    }
    boundaries = MEM_NEW(struct boundary);
    boundaries_capacity = 1;
    (void)signal(SIGPIPE, SIG_IGN);
    listener = open_listener();
    for (;;) {
        run_round(listener);
    }
}
