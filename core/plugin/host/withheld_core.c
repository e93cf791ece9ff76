/* withheld_core.c - see withheld_core.h. */
#include "plugin/host/withheld_core.h"

#include "wire/record_edit.h"

/* Null: the record has no mark. */
static struct str withheld_last_mark(const struct record *record)
{
    struct str mark = STR_NULL;
    struct record_header header;
    struct reader in;

    reader_init(&in, record->headers.ptr, record->headers.len);
    for (int32_t i = 0;
         i < record->headers_count && record_header_next(&in, &header); i++) {
        if (str_eq(header.key, STR_LIT(CHAIN_MARK))) {
            mark = str_is_null(header.value) ? STR_LIT("") : header.value;
        }
    }
    return mark;
}

struct str withheld_find_reason(const struct record *before,
                                const struct record *after)
{
    return str_is_null(after->value) && !str_is_null(before->value) &&
                   !str_eq(before->headers, after->headers)
               ? withheld_last_mark(after)
               : STR_NULL;
}

bool withheld_is_evident(const struct record *fetched)
{
    /* An older broker passes on this mark of redact without adding its own. */
    struct str older = STR_LIT("cannot redact the value: ");
    struct str mark =
        str_is_null(fetched->value) ? withheld_last_mark(fetched) : STR_NULL;

    return str_eq(mark, STR_LIT(WITHHELD_BY_DECODE)) ||
           str_eq(mark, STR_LIT(WITHHELD_BY_ON_FETCH)) ||
           str_eq(str_sub(mark.ptr, MIN(mark.len, older.len)), older);
}

void withheld_clarify(const struct record *stored, struct record *fetched,
                      struct arena *arena)
{
    bool is_evident = withheld_is_evident(fetched);

    if (is_evident && str_is_null(stored->value)) {
        record_edit_add_header(fetched, CHAIN_MARK,
                               STR_LIT("the stored record is a tombstone"),
                               arena);
    } else if (!is_evident &&
               !str_is_null(withheld_find_reason(stored, fetched))) {
        record_edit_add_header(fetched, CHAIN_MARK,
                               STR_LIT(WITHHELD_BY_ON_FETCH), arena);
    }
}
