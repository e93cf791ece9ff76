/* lookup_table.c - see lookup_table.h.
 *
 * Another schema id gives a key other bytes, and so often another partition.
 * Partitions are read in any order. So between them the timestamp decides, and
 * a tombstone is kept until all of them are read. */
#include "plugin/tm/lookup_table.h"

#include "base/mem.h"
#include "base/registry.h"
#include "metadata/model/registry_core.h"
#include "plugin/lua/watchdog.h"
#include "plugin/tm/store_core.h"

enum {
    TABLE_ROOM_BYTES = 2048, /* most keys need no malloc */
    /* Of tombstones, while all keys have one id and so nothing needs them. */
    TABLE_SPARE_BYTES_MAX = 64 << 20,
    /* A mark is a record's timestamp and partition, and then its key. */
    TABLE_MARK_BYTES = sizeof(int64_t) + sizeof(int32_t),
};

struct lookup_table *lookup_table_new(struct decoder decoder)
{
    struct lookup_table *table = MEM_NEW(struct lookup_table);

    table->decoder = decoder;
    table->rows = store_new();
    table->newest = store_new();
    table->deleted = store_new();
    return table;
}

void lookup_table_free(struct lookup_table *table)
{
    if (table != NULL) {
        store_free(table->rows);
        store_free(table->newest);
        store_free(table->deleted);
        mem_free(table->only_field);
        mem_free(table);
    }
}

void lookup_table_settle(struct lookup_table *table)
{
    if (store_count(table->deleted) > 0) {
        store_free(table->deleted);
        table->deleted = store_new();
    }
}

size_t lookup_table_bytes(const struct lookup_table *table)
{
    return store_bytes(table->rows) + store_bytes(table->newest) +
           store_bytes(table->deleted);
}

struct key_name lookup_table_name(const struct decoder *decoder, struct str key,
                                  struct arena *arena)
{
    const struct registry_schema *schema = decoder_find(decoder, key);
    struct str json = STR_NULL;
    struct why why;

    if (schema == NULL && registry_has_prefix(key)) {
        /* JSON needs no schema. But a digit may be a byte of another format. */
        json = registry_payload(key);
        return json.len > 0 && (json.ptr[0] == '{' || json.ptr[0] == '"')
                   ? key_name_of(json, arena)
                   : (struct key_name){0};
    }
    return schema == NULL || decoder_json(schema, key, arena, &json, &why)
               ? (struct key_name){0}
               : key_name_of(json, arena);
}

static void table_put(struct store *store, struct str key, struct str value)
{
    store_load(store, &(struct store_entry){
                          .key = key, .value = value, .due_ms = STORE_NEVER});
}

static void table_put_mark(struct lookup_table *table, struct str name,
                           const struct lookup_row *row, struct arena *arena)
{
    bool is_deleted = str_is_null(row->value);
    size_t bytes = TABLE_MARK_BYTES + row->key.len;
    uint8_t *mark = arena_raw(arena, bytes);

    bytes_put_i64(mark, row->timestamp_ms);
    bytes_put_i32(mark + sizeof(int64_t), row->partition);
    memcpy(mark + TABLE_MARK_BYTES, row->key.ptr, row->key.len);
    table_put(is_deleted ? table->newest : table->deleted, name, STR_NULL);
    table_put(is_deleted ? table->deleted : table->newest, name,
              str_sub(mark, bytes));
}

/* The newest record of a name, without its value. False: there is none. */
static bool table_get_mark(const struct lookup_table *table, struct str name,
                           struct lookup_row *out)
{
    struct store_entry entry;
    const uint8_t *mark;

    if (!store_get(table->newest, name, &entry) &&
        !store_get(table->deleted, name, &entry)) {
        return false;
    }
    mark = (const uint8_t *)entry.value.ptr;
    *out =
        (struct lookup_row){.key = str_sub(mark + TABLE_MARK_BYTES,
                                           entry.value.len - TABLE_MARK_BYTES),
                            .partition = bytes_get_i32(mark + sizeof(int64_t)),
                            .timestamp_ms = bytes_get_i64(mark)};
    return true;
}

/* For two records with one name. `row` was read after `known`. */
static bool table_is_newer(const struct lookup_row *row,
                           const struct lookup_row *known)
{
    if (row->partition == known->partition) {
        return true;
    }
    /* The bytes begin with the id, and a higher id is usually the later one. */
    return row->timestamp_ms != known->timestamp_ms
               ? row->timestamp_ms > known->timestamp_ms
               : str_cmp(row->key, known->key) > 0;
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
 * Customer {id: 1} and Product {id: 1} are not: they differ in their subject,
 * or in the first byte, which chooses a message or a union's branch. */
static bool table_are_versions(const struct lookup_table *table, struct str a,
                               struct str b)
{
    return registry_has_prefix(a) && registry_has_prefix(b) &&
           registry_id(a) != registry_id(b) &&
           MIN(a.len, b.len) > REGISTRY_PREFIX_BYTES &&
           a.ptr[REGISTRY_PREFIX_BYTES] == b.ptr[REGISTRY_PREFIX_BYTES] &&
           table_share_subject(
               decoder_resolve_versions(&table->decoder, a).registry,
               registry_id(a), registry_id(b));
}

static void table_add_name(struct lookup_table *table, struct str name,
                           const struct lookup_row *row, struct arena *arena)
{
    struct lookup_row known;
    bool is_newer = true;

    if (table_get_mark(table, name, &known) && !str_eq(known.key, row->key)) {
        is_newer = table_is_newer(row, &known);
        if (table_are_versions(table, row->key, known.key)) {
            table->has_several_ids = true;
            table_put(table->rows, is_newer ? known.key : row->key, STR_NULL);
        }
    }
    if (is_newer) {
        table_put_mark(table, name, row, arena);
    }
}

static void table_add_plain(struct lookup_table *table,
                            const struct lookup_row *row)
{
    struct arena arena = {0};
    struct key_name name = key_name_of(row->key, &arena);

    if (name.is_record) {
        table_add_name(table, name.text, row, &arena);
    }
    arena_reset(&arena);
}

static void table_note_key(struct lookup_table *table, struct str key,
                           const struct key_name *name)
{
    bool is_wide = name->is_record && str_is_null(name->only_field);

    table->has_wide_keys |= is_wide;
    table->has_other_keys |= !is_wide;
    if (table->only_field == NULL) {
        table->only_field = str_dup(name->only_field);
    }
    if (!str_is_null(name->text) && table->only_id != registry_id(key)) {
        table->only_id = table->only_id == 0 ? registry_id(key) : -1;
    }
}

void lookup_table_load(struct lookup_table *table, const struct lookup_row *row)
{
    char room[TABLE_ROOM_BYTES];
    struct arena arena = {0};
    struct key_name name;

    if (str_is_null(row->key)) {
        return;
    }
    arena_lend(&arena, room, sizeof(room));
    name = lookup_table_name(&table->decoder, row->key, &arena);
    table_note_key(table, row->key, &name);
    table_put(table->rows, row->key, row->value);
    if (!str_is_null(name.text)) {
        table_add_name(table, name.text, row, &arena);
    } else if (table->names_plain_json) {
        table_add_plain(table, row);
    }
    if (table->only_id >= 0 &&
        store_bytes(table->deleted) > TABLE_SPARE_BYTES_MAX) {
        lookup_table_settle(table);
    }
    arena_reset(&arena);
}

/* The row's time is not known any more, so it counts as the oldest. */
static void table_add_earlier(void *table, const struct store_entry *entry)
{
    table_add_plain(
        table, &(struct lookup_row){entry->key, entry->value, -1, INT64_MIN});
}

struct str lookup_table_get(const struct lookup_table *table, struct str key)
{
    struct store_entry row;

    return store_get(table->rows, key, &row) ? row.value : STR_NULL;
}

struct str lookup_table_find(struct lookup_table *table, struct key_name name,
                             struct arena *arena)
{
    struct lookup_row newest;

    if (str_is_null(name.text)) {
        return STR_NULL;
    }
    /* A script that finds JSON keys by their bytes needs no memory for this. */
    if (name.is_record && !table->names_plain_json) {
        table->names_plain_json = true;
        watchdog_pause();
        store_each(table->rows, table_add_earlier, table);
        watchdog_resume();
    }
    if (table_get_mark(table, name.text, &newest) ||
        (!name.is_record && table->only_field != NULL &&
         table_get_mark(
             table, key_name_wrap(str_of(table->only_field), name.text, arena),
             &newest))) {
        return lookup_table_get(table, newest.key);
    }
    return lookup_table_get(table, name.text);
}
