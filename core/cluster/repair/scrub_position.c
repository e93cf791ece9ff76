/* scrub_position.c - one line of JSON. */
#include "cluster/repair/scrub_position.h"

#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"

#define POSITION_PATH "%s/scan-position"

enum { POSITION_BYTES_MAX = 4096 };

struct scrub_position scrub_position_load(struct disk *disk, const char *folder)
{
    struct scrub_position position = {0};
    struct arena arena = {0};
    struct jsontree *tree = NULL;
    char *bytes = NULL;
    size_t count = 0;

    if (!disk_read_all(disk, arena_printf(&arena, POSITION_PATH, folder).ptr,
                       POSITION_BYTES_MAX, &bytes, &count, NULL) &&
        !jsontree_parse(str_sub(bytes, count), &arena, &tree, NULL) &&
        uuid_parse(jsontree_member(tree, "topic_id")->text,
                   &position.topic_id)) {
        position.ended_ms = MAX(jsontree_number(tree, "round_ended_at"), 0);
        position.partition =
            (int32_t)MIN(MAX(jsontree_number(tree, "partition"), 0), INT32_MAX);
        position.offset = MAX(jsontree_number(tree, "offset"), 0);
    }
    mem_free(bytes);
    arena_reset(&arena);
    return position;
}

enum err scrub_position_save(struct disk *disk, const char *folder,
                             const struct scrub_position *position,
                             struct why *why)
{
    struct arena arena = {0};
    struct memtext row;
    struct str text;
    enum err err;

    JSON_ROW(memtext_open(&row),
             JSON_NUMBER("round_ended_at", position->ended_ms),
             JSON_UUID("topic_id", position->topic_id),
             JSON_NUMBER("partition", position->partition),
             JSON_NUMBER("offset", position->offset));
    text = memtext_get(&row);
    err = disk_replace(disk, arena_printf(&arena, POSITION_PATH, folder).ptr,
                       text.ptr, text.len, why);
    memtext_free(&row);
    arena_reset(&arena);
    return err;
}
