/* plan_leaks.c - collects the texts of inputs and outputs, and compares them at
 * the end, because a later record may show that a value is not a secret. */
#include "config/trial/plan_leaks.h"

#include "base/array.h"
#include "config/plan/dataflow_trace_core.h"
#include "config/plan/plan_private.h"
#include "config/plan/policy_views_core.h"

#include <ctype.h>

enum {
    LEAKS_VALUE_BYTES_MIN = 8,  /* shorter values match by chance */
    LEAKS_VALUE_BYTES_MAX = 63, /* only the start of longer ones counts */
    LEAKS_BYTES_IN_ALL = 32 << 20,
    LEAKS_ENTRY_BYTES = 64,
    LEAKS_PATH_BYTES_SHOWN = 256,
    LEAKS_WARNINGS_MAX = 5, /* for one mask and target */
};

enum leaks_part { LEAKS_VALUE, LEAKS_KEY, LEAKS_HEADER };

struct leaks_place {
    const struct dataflow_node *target; /* NULL: it is in an input */
    enum leaks_part part;
    struct str path;  /* or the header's name */
    struct str field; /* that path for hiding_covers() */
};

struct leaks_output {
    struct leaks_place place;
    struct str text;
};

struct leaks_secret {
    const struct hiding *mask;
    struct str guard; /* the topic or view with that mask */
};

/* In Avro and Protobuf, a masked field may have other names. */
static const struct mask_names *leaks_find_names(struct leaks *leaks,
                                                 struct str field)
{
    struct mask_names *names = map_find(&leaks->names, field);

    if (names == NULL) {
        const struct decoder decoder = {.registry =
                                            leaks->feed->look->registry};
        const struct mask_rule rule = {.path = field};
        struct str *copies;

        names = ARENA_NEW(&leaks->scratch, struct mask_names);
        *names = masker_names(&leaks->masker, &decoder, leaks->value, &rule);
        copies = arena_array(&leaks->scratch, names->count, sizeof(*copies));
        for (size_t i = 0; i < names->count; i++) {
            copies[i] = arena_str(&leaks->scratch, names->paths[i]);
        }
        names->paths = copies;
        (void)map_put(&leaks->names, field, names);
    }
    return names;
}

static bool leaks_covers(struct leaks *leaks, struct str field,
                         struct leaks_place at)
{
    const struct mask_names *names = at.part == LEAKS_VALUE && field.len > 0
                                         ? leaks_find_names(leaks, field)
                                         : NULL;

    for (size_t i = 0; names != NULL && i < names->count; i++) {
        if (hiding_covers(names->paths[i], at.field, names->has_struct)) {
            return true;
        }
    }
    return false;
}

static void leaks_add_input(struct leaks *leaks, struct leaks_place at,
                            struct str text)
{
    struct str start = str_sub(text.ptr, LEAKS_VALUE_BYTES_MIN);
    struct leaks_secret *secret = NULL;
    uint64_t *lengths;

    for (const struct dataflow_node *node = leaks->input; node != NULL;
         node = node->source) {
        for (size_t i = 0; i < node->masks.count; i++) {
            if (!leaks_covers(leaks, node->masks.items[i].field, at)) {
                continue;
            }
            if (!dataflow_exempts(leaks->after->auth, &leaks->feed->user,
                                  node->masks.items[i].except)) {
                return; /* the text is the mask's replacement */
            }
            secret = ARENA_NEW(&leaks->arena, struct leaks_secret);
            *secret = (struct leaks_secret){&node->masks.items[i], node->name};
        }
    }
    if (secret == NULL) {
        (void)map_put(&leaks->unmasked, text, leaks);
        return;
    }
    text.len = MIN(text.len, (size_t)LEAKS_VALUE_BYTES_MAX);
    (void)map_put(&leaks->secrets, text, secret);
    lengths = map_find(&leaks->lengths, start);
    if (lengths == NULL) {
        lengths = ARENA_NEW(&leaks->arena, uint64_t);
        (void)map_put(&leaks->lengths, start, lengths);
    }
    *lengths |= (uint64_t)1 << text.len;
}

static void leaks_add(struct leaks *leaks, struct leaks_place at,
                      struct str text)
{
    if (text.len < LEAKS_VALUE_BYTES_MIN || leaks->room <= 0) {
        return;
    }
    leaks->room -= (int64_t)(LEAKS_ENTRY_BYTES + at.path.len + text.len);
    if (at.target == NULL) {
        leaks_add_input(leaks, at, text);
        return;
    }
    for (size_t i = 0; i < at.target->masks.count; i++) {
        struct str field = at.target->masks.items[i].field;

        /* A mask that does not list its fields is trusted. */
        if (str_is_null(field) || leaks_covers(leaks, field, at)) {
            return;
        }
    }
    at.path = arena_str(&leaks->arena, at.path);
    *ARRAY_PUSH_LEAN(&leaks->arena, leaks->outputs, leaks->outputs_count) =
        (struct leaks_output){at, arena_str(&leaks->arena, text)};
}

static struct str leaks_unescape(struct jsonscan_value value,
                                 struct arena *arena)
{
    char *room;

    if (!value.is_escaped) {
        return value.text;
    }
    room = arena_array(arena, value.text.len, 1);
    return str_sub(room, jsonscan_unescape(value.text, room));
}

/* As in a mask, a path has no indexes of arrays. */
static void leaks_add_json(struct leaks *leaks, struct leaks_place at,
                           struct jsonscan *scan, struct arena *arena)
{
    struct jsonscan_level level;
    struct jsonscan_value value;

    if (!jsonscan_enter(scan, &level)) {
        if (jsonscan_read(scan, &value)) {
            leaks_add(leaks, at, leaks_unescape(value, arena));
        }
        return;
    }
    while (leaks->room > 0 && jsonscan_member(scan, &level, &value)) {
        struct leaks_place inner = at;

        if (level.is_object) {
            struct str name = leaks_unescape(value, arena);

            /* A script may use a secret as a name. */
            leaks_add(leaks, at.target ? at : (struct leaks_place){0}, name);
            inner.path =
                arena_printf(arena, "%s%s%.*s", at.path.ptr,
                             at.path.len > 0 ? "." : "", STR_ARG(name));
            inner.field = hiding_enter(at.field, name, arena);
            leaks->room -= (int64_t)inner.path.len;
        }
        leaks_add_json(leaks, inner, scan, arena);
    }
}

static void leaks_add_record(struct leaks *leaks,
                             const struct dataflow_node *target,
                             const struct record *record)
{
    struct decoder decoder = {.registry = leaks->feed->look->registry};
    struct leaks_place at = {target, LEAKS_VALUE, STR_LIT(""), STR_LIT("")};
    struct str value =
        decoder_read(&decoder, record, SCHEMA_VALUE, &leaks->scratch);
    struct record_header header;
    struct reader headers;

    leaks->value =
        decoder_identify(&decoder, record, SCHEMA_VALUE, &leaks->scratch).bytes;
    if (value.len > 0) {
        struct jsonscan scan = {.at = value.ptr, .end = value.ptr + value.len};
        struct jsonscan check = scan;
        struct jsonscan_value whole;

        /* A mask refuses or withholds a value that it cannot search. */
        if (jsonscan_read(&check, &whole) && jsonscan_ends(&check)) {
            leaks_add_json(leaks, at, &scan, &leaks->scratch);
        } else if (target == NULL || target->masks.count == 0) {
            leaks_add(leaks, at, value);
        }
    }
    at.part = LEAKS_KEY;
    leaks_add(leaks, at, record->key);
    reader_init(&headers, record->headers.ptr, record->headers.len);
    for (int32_t i = 0;
         i < record->headers_count && record_header_next(&headers, &header);
         i++) {
        leaks_add(
            leaks,
            (struct leaks_place){target, LEAKS_HEADER, header.key, STR_NULL},
            header.value);
    }
    map_fini(&leaks->names);
    arena_reset(&leaks->scratch);
}

void leaks_begin_input(struct leaks *leaks, struct str name)
{
    leaks->input = dataflow_find(&leaks->after->flow, name);
    leaks->room = LEAKS_BYTES_IN_ALL / (int64_t)leaks->feed->shares;
}

void leaks_take_input(struct leaks *leaks, const struct record *record)
{
    if (leaks->room > 0) {
        leaks_add_record(leaks, NULL, record);
    }
}

void leaks_take_output(struct leaks *leaks, struct str target,
                       const struct record *record)
{
    const struct dataflow_node *node =
        dataflow_find(&leaks->after->flow, target);

    if (node != NULL && leaks->room > 0 && map_count(&leaks->secrets) > 0) {
        leaks_add_record(leaks, node, record);
    }
}

static bool leaks_splits_number(struct str text, size_t at)
{
    return at > 0 && at < text.len &&
           isdigit((unsigned char)text.ptr[at - 1]) &&
           isdigit((unsigned char)text.ptr[at]);
}

/* Moves *at to the next secret in the text, and returns it; null: none. */
static struct str leaks_find(const struct leaks *leaks, struct str text,
                             size_t *at)
{
    for (; map_count(&leaks->secrets) > 0 &&
           *at + LEAKS_VALUE_BYTES_MIN <= text.len;
         ++*at) {
        struct str part = str_sub(text.ptr + *at, LEAKS_VALUE_BYTES_MIN);
        size_t most = MIN(text.len - *at, (size_t)LEAKS_VALUE_BYTES_MAX);
        const uint64_t *lengths = leaks_splits_number(text, *at)
                                      ? NULL
                                      : map_find(&leaks->lengths, part);

        for (; lengths != NULL && part.len <= most; part.len++) {
            if ((*lengths >> part.len & 1) != 0 &&
                (part.len == most ||
                 !leaks_splits_number(text, *at + part.len)) &&
                map_find(&leaks->secrets, part) != NULL) {
                return part;
            }
        }
    }
    return STR_NULL;
}

/* Whether the target has masks, or a reader whom the mask does not exempt. */
static bool leaks_must_hide(struct leaks *leaks,
                            const struct dataflow_node *target,
                            const struct hiding *mask)
{
    const struct auth *auth = leaks->after->auth;
    struct policy_readers all = policy_views_readers(auth, NULL, &leaks->arena);
    struct access read = {ACL_READ, ACL_TOPIC, target->name};
    bool must =
        target->masks.count > 0 || authorizer_mode(auth) != AUTH_MODE_ENFORCE;

    for (size_t i = 0; !must && i < all.count; i++) {
        const struct principal *reader = &all.items[i].principal;

        must =
            authorizer_decide(auth, reader, &read).reason == VERDICT_ALLOWED &&
            !dataflow_exempts(auth, reader, mask->except);
    }
    return must;
}

/* A name that is not from the script, the mask or the source's name may be
 * data, and becomes *. */
static const char *leaks_place_text(struct leaks_place at, struct str field,
                                    struct str source,
                                    const struct look_plugin *plugin,
                                    struct arena *arena)
{
    const char *known =
        arena_printf(arena, ".%s.%s.", source.ptr, field.ptr).ptr;
    const char *shown = "";

    if (at.path.len == 0 && at.part != LEAKS_HEADER) {
        return at.part == LEAKS_KEY ? "the key" : "the value";
    }
    for (size_t i = 0; i <= at.path.len && i < LEAKS_PATH_BYTES_SHOWN; i++) {
        struct str name = str_sub(
            at.path.ptr + i,
            strcspn(at.path.ptr + i, at.part == LEAKS_VALUE ? "." : ""));

        i += name.len;
        if (!strstr(known, arena_printf(arena, ".%.*s.", STR_ARG(name)).ptr) &&
            !plan_paths_is_in_source(plugin, name)) {
            name = STR_LIT("*");
        }
        shown = arena_printf(arena, "%s.%.*s", shown, STR_ARG(name)).ptr;
    }
    return arena_printf(arena, "%s\"%s\"",
                        at.part == LEAKS_HEADER ? "the header " : "", shown + 1)
        .ptr;
}

struct leaks_report {
    const struct look_plugin *plugin;
    struct plan_item *item;
    struct arena *arena;
    /* The number of warnings that are left for each mask and target, and the
     * places and texts so far. */
    struct map seen;
};

static void leaks_report(struct leaks *leaks, struct leaks_place at,
                         const struct leaks_secret *secret,
                         struct leaks_report *report)
{
    struct arena *arena = &leaks->arena;
    struct str field = secret->mask->field;
    struct str key = arena_printf(arena, "%s %s %s", at.target->name.ptr,
                                  secret->guard.ptr, field.ptr);
    int32_t *left = map_find(&report->seen, key);
    struct str text;

    if (left == NULL) {
        left = ARENA_NEW(arena, int32_t);
        *left = leaks_must_hide(leaks, at.target, secret->mask)
                    ? LEAKS_WARNINGS_MAX
                    : 0;
        (void)map_put(&report->seen, key, left);
    }
    if (*left == 0 ||
        map_put(&report->seen,
                arena_printf(arena, "%s\n%d%s", key.ptr, at.part, at.path.ptr),
                left) != NULL) {
        return;
    }
    --*left;
    text = arena_printf(
        report->arena,
        "the processor puts the masked \"%s\" of %s into %s of %s, where no "
        "mask hides it: leave it out in the script%s",
        field.ptr, secret->guard.ptr,
        leaks_place_text(at, field, secret->guard, report->plugin, arena),
        at.target->name.ptr,
        at.part == LEAKS_VALUE && at.path.len > 0 ? ", or mask that field there"
                                                  : "");
    if (map_put(&report->seen, text, left) == NULL) {
        plan_warn(report->arena, report->item, text);
    }
}

void leaks_warn(struct leaks *leaks, const struct look_plugin *plugin,
                struct plan_item *item, struct arena *arena)
{
    struct leaks_report report = {
        .plugin = plugin, .item = item, .arena = arena};
    struct str found;
    struct str text;
    void *unused;

    for (size_t i = 0; map_next(&leaks->unmasked, &i, &text, &unused);) {
        for (size_t at = 0; (found = leaks_find(leaks, text, &at)).len > 0;) {
            (void)map_remove(&leaks->secrets, found);
        }
    }
    for (size_t i = 0; i < leaks->outputs_count; i++) {
        text = leaks->outputs[i].text;
        for (size_t at = 0; (found = leaks_find(leaks, text, &at)).len > 0;
             at += found.len) {
            leaks_report(leaks, leaks->outputs[i].place,
                         map_find(&leaks->secrets, found), &report);
        }
    }
    map_fini(&report.seen);
}

void leaks_fini(struct leaks *leaks)
{
    map_fini(&leaks->secrets);
    map_fini(&leaks->lengths);
    map_fini(&leaks->unmasked);
    masker_fini(&leaks->masker);
    arena_reset(&leaks->arena);
}
