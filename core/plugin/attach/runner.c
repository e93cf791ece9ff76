/* runner.c - see runner.h.
 *
 * Each thread opens its own state of the program when it first needs it. The
 * last reference closes them on a plugin thread, as close() is Lua too. */
#include "plugin/attach/runner.h"

#include "base/map.h"
#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "io/loop/view_work.h"
#include "plugin/host/router.h"
#include "plugin/lua/watchdog.h"

#include <pthread.h>

enum { RUNNER_STOPS = 16, RUNNER_OVERRUN_PAUSE_MS = 5000 };

/* A recent reason of failures, for the table plugin_errors. */
struct runner_reason {
    uint64_t hash;
    int64_t second;  /* of its last row; 0: it has none */
    int32_t unnoted; /* failures since that row */
};

struct runner {
    _Atomic uint32_t refs;
    struct plugin_program *program;
    struct plugin_errors *errors;
    struct arena arena; /* of the texts below */
    struct attachment attachment;
    struct str subject;
    const char *problem;
    struct plugin *states[VIEW_WORK_THREADS_END]; /* each of one thread */
    _Atomic uint64_t counters[RUNNER_COUNTERS];
    _Atomic int32_t runaways; /* of a router, since its last good record */
    _Atomic int64_t withheld_at_ms;
    atomic_bool uses_client_choice;
    struct work work;     /* the end */
    pthread_mutex_t lock; /* guards all below */
    struct breaker breaker;
    struct splits splits;
    struct spread spread;
    struct runner_mishaps mishaps[RUNNER_MISHAPS];
    struct runner_reader reader;
    int64_t reader_logged_ms;
    struct runner_stop stops[RUNNER_STOPS]; /* by partition, modulo */
    struct why last_failure;
    bool is_failing; /* for all records of its last call */
    struct trace_gate gate;
    struct runner_reason reasons[MESSAGE_GROUPS_MAX];
    struct runner_reason others; /* for all that find no place there */
};

/* The time of all shadows on this plugin thread, so that many slow shadows
 * cannot fill it. With two shares, one slow shadow starves no other. */
enum { RUNNER_SHARES_OF_THREAD = 2 };
static _Thread_local struct breaker runner_thread_shadows;

void runner_specify(enum attachment_stage stage, size_t memory_bytes,
                    struct plugin_spec *spec)
{
    static const enum plugin_kind kinds[] = {
        [ATTACHMENT_PARTITIONER] = PLUGIN_PARTITIONER,
        [ATTACHMENT_SERIALIZER] = PLUGIN_SERIALIZER,
        [ATTACHMENT_ASSIGNOR] = PLUGIN_ASSIGNOR,
        [ATTACHMENT_CODEC] = PLUGIN_SERIALIZER,
        [ATTACHMENT_SHADOW_PARTITIONER] = PLUGIN_PARTITIONER,
        [ATTACHMENT_ROUTER] = PLUGIN_ROUTER,
        [ATTACHMENT_PROCESSOR] = PLUGIN_PROCESSOR};
    size_t unit = plugin_kind_limits(PLUGIN_PARTITIONER).memory_bytes;

    spec->kind = kinds[stage];
    spec->limits = plugin_kind_limits(spec->kind);
    spec->limits.memory_bytes = spec->limits.memory_bytes / unit * memory_bytes;
}

enum err runner_load_program(const struct plugin_source_file *files,
                             int32_t count, struct plugin_spec spec,
                             struct plugin_program **out, struct why *why)
{
    struct plugin_file *own = mem_alloc((size_t)count * sizeof(own[0]));
    enum err err;

    for (int32_t i = 0; i < count; i++) {
        own[i] = (struct plugin_file){files[i].name, files[i].text};
    }
    spec.files = own;
    spec.files_count = count;
    err = plugin_program_new(&spec, out, why);
    mem_free(own);
    return err;
}

struct runner *runner_new(const struct runner_spec *spec)
{
    struct runner *runner = MEM_NEW(struct runner);

    atomic_init(&runner->refs, 1);
    runner->program = spec->program;
    runner->errors = spec->errors;
    runner->attachment = attachment_copy(spec->attachment, &runner->arena);
    runner->subject = arena_str(&runner->arena, spec->subject);
    if (spec->program == NULL) {
        runner->problem = arena_str(&runner->arena, str_of(spec->problem)).ptr;
    }
    must(pthread_mutex_init(&runner->lock, NULL) == 0);
    return runner;
}

struct runner *runner_ref(struct runner *runner)
{
    atomic_fetch_add(&runner->refs, 1);
    return runner;
}

/* On a plugin thread. */
static void runner_close_states(struct work *work)
{
    struct runner *runner = container_of(work, struct runner, work);

    for (size_t i = 0; i < ARRAY_COUNT(runner->states); i++) {
        plugin_close(runner->states[i]);
    }
    plugin_program_unref(runner->program);
}

static void runner_free(struct work *work)
{
    struct runner *runner = container_of(work, struct runner, work);

    must(pthread_mutex_destroy(&runner->lock) == 0);
    arena_reset(&runner->arena);
    mem_free(runner);
}

void runner_unref(struct runner *runner)
{
    if (runner == NULL || atomic_fetch_sub(&runner->refs, 1) != 1) {
        return;
    }
    runner->work = (struct work){.run = runner_close_states,
                                 .done = runner_free,
                                 .key = (uint64_t)(uintptr_t)runner};
    env_compute(loop_env(loop_current()), &runner->work);
}

const struct attachment *runner_attachment(const struct runner *runner)
{
    return &runner->attachment;
}

struct str runner_subject(const struct runner *runner)
{
    return runner->subject;
}

struct plugin_program *runner_program(const struct runner *runner)
{
    return runner->program;
}

const char *runner_problem(const struct runner *runner)
{
    return runner->problem;
}

bool runner_keeps(const struct runner *runner, struct str client_id)
{
    return attachment_list_matches(runner->attachment.keep,
                                   STR_LIT("client_ids"), client_id);
}

static struct breaker_time runner_read_clocks(void)
{
    return (struct breaker_time){.cpu_ns = watchdog_cpu_ns(),
                                 .wall_ns = watchdog_now_ns()};
}

struct plugin *runner_enter(struct runner *runner, struct runner_call *call,
                            struct why *why)
{
    if (runner->attachment.mode == ATTACHMENT_SHADOW) {
        call->begun = runner_read_clocks();
    }
    must(pthread_mutex_lock(&runner->lock) == 0);
    call->is_admitted = breaker_lets_through(&runner->breaker, call->now_ms);
    if (!call->is_admitted) {
        (void)why_set(why, ERR_INVALID,
                      "it is disabled after too many failures; the last: %s",
                      runner->last_failure.text);
    }
    must(pthread_mutex_unlock(&runner->lock) == 0);
    return runner_resume(runner, call, why);
}

struct plugin *runner_resume(struct runner *runner, struct runner_call *call,
                             struct why *why)
{
    struct plugin **state = &runner->states[call->thread];

    if (runner->program == NULL) {
        (void)why_set(why, ERR_INVALID, "it could not be loaded: %s",
                      runner->problem);
        return NULL;
    }
    if (!call->is_admitted) {
        return NULL;
    }
    /* A cache full of one client's huge keys must not fail all later calls. */
    if (*state != NULL && plugin_is_clogged(*state)) {
        plugin_close(*state);
        *state = NULL;
    }
    if (*state == NULL) {
        call->is_load_over_limit =
            plugin_open(runner->program, state, why) == ERR_LIMIT;
    }
    return *state;
}

/* Under the lock. A new reason replaces the one with the oldest row, unless
 * that row is from this second. */
static struct runner_reason *runner_find_reason(struct runner *runner,
                                                struct str text, int64_t second)
{
    struct runner_reason *oldest = &runner->reasons[0];
    uint64_t hash = map_hash(text);

    for (size_t i = 0; i < ARRAY_COUNT(runner->reasons); i++) {
        if (runner->reasons[i].hash == hash) {
            return &runner->reasons[i];
        }
        if (runner->reasons[i].second < oldest->second) {
            oldest = &runner->reasons[i];
        }
    }
    if (oldest->second >= second) {
        return &runner->others;
    }
    runner->others.unnoted +=
        MIN(oldest->unnoted, INT32_MAX - runner->others.unnoted);
    *oldest = (struct runner_reason){.hash = hash};
    return oldest;
}

/* Under the lock. A reason gets one row a second, which counts its failures
 * since its last row. */
static void runner_note(struct runner *runner, const struct runner_call *call,
                        const struct message_group *group)
{
    const struct plugin_context *context = call->context;
    int64_t second = call->now_ms / 1000 + 1;
    struct runner_reason *reason =
        group->is_mixed ? &runner->others
                        : runner_find_reason(runner, group->reason, second);
    struct why text;

    reason->unnoted += MIN(group->count, INT32_MAX - reason->unnoted);
    if (runner->errors == NULL || reason->second >= second) {
        return;
    }
    (void)why_set(&text, ERR_INVALID, "%.*s%s", STR_ARG(group->reason),
                  reason == &runner->others &&
                          (group->is_mixed || reason->unnoted > group->count)
                      ? " (and other reasons)"
                      : "");
    plugin_errors_note(
        runner->errors,
        &(struct plugin_error){
            .topic =
                str_is_null(call->group_id) ? runner->subject : call->group_id,
            .partition = call->partition,
            .record = group->record,
            .key = group->key,
            .offset = group->offset,
            .plugin = runner->attachment.plugin,
            .generation = runner->attachment.generation,
            .client_id = context == NULL ? STR_NULL : context->client_id,
            .principal = context == NULL ? STR_NULL : context->principal,
            .message = str_of(text.text),
            .count = reason->unnoted});
    reason->unnoted = 0;
    reason->second = second;
}

/* Under the lock. Logs at most one line a second. */
static void runner_tell(struct runner *runner, const struct runner_call *call)
{
    const struct attachment *a = &runner->attachment;

    if (str_is_null(call->group_id)) {
        trace_gated(&runner->gate, call->now_ms, 1,
                    "%s: %s %s failed for %d of %d records: %s",
                    runner->subject.ptr, attachment_stage_name(a->stage),
                    a->plugin.ptr, (int)call->failures, (int)call->records,
                    call->message);
    } else {
        trace_gated(&runner->gate, call->now_ms, 1,
                    "group \"%.*s\": %s %s failed: %s", STR_ARG(call->group_id),
                    attachment_stage_name(a->stage), a->plugin.ptr,
                    call->message);
    }
}

/* Under the lock. */
static void runner_remember(struct runner *runner,
                            const struct runner_call *call)
{
    runner->is_failing = call->failures > 0 && call->failures >= call->records;
    if (call->failures > 0) {
        struct message_group whole = {.reason = str_of(call->message),
                                      .record = -1,
                                      .offset = -1,
                                      .count = call->failures};

        (void)why_set(&runner->last_failure, ERR_INVALID, "%s", call->message);
        runner_tell(runner, call);
        for (const struct message_group *at =
                 call->reasons == NULL ? &whole : call->reasons;
             at != NULL; at = at->next) {
            runner_note(runner, call, at);
        }
    }
}

/* Under the lock. Takes a call's time from the shares of its shadow. */
static void runner_charge(struct runner *runner, const struct runner_call *call)
{
    struct breaker_time now = runner_read_clocks();
    struct breaker_time whole = {.cpu_ns = now.cpu_ns - call->begun.cpu_ns,
                                 .wall_ns = now.wall_ns - call->begun.wall_ns};
    int64_t spent_ns = breaker_delay_ns(
        runner->attachment.stage == ATTACHMENT_SERIALIZER ? call->cpu_ns
                                                          : whole.cpu_ns,
        whole);

    breaker_spend_time(&runner->breaker, call->now_ms, spent_ns);
    breaker_spend_time(&runner_thread_shadows, call->now_ms,
                       spent_ns / RUNNER_SHARES_OF_THREAD);
}

int64_t runner_withheld_at_ms(const struct runner *runner)
{
    return atomic_load(&runner->withheld_at_ms);
}

struct runner_stop runner_last_stop(struct runner *runner)
{
    struct runner_stop last = {0};

    must(pthread_mutex_lock(&runner->lock) == 0);
    for (size_t i = 0; i < RUNNER_STOPS; i++) {
        if (runner->stops[i].last_ms > last.last_ms) {
            last = runner->stops[i];
        }
    }
    must(pthread_mutex_unlock(&runner->lock) == 0);
    return last;
}

bool runner_has_overrun(struct runner *runner, int32_t partition,
                        int64_t offset, int64_t now_ms)
{
    struct runner_stop stop;

    must(pthread_mutex_lock(&runner->lock) == 0);
    stop = runner->stops[(uint32_t)partition % RUNNER_STOPS];
    must(pthread_mutex_unlock(&runner->lock) == 0);
    return stop.is_overrun && stop.partition == partition &&
           stop.offset == offset &&
           now_ms - stop.last_ms < RUNNER_OVERRUN_PAUSE_MS;
}

void runner_note_mishap(struct runner *runner, enum runner_mishap mishap,
                        int32_t records, int64_t now_ms)
{
    struct runner_mishaps *all = &runner->mishaps[mishap];

    must(pthread_mutex_lock(&runner->lock) == 0);
    all->records += records;
    all->last_ms = MAX(all->last_ms, now_ms);
    must(pthread_mutex_unlock(&runner->lock) == 0);
}

struct runner_mishaps runner_mishaps(struct runner *runner,
                                     enum runner_mishap mishap)
{
    struct runner_mishaps all;

    must(pthread_mutex_lock(&runner->lock) == 0);
    all = runner->mishaps[mishap];
    must(pthread_mutex_unlock(&runner->lock) == 0);
    return all;
}

void runner_note_reader(struct runner *runner, struct str client_id,
                        int64_t now_ms)
{
    enum { LOG_AGAIN_MS = 60000 }; /* clients retry without end */

    must(pthread_mutex_lock(&runner->lock) == 0);
    str_copy(client_id, runner->reader.client_id,
             sizeof(runner->reader.client_id));
    runner->reader.last_ms = now_ms;
    if (runner->reader_logged_ms == 0 ||
        now_ms - runner->reader_logged_ms >= LOG_AGAIN_MS) {
        runner->reader_logged_ms = now_ms;
        trace(TRACE_WARN,
              "%s: client \"%s\" cannot consume this topic, "
              "because " RUNNER_READER_CAUSE ": " RUNNER_READER_REMEDY,
              runner->subject.ptr, runner->reader.client_id);
    }
    must(pthread_mutex_unlock(&runner->lock) == 0);
}

struct runner_reader runner_reader(struct runner *runner)
{
    struct runner_reader reader;

    must(pthread_mutex_lock(&runner->lock) == 0);
    reader = runner->reader;
    must(pthread_mutex_unlock(&runner->lock) == 0);
    return reader;
}

void runner_leave(struct runner *runner, const struct runner_call *call)
{
    runner_add(runner, RUNNER_WITHHELD, call->withheld);
    if (!call->is_admitted) {
        return;
    }
    if (call->withheld > 0) {
        atomic_store(&runner->withheld_at_ms, call->now_ms);
    }
    runner_add(runner, RUNNER_FAILED, call->failures);
    runner_add(runner, RUNNER_TIMEOUTS, call->timed_out);
    must(pthread_mutex_lock(&runner->lock) == 0);
    if (!call->is_partial) {
        runner_remember(runner, call);
    }
    if (call->stop.is_set) {
        runner->stops[(uint32_t)call->partition % RUNNER_STOPS] =
            (struct runner_stop){call->partition, call->stop.offset,
                                 call->now_ms, call->timed_out};
    }
    if (runner->attachment.mode == ATTACHMENT_SHADOW) {
        runner_charge(runner, call);
    }
    if (breaker_saw(&runner->breaker, call->now_ms,
                    call->ran_away || call->is_load_over_limit)) {
        runner_add(runner, RUNNER_TRIPS, 1);
        trace(TRACE_WARN,
              "%s: %s %s is disabled for %d s: it keeps running out of time or "
              "memory",
              runner->subject.ptr,
              attachment_stage_name(runner->attachment.stage),
              runner->attachment.plugin.ptr, BREAKER_PAUSE_MS / 1000);
    }
    must(pthread_mutex_unlock(&runner->lock) == 0);
}

/* A disabled router stops its queues, and a few bad records must not do that.
 * So the breaker sees only a long series of records that ran away. Failed
 * records stay open and form such a series after a restart: they count less. */
static bool runner_count_runaway(struct runner *runner,
                                 const struct router_batch *batch)
{
    enum { WEIGHT = 10, FREE_WEIGHT = 7 * WEIGHT };
    int32_t weight = batch->may_have_failed ? 1 : WEIGHT;

    if (batch->count > batch->tally.failures) {
        atomic_store(&runner->runaways, 0);
        return false;
    }
    return batch->tally.failures > 0 && batch->tally.overruns.count > 0 &&
           atomic_fetch_add(&runner->runaways, weight) >= FREE_WEIGHT;
}

void runner_route(struct runner *runner, struct router_batch *batch,
                  int64_t now_ms, struct arena *arena)
{
    const struct chain_tally *tally = &batch->tally;
    struct runner_call call = {.now_ms = now_ms,
                               .thread = view_work_thread(),
                               .group_id = batch->group,
                               .partition = batch->partition};
    struct why why;
    struct plugin *plugin = runner_enter(runner, &call, &why);

    if (plugin == NULL) {
        batch->halt = CHAIN_HALT_ABSENT;
        batch->end_offset = batch->header->base_offset;
    } else {
        router_run(plugin, batch, arena);
    }
    call.records = batch->count;
    call.failures = tally->failures;
    call.reasons = tally->reasons;
    call.message = tally->failure.ptr;
    call.timed_out = tally->overruns.count > 0;
    call.ran_away = runner_count_runaway(runner, batch);
    runner_leave(runner, &call);
    runner_add(runner, RUNNER_BATCHES, plugin != NULL);
    runner_add(runner, RUNNER_RECORDS, batch->count);
    runner_add(runner, RUNNER_DROPPED, tally->fates[CHAIN_DROP]);
    runner_add(runner, RUNNER_DEAD_LETTERS, tally->fates[CHAIN_DEAD_LETTER]);
}

void runner_report(struct runner *runner, const struct runner_call *call)
{
    runner_add(runner, RUNNER_FAILED, call->failures);
    must(pthread_mutex_lock(&runner->lock) == 0);
    runner_remember(runner, call);
    must(pthread_mutex_unlock(&runner->lock) == 0);
}

bool runner_skips(struct runner *runner, int64_t now_ms, int32_t records)
{
    bool has_time;

    if (runner->attachment.mode != ATTACHMENT_SHADOW) {
        return false;
    }
    must(pthread_mutex_lock(&runner->lock) == 0);
    has_time = breaker_has_time(&runner->breaker, now_ms) &&
               breaker_has_time(&runner_thread_shadows, now_ms);
    must(pthread_mutex_unlock(&runner->lock) == 0);
    runner_add(runner, RUNNER_SKIPPED, has_time ? 0 : records);
    return !has_time;
}

bool runner_is_failing(struct runner *runner, struct why *why)
{
    bool is_failing;

    must(pthread_mutex_lock(&runner->lock) == 0);
    is_failing = runner->is_failing;
    *why = runner->last_failure;
    must(pthread_mutex_unlock(&runner->lock) == 0);
    return is_failing;
}

void runner_note_moves(struct runner *runner, const struct spread_batch *batch,
                       const struct splits_batch *split)
{
    must(pthread_mutex_lock(&runner->lock) == 0);
    if (batch != NULL) {
        spread_note(&runner->spread, batch);
    }
    if (split != NULL) {
        splits_note(&runner->splits, split);
    }
    must(pthread_mutex_unlock(&runner->lock) == 0);
}

struct advice runner_advise(struct runner *runner, int64_t now_ms,
                            struct arena *arena)
{
    struct advice advice;

    must(pthread_mutex_lock(&runner->lock) == 0);
    advice = advice_give(&(struct advice_facts){.topic = runner->subject,
                                                .plugin = &runner->attachment,
                                                .splits = &runner->splits,
                                                .spread = &runner->spread,
                                                .now_ms = now_ms},
                         arena);
    must(pthread_mutex_unlock(&runner->lock) == 0);
    return advice;
}

void runner_note_client_choice(struct runner *runner)
{
    if (!runner->uses_client_choice) {
        runner->uses_client_choice = true;
    }
}

bool runner_uses_client_choice(const struct runner *runner)
{
    return runner->uses_client_choice ||
           runner->attachment.keep.len > strlen("{}") ||
           runner->attachment.apply_to != ATTACHMENT_ALL;
}

bool runner_may_log(struct runner *runner, int64_t now_ms)
{
    uint32_t held;
    bool may;

    must(pthread_mutex_lock(&runner->lock) == 0);
    may = trace_gate_pass(&runner->gate, now_ms, 1, &held);
    must(pthread_mutex_unlock(&runner->lock) == 0);
    return may;
}

int64_t runner_tries_at_ms(struct runner *runner)
{
    int64_t tripped_ms;

    must(pthread_mutex_lock(&runner->lock) == 0);
    tripped_ms = runner->breaker.tripped_ms;
    must(pthread_mutex_unlock(&runner->lock) == 0);
    return tripped_ms == 0 ? 0 : tripped_ms + BREAKER_PAUSE_MS;
}

void runner_add(struct runner *runner, enum runner_counter counter,
                int64_t amount)
{
    if (amount > 0) {
        atomic_fetch_add(&runner->counters[counter], (uint64_t)amount);
    }
}

uint64_t runner_count(const struct runner *runner, enum runner_counter counter)
{
    return atomic_load(&runner->counters[counter]);
}
