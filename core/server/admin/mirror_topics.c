/* mirror_topics.c - the verb mirror.topics, which a mirror's worker polls. */
#include "server/admin/live.h"

#include "base/array.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/mirror_facts_core.h"
#include "server/workers/mirror_waits.h"
#include "server/workers/mirror_workers.h"

/* The topic's rows of mirror_partitions, as a command. */
static struct str mirror_topics_facts(const struct state *state,
                                      const struct topic *topic,
                                      struct arena *arena)
{
    struct command all = {.type = COMMAND_NOTE_COPIES};
    struct command_note_copies *list = &all.note_copies;
    int32_t place = mirror_facts_seek(&state->mirror_facts, topic->id, 0);
    const struct command_note_copies_partition *at;
    struct str bytes = STR_NULL;

    while ((at = mirror_facts_at(&state->mirror_facts, place++, topic->id))) {
        *ARRAY_PUSH_LEAN(arena, list->partitions, list->partitions_count) = *at;
    }
    must(command_encode(&all, STATE_SCHEMA_OF_STANDBYS, arena, &bytes) ==
         ERR_NONE);
    return bytes;
}

static bool mirror_topics_next(struct admin_call *call)
{
    struct live_topics *left = call->own;
    int32_t self = controller_node_id(call->options->controller);
    const struct topic *topic;
    struct json row;
    struct json leads;
    struct arena arena = {0};

    do {
        if (left->count == 0) {
            return false;
        }
        left->count--;
        topic = *left->items++;
    } while (
        !str_eq(topic_mirror(topic).name, principal_mirror(call->principal)));
    row = JSON_BEGIN(
        call->out, JSON_TEXT("topic", topic->name), JSON_UUID("id", topic->id),
        JSON_TEXT("config", topic_find_override(topic, STR_LIT(TOPIC_MIRROR))),
        JSON_NUMBER("partitions", topic->partitions_count),
        JSON_IF(
            (topic->settings.cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0,
            JSON_NUMBER("tombstone_ms", topic->settings.delete_retention_ms)),
        JSON_BASE64(
            "facts_base64",
            mirror_topics_facts(controller_state(call->options->controller),
                                topic, &arena)));
    arena_reset(&arena);
    leads = jsonwrite_array(&row, "leads");
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        JSON_ADD(&leads, JSON_IF(topic->partitions[i].leader == self,
                                 JSON_NUMBER(NULL, i)));
    }
    jsonwrite_end(&leads);
    return admin_end_row(call, &row);
}

static void mirror_topics_found(struct admin_call *call,
                                const struct live_topics *topics)
{
    call->own = ARENA_NEW(&call->arena, struct live_topics);
    *(struct live_topics *)call->own = *topics;
    admin_rows(call, mirror_topics_next, admin_done);
}

void mirror_topics_list(struct admin_call *call)
{
    const struct image *image = controller_image(call->options->controller);
    int32_t self = controller_node_id(call->options->controller);
    const struct mirror_worker *worker = mirror_workers_find(
        call->options->workers, principal_mirror(call->principal));
    struct str *awaited;
    size_t count;

    if (worker == NULL) {
        admin_fail(call, "only the worker of a mirror can ask this");
        return;
    }
    count = mirror_waits_list(call->options->workers, &call->arena, &awaited);
    ADMIN_ROW(
        call, JSON_NUMBER("index", image->index),
        JSON_NUMBER("level", image->feature_level),
        JSON_TEXTS("awaited", awaited, count),
        /* A restarted worker must not repeat it. */
        JSON_NUMBER("resume_round", worker->resume_round > worker->checked_round
                                        ? worker->resume_round
                                        : 0),
        JSON_BOOL("is_controller", image->controller_id == self),
        JSON_NUMBER("asked_round", worker->asked_round));
    if (jsontree_number(call->request, "index") == (int64_t)image->index) {
        admin_done(call);
    } else {
        live_find_topics(call, false, mirror_topics_found);
    }
}
