/* workers_status.c - keeps the status of a pipeline, from the rows that
 * tools/pipeline/worker_report.c prints. A row's first member is its kind. */
#include "server/workers/workers_private.h"

#include "base/members.h"
#include "base/trace.h"
#include "plugin/attach/plugin_errors.h"
#include "plugin/tm/lookup_table.h"

#include <stdlib.h>

const char *worker_state_name(enum worker_state state)
{
    static const char *const names[] = {[WORKER_STARTING] = "starting",
                                        [WORKER_RUNNING] = "running",
                                        [WORKER_FAILING] = "failing",
                                        [WORKER_PAUSED] = "paused",
                                        [WORKER_WAITING] = "waiting"};

    return names[state];
}

/* Returns whether the state has changed. */
static bool workers_status_enter(struct workers_entry *entry,
                                 enum worker_state state)
{
    if (entry->status.state == state) {
        return false;
    }
    if (state != WORKER_RUNNING) {
        entry->status.wait.text[0] = '\0';
        entry->status.wait_remedy = NULL;
    }
    entry->status.state = state;
    entry->status.since_ms = env_wall_ms(entry->workers->task.env);
    return true;
}

void workers_status_set(struct workers_entry *entry, enum worker_state state)
{
    entry->status.error.text[0] = '\0';
    entry->status.mismatch = MISMATCH_NONE;
    if (workers_status_enter(entry, state) && state != WORKER_STARTING) {
        trace(TRACE_INFO, "pipeline \"%s\" is %s", entry->name,
              worker_state_name(state));
    }
}

void workers_status_wait(struct workers_entry *entry, const char *reason)
{
    struct why *error = &entry->status.error;

    entry->status.mismatch = MISMATCH_NONE;
    if (workers_status_enter(entry, WORKER_WAITING) ||
        strncmp(error->text, reason, sizeof(error->text) - 1) != 0) {
        (void)why_set(error, ERR_BUSY, "%s", reason);
        trace(TRACE_INFO, "pipeline \"%s\" is waiting: %s", entry->name,
              reason);
    }
}

struct str workers_explain(const struct worker_status *status,
                           const struct pipeline *pipeline, struct arena *arena)
{
    if (status->error.text[0] == '\0' && status->wait_remedy != NULL) {
        return arena_printf(arena, "%s; %s", status->wait.text,
                            status->wait_remedy);
    }
    return status->mismatch == MISMATCH_NONE || pipeline == NULL
               ? str_of(status->error.text)
               : arena_printf(
                     arena, "%s; %s", status->error.text,
                     mismatch_remedy(status->mismatch, pipeline, arena).ptr);
}

/* Makes the pipeline failing, and logs a new reason. */
static void workers_status_stop(struct workers_entry *entry, struct str reason,
                                enum mismatch mismatch)
{
    const struct pipeline *pipeline = pipelines_find(
        controller_image(entry->workers->task.controller)->pipelines,
        str_of(entry->name));
    struct worker_status *status = &entry->status;
    struct arena arena = {0};

    if (workers_status_enter(entry, WORKER_FAILING) ||
        !str_eq(reason, str_of(status->error.text)) ||
        mismatch != status->mismatch) {
        (void)why_set(&status->error, ERR_INVALID, "%.*s", STR_ARG(reason));
        status->mismatch = mismatch;
        trace(TRACE_WARN, "pipeline \"%s\" is failing, and will be retried: %s",
              entry->name, workers_explain(status, pipeline, &arena).ptr);
    }
    arena_reset(&arena);
}

static void workers_status_fail(struct worker_process *process,
                                struct str reason)
{
    workers_status_stop(container_of(process, struct workers_entry, process),
                        reason, MISMATCH_NONE);
}

/* The worker's checkpoint fits now, so an acceptance is used up. */
static void workers_status_checked(struct workers_entry *entry,
                                   const struct jsontree *row)
{
    (void)row;
    entry->accepted = 0;
}

static void workers_status_add(int64_t *sums, size_t count,
                               const struct jsontree *list)
{
    const struct jsontree *at = list->first;

    for (size_t i = 0; i < count && at != NULL; i++, at = at->next) {
        sums[i] += at->whole;
    }
}

static void workers_status_note_late(struct workers_entry *entry)
{
    int64_t wall_ms = env_wall_ms(entry->workers->task.env);

    if (wall_ms - entry->status.late_at_ms > WORKER_LATE_MS) {
        trace(TRACE_WARN,
              "pipeline \"%s\": " WORKER_LATE_TEXT "; " WORKER_LATE_REMEDY,
              entry->name);
    }
    entry->status.late_at_ms = wall_ms;
}

static void workers_status_counted(struct workers_entry *entry,
                                   const struct jsontree *row)
{
    struct worker_status *status = &entry->status;
    int64_t late = status->counters[WORKER_LATE];

    workers_status_add(status->counters, WORKER_COUNTERS,
                       jsontree_member(row, "counters"));
    workers_status_add(status->emitted, PIPELINE_TARGETS_MAX, row->first);
    status->state_keys = jsontree_number(row, "state_keys");
    status->memory_bytes = jsontree_number(row, "memory_bytes");
    if (status->counters[WORKER_LATE] > late &&
        (entry->processor.flags & ATTACHMENT_ASKS_LATE) != 0) {
        workers_status_note_late(entry);
    }
}

static void workers_status_restored(struct workers_entry *entry,
                                    const struct jsontree *row)
{
    (void)row;
    entry->status.wait.text[0] = '\0';
    entry->status.wait_remedy = NULL;
    /* A failing pipeline stays failing until its worker reports "passed",
     * because it may fail at the same record again. */
    if (entry->status.state == WORKER_STARTING) {
        workers_status_set(entry, WORKER_RUNNING);
    }
}

/* The worker is past the place where its predecessor has failed. */
static void workers_status_passed(struct workers_entry *entry,
                                  const struct jsontree *row)
{
    (void)row;
    entry->process.backoff_ms = 0;
    entry->failed_at = WORKER_NOWHERE;
    workers_status_set(entry, WORKER_RUNNING);
}

static void workers_status_script_error(struct workers_entry *entry,
                                        const struct jsontree *row)
{
    struct arena arena = {0};

    plugin_errors_note(
        entry->workers->options.errors,
        &(struct plugin_error){
            .topic = str_of(entry->name),
            .partition = (int32_t)jsontree_number(row, "partition"),
            .record = -1,
            .key = jsontree_bytes(row, "key", &arena),
            .offset = jsontree_number(row, "offset"),
            .plugin = entry->processor.plugin,
            .generation = entry->processor.generation,
            .message = row->first->text,
            .count = (int32_t)jsontree_number(row, "count")});
    arena_reset(&arena);
}

/* Every on_fetch() counts, because a plugin need not declare that it hides. */
static bool workers_status_is_masked(const struct image *image, struct str name)
{
    const struct topic *named = image_find_topic(image, name);
    const struct topic *topics[] = {
        named, image_resolve(image, named),
        image_find_topic(image, topic_name_without_dlq(name))};
    bool is_masked = false;

    for (size_t i = 0; i < ARRAY_COUNT(topics); i++) {
        is_masked |=
            topics[i] != NULL && topics[i]->serializers != NULL &&
            (topics[i]->serializers->flags & ATTACHMENT_HAS_ON_FETCH) != 0;
    }
    return is_masked;
}

/* Whether a plugin's text in this failure could quote masked data. */
static bool workers_status_may_leak(const struct workers_entry *entry,
                                    const struct jsontree *row)
{
    const struct image *image =
        controller_image(entry->workers->task.controller);
    const struct pipeline *pipeline =
        pipelines_find(image->pipelines, str_of(entry->name));
    const struct topic *target =
        image_find_topic(image, jsontree_member(row, "rejected_by")->text);
    bool is_masked = pipeline == NULL;
    struct str input;

    for (int32_t i = 0;
         !is_masked && !str_is_null(input = pipeline_topic_at(
                                        pipeline, pipeline->targets_count + i));
         i++) {
        is_masked = workers_status_is_masked(image, input);
    }
    return is_masked && jsontree_member(row, "unquoted")->text.len > 0 &&
           (target == NULL || lineup_count(target->serializers) > 0);
}

/* The status is logged and widely shown. `plugin errors` keeps the whole text,
 * because its readers may also read stored records. */
static void workers_status_failure(struct workers_entry *entry,
                                   const struct jsontree *row)
{
    bool has_script = !str_is_null(entry->processor.plugin);
    struct why why;

    /* The last commit of a stopping worker fails if its successor on another
     * broker has fenced it. That is not a failure of the pipeline. */
    if (entry->process.is_told_to_stop) {
        return;
    }
    entry->process.has_reported_failure = true;
    entry->failed_at =
        (struct worker_place){(int32_t)jsontree_number(row, "source"),
                              (int32_t)jsontree_number(row, "partition"),
                              jsontree_number(row, "offset")};
    if (!workers_status_may_leak(entry, row)) {
        workers_status_stop(entry, row->first->text,
                            (enum mismatch)jsontree_number(row, "mismatch"));
        return;
    }
    if (has_script && jsontree_member(row, "rejected_by")->text.len > 0) {
        workers_status_script_error(entry, row);
    }
    (void)why_set(
        &why, ERR_INVALID,
        "%.*s; the reason could quote masked data, so see `tidemark plugin %s`",
        STR_ARG(jsontree_member(row, "unquoted")->text),
        has_script ? "errors" : "replay");
    workers_status_fail(&entry->process, str_of(why.text));
}

static void workers_status_half_deleted(struct workers_entry *entry,
                                        const struct jsontree *row)
{
    struct why *warning = &entry->status.half_deleted;

    warning->text[0] = '\0';
    if (row->first->text.len > 0) {
        (void)why_set(warning, ERR_INVALID, LOOKUP_HALF_DELETED,
                      STR_ARG(row->first->text));
        trace(TRACE_WARN, "pipeline \"%s\": %s; " LOOKUP_HALF_DELETED_REMEDY,
              entry->name, warning->text);
    }
}

/* remedy: NULL if the wait is not a problem. */
static void workers_status_hold(struct workers_entry *entry, struct str text,
                                const char *remedy)
{
    struct worker_status *status = &entry->status;

    (void)why_set(&status->wait, ERR_BUSY, "%.*s", STR_ARG(text));
    if (remedy != NULL && status->wait_remedy == NULL) {
        trace(TRACE_INFO, "pipeline \"%s\": %s; %s", entry->name,
              status->wait.text, remedy);
    }
    status->wait_remedy = remedy;
}

void workers_status_leaderless(struct workers_entry *entry, struct str source,
                               int32_t partition)
{
    struct why why;

    (void)why_set(&why, ERR_BUSY, WORKER_WAIT_TEXT, STR_ARG(source), partition,
                  holdup_text(HOLDUP_NO_LEADER));
    workers_status_hold(entry, str_of(why.text),
                        holdup_remedy(HOLDUP_NO_LEADER));
}

static void workers_status_clock(struct workers_entry *entry,
                                 const struct jsontree *row)
{
    enum holdup_cause cause = (enum holdup_cause)jsontree_number(row, "cause");
    const char *remedy =
        cause == HOLDUP_NONE
            ? "`tidemark pipeline list` shows whether that is paused or behind"
            : holdup_remedy(cause);

    workers_status_hold(entry, row->first->text,
                        jsontree_member(row, "is_problem")->whole != 0 ? remedy
                                                                       : NULL);
}

static void workers_status_log(struct workers_entry *entry,
                               const struct jsontree *row)
{
    trace((enum trace_level)jsontree_member(row, "level")->whole,
          "pipeline \"%s\": %.*s", entry->name, STR_ARG(row->first->text));
}

static void workers_status_metrics(struct workers_entry *entry,
                                   const struct jsontree *row)
{
    struct arena *arena = &entry->metrics_arena;
    struct plugin_metric *metric;

    arena_reset(arena);
    entry->status.metrics_count = members_count(row->first);
    metric = arena_array(arena, entry->status.metrics_count, sizeof(*metric));
    entry->status.metrics = metric;
    for (const struct jsontree *at = row->first->first; at != NULL;
         at = at->next) {
        *metric++ = (struct plugin_metric){
            .name = jsontree_bytes(at, "name", arena),
            .labels = jsontree_bytes(at, "labels", arena),
            .kind = jsontree_bytes(at, "kind", arena).ptr,
            .value = strtod(jsontree_bytes(at, "value", arena).ptr, NULL),
            .count = (uint64_t)jsontree_number(at, "count")};
    }
}

static void workers_status_row(struct worker_process *process, struct str line)
{
    static const struct {
        const char *name;
        void (*take)(struct workers_entry *entry, const struct jsontree *row);
    } kinds[] = {
        {"emitted", workers_status_counted},
        {"checked", workers_status_checked},
        {"restored", workers_status_restored},
        {"passed", workers_status_passed},
        {"failure", workers_status_failure},
        {"script_error", workers_status_script_error},
        {"half_deleted", workers_status_half_deleted},
        {"wait", workers_status_clock},
        {"log", workers_status_log},
        {"metrics", workers_status_metrics},
    };
    struct workers_entry *entry =
        container_of(process, struct workers_entry, process);
    struct arena arena = {0};
    struct jsontree *row;

    if (jsontree_parse_row(line, &arena, &row, &(struct why){""}) == ERR_NONE &&
        row->first != NULL) {
        for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
            if (str_eq(row->first->name, str_of(kinds[i].name))) {
                kinds[i].take(entry, row);
            }
        }
    }
    arena_reset(&arena);
}

const struct worker_type workers_status_type = {
    WORKER_ARGUMENT, PIPELINE_ID_PREFIX, workers_status_row,
    workers_status_fail};
