/* promote_core.c - see promote_core.h. */
#include "tools/mirror/promote_core.h"

#include "base/array.h"
#include "base/map.h"
#include "base/shell_word.h"
#include "metadata/model/pipeline_core.h"

struct judge {
    struct arena *arena;
    struct map chosen; /* a set of topics */
    struct map before; /* the first check's objects, by promote_key() */
    struct promote_verdict verdict;
};

static struct str promote_get_text(const struct judge *p,
                                   const struct jsontree *row, const char *name)
{
    return jsontree_bytes(row, name, p->arena);
}

static struct str promote_key(const struct judge *p, const struct jsontree *row)
{
    struct str topic = promote_get_text(p, row, "topic");
    struct str group = promote_get_text(p, row, "group");

    return str_is_null(group)
               ? topic
               : arena_printf(p->arena, "%s %s", topic.ptr, group.ptr);
}

/* Adds one reason, unless the topic is not chosen. */
static void promote_add_refusal(struct judge *p, struct str topic,
                                const char *word, struct str reason)
{
    if (map_find(&p->chosen, topic) != NULL) {
        *ARRAY_PUSH_LEAN(p->arena, p->verdict.refusals, p->verdict.count) =
            (struct promote_refusal){topic, word, reason};
    }
}

/* The same for a difference that the operator may have meant. */
static void promote_add_forceable(struct judge *p, struct str topic,
                                  const char *word, struct str reason)
{
    promote_add_refusal(
        p, topic, word,
        arena_printf(p->arena, "%s; or accept that with --force", reason.ptr));
}

static void promote_judge_topic(struct judge *p, struct str topic,
                                const struct jsontree *row)
{
    const struct jsontree *before = map_find(&p->before, topic);
    long long lag, partition;

    if (before == NULL || row == NULL || jsontree_number(row, "lag") < 0 ||
        promote_get_text(p, before, "problem").len > 0 ||
        promote_get_text(p, row, "problem").len > 0) {
        struct str problem =
            row == NULL ? STR_NULL : promote_get_text(p, row, "problem");

        promote_add_refusal(
            p, topic, "waiting",
            problem.len > 0
                ? problem
                : STR_LIT("it was not copying all the time; try again"));
        return;
    }
    for (const struct jsontree *at = jsontree_member(row, "warnings")->first;
         at != NULL; at = at->next) {
        if (str_eq(jsontree_member(at, "severity")->text, STR_LIT("unsafe"))) {
            promote_add_refusal(p, topic, "unsafe",
                                promote_get_text(p, at, "problem"));
        } else if (str_eq(jsontree_member(at, "cause")->text,
                          STR_LIT("no_mask"))) {
            promote_add_forceable(p, topic, "mask",
                                  promote_get_text(p, at, "problem"));
        }
    }
    lag = jsontree_number(row, "lag");
    partition = jsontree_number(row, "open_transaction");
    if (lag != 0) {
        promote_add_refusal(
            p, topic, "lag",
            arena_printf(
                p->arena,
                "the copy is behind by %lld; wait until it has caught up",
                lag));
    }
    if (jsontree_number(before, "ends") != jsontree_number(row, "ends")) {
        promote_add_refusal(
            p, topic, "writes",
            STR_LIT("the source still gets records; stop its producers"));
    }
    if (partition >= 0) {
        promote_add_refusal(
            p, topic, "transaction",
            arena_printf(p->arena,
                         "partition %lld has an open transaction at the "
                         "source; end it, or wait for its timeout",
                         partition));
    }
}

/* Without members here, its own offsets may be left from a trial. */
static const char *promote_explain_skip(const struct judge *p,
                                        const struct jsontree *row)
{
    return arena_printf(
               p->arena,
               "has its own offsets here, and would skip %lld records that it "
               "has not read at the source; if that was a trial, run `tidemark "
               "group delete %s --topic %s` here; if the group has moved here, "
               "start its consumers here, or delete it at the source",
               (long long)jsontree_number(row, "skips"),
               shell_word(p->arena, promote_get_text(p, row, "id"), "GROUP")
                   .ptr,
               promote_get_text(p, row, "read").ptr)
        .ptr;
}

static void promote_judge_group(struct judge *p, const struct jsontree *row)
{
    const struct jsontree *before = map_find(&p->before, promote_key(p, row));
    struct str member = promote_get_text(p, row, "member");
    const char *reason;

    if (!str_is_null(member)) {
        reason =
            arena_printf(p->arena, "has a member at the source (%s); stop it",
                         member.ptr)
                .ptr;
    } else if (jsontree_member(row, "is_pending")->whole) {
        reason = "has pending offsets at the source; wait for their commit";
    } else if (before == NULL || !str_eq(promote_get_text(p, before, "offsets"),
                                         promote_get_text(p, row, "offsets"))) {
        reason =
            str_is_null(pipeline_of_group(promote_get_text(p, row, "group")))
                ? "still commits at the source; stop its consumers"
                : "still commits at the source; stop the topic's producers";
    } else if (!jsontree_member(row, "is_copied")->whole) {
        reason = "has offsets that are not copied yet; try again";
    } else if (jsontree_number(row, "skips") > 0 &&
               !jsontree_member(row, "runs_here")->whole) {
        reason = promote_explain_skip(p, row);
    } else {
        return;
    }
    promote_add_refusal(p, promote_get_text(p, row, "topic"), "group",
                        arena_printf(p->arena, "\"%s\" %s",
                                     promote_get_text(p, row, "group").ptr,
                                     reason));
}

/* While a coordinator moves, the source omits its groups without an error. */
static void promote_judge_lost_groups(struct judge *p, const struct map *after)
{
    struct str key;
    void *row;

    for (size_t at = 0; map_next(&p->before, &at, &key, &row);) {
        struct str group = promote_get_text(p, row, "group");

        if (!str_is_null(group) && map_find(after, key) == NULL) {
            promote_add_refusal(
                p, promote_get_text(p, row, "topic"), "group",
                arena_printf(
                    p->arena,
                    "\"%s\" is no longer listed at the source; try again",
                    group.ptr));
        }
    }
}

/* Notes the topics and groups of a check by their keys. */
static void promote_index(struct judge *p, const struct jsontree *check,
                          struct map *index)
{
    static const char *const lists[] = {"topics", "groups"};

    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        for (struct jsontree *at = jsontree_member(check, lists[i])->first;
             at != NULL; at = at->next) {
            (void)map_put(index, promote_key(p, at), at);
        }
    }
}

struct promote_verdict promote_judge(const struct promote_input *input,
                                     struct arena *arena)
{
    struct judge p = {.arena = arena};
    struct map after = {0};

    promote_index(&p, input->before, &p.before);
    promote_index(&p, input->after, &after);
    for (size_t i = 0; i < input->count; i++) {
        const struct promote_topic *topic = &input->topics[i];

        (void)map_put(&p.chosen, topic->name, &p);
        if (topic->state != NULL) {
            promote_add_refusal(&p, topic->name, topic->state, topic->problem);
        } else {
            promote_judge_topic(&p, topic->name, map_find(&after, topic->name));
        }
        if (!str_is_null(topic->masked)) {
            promote_add_forceable(&p, topic->name, "mask", topic->masked);
        }
    }
    for (const struct jsontree *at =
             jsontree_member(input->after, "partitioners")->first;
         at != NULL; at = at->next) {
        promote_add_forceable(&p, promote_get_text(&p, at, "topic"),
                              "partitioner",
                              promote_get_text(&p, at, "problem"));
    }
    promote_judge_lost_groups(&p, &after);
    for (const struct jsontree *at =
             jsontree_member(input->after, "groups")->first;
         at != NULL; at = at->next) {
        promote_judge_group(&p, at);
    }
    map_fini(&p.chosen);
    map_fini(&p.before);
    map_fini(&after);
    return p.verdict;
}
