/* reconcile_missing.c - finds the declared topics and views that do not exist,
 * and asks meta.db whether an apply has deleted them. The state in memory does
 * not know deleted topics, but every broker has the table, also one that joined
 * later.
 */
#include "config/apply/reconcile_private.h"

#include "base/mem.h"
#include "base/trace.h"

static void missing_add(struct reconcile *reconcile, struct str name)
{
    map_put(&reconcile->topics, name,
            ARENA_NEW(&reconcile->arena, struct reconcile_topic));
}

/* An apply may have deleted each unlisted topic at any index up to this one. */
static void missing_assume_deleted(struct reconcile *reconcile, uint64_t index)
{
    struct str name;
    void *value;
    size_t at = 0;

    while (map_next(&reconcile->topics, &at, &name, &value)) {
        struct reconcile_topic *topic = value;

        if (!topic->is_listed) {
            topic->deleted_at = index;
        }
    }
}

static void missing_fail(struct reconcile *reconcile, const struct why *why)
{
    trace(TRACE_WARN,
          "cannot look up deleted topics, so only newly declared topics are "
          "created: %s",
          why->text);
    missing_assume_deleted(reconcile, reconcile->start_index);
}

static void missing_take(void *arg, const struct db_deletion *deletion)
{
    struct reconcile *reconcile = arg;
    struct reconcile_topic *topic =
        map_find(&reconcile->topics, deletion->topic);

    if (topic != NULL && !topic->is_listed) { /* its last deletion decides */
        /* A view's rights outlive it, and an old file may declare a wider view.
         * So a deletion by a client counts too. */
        bool is_view = settings_find_view(reconcile->options.settings,
                                          deletion->topic) != NULL;

        topic->is_listed = true;
        topic->deleted_at =
            deletion->is_by_client && !is_view ? 0 : deletion->index;
    }
}

/* On a disk thread. */
static void missing_read(struct work *work)
{
    struct reconcile *reconcile = container_of(work, struct reconcile, work);
    char *path = mem_printf("%s/meta.db", reconcile->options.data_folder);
    struct why why = {""};
    uint64_t forgotten = 0;
    struct db *db;
    enum err err = db_open_reader(path, &db, &why);

    mem_free(path);
    if (err == ERR_NONE) {
        err = db_each_deletion(db, missing_take, reconcile, &forgotten, &why);
        db_abandon(db);
    }
    if (err == ERR_NONE) {
        missing_assume_deleted(reconcile, forgotten);
    } else {
        missing_fail(reconcile, &why);
    }
}

static void missing_end(struct work *work)
{
    struct reconcile *reconcile = container_of(work, struct reconcile, work);

    reconcile->found_missing(reconcile);
}

static void missing_db_written(struct db_wait *wait, enum err err,
                               const struct why *why)
{
    struct reconcile *reconcile = container_of(wait, struct reconcile, db_wait);

    if (err != ERR_NONE) {
        missing_fail(reconcile, why);
        reconcile->found_missing(reconcile);
        return;
    }
    reconcile->work = (struct work){.run = missing_read,
                                    .done = missing_end,
                                    .key = (uint64_t)(uintptr_t)reconcile};
    env_work(reconcile->env, &reconcile->work);
}

void reconcile_find_missing(struct reconcile *reconcile,
                            void (*done)(struct reconcile *reconcile))
{
    const struct reconcile_options *options = &reconcile->options;
    const struct state *state = controller_state(options->controller);
    bool is_auto = options->occasion == RECONCILE_AUTO_CREATE;
    bool is_first_run = options->occasion == RECONCILE_SINGLE_START &&
                        controller_starts(options->controller) == 1;

    for (size_t i = 0; i < options->settings->topic_count; i++) {
        const struct settings_topic *wanted = &options->settings->topics[i];
        struct str name = str_of(wanted->name);

        if (!wanted->absent &&
            (is_auto ? map_find(options->created, name) != NULL
                     : topics_find(&state->topics, name) == NULL)) {
            missing_add(reconcile, name);
        }
    }
    for (size_t i = 0; !is_auto && i < options->settings->view_count; i++) {
        const struct settings_view *wanted = &options->settings->views[i];

        if (!wanted->absent &&
            topics_find(&state->topics, str_of(wanted->name)) == NULL) {
            missing_add(reconcile, str_of(wanted->name));
        }
    }
    for (size_t i = 0; !is_auto && i < options->settings->pipeline_count; i++) {
        const struct settings_pipeline *wanted =
            &options->settings->pipelines[i];

        if (!wanted->absent && pipelines_find(state->topics.pipelines,
                                              str_of(wanted->name)) == NULL) {
            missing_add(reconcile, str_of(wanted->name));
        }
    }
    if (is_auto || is_first_run || map_count(&reconcile->topics) == 0) {
        done(reconcile);
        return;
    }
    reconcile->start_index = state->index;
    reconcile->found_missing = done;
    reconcile->db_wait.done = missing_db_written;
    controller_wait_db(options->controller, &reconcile->db_wait);
}
