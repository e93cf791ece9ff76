/* worker_writers.c - finds the time up to which the writers of the sources have
 * delivered their records.
 *
 * A quiet source follows the wall time. But it is also quiet while an earlier
 * pipeline is paused or behind, and while producers reconnect to a broker that
 * has started. Their records would then be late. */
#include "tools/pipeline/worker_private.h"

#include "base/members.h"
#include "tools/client/client_topic.h"
#include "tools/client/place.h"

enum { WRITERS_POLL_MS = 500 };

/* A source of an earlier pipeline. */
struct writers_source {
    struct str name;
    struct member *member; /* of its group, which it never joins */
    int64_t *ends;         /* at writers.asked_ms */
    int32_t count;
};

void worker_writers_open(struct worker *worker)
{
    struct writers *writers = &worker->writers;
    const struct jsontree *list = jsontree_member(worker->input, "earlier");

    writers->sources = arena_array(&worker->arena, members_count(list),
                                   sizeof(*writers->sources));
    for (const struct jsontree *at = list->first; at != NULL; at = at->next) {
        struct str name = jsontree_member(at, "source")->text;
        struct str group =
            arena_printf(&worker->arena, PIPELINE_ID_PREFIX "%.*s",
                         STR_ARG(jsontree_member(at, "name")->text));

        writers->sources[writers->count++] = (struct writers_source){
            .name = name, .member = member_open(worker->client, group, name)};
    }
    worker->merger.writers.has_pipelines = writers->count > 0;
    if (worker_next_due_ms(worker) != STORE_NEVER) {
        worker->merger.writers.reconnected_ms =
            client_now_ms() + jsontree_number(worker->input, "reconnect_ms");
    }
}

void worker_writers_close(struct worker *worker)
{
    for (int32_t i = 0; i < worker->writers.count; i++) {
        member_close(worker->writers.sources[i].member);
    }
    arena_reset(&worker->writers.arena);
}

static enum err writers_find_ends(struct worker *worker,
                                  struct writers_source *source)
{
    struct arena *arena = &worker->writers.arena;
    struct metadata_response_topic *topic;
    struct why why;
    enum err err = client_topic_for(worker->client, source->name, false,
                                    CLIENT_NO_LEADERS, arena, &topic, &why);

    if (err) {
        return err;
    }
    source->count = topic->partitions_count;
    source->ends =
        arena_array(arena, (size_t)source->count, sizeof(*source->ends));
    return place_find_once(
        worker->client,
        &(struct place_topic){.topic = topic, .offsets = source->ends}, 1,
        PLACE_STABLE_END, arena, &why);
}

static bool writers_has_read(const struct writers_source *source)
{
    struct arena arena = {0};
    struct member_offset *offsets =
        arena_array(&arena, (size_t)source->count, sizeof(*offsets));
    struct why why;
    bool has_read;

    for (int32_t i = 0; i < source->count; i++) {
        offsets[i].partition = i;
    }
    has_read = member_committed(source->member, offsets, source->count, &arena,
                                &why) == ERR_NONE;
    for (int32_t i = 0; has_read && i < source->count; i++) {
        has_read = source->ends[i] >= 0 &&
                   MAX(offsets[i].offset, 0) >= source->ends[i];
    }
    arena_reset(&arena);
    return has_read;
}

/* Notes the ends of their sources. After an error, the next poll tries again.
 */
static void writers_ask(struct worker *worker)
{
    struct writers *writers = &worker->writers;
    int64_t wall_ms = worker->merger.wall_ms;
    enum err err = ERR_NONE;

    arena_reset(&writers->arena);
    for (int32_t i = 0; !err && i < writers->count; i++) {
        err = writers_find_ends(worker, &writers->sources[i]);
    }
    writers->asked_ms = err ? 0 : wall_ms;
    writers->read_count = 0;
}

void worker_writers_poll(struct worker *worker)
{
    struct writers *writers = &worker->writers;

    if (writers->count == 0 || worker_next_due_ms(worker) == STORE_NEVER ||
        client_now_ms() < writers->next_poll_ms) {
        return;
    }
    if (writers->asked_ms == 0) {
        writers_ask(worker);
    }
    while (writers->asked_ms != 0 && writers->read_count < writers->count &&
           writers_has_read(&writers->sources[writers->read_count])) {
        writers->read_count++;
    }
    if (writers->read_count == writers->count) {
        struct clock_writers *known = &worker->merger.writers;

        known->before = known->latest;
        known->latest =
            (struct clock_progress){writers->asked_ms, client_now_ms()};
        writers->asked_ms = 0;
    }
    writers->next_poll_ms = client_now_ms() + WRITERS_POLL_MS;
}
