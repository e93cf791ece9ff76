/* declared_core.c - fingerprints of declarations, and the format of their file:
 *
 *   u32 CRC-32C of the rest, u32 version, 22 bytes cluster id,
 *   then for each entry: u64 key, u64 fingerprint, u64 since
 *
 * A change that gives an existing config another fingerprint must raise
 * DECLARED_VERSION, or use declared_add_upgraded(). Otherwise an upgrade would
 * look like an edit. */
#include "config/plan/declared_core.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "base/fingerprint.h"
#include "config/plan/policy_core.h"
#include "config/settings/settings_alerts.h"
#include "config/settings/settings_schemas.h"
#include "wire/reader.h"
#include "wire/writer.h"

#include <stdlib.h>

enum {
    DECLARED_VERSION = 1,
    DECLARED_CRC_BYTES = 4,
    DECLARED_HEAD_BYTES = DECLARED_CRC_BYTES + 4 + CLUSTER_ID_BYTES,
    DECLARED_ENTRY_BYTES = 24,
    DECLARED_MISSING_MAX = 100000, /* entries that the config no longer has */
    DECLARED_ABSENT = 1,           /* the fingerprint of state = "absent" */
    /* The fingerprints of DECLARED_POLICY. */
    DECLARED_IN_FILE = 2,
    DECLARED_REVOKED = 3, /* it has left the file, which revokes it */
    DECLARED_AWAY = 4,    /* it has left the file, without any effect */
};

struct declared_builder {
    const struct declared *before;
    const struct auth *auth;
    uint64_t index;
    struct declared next;
    size_t capacity;
    struct map skipped; /* names of topics with a plugin that failed to load */
};

static uint64_t declared_key(struct str topic, enum declared_part part)
{
    uint64_t key = 0;

    fingerprint_text(&key, topic);
    fingerprint_int(&key, part);
    return key;
}

static int declared_order(const void *a, const void *b)
{
    const struct declared_entry *left = a;
    const struct declared_entry *right = b;

    return (left->key > right->key) - (left->key < right->key);
}

static const struct declared_entry *
declared_find(const struct declared *declared, uint64_t key)
{
    struct declared_entry wanted = {.key = key};

    return declared->count == 0
               ? NULL
               : bsearch(&wanted, declared->entries, declared->count,
                         sizeof(wanted), declared_order);
}

uint64_t declared_since(const struct declared *declared, struct str topic,
                        enum declared_part part)
{
    const struct declared_entry *entry =
        declared_find(declared, declared_key(topic, part));

    return entry == NULL ? 0 : entry->since;
}

bool declared_policy_since(const struct declared *declared,
                           const struct auth_change *change, uint64_t *since)
{
    struct arena arena = {0};
    struct str key = wanted_key(change, &arena);
    const struct declared_entry *entry =
        declared_find(declared, declared_key(key, DECLARED_POLICY));

    *since = entry == NULL
                 ? 0
                 : MAX(entry->since,
                       declared_since(declared, key, DECLARED_POLICY_VALUE));
    arena_reset(&arena);
    return entry != NULL;
}

bool declared_policy_is_revoked(const struct declared *declared,
                                const struct auth_change *change)
{
    struct arena arena = {0};
    const struct declared_entry *entry = declared_find(
        declared, declared_key(wanted_key(change, &arena), DECLARED_POLICY));

    arena_reset(&arena);
    return entry != NULL && entry->fingerprint == DECLARED_REVOKED;
}

static void declared_push(struct declared_builder *builder,
                          struct declared_entry entry)
{
    struct declared *next = &builder->next;

    *ARRAY_PUSH(NULL, next->entries, next->count, builder->capacity) = entry;
}

/* fingerprint 0: a plugin failed to load, which does not count as an edit. If
 * it was never readable, its correction counts as an edit of the source only.
 */
static void declared_add(struct declared_builder *builder, struct str topic,
                         enum declared_part part, uint64_t fingerprint)
{
    struct declared_entry entry = {declared_key(topic, part), fingerprint, 0};
    const struct declared_entry *old =
        declared_find(builder->before, entry.key);
    bool is_source = part == DECLARED_PARTITIONER_SOURCE ||
                     (part >= DECLARED_LINEUP_SOURCE &&
                      part != DECLARED_SHADOW && part < DECLARED_POLICY);

    if (old != NULL && (fingerprint == 0 || fingerprint == old->fingerprint)) {
        entry = *old;
    } else if (old == NULL ? builder->before->is_known
                           : old->fingerprint != DECLARED_AWAY &&
                                 (old->fingerprint != 0 || is_source)) {
        entry.since = part >= DECLARED_SUBJECT_SCHEMA ? builder->next.revision
                                                      : builder->index;
    } else if (old != NULL) {
        entry.since = old->since;
    }
    declared_push(builder, entry);
}

/* former: the fingerprint with the defaults of 0.11. If the last read gave
 * that one, the declaration keeps its index. Both are mixed, so that it counts
 * as an edit to write out a default. */
static void declared_add_upgraded(struct declared_builder *builder,
                                  struct str topic, enum declared_part part,
                                  uint64_t fingerprint, uint64_t former)
{
    uint64_t key = declared_key(topic, part);
    const struct declared_entry *old = declared_find(builder->before, key);

    if (fingerprint != former) {
        fingerprint_int(&fingerprint, (int64_t)former);
    }
    if (old != NULL && old->fingerprint == former) {
        declared_push(builder,
                      (struct declared_entry){key, fingerprint, old->since});
    } else {
        declared_add(builder, topic, part, fingerprint);
    }
}

static uint64_t declared_hash_source(const struct plugin_source_file *files,
                                     int32_t count)
{
    uint64_t hash = 0;

    for (int32_t i = 0; i < count; i++) {
        fingerprint_text(&hash, plugin_source_code(&files[i]));
    }
    return hash;
}

static void declared_hash_settings(uint64_t *hash,
                                   const struct attachment_spec *spec)
{
    fingerprint_text(hash, spec->pattern);
    if (spec->stage == ATTACHMENT_ROUTER) {
        fingerprint_text(hash, spec->queue);
    }
    fingerprint_text(hash, spec->plugin);
    fingerprint_text(hash, spec->options);
    for (const struct attachment_setting *at = attachment_settings;
         at->name != NULL; at++) {
        struct str value = attachment_spec_get(spec, at);

        if (!at->is_optional || !str_is_null(value)) {
            fingerprint_text(hash, value);
        }
    }
}

/* Adds the part and its source. lineup: NULL if the settings have none.
 * definition, former_definition: null, except for a view or a pipeline. */
static void declared_add_plugins(struct declared_builder *builder,
                                 struct str topic, enum declared_part part,
                                 const struct settings_lineup *lineup,
                                 struct str definition,
                                 struct str former_definition)
{
    uint64_t settings = 0;
    uint64_t former = 0;
    uint64_t source = 0;

    if (lineup != NULL) {
        fingerprint_int(&settings, lineup->dead_letter_retention_ms);
        former = settings;
        /* A call of tm.dead_letter in the source sets this too. */
        fingerprint_int(&source, lineup->has_dead_letters);
        for (int32_t i = 0; i < lineup->count; i++) {
            const struct attachment_spec *spec = &lineup->items[i].spec;
            struct settings_plugin old =
                settings_plugin_former(&lineup->items[i]);
            uint64_t code =
                declared_hash_source(spec->files, spec->files_count);

            declared_hash_settings(&settings, spec);
            declared_hash_settings(&former, &old.spec);
            fingerprint_int(&source, (int64_t)code);
            if (part == DECLARED_LINEUP) {
                declared_add(builder, topic, declared_item_source(i), code);
            }
        }
        if (!str_is_null(definition)) {
            fingerprint_text(&settings, definition);
            fingerprint_text(&former, former_definition);
        }
    } else if (map_find(&builder->skipped, topic) == NULL) {
        return;
    }
    declared_add_upgraded(builder, topic, part, settings, former);
    declared_add(builder, topic, declared_source_of(part), source);
}

static void declared_add_topic(struct declared_builder *builder,
                               const struct settings_topic *topic)
{
    struct settings_lineup partitioner = {.items = topic->partitioner,
                                          .count = 1};
    struct settings_lineup shadow = {.items = topic->shadow, .count = 1};
    struct str name = str_of(topic->name);
    uint64_t hash = 0;

    if (topic->absent) {
        declared_add(builder, name, DECLARED_TOPIC, DECLARED_ABSENT);
        return;
    }
    fingerprint_int(&hash, topic->partitions);
    fingerprint_int(&hash, topic->replication_factor);
    for (size_t i = 0; i < topic->configs.count; i++) {
        uint64_t config = 0;

        fingerprint_text(&config, str_of(topic->configs.items[i].name));
        fingerprint_text(&config, str_of(topic->configs.items[i].value));
        hash += config; /* their order does not matter */
    }
    declared_add(builder, name, DECLARED_TOPIC, hash);
    declared_add_plugins(builder, name, DECLARED_PARTITIONER,
                         topic->partitioner == NULL ? NULL : &partitioner,
                         STR_NULL, STR_NULL);
    declared_add_plugins(builder, name, DECLARED_SHADOW,
                         topic->shadow == NULL ? NULL : &shadow, STR_NULL,
                         STR_NULL);
    declared_add_plugins(builder, name, DECLARED_LINEUP, topic->serializers,
                         STR_NULL, STR_NULL);
}

/* Adds a view or a pipeline. former: as in struct settings_view. */
static void declared_add_definition(struct declared_builder *builder,
                                    struct str name, bool is_absent,
                                    struct str definition, struct str former,
                                    const struct settings_lineup *plugins)
{
    uint64_t hash = 0;
    uint64_t former_hash = 0;

    if (is_absent) {
        declared_add(builder, name, DECLARED_TOPIC, DECLARED_ABSENT);
        return;
    }
    former = str_is_null(former) ? definition : former;
    fingerprint_text(&hash, definition);
    fingerprint_text(&former_hash, former);
    declared_add_upgraded(builder, name, DECLARED_TOPIC, hash, former_hash);
    declared_add_plugins(builder, name, DECLARED_LINEUP, plugins, definition,
                         former);
}

static void declared_add_subject(struct declared_builder *builder,
                                 const struct settings_subject *subject)
{
    uint64_t schema = 0;
    uint64_t level = 0;
    uint64_t mode = 0;

    fingerprint_int(&schema, subject->type);
    fingerprint_text(&schema, subject->schema);
    for (size_t i = 0; i < subject->references_count; i++) {
        fingerprint_text(&schema, subject->references[i].name);
        fingerprint_text(&schema, subject->references[i].subject);
        fingerprint_int(&schema, subject->references[i].version);
    }
    fingerprint_text(&level, subject->compatibility);
    fingerprint_text(&mode, subject->mode);
    declared_add(builder, subject->name, DECLARED_SUBJECT_SCHEMA, schema);
    declared_add(builder, subject->name, DECLARED_SUBJECT_LEVEL, level);
    declared_add(builder, subject->name, DECLARED_SUBJECT_MODE, mode);
}

static void declared_add_alert(struct declared_builder *builder,
                               const struct alert_rule *rule)
{
    uint64_t hash = 0;

    fingerprint_text(&hash, rule->sql);
    fingerprint_int(&hash, rule->every_ms);
    fingerprint_int(&hash, rule->after_ms);
    declared_add(builder, rule->name, DECLARED_ALERT,
                 str_is_null(rule->sql) ? DECLARED_ABSENT : hash);
}

static void declared_add_policy(struct declared_builder *builder,
                                const struct wanted_item *item)
{
    const struct auth_change *change = &item->change;
    struct arena arena = {0};
    struct str key;
    uint64_t hash = 0;

    /* A default without effect must not make a lower mode look new later. */
    if (change->kind == AUTH_SET_MODE && !change->origin.is_declared &&
        change->mode == builder->auth->mode) {
        return;
    }
    key = wanted_key(change, &arena);
    declared_add(builder, key, DECLARED_POLICY, DECLARED_IN_FILE);
    if (change->kind != AUTH_ADD_ACL) {
        fingerprint_int(&hash, change->kind);
        fingerprint_int(&hash, change->mode);
        fingerprint_int(&hash, change->origin.is_declared);
        fingerprint_int(&hash, change->quota.produce);
        fingerprint_int(&hash, change->quota.consume);
        fingerprint_int(&hash, (int64_t)item->password_hash);
        declared_add(builder, key, DECLARED_POLICY_VALUE, hash);
    }
    arena_reset(&arena);
}

static void declared_sort(struct declared *declared)
{
    if (declared->count > 0) {
        qsort(declared->entries, declared->count, sizeof(*declared->entries),
              declared_order);
    }
}

/* A stored right that has just left the file is revoked. That is an edit, and
 * so is its return. Items that were already gone or that stay are only away. */
static void declared_mark_revoked(struct declared_builder *builder,
                                  const struct auth_wanted *wanted)
{
    struct arena arena = {0};
    struct policy_plan plan = policy_compare(
        wanted, builder->auth, POLICY_OF_ANY_CONFIG, false, &arena);

    for (size_t i = 0; i < plan.count; i++) {
        uint64_t key = declared_key(wanted_key(&plan.items[i].change, &arena),
                                    DECLARED_POLICY);
        const struct declared_entry *old = declared_find(builder->before, key);
        const struct declared_entry *now = declared_find(&builder->next, key);

        if (plan.items[i].action == POLICY_REMOVE && now != NULL &&
            old != NULL && old->fingerprint == DECLARED_IN_FILE) {
            builder->next.entries[now - builder->next.entries] =
                (struct declared_entry){key, DECLARED_REVOKED, builder->index};
        }
    }
    arena_reset(&arena);
}

/* An included file may be missing for one read. Its declarations must not look
 * new when it is back. */
static void declared_keep_missing(struct declared_builder *builder,
                                  const struct settings *settings)
{
    const struct declared *before = builder->before;
    struct declared *next = &builder->next;
    size_t count = next->count;
    bool has_lost_security = false;

    for (size_t i = 0;
         i < before->count && next->count - count < DECLARED_MISSING_MAX; i++) {
        struct declared present = {.entries = next->entries, .count = count};
        struct declared_entry entry = before->entries[i];

        if (declared_find(&present, entry.key) != NULL) {
            continue;
        }
        if (entry.fingerprint == DECLARED_IN_FILE &&
            settings->config_path != NULL &&
            !settings->security.wanted->is_incomplete) {
            entry.fingerprint = DECLARED_AWAY;
            has_lost_security = true;
        }
        declared_push(builder, entry);
    }
    if (next->count > count) {
        declared_sort(next);
    }
    if (has_lost_security) {
        declared_mark_revoked(builder, settings->security.wanted);
    }
}

struct declared declared_next(const struct declared *before,
                              const struct settings *settings,
                              const struct auth *auth, uint64_t index,
                              uint64_t revision)
{
    const struct auth_wanted *wanted = settings->security.wanted;
    struct declared_builder builder = {.before = before,
                                       .auth = auth,
                                       .index = index,
                                       .next = {.is_known = true,
                                                .is_first = !before->is_known,
                                                .revision = revision}};

    for (const struct settings_skipped *at = settings->skipped; at != NULL;
         at = at->next) {
        map_put(&builder.skipped, str_of(at->topic), &builder);
    }
    for (size_t i = 0; i < settings->topic_count; i++) {
        declared_add_topic(&builder, &settings->topics[i]);
    }
    for (size_t i = 0; i < settings->view_count; i++) {
        const struct settings_view *at = &settings->views[i];

        declared_add_definition(&builder, str_of(at->name), at->absent,
                                at->definition, at->former_definition,
                                at->serializers);
    }
    for (size_t i = 0; i < settings->pipeline_count; i++) {
        const struct settings_pipeline *at = &settings->pipelines[i];

        declared_add_definition(&builder, str_of(at->name), at->absent,
                                at->definition, STR_NULL, at->processor);
    }
    for (size_t i = 0; i < settings->subject_count; i++) {
        declared_add_subject(&builder, &settings->subjects[i]);
    }
    for (size_t i = 0; i < settings->alert_count; i++) {
        declared_add_alert(&builder, &settings->alerts[i].rule);
    }
    declared_add_plugins(&builder, STR_LIT(""), DECLARED_LINEUP,
                         settings->assignors, STR_NULL, STR_NULL);
    for (size_t i = 0; wanted != NULL && i < wanted->count; i++) {
        declared_add_policy(&builder, &wanted->items[i]);
    }
    map_fini(&builder.skipped);
    declared_sort(&builder.next);
    declared_keep_missing(&builder, settings);
    return builder.next;
}

void declared_fini(struct declared *declared)
{
    mem_free(declared->entries);
    *declared = (struct declared){0};
}

bool declared_eq(const struct declared *a, const struct declared *b)
{
    return a->is_known == b->is_known && a->count == b->count &&
           (a->count == 0 || memcmp(a->entries, b->entries,
                                    a->count * sizeof(*a->entries)) == 0);
}

static uint32_t declared_crc(struct str file)
{
    return crc32c(0, file.ptr + DECLARED_CRC_BYTES,
                  file.len - DECLARED_CRC_BYTES);
}

struct str declared_encode(const struct declared *declared,
                           const struct state *state, struct arena *arena)
{
    struct writer w;
    struct str file;

    writer_init(&w, arena,
                DECLARED_HEAD_BYTES + declared->count * DECLARED_ENTRY_BYTES);
    writer_u32(&w, 0);
    writer_u32(&w, DECLARED_VERSION);
    writer_raw(&w, state->cluster_id, CLUSTER_ID_BYTES);
    for (size_t i = 0; i < declared->count; i++) {
        writer_i64(&w, (int64_t)declared->entries[i].key);
        writer_i64(&w, (int64_t)declared->entries[i].fingerprint);
        writer_i64(&w, (int64_t)declared->entries[i].since);
    }
    file = writer_output(&w);
    bytes_put_u32((uint8_t *)(uintptr_t)file.ptr, declared_crc(file));
    return file;
}

enum err declared_decode(struct str bytes, const struct state *state,
                         struct declared *out, struct why *why)
{
    struct reader r;

    *out = (struct declared){0};
    reader_init(&r, bytes.ptr, bytes.len);
    if (bytes.len < DECLARED_HEAD_BYTES ||
        reader_u32(&r) != declared_crc(bytes)) {
        return why_set(why, ERR_DAMAGED, "its checksum is wrong");
    }
    if (reader_u32(&r) != DECLARED_VERSION) {
        return why_set(why, ERR_DAMAGED, "another version wrote it");
    }
    if (!str_eq(str_sub(reader_take(&r, CLUSTER_ID_BYTES), CLUSTER_ID_BYTES),
                str_sub(state->cluster_id, CLUSTER_ID_BYTES))) {
        return why_set(why, ERR_DAMAGED, "it belongs to another cluster");
    }
    out->is_known = true;
    out->count = reader_left(&r) / DECLARED_ENTRY_BYTES;
    out->entries = mem_alloc((out->count + 1) * sizeof(*out->entries));
    for (size_t i = 0; i < out->count; i++) {
        out->entries[i].key = (uint64_t)reader_i64(&r);
        out->entries[i].fingerprint = (uint64_t)reader_i64(&r);
        out->entries[i].since = (uint64_t)reader_i64(&r);
        if (out->entries[i].since > state->index) {
            declared_fini(out);
            return why_set(why, ERR_DAMAGED, "it is newer than the metadata");
        }
    }
    return ERR_NONE;
}
