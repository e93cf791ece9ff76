/* topics_views_core.c - finds the views of a topic, and checks whether a view
 * may be created or its topic deleted. A part of topics_core.c. */
#include "metadata/model/topics_private.h"

#include "metadata/model/label_core.h"

#include <stdlib.h>
#include <string.h>

static int views_compare(const void *a, const void *b)
{
    return str_cmp((*(struct topic *const *)a)->name,
                   (*(struct topic *const *)b)->name);
}

size_t topics_views_of(const struct topics *topics, const struct topic *topic,
                       struct arena *arena, struct topic ***out)
{
    struct topic *view;
    size_t count = 0;

    for (size_t at = 0; topics_next_view(topics, &at, &view);) {
        count += str_eq(view->view_of, topic->name);
    }
    *out = (struct topic **)arena_array(arena, count, sizeof(struct topic *));
    if (count == 0) {
        return 0;
    }
    for (size_t at = 0, i = 0; topics_next_view(topics, &at, &view);) {
        if (str_eq(view->view_of, topic->name)) {
            (*out)[i++] = view;
        }
    }
    qsort((void *)*out, count, sizeof(struct topic *), views_compare);
    return count;
}

/* The broker creates such topics later, and must find their names free. */
static bool views_name_is_internal(struct str name)
{
    return (name.len >= 2 && memcmp(name.ptr, "__", 2) == 0) ||
           !str_is_null(topic_name_without_dlq(name));
}

static enum err views_check_name(const struct topics *topics, struct str name,
                                 struct str from, struct why *why)
{
    const struct topic *now = topics_find(topics, name);

    if (views_name_is_internal(name)) {
        return why_set(why, ERR_INVALID_TOPIC_EXCEPTION,
                       "a view cannot be named \"%.*s\": names that begin with "
                       "\"__\" or end in \".dlq\" are for the broker's topics",
                       STR_ARG(name));
    }
    if (now == NULL) {
        return topics_check_name(topics, name, why);
    }
    if (!topic_is_view(now)) {
        return why_set(why, ERR_TOPIC_ALREADY_EXISTS,
                       "\"%s\" is a topic: choose another name for the view, "
                       "or delete the topic first",
                       now->name.ptr);
    }
    if (!str_eq(now->view_of, from)) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "view \"%s\" reads \"%s\", and its committed offsets do "
                       "not fit another topic: choose another name for the "
                       "view, or delete it first",
                       now->name.ptr, now->view_of.ptr);
    }
    return ERR_NONE;
}

enum err topics_check_view(const struct topics *topics, struct str name,
                           struct str from, struct why *why)
{
    const struct topic *source = topics_find(topics, from);
    enum err err = views_check_name(topics, name, from, why);

    if (err != ERR_NONE) {
        return err;
    }
    if (source == NULL || source->is_lanes) {
        return why_set(why, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                       "view \"%.*s\" reads \"%.*s\", which does not exist: "
                       "create that topic first",
                       STR_ARG(name), STR_ARG(from));
    }
    if (topic_is_view(source)) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "view \"%.*s\" cannot read the view \"%s\": read its "
                       "source \"%s\" instead",
                       STR_ARG(name), source->name.ptr, source->view_of.ptr);
    }
    return ERR_NONE;
}

enum err topics_check_deletion(const struct topics *topics,
                               const struct topic *topic, struct why *why)
{
    struct arena arena = {0};
    struct topic **views;
    size_t count = topic_is_view(topic)
                       ? 0
                       : topics_views_of(topics, topic, &arena, &views);

    arena_reset(&arena);
    if (topic_is_protected(topic)) {
        return why_set(why, ERR_POLICY_VIOLATION, LABEL_PROTECTED);
    }
    if (count == 0) {
        return ERR_NONE;
    }
    /* The caller may have no right to see the names of the views. */
    return why_set(why, ERR_POLICY_VIOLATION,
                   "it has %zu view%s, which must be deleted first: see "
                   "`tidemark topic describe %s`",
                   count, count == 1 ? "" : "s", topic->name.ptr);
}
