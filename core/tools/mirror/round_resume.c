/* round_resume.c - decides by their records whether copies may go on.
 *
 * A copy of another cluster id waits for `mirror resume`. A copy that has
 * stopped because of the source's history is compared whenever that may have
 * changed: the source may have run on a wrong disk for a while. */
#include "tools/mirror/round_private.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "tools/client/fetch_once.h"
#include "tools/client/place.h"
#include "tools/mirror/last_records_core.h"

#include <inttypes.h>

enum {
    RESUME_ROUND_MS = 500,    /* then the next round goes on */
    RESUME_COMMAND_MS = 5000, /* the same for `mirror resume` */
    RESUME_AGAIN_MS = 600000, /* for a source that looks unchanged */
    RESUME_FETCH_BYTES = 1 << 20,
    RESUME_EMPTY_ANSWERS_MAX = 5, /* a quota empties some */
};

struct resume_side {
    struct client *client;
    const struct metadata_response_topic *topic;
    int64_t *first;
    int64_t *end;
};

struct resume {
    struct round *round;
    const struct mirror_topic *copy;
    struct resume_side ours;
    struct resume_side theirs;
    struct arena arena;
    struct why why;
};

static enum err resume_find_ends(struct resume *r, struct resume_side *side)
{
    size_t count = (size_t)side->topic->partitions_count;
    enum err err;

    side->first = arena_array(&r->arena, count, sizeof(int64_t));
    side->end = arena_array(&r->arena, count, sizeof(int64_t));
    err = place_find_once(
        side->client,
        &(struct place_topic){.topic = side->topic, .offsets = side->first}, 1,
        PLACE_FIRST, &r->arena, &r->why);
    err = err ? err
              : place_find_once(side->client,
                                &(struct place_topic){.topic = side->topic,
                                                      .offsets = side->end},
                                1, PLACE_END, &r->arena, &r->why);
    for (size_t i = 0; !err && i < count; i++) {
        if (side->first[i] < 0 || side->end[i] < 0) {
            err = why_set(&r->why, ERR_BUSY, "partition %zu has no leader", i);
        }
    }
    return err == ERR_INVALID ? ERR_BUSY : err;
}

static enum err resume_read(struct resume *r, const struct resume_side *side,
                            int32_t p, struct last_records *out)
{
    struct fetch_once fetch = {
        side->topic->partitions[p].leader_id, side->topic->name, p,
        MAX(out->first, side->first[p]), .max_bytes = RESUME_FETCH_BYTES};
    enum err err = ERR_NONE;

    for (int empty = 0; !err && fetch.offset < out->first + out->count;) {
        struct arena arena = {0};
        int64_t next;

        err = fetch_once(side->client, &fetch, &arena, &r->why);
        next = err ? -1 : last_records_note(out, fetch.batches);
        out->is_masked |= fetch.is_masked;
        empty = next > fetch.offset ? 0 : empty + 1;
        fetch.offset = MAX(fetch.offset, next);
        if (!err && empty == RESUME_EMPTY_ANSWERS_MAX) {
            err = why_set(&r->why, ERR_BUSY,
                          "offset %" PRId64 " cannot be read", fetch.offset);
        }
        arena_reset(&arena);
    }
    return err == ERR_INVALID ? ERR_BUSY : err;
}

/* ERR_INVALID: it differs. Any other error leaves the question open. */
static enum err resume_compare_partition(struct resume *r, int32_t p)
{
    struct last_records *sides = mem_zalloc(2 * sizeof(*sides));
    int64_t end = r->ours.end[p];
    enum err err = ERR_NONE;

    sides[0].first = MAX(r->ours.first[p], end - LAST_RECORDS_MAX);
    sides[0].count = (int32_t)MAX(end - sides[0].first, 0);
    sides[1].first = sides[0].first;
    sides[1].count = sides[0].count;
    sides[0].is_masked = r->copy->facts[p].is_masked;
    if (r->theirs.end[p] < end) {
        err = why_set(&r->why, ERR_INVALID,
                      "it ends before offset %" PRId64 ", where the copy ends",
                      end);
    } else if (sides[0].count == 0 && r->theirs.first[p] < end &&
               !r->round->is_resume) {
        err = why_set(&r->why, ERR_INVALID,
                      "the copy has no record left to compare");
    }
    err = err ? err : resume_read(r, &r->ours, p, &sides[0]);
    err = err ? err : resume_read(r, &r->theirs, p, &sides[1]);
    err = err ? err : last_records_compare(&sides[0], &sides[1], &r->why);
    mem_free(sides);
    return err ? why_wrap(&r->why, err,
                          err == ERR_INVALID ? "partition %d: " MIRROR_REPLACED
                                             : "partition %d",
                          p)
               : ERR_NONE;
}

/* Finds the ends of both sides. ERR_INVALID: the source has no such topic. */
static enum err resume_look(struct resume *r)
{
    const struct metadata_response_topic *source = r->theirs.topic;
    struct uuid source_id = r->copy->config.source_id;
    struct metadata_response here;
    enum err err;

    if (source == NULL || !round_sort_partitions(source) ||
        source->partitions_count < r->copy->partitions_count) {
        return why_set(
            &r->why, ERR_INVALID,
            MIRROR_REPLACED
            ": it shows the mirror no such topic, or fewer partitions");
    }
    if (!uuid_is_zero(source_id) && !uuid_eq(source_id, source->topic_id)) {
        return why_set(&r->why, ERR_INVALID, MIRROR_ANEW);
    }
    err = client_metadata(r->round->local,
                          &(struct client_topics){&r->copy->name, .count = 1},
                          &r->arena, &here, &r->why);
    if (err || here.topics_count != 1 || !round_sort_partitions(here.topics) ||
        here.topics->partitions_count != r->copy->partitions_count) {
        return why_set(&r->why, ERR_BUSY, "the topic is changing here");
    }
    r->ours.topic = here.topics;
    err = resume_find_ends(r, &r->ours);
    return err ? err : resume_find_ends(r, &r->theirs);
}

/* False if the source looks as it did at a recent comparison. */
static bool resume_is_due(struct resume *r, struct str *key)
{
    uint64_t *look = ARENA_NEW(&r->arena, uint64_t);

    fingerprint_uuid(look, r->copy->id);
    fingerprint_text(look, r->copy->config.reason);
    for (int32_t p = 0; p < r->copy->partitions_count; p++) {
        fingerprint_int(look, r->theirs.topic->partitions[p].leader_epoch);
        fingerprint_int(look, r->theirs.end[p] < r->ours.end[p]);
    }
    *key = str_sub(look, sizeof(*look));
    return r->round->is_resume || map_find(&r->round->compared, *key) == NULL;
}

static enum err resume_store(struct resume *r)
{
    const struct mirror_topic *copy = r->copy;
    struct command_note_copies facts = {
        .is_resume = true,
        .partitions = arena_array(&r->arena, (size_t)copy->partitions_count,
                                  sizeof(*facts.partitions)),
        .partitions_count = copy->partitions_count};
    struct str cluster_id = r->round->metadata.cluster_id;
    enum err err;

    for (int32_t p = 0; p < copy->partitions_count; p++) {
        facts.partitions[p] = mirror_facts_none(copy->id, p);
        facts.partitions[p].cluster_id =
            cluster_id.len > 0 ? cluster_id : STR_LIT("");
    }
    err = mirror_store_command(
        &(struct command){.type = COMMAND_NOTE_COPIES, .note_copies = facts},
        &r->why);
    if (!err && copy->config.state == MIRROR_STOPPED) {
        err = mirror_set_stop(copy->name, copy->id, NULL, &r->why);
    }
    if (!err) {
        mirror_log(TRACE_INFO,
                   "topic \"%s\" is copied again, because the source has its "
                   "last records",
                   copy->name.ptr);
    }
    return err ? ERR_BUSY : ERR_NONE;
}

static void resume_tell(struct round *round, struct str topic, enum err err,
                        const char *reason)
{
    JSON_ADD(&round->resumed,
             JSON_OBJECT(NULL, JSON_TEXT("topic", topic),
                         JSON_WORD("result", !err                 ? "resumed"
                                             : err == ERR_INVALID ? "stopped"
                                                                  : "unknown"),
                         JSON_WORD("reason", err ? reason : NULL)));
}

static void resume_topic(struct round *round, const struct mirror_topic *copy,
                         const struct metadata_response_topic *source)
{
    struct resume r = {round,
                       copy,
                       {.client = round->local},
                       {.client = round->source, .topic = source},
                       .why = {""}};
    enum err err = resume_look(&r);
    struct str key = STR_NULL;
    struct why why;

    if (!err && !resume_is_due(&r, &key)) {
        arena_reset(&r.arena);
        return;
    }
    for (int32_t p = 0; !err && p < copy->partitions_count; p++) {
        err = resume_compare_partition(&r, p);
    }
    err = err ? err : resume_store(&r);
    if (key.len > 0 && (!err || err == ERR_INVALID)) {
        (void)map_put(&round->compared, key, round);
    }
    if (err == ERR_INVALID && copy->config.state == MIRROR_COPYING &&
        mirror_set_stop(copy->name, copy->id, r.why.text, &why)) {
        r.why = why;
        err = ERR_BUSY;
    }
    resume_tell(round, copy->name, err, r.why.text);
    arena_reset(&r.arena);
}

static bool resume_has_words(struct str text, const char *words)
{
    return text.len > 0 &&
           memmem(text.ptr, text.len, words, strlen(words)) != NULL;
}

static bool resume_is_wanted(const struct round *round,
                             const struct mirror_topic *copy)
{
    bool is_foreign =
        !str_is_null(mirror_other_cluster(copy, round->metadata.cluster_id));

    if (copy->config.state == MIRROR_COPYING) {
        return is_foreign && round->is_resume;
    }
    return copy->config.state == MIRROR_STOPPED &&
           (round->is_resume || !is_foreign) &&
           (resume_has_words(copy->config.reason, MIRROR_REPLACED) ||
            resume_has_words(copy->config.reason, MIRROR_ANEW));
}

/* The copies that wait come first, because they hold up the whole mirror. If
 * the time ends, the next round begins with the topic that was left out. */
static void resume_all(struct round *round)
{
    const struct mirror_listing *listing = &round->listing;
    int64_t deadline_ms =
        client_now_ms() +
        (round->is_resume ? RESUME_COMMAND_MS : RESUME_ROUND_MS);
    size_t first = round->compared_next;
    struct map sources = {0};
    bool is_late = false;

    for (size_t i = 0; i < 2 * listing->topics_count; i++) {
        size_t at = (first + i) % listing->topics_count;
        const struct mirror_topic *copy = &listing->topics[at];

        if ((copy->config.state == MIRROR_COPYING) !=
                (i < listing->topics_count) ||
            !resume_is_wanted(round, copy) ||
            !mirror_chooses(round->mirror->setting, copy->name)) {
            continue;
        }
        if (!is_late && client_now_ms() >= deadline_ms) {
            is_late = true;
            round->compared_next = at;
        }
        if (is_late) {
            resume_tell(round, copy->name, ERR_BUSY,
                        "other topics took the time, so run the command again");
            continue;
        }
        for (int32_t t = (int32_t)map_count(&sources);
             t < round->metadata.topics_count; t++) {
            (void)map_put(&sources, round->metadata.topics[t].name,
                          &round->metadata.topics[t]);
        }
        resume_topic(round, copy, map_find(&sources, copy->name));
    }
    map_fini(&sources);
}

enum err round_check_history(struct round *round, struct why *why)
{
    struct str cluster_id = round->metadata.cluster_id;
    enum err err;

    if (!round->listing.stores_facts) {
        return ERR_NONE;
    }
    if (client_now_ms() >= round->compared_until_ms) {
        round->compared_until_ms = client_now_ms() + RESUME_AGAIN_MS;
        map_fini(&round->compared);
    }
    resume_all(round);
    err = mirror_list(&round->listing, why);
    for (size_t i = 0; !err && i < round->listing.topics_count; i++) {
        const struct mirror_topic *copy = &round->listing.topics[i];
        struct str stored = mirror_other_cluster(copy, cluster_id);

        if (copy->config.state == MIRROR_COPYING && !str_is_null(stored) &&
            mirror_chooses(round->mirror->setting, copy->name)) {
            err = mirror_refuse_cluster(round->mirror, stored, cluster_id, why);
        }
    }
    return err;
}
