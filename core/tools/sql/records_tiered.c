/* records_tiered.c - see records_tiered.h. A reader's first piece is small, for
 * a lookup, and the next ones grow. */
#include "tools/sql/records_tiered.h"

#include "base/jsonwrite.h"
#include "base/mem.h"
#include <inttypes.h>

enum {
    TIERED_ASK_BYTES_MIN = 64 << 10,
    TIERED_DOUBLINGS_MAX = 4,
    TIERED_TRIES = 4, /* the broker waits some seconds in each */
};

/* An answer of log.tiered, and a file with its batches. */
struct tiered_piece {
    struct file file;
    char *batches;
    size_t bytes;
    int64_t next;             /* -1: the answer has none */
    struct log_object object; /* with end_offset 0: the same */
    bool is_loading;
};

static enum err tiered_close(struct file *file, struct why *why)
{
    struct tiered_piece *piece = container_of(file, struct tiered_piece, file);

    (void)why;
    mem_free(piece->batches);
    mem_free(file->path);
    mem_free(piece);
    return ERR_NONE;
}

static enum err tiered_read(struct file *file, uint64_t position, void *into,
                            size_t bytes, size_t *got, struct why *why)
{
    struct tiered_piece *piece = container_of(file, struct tiered_piece, file);

    (void)why;
    *got = position < piece->bytes ? MIN(bytes, piece->bytes - (size_t)position)
                                   : 0;
    if (*got > 0) {
        memcpy(into, piece->batches + position, *got);
    }
    return ERR_NONE;
}

static void tiered_take_row(void *arg, const struct jsontree *row)
{
    const struct jsontree *object = jsontree_member(row, "object");
    struct tiered_piece *piece = arg;

    if (jsontree_number(row, "attached") > 0) {
        piece->batches =
            mem_realloc(piece->batches, piece->bytes + row->text.len);
        memcpy(piece->batches + piece->bytes, row->text.ptr, row->text.len);
        piece->bytes += row->text.len;
    } else if (object->kind == JSONTREE_OBJECT) {
        piece->object = (struct log_object){
            .first_offset = jsontree_number(object, "first_offset"),
            .end_offset = jsontree_number(object, "end_offset"),
            .records_end = jsontree_number(object, "records_end"),
            .oldest_at_ms = jsontree_number(object, "oldest_at"),
            .newest_at_ms = jsontree_number(object, "newest_at")};
    }
    piece->is_loading |= jsontree_member(row, "loading")->whole != 0;
    piece->next = MAX(piece->next, jsontree_number(row, "next"));
}

/* searches: asks for the first record that is young enough, and for no batch.
 */
static enum err tiered_ask(const struct records_tiered *tiered,
                           const struct batch_reader *reader, bool searches,
                           struct tiered_piece *piece, struct why *why)
{
    const struct records_aborted *of = tiered->of;
    int doublings = (int)MIN(reader->files, (uint32_t)TIERED_DOUBLINGS_MAX);
    struct arena arena = {0};
    struct str request = JSON_PRINT(
        &arena, JSON_WORD("verb", "log.tiered"),
        JSON_NUMBER_OR_NULL("broker", MAX(of->broker_id, -1)),
        JSON_WORD("topic", of->topic), JSON_NUMBER("partition", of->partition),
        JSON_NUMBER("offset", reader->from),
        JSON_NUMBER("bytes", TIERED_ASK_BYTES_MIN << doublings),
        JSON_IF(searches, JSON_NUMBER("since", reader->since)),
        JSON_BOOL("local_only", tiered->avoids_store));
    enum err err = ERR_NONE;
    int tries = 0;

    do {
        piece->is_loading = false;
        err = of->source->ask(of->source->arg, request, tiered_take_row, piece,
                              why);
    } while (!err && piece->is_loading && ++tries < TIERED_TRIES);
    arena_reset(&arena);
    if (!err && piece->is_loading) {
        return why_set(why, ERR_DISK,
                       "the store of tiered storage does not answer: see "
                       "`tidemark cluster status`");
    }
    if (!err && !searches && piece->next >= 0 && piece->next <= reader->from) {
        return why_set(why, ERR_DISK,
                       "the broker's copy has changed: run the query again");
    }
    return err;
}

/* Fills the piece, and asks nothing if the answer is known. */
static enum err tiered_fill(struct records_tiered *tiered,
                            const struct batch_reader *reader,
                            struct tiered_piece *piece, struct why *why)
{
    bool searches = reader->since >= 0 && tiered->young_from < 0;
    enum err err;

    if (reader->from < tiered->young_from) {
        piece->next = tiered->young_from;
        return ERR_NONE;
    }
    if (tiered->avoids_store && reader->from >= tiered->object.first_offset &&
        reader->from < tiered->object.records_end) {
        piece->object = tiered->object;
        return ERR_NONE;
    }
    err = tiered_ask(tiered, reader, searches, piece, why);
    if (!err && searches) {
        tiered->young_from = piece->next;
    }
    return err;
}

enum err records_tiered_load(struct records_tiered *tiered,
                             struct batch_reader *reader, struct why *why)
{
    static const struct disk_ops ops = {.close = tiered_close,
                                        .read = tiered_read};
    static struct disk disk = {&ops};
    const struct records_aborted *of = tiered->of;
    struct tiered_piece *piece = MEM_NEW(struct tiered_piece);
    enum err err;

    piece->next = -1;
    piece->file =
        (struct file){.disk = &disk,
                      .fd = -1,
                      .path = mem_printf("the broker's answer for %s-%" PRId64,
                                         of->topic, of->partition)};
    err = tiered_fill(tiered, reader, piece, why);
    if (err) {
        err =
            why_wrap(why, ERR_DISK,
                     "could not read %s-%" PRId64 " from offset %" PRId64 " on",
                     of->topic, of->partition, reader->from);
    } else if (piece->next >= 0) {
        batch_reader_give(reader, &piece->file, piece->bytes, piece->next);
        return ERR_NONE;
    } else if (piece->object.end_offset > 0) {
        tiered->object = piece->object;
        reader->from = MAX(reader->from, piece->object.first_offset);
        err = why_set(why, ERR_LOADING, "the records are in the store");
    } else {
        reader->segments->reports_gaps = false;
        reader->segments->files_from = 0;
    }
    file_close(&piece->file);
    return err;
}
