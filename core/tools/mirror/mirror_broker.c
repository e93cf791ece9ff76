/* mirror_broker.c - the verbs and rows that a worker sends to its broker. */
#include "tools/mirror/mirror_private.h"

#include "base/array.h"
#include "io/loop/child.h"
#include "metadata/state/state_core.h"
#include "tools/client/ask.h"

#include <pthread.h>
#include <stdarg.h>

static struct command_note_copies_partition *
mirror_read_facts(const struct mirror_topic *topic, struct str bytes,
                  struct arena *arena)
{
    struct command_note_copies_partition *facts =
        arena_array(arena, (size_t)topic->partitions_count, sizeof(*facts));
    struct command stored;
    struct why why;

    must(command_decode(bytes, arena, &stored, &why) == ERR_NONE);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        facts[i] = mirror_facts_none(topic->id, i);
    }
    for (int32_t i = 0; i < stored.note_copies.partitions_count; i++) {
        struct command_note_copies_partition *one =
            &stored.note_copies.partitions[i];

        if (one->index < topic->partitions_count) { /* it may have grown */
            facts[one->index] = *one;
        }
    }
    return facts;
}

static void mirror_list_head(struct mirror_listing *listing,
                             const struct jsontree *row)
{
    listing->index = jsontree_number(row, "index");
    listing->is_controller = jsontree_member(row, "is_controller")->whole;
    listing->asked_round = jsontree_number(row, "asked_round");
    listing->resume_round = jsontree_number(row, "resume_round");
    listing->stores_facts =
        jsontree_number(row, "level") >= STATE_SCHEMA_OF_STANDBYS;
    for (const struct jsontree *at = jsontree_member(row, "awaited")->first;
         at != NULL; at = at->next) {
        (void)map_put(&listing->awaited, at->text, listing);
    }
}

static void mirror_list_row(void *arg, const struct jsontree *row,
                            struct str text)
{
    struct mirror_listing *listing = arg;
    struct arena *arena = &listing->arena;
    struct mirror_topic topic = {
        .name = jsontree_bytes(row, "topic", arena),
        .config = mirror_config_parse(jsontree_bytes(row, "config", arena)),
        .partitions_count = (int32_t)jsontree_number(row, "partitions"),
        .tombstone_ms = jsontree_number(row, "tombstone_ms")};
    bool *leads;

    (void)text;
    if (str_is_null(topic.name)) {
        mirror_list_head(listing, row);
        return;
    }
    must(uuid_parse(jsontree_member(row, "id")->text, &topic.id));
    leads = arena_array(arena, (size_t)topic.partitions_count, sizeof(*leads));
    for (const struct jsontree *at = jsontree_member(row, "leads")->first;
         at != NULL; at = at->next) {
        leads[at->whole] = true;
    }
    topic.leads = leads;
    topic.facts =
        mirror_read_facts(&topic, jsontree_bytes(row, "facts", arena), arena);
    *ARRAY_PUSH_LEAN(arena, listing->topics, listing->topics_count) = topic;
}

enum err mirror_list(struct mirror_listing *listing, struct why *why)
{
    struct mirror_listing next = {0};
    struct str request =
        JSON_PRINT(&next.arena, JSON_WORD("verb", "mirror.topics"),
                   JSON_NUMBER("index", listing->index));
    enum err err = ask("", request, mirror_list_row, &next, why);

    map_fini(err ? &next.awaited : &listing->awaited);
    if (!err) {
        listing->is_controller = next.is_controller;
        listing->asked_round = next.asked_round;
        listing->resume_round = next.resume_round;
        listing->awaited = next.awaited;
    }
    if (err || next.index == listing->index) {
        arena_reset(&next.arena);
        return err;
    }
    for (size_t i = 0; i < next.topics_count; i++) {
        (void)map_put(&next.by_name, next.topics[i].name, &next.topics[i]);
    }
    map_fini(&listing->by_name);
    arena_reset(&listing->arena);
    *listing = next;
    return ERR_NONE;
}

struct str mirror_other_cluster(const struct mirror_topic *topic,
                                struct str cluster_id)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct str stored = topic->facts[i].cluster_id;

        if (stored.len > 0 && !str_eq(stored, cluster_id)) {
            return stored;
        }
    }
    return STR_NULL;
}

enum err mirror_refuse_cluster(const struct mirror *mirror, struct str stored,
                               struct str cluster_id, struct why *why)
{
    return why_set(why, ERR_INCONSISTENT_CLUSTER_ID,
                   "the source has the cluster id %.*s, but the copy is from "
                   "%.*s; check `servers` and the source's data folder, or, if "
                   "it was restored, run `tidemark mirror resume %.*s`",
                   STR_ARG(cluster_id), STR_ARG(stored), STR_ARG(mirror->name));
}

enum err mirror_set_stop(struct str topic, struct uuid id, const char *reason,
                         struct why *why)
{
    const char *verb = reason == NULL ? "mirror.resume" : "mirror.stop";

    return ask_change("",
                      JSON_GROUP(JSON_WORD("verb", verb),
                                 JSON_TEXT("topic", topic), JSON_UUID("id", id),
                                 JSON_WORD("reason", reason)),
                      NULL, NULL, why);
}

struct mirror_refusal {
    enum err err;
    struct why why;
};

static void mirror_take_refusal(void *arg, const struct jsontree *row,
                                struct str text)
{
    struct mirror_refusal *refusal = arg;

    (void)text;
    refusal->err = (enum err)jsontree_number(row, "err");
    (void)snprintf(refusal->why.text, sizeof(refusal->why.text), "%.*s",
                   STR_ARG(jsontree_member(row, "why")->text));
}

enum err mirror_store_command(const struct command *command, struct why *why)
{
    struct mirror_refusal refusal = {0};
    struct arena arena = {0};
    struct str bytes;
    enum err err =
        command_encode(command, STATE_SCHEMA_OF_STANDBYS, &arena, &bytes);

    if (err) {
        refusal = (struct mirror_refusal){err, {"it is too large"}};
    } else {
        err = ask("",
                  JSON_PRINT(&arena, JSON_WORD("verb", "mirror.store"),
                             JSON_BASE64("command_base64", bytes)),
                  mirror_take_refusal, &refusal, why);
    }
    arena_reset(&arena);
    return !refusal.err
               ? err
               : why_set(why, refusal.err, "this cluster refuses a change: %s",
                         refusal.why.text[0] ? refusal.why.text
                                             : err_text(refusal.err));
}

void mirror_print(struct str row)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

    pthread_mutex_lock(&lock);
    child_write(row);
    if (row.ptr[row.len - 1] != '\n') {
        child_write(STR_LIT("\n"));
    }
    pthread_mutex_unlock(&lock);
}

void mirror_log(enum trace_level level, const char *format, ...)
{
    struct arena arena = {0};
    struct why line;
    va_list values;

    va_start(values, format);
    (void)vsnprintf(line.text, sizeof(line.text), format, values);
    va_end(values);
    mirror_print(JSON_PRINT(&arena, JSON_WORD("log", line.text),
                            JSON_NUMBER("level", (int)level)));
    arena_reset(&arena);
}
