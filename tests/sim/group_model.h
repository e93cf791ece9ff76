/* group_model.h - the state of group_world.c, and its consumers.
 *
 * Consumers speak the real consumer protocol. A set of partitions is a mask
 * with PARTITIONS bits for each topic. */
#ifndef SIM_GROUP_MODEL_H
#define SIM_GROUP_MODEL_H

#include "base/must.h"
#include "coordinator/group/round_core.h"
#include "wire/consumer_protocol.h"
#include <stdio.h>

enum { CLIENTS = 6, TOPICS = 3, PARTITIONS = 5, ALL = TOPICS * PARTITIONS };
enum { STEP_MS = 50, SESSION_MS = 3000, REBALANCE_MS = 6000 };

enum phase { AWAY, MUST_JOIN, MUST_SYNC, WAITS, READS };

struct client {
    enum phase phase;
    struct str id;
    int32_t generation;
    bool leads;
    uint32_t wants; /* the partitions of its topics */
    uint32_t reads;
    uint32_t claims; /* as of its last join */
    uint32_t by_leader;
    uint32_t by_script;
    int64_t acts_at_ms;
};

static struct world {
    uint64_t random;
    bool is_loud;
    bool is_calm;
    bool is_cooperative;
    const char *failure;
    int64_t now_ms;
    struct arena arena;
    struct client clients[CLIENTS];
    struct group_limits limits;
    struct group *group;
    struct group_effects effects;
    struct round *round; /* NULL: none */
    bool is_planned;     /* the round is finished */
    bool must_use_plan;  /* it was valid and in time */
    int64_t plans_at_ms; /* these three are 0 when nothing is under way */
    int64_t saves_at_ms;
    int64_t leader_synced_ms;
    int32_t saved_generation;
} w;

static const struct str topic_names[TOPICS] = {{"a", 1}, {"b", 1}, {"c", 1}};

static int32_t below(int32_t count)
{
    w.random = w.random * 6364136223846793005U + 1442695040888963407U;
    return (int32_t)((w.random >> 33) % (uint64_t)count);
}

static void expect(bool holds, const char *otherwise)
{
    if (!holds && w.failure == NULL) {
        w.failure = otherwise;
    }
}

static uint32_t bit(struct str topic, int32_t id)
{
    return 1U << ((topic.ptr[0] - 'a') * PARTITIONS + id);
}

static struct group_member *member_of(const struct client *c)
{
    return group_find_member(w.group, c->id);
}

/* The partitions that the members other than c claim. */
static uint32_t claimed_by_others(const struct client *c)
{
    uint32_t mask = 0;

    for (struct client *o = w.clients; o < w.clients + CLIENTS; o++) {
        mask |= o != c && member_of(o) != NULL ? o->claims : 0;
    }
    return mask;
}

static void write_partitions(struct writer *out, uint32_t mask)
{
    writer_i32(out, __builtin_popcount(mask));
    for (int p = 0; p < ALL; p++) {
        if (mask >> p & 1) {
            writer_str(out, false, false, topic_names[p / PARTITIONS]);
            writer_i32(out, 1);
            writer_i32(out, p % PARTITIONS);
        }
    }
}

/* The leader writes each member's id as its user data. */
static uint32_t read_assignment(const struct client *c, struct str bytes)
{
    struct consumer_protocol_assignment read;
    uint32_t mask = 0;
    struct reader r;

    reader_init(&r, bytes.ptr, bytes.len);
    expect(reader_i16(&r) == 1, "the leader's version is lost");
    consumer_protocol_assignment_decode(&r, &w.arena, 1, &read);
    must(reader_finish(&r) == ERR_NONE);
    expect(str_eq(read.user_data, c->id), "the leader's user data is lost");
    for (int32_t t = 0; t < read.assigned_partitions_count; t++) {
        for (int i = 0; i < read.assigned_partitions[t].partitions_count; i++) {
            mask |= bit(read.assigned_partitions[t].topic,
                        read.assigned_partitions[t].partitions[i]);
        }
    }
    return mask;
}

static struct str client_subscription(const struct client *c)
{
    struct writer out;

    writer_init(&out, &w.arena, 64);
    writer_i16(&out, 1);
    writer_i32(&out, __builtin_popcount(c->wants) / PARTITIONS);
    for (int t = 0; t < TOPICS; t++) {
        if (c->wants & bit(topic_names[t], 0)) {
            writer_str(&out, false, false, topic_names[t]);
        }
    }
    writer_i32(&out, -1);
    write_partitions(&out, c->claims);
    return writer_output(&out);
}

static void client_join(struct client *c)
{
    struct group_protocol protocol = {
        .name = str_of(w.is_cooperative ? "cooperative-sticky" : "range")};
    struct group_join join = {.token = c,
                              .now_ms = w.now_ms,
                              .member_id = c->id,
                              .protocol_type = STR_LIT("consumer"),
                              .protocols = &protocol,
                              .protocols_count = 1,
                              .session_timeout_ms = SESSION_MS,
                              .rebalance_timeout_ms = REBALANCE_MS};

    c->reads = w.is_cooperative ? c->reads : 0;
    c->claims = c->reads;
    protocol.metadata = client_subscription(c);
    if (c->id.len == 0) {
        c->id = arena_printf(&w.arena, "%d-%lld", (int)(c - w.clients),
                             (long long)w.now_ms);
        join.new_member_id = c->id;
    }
    c->phase = WAITS;
    group_join(w.group, &join, &w.effects);
}

/* Members keep their claims, and the first subscriber gets the rest. */
static void client_sync(struct client *c)
{
    struct group_protocol all[CLIENTS];
    struct group_sync sync = {.token = c,
                              .now_ms = w.now_ms,
                              .member_id = c->id,
                              .generation = c->generation,
                              .assignments = all};
    bool leads = c->leads && c->generation == w.group->generation &&
                 w.group->state == GROUP_COMPLETING;
    uint32_t taken = claimed_by_others(NULL);

    for (struct client *o = w.clients; leads && o < w.clients + CLIENTS; o++) {
        struct writer out;

        if (member_of(o) != NULL) {
            o->by_leader = o->claims | (o->wants & ~taken);
            taken |= o->by_leader;
            writer_init(&out, &w.arena, 64);
            writer_i16(&out, 1);
            write_partitions(&out, o->by_leader);
            writer_bytes(&out, false, true, o->id);
            all[sync.assignments_count++] =
                (struct group_protocol){o->id, writer_output(&out)};
            w.leader_synced_ms = w.now_ms;
        }
    }
    c->phase = WAITS;
    group_sync(w.group, &sync, &w.effects);
}

static void client_hear_error(struct client *c, enum err err)
{
    expect(err != ERR_UNKNOWN_MEMBER_ID, "a live member lost its session");
    c->phase = MUST_JOIN;
}

static void client_hear(const struct group_answer *answer)
{
    struct client *c = answer->token;

    if (c->phase == AWAY) {
        return;
    }
    if (answer->err != ERR_NONE) {
        client_hear_error(c, answer->err);
    } else if (answer->kind == GROUP_ANSWER_JOIN) {
        c->generation = answer->generation;
        c->leads = answer->with_members;
        c->phase = MUST_SYNC;
    } else {
        uint32_t got = read_assignment(c, answer->assignment);

        /* Some members forget to begin the second step. */
        c->phase = (c->reads & ~got) != 0 && below(3) > 0 ? MUST_JOIN : READS;
        c->reads = got;
    }
}

static void client_act(struct client *c)
{
    const struct group_caller caller = {.member_id = c->id,
                                        .generation = c->generation};

    c->acts_at_ms = w.now_ms + below(600);
    if (c->phase == MUST_JOIN) {
        client_join(c);
    } else if (c->phase == MUST_SYNC) {
        client_sync(c);
    } else if (c->phase == READS) {
        enum err err = group_heartbeat(w.group, &caller, w.now_ms);

        if (err != ERR_NONE) {
            client_hear_error(c, err);
        }
    }
}

/* Starts a consumer, or stops it, or kills it. */
static void client_toggle(struct client *c)
{
    if (c->phase != AWAY) {
        c->phase = AWAY;
        c->reads = 0;
        if (below(2) == 0 && member_of(c) != NULL) {
            must(group_leave(w.group,
                             &(struct group_caller){.member_id = c->id},
                             w.now_ms, &w.effects) == ERR_NONE);
        }
    } else if (member_of(c) == NULL) {
        *c = (struct client){.phase = MUST_JOIN, .id = STR_LIT("")};
        for (int i = 0; i < TOPICS; i++) {
            c->wants |= ((1U << PARTITIONS) - 1) << below(TOPICS) * PARTITIONS;
        }
    }
}

#endif
