/* link.c - the life of a link: its stages, its socket and its timer.
 *
 * link_fail() may be called at any depth. It closes the socket at once, but the
 * link is reported and freed only by link_settle(), at the end of the turn.
 *
 * Silence is counted in ticks and not by the clock, so a process that was
 * itself paused does not take its peers for dead.
 *
 * The dialler of an idle link offers a rest in its ping, and the acceptor
 * agrees in a ping of its own. Older versions do neither. If only one end
 * rests, the next ping of the other end wakes it. */
#include "io/net/link_private.h"

#include "base/mem.h"
#include "base/must.h"

#include <errno.h>
#include <unistd.h>

enum { PING_PROOF_BYTES = UUID_TEXT_BYTES + LINK_KEY_BYTES };
enum ping_kind { PING_PLAIN, PING_REST };

/* ---- the socket ---- */

static void link_poll(uv_poll_t *poll, int status, int events)
{
    struct link *link = poll->data;

    switch (link->stage) {
    case STAGE_RESOLVING:
        link_dial_resolved(link);
        return;
    case STAGE_CONNECTING:
        link_dial_connected(link);
        return;
    case STAGE_ACCEPTED:
        link_port_sniff(link);
        break;
    case STAGE_SECURING:
        link_tls_secure(link);
        break;
    default:
        if ((events & UV_WRITABLE) != 0) {
            link_hub_schedule(link);
        }
        if (status < 0 || (events & UV_READABLE) != 0) {
            link_in_read(link);
        }
    }
    if (status < 0 && link->fd >= 0) {
        link_fail(link, LINK_CLOSED, ECONNRESET);
    }
}

void link_watch(struct link *link, int events)
{
    if (link->fd < 0 || link->events == events) {
        return;
    }
    if (link->poll == NULL) {
        uv_poll_t *poll = MEM_NEW(uv_poll_t);
        int status =
            uv_poll_init(loop_uv(link->hub->options.loop), poll, link->fd);

        if (status != 0) {
            mem_free(poll);
            link_fail(link, LINK_CLOSED, -status);
            return;
        }
        poll->data = link;
        link->poll = poll;
    }
    link->events = events;
    must(uv_poll_start(link->poll, events, link_poll) == 0);
}

static void link_poll_closed(uv_handle_t *handle)
{
    mem_free(handle);
}

static void link_unwatch(struct link *link)
{
    if (link->poll != NULL) {
        uv_close((uv_handle_t *)link->poll, link_poll_closed);
        link->poll = NULL;
        link->events = 0;
    }
}

void link_set_socket(struct link *link, int fd)
{
    link_unwatch(link);
    if (link->fd >= 0) {
        close(link->fd);
    }
    link->fd = fd;
    link->quiet_ticks = 0;
}

/* ---- time ---- */

/* All links tick at the same moments, so the loop wakes once for them. */
void link_arm(struct link *link)
{
    struct env *env = link->hub->env;
    int64_t tick_ms = link->hub->options.tick_ms;

    env_timer_set(env, &link->timer, tick_ms - env_now_ms(env) % tick_ms);
}

static void link_identify(struct link *link)
{
    const struct link_hub_options *options = &link->hub->options;

    options->identify(options->arg, &link->handshake.self);
}

/* A ping names the cluster, which a node may learn after the handshake. The
 * proof of a new secret follows the name, where older versions do not look. */
static void link_ping(struct link *link, enum ping_kind kind)
{
    uint8_t body[PING_PROOF_BYTES] = {0};
    size_t bytes;

    link_identify(link);
    bytes = strlen(link->handshake.self.cluster_id);
    memcpy(body, link->handshake.self.cluster_id, bytes);
    if (link_secret_prove(link, body + UUID_TEXT_BYTES)) {
        bytes = sizeof(body);
    }
    link_send_copy(
        link, (struct link_header){.type = LINK_PING, .kind = (uint8_t)kind},
        str_sub(body, bytes));
}

static bool link_may_rest(const struct link *link)
{
    const struct link_hub_options *options = &link->hub->options;

    if (link->was_used || link->queued_bytes > 0 ||
        link_secret_has_old(link->hub) || !link_secret_is_accepted(link)) {
        return false;
    }
    return !link_is_dialled(link) ||
           (options->may_rest != NULL && options->may_rest(link));
}

/* The acceptor rests longer, so the next offer comes before its own ping. */
static void link_rest(struct link *link)
{
    if (link_is_dialled(link)) {
        link->rest_ticks = LINK_REST_TICKS;
    } else {
        link_ping(link, PING_REST);
        link->rest_ticks = LINK_REST_TICKS + 2;
    }
}

/* A busy link needs pings only while the secret changes. */
static void link_keep_up(struct link *link)
{
    if (!link_secret_is_accepted(link)) {
        link_fail(link, LINK_WRONG_SECRET, 0);
    } else if (link->queued_bytes == 0 || link_secret_has_old(link->hub)) {
        bool offers = link_is_dialled(link) && link_may_rest(link);

        link_ping(link, offers ? PING_REST : PING_PLAIN);
    }
    link->rest_ticks = 0;
    link->was_used = false;
}

static void link_tick(struct env_timer *timer)
{
    struct link *link = container_of(timer, struct link, timer);

    link_arm(link);
    if (link->stage == STAGE_DELAYED) {
        link_dial_start(link);
    } else if (link->stage == STAGE_RESOLVING) {
        link_dial_resolved(link);
    } else if (link->rest_ticks > 0 && link_may_rest(link)) {
        link->rest_ticks--;
    } else if (++link->quiet_ticks <= LINK_SILENT_TICKS) {
        if (link->stage == STAGE_UP) {
            link_keep_up(link);
        } else if (link->stage == STAGE_CONNECTING) {
            link_dial_recheck(link);
        }
    } else if (link->stage == STAGE_CONNECTING) {
        link_dial_next(link, LINK_SILENT, 0);
    } else {
        link_fail(link, LINK_SILENT, 0);
    }
}

/* ---- beginning and end ---- */

struct link *link_new(struct link_hub *hub, enum link_stage stage)
{
    struct link *link = MEM_NEW(struct link);

    must(loop_is_current(hub->options.loop) && hub->done == NULL);
    link->hub = hub;
    link->stage = stage;
    link->fd = -1;
    link->timer.fire = link_tick;
    link->is_stranger = stage == STAGE_ACCEPTED;
    list_init(&link->due_node);
    list_init(&link->queue);
    list_init(&link->held);
    list_push(link->is_stranger ? &hub->strangers : &hub->links, &link->node);
    hub->stranger_count += link->is_stranger;
    link_arm(link);
    return link;
}

static void link_leave_hub(struct link *link)
{
    link_unwatch(link);
    env_timer_stop(link->hub->env, &link->timer);
    list_remove(&link->node);
    link->hub->stranger_count -= link->is_stranger;
    link->is_stranger = false;
}

void link_fail(struct link *link, enum link_fault fault, int error)
{
    if (link->stage == STAGE_CLOSED ||
        (fault == LINK_WRONG_SECRET && link_dial_again(link))) {
        return;
    }
    if (link->stage != STAGE_UP) {
        link_dial_remember(link, false);
    }
    link->stage = STAGE_CLOSED;
    link->fault = fault;
    link->error = error;
    link_leave_hub(link);
    link_set_socket(link, -1);
    link_out_drop(link);
    link_hub_schedule(link);
}

void link_close(struct link *link)
{
    link_fail(link, LINK_CLOSED, 0);
}

static void link_free(struct link *link)
{
    const struct link_hub_options *options = &link->hub->options;

    link_explain_log(link);
    if (link->is_known) {
        options->closed(options->arg, link, link->fault);
    }
    link_frame_free(link->frame);
    link_tls_free(link);
    mem_free(link);
}

static void link_come_up(struct link *link)
{
    const struct link_hub_options *options = &link->hub->options;

    link->stage = STAGE_UP;
    link->is_known = true;
    link->quiet_ticks = 0;
    memcpy(link->peer_key, link->handshake.key, LINK_KEY_BYTES);
    list_move(&link->held, &link->queue);
    link_hub_schedule(link);
    options->up(options->arg, link);
}

/* The flush that follows sends the acceptor's proof and watches the socket. */
static void link_arrive(struct mail *mail)
{
    struct link *link = container_of(mail, struct link, move);

    must(link->hub->done == NULL);
    list_push(&link->hub->links, &link->node);
    link_arm(link);
    link_come_up(link);
}

static void link_place(struct link *link)
{
    const struct link_hub_options *options = &link->hub->options;

    link_leave_hub(link);
    if (options->place != NULL) {
        link->hub = options->place(options->arg, link_peer(link));
    }
    if (loop_is_current(link->hub->options.loop)) {
        link_arrive(&link->move);
    } else {
        link->move.deliver = link_arrive;
        mail_send(link->hub->options.loop, &link->move);
    }
}

void link_settle(struct link *link)
{
    if (link->stage == STAGE_CLOSED) {
        link_free(link);
    } else if (link->stage == STAGE_PROVED) {
        link_place(link);
    } else {
        link_out_flush(link);
    }
}

/* ---- frames ---- */

static void link_say(struct link *link,
                     const struct link_handshake_message *message)
{
    if (message->count > 0) {
        link_send_copy(link, (struct link_header){.type = LINK_HANDSHAKE},
                       str_sub(message->bytes, message->count));
    }
}

/* Inside TLS, both ends prove the secret that TLS has used. */
static void link_choose_keys(struct link *link)
{
    struct link_handshake *handshake = &link->handshake;

    if (!handshake->is_dialler && link->tls == NULL) {
        struct link_keys keys = link_secret_keys(link->hub);

        link->key = keys.current;
        handshake->has_old_key = true;
        memcpy(handshake->old_key, keys.old.proof, LINK_KEY_BYTES);
    }
    memcpy(handshake->key, link->key.proof, LINK_KEY_BYTES);
}

void link_prove(struct link *link)
{
    struct link_handshake *handshake = &link->handshake;

    link->stage = STAGE_PROVING;
    handshake->lacks_tls = link->needs_tls && link->tls == NULL;
    link_choose_keys(link);
    env_random(link->hub->env, handshake->nonce, LINK_NONCE_BYTES);
    link_identify(link);
    link_watch(link, UV_READABLE);
    if (handshake->is_dialler) {
        struct link_handshake_message greeting;

        link_handshake_greet(handshake, &greeting);
        link_say(link, &greeting);
    } else {
        link_in_read(link);
    }
}

static void link_take_handshake(struct link *link, struct str body)
{
    struct link_handshake_message answer;
    enum link_fault fault =
        link_handshake_take(&link->handshake, body, &answer);

    link_say(link, &answer);
    if (fault != LINK_OK) {
        link_out_flush(link);
        link_fail(link, fault, 0);
    } else if (link->handshake.is_done && link_is_dialled(link)) {
        link_dial_remember(link, true);
        link_come_up(link);
    } else if (link->handshake.is_done) {
        link->stage = STAGE_PROVED;
    }
}

static void link_take_ping(struct link *link, struct str body)
{
    struct link_handshake *handshake = &link->handshake;

    str_copy(body, handshake->peer.cluster_id, UUID_TEXT_BYTES);
    if (!link_handshake_clusters_fit(handshake->self.cluster_id,
                                     handshake->peer.cluster_id)) {
        link_fail(link, LINK_WRONG_CLUSTER, 0);
    } else if (body.len == PING_PROOF_BYTES) {
        link_secret_take_proof(link,
                               (const uint8_t *)body.ptr + UUID_TEXT_BYTES);
    }
}

void link_take(struct link *link, struct link_frame *frame)
{
    const struct link_hub_options *options = &link->hub->options;
    struct str body = str_sub(frame->body, frame->header.bytes);

    if (frame->header.type == LINK_HANDSHAKE) {
        link_take_handshake(link, body);
    } else if (frame->header.type == LINK_PING) {
        link_take_ping(link, body);
        if (frame->header.kind == PING_REST && link_may_rest(link)) {
            link_rest(link);
        }
    } else {
        link->was_used = true;
        options->frame(options->arg, link, frame);
        return;
    }
    link_frame_free(frame);
}

const struct link_identity *link_peer(const struct link *link)
{
    return &link->handshake.peer;
}

bool link_is_dialled(const struct link *link)
{
    return link->handshake.is_dialler;
}

bool link_is_encrypted(const struct link *link)
{
    return link->tls != NULL;
}

void link_set_context(struct link *link, void *context)
{
    link->context = context;
}

void *link_context(const struct link *link)
{
    return link->context;
}
