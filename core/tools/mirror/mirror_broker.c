/* mirror_broker.c - the verbs and rows that a worker sends to its broker. */
#include "tools/mirror/mirror_private.h"

#include "base/array.h"
#include "io/loop/child.h"
#include "tools/client/ask.h"

#include <pthread.h>
#include <stdarg.h>

static void mirror_list_row(void *arg, const struct jsontree *row,
                            struct str text)
{
    struct mirror_listing *listing = arg;
    struct arena *arena = &listing->arena;
    struct mirror_topic topic = {
        .name = jsontree_bytes(row, "topic", arena),
        .config = mirror_config_parse(jsontree_bytes(row, "config", arena)),
        .partitions_count = (int32_t)jsontree_number(row, "partitions")};
    bool *leads;

    (void)text;
    if (str_is_null(topic.name)) {
        listing->index = jsontree_number(row, "index");
        listing->is_controller = jsontree_member(row, "is_controller")->whole;
        listing->asked_round = jsontree_number(row, "asked_round");
        return;
    }
    must(uuid_parse(jsontree_member(row, "id")->text, &topic.id));
    leads = arena_array(arena, (size_t)topic.partitions_count, sizeof(*leads));
    for (const struct jsontree *at = jsontree_member(row, "leads")->first;
         at != NULL; at = at->next) {
        leads[at->whole] = true;
    }
    topic.leads = leads;
    *ARRAY_PUSH_LEAN(arena, listing->topics, listing->topics_count) = topic;
}

enum err mirror_list(struct mirror_listing *listing, struct why *why)
{
    struct mirror_listing next = {0};
    struct str request =
        JSON_PRINT(&next.arena, JSON_WORD("verb", "mirror.topics"),
                   JSON_NUMBER("index", listing->index));
    enum err err = ask("", request, mirror_list_row, &next, why);

    if (!err) {
        listing->is_controller = next.is_controller;
        listing->asked_round = next.asked_round;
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

enum err mirror_stop(struct str topic, struct uuid id, const char *reason,
                     struct why *why)
{
    return ask_change("",
                      JSON_GROUP(JSON_WORD("verb", "mirror.stop"),
                                 JSON_TEXT("topic", topic), JSON_UUID("id", id),
                                 JSON_WORD("reason", reason)),
                      NULL, NULL, why);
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
