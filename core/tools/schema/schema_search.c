/* schema_search.c - see schema_search.h. */
#include "tools/schema/schema_search.h"

#include "base/array.h"
#include <inttypes.h>

enum {
    ID_MAX = INT32_MAX - 1,
    CLOUD_FIRST_ID = 100001, /* of Confluent Cloud */
    /* A gap may have millions of ids, so only its ends are searched. */
    REACH_IDS = 100,
    REACH_IDS_PER_VERSION = 10,
    REACH_IDS_MAX = 10000,
    PROBES_MAX = 50000,
    PROGRESS_PROBES = 1000,
    SPARE_IDS = 100000, /* also reserved if the highest id is uncertain */
};

#define LISTS_HINT                                                             \
    "raise the source's limit for lists, and use a login that may read all "   \
    "subjects"

static bool search_is_running(const struct schema_search *search)
{
    return !search->has_failed && cli_is_ok(search->source->cli);
}

/* The import still copies the versions that are known. */
static void search_fail(struct schema_search *search, const char *reason)
{
    if (search_is_running(search)) {
        schema_source_omit(
            search->source,
            STR_LIT("schemas that the source may have left out of its lists"),
            reason);
        search->source->may_hide = true;
        search->has_failed = true;
    }
}

static const struct jsontree *search_get(struct schema_search *search,
                                         enum jsontree_kind kind, int64_t id,
                                         const char *rest)
{
    struct schema_remote *remote = &search->source->remote;
    const struct jsontree *tree =
        schema_remote_get(remote, kind,
                          arena_printf(search->source->arena,
                                       "/schemas/ids/%" PRId64 "%s", id, rest));

    if (remote->result == REMOTE_FAILED) {
        search_fail(search, remote->problem);
    }
    return tree;
}

static struct search_id *search_entry(struct schema_search *search, int64_t id)
{
    struct str key = str_sub(&id, sizeof(id));
    struct search_id *entry = map_find(&search->by_id, key);

    if (entry == NULL) {
        entry = ARENA_NEW(search->source->arena, struct search_id);
        entry->id = id;
        map_put(&search->by_id, key, entry);
    }
    return entry;
}

static void search_add(struct schema_search *search, struct search_id *entry)
{
    if (!entry->exists && entry->id <= ID_MAX) {
        entry->exists = true;
        search->highest_id = MAX(search->highest_id, entry->id);
        *ARRAY_PUSH_LEAN(search->source->arena, search->found,
                         search->found_count) = entry;
    }
}

/* Returns whether the source has the id. */
static bool search_probe(struct schema_search *search, struct search_id *entry)
{
    const struct schema_remote *remote = &search->source->remote;

    if (++search->probes % PROGRESS_PROBES == 0) {
        fprintf(stderr, "looking for unlisted schemas: tried %zu ids\n",
                search->probes);
    }
    entry->tree =
        search_get(search, JSONTREE_OBJECT, entry->id, "?original=true");
    if (remote->result != REMOTE_REFUSED) {
        return remote->result == REMOTE_FOUND;
    }
    entry->refusal = remote->problem;
    if (!search->trusts_refusals) { /* the source may refuse unused ids too */
        search_get(search, JSONTREE_OBJECT, INT32_MAX, "");
        search->trusts_refusals = remote->result == REMOTE_MISSING;
    }
    if (!search->trusts_refusals &&
        (search->max_id == 0 || entry->id <= search->max_id)) {
        search_fail(search, entry->refusal);
    }
    return search->trusts_refusals;
}

static bool search_is_unsure(const struct schema_search *search)
{
    return search->source->may_hide && search->max_id == 0;
}

/* After so many missing ids in a row, a scan ends. */
static int64_t search_reach(const struct schema_search *search)
{
    int64_t wide = REACH_IDS + (int64_t)search->source->version_count *
                                   REACH_IDS_PER_VERSION;

    return search_is_unsure(search) ? MIN(wide, REACH_IDS_MAX) : REACH_IDS;
}

/* Looks for the nearest id that exists. step: 1 or -1. */
static void search_scan(struct schema_search *search, int64_t first, int step)
{
    int64_t id = first;
    int64_t left = search_reach(search);

    for (; left > 0 && id >= 1 && id <= ID_MAX && search->probes < PROBES_MAX &&
           search_is_running(search);
         left--, id += step) {
        struct search_id *entry = search_entry(search, id);

        if (!entry->exists && entry->tree == NULL &&
            search_probe(search, entry)) {
            search->source->may_hide = true;
            search_add(search, entry);
        }
        if (entry->exists || (search->max_id > 0 && id > search->max_id)) {
            return;
        }
    }
}

static void search_follow(struct schema_search *search,
                          const struct jsontree *links)
{
    for (const struct jsontree *at = links->first; at; at = at->next) {
        schema_source_add(search->source, at);
    }
}

/* Takes the ids and references of the versions that were read since the last
 * call. */
static void search_take_versions(struct schema_search *search)
{
    while (search->versions_taken < search->source->version_count) {
        const struct source_version *version =
            search->source->versions[search->versions_taken++];
        struct search_id *entry = search_entry(search, version->id);

        entry->has_version = true;
        search_add(search, entry);
        search_follow(search, jsontree_member(version->tree, "references"));
    }
}

/* Reads all versions of the new ids. A listed id needs that too, because an
 * unlisted subject may share it. */
static void search_take_ids(struct schema_search *search)
{
    while (search->ids_taken < search->found_count &&
           search_is_running(search)) {
        const struct search_id *entry = search->found[search->ids_taken++];

        schema_source_progress("reading id", search->ids_taken,
                               search->found_count);
        if (entry->refusal == NULL) {
            const struct jsontree *uses = search_get(
                search, JSONTREE_ARRAY, entry->id, "/versions?deleted=true");

            if (search->source->remote.result == REMOTE_REFUSED) {
                search->uses_refusal = search->source->remote.problem;
            }
            search->has_uses |= uses->first != NULL;
            search_follow(search, uses);
            search_take_versions(search);
        }
    }
}

static void search_read_max_id(struct schema_search *search)
{
    if (search->found_count > 0 && search_is_running(search)) {
        int64_t stated = jsontree_number(search_get(search, JSONTREE_OBJECT,
                                                    search->found[0]->id,
                                                    "?fetchMaxId=true"),
                                         "maxId");

        if (stated >= search->highest_id) {
            search->max_id = MIN(stated, ID_MAX);
        }
    }
}

static void search_scan_all(struct schema_search *search)
{
    /* The highest ids come first, in case the probes run out. */
    search_scan(search, search->highest_id + 1, 1);
    search_scan(search, search->max_id, -1);
    search_scan(search, 1, 1);
    if (search->found_count == 0) {
        search_scan(search, CLOUD_FIRST_ID, 1);
    }
    for (size_t i = 0; i < search->found_count; i++) {
        search_scan(search, search->found[i]->id + 1, 1);
        search_scan(search, search->found[i]->id - 1, -1);
        search_take_ids(search);
    }
}

static void search_set_last_id(struct schema_search *search)
{
    int64_t last = MAX(search->highest_id, search->max_id);

    last += search_is_unsure(search) ? SPARE_IDS : 0;
    search->last_id = MIN(last, ID_MAX);
}

void schema_search_run(struct schema_search *search,
                       struct schema_source *source)
{
    *search = (struct schema_search){.source = source};
    search_take_versions(search);
    search_take_ids(search);
    search_read_max_id(search);
    /* A discovery can widen the reach. No id is requested twice. */
    for (int64_t reach = 0; reach < search_reach(search);) {
        reach = search_reach(search);
        search_scan_all(search);
    }
    if (search->probes >= PROBES_MAX && source->may_hide) {
        search_fail(search, "there are too many ids to try: " LISTS_HINT);
    } else if (!search->has_uses && source->may_hide) {
        search_fail(search,
                    "it does not name the subjects of an id: " LISTS_HINT);
    } else if (search->has_uses && search->uses_refusal != NULL) {
        search_fail(search, search->uses_refusal);
    }
    search->reach = search_is_unsure(search) ? search_reach(search) : 0;
    for (size_t i = 0; i < search->found_count; i++) {
        if (!search->found[i]->has_version) {
            *ARRAY_PUSH_LEAN(source->arena, search->strays,
                             search->stray_count) = search->found[i];
        }
    }
    search_set_last_id(search);
    map_fini(&search->by_id);
}

void schema_search_recheck(struct schema_search *search)
{
    struct search_id next = {.id = MAX(search->highest_id, search->max_id) + 1};

    if (search_is_running(search) && search_probe(search, &next)) {
        schema_source_omit(
            search->source,
            arena_printf(search->source->arena, "the ids from %" PRId64,
                         next.id),
            "they were registered during the import: stop "
            "registrations at the source, and run the import again");
        search->highest_id = next.id;
        search->max_id = 0; /* it is out of date */
        search->source->may_hide = true;
    }
    search_set_last_id(search);
}
