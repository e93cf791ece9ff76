/* topics_plugins_core.c - gives topics their plugins. A part of topics_core.c.
 */
#include "meta/topics_private.h"

struct topic *topics_attach(struct topics *topics, const struct topic *topic,
                            struct attachment *partitioner,
                            struct topic **after)
{
    const struct topic *lanes = topics_find_lanes(topics, topic);
    struct topic_parts parts = topic_parts_of(topic, &topics->defaults);

    if (lanes == NULL) {
        return NULL;
    }
    parts.lanes_id = lanes->id;
    if (partitioner->stage == ATTACHMENT_PARTITIONER) {
        parts.partitioner = partitioner;
    } else {
        parts.shadow = partitioner;
    }
    *after = topic_new(&parts);
    return topics_replace(topics, *after);
}

struct lineup *topics_find_lineup(const struct topics *topics, struct str name)
{
    return map_find(&topics->lineups, name);
}

struct lineup *topics_next_lineup(const struct topics *topics, size_t *at)
{
    struct str key;
    void *lineup;

    return map_next(&topics->lineups, at, &key, &lineup) ? lineup : NULL;
}

struct lineup *topics_put_lineup(struct topics *topics, struct str name,
                                 struct lineup *lineup)
{
    struct lineup *before = lineup == NULL
                                ? map_remove(&topics->lineups, name)
                                : map_put(&topics->lineups, name, lineup);

    topics->digest += lineup == NULL ? 0 : lineup->fingerprint;
    topics->digest -= before == NULL ? 0 : before->fingerprint;
    return before;
}

struct topic *topics_link(struct topics *topics, const struct topic *topic)
{
    const struct topic *lanes = topics_find_lanes(topics, topic);
    struct topic_parts parts = topic_parts_of(topic, &topics->defaults);

    parts.serializers = topics_find_lineup(topics, topic->name);
    if (lanes != NULL) {
        parts.lanes_id = lanes->id;
    }
    return topics_replace(topics, topic_new(&parts));
}
