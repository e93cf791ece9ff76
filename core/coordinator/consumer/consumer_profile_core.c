/* consumer_profile_core.c - copies and compares the profiles of members. */
#include "coordinator/consumer/consumer_private.h"

#include "plugin/tm/seating_core.h"

/* Covers the numbers of a stored member, and the lengths of its texts. */
enum { CONSUMER_PROFILE_HEAD_BYTES = 64 };

static const size_t consumer_texts[] = {
    offsetof(struct consumer_profile, id),
    offsetof(struct consumer_profile, instance_id),
    offsetof(struct consumer_profile, rack),
    offsetof(struct consumer_profile, client.id),
    offsetof(struct consumer_profile, client.host),
    offsetof(struct consumer_profile, client.principal),
    offsetof(struct consumer_profile, assignor),
    offsetof(struct consumer_profile, expression),
    offsetof(struct consumer_profile, protocol),
};

static struct str *consumer_profile_text(const struct consumer_profile *profile,
                                         size_t i)
{
    return (void *)((char *)profile + consumer_texts[i]);
}

size_t consumer_profile_bytes(const struct consumer_profile *profile)
{
    size_t bytes = CONSUMER_PROFILE_HEAD_BYTES;

    for (size_t i = 0; i < ARRAY_COUNT(consumer_texts); i++) {
        bytes += consumer_profile_text(profile, i)->len;
    }
    for (int32_t i = 0; i < profile->names_count; i++) {
        bytes += sizeof(struct str) + profile->names[i].len;
    }
    return bytes;
}

bool consumer_profile_is_storable(const struct consumer_profile *profile)
{
    size_t longest = 0;

    for (size_t i = 0; i < ARRAY_COUNT(consumer_texts); i++) {
        longest = MAX(longest, consumer_profile_text(profile, i)->len);
    }
    for (int32_t i = 0; i < profile->names_count; i++) {
        longest = MAX(longest, profile->names[i].len);
    }
    return longest <= INT16_MAX;
}

static struct str consumer_profile_put(struct str text, char **at)
{
    if (!str_is_null(text)) {
        text.ptr = memcpy(*at, text.ptr, text.len);
        *at += text.len;
    }
    return text;
}

struct consumer_profile
consumer_profile_copy(const struct consumer_profile *profile, void *block)
{
    struct consumer_profile copy = *profile;
    struct str *names = block;
    char *at = (char *)(names + profile->names_count);

    for (int32_t i = 0; i < profile->names_count; i++) {
        names[i] = consumer_profile_put(profile->names[i], &at);
    }
    copy.names = names;
    for (size_t i = 0; i < ARRAY_COUNT(consumer_texts); i++) {
        struct str *text = consumer_profile_text(&copy, i);

        *text = consumer_profile_put(*text, &at);
    }
    return copy;
}

bool consumer_profile_subscribes_alike(const struct consumer_profile *a,
                                       const struct consumer_profile *b)
{
    if (a->names_count != b->names_count) {
        return false;
    }
    for (int32_t i = 0; a->names != b->names && i < a->names_count; i++) {
        if (!str_eq(a->names[i], b->names[i])) {
            return false;
        }
    }
    return str_eq(a->expression, b->expression);
}

bool consumer_profile_eq(const struct consumer_profile *a,
                         const struct consumer_profile *b)
{
    for (size_t i = 0; i < ARRAY_COUNT(consumer_texts); i++) {
        if (!str_eq(*consumer_profile_text(a, i),
                    *consumer_profile_text(b, i))) {
            return false;
        }
    }
    return a->session_timeout_ms == b->session_timeout_ms &&
           a->rebalance_timeout_ms == b->rebalance_timeout_ms &&
           consumer_profile_subscribes_alike(a, b);
}

void consumer_profile_set_names(struct consumer_profile *profile,
                                const struct str *names, int32_t count,
                                struct arena *arena)
{
    struct str *sorted = arena_array(arena, (size_t)count, sizeof(*sorted));
    int32_t kept = 0;

    for (int32_t i = 0; i < count; i++) {
        sorted[i] = names[i];
    }
    seating_sort(sorted, count, sizeof(*sorted));
    for (int32_t i = 0; i < count; i++) {
        if (kept == 0 || !str_eq(sorted[kept - 1], sorted[i])) {
            sorted[kept++] = sorted[i];
        }
    }
    profile->names = sorted;
    profile->names_count = kept;
}
