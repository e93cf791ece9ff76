/* transcript.h - drives the pure coordinator and a real state by lines of text,
 * and compares what comes of each line.
 *
 *   init ID [PRODUCER]              add ID PRODUCER [T0 U1 ...]
 *   verify ID PRODUCER              home - PRODUCER SERIAL T0 ...
 *   offsets ID PRODUCER T0=7 ...    commit|abort ID PRODUCER
 *   kill ID                         an operator's abort
 *   store                           applies all proposed steps as one command
 *   fail ERROR                      they fail; `late` applies them after all
 *   ended ID [T0 ...]               the leaders reply; these are left
 *   wait MS                         resign, elect [WALL_SHIFT_MS]
 *   ! LINE                          a command of unit/metadata/state/script.h
 *
 * A producer is "ID.EPOCH". The word v2 marks KIP-890, and c1 connection 1.
 * Offsets are those of group "g". An answer is "ID: RESULT", with "?" if a
 * majority must confirm it; a step is "+KIND ID #SERIAL". */
#ifndef UNIT_TXN_TRANSCRIPT_H
#define UNIT_TXN_TRANSCRIPT_H

#include "base/mem.h"
#include "coordinator/txn/txn_core.h"
#include "unit/metadata/state/script.h"
#include <stdlib.h>

enum { STEPS_MAX = 64 };

struct world {
    struct state state;
    struct rows rows; /* of all commands so far */
    struct txn_core core;
    struct txn_clock clock;
    struct txn_effect *steps[STEPS_MAX];
    int steps_count;
    struct str failed; /* the command of the last `fail` */
    struct arena arena;
    struct str out;
};

static inline void world_print(struct world *w, struct str text)
{
    w->out = arena_printf(&w->arena, "%s%s%s", w->out.ptr,
                          w->out.len > 0 ? "; " : "", text.ptr);
}

static inline void world_print_answer(struct world *w,
                                      const struct txn_effect *effect)
{
    const struct txn_request *r = effect->request;
    const char *result = r->err == ERR_NONE ? "ok" : err_name(r->err);

    if (r->err == ERR_NONE && (r->kind == TXN_INIT || r->kind == TXN_END)) {
        result = arena_printf(&w->arena, "%lld.%d", (long long)r->given.id,
                              r->given.epoch)
                     .ptr;
    }
    world_print(w,
                arena_printf(&w->arena, "%.*s: %s%s",
                             STR_ARG(r->id.ptr ? r->id : STR_LIT("-")), result,
                             effect->kind == TXN_EFFECT_CONFIRM ? "?" : ""));
}

static inline void world_take_effects(struct world *w)
{
    static const char *const kinds[] = {"",      "init",     "join",  "offsets",
                                        "abort", "complete", "forget"};
    struct txn_effect *e;

    while ((e = txn_core_next_effect(&w->core)) != NULL) {
        if (e->kind == TXN_EFFECT_STEP) {
            must(w->steps_count < STEPS_MAX);
            w->steps[w->steps_count++] = e;
            world_print(
                w,
                arena_printf(&w->arena, "+%s %.*s #%lld",
                             e->step.is_commit ? "commit" : kinds[e->step.kind],
                             STR_ARG(e->step.id), (long long)e->step.serial));
            continue;
        }
        if (e->kind == TXN_EFFECT_ENDED) {
            world_print(w, arena_printf(&w->arena, "ask %d of %lld #%lld",
                                        (int)e->ended.partitions_count,
                                        (long long)e->ended.producer_id,
                                        (long long)e->ended.serial));
        } else if (e->kind == TXN_EFFECT_LOG) {
            world_print(w, STR_LIT("log"));
        } else {
            world_print_answer(w, e);
        }
        mem_free(e);
    }
}

static inline void world_apply(struct world *w, struct str command,
                               struct state_result *result)
{
    struct state_entry entry = {w->state.index + 1, 1, command};

    must(state_apply(&w->state, &entry, &w->rows, result, NULL) == ERR_NONE);
    must(result->err == ERR_NONE);
    txn_core_applied(&w->core, result, w->clock);
}

static inline void world_command(struct world *w, struct str command)
{
    struct state_result result;

    world_apply(w, command, &result);
    state_result_fini(&result);
}

/* Ends all proposed steps. With ERR_NONE, the state gets them. */
static inline void world_store(struct world *w, enum err err)
{
    struct command_change_transactions_step steps[STEPS_MAX];
    struct command command = {.type = COMMAND_CHANGE_TRANSACTIONS,
                              .change_transactions = {.steps = steps}};
    struct state_result result = {0};
    uint32_t refusal = 0;

    for (int i = 0; i < w->steps_count; i++) {
        steps[command.change_transactions.steps_count++] = w->steps[i]->step;
    }
    must(command_encode(&command, STATE_SCHEMA_VERSION, &w->arena,
                        &w->failed) == ERR_NONE);
    if (err == ERR_NONE) {
        world_apply(w, w->failed, &result);
    }
    for (int i = 0; i < w->steps_count; i++) {
        bool is_refused = refusal < result.refusals_count &&
                          result.refusals[refusal].entry == (uint32_t)i;

        txn_core_stored(&w->core, w->steps[i],
                        is_refused ? result.refusals[refusal++].err : err,
                        w->clock);
    }
    w->steps_count = 0;
    state_result_fini(&result);
}

static inline int64_t world_number(const char *text)
{
    return strtoll(text, NULL, 10);
}

static inline struct txn_partition world_partition(const char *word)
{
    return (struct txn_partition){script_uuid(str_sub(word, 1)),
                                  (int32_t)world_number(word + 1)};
}

static inline void world_add_offset(struct world *w,
                                    struct command_commit_offsets_commit *to,
                                    const char *word)
{
    struct command_commit_offsets_partition *p =
        ARENA_NEW(&w->arena, struct command_commit_offsets_partition);

    p->index = world_partition(word).index;
    p->offset = world_number(strchr(word, '=') + 1);
    p->metadata = STR_LIT("m");
    to->topics[to->topics_count++] = (struct command_commit_offsets_topic){
        .topic_id = world_partition(word).topic_id,
        .partitions = p,
        .partitions_count = 1};
}

/* Reads the words behind the verb and the id. */
static inline struct txn_request *world_request(struct world *w,
                                                const struct script_words *line)
{
    size_t count = (size_t)line->count;
    struct txn_request *r = ARENA_NEW(&w->arena, struct txn_request);
    struct txn_partition *partitions =
        arena_array(&w->arena, count, sizeof(*partitions));
    struct command_commit_offsets_commit *offsets =
        ARENA_NEW(&w->arena, struct command_commit_offsets_commit);

    offsets->group_id = STR_LIT("g");
    offsets->topics = arena_array(&w->arena, count, sizeof(*offsets->topics));
    *r = (struct txn_request){
        .id = line->words[1].ptr[0] == '-' ? STR_NULL : line->words[1],
        .producer = TXN_NO_PRODUCER,
        .timeout_ms = 60000,
        .partitions = partitions,
        .offsets = offsets};
    for (int i = 2; i < line->count; i++) {
        const char *word =
            arena_printf(&w->arena, "%.*s", STR_ARG(line->words[i])).ptr;

        if (strchr(word, '.') != NULL) {
            r->producer = (struct txn_producer){
                world_number(word),
                (int16_t)world_number(strchr(word, '.') + 1)};
        } else if (strchr(word, '=') != NULL) {
            world_add_offset(w, offsets, word);
        } else if (word[0] == 'v') {
            r->is_v2 = true;
        } else if (word[0] == 'c') {
            r->connection = (uint64_t)world_number(word + 1);
        } else if (word[0] >= 'A') {
            partitions[r->partitions_count++] = world_partition(word);
        } else {
            r->serial = world_number(word);
        }
    }
    return r;
}

static inline void world_ask(struct world *w, const struct script_words *line)
{
    static const char *const verbs[] = {
        [TXN_INIT] = "init",       [TXN_ADD] = "add",
        [TXN_VERIFY] = "verify",   [TXN_ADD_HOME] = "home",
        [TXN_OFFSETS] = "offsets", [TXN_END] = "abort",
        [TXN_ABORT] = "kill"};
    struct txn_request *r = world_request(w, line);
    const struct transaction *stored;

    if (str_eq(line->words[0], STR_LIT("ended"))) {
        stored = transactions_find(&w->state.transactions, r->id);
        txn_core_ended(&w->core, stored->head.writer.id, stored->head.serial,
                       r->partitions, r->partitions_count, w->clock);
        return;
    }
    r->is_commit = str_eq(line->words[0], STR_LIT("commit"));
    r->kind = TXN_END;
    for (size_t i = 0; i < ARRAY_COUNT(verbs); i++) {
        if (str_eq(line->words[0], str_of(verbs[i]))) {
            r->kind = (enum txn_kind)i;
        }
    }
    txn_core_request(&w->core, r, w->clock);
}

/* Fires the timer only when the core asks for it. */
static inline void world_wait(struct world *w, int64_t ms)
{
    w->clock.now_ms += ms;
    w->clock.wall_ms += ms;
    if (txn_core_deadline_ms(&w->core) <= w->clock.now_ms) {
        txn_core_tick(&w->core, w->clock);
    }
}

/* Gives the effects of the line. */
static inline const char *world_say(struct world *w, const char *text)
{
    struct script_words line;

    script_split(str_of(text), ' ', line.words, SCRIPT_WORDS_MAX, &line.count);
    w->out = STR_LIT("");
    if (text[0] == '!') {
        world_command(w, script_encode(text + 2, w->clock.wall_ms, &w->arena));
    } else if (strcmp(text, "store") == 0) {
        world_store(w, ERR_NONE);
    } else if (strncmp(text, "fail", 4) == 0) {
        world_store(w, strstr(text, "FULL") ? ERR_FULL : ERR_UNKNOWN_OUTCOME);
    } else if (strcmp(text, "late") == 0) {
        world_command(w, w->failed);
    } else if (strncmp(text, "wait", 4) == 0) {
        world_wait(w, world_number(text + 4));
    } else if (strcmp(text, "resign") == 0) {
        txn_core_end(&w->core, ERR_NOT_COORDINATOR);
    } else if (strncmp(text, "elect", 5) == 0) {
        w->clock.wall_ms += world_number(text + 5);
        txn_core_begin(&w->core, &w->state, w->clock);
    } else {
        world_ask(w, &line);
    }
    world_take_effects(w);
    return w->out.ptr;
}

#define SAY(line, effects) assert_string_equal(world_say(*state, line), effects)
#define DO(line)           (void)world_say(*state, line)

/* The topics T and U have three partitions each; id "a" is producer 0.0. */
static inline int world_setup(void **state)
{
    struct world *w = MEM_NEW(struct world);
    struct topic_settings defaults;

    *state = w;
    w->clock = (struct txn_clock){.now_ms = 1000, .wall_ms = 5000000};
    topic_settings_init(&defaults);
    state_init(&w->state, &defaults);
    txn_core_init(&w->core, &(struct txn_limits){.ids = 3,
                                                 .timeout_ms_max = 60000,
                                                 .id_expiry_ms = 1000000,
                                                 .id_bytes = 8,
                                                 .partitions = 4,
                                                 .offsets = 4,
                                                 .requests = 4});
    for (int i = 1; i <= STATE_SCHEMA_VERSION; i++) {
        DO(arena_printf(&w->arena, "! migrate %d", i).ptr);
    }
    DO("! topic t T 3");
    DO("! topic u U 3");
    SAY("elect", "");
    SAY("init a", "+init a #0");
    SAY("store", "a: 0.0");
    return 0;
}

static inline int world_teardown(void **state)
{
    struct world *w = *state;

    DO("resign");
    DO("fail");
    assert_int_equal(w->core.open_bytes_ahead, 0);
    assert_int_equal(w->core.ids_ahead, 0);
    txn_core_fini(&w->core);
    state_fini(&w->state);
    rows_fini(&w->rows);
    arena_reset(&w->arena);
    mem_free(w);
    return 0;
}

#define WORLD_TEST(name)                                                       \
    cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

#endif
