/* consumer_clients.h - the consumers of consumer_group_world.c.
 *
 * They follow the sources of Java, librdkafka, franz-go and
 * @platformatic/kafka in which fields they send, and when. A client has one
 * request under way, and works through one assignment at a time; the
 * application's callback for it takes time. */
#ifndef SIM_CONSUMER_CLIENTS_H
#define SIM_CONSUMER_CLIENTS_H

#include "sim/consumer_shell.h"

static void client_choose_topics(struct client *c)
{
    unsigned topics = chance(50) ? 3 : 1 + (unsigned)below(15);
    bool by_expression = c->kind <= FRANZ && chance(30);

    c->names = by_expression ? 0 : topics;
    c->expression = by_expression ? topics : 0;
    c->must_subscribe = true;
}

static void client_start(struct client *c, enum kind kind)
{
    static const char *const assignors[] = {NULL, NULL, "uniform", "range"};
    int number = (int)(c - w.clients);

    *c = (struct client){.number = number,
                         .life = ++w.lives,
                         .kind = kind,
                         .user = chance(30),
                         .assignor = str_of(assignors[below(4)]),
                         .classic_verb = JOIN};
    c->id = is_classic(c)
                ? STR_LIT("")
                : arena_printf(&w.rig.arena, "%d-%d", (int)below(10), c->life);
    if (number < 3) {
        c->instance_id = arena_printf(&w.rig.arena, "i%d",
                                      fault(FAULT_TWIN, 10) ? 0 : number);
    }
    client_choose_topics(c);
    say("client %d starts as kind %d", number, kind);
}

static void client_stop(struct client *c)
{
    say("client %d ends", c->number);
    *c = (struct client){.number = c->number};
}

/* After it was fenced, or before it leaves. */
static void client_drop_all(struct client *c)
{
    c->reading = c->next = c->target = c->given_up = 0;
    c->callback_ends_ms = 0;
    c->is_stuck = false;
    c->epoch = 0;
    c->classic_verb = JOIN;
}

/* --- assignments --- */

static void client_assign(struct client *c, const struct message *m,
                          uint32_t assigned)
{
    for (int topic = 0; topic < RIG_TOPICS; topic++) {
        if (m->incarnations[topic] != w.rig.incarnations[topic]) {
            assigned &= ~bits_of(1U << topic);
            c->must_report = true;
        }
    }
    if (c->user == 1 && (assigned & bits_of(SECRET))) {
        wrong("client %d gets a topic that it may not describe", c->number);
    }
    if (c->is_removed && m->removals == c->removals) {
        c->is_removed = false;
        c->given_up = c->reading | c->next;
    }
    c->given_up &= ~assigned;
    c->target = assigned;
}

static void client_run_callback(struct client *c)
{
    if (c->callback_ends_ms == 0 && c->target != c->reading) {
        c->next = c->target;
        c->callback_ends_ms = within_ms(chance(80) ? 30 : 600);
        c->is_stuck = fault(FAULT_STUCK, 30);
    }
    c->is_stuck &= (owned_by(c) & ~c->next) != 0;
    if (c->callback_ends_ms == 0 || c->callback_ends_ms > w.now_ms ||
        c->is_stuck) {
        return;
    }
    if (c->kind == COOPERATIVE && (c->reading & ~c->next)) {
        c->classic_verb = JOIN;
    }
    say("client %d reads %#x", c->number, c->next);
    c->reading = c->next;
    c->given_up &= c->reading | c->target;
    c->callback_ends_ms = 0;
    c->must_report = true;
    c->sends_at_ms = w.now_ms;
}

/* --- requests --- */

static void client_write_beat(struct client *c, struct message *m)
{
    struct consumer_group_heartbeat_request *beat = &m->beat;
    bool is_quiet = c->kind == FRANZ && c->callback_ends_ms != 0;
    bool sends_all = c->epoch == 0 || c->kind == PLATFORMATIC ||
                     (c->kind == JAVA ? c->must_send_all
                                      : c->must_report || c->must_subscribe);

    *beat = (struct consumer_group_heartbeat_request){
        .group_id = STR_LIT("g"),
        .member_id = c->id,
        .member_epoch = c->epoch,
        .instance_id = c->kind == FRANZ && !sends_all && !c->is_leaving
                           ? STR_NULL
                           : c->instance_id,
        .rebalance_timeout_ms = -1,
        .subscribed_topic_names_count = -1,
        .topic_partitions_count = -1};
    if (c->is_leaving) {
        beat->member_epoch = str_is_null(c->instance_id) || chance(20)
                                 ? CONSUMER_EPOCH_LEAVE
                                 : CONSUMER_EPOCH_AWAY;
    }
    if (c->is_leaving || is_quiet) {
        return;
    }
    if (sends_all) {
        beat->rebalance_timeout_ms = REBALANCE_MS;
        beat->server_assignor = c->assignor;
    }
    if (sends_all || c->must_subscribe) {
        beat->subscribed_topic_names_count =
            rig_names(c->names, &w.rig.arena, &beat->subscribed_topic_names);
        beat->subscribed_topic_regex =
            rig_expression(c->expression, &w.rig.arena);
    }
    if (sends_all || c->must_report) {
        rig_report(&w.rig, c->reading, &w.rig.arena, beat);
        m->reports_own = (c->reading & c->given_up) == 0;
        c->given_up |= (c->next | c->target) & ~c->reading;
    }
    c->must_send_all = c->must_subscribe = c->must_report = false;
}

static struct consumer_classic client_describe(const struct client *c,
                                               uint32_t claims)
{
    return (struct consumer_classic){
        .member_id = c->id,
        .instance_id = c->instance_id,
        .protocol_type = STR_LIT("consumer"),
        .protocol = str_of(c->kind == EAGER ? "range" : "cooperative-sticky"),
        .metadata = rig_subscription(c->names, claims, &w.rig.arena),
        .session_timeout_ms = SESSION_MS,
        .rebalance_timeout_ms = REBALANCE_MS};
}

/* It keeps heartbeating while its callback delays the join. */
static void client_write_classic(struct client *c, struct message *m)
{
    if (c->must_subscribe && c->classic_verb == HEARTBEAT) {
        c->classic_verb = JOIN;
    }
    if (c->classic_verb == JOIN && c->kind == EAGER) {
        c->target = 0;
    }
    m->verb = c->classic_verb;
    m->caller = (struct consumer_caller){c->id, c->instance_id, c->epoch};
    if (c->is_leaving) {
        m->verb = LEAVE;
    } else if (m->verb == JOIN &&
               (c->callback_ends_ms != 0 || c->target != c->reading)) {
        m->verb = HEARTBEAT;
    } else if (m->verb == JOIN) {
        m->join = client_describe(c, w.bug == BUG_COOPERATIVE ? 0 : c->reading);
        c->must_subscribe = false;
    }
}

static void client_send(struct client *c)
{
    struct message *m = ARENA_NEW(&w.rig.arena, struct message);

    m->client = c;
    m->sent_at_ms = w.now_ms;
    m->due_ms = fault(FAULT_NETWORK, 60) ? INT64_MAX : within_ms(30);
    if (is_classic(c)) {
        client_write_classic(c, m);
    } else {
        client_write_beat(c, m);
    }
    c->message = m;
}

/* --- answers --- */

/* Check 5. As in Kafka, a retry without partitions is fenced. */
static void client_check_fence(const struct client *c, const struct message *m)
{
    if (m->reports_own && !c->is_removed) {
        wrong("client %d is fenced without a reason", c->number);
    }
}

static void client_read_beat(struct client *c, const struct message *m,
                             enum err err)
{
    if (err == ERR_NONE) {
        c->epoch = m->response.member_epoch;
        c->sends_at_ms = w.now_ms + m->response.heartbeat_interval_ms;
        if (m->response.assignment != NULL) {
            client_assign(c, m, rig_assigned(&w.rig, m->response.assignment));
        }
        return;
    }
    if (err == ERR_FENCED_MEMBER_EPOCH) {
        client_check_fence(c, m);
    }
    if (err == ERR_FENCED_MEMBER_EPOCH || err == ERR_UNKNOWN_MEMBER_ID) {
        client_drop_all(c);
    }
    if (err == ERR_TOPIC_AUTHORIZATION_FAILED) {
        c->names &= ~w.rig.denied[c->user];
    }
    c->must_send_all = true;
    c->must_report |= m->beat.topic_partitions_count >= 0;
    c->must_subscribe |= m->beat.subscribed_topic_names_count >= 0;
}

static void client_read_classic(struct client *c, const struct message *m,
                                enum err err)
{
    if (err == ERR_UNKNOWN_MEMBER_ID || err == ERR_ILLEGAL_GENERATION) {
        client_drop_all(c);
        c->id = err == ERR_UNKNOWN_MEMBER_ID ? STR_LIT("") : c->id;
    } else if (m->verb == JOIN && (!err || err == ERR_MEMBER_ID_REQUIRED)) {
        c->id = m->joined.member_id;
        c->epoch = m->joined.generation;
        c->classic_verb = err ? JOIN : SYNC;
        c->sends_at_ms = w.now_ms;
        c->is_member = !err; /* a static one learns its id only now */
    } else if (m->verb == SYNC && !err) {
        client_assign(c, m, m->synced);
        c->classic_verb = HEARTBEAT;
    } else if (m->verb == HEARTBEAT && err != ERR_REBALANCE_IN_PROGRESS) {
        c->is_stuck &= err != ERR_NONE;
        c->sends_at_ms = w.now_ms + INTERVAL_MS;
    } else {
        c->classic_verb = JOIN;
    }
}

/* Check 6: the errors that real clients survive, and those of a twin. */
static void client_read(struct client *c, const struct message *m, enum err err)
{
    say("client %d, request %d in epoch %d: %s", c->number, m->verb, c->epoch,
        err_name(err));
    c->message = NULL;
    c->sends_at_ms = w.now_ms + 50;
    switch (err) {
    case ERR_NONE:
    case ERR_NETWORK_EXCEPTION:
    case ERR_NOT_COORDINATOR:
    case ERR_COORDINATOR_NOT_AVAILABLE:
    case ERR_UNKNOWN_MEMBER_ID:
    case ERR_FENCED_MEMBER_EPOCH:
    case ERR_TOPIC_AUTHORIZATION_FAILED:
    case ERR_MEMBER_ID_REQUIRED:
    case ERR_REBALANCE_IN_PROGRESS:
    case ERR_ILLEGAL_GENERATION:
        break;
    case ERR_FENCED_INSTANCE_ID:
    case ERR_UNRELEASED_INSTANCE_ID:
        client_stop(c);
        return;
    default:
        wrong("client %d gets the fatal error %s", c->number, err_name(err));
    }
    if (m->verb == LEAVE || (m->verb == BEAT && m->beat.member_epoch < 0)) {
        client_stop(c);
    } else if (is_classic(c)) {
        client_read_classic(c, m, err);
    } else {
        client_read_beat(c, m, err);
    }
}

static void client_carry(struct client *c, struct message *m)
{
    if (m->due_ms <= w.now_ms && !m->is_answered) {
        if (fault(FAULT_NETWORK, 60)) {
            struct message *first = ARENA_NEW(&w.rig.arena, struct message);

            *first = *m;
            shell_handle(first);
        }
        shell_handle(m);
    } else if (c->paused_until_ms > w.now_ms) {
        return;
    } else if (m->due_ms <= w.now_ms) {
        client_read(c, m, m->err);
    } else if (w.now_ms - m->sent_at_ms >= TIMEOUT_MS) {
        client_read(c, m, ERR_NETWORK_EXCEPTION);
    }
}

/* Each commit is checked at once, and again after a delay. */
static void client_commit(const struct client *c)
{
    struct commit *commit = &w.commits[below(COMMITS)];
    int p = (int)below(PARTITIONS);

    if (commit->due_ms == 0 && (owned_by(c) >> p & 1)) {
        *commit = (struct commit){.commit = {.member_id = c->id,
                                             .epoch = c->epoch,
                                             .version = 9,
                                             .is_transactional = chance(50)},
                                  .topic_id = rig_id(&w.rig, p / RIG_WIDTH),
                                  .partition = p,
                                  .has_twin = w.rates[FAULT_TWIN] > 0 &&
                                              !str_is_null(c->instance_id),
                                  .handovers = w.handovers[p],
                                  .due_ms = within_ms(2000)};
        shell_commit(commit, !is_classic(c));
    }
}

static void client_step(struct client *c)
{
    if (c->message != NULL) {
        client_carry(c, c->message);
    }
    if (c->life == 0 || c->paused_until_ms > w.now_ms) {
        return;
    }
    client_run_callback(c);
    if (c->message == NULL && c->sends_at_ms <= w.now_ms) {
        if (c->is_leaving) {
            client_drop_all(c);
        }
        client_send(c);
    }
}

#endif
