/* registry_core.c - sorted lists. Three of them are indexes, which share the
 * items of a list before them. */
#include "metadata/model/registry_core.h"

#include "base/bytes.h"
#include "base/digest.h"
#include "base/fingerprint.h"
#include "base/jsontree.h"
#include "base/mem.h"
#include "wire/commands.h"

static const char *const type_names[REGISTRY_TYPES] = {"AVRO", "PROTOBUF",
                                                       "JSON"};

const char *registry_type_name(enum registry_type type)
{
    return type_names[type];
}

bool registry_type_of(struct str name, enum registry_type *out)
{
    for (int type = 0; type < REGISTRY_TYPES; type++) {
        if (str_eq(name, str_of(type_names[type]))) {
            *out = (enum registry_type)type;
            return true;
        }
    }
    return false;
}

/* --- the orders --- */

static int compare_numbers(int32_t a, int32_t b)
{
    return (a > b) - (a < b);
}

static int compare_ids(const void *item, const void *key)
{
    const struct registry_schema *a = item;
    const struct registry_schema *b = key;

    return compare_numbers(a->id, b->id);
}

static int compare_fingerprints(const void *item, const void *key)
{
    const struct registry_schema *a = item;
    const struct registry_schema *b = key;
    int order = str_cmp(a->fingerprint, b->fingerprint);

    return order != 0 ? order : compare_ids(a, b);
}

static int compare_hashes(const void *item, const void *key)
{
    const struct registry_schema *a = item;
    const struct registry_schema *b = key;
    int order = memcmp(a->hash, b->hash, sizeof(a->hash));

    return order != 0 ? order : compare_ids(a, b);
}

static int compare_versions(const void *item, const void *key)
{
    const struct registry_version *a = item;
    const struct registry_version *b = key;
    int order = str_cmp(a->subject, b->subject);

    return order != 0 ? order : compare_numbers(a->version, b->version);
}

static int compare_uses(const void *item, const void *key)
{
    const struct registry_version *a = item;
    const struct registry_version *b = key;
    int order = compare_numbers(a->schema_id, b->schema_id);

    return order != 0 ? order : compare_versions(a, b);
}

static int compare_subjects(const void *item, const void *key)
{
    const struct registry_subject *a = item;
    const struct registry_subject *b = key;

    return str_cmp(a->name, b->name);
}

static int compare_conflicts(const void *item, const void *key)
{
    const struct registry_conflict *a = item;
    const struct registry_conflict *b = key;

    if (a->mirror_key != b->mirror_key) {
        return a->mirror_key < b->mirror_key ? -1 : 1;
    }
    return compare_numbers(a->id, b->id);
}

static sorted_list_cmp *const orders[REGISTRY_LISTS] = {
    [REGISTRY_SCHEMAS] = compare_ids,
    [REGISTRY_FINGERPRINTS] = compare_fingerprints,
    [REGISTRY_HASHES] = compare_hashes,
    [REGISTRY_VERSIONS] = compare_versions,
    [REGISTRY_USES] = compare_uses,
    [REGISTRY_SUBJECTS] = compare_subjects,
    [REGISTRY_CONFLICTS] = compare_conflicts,
};

/* The number of indexes behind a list. */
static const int indexes[REGISTRY_LISTS] = {
    [REGISTRY_SCHEMAS] = 2, [REGISTRY_VERSIONS] = 1};

/* --- reading --- */

const struct registry *registry_ref(const struct registry *registry)
{
    if (registry != NULL) {
        atomic_fetch_add(&((struct registry *)registry)->refs, 1);
    }
    return registry;
}

void registry_unref(const struct registry *registry)
{
    struct registry *owned = (struct registry *)registry;

    if (owned == NULL || atomic_fetch_sub(&owned->refs, 1) != 1) {
        return;
    }
    for (int list = 0; list < REGISTRY_LISTS; list++) {
        sorted_list_fini(&owned->lists[list]);
    }
    mem_free(owned);
}

int64_t registry_revision(const struct registry *registry)
{
    return registry == NULL ? 0 : registry->revision;
}

int32_t registry_last_id(const struct registry *registry)
{
    return registry == NULL ? 0 : registry->last_id;
}

uint64_t registry_digest(const struct registry *registry)
{
    uint64_t digest = 0;

    if (registry == NULL) {
        return 0;
    }
    fingerprint_int(&digest, registry->revision);
    fingerprint_int(&digest, registry->last_id);
    return digest + registry->lists[REGISTRY_SCHEMAS].digest +
           registry->lists[REGISTRY_VERSIONS].digest +
           registry->lists[REGISTRY_SUBJECTS].digest +
           registry->lists[REGISTRY_CONFLICTS].digest;
}

int32_t registry_count(const struct registry *registry, enum registry_list list)
{
    return registry == NULL ? 0 : registry->lists[list].count;
}

const void *registry_at(const struct registry *registry,
                        enum registry_list list, int32_t place)
{
    return registry == NULL ? NULL
                            : sorted_list_at(&registry->lists[list], place);
}

int32_t registry_seek(const struct registry *registry, enum registry_list list,
                      const void *key)
{
    return registry == NULL
               ? 0
               : sorted_list_seek(&registry->lists[list], orders[list], key);
}

const void *registry_find(const struct registry *registry,
                          enum registry_list list, const void *key)
{
    const void *item =
        registry_at(registry, list, registry_seek(registry, list, key));

    return item != NULL && orders[list](item, key) == 0 ? item : NULL;
}

const struct registry_schema *
registry_find_schema(const struct registry *registry, int32_t id)
{
    const struct registry_schema *schema = registry_find(
        registry, REGISTRY_SCHEMAS, &(struct registry_schema){.id = id});

    return schema == NULL || str_is_null(schema->text) ? NULL : schema;
}

/* Whether the hexadecimal fingerprint begins with these bytes. */
static bool fingerprint_begins(struct str fingerprint, struct str bytes)
{
    static const char digits[] = "0123456789abcdef";
    bool is_same = fingerprint.len >= 2 * bytes.len;

    for (size_t i = 0; is_same && i < bytes.len; i++) {
        uint8_t byte = (uint8_t)bytes.ptr[i];

        is_same = fingerprint.ptr[2 * i] == digits[byte >> 4] &&
                  fingerprint.ptr[2 * i + 1] == digits[byte & 15];
    }
    return is_same;
}

const struct registry_schema *
registry_find_guid(const struct registry *registry, struct str guid)
{
    enum { ID_AT = REGISTRY_GUID_BYTES - sizeof(int32_t) };
    struct registry_schema key = {0};
    const struct registry_schema *schema;

    if (guid.len != sizeof(key.hash)) {
        return NULL;
    }
    memcpy(key.hash, guid.ptr, guid.len);
    schema = registry_find_schema(registry, bytes_get_i32(key.hash + ID_AT));
    if (schema != NULL &&
        fingerprint_begins(schema->fingerprint, str_sub(guid.ptr, ID_AT))) {
        return schema;
    }
    schema = registry_at(registry, REGISTRY_HASHES,
                         registry_seek(registry, REGISTRY_HASHES, &key));
    return schema != NULL && !str_is_null(schema->text) &&
                   memcmp(schema->hash, key.hash, guid.len) == 0
               ? schema
               : NULL;
}

void registry_hash(struct str text, const struct jsontree *references,
                   uint8_t out[REGISTRY_GUID_BYTES])
{
    struct arena arena = {0};
    struct writer all;

    writer_init(&all, &arena, text.len);
    writer_raw(&all, text.ptr, text.len);
    for (const struct jsontree *at = references->first; at; at = at->next) {
        struct str name = jsontree_member(at, "name")->text;
        struct str subject = jsontree_member(at, "subject")->text;

        writer_raw(&all, name.ptr, name.len);
        writer_raw(&all, subject.ptr, subject.len);
        writer_i32(&all, (int32_t)jsontree_number(at, "version"));
    }
    digest_hash(DIGEST_MD5, writer_output(&all), out);
    arena_reset(&arena);
}

uint64_t registry_mirror_key(struct str mirror)
{
    uint64_t key = 0;

    fingerprint_text(&key, mirror);
    return key | 1;
}

bool registry_has_conflict(const struct registry *registry, uint64_t mirror_key,
                           int32_t id)
{
    const struct registry_conflict key = {.id = id, .mirror_key = mirror_key};
    const struct registry_conflict *at;

    for (int32_t i = 0;
         mirror_key == REGISTRY_ANY_MIRROR &&
         (at = registry_at(registry, REGISTRY_CONFLICTS, i)) != NULL;
         i++) {
        if (at->id == id) {
            return true;
        }
    }
    return mirror_key != 0 &&
           registry_find(registry, REGISTRY_CONFLICTS, &key) != NULL;
}

/* --- drafts --- */

struct registry *registry_draft(const struct registry *from)
{
    struct registry *draft = MEM_NEW(struct registry);

    atomic_init(&draft->refs, 1);
    if (from != NULL) {
        draft->revision = from->revision;
        draft->last_id = from->last_id;
        draft->bytes = from->bytes;
        for (int list = 0; list < REGISTRY_LISTS; list++) {
            sorted_list_copy(&draft->lists[list], &from->lists[list]);
        }
    }
    return draft;
}

/* Removes the item with this key from a list, and from the list's indexes. */
static void draft_remove(struct registry *draft, enum registry_list list,
                         const void *key)
{
    const void *item = registry_find(draft, list, key);

    for (int i = indexes[list]; item != NULL && i >= 0; i--) {
        enum registry_list from = list + (enum registry_list)i;

        sorted_list_remove(&draft->lists[from],
                           registry_seek(draft, from, item));
    }
}

/* An item whose texts are being copied to the memory behind it. */
struct item_copy {
    char *end;
    uint64_t hash;
};

static void copy_text(struct item_copy *copy, struct str *text)
{
    fingerprint_text(&copy->hash, *text);
    if (!str_is_null(*text)) {
        text->ptr = memcpy(copy->end, text->ptr, text->len);
        copy->end += text->len;
    }
}

static void draft_insert(struct registry *draft, enum registry_list list,
                         void *item, uint64_t hash)
{
    draft_remove(draft, list, item);
    sorted_list_insert(&draft->lists[list], registry_seek(draft, list, item),
                       item, hash);
    for (int i = 1; i <= indexes[list]; i++) {
        enum registry_list to = list + (enum registry_list)i;

        sorted_list_item_ref(item);
        sorted_list_insert(&draft->lists[to], registry_seek(draft, to, item),
                           item, hash);
    }
}

static int64_t schema_bytes(const struct registry_schema *schema)
{
    return schema == NULL
               ? 0
               : (int64_t)(schema->fingerprint.len + schema->text.len +
                           schema->references.len + schema->form.len);
}

static void schema_set_hash(struct registry_schema *schema)
{
    struct jsontree *references = &(struct jsontree){0};
    struct arena arena = {0};

    memset(schema->hash, 0, sizeof(schema->hash));
    if (schema->text.len > 0 &&
        (schema->references.len == 0 ||
         !jsontree_parse(schema->references, &arena, &references, NULL))) {
        registry_hash(schema->text, references, schema->hash);
    }
    arena_reset(&arena);
}

void registry_put_schema(struct registry *draft,
                         const struct registry_schema *schema)
{
    struct registry_schema *item =
        sorted_list_item_new(sizeof(*item) + (size_t)schema_bytes(schema));
    struct item_copy copy = {.end = (char *)(item + 1)};

    *item = *schema;
    schema_set_hash(item);
    fingerprint_int(&copy.hash, item->id);
    fingerprint_int(&copy.hash, item->type);
    copy_text(&copy, &item->fingerprint);
    copy_text(&copy, &item->text);
    copy_text(&copy, &item->references);
    copy_text(&copy, &item->form);
    draft->last_id = MAX(draft->last_id, item->id);
    draft->bytes += schema_bytes(item) -
                    schema_bytes(registry_find(draft, REGISTRY_SCHEMAS, item));
    draft_insert(draft, REGISTRY_SCHEMAS, item, copy.hash);
}

void registry_put_version(struct registry *draft,
                          const struct registry_version *version)
{
    struct registry_version *item =
        sorted_list_item_new(sizeof(*item) + version->subject.len);
    struct item_copy copy = {.end = (char *)(item + 1)};

    *item = *version;
    copy_text(&copy, &item->subject);
    fingerprint_int(&copy.hash, item->version);
    fingerprint_int(&copy.hash, item->schema_id);
    fingerprint_int(&copy.hash, item->is_deleted);
    draft_insert(draft, REGISTRY_VERSIONS, item, copy.hash);
}

void registry_put_subject(struct registry *draft,
                          const struct registry_subject *subject)
{
    struct registry_subject *item = sorted_list_item_new(
        sizeof(*item) + subject->name.len + subject->compatibility.len +
        subject->mode.len + subject->normalize.len);
    struct item_copy copy = {.end = (char *)(item + 1)};

    *item = *subject;
    copy_text(&copy, &item->name);
    copy_text(&copy, &item->compatibility);
    copy_text(&copy, &item->mode);
    item->normalize = STR_NULL;
    if (subject->normalize.len > 0) { /* older brokers' digests lack it */
        item->normalize = subject->normalize;
        copy_text(&copy, &item->normalize);
    }
    draft_insert(draft, REGISTRY_SUBJECTS, item, copy.hash);
}

void registry_put_conflict(struct registry *draft,
                           const struct registry_conflict *conflict)
{
    struct registry_conflict *item =
        sorted_list_item_new(sizeof(*item) + conflict->mirror.len);
    struct item_copy copy = {.end = (char *)(item + 1)};

    *item = *conflict;
    item->mirror_key = registry_mirror_key(conflict->mirror);
    copy_text(&copy, &item->mirror);
    fingerprint_int(&copy.hash, item->id);
    draft_insert(draft, REGISTRY_CONFLICTS, item, copy.hash);
}

/* --- a change --- */

static enum err change_schema(struct registry *draft,
                              const struct command_change_registry_schema *row,
                              struct why *why)
{
    const struct registry_schema schema = {
        row->id,          (enum registry_type)row->type,
        row->fingerprint, row->text,
        row->references,  .form = row->form};
    const struct registry_schema *old =
        registry_find(draft, REGISTRY_SCHEMAS, &schema);

    if (row->id < 1 || row->type < 0 || row->type >= REGISTRY_TYPES ||
        (old != NULL && !str_eq(old->fingerprint, row->fingerprint))) {
        return why_set(why, ERR_INVALID, "this schema cannot have the id %d",
                       row->id);
    }
    registry_put_schema(draft, &schema);
    return ERR_NONE;
}

static enum err
change_version(struct registry *draft,
               const struct command_change_registry_version *row,
               struct why *why)
{
    const struct registry_version version = {row->subject, row->number,
                                             row->schema_id, row->is_deleted};

    if (row->is_removed) {
        draft_remove(draft, REGISTRY_VERSIONS, &version);
    } else if (registry_find_schema(draft, row->schema_id) != NULL) {
        registry_put_version(draft, &version);
    } else {
        return why_set(why, ERR_INVALID, "no schema has the id %d",
                       row->schema_id);
    }
    return ERR_NONE;
}

static void change_subject(struct registry *draft,
                           const struct command_change_registry_subject *row)
{
    const struct registry_subject subject = {row->name, row->compatibility,
                                             row->mode, row->normalize};

    if (row->is_removed) {
        draft_remove(draft, REGISTRY_SUBJECTS, &subject);
    } else {
        registry_put_subject(draft, &subject);
    }
}

static enum err change_check_size(const struct registry *draft, struct why *why)
{
    if (draft->bytes <= REGISTRY_BYTES_MAX &&
        draft->lists[REGISTRY_VERSIONS].count <= REGISTRY_VERSIONS_MAX &&
        draft->lists[REGISTRY_SUBJECTS].count <= REGISTRY_VERSIONS_MAX + 1) {
        return ERR_NONE;
    }
    return why_set(why, ERR_TOO_LARGE,
                   "the registry is full: it holds at most %d versions, as "
                   "many subjects, and %d MiB. Permanently delete versions "
                   "that no record uses",
                   REGISTRY_VERSIONS_MAX, REGISTRY_BYTES_MAX >> 20);
}

enum err registry_change(const struct registry *before,
                         const struct command_change_registry *change,
                         const struct registry **after, struct why *why)
{
    struct registry *draft;
    enum err err = ERR_NONE;

    if (change->revision != registry_revision(before)) {
        return why_set(why, ERR_BUSY, "the registry has changed meanwhile");
    }
    draft = registry_draft(before);
    draft->revision++;
    draft->last_id = MAX(draft->last_id, change->last_id);
    for (int32_t i = 0; i < change->schemas_count && !err; i++) {
        err = change_schema(draft, &change->schemas[i], why);
    }
    for (int32_t i = 0; i < change->versions_count && !err; i++) {
        err = change_version(draft, &change->versions[i], why);
    }
    for (int32_t i = 0; i < change->subjects_count; i++) {
        change_subject(draft, &change->subjects[i]);
    }
    for (int32_t i = 0; i < change->conflicts_count; i++) {
        registry_put_conflict(
            draft, &(struct registry_conflict){change->conflicts[i].mirror,
                                               .id = change->conflicts[i].id});
    }
    err = err ? err : change_check_size(draft, why);
    if (err) {
        registry_unref(draft);
        return err;
    }
    *after = draft;
    return ERR_NONE;
}
