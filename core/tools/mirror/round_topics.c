/* round_topics.c - chooses the topics of a round, and finds their problems.
 *
 * It always asks for all topics, because such a Metadata request creates none.
 */
#include "tools/mirror/round_private.h"

#include "base/array.h"
#include "metadata/model/topic_config_core.h"
#include "metadata/state/state_core.h"
#include "tools/client/client_topic.h"

/* An adoption has two steps, and that of dead letters begins a pass later. */
enum { TOPICS_PASSES = 3 };

static const struct client_topics topics_all = {.count = -1};

bool round_sort_partitions(const struct metadata_response_topic *topic)
{
    bool is_whole = topic->partitions_count > 0;

    if (is_whole) {
        client_sort_partitions(topic);
    }
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        is_whole = is_whole && topic->partitions[i].partition_index == i;
    }
    return is_whole;
}

static void topics_add(struct round *round, struct str name,
                       const struct metadata_response_topic *source)
{
    bool is_chosen = !topic_name_check(name, NULL) &&
                     !topic_name_is_reserved(name) &&
                     mirror_chooses(round->mirror->setting, name);

    /* Until topics_pair(), by_name is only a set of names. */
    if ((is_chosen || map_find(&round->listing.by_name, name) != NULL) &&
        map_put(&round->by_name, name, round) == NULL) {
        *ARRAY_PUSH_LEAN(&round->arena, round->topics, round->topics_count) =
            (struct round_topic){.name = arena_str(&round->arena, name),
                                 .source = source};
    }
}

/* Removes a source that does not fit the copy. Returns the problem, or NULL. */
static const struct mirror_fault *topics_judge(struct round *round,
                                               struct round_topic *topic)
{
    const struct metadata_response_topic *source = topic->source;
    const struct mirror_topic *copy = topic->copy;
    struct why why;

    topic->source = NULL;
    if (source == NULL) {
        return mirror_fault_new(
            &round->arena, "no_topic", NULL,
            "the source lacks or hides the topic",
            "create it there, or allow the mirror's login to read it");
    }
    if (!round_sort_partitions(source)) {
        return mirror_fault_new(&round->arena, "no_partition", NULL,
                                "the source does not list all partitions",
                                "check the topic there");
    }
    if (copy != NULL && !uuid_is_zero(copy->config.source_id) &&
        copy->config.state != MIRROR_ADOPTING &&
        !uuid_eq(copy->config.source_id, source->topic_id)) {
        if (uuid_is_zero(source->topic_id)) {
            return mirror_fault_new(
                &round->arena, "no_topic_id", NULL,
                "the source's topic has no id any more",
                "check that `servers` names the same cluster");
        }
        if (copy->config.state == MIRROR_COPYING) {
            /* After a failure, the next round tries again. */
            (void)!mirror_set_stop(topic->name, copy->id, MIRROR_ANEW, &why);
        }
        return mirror_fault_new(&round->arena, "recreated", NULL, MIRROR_ANEW,
                                NULL);
    }
    if (topic->local != NULL &&
        topic->local->partitions_count > source->partitions_count &&
        (copy == NULL || copy->config.state != MIRROR_PROMOTED)) {
        return mirror_fault_new(
            &round->arena, "more_partitions", NULL,
            "the topic has more partitions here than at the source",
            ROUND_TAKEN);
    }
    topic->source = source;
    return mirror_chooses(round->mirror->setting, topic->name)
               ? NULL
               : mirror_fault_new(
                     &round->arena, "paused", NULL,
                     "it is paused, because the mirror no longer chooses it",
                     "name it in `topics`, promote it with --force, or delete "
                     "it");
}

/* Reads this cluster's topics, and gives each topic its copy and problem. */
static enum err topics_pair(struct round *round, struct why *why)
{
    struct metadata_response *here = &round->here;
    struct map locals = {0};
    enum err err = mirror_list(&round->listing, why);

    err = err ? err
              : client_metadata(round->local, &topics_all, &round->arena, here,
                                why);
    if (err) {
        return err;
    }
    for (int32_t i = 0; i < here->topics_count; i++) {
        (void)map_put(&locals, here->topics[i].name, &here->topics[i]);
    }
    for (size_t i = 0; i < round->topics_count; i++) {
        struct round_topic *topic = &round->topics[i];
        const struct mirror_fault *problem;

        topic->local = map_find(&locals, topic->name);
        topic->copy = map_find(&round->listing.by_name, topic->name);
        if (topic->copy != NULL &&
            (topic->local == NULL ||
             !uuid_eq(topic->local->topic_id, topic->copy->id))) {
            topic->copy = NULL; /* it was deleted between the two answers */
        }
        problem = topics_judge(round, topic);
        topic->problem = topic->problem == NULL ? problem : topic->problem;
        (void)map_put(&round->by_name, topic->name, topic);
    }
    map_fini(&locals);
    return ERR_NONE;
}

/* Leaves out the ignored topics, and the local topics that are not copies. */
static void topics_finish(struct round *round)
{
    size_t kept = 0;

    map_fini(&round->by_name);
    for (size_t i = 0; i < round->topics_count; i++) {
        struct round_topic topic = round->topics[i];

        if (!topic.is_ignored) {
            topic.local = topic.copy == NULL ? NULL : topic.local;
            round->topics[kept] = topic;
            (void)map_put(&round->by_name, topic.name, &round->topics[kept++]);
        }
    }
    round->topics_count = kept;
}

/* False once all copies are promoted or stopped. */
static bool topics_are_followed(const struct mirror_listing *listing)
{
    for (size_t i = 0; i < listing->topics_count; i++) {
        if (listing->topics[i].config.state == MIRROR_COPYING ||
            listing->topics[i].config.state == MIRROR_ADOPTING) {
            return true;
        }
    }
    return listing->topics_count == 0;
}

/* Makes sure that this is the right source, and copies its schemas. */
static enum err topics_meet_source(struct round *round, struct why *why)
{
    struct str cluster_id = round->metadata.cluster_id;
    struct connection *source;
    struct metadata_response here;
    enum err err = client_metadata(round->local, &(struct client_topics){0},
                                   &round->arena, &here, why);

    if (!err && str_eq(here.cluster_id, cluster_id)) {
        return why_set(why, ERR_INVALID,
                       "the source has this cluster's id; name another "
                       "cluster in the mirror's `servers`");
    }
    err = err ? err : round_check_history(round, why);
    err = err ? err : client_connect(round->source, CLIENT_ANY, &source, why);
    if (err) {
        return err;
    }
    round->is_tidemark = source->is_tidemark;
    round->has_ranges = source->known_level >= STATE_SCHEMA_OF_STANDBYS;
    if (!round->listing.stores_facts) {
        round_warn(round, &round->warnings,
                   (struct mirror_fault){
                       .severity = MIRROR_NOTE,
                       .cause = "level",
                       .text =
                           "this cluster copies schemas and the progress of "
                           "queues only from feature level 10 on",
                       .remedy = "finish its upgrade"});
    } else if (topics_are_followed(&round->listing)) {
        err =
            schema_copy_run(round->mirror, source, cluster_id, INT64_MAX, why);
        round->warnings = schema_copy_warnings(&round->arena);
    }
    return err;
}

enum err round_follow_topics(struct round *round, struct why *why)
{
    struct metadata_response *there = &round->metadata;
    bool has_changed = true;
    enum err err =
        client_metadata(round->source, &topics_all, &round->arena, there, why);

    err = err ? err : topics_meet_source(round, why);
    if (err) {
        return err;
    }
    for (int32_t i = 0; i < there->topics_count; i++) {
        if (!there->topics[i].is_internal) {
            topics_add(round, there->topics[i].name, &there->topics[i]);
        }
    }
    for (size_t i = 0; i < round->listing.topics_count; i++) {
        topics_add(round, round->listing.topics[i].name, NULL);
    }
    for (const struct jsontree *at = round->mirror->topics->first; at != NULL;
         at = at->next) {
        topics_add(round, at->text, NULL); /* a pattern is not a valid name */
    }
    for (int pass = 0; !err && has_changed; pass++) {
        has_changed = false;
        err = topics_pair(round, why);
        if (!err && pass < TOPICS_PASSES) {
            err = round_change_topics(round, pass, &has_changed, why);
        }
    }
    topics_finish(round);
    if (!err && topics_are_followed(&round->listing)) {
        round_warn_of_hidden_topics(round);
    }
    return err;
}
