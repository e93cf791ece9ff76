/* schema_source.c - see schema_source.h. */
#include "tools/schema/schema_source.h"

#include "base/array.h"
#include "base/streams.h"
#include "metadata/model/registry_core.h"
#include <inttypes.h>
#include <unistd.h>

enum {
    PROGRESS_ITEMS = 500,
    ROUND_ITEMS = 500, /* Apicurio cuts its lists at 500 or 1,000 */
};

/* The distinct items of all pages of a list. */
struct listing {
    const struct jsontree **items;
    size_t count;
    enum remote_result result; /* of the first page */
};

void schema_source_progress(const char *step, size_t item, size_t count)
{
    if (isatty(STDERR_FILENO)) {
        streams_clear_line();
        if (item < count) {
            fprintf(stderr, "%s %zu of %zu", step, item, count);
            streams_control(stderr, "\r"); /* an error overwrites it */
        }
    } else if (item % PROGRESS_ITEMS == 0) {
        fprintf(stderr, "%s %zu of %zu\n", step, item, count);
    }
}

static struct str source_key(struct schema_source *source, struct str name,
                             int64_t number)
{
    return arena_printf(source->arena, "%" PRId64 " %.*s", number,
                        STR_ARG(name));
}

struct str schema_source_name(struct arena *arena, struct str subject,
                              int64_t number)
{
    return arena_printf(arena, "version %" PRId64 " of \"%.*s\"", number,
                        STR_ARG(subject));
}

void schema_source_omit(struct schema_source *source, struct str item,
                        const char *reason)
{
    *ARRAY_PUSH_LEAN(source->arena, source->omissions, source->omission_count) =
        (struct source_omission){item, reason};
}

/* Fails the command unless the last answer has the shape of the API. */
static bool source_expect(struct schema_source *source, bool is_right)
{
    if (!is_right && cli_is_ok(source->cli)) {
        schema_remote_reject(&source->remote);
        cli_fail(source->cli, "%s", source->remote.problem);
    }
    return cli_is_ok(source->cli);
}

static bool source_has_room(struct schema_source *source, size_t count)
{
    if (count >= REGISTRY_VERSIONS_MAX) {
        cli_fail(source->cli,
                 "the source has more than %d versions, which is the limit of "
                 "a cluster",
                 REGISTRY_VERSIONS_MAX);
    }
    return cli_is_ok(source->cli);
}

/* As schema_remote_get(), but the result FAILED fails the command. */
static const struct jsontree *source_get(struct schema_source *source,
                                         enum jsontree_kind kind,
                                         struct str target)
{
    const struct jsontree *tree =
        schema_remote_get(&source->remote, kind, target);

    if (source->remote.result == REMOTE_FAILED) {
        cli_fail(source->cli, "%s", source->remote.problem);
    }
    return tree;
}

/* Adds the new items of a page, and returns the length of the page. */
static size_t source_take_page(struct schema_source *source,
                               const struct jsontree *page, bool has_names,
                               struct map *seen, struct listing *list)
{
    size_t length = 0;

    for (struct jsontree *at = page->first;
         at &&
         source_expect(source, has_names ? at->text.len > 0 : at->whole > 0);
         at = at->next, length++) {
        struct str key =
            has_names ? at->text : str_sub(&at->whole, sizeof(at->whole));

        if (map_put(seen, key, at) == NULL &&
            source_has_room(source, list->count)) {
            *ARRAY_PUSH_LEAN(source->arena, list->items, list->count) = at;
        }
    }
    return length;
}

/* Lists subjects or version numbers. No registry marks a list as cut, and some
 * ignore the offset, so the list ends with a page that adds nothing. */
static struct listing source_list(struct schema_source *source,
                                  struct str target, bool has_names)
{
    const struct jsontree *page = source_get(source, JSONTREE_ARRAY, target);
    struct listing list = {.result = source->remote.result};
    struct map seen = {0};
    size_t first = source_take_page(source, page, has_names, &seen, &list);
    /* This saves most requests: a limit would have cut the longer list too. */
    bool is_whole = !has_names && first < MAX(source->longest_page, 2);

    for (size_t offset = first, known = 0; !is_whole && list.count > known;) {
        known = list.count;
        page = source_get(
            source, JSONTREE_ARRAY,
            arena_printf(source->arena, "%s%coffset=%zu&limit=%zu", target.ptr,
                         strchr(target.ptr, '?') ? '&' : '?', offset, first));
        offset += source_take_page(source, page, has_names, &seen, &list);
    }
    if (!has_names) {
        source->longest_page = MAX(source->longest_page, first);
    }
    source->may_hide |=
        first > 0 && first % ROUND_ITEMS == 0 && list.count <= first;
    map_fini(&seen);
    return list;
}

static const struct jsontree *source_get_version(struct schema_source *source,
                                                 struct str name,
                                                 int64_t number,
                                                 const char *query)
{
    struct str rest =
        arena_printf(source->arena, "/versions/%" PRId64 "%s", number, query);

    return source_get(
        source, JSONTREE_OBJECT,
        registry_script_target(source->arena, "/subjects/", name, rest.ptr));
}

/* Notes that the last request did not get an item. An item that is neither
 * listed nor served does not exist. */
static void source_miss(struct schema_source *source, struct str item,
                        bool is_listed)
{
    bool is_refused = source->remote.result == REMOTE_REFUSED;

    source->may_hide |= is_refused;
    if (is_listed || is_refused) {
        schema_source_omit(source, item, source->remote.problem);
    }
}

/* NULL: the version was requested before, or cannot be read. */
static struct source_version *source_read_version(struct schema_source *source,
                                                  struct str name,
                                                  int64_t number,
                                                  bool is_listed)
{
    struct str key = source_key(source, name, number);
    struct source_version *version;
    const struct jsontree *tree;

    if (map_find(&source->by_key, key) != NULL ||
        !source_has_room(source, map_count(&source->by_key))) {
        return NULL;
    }
    version = ARENA_NEW(source->arena, struct source_version);
    map_put(&source->by_key, key, version);
    tree =
        source_get_version(source, name, number, "?deleted=true&original=true");
    if (source->remote.result != REMOTE_FOUND) {
        version->is_blocked = true;
        source_miss(source, schema_source_name(source->arena, name, number),
                    is_listed);
        return NULL;
    }
    *version = (struct source_version){.subject = name,
                                       .number = number,
                                       .id = jsontree_number(tree, "id"),
                                       .tree = tree};
    source_expect(source, version->id >= 0);
    *ARRAY_PUSH_LEAN(source->arena, source->versions, source->version_count) =
        version;
    return version;
}

/* Returns whether the source lists the subject's versions. Not all registries
 * mark deleted versions, so it compares two lists. */
static bool source_read_versions(struct schema_source *source, struct str name)
{
    struct str target =
        registry_script_target(source->arena, "/subjects/", name, "/versions");
    struct listing all = source_list(
        source, arena_printf(source->arena, "%s?deleted=true", target.ptr),
        false);
    struct listing live =
        all.result == REMOTE_FOUND ? source_list(source, target, false) : all;

    if (all.result != REMOTE_FOUND || live.result == REMOTE_REFUSED) {
        return false;
    }
    for (size_t i = 0; i < all.count; i++) {
        struct source_version *version =
            source_read_version(source, name, all.items[i]->whole, true);

        if (version != NULL) {
            version->is_deleted = true;
        }
    }
    for (size_t i = 0; i < live.count; i++) {
        int64_t number = live.items[i]->whole;
        struct source_version *version =
            map_find(&source->by_key, source_key(source, name, number));

        if (version != NULL) {
            version->is_deleted = false;
        } else {
            source_read_version(source, name, number, true);
        }
    }
    return true;
}

static const struct jsontree *source_get_setting(struct schema_source *source,
                                                 const char *route,
                                                 struct str name)
{
    struct str target = registry_script_target(source->arena, route, name, "");
    const struct jsontree *tree = source_get(source, JSONTREE_OBJECT, target);

    if (source->remote.result == REMOTE_REFUSED) {
        schema_source_omit(source, target, source->remote.problem);
    }
    return tree;
}

static void source_read_settings(struct schema_source *source, struct str name)
{
    struct source_subject subject = {.name = name};
    const struct jsontree *mode =
        source_get_setting(source, name.len > 0 ? "/mode/" : "/mode", name);

    subject.mode = jsontree_member(mode, "mode")->text;
    subject.config =
        source_get_setting(source, name.len > 0 ? "/config/" : "/config", name);
    subject.level = jsontree_member(subject.config, "compatibilityLevel")->text;
    if (name.len > 0 && source->remote.result == REMOTE_MISSING &&
        !source->shows_unset_levels) {
        /* The subject may just have been deleted. */
        source_get(source, JSONTREE_ARRAY,
                   registry_script_target(source->arena, "/subjects/", name,
                                          "/versions"));
        source->shows_unset_levels = source->remote.result == REMOTE_FOUND;
    }
    *ARRAY_PUSH_LEAN(source->arena, source->subjects, source->subject_count) =
        subject;
}

/* Reads a subject once. Returns whether it is readable. */
static bool source_read_subject(struct schema_source *source, struct str name,
                                bool is_listed)
{
    bool *is_readable = map_find(&source->by_name, name);
    struct str item;

    if (is_readable != NULL ||
        !source_has_room(source, map_count(&source->by_name))) {
        return is_readable != NULL && *is_readable;
    }
    is_readable = ARENA_NEW(source->arena, bool);
    map_put(&source->by_name, name, is_readable);
    item = arena_printf(source->arena, "subject \"%.*s\"", STR_ARG(name));
    if (name.len > 2 && memcmp(name.ptr, ":.", 2) == 0) {
        schema_source_omit(
            source, item, "contexts have their own ids, and are not supported");
    } else if (source_read_versions(source, name)) {
        source_read_settings(source, name);
        *is_readable = true;
    } else {
        source_miss(source, item, is_listed);
    }
    source->name_count += is_listed || *is_readable;
    return *is_readable;
}

void schema_source_add(struct schema_source *source,
                       const struct jsontree *link)
{
    struct str name = jsontree_member(link, "subject")->text;
    int64_t number = jsontree_number(link, "version");
    size_t known = source->version_count;

    if (name.len > 0 && number > 0 &&
        source_read_subject(source, name, false)) {
        struct source_version *version =
            source_read_version(source, name, number, false);

        if (version != NULL) {
            source_get_version(source, name, number, "");
            version->is_deleted = source->remote.result == REMOTE_MISSING;
        }
    }
    source->may_hide |= source->version_count > known;
}

struct source_version *schema_source_find(struct schema_source *source,
                                          const struct jsontree *link)
{
    return map_find(&source->by_key,
                    source_key(source, jsontree_member(link, "subject")->text,
                               jsontree_number(link, "version")));
}

/* Appends a version after its references. The limit of versions bounds the
 * depth. */
static void source_order(struct schema_source *source,
                         struct source_version *version)
{
    const struct jsontree *at;

    if (version == NULL || version->tree == NULL || version->is_ordered) {
        return;
    }
    version->is_ordered = true;
    for (at = jsontree_member(version->tree, "references")->first; at;
         at = at->next) {
        source_order(source, schema_source_find(source, at));
    }
    *ARRAY_PUSH_LEAN(source->arena, source->versions, source->version_count) =
        version;
}

void schema_source_sort(struct schema_source *source)
{
    struct source_version **found = source->versions;
    size_t count = source->version_count;

    source->versions = NULL;
    source->version_count = 0;
    for (size_t i = 0; i < count; i++) {
        source_order(source, found[i]);
    }
}

/* Even if each subject has a level, a registry that knows defaultToGlobal
 * distinguishes a subject's level from the default. */
static void source_test_levels(struct schema_source *source)
{
    struct str level = source->subjects[0].level;
    const struct jsontree *config = schema_remote_get(
        &source->remote, JSONTREE_OBJECT,
        STR_LIT("/config/tidemark.no-such-subject?defaultToGlobal=true"));

    source->shows_unset_levels =
        level.len > 0 &&
        str_eq(jsontree_member(config, "compatibilityLevel")->text, level);
}

void schema_source_read(struct cli *cli, struct schema_source *source)
{
    struct listing names;

    *source = (struct schema_source){.cli = cli, .arena = cli->args->arena};
    schema_remote_init(&source->remote, cli);
    /* Reading may take minutes, so an unreachable broker must fail first. */
    schema_client_need(
        cli, schema_client_send(cli, "GET", STR_LIT("/mode"), STR_NULL));
    names = source_list(source, STR_LIT("/subjects?deleted=true"), true);
    if (names.result == REMOTE_REFUSED) {
        cli_fail(cli, "%s", source->remote.problem);
    }
    source_expect(source, names.result == REMOTE_FOUND);
    source_read_settings(source, STR_LIT(""));
    for (size_t i = 0; i < names.count && cli_is_ok(cli); i++) {
        schema_source_progress("reading subject", i + 1, names.count);
        source_read_subject(source, names.items[i]->text, true);
    }
    if (!source->shows_unset_levels) {
        source_test_levels(source);
    }
}

void schema_source_fini(struct schema_source *source)
{
    map_fini(&source->by_key);
    map_fini(&source->by_name);
}
