/* offset_file.c - offsets for groups out of a file: a part of offset_list.h.
 *
 *  1. file_decode() removes a byte order mark and converts UTF-16.
 *  2. file_detect() looks for the first header or row of offsets. That row
 *     decides the separator. Titles above a header are skipped.
 *  3. file_take_row() and file_take_json() add the entries. */
#include "tools/group/offset_list.h"

#include "base/csv.h"
#include "base/jsontree.h"
#include "base/mem.h"
#include "base/text.h"
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>

enum {
    FILE_BYTES_MAX = 256 << 20,
    FILE_TITLE_LINES_MAX = 20,    /* above the header */
    FILE_ROW_BYTES_MAX = 1 << 20, /* that detection looks at */
    FILE_SHOWN_BYTES = 80,        /* of a line or a cell, in a message */
};

#define FILE_SHOWN(text) (int)MIN((text).len, FILE_SHOWN_BYTES), (text).ptr
#define FILE_NOWHERE     SIZE_MAX

enum file_column {
    FILE_GROUP,
    FILE_TOPIC,
    FILE_PARTITION,
    FILE_OFFSET,
    FILE_COLUMNS,
};

/* The titles of each column, without case, blanks and punctuation. If a header
 * has several, the earlier one in this list counts. */
static const char *const file_titles[FILE_COLUMNS][6] = {
    [FILE_GROUP] = {"groupid", "group", "consumergroup", "consumergroupid",
                    "groupname"},
    [FILE_TOPIC] = {"topic", "topicname"},
    [FILE_PARTITION] = {"partition", "partitionid"},
    [FILE_OFFSET] = {"offset", "newoffset", "currentoffset", "committedoffset"},
};

struct file_layout {
    size_t places[FILE_COLUMNS]; /* or FILE_NOWHERE */
    size_t width;                /* cells of the header; 0: it has none */
    const char *twice;           /* a column that the header names twice */
    bool has_offset;             /* a column with the title "offset" */
    bool has_new_offset;
};

struct file_row {
    struct csv_cell cells[FILE_COLUMNS]; /* by place, or from the first on */
    size_t count;                        /* of all its cells */
    size_t filled;                       /* up to the last that is not empty */
    bool is_broken;
    struct str after_offset; /* the cell to the right of the offset */
    int64_t line;
    struct str text; /* its first line */
};

static struct str file_trim(struct str text)
{
    while (text.len > 0 && isspace((uint8_t)text.ptr[text.len - 1])) {
        text.len--;
    }
    while (text.len > 0 && isspace((uint8_t)text.ptr[0])) {
        text = str_sub(text.ptr + 1, text.len - 1);
    }
    return text;
}

/* Reads "120". A spreadsheet may write that as "120.0" or "120,00", but
 * "120.000" could also be thousands. */
static bool file_number(struct str cell, int64_t *out)
{
    struct str text = file_trim(cell);
    size_t zeros = 0;
    size_t left;

    while (zeros < text.len && text.ptr[text.len - 1 - zeros] == '0') {
        zeros++;
    }
    left = text.len - zeros;
    if (zeros > 0 && zeros != 3 && left > 0 &&
        (text.ptr[left - 1] == '.' || text.ptr[left - 1] == ',')) {
        text.len = left - 1;
    }
    return str_to_i64(text, out);
}

/* Headers. */

/* Whether the cell is this title, as "Group ID" is "groupid". */
static bool file_is_title(struct str cell, const char *title)
{
    for (size_t i = 0; i < cell.len; i++) {
        uint8_t c = (uint8_t)cell.ptr[i];

        if (isalnum(c) && tolower(c) != *title++) {
            return false;
        }
    }
    return *title == '\0';
}

/* Notes the place of a header's cell. ranks: of the titles so far, from 1. */
static void file_note_title(struct file_layout *layout, struct str cell,
                            size_t ranks[FILE_COLUMNS])
{
    layout->has_offset |= file_is_title(cell, "offset");
    layout->has_new_offset |= file_is_title(cell, "newoffset");
    for (enum file_column c = 0; c < FILE_COLUMNS; c++) {
        for (size_t i = 0; file_titles[c][i] != NULL; i++) {
            if (!file_is_title(cell, file_titles[c][i])) {
                continue;
            }
            if (ranks[c] == i + 1) {
                layout->twice = c == FILE_GROUP ? "group" : file_titles[c][0];
            } else if (ranks[c] == 0 || i + 1 < ranks[c]) {
                ranks[c] = i + 1;
                layout->places[c] = layout->width;
            }
        }
    }
}

/* A header of three or four cells that ends in "offset" may have any other
 * titles, such as "app,t,p,offset": the columns are then in the usual order. */
static void file_assume_order(struct file_layout *layout, bool needs_group)
{
    size_t first = FILE_COLUMNS - layout->width;

    if (layout->width < FILE_COLUMNS - 1 || layout->width > FILE_COLUMNS ||
        layout->places[FILE_OFFSET] == FILE_NOWHERE) {
        return;
    }
    for (size_t c = 0; c < FILE_COLUMNS; c++) {
        if (layout->places[c] != FILE_NOWHERE &&
            layout->places[c] + first != c) {
            return;
        }
    }
    for (size_t c = MAX(first, needs_group ? 0 : 1); c < FILE_COLUMNS; c++) {
        layout->places[c] = c - first;
    }
}

/* Reads a row as a header. False: it does not have two known columns. */
static bool file_read_header(struct csv_reader *reader, bool needs_group,
                             struct file_layout *layout)
{
    size_t ranks[FILE_COLUMNS] = {0};
    struct csv_cell cell;
    int found = 0;

    *layout = (struct file_layout){
        .places = {FILE_NOWHERE, FILE_NOWHERE, FILE_NOWHERE, FILE_NOWHERE}};
    do {
        cell = csv_read_cell(reader);
        file_note_title(layout, cell.text, ranks);
        layout->width++;
    } while (!cell.is_last);
    file_assume_order(layout, needs_group);
    for (enum file_column c = 0; c < FILE_COLUMNS; c++) {
        found += layout->places[c] != FILE_NOWHERE;
    }
    return found >= 2;
}

static enum err file_check_header(const struct file_layout *layout,
                                  int64_t line, struct why *why)
{
    if (layout->twice != NULL) {
        return why_set(why, ERR_INVALID,
                       "line %" PRId64 ": the header has the column \"%s\" "
                       "twice; remove or rename one",
                       line, layout->twice);
    }
    if (layout->has_offset && layout->has_new_offset) {
        return why_set(why, ERR_INVALID,
                       "line %" PRId64 ": the header has both \"offset\" and "
                       "\"new offset\"; remove or rename the column that you "
                       "do not want to reset to",
                       line);
    }
    for (enum file_column c = FILE_TOPIC; c < FILE_COLUMNS; c++) {
        if (layout->places[c] == FILE_NOWHERE) {
            return why_set(why, ERR_INVALID,
                           "line %" PRId64 ": the header has no column \"%s\"; "
                           "it needs topic, partition and offset",
                           line, file_titles[c][0]);
        }
    }
    return ERR_NONE;
}

/* Rows. */

static struct file_row file_read_row(struct csv_reader *reader,
                                     const struct file_layout *layout)
{
    struct file_row row = {.line = reader->line, .text = csv_peek_line(reader)};
    struct csv_cell cell;

    do {
        cell = csv_read_cell(reader);
        for (size_t c = 0; c < FILE_COLUMNS; c++) {
            if (row.count == (layout->width == 0 ? c : layout->places[c])) {
                row.cells[c] = cell;
            }
        }
        if (row.count > 0 && row.count - 1 == layout->places[FILE_OFFSET]) {
            row.after_offset = cell.text;
        }
        row.count++;
        row.filled = file_trim(cell.text).len > 0 ? row.count : row.filled;
        row.is_broken = row.is_broken || cell.is_broken;
    } while (!cell.is_last);
    if (layout->width == 0 && row.filled == FILE_COLUMNS - 1) {
        memmove(row.cells + 1, row.cells, row.filled * sizeof(row.cells[0]));
        row.cells[FILE_GROUP] = (struct csv_cell){.text = STR_NULL};
    }
    return row;
}

/* Whether a row of a file without a header has the right shape. */
static bool file_is_offset_row(const struct file_row *row)
{
    struct str offset = row->cells[FILE_OFFSET].text;
    int64_t number;

    return row->filled >= FILE_COLUMNS - 1 && row->filled <= FILE_COLUMNS &&
           file_number(row->cells[FILE_PARTITION].text, &number) &&
           offset.len > 0 && isdigit((uint8_t)offset.ptr[0]);
}

/* Whether somebody typed the offset as 100,500, which makes two cells of it.
 * If the row's last cell is empty, nothing else shows that it has moved. */
static bool file_is_offset_split(const struct file_row *row,
                                 const struct file_layout *layout)
{
    int64_t number;

    return row->count > layout->width &&
           row->cells[FILE_OFFSET].text.len <= 3 &&
           row->after_offset.len == 3 && str_to_i64(row->after_offset, &number);
}

static enum err file_check_shape(const struct file_row *row,
                                 const struct file_layout *layout,
                                 struct why *why)
{
    bool fits =
        row->filled <= layout->width && !file_is_offset_split(row, layout);

    if (row->is_broken) {
        return why_set(why, ERR_INVALID,
                       "line %" PRId64 ": a quote is not closed at the end of "
                       "its cell in: %.*s",
                       row->line, FILE_SHOWN(row->text));
    }
    if (layout->width == 0) {
        return file_is_offset_row(row)
                   ? ERR_NONE
                   : why_set(why, ERR_INVALID,
                             "line %" PRId64 ": expected topic,partition,"
                             "offset or group,topic,partition,offset, or a "
                             "header with these names, got \"%.*s\"",
                             row->line, FILE_SHOWN(row->text));
    }
    for (enum file_column c = 0; c < FILE_COLUMNS; c++) {
        fits = fits && (layout->places[c] == FILE_NOWHERE ||
                        layout->places[c] < row->count);
    }
    return fits ? ERR_NONE
                : why_set(why, ERR_INVALID,
                          "line %" PRId64 " has %zu cells, but the header has "
                          "%zu: \"%.*s\"",
                          row->line, row->count, layout->width,
                          FILE_SHOWN(row->text));
}

static enum err file_take_number(const struct file_row *row,
                                 enum file_column column, int64_t most,
                                 int64_t *out, struct why *why)
{
    struct str text = file_trim(row->cells[column].text);

    if (file_number(text, out) && *out >= 0 && *out <= most) {
        return ERR_NONE;
    }
    return why_set(why, ERR_INVALID, "line %" PRId64 ": the %s \"%.*s\" %s",
                   row->line, file_titles[column][0], FILE_SHOWN(text),
                   offset_list_is_rounded(text)
                       ? "was rounded by a spreadsheet; format the column as a "
                         "number without decimals, and save the file again"
                       : "is not a whole number from 0 on; write only digits, "
                         "without separators for thousands");
}

static enum err file_take_row(struct offset_list *list,
                              const struct file_row *row, struct why *why)
{
    const struct csv_cell *group = &row->cells[FILE_GROUP];
    struct offset_entry entry = {.number = row->line, .is_cell = true};
    int64_t partition = 0;
    enum err err =
        file_take_number(row, FILE_PARTITION, INT32_MAX, &partition, why);

    if (!err && file_trim(row->cells[FILE_OFFSET].text).len == 0) {
        list->skipped++;
        return ERR_NONE;
    }
    err =
        err ? err
            : file_take_number(row, FILE_OFFSET, INT64_MAX, &entry.offset, why);
    entry.partition = (int32_t)partition;
    /* The name of a topic has no apostrophe, so its style is never in doubt. */
    entry.topic = csv_decode(file_trim(row->cells[FILE_TOPIC].text), CSV_SAFE,
                             list->arena);
    if (!err && entry.topic.len == 0) {
        return why_set(why, ERR_INVALID,
                       "line %" PRId64 " has no topic; fill it in, or remove "
                       "the row if it is a total",
                       row->line);
    }
    /* Our CSV writes "" for the group whose name is empty. */
    if (group->text.len > 0 || (group->is_quoted && str_is_null(list->group))) {
        entry.group = group->text;
    }
    return err ? err : offset_list_add(list, &entry, why);
}

/* {"group":"billing","topic":"orders","partition":0,"offset":120}; other
 * members are left alone. */
static enum err file_take_json(struct offset_list *list, struct str text,
                               int64_t line, struct why *why)
{
    struct offset_entry entry = {.partition = -1, .offset = -1, .number = line};
    struct jsontree *tree;
    enum err err = jsontree_parse(text, list->arena, &tree, why);

    if (err) {
        return why_wrap(why, err, "line %" PRId64, line);
    }
    for (const struct jsontree *at = tree->first; at != NULL; at = at->next) {
        bool is_number = at->kind == JSONTREE_WHOLE && at->whole >= 0;

        if (str_eq(at->name, STR_LIT("group")) ||
            str_eq(at->name, STR_LIT("group_id"))) {
            entry.group = at->text;
        } else if (str_eq(at->name, STR_LIT("topic"))) {
            entry.topic = at->text;
        } else if (str_eq(at->name, STR_LIT("partition")) && is_number &&
                   at->whole <= INT32_MAX) {
            entry.partition = (int32_t)at->whole;
        } else if (str_eq(at->name, STR_LIT("offset")) && is_number) {
            entry.offset = at->whole;
        } else if (str_eq(at->name, STR_LIT("offset")) &&
                   at->kind == JSONTREE_NULL) {
            list->skipped++;
            return ERR_NONE;
        }
    }
    return offset_list_add(list, &entry, why);
}

/* The whole file. */

/* Tries one separator on the row at `at`. True: it is a header, which `layout`
 * then describes, or a row of offsets. */
static bool file_try(struct csv_reader at, bool needs_group,
                     struct file_layout *layout)
{
    struct arena scratch = {0};
    struct csv_reader again;
    struct file_row row;
    bool is_found;

    at.arena = &scratch;
    at.rest.len = MIN(at.rest.len, FILE_ROW_BYTES_MAX);
    again = at;
    *layout = (struct file_layout){.width = 0};
    row = file_read_row(&again, layout);
    is_found = file_is_offset_row(&row);
    if (!is_found) {
        is_found = file_read_header(&at, needs_group, layout);
        layout->width = is_found ? layout->width : 0;
    }
    arena_reset(&scratch);
    return is_found;
}

/* The lines above a header are skipped as titles. But sorting a sheet can move
 * the header below rows of offsets. at: the first line. */
static enum err file_check_titles(struct csv_reader at, int64_t header_line,
                                  const struct file_layout *layout,
                                  struct why *why)
{
    for (; at.line < header_line; csv_skip_line(&at)) {
        struct csv_reader line = at;
        struct file_row row;
        int64_t number;

        line.rest = csv_peek_line(&at);
        row = file_read_row(&line, layout);
        if (row.cells[FILE_TOPIC].text.len > 0 &&
            file_number(row.cells[FILE_PARTITION].text, &number) &&
            file_number(row.cells[FILE_OFFSET].text, &number)) {
            return why_set(why, ERR_INVALID,
                           "line %" PRId64 " has an offset, but the header is "
                           "below it, in line %" PRId64 "; move the header to "
                           "the top",
                           at.line, header_line);
        }
    }
    return ERR_NONE;
}

/* Sets the separator. If the file has a header, moves the reader behind it. */
static enum err file_detect(struct csv_reader *reader, bool needs_group,
                            struct file_layout *layout, struct why *why)
{
    bool is_named = csv_take_separator(reader);
    char named = reader->separator;
    struct str separators = is_named ? str_sub(&named, 1) : STR_LIT(",;\t|");
    struct csv_reader at = *reader;
    enum err err;

    reader->separator = separators.ptr[0];
    for (int i = 0; i <= FILE_TITLE_LINES_MAX && at.rest.len > 0; i++) {
        for (size_t s = 0; s < separators.len; s++) {
            at.separator = separators.ptr[s];
            if (!file_try(at, needs_group, layout)) {
                continue;
            }
            reader->separator = at.separator;
            if (layout->width == 0) {
                return ERR_NONE;
            }
            err = file_check_titles(*reader, at.line, layout, why);
            *reader = at;
            (void)file_read_row(reader, layout);
            return err ? err : file_check_header(layout, at.line, why);
        }
        csv_skip_line(&at);
    }
    return ERR_NONE;
}

/* Returns the text as UTF-8. Line ends stay, since a name in quotes may
 * contain them. */
static struct str file_decode(struct str bytes, struct arena *arena)
{
    struct text text = {.keeps_cr = true, .form = csv_guess_form(bytes)};
    size_t count;
    char *out;

    if (bytes.len < 2) {
        return bytes;
    }
    if (text.form == TEXT_UNKNOWN && (uint8_t)bytes.ptr[0] < 0xfe) {
        return text_without_mark(bytes);
    }
    out = arena_raw(arena, TEXT_ROOM(bytes.len) + TEXT_ROOM(0));
    count = text_decode(&text, bytes.ptr, bytes.len, out);
    return str_sub(out, count + text_decode_end(&text, out + count));
}

static bool file_is_json(struct str line)
{
    line = file_trim(line);
    return line.len > 0 && line.ptr[0] == '{';
}

/* Takes the next row, or the next line of JSON. */
static enum err file_take(struct offset_list *list, struct csv_reader *reader,
                          const struct file_layout *layout, struct why *why)
{
    struct str line = csv_peek_line(reader);
    struct file_row row;
    enum err err;

    if (layout->width == 0 && file_is_json(line)) {
        err = file_take_json(list, line, reader->line, why);
        csv_skip_line(reader);
        return err;
    }
    row = file_read_row(reader, layout);
    if (row.filled == 0 && !row.is_broken) {
        return ERR_NONE;
    }
    err = file_check_shape(&row, layout, why);
    return err ? err : file_take_row(list, &row, why);
}

enum err offset_list_parse(struct offset_list *list, struct str bytes,
                           struct why *why)
{
    struct csv_reader reader = {.rest = file_decode(bytes, list->arena),
                                .separator = ',',
                                .line = 1,
                                .arena = list->arena};
    struct file_layout layout = {.width = 0};
    enum err err = csv_refuse_workbook(bytes, why);

    list->place = "line";
    if (!err && !file_is_json(csv_peek_line(&reader))) {
        err = file_detect(&reader, str_is_null(list->group), &layout, why);
    }
    while (!err && reader.rest.len > 0) {
        err = file_take(list, &reader, &layout, why);
    }
    return err ? err : offset_list_finish(list, why);
}

/* Reads the whole file, which may be a pipe, into the arena. */
static enum err file_load(FILE *file, struct arena *arena, struct str *out,
                          struct why *why)
{
    size_t capacity = 0;
    size_t count = 0;
    char *bytes = NULL;
    enum err err = ERR_NONE;

    while (count == capacity && count <= FILE_BYTES_MAX) {
        capacity = MIN(MAX(2 * capacity, BUFSIZ), FILE_BYTES_MAX + 1);
        bytes = mem_realloc(bytes, capacity);
        count += fread(bytes + count, 1, capacity - count, file);
    }
    if (ferror(file)) {
        err = why_set(why, ERR_DISK, "could not read the file: %s",
                      strerror(errno));
    } else if (count > FILE_BYTES_MAX) {
        err = why_set(why, ERR_INVALID,
                      "the file is larger than %d MiB; split it by group",
                      FILE_BYTES_MAX >> 20);
    } else {
        *out = arena_str(arena, str_sub(bytes, count));
    }
    mem_free(bytes);
    return err;
}

enum err offset_list_read(struct offset_list *list, const char *path,
                          struct why *why)
{
    bool is_stdin = strcmp(path, "-") == 0;
    FILE *file = is_stdin ? stdin : fopen(path, "rbe");
    struct str bytes = STR_LIT("");
    enum err err;

    if (file == NULL) {
        return why_set(why, errno == ENOENT ? ERR_NOT_FOUND : ERR_DISK,
                       "could not open \"%s\": %s", path, strerror(errno));
    }
    err = file_load(file, list->arena, &bytes, why);
    if (!is_stdin) {
        fclose(file);
    }
    err = err ? err : offset_list_parse(list, bytes, why);
    return err ? why_wrap(why, err, "%s", is_stdin ? "standard input" : path)
               : ERR_NONE;
}
