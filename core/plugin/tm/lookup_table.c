/* lookup_table.c - see lookup_table.h.
 *
 * A key changes its partition when the topic grows or gets another partitioner,
 * and often with another schema id, which gives it other bytes. Partitions are
 * read in any order. So between them the timestamp decides, and a tombstone is
 * kept until all of them are read. */
#include "plugin/tm/lookup_table.h"

#include "base/mem.h"
#include "base/registry.h"
#include "metadata/model/registry_core.h"

enum {
    TABLE_ROOM_BYTES = 2048, /* most keys need no malloc */
    /* Tombstones may take this much without counting as memory. Beyond it, they
     * are kept only if the keys have several ids or partitions. */
    TABLE_SPARE_BYTES = 64 << 20,
};

struct lookup_table *lookup_table_new(struct decoder decoder)
{
    struct lookup_table *table = MEM_NEW(struct lookup_table);

    table->decoder = decoder;
    return table;
}

void lookup_table_free(struct lookup_table *table)
{
    if (table != NULL) {
        row_index_fini(&table->rows);
        row_index_fini(&table->tombstones);
        for (int32_t i = 0; i < table->only_fields_count; i++) {
            mem_free(table->only_fields[i]);
        }
        mem_free(table);
    }
}

void lookup_table_settle(struct lookup_table *table)
{
    row_index_fini(&table->tombstones);
}

size_t lookup_table_bytes(const struct lookup_table *table)
{
    return table->rows.bytes + table->tombstones.bytes -
           MIN(table->tombstones.bytes, (size_t)TABLE_SPARE_BYTES);
}

/* For two records with one name. `row` was read after `known`. */
static bool table_is_newer(const struct row_node *row,
                           const struct row_node *known)
{
    if (row->partition == known->partition) {
        return true;
    }
    /* The bytes begin with the id, and a higher id is usually the later one. */
    return row->timestamp_ms != known->timestamp_ms
               ? row->timestamp_ms > known->timestamp_ms
               : str_cmp(row_index_key(row), row_index_key(known)) > 0;
}

static bool table_share_subject(const struct registry *registry, int32_t id,
                                int32_t other_id)
{
    int32_t place = registry_seek(registry, REGISTRY_USES,
                                  &(struct registry_version){.schema_id = id});
    const struct registry_version *use;

    while ((use = registry_at(registry, REGISTRY_USES, place++)) != NULL &&
           use->schema_id == id) {
        const struct registry_version first = {.subject = use->subject,
                                               .schema_id = other_id};
        const struct registry_version *other =
            registry_at(registry, REGISTRY_USES,
                        registry_seek(registry, REGISTRY_USES, &first));

        if (other != NULL && other->schema_id == other_id &&
            str_eq(other->subject, use->subject)) {
            return true;
        }
    }
    return false;
}

/* Whether two keys with one name are one key in two versions of its schema.
 * Customer {id: 1} and Product {id: 1} are not: they differ in their subject or
 * in their type. */
static bool table_are_versions(const struct lookup_table *table, struct str a,
                               struct str b)
{
    return registry_has_prefix(a) && registry_has_prefix(b) &&
           registry_id(a) != registry_id(b) &&
           !decoder_have_rival_types(&table->decoder, a, b) &&
           table_share_subject(
               decoder_resolve_versions(&table->decoder, a).registry,
               registry_id(a), registry_id(b));
}

/* A tombstone spares a row with a higher id. That is how people move a key to a
 * new schema: they write it again, and then delete its old form. */
static void table_replace(const struct lookup_table *table,
                          struct row_node *older, const struct row_node *newer)
{
    struct str old_key = row_index_key(older);
    struct str new_key = row_index_key(newer);
    int32_t old_id = registry_has_prefix(old_key) ? registry_id(old_key) : 0;
    int32_t new_id = registry_has_prefix(new_key) ? registry_id(new_key) : 0;

    if (!newer->is_tombstone || new_id >= old_id) {
        older->is_hidden = true;
        older->is_outdated |= table_are_versions(table, new_key, old_key);
    }
}

static void table_add_name(struct lookup_table *table, struct row_node *node,
                           struct str name)
{
    struct row_node *known[2 * ROW_NAMESAKES_MAX];
    size_t count = row_index_list(&table->rows, name, known);

    count += row_index_list(&table->tombstones, name, known + count);
    for (size_t i = 0; i < count; i++) {
        if (!known[i]->is_hidden && !table_is_newer(node, known[i])) {
            table_replace(table, node, known[i]);
        }
    }
    for (size_t i = 0; i < count && !node->is_hidden; i++) {
        if (table_is_newer(node, known[i])) {
            table_replace(table, known[i], node);
        }
    }
    row_index_name(node->is_tombstone ? &table->tombstones : &table->rows, node,
                   name);
}

struct table_match {
    const struct row_node *newest; /* NULL: the name has no value */
    bool is_half_deleted;
};

static struct table_match table_search(const struct lookup_table *table,
                                       struct str name)
{
    struct row_node *rows[ROW_NAMESAKES_MAX];
    size_t count =
        str_is_null(name) ? 0 : row_index_list(&table->rows, name, rows);
    struct table_match match = {0};

    for (size_t i = 0; i < count; i++) {
        if (!rows[i]->is_hidden) {
            return (struct table_match){.newest = rows[i]};
        }
        match.is_half_deleted |= rows[i]->is_outdated;
    }
    return match;
}

static void table_note_key(struct lookup_table *table, struct str key,
                           const struct key_name *name)
{
    bool is_record = name->is_registered && name->is_record;
    bool is_new_field = is_record && name->members_count == 1;
    bool is_wide = is_record && !is_new_field;

    table->has_wide_keys |= is_wide;
    table->has_other_keys |= !is_wide;
    for (int32_t i = 0; is_new_field && i < table->only_fields_count; i++) {
        is_new_field =
            !str_eq(str_of(table->only_fields[i]), name->members->field);
    }
    if (is_new_field && table->only_fields_count < LOOKUP_ONLY_FIELDS_MAX) {
        table->only_fields[table->only_fields_count++] =
            str_dup(name->members->field);
    }
    if (name->is_registered && table->only_id != registry_id(key)) {
        table->only_id = table->only_id == 0 ? registry_id(key) : -1;
    }
}

/* Whether a record replaces the known one with the same key. A tie goes to the
 * tombstone, and then to the higher partition, where a growth moves keys. */
static bool table_replaces(const struct lookup_row *row,
                           const struct row_node *known)
{
    bool is_tombstone = str_is_null(row->value);

    if (row->partition == known->partition) {
        return true;
    }
    if (row->timestamp_ms != known->timestamp_ms) {
        return row->timestamp_ms > known->timestamp_ms;
    }
    return is_tombstone != known->is_tombstone
               ? is_tombstone
               : row->partition > known->partition;
}

/* name: may be null. */
static void table_put(struct lookup_table *table, const struct lookup_row *row,
                      struct str name)
{
    bool is_tombstone = str_is_null(row->value);
    struct row_node *node = row_index_get(&table->rows, row->key);
    int64_t timestamp_ms = row->timestamp_ms;

    node = node != NULL ? node : row_index_get(&table->tombstones, row->key);
    if (node != NULL) {
        table->has_moved_keys |= node->partition != row->partition;
        if (!table_replaces(row, node)) {
            return;
        }
        /* The known record may have beaten one of another partition. So a key's
         * time never goes back, or the order of reading would count. */
        timestamp_ms = MAX(timestamp_ms, node->timestamp_ms);
        row_index_remove(node->is_tombstone ? &table->tombstones : &table->rows,
                         row->key);
    }
    node = row_index_add(is_tombstone ? &table->tombstones : &table->rows,
                         row->key, row->value);
    node->timestamp_ms = timestamp_ms;
    node->partition = row->partition;
    node->is_tombstone = is_tombstone;
    if (!str_is_null(name)) {
        table_add_name(table, node, name);
    }
}

/* A row keeps no headers, so a schema that they name becomes a prefix. A value
 * in JSON needs none. */
static struct lookup_row table_frame(const struct lookup_table *table,
                                     struct lookup_row row, struct arena *arena)
{
    const struct record record = {
        .key = row.key, .value = row.value, .headers = row.headers};

    if (!table->has_legacy_fields && schema_header_is_possible(&record)) {
        struct decoder_found key =
            decoder_identify(&table->decoder, &record, SCHEMA_KEY, arena);
        struct decoder_found value =
            decoder_identify(&table->decoder, &record, SCHEMA_VALUE, arena);

        row.key = key.schema != NULL ? key.bytes : row.key;
        if (value.schema != NULL && value.schema->type != REGISTRY_JSON) {
            row.value = value.bytes;
        }
    }
    return row;
}

void lookup_table_load(struct lookup_table *table, const struct lookup_row *row)
{
    struct lookup_row framed;
    char room[TABLE_ROOM_BYTES];
    struct arena arena = {0};
    struct key_name name;

    if (str_is_null(row->key)) {
        return;
    }
    arena_lend(&arena, room, sizeof(room));
    framed = table_frame(table, *row, &arena);
    row = &framed;
    name = key_name_read(&table->decoder, row->key, &arena);
    table_note_key(table, row->key, &name);
    table->half_deleted -= table_search(table, name.text).is_half_deleted;
    table_put(table, row, name.text);
    table->half_deleted += table_search(table, name.text).is_half_deleted;
    if (table->only_id >= 0 && !table->has_moved_keys &&
        table->tombstones.bytes > TABLE_SPARE_BYTES) {
        lookup_table_settle(table);
    }
    arena_reset(&arena);
}

static struct str table_value(const struct row_node *node)
{
    return node == NULL || node->is_outdated
               ? STR_NULL
               : str_sub(node->bytes + node->key_bytes, node->value_bytes);
}

struct str lookup_table_get(const struct lookup_table *table, struct str key)
{
    return table_value(row_index_get(&table->rows, key));
}

/* The newest row whose key is a record with only this value; or NULL. */
static const struct row_node *
table_search_wrapped(const struct lookup_table *table, struct str name,
                     struct arena *arena)
{
    const struct row_node *newest = NULL;

    for (int32_t i = 0; i < table->only_fields_count; i++) {
        struct str field = str_of(table->only_fields[i]);
        const struct row_node *node =
            table_search(table, key_name_wrap(field, name, arena)).newest;

        if (node != NULL &&
            (newest == NULL || node->timestamp_ms >= newest->timestamp_ms)) {
            newest = node;
        }
    }
    return newest;
}

struct str lookup_table_find(const struct lookup_table *table,
                             struct key_name name, struct arena *arena)
{
    const struct row_node *node;

    if (str_is_null(name.text)) {
        return STR_NULL;
    }
    node = table_search(table, name.text).newest;
    if (node == NULL && !name.is_record) {
        node = table_search_wrapped(table, name.text, arena);
    }
    return node != NULL ? table_value(node)
                        : lookup_table_get(table, name.text);
}
