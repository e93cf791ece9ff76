/* link.c - fuzzes the handshake and the frames of a link, over a socket pair.
 *
 * The first byte says how many steps of the handshake are done correctly before
 * the input is sent, the second one the size of its pieces. No input may bring
 * a link up without the proof. */
#include "io/net/link_private.h"

#include "base/bytes.h"
#include "base/must.h"
#include "lib/backstage.h"

#include <fcntl.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

enum { HANDSHAKE_STEPS = 2, INPUT_BYTES_MAX = 64 << 10 };

static struct link_hub *hub;
static atomic_bool has_proved;

static void identify(void *arg, struct link_identity *self)
{
    *self = (struct link_identity){.node = 2, .cluster_id = "A"};
}

static void up(void *arg, struct link *link)
{
    must(has_proved && link_peer(link)->node == 1);
}

static void echo(void *arg, struct link *link, struct link_frame *frame)
{
    must(has_proved && frame->header.type >= LINK_MESSAGE);
    link_send_copy(link, frame->header,
                   str_sub(frame->body, frame->header.bytes));
    link_frame_free(frame);
}

static void closed(void *arg, struct link *link, enum link_fault fault)
{
    must(fault != LINK_OK && link_queued_bytes(link) == 0);
}

static void open_hub(void *arg)
{
    hub = link_hub_open(&(struct link_hub_options){.loop = loop_current(),
                                                   .secret = STR_LIT("secret"),
                                                   .tick_ms = 3600000,
                                                   .identify = identify,
                                                   .up = up,
                                                   .frame = echo,
                                                   .closed = closed});
}

static void accept_socket(void *fd)
{
    struct sockaddr_storage from = {.ss_family = AF_INET6};

    ((struct sockaddr_in6 *)&from)->sin6_addr = in6addr_loopback;
    link_accept(hub, *(int *)fd, &from);
}

/* Sends the dialler's message and replaces it by the next one. */
static void exchange(int fd, struct link_handshake *dialler,
                     struct link_handshake_message *message)
{
    uint8_t frame[LINK_HEADER_BYTES + LINK_HANDSHAKE_BYTES] = {0};
    uint8_t *body = frame + LINK_HEADER_BYTES;

    bytes_put_u32(frame, (uint32_t)message->count);
    frame[4] = LINK_HANDSHAKE;
    memcpy(body, message->bytes, message->count);
    must(write(fd, frame, LINK_HEADER_BYTES + message->count) > 0);
    must(read(fd, frame, sizeof(frame)) > LINK_HEADER_BYTES);
    must(link_handshake_take(dialler, str_sub(body, bytes_get_u32(frame)),
                             message) == LINK_OK);
}

/* A dialler that is not done gets the input too, as the acceptor's answer. */
static void shake_hands(int fd, int steps, struct str input)
{
    struct link_handshake dialler = {.is_dialler = true,
                                     .self = {.node = 1, .to = 2}};
    struct link_handshake_message message;

    has_proved = steps == HANDSHAKE_STEPS;
    memcpy(dialler.key, hub->keys.current.proof, LINK_KEY_BYTES);
    link_handshake_greet(&dialler, &message);
    for (int i = 0; i < steps; i++) {
        exchange(fd, &dialler, &message);
    }
    if (!has_proved) {
        link_handshake_take(&dialler, input, &message);
    }
    must(dialler.is_done == has_proved);
}

/* Returns when the link has closed. */
static void send_in_pieces(int fd, struct str input, size_t piece)
{
    uint8_t sink[4096];
    size_t at = 0;

    while (at < input.len &&
           write(fd, input.ptr + at, MIN(piece, input.len - at)) > 0) {
        at += piece;
    }
    shutdown(fd, SHUT_WR);
    while (read(fd, sink, sizeof(sink)) > 0) {
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct str input;
    int fds[2];

    if (bytes < 2 || bytes > INPUT_BYTES_MAX) {
        return 0;
    }
    if (hub == NULL) {
        trace_level_set(TRACE_ERROR);
        must(backstage_open(NULL) == 0);
        backstage_run(0, open_hub, NULL);
    }
    input = str_sub(data + 2, bytes - 2);
    must(socketpair(AF_UNIX, SOCK_STREAM, 0, fds) == 0);
    must(fcntl(fds[1], F_SETFL, O_NONBLOCK) == 0);
    backstage_run(0, accept_socket, &fds[1]);
    shake_hands(fds[0], data[0] % (HANDSHAKE_STEPS + 1), input);
    send_in_pieces(fds[0], input, (size_t)data[1] * data[1] + 1);
    close(fds[0]);
    return 0;
}
