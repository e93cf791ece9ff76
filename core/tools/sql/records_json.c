/* records_json.c - see records_json.h. */
#include "tools/sql/records_json.h"

#include "base/registry.h"
#include "tools/sql/mistake.h"

#include <sqlite3.h>

static bool json_has_schema_id(sqlite3_stmt *query, int column)
{
    const char *bytes = sqlite3_column_blob(query, column);

    return registry_has_prefix(
        str_sub(bytes, (size_t)sqlite3_column_bytes(query, column)));
}

/* Names the first record at these positions that is not JSON. False: there is
 * none. */
static bool json_find(sqlite3 *db, const struct records_place *place,
                      const char *positions, struct why *why)
{
    const char *column = place->column;
    char *text =
        sqlite3_mprintf("select partition, \"offset\", key from temp.records "
                        "where topic = %Q and "
                        "%s and %s is not null and not json_valid(%s) limit 1",
                        place->topic, positions, column, column);
    sqlite3_stmt *query = NULL;
    bool is_found =
        text != NULL &&
        sqlite3_prepare_v2(db, text, -1, &query, NULL) == SQLITE_OK &&
        sqlite3_step(query) == SQLITE_ROW;

    if (is_found && strcmp(column, "key") == 0 &&
        json_has_schema_id(query, 2)) {
        (void)why_set(why, ERR_INVALID,
                      "malformed JSON: the key of topic \"%s\", partition %d, "
                      "offset %lld begins with a schema id; read the column "
                      "decoded_key, as in decoded_key ->> 'id'",
                      place->topic, sqlite3_column_int(query, 0),
                      sqlite3_column_int64(query, 1));
    } else if (is_found) {
        (void)why_set(why, ERR_INVALID,
                      "malformed JSON: the %s of topic \"%s\", partition %d, "
                      "offset %lld is not JSON; skip such records, as in "
                      "iif(json_valid(%s), %s ->> 'id', null)%s",
                      column, place->topic, sqlite3_column_int(query, 0),
                      sqlite3_column_int64(query, 1), column, column,
                      strcmp(column, "value") == 0
                          ? "; if a serializer or a schema registry encoded "
                            "it, read the column decoded"
                          : "");
    }
    sqlite3_finalize(query);
    sqlite3_free(text);
    return is_found;
}

void records_json_explain(sqlite3 *db, const struct records_place *read,
                          struct why *why)
{
    struct records_place place = *read; /* the searches change *read */
    char last[80];

    if (place.column != NULL && strcmp(why->text, MISTAKE_MEMORY) == 0) {
        (void)why_set(why, ERR_TOO_LARGE,
                      "the query needs more memory than it may use, because "
                      "grouping and sorting "
                      "keep a row for each record; read fewer records, as with "
                      "timestamp > ago('1h') "
                      "or partition = 0, or make the rows small first, as in "
                      "with r as materialized (select key, length(value) as n "
                      "from records ...)" MISTAKE_MEMORY_REMEDY);
    }
    if (sqlite3_strlike("%malformed JSON%", why->text, 0) != 0) {
        return;
    }
    sqlite3_snprintf(sizeof(last), last,
                     "partition = %lld and \"offset\" = %lld",
                     (long long)place.partition, (long long)place.offset);
    /* A query that sorts or groups fails after it has read later records. */
    if (place.column == NULL || (!json_find(db, &place, last, why) &&
                                 !json_find(db, &place, "true", why))) {
        (void)why_set(
            why, ERR_INVALID,
            "malformed JSON: a JSON function or ->> got a text that "
            "is not JSON; test it first, as in iif(json_valid(value), "
            "value ->> 'id', null)");
    }
}
