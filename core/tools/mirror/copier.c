/* copier.c - follows the partitions that this broker leads, and finds their
 * leaders at the source. */
#include "tools/mirror/copier_private.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "tools/client/place.h"

enum {
    COPIER_LOOK_MS = 100,
    COPIER_RETRY_MS_MAX = 2000,
    COPIER_PATIENCE_MS = 2000,
    COPIER_READERS_MAX = 256,
};

/* One search for the leaders of the partitions that are due. */
struct copier_search {
    struct copier *copier;
    const struct mirror_listing *listing;
    struct arena arena;
    struct map due; /* with the keys of copier.partitions */
    struct metadata_response metadata;
};

/* --- problems --- */

/* The partition's object in a report, from mem_. */
static char *copier_describe(const struct copied_partition *partition,
                             struct mirror_fault fault)
{
    struct memtext text;
    struct json row =
        JSON_BEGIN(memtext_open(&text), JSON_TEXT("topic", partition->topic));
    char *object;

    fault.partition = partition->index;
    mirror_fault_write(&row, &fault);
    jsonwrite_end(&row);
    object = str_dup(memtext_get(&text));
    memtext_free(&text);
    return object;
}

void copier_note(struct copier *copier, struct copied_partition *partition,
                 const struct mirror_fault *problem)
{
    int64_t now_ms = client_now_ms();

    pthread_mutex_lock(&copier->lock);
    if (partition->problem == NULL) {
        partition->problem_since_ms = now_ms;
    }
    partition->retry_ms =
        now_ms +
        MIN((now_ms - partition->problem_since_ms) / 4, COPIER_RETRY_MS_MAX);
    mem_free(partition->problem);
    partition->problem =
        problem == NULL ? NULL : copier_describe(partition, *problem);
    pthread_mutex_unlock(&copier->lock);
}

void copier_fail(struct copier *copier, struct copied_partition *partition,
                 const struct mirror_fault *problem)
{
    partition->phase = COPIED_FAILED;
    copier_note(copier, partition, problem);
}

/* If the stop cannot be stored, the next attempt finds its reason again. */
void copier_stop(struct copier *copier, struct copied_partition *partition,
                 struct why *reason)
{
    struct why why;

    copier_fail(
        copier, partition,
        &(struct mirror_fault){.cause = "stopping", .text = reason->text});
    (void)why_wrap(reason, ERR_INVALID, "partition %d", partition->index);
    if (mirror_set_stop(partition->topic, partition->topic_id, reason->text,
                        &why)) {
        mirror_log(TRACE_DEBUG, "could not store a stop: %s", why.text);
    }
}

void copier_keep_cluster_id(struct copied_partition *partition, struct str id)
{
    mem_free(partition->cluster_id);
    partition->cluster_id = str_dup(id);
    partition->stored.cluster_id = str_of(partition->cluster_id);
}

void copier_report(struct copier *copier)
{
    int64_t before_ms = client_now_ms() - COPIER_PATIENCE_MS;
    struct memtext text;
    struct json row = JSON_BEGIN(memtext_open(&text), JSON_NONE);
    struct json list = jsonwrite_array(&row, "waiting");
    struct map named = {0};
    struct str key;
    void *value;

    pthread_mutex_lock(&copier->lock);
    for (size_t at = 0; map_next(&copier->partitions, &at, &key, &value);) {
        const struct copied_partition *p = value;

        if (p->is_wanted && p->problem != NULL &&
            p->problem_since_ms < before_ms &&
            map_put(&named, p->topic, value) == NULL) {
            JSON_ADD(&list, JSON_SPLICE(str_of(p->problem)));
        }
    }
    for (size_t at = 0; map_next(&copier->absent, &at, &key, &value);) {
        JSON_ADD(&list, JSON_OBJECT(NULL, JSON_TEXT("topic", key),
                                    JSON_BOOL("is_absent", true)));
    }
    pthread_mutex_unlock(&copier->lock);
    jsonwrite_end(&list);
    JSON_ADD(&row,
             JSON_BOOL("has_tried_source", copier->contact != MIRROR_UNTRIED));
    jsonwrite_end_row(&row);
    mirror_print(memtext_get(&text));
    memtext_free(&text);
    map_fini(&named);
}

/* --- our partitions; these functions need the lock --- */

struct str copier_key(struct str topic, struct uuid id, int32_t index,
                      struct arena *arena)
{
    struct writer key;

    writer_init(&key, arena, sizeof(index) + sizeof(id) + topic.len);
    writer_i32(&key, index);
    writer_uuid(&key, id);
    writer_raw(&key, topic.ptr, topic.len);
    return writer_output(&key);
}

static void copier_want(struct copier_search *search,
                        const struct mirror_topic *topic, int32_t index)
{
    struct str key = copier_key(STR_NULL, topic->id, index, &search->arena);
    struct copied_partition *p = map_find(&search->copier->partitions, key);

    if (p == NULL) {
        p = MEM_NEW(struct copied_partition);
        *p = (struct copied_partition){.topic = str_of(str_dup(topic->name)),
                                       .topic_id = topic->id,
                                       .index = index,
                                       .problem_since_ms = client_now_ms(),
                                       .refused_offset = -1,
                                       .learnt =
                                           mirror_facts_none(topic->id, index)};
        p->problem = copier_describe(
            p,
            (struct mirror_fault){.cause = "starting",
                                  .text = "the source has not answered yet"});
        (void)map_put(&search->copier->partitions, key, p);
    }
    p->is_wanted = true;
    p->tombstone_ms = topic->tombstone_ms;
}

static void copier_follow(struct copier_search *search)
{
    struct copier *copier = search->copier;
    struct str key;
    void *value;

    for (size_t at = 0; map_next(&copier->partitions, &at, &key, &value);) {
        ((struct copied_partition *)value)->is_wanted = false;
    }
    for (size_t t = 0; t < search->listing->topics_count; t++) {
        const struct mirror_topic *topic = &search->listing->topics[t];
        bool is_copied = topic->config.state == MIRROR_COPYING &&
                         mirror_chooses(copier->mirror->setting, topic->name);

        for (int32_t i = 0; is_copied && i < topic->partitions_count; i++) {
            if (topic->leads[i]) {
                copier_want(search, topic, i);
            }
        }
    }
}

/* Frees the partitions that nobody needs, and returns the topics of those that
 * are due. */
static struct client_topics copier_sweep(struct copier_search *search)
{
    struct map *all = &search->copier->partitions;
    int64_t now_ms = client_now_ms();
    struct map named = {0};
    struct str *names = NULL;
    int32_t count = 0;
    struct str key;
    void *value;

    for (size_t at = 0; map_next(all, &at, &key, &value);) {
        struct copied_partition *p = value;

        if (!p->has_reader && !p->is_wanted) {
            (void)map_remove(all, key);
            arena_reset(&p->arena);
            mem_free((void *)(uintptr_t)p->topic.ptr);
            mem_free(p->problem);
            mem_free(p->cluster_id);
            mem_free(p);
        } else if (!p->has_reader && p->retry_ms <= now_ms) {
            (void)map_put(&search->due, key, p);
            if (map_put(&named, p->topic, p) == NULL) {
                *ARRAY_PUSH_LEAN(&search->arena, names, count) = p->topic;
            }
        }
    }
    map_fini(&named);
    return (struct client_topics){.names = names, .count = count};
}

/* --- the source's leaders --- */

/* Needs the lock. NULL: there are too many readers. */
static struct source_reader *
copier_reader_of(struct copier *copier,
                 const struct metadata_response_broker *broker)
{
    struct source_reader *reader;
    struct connection source;

    connection_init(&source, broker->host, (uint16_t)broker->port);
    reader = map_find(&copier->readers, str_of(source.address));
    if (reader != NULL || map_count(&copier->readers) == COPIER_READERS_MAX) {
        connection_fini(&source);
        return reader;
    }
    reader = MEM_NEW(struct source_reader);
    *reader = (struct source_reader){.copier = copier, .source = source};
    (void)map_put(&copier->readers, str_of(source.address), reader);
    mirror_start_thread(source_reader_main, reader);
    return reader;
}

/* Why the partition got no reader. leader: NULL if it has none. */
static const struct mirror_fault *
copier_explain(struct arena *arena, const struct copied_partition *p,
               const struct metadata_response_broker *leader)
{
    const char *address;

    if (leader == NULL) {
        return mirror_fault_new(arena, "no_leader", NULL,
                                "it has no leader at the source",
                                "check that cluster");
    }
    if (p->source_start >= 0) {
        return mirror_fault_new(arena, "many_leaders", NULL,
                                "the source has more than 256 leaders",
                                "divide its topics among several mirrors");
    }
    address =
        arena_printf(arena, "%.*s:%d", STR_ARG(leader->host), leader->port).ptr;
    return mirror_fault_new(
        arena, "silent_leader", address,
        arena_printf(arena, "its leader at the source, %s, does not answer",
                     address)
            .ptr,
        "check that this broker can reach that address");
}

static void copier_hand(struct copier_search *search,
                        struct copied_partition *p, int32_t leader)
{
    const struct metadata_response_broker *broker = NULL;
    struct source_reader *reader = NULL;

    for (int32_t i = 0; i < search->metadata.brokers_count; i++) {
        if (search->metadata.brokers[i].node_id == leader) {
            broker = &search->metadata.brokers[i];
        }
    }
    pthread_mutex_lock(&search->copier->lock);
    if (broker != NULL && p->source_start >= 0) {
        reader = copier_reader_of(search->copier, broker);
    }
    if (reader != NULL) {
        p->phase = COPIED_NEW;
        p->has_reader = true;
        p->next_handed = reader->handed;
        reader->handed = p;
    }
    pthread_mutex_unlock(&search->copier->lock);
    if (reader == NULL) {
        copier_note(search->copier, p,
                    copier_explain(&search->arena, p, broker));
    }
}

/* Leaves only the due partitions in the source's topic, and takes them out of
 * `due`. Returns them in the same order. The round stops a re-created topic. */
static struct copied_partition **
copier_choose(struct copier_search *search,
              struct metadata_response_topic *source)
{
    const struct mirror_topic *ours =
        map_find(&search->listing->by_name, source->name);
    int32_t count = source->partitions_count;
    struct copied_partition **chosen = NULL;

    source->partitions_count = 0;
    if (ours == NULL || (!uuid_is_zero(ours->config.source_id) &&
                         !uuid_eq(ours->config.source_id, source->topic_id))) {
        return NULL;
    }
    for (int32_t i = 0; i < count; i++) {
        struct metadata_response_partition found = source->partitions[i];
        struct copied_partition *p = map_remove(
            &search->due, copier_key(STR_NULL, ours->id, found.partition_index,
                                     &search->arena));

        if (p != NULL) {
            if (p->source_epoch != found.leader_epoch) {
                p->refused_offset = -1;
            }
            p->source_epoch = found.leader_epoch;
            p->source_id = source->topic_id;
            p->stored = ours->facts[p->index];
            copier_keep_cluster_id(p, p->stored.cluster_id);
            source->partitions[source->partitions_count] = found;
            *ARRAY_PUSH_LEAN(&search->arena, chosen, source->partitions_count) =
                p;
        }
    }
    return chosen;
}

/* Asks for the log starts, and hands the partitions to their readers. */
static void copier_assign(struct copier_search *search, struct client *source)
{
    struct arena *arena = &search->arena;
    struct metadata_response_topic *topics = search->metadata.topics;
    size_t count = (size_t)search->metadata.topics_count;
    struct place_topic *starts = arena_array(arena, count, sizeof(*starts));
    struct copied_partition ***chosen =
        arena_array(arena, count, sizeof(*chosen));
    struct why why;
    enum err err;

    for (size_t t = 0; t < count; t++) {
        chosen[t] = copier_choose(search, &topics[t]);
        starts[t].topic = &topics[t];
        starts[t].offsets = arena_array(
            arena, (size_t)topics[t].partitions_count, sizeof(int64_t));
    }
    err = place_find_once(source, starts, count, PLACE_FIRST, arena, &why);
    for (size_t t = 0; t < count; t++) {
        for (int32_t i = 0; i < topics[t].partitions_count; i++) {
            chosen[t][i]->source_start = starts[t].offsets[i];
            if (err && !err_is_retriable(err) && starts[t].offsets[i] < 0) {
                copier_note(search->copier, chosen[t][i],
                            mirror_fault_of_message(
                                arena, err_name(err),
                                search->copier->mirror->servers, why.text));
            } else {
                copier_hand(search, chosen[t][i],
                            topics[t].partitions[i].leader_id);
            }
        }
    }
}

/* Returns the fault of the partitions that are still due afterwards. The client
 * tries the servers in turn, so the subject is their whole list. */
static const struct mirror_fault *
copier_find_leaders(struct copier_search *search, struct client *source,
                    const struct client_topics *topics)
{
    struct why why;
    enum err err = client_metadata(source, topics, &search->arena,
                                   &search->metadata, &why);

    if (err) {
        return mirror_fault_of_message(&search->arena, err_name(err),
                                       search->copier->mirror->servers,
                                       why.text);
    }
    copier_assign(search, source);
    client_try_another(source); /* this broker's metadata may be stale */
    return mirror_fault_new(&search->arena, "no_topic", NULL,
                            "the source lacks or denies it",
                            "check the topic and the mirror's rights there");
}

static void copier_turn(struct copier *copier, struct client *source,
                        struct mirror_listing *listing)
{
    struct copier_search search = {.copier = copier, .listing = listing};
    struct client_topics topics;
    const struct mirror_fault *problem;
    struct why why;
    struct str key;
    void *value;

    if (mirror_list(listing, &why)) {
        return;
    }
    copier->stores_facts = listing->stores_facts;
    source_contact_turn(copier, source, listing);
    pthread_mutex_lock(&copier->lock);
    if (listing->index != copier->followed_index) {
        copier->followed_index = listing->index;
        copier_follow(&search);
    }
    topics = copier_sweep(&search);
    pthread_mutex_unlock(&copier->lock);
    /* A reader may have stored facts just before it handed a partition back. */
    if (topics.count > 0 && mirror_list(listing, &why)) {
        map_fini(&search.due);
        topics.count = 0;
    }
    problem =
        topics.count > 0 ? copier_find_leaders(&search, source, &topics) : NULL;
    for (size_t at = 0; map_next(&search.due, &at, &key, &value);) {
        copier_note(copier, value, problem);
    }
    map_fini(&search.due);
    arena_reset(&search.arena);
}

void *copier_main(void *arg)
{
    struct copier *copier = arg;
    struct client *source = mirror_open_source(copier->mirror);
    struct mirror_listing listing = {0};

    for (;;) {
        copier_turn(copier, source, &listing);
        client_sleep(source, COPIER_LOOK_MS);
    }
}
