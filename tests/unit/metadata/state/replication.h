/* replication.h - a state of several brokers, the commands that change their
 * partitions, and the invariants that must hold after each one.
 *
 * Lists of brokers are texts of digits: "132". The topic "t" has the id of the
 * letter T, its lanes that of L. */
#ifndef UNIT_META_REPLICATION_H
#define UNIT_META_REPLICATION_H

#include "lib/partition_check.h"
#include "unit/metadata/state/script.h"

struct world {
    struct state state;
    struct state_result result;
    struct arena arena;
    struct why why;
    /* Gets the bytes of each command that was applied. NULL: nobody does. */
    void (*echo)(void *arg, struct str bytes);
    void *echo_arg;
};

/* The first error of any kind, including that of a single partition. */
static inline enum err world_apply(struct world *w, struct str bytes)
{
    struct state_entry entry = {w->state.index + 1, 1, bytes};
    struct rows rows = {0};
    enum err err;

    state_result_fini(&w->result);
    err = state_apply(&w->state, &entry, &rows, &w->result, &w->why);
    rows_fini(&rows);
    if (err != ERR_NONE) {
        return err;
    }
    partition_check_all(&w->state);
    if (w->echo != NULL) {
        w->echo(w->echo_arg, bytes);
    }
    return w->result.refusals_count > 0 ? w->result.refusals[0].err
                                        : w->result.err;
}

static inline enum err world_do(struct world *w, struct command c)
{
    struct str bytes;

    must(command_encode(&c, STATE_SCHEMA_VERSION, &w->arena, &bytes) ==
         ERR_NONE);
    return world_apply(w, bytes);
}

/* A line of script.h. */
static inline enum err world_say(struct world *w, const char *line)
{
    return world_apply(w, script_encode(line, 1000, &w->arena));
}

/* Registers a broker: START(w, 1, .was_clean = true). */
#define START(w, ...)                                                          \
    world_do((w),                                                              \
             (struct command){.type = COMMAND_REGISTER_BROKER,                 \
                              .register_broker = {.broker_id = __VA_ARGS__}})

/* w: zeroed, except for its echo. */
static inline void world_init(struct world *w, int32_t brokers)
{
    struct topic_settings defaults;

    topic_settings_init(&defaults);
    state_init(&w->state, &defaults);
    for (int i = 1; i <= STATE_SCHEMA_OF_REPLICATION; i++) {
        must(world_say(w, arena_printf(&w->arena, "migrate %d", i).ptr) ==
             ERR_NONE);
    }
    for (int32_t id = 1; id <= brokers; id++) {
        must(START(w, id) == ERR_NONE);
    }
}

static inline void world_fini(struct world *w)
{
    state_result_fini(&w->result);
    state_fini(&w->state);
    arena_reset(&w->arena);
}

static inline struct uuid world_id(char letter)
{
    return script_uuid(str_sub(&letter, 1));
}

static inline int32_t *world_ids(struct world *w, const char *digits)
{
    int32_t *ids = arena_array(&w->arena, strlen(digits), sizeof(*ids));

    for (size_t i = 0; digits[i] != '\0'; i++) {
        ids[i] = digits[i] - '0';
    }
    return ids;
}

static inline const char *world_digits(struct world *w, const int32_t *ids,
                                       int32_t count)
{
    char *digits = arena_alloc(&w->arena, (size_t)count + 1);

    for (int32_t i = 0; i < count; i++) {
        digits[i] = (char)('0' + ids[i]);
    }
    return digits;
}

/* Creates "t"; all its partitions have the same replicas. */
static inline void world_create(struct world *w, int32_t partitions,
                                const char *replicas, int16_t factor)
{
    struct command_create_topic t = {.name = STR_LIT("t"),
                                     .topic_id = world_id('T'),
                                     .source = STR_LIT("test"),
                                     .replication_factor = factor,
                                     .partitions_count = partitions};
    int32_t *ids = world_ids(w, replicas);
    int32_t count = (int32_t)strlen(replicas);

    t.partitions =
        arena_array(&w->arena, (size_t)partitions, sizeof(*t.partitions));
    for (int32_t i = 0; i < partitions; i++) {
        t.partitions[i] =
            (struct command_create_topic_partition){.leader = ids[0],
                                                    .replicas = ids,
                                                    .replicas_count = count,
                                                    .isr = ids,
                                                    .isr_count = count};
    }
    must(world_do(w, (struct command){.type = COMMAND_CREATE_TOPIC,
                                      .create_topic = t}) == ERR_NONE);
}

/* The first partition; the functions below are about it. */
static inline const struct topic_partition *world_partition(struct world *w,
                                                            char letter)
{
    return topics_find_id(&w->state.topics, world_id(letter))->partitions;
}

/* "1 of 123 isr 12 min 2", and then " elr 3", " +3", " -1" if there are any. */
static inline const char *world_show(struct world *w, char letter)
{
    const struct topic_partition *p = world_partition(w, letter);

    return arena_printf(&w->arena, "%d of %s isr %s min %d%s%s%s%s%s%s",
                        p->leader,
                        world_digits(w, p->replicas, p->replicas_count),
                        world_digits(w, p->isr, p->isr_count), p->min_insync,
                        p->elr_count > 0 ? " elr " : "",
                        world_digits(w, p->elr, p->elr_count),
                        p->adding_count > 0 ? " +" : "",
                        world_digits(w, p->adding, p->adding_count),
                        p->removing_count > 0 ? " -" : "",
                        world_digits(w, p->removing, p->removing_count))
        .ptr;
}

#define SHOWS(w, text) assert_string_equal(world_show((w), 'T'), (text))

static inline enum err world_change(struct world *w, int32_t id,
                                    enum broker_change change)
{
    return world_do(
        w, (struct command){.type = COMMAND_CHANGE_BROKER,
                            .change_broker = {.broker_id = id,
                                              .epoch = -1,
                                              .change = (int8_t)change}});
}

/* The command with which the present leader asks for this ISR. */
static inline struct command world_isr_command(struct world *w, char letter,
                                               const char *isr)
{
    const struct topic_partition *p = world_partition(w, letter);
    struct command_alter_isr_partition *request =
        ARENA_NEW(&w->arena, struct command_alter_isr_partition);

    request->topic_id = world_id(letter);
    request->leader_epoch = p->leader_epoch;
    request->partition_epoch = p->partition_epoch;
    request->isr_count = (int32_t)strlen(isr);
    request->isr = arena_array(&w->arena, strlen(isr), sizeof(*request->isr));
    for (int32_t i = 0; i < request->isr_count; i++) {
        const struct broker *b = brokers_find(w->state.brokers, isr[i] - '0');

        request->isr[i].broker_id = isr[i] - '0';
        request->isr[i].broker_epoch = b == NULL ? -1 : b->epoch;
    }
    return (struct command){.type = COMMAND_ALTER_ISR,
                            .alter_isr = {.broker_id = p->leader,
                                          .broker_epoch = -1,
                                          .partitions = request,
                                          .partitions_count = 1}};
}

static inline enum err world_isr(struct world *w, char letter, const char *isr)
{
    return world_do(w, world_isr_command(w, letter, isr));
}

static inline enum err world_elect(struct world *w, int32_t id, bool is_unclean)
{
    struct command_elect_leaders_partition p = {
        .topic_id = world_id('T'), .broker_id = id, .is_unclean = is_unclean};

    return world_do(w,
                    (struct command){.type = COMMAND_ELECT_LEADERS,
                                     .elect_leaders = {.partitions = &p,
                                                       .partitions_count = 1}});
}

/* An operator's move, at 1000 bytes a second. */
static inline enum err world_move(struct world *w, const char *target)
{
    struct command_reassign_partition p = {.topic_id = world_id('T'),
                                           .replicas = world_ids(w, target),
                                           .replicas_count =
                                               (int32_t)strlen(target)};

    return world_do(w,
                    (struct command){.type = COMMAND_REASSIGN,
                                     .reassign = {.partitions = &p,
                                                  .partitions_count = 1,
                                                  .bytes_per_second = 1000}});
}

/* About three quarters of the digits, from a random one on. */
static inline const char *world_some(struct world *w, const char *digits,
                                     uint64_t *seed)
{
    size_t count = strlen(digits);
    size_t first = fixture_random(seed) % count;
    char *some = arena_alloc(&w->arena, count + 1);

    for (size_t i = 0, end = 0; i < count; i++) {
        if (fixture_random(seed) % 4 > 0) {
            some[end++] = digits[(first + i) % count];
        }
    }
    return some;
}

/* A random command about "t", its lanes or the brokers 1 to 5; never an unclean
 * election. Returns the broker that has lost its disk by it, or 0. */
static inline int32_t world_shake(struct world *w, uint64_t *seed)
{
    static const char *const configs[] = {"alter T min.insync.replicas=1",
                                          "alter T min.insync.replicas=3",
                                          "alter T min.insync.replicas"};
    const struct topic_partition *p = world_partition(w, 'T');
    int32_t id = (int32_t)(fixture_random(seed) % 5) + 1;
    const struct broker *broker = brokers_find(w->state.brokers, id);
    int32_t n = (int32_t)(fixture_random(seed) % 60);
    bool loses = broker == NULL || n < 6;

    switch (fixture_random(seed) % 12) {
    case 0:
    case 1:
        START(w, id,
              .disk_id = loses ? (int64_t)w->state.index : broker->disk_id,
              .was_clean = n % 2 == 0, .min_insync = n % 3,
              .is_async = n % 5 == 0);
        return loses ? id : 0;
    case 2:
    case 3:
        world_change(w, id, (enum broker_change)(n % 6 + 1));
        break;
    case 4:
        world_move(w, n < 15 ? "" : world_some(w, "12345", seed));
        break;
    case 5:
        world_elect(w, n < 30 ? -1 : id, false);
        break;
    case 6:
        world_say(w, configs[n % 3]);
        break;
    default:
        world_isr(w, n < 30 ? 'T' : 'L',
                  world_some(w, world_digits(w, p->replicas, p->replicas_count),
                             seed));
    }
    return 0;
}

#endif
