/* csv_input.c - see csv_input.h. */
#include "tools/topic/csv_input.h"

#include <errno.h>
#include <unistd.h>

enum {
    CSV_QUOTED_BYTES_MAX = 16 << 20, /* then a quote counts as not closed */
    /* The start of a pipe ends at this size, or so long after its first row. */
    CSV_START_BYTES = 16 << 20,
    CSV_START_MS = 2000,
    CSV_MORE_MS = 5,
};

static enum err csv_input_use_row(struct csv_input *csv, struct why *why)
{
    struct str key;
    struct str value;
    enum err err;

    csv->has_rows = true;
    for (size_t i = 0; csv->is_surveying && i < csv->table.width; i++) {
        csv_column_survey(&csv->table.columns[i]);
    }
    if (csv->is_surveying || csv->input->lines.number < csv->from_line) {
        return ERR_NONE;
    }
    err = csv_record_write(&csv->record, &csv->arena, &key, &value, why);
    return err ? err : input_pair(csv->input, key, value, why);
}

enum err csv_input_take(struct csv_input *csv, bool *has_taken, struct why *why)
{
    struct lines *lines = &csv->input->lines;
    struct csv_reader reader = {.line = lines->number + 1,
                                .arena = &csv->arena};
    size_t left = csv->text.len - csv->taken_bytes;
    bool has_header = csv->table.header_line > 0;
    enum csv_row row = CSV_ROW_PARTIAL;
    enum err err = ERR_NONE;

    if (left > 0) {
        arena_reset(&csv->arena);
        reader.rest = str_sub(csv->text.ptr + csv->taken_bytes, left);
        err = csv_table_read(&csv->table, &reader,
                             !lines->over && left < CSV_QUOTED_BYTES_MAX, &row,
                             why);
    }
    *has_taken = row != CSV_ROW_PARTIAL;
    if (!*has_taken) {
        return ERR_NONE;
    }
    lines->number++;
    if (err && has_header && lines->number < csv->from_line &&
        reader.line <= csv->from_line) {
        err = ERR_NONE; /* the user leaves this whole row out */
    } else if (!err && row == CSV_ROW_HEADER) {
        err = csv_record_lay_out(&csv->record, &csv->table, why);
    } else if (!err && row == CSV_ROW_DATA) {
        err = csv_input_use_row(csv, why);
    }
    if (!err) {
        lines->number = MAX(lines->number, reader.line - 1);
        csv->taken_bytes += left - reader.rest.len;
    }
    return err;
}

/* Reads more, and keeps the rows that were taken. A partial row is parsed again
 * from its start, so it should first grow by half. */
static enum err csv_input_extend(struct csv_input *csv, struct why *why)
{
    struct lines *lines = &csv->input->lines;
    struct str all = lines_peek(lines);
    size_t wanted = all.len + (all.len - csv->taken_bytes) / 2;
    enum err err;

    do {
        err = lines_read(lines, why);
        all = lines_peek(lines);
    } while (!err && !lines->over && all.len < wanted &&
             !lines_wait(CSV_MORE_MS));
    if (!lines->over && all.len > 0) {
        const char *last = memrchr(all.ptr, '\n', all.len);

        all.len = last == NULL ? 0 : (size_t)(last + 1 - all.ptr);
    }
    csv->text = all;
    csv->table.is_unicode |= text_is_utf16(&lines->text);
    return err;
}

enum err csv_input_read(struct csv_input *csv, struct why *why)
{
    lines_drop(&csv->input->lines, csv->taken_bytes);
    csv->taken_bytes = 0;
    return csv_input_extend(csv, why);
}

/* Takes all whole rows that are in memory. */
static enum err csv_input_take_all(struct csv_input *csv, struct why *why)
{
    enum err err = ERR_NONE;

    for (bool has_taken = true; !err && has_taken;) {
        err = csv_input_take(csv, &has_taken, why);
    }
    return err;
}

static void csv_input_restart(struct csv_input *csv)
{
    lines_free(&csv->input->lines);
    csv->input->lines =
        (struct lines){.is_csv = true, .text.cr_ends_line = true};
    csv->text = STR_NULL;
    csv->taken_bytes = 0;
}

static enum err csv_input_pass_file(struct csv_input *csv, off_t start,
                                    struct why *why)
{
    enum err err = ERR_NONE;

    while (!err && !csv->input->lines.over) {
        err = csv_input_read(csv, why);
        err = err ? err : csv_input_take_all(csv, why);
    }
    if (err) {
        return err;
    }
    csv_input_restart(csv);
    return lseek(STDIN_FILENO, start, SEEK_SET) == start
               ? ERR_NONE
               : why_set(why, ERR_DISK, "could not read the file again: %s",
                         strerror(errno));
}

static enum err csv_input_pass_pipe(struct csv_input *csv, struct why *why)
{
    enum err err = csv_input_take_all(csv, why);
    int64_t deadline_ms = 0;

    while (!err && csv->is_surveying && !csv->input->lines.over &&
           csv->taken_bytes < CSV_START_BYTES) {
        int64_t now_ms = client_now_ms();

        if (csv->has_rows && deadline_ms == 0) {
            deadline_ms = now_ms + CSV_START_MS;
        }
        if (csv->has_rows && lines_wait((int)MAX(deadline_ms - now_ms, 0))) {
            break;
        }
        err = csv_input_extend(csv, why);
        err = err ? err : csv_input_take_all(csv, why);
    }
    if (!err) {
        csv->input->lines.number = 0;
        csv->taken_bytes = 0;
    }
    return err;
}

enum err csv_input_check(struct csv_input *csv, struct why *why)
{
    off_t start = lseek(STDIN_FILENO, 0, SEEK_CUR);
    enum err err = ERR_NONE;

    csv_input_restart(csv);
    for (int pass = 0; !err && pass < 2; pass++) {
        csv->is_surveying = pass == 0;
        err = start < 0 ? csv_input_pass_pipe(csv, why)
                        : csv_input_pass_file(csv, start, why);
    }
    if (!err && csv->table.header_line == 0) {
        csv->input->lines.number = 1;
        return why_set(why, ERR_INVALID,
                       "the input is empty; it needs at least a header");
    }
    return err;
}

void csv_input_end(struct csv_input *csv)
{
    if (!str_is_null(csv->table.western_cell) && !csv->is_surveying) {
        fprintf(stderr,
                "note: the input is not UTF-8, so it was read as Windows-1252; "
                "if \"%.60s\" is wrong, save it as \"CSV UTF-8\"\n",
                csv->table.western_cell.ptr);
    }
    if (!str_is_null(csv->table.guarded_cell) && !csv->is_surveying) {
        fprintf(stderr,
                "note: removed the apostrophe that guards cells such as "
                "\"%.60s\" against formulas; write two to keep one\n",
                csv->table.guarded_cell.ptr);
    }
    csv_record_fini(&csv->record);
    csv_table_fini(&csv->table);
    arena_reset(&csv->arena);
}
