/* topics_kept_core.c - the partitioners of topics that clients have deleted.
 *
 * Tools empty a topic by deleting it and creating it again. The new topic takes
 * these attachments over in the command that creates it. */
#include "metadata/model/topics_private.h"

const struct topic *topics_find_kept(const struct topics *topics,
                                     struct str name)
{
    return map_find(&topics->kept, name);
}

const struct topic *topics_next_kept(const struct topics *topics, size_t *at)
{
    struct str name;
    void *kept;

    return map_next(&topics->kept, at, &name, &kept) ? kept : NULL;
}

void topics_keep(struct topics *topics, struct str name,
                 const struct attachment *attachment)
{
    struct topic *before = map_remove(&topics->kept, name);
    struct topic_parts parts = {.name = name, .defaults = &topics->defaults};
    const struct attachment *wanted =
        str_is_null(attachment->plugin) ? NULL : attachment;

    if (before != NULL) {
        topics->digest -= topic_fingerprint(before);
        parts.partitioner = before->partitioner;
        parts.shadow = before->shadow;
    }
    if (attachment->stage == ATTACHMENT_PARTITIONER) {
        parts.partitioner = wanted;
    } else {
        parts.shadow = wanted;
    }
    if (parts.partitioner != NULL || parts.shadow != NULL) {
        struct topic *after = topic_new(&parts);

        topics->digest += topic_fingerprint(after);
        (void)map_put(&topics->kept, name, after);
    }
    topic_unref(before);
}

const struct attachment *topics_find_partitioner(const struct topics *topics,
                                                 struct str name,
                                                 enum attachment_stage stage)
{
    const struct topic *topic = topics_find(topics, name);

    topic = topic != NULL ? topic : topics_find_kept(topics, name);
    return topic == NULL ? NULL : topic_partitioner_at(topic, stage);
}

void topics_free_kept(struct topics *topics)
{
    struct str name;
    void *kept;

    for (size_t at = 0; map_next(&topics->kept, &at, &name, &kept);) {
        topic_unref(kept);
    }
    map_fini(&topics->kept);
}
