/* mirror_workers.c - see mirror_workers.h. */
#include "server/workers/workers_private.h"

#include "base/jsontree.h"
#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "config/settings/settings.h"
#include "metadata/model/feature_core.h"
#include "metadata/model/mirror_core.h"

#include <stdlib.h>

static bool mirror_workers_begins(struct str line, const char *start)
{
    return str_eq(str_sub(line.ptr, MIN(line.len, strlen(start))),
                  str_of(start));
}

static void mirror_workers_log(const char *name, struct str line)
{
    struct arena arena = {0};
    struct jsontree *row;

    if (jsontree_parse_row(line, &arena, &row, &(struct why){""}) == ERR_NONE) {
        trace((enum trace_level)jsontree_number(row, "level"),
              "mirror \"%s\": %.*s", name, STR_ARG(row->first->text));
    }
    arena_reset(&arena);
}

static void mirror_workers_row(struct worker_process *process, struct str line)
{
    struct mirror_worker *it =
        container_of(process, struct mirror_worker, process);
    struct controller_task *task = &process->workers->task;

    if (mirror_workers_begins(line, "{\"log\":")) {
        mirror_workers_log(it->name, line);
    } else if (mirror_workers_begins(line, "{\"check\":")) {
        mem_free(it->check);
        it->check = str_dup(str_sub(line.ptr + 1, line.len - 2));
        it->checked_round = strtoll(it->check + strlen("\"check\":"), NULL, 10);
    } else if (mirror_workers_begins(line, "{\"round\":")) {
        mirror_report_take(&it->round, line, task);
    } else {
        mirror_report_take(&it->waiting, line, task);
    }
    it->failure.text[0] = '\0';
    if (env_now_ms(task->env) - it->start_ms > WORKER_BACKOFF_MS_MAX) {
        process->backoff_ms = 0;
    }
}

static void mirror_workers_failed(struct worker_process *process,
                                  struct str reason)
{
    struct mirror_worker *it =
        container_of(process, struct mirror_worker, process);

    if (!str_eq(reason, str_of(it->failure.text))) {
        (void)why_set(&it->failure, ERR_INVALID, "%.*s", STR_ARG(reason));
        trace(TRACE_WARN, "mirror \"%s\" restarts: %s", it->name,
              it->failure.text);
    }
}

static bool mirror_workers_has_level(const struct workers *workers)
{
    return controller_image(workers->task.controller)->feature_level >=
           STATE_SCHEMA_OF_PIPELINES;
}

static void mirror_workers_start(struct mirror_worker *it)
{
    struct worker_process *process = &it->process;
    const struct controller_task *task = &process->workers->task;

    if (mirror_workers_has_level(process->workers) && !it->is_announced &&
        process->workers->is_started && worker_process_is_due(process)) {
        trace(TRACE_INFO, "mirror \"%s\" is starting", it->name);
        it->start_ms = env_now_ms(task->env);
        worker_process_start(process, it->name,
                             arena_str(&process->arena, str_of(it->input)));
    }
}

void mirror_workers_follow(struct workers *workers)
{
    for (struct mirror_worker **at = &workers->mirrors; *at != NULL;) {
        struct mirror_worker *it = *at;
        bool is_busy = worker_process_watch(&it->process, !it->is_wanted) ||
                       it->waiting.task != NULL || it->round.task != NULL;

        if (!is_busy && !it->is_wanted) {
            *at = it->next;
            mirror_report_fini(&it->waiting);
            mirror_report_fini(&it->round);
            arena_reset(&it->arena);
            mem_free(it->check);
            mem_free(it->input);
            mem_free(it->name);
            mem_free(it);
            continue;
        }
        if (!is_busy) {
            mirror_workers_start(it);
        }
        at = &it->next;
    }
}

static struct mirror_worker *
mirror_workers_add(struct workers *workers,
                   const struct settings_mirror *wanted)
{
    static const struct worker_type type = {MIRROR_ARGUMENT, MIRROR_ID_PREFIX,
                                            mirror_workers_row,
                                            mirror_workers_failed};
    struct mirror_worker *it = MEM_NEW(struct mirror_worker);

    *it = (struct mirror_worker){.name = str_dup(wanted->name),
                                 .input = str_dup(wanted->input),
                                 .is_wanted = true,
                                 .process = {.type = &type, .workers = workers},
                                 .next = workers->mirrors};
    must(jsontree_parse(str_of(it->input), &it->arena, &it->setting, NULL) ==
         ERR_NONE);
    workers->mirrors = it;
    return it;
}

void mirror_workers_announce(struct workers *workers,
                             const struct settings *settings)
{
    for (size_t i = 0; i < settings->mirror_count; i++) {
        const struct mirror_worker *it =
            mirror_workers_find(workers, settings->mirrors[i].name);

        if (it == NULL ||
            !str_eq(str_of(it->input), settings->mirrors[i].input)) {
            mirror_workers_add(workers, &settings->mirrors[i])->is_announced =
                true;
        }
    }
    mirror_waits_update(workers);
}

/* A changed entry gets a new worker, because the old reports may be about
 * another source. */
void mirror_workers_set(struct workers *workers,
                        const struct settings *settings)
{
    size_t count = settings == NULL ? 0 : settings->mirror_count;

    for (struct mirror_worker *it = workers->mirrors; it; it = it->next) {
        bool is_listed = false;

        for (size_t i = 0; i < count; i++) {
            is_listed |= str_eq(settings->mirrors[i].input, str_of(it->input));
        }
        it->is_wanted &= is_listed;
        it->is_announced = false;
    }
    for (size_t i = 0; i < count; i++) {
        const struct settings_mirror *wanted = &settings->mirrors[i];
        struct mirror_worker *it = mirror_workers_find(workers, wanted->name);

        if (it == NULL) {
            (void)mirror_workers_add(workers, wanted);
        } else if (it->process.child == NULL) {
            it->process.due_ms = 0;
        }
    }
    workers->review.has_news = true;
    controller_task_schedule(&workers->task, 0);
}

struct mirror_worker *mirror_workers_find(const struct workers *workers,
                                          struct str name)
{
    struct mirror_worker *found = NULL;

    /* An announced change comes before the entry that is still in force. */
    for (struct mirror_worker *it = workers->mirrors; it; it = it->next) {
        found = it->is_wanted && str_eq(str_of(it->name), name) ? it : found;
    }
    return found;
}

const struct mirror_fault *mirror_workers_failure(const struct workers *workers,
                                                  struct str name,
                                                  struct arena *arena)
{
    const struct mirror_worker *it = mirror_workers_find(workers, name);
    char self[32];

    snprintf(self, sizeof(self), "broker %d",
             controller_node_id(workers->task.controller));
    if (it == NULL) {
        return mirror_fault_new(
            arena, "no_setting", self,
            arena_printf(arena, "%s lacks this mirror", self).ptr,
            arena_printf(arena,
                         "add it to `mirrors` on every broker and send SIGHUP, "
                         "or, if the source is gone for good, run `tidemark "
                         "mirror promote %.*s --force`",
                         STR_ARG(name))
                .ptr);
    }
    if (!mirror_workers_has_level(workers)) {
        return mirror_fault_new(arena, "feature_level", NULL,
                                "mirrors need feature level 9", FEATURE_REMEDY);
    }
    if (it->failure.text[0] == '\0') {
        return NULL;
    }
    return mirror_fault_of_message(
        arena, "worker_failed", self,
        arena_printf(arena, "on %s, %s", self, it->failure.text).ptr);
}
