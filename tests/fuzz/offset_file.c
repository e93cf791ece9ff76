/* offset_file.c - fuzzes the files of `group reset --from-file`. The same bytes
 * also go through a cell of each CSV style and back, and through the escapes.
 */
#include "base/csv.h"
#include "base/escape.h"
#include "base/must.h"
#include "tools/group/offset_list.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static enum err has_group(void *arg, struct str group, bool *exists,
                          struct why *why)
{
    *exists = group.len % 3 != 0;
    return ERR_NONE;
}

static void check_cell(struct str text, enum csv_style style,
                       struct arena *arena)
{
    struct csv_reader reader = {.separator = ',', .arena = arena};
    char *written;
    FILE *out = open_memstream(&written, &reader.rest.len);
    struct csv_cell cell;

    csv_write_text(out, text, style);
    must(fclose(out) == 0);
    reader.rest.ptr = written;
    cell = csv_read_cell(&reader);
    must(!cell.is_broken && reader.rest.len == 0);
    must(style == CSV_RAW || !csv_is_formula(cell.text));
    must(str_eq(csv_decode(cell.text, style, arena), text));
    free(written);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct str text = bytes == 0 ? STR_LIT("") : str_sub(data, bytes);
    struct arena arena = {0};
    struct offset_list list = {.arena = &arena,
                               .group = str_of(bytes % 2 == 0 ? "g" : NULL),
                               .has_group = has_group};
    struct str escaped = escape_text(&arena, text);
    struct why why;

    if (offset_list_parse(&list, text, &why) == ERR_NONE) {
        must(list.count > 0 && list.items[0].offset >= 0);
    }
    for (enum csv_style style = 0; style < CSV_STYLES; style++) {
        check_cell(text, style, &arena);
    }
    must(escape_safe_bytes(escaped) == escaped.len);
    must(escape_width(escaped) == escape_width(text));
    offset_list_free(&list);
    arena_reset(&arena);
    return 0;
}
