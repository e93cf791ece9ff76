/* checkpoint_core.c - see checkpoint_core.h. */
#include "metadata/model/checkpoint_core.h"

#include "base/array.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    CHECKPOINT_WORDS_BYTES = 4096, /* all fit, without marks and `pending` */
    CHECKPOINT_PENDING_BYTES = sizeof(" pending=9223372036854775807"),
    CHECKPOINT_MARK_BYTES = sizeof(",9223372036854775807@-2147483648"),
};

/* Empty if they need more than `room`, which shrinks by the result. */
static const char *checkpoint_write_marks(const struct checkpoint_topic *topic,
                                          size_t *room, struct arena *arena)
{
    char *text =
        arena_alloc(arena, (size_t)topic->count * CHECKPOINT_MARK_BYTES + 1);
    size_t len = 0;

    for (int32_t i = 0;
         topic->marks != NULL && i < topic->count && len <= *room; i++) {
        text[len++] = i == 0 ? ':' : ',';
        if (topic->marks[i].offset >= 0) {
            len += (size_t)snprintf(
                text + len, CHECKPOINT_MARK_BYTES, "%" PRId64 "@%" PRId32,
                topic->marks[i].offset, topic->marks[i].epoch);
        }
    }
    if (len > *room) {
        return "";
    }
    *room -= len;
    return text;
}

struct str checkpoint_write(const struct checkpoint *checkpoint,
                            bool has_positions, size_t bytes_max,
                            struct arena *arena)
{
    int32_t sources = checkpoint->sources_count;
    size_t room = bytes_max - CHECKPOINT_WORDS_BYTES;
    char id[UUID_TEXT_BYTES];
    struct str text;

    uuid_text(checkpoint->state.id, id);
    text = arena_printf(
        arena, PIPELINE_CHECKPOINT "=%" PRId64 " state=%s:%" PRId64 ":%" PRId64,
        checkpoint->number, id, checkpoint->state.keys,
        checkpoint->state.checksum);
    if (checkpoint->state.time_ms > 0) {
        text = arena_printf(arena, "%s time=%" PRId64, text.ptr,
                            checkpoint->state.time_ms);
    }
    for (int32_t i = 0; i < checkpoint->outputs_count; i++) {
        room -= checkpoint->outputs[i].pending_ms > 0 ? CHECKPOINT_PENDING_BYTES
                                                      : 0;
    }
    for (int32_t i = 0; i < sources + checkpoint->outputs_count; i++) {
        const struct checkpoint_topic *topic =
            i < sources ? &checkpoint->sources[i]
                        : &checkpoint->outputs[i - sources];

        uuid_text(topic->id, id);
        text = arena_printf(arena, "%s %s=%s:%" PRId32 "%s", text.ptr,
                            i < sources ? "source" : "output", id, topic->count,
                            i < sources && !has_positions
                                ? ""
                                : checkpoint_write_marks(topic, &room, arena));
        if (topic->pending_ms > 0) {
            text = arena_printf(arena, "%s pending=%" PRId64, text.ptr,
                                topic->pending_ms);
        }
    }
    return text;
}

/* Takes the text before the separator. Without one, `rest` becomes null. */
static struct str checkpoint_take(struct str *rest, char separator)
{
    struct str all = *rest;
    const char *at = all.len == 0 ? NULL : memchr(all.ptr, separator, all.len);
    size_t len = at == NULL ? all.len : (size_t)(at - all.ptr);

    *rest = at == NULL ? STR_NULL : str_sub(at + 1, all.len - len - 1);
    return str_sub(all.ptr, len);
}

static bool checkpoint_read_number(struct str text, int64_t least, int64_t most,
                                   int64_t *out)
{
    return text.len > 0 && str_to_i64(text, out) && *out >= least &&
           *out <= most;
}

static bool checkpoint_read_mark(struct str text, struct checkpoint_mark *out)
{
    int64_t epoch = -1;
    bool is_valid;

    out->offset = -1;
    is_valid = str_eq(text, STR_LIT("")) ||
               (checkpoint_read_number(checkpoint_take(&text, '@'), 0,
                                       INT64_MAX, &out->offset) &&
                checkpoint_read_number(text, -1, INT32_MAX, &epoch));
    out->epoch = (int32_t)epoch;
    return is_valid;
}

static bool checkpoint_read_topic(struct str text, struct arena *arena,
                                  struct checkpoint_topic *out)
{
    int64_t count;

    *out = (struct checkpoint_topic){0};
    if (!uuid_parse(checkpoint_take(&text, ':'), &out->id) ||
        !checkpoint_read_number(checkpoint_take(&text, ':'), 0, INT32_MAX,
                                &count)) {
        return false;
    }
    out->count = (int32_t)count;
    if (str_is_null(text) || (size_t)count > text.len + 1) {
        return str_is_null(text);
    }
    out->marks = arena_array(arena, (size_t)count, sizeof(*out->marks));
    for (int32_t i = 0; i < out->count; i++) {
        if (!checkpoint_read_mark(checkpoint_take(&text, ','),
                                  &out->marks[i])) {
            return false;
        }
    }
    return str_is_null(text);
}

static bool checkpoint_read_word(struct str text, struct arena *arena,
                                 struct checkpoint *out)
{
    struct str name = checkpoint_take(&text, '=');

    if (str_eq(name, STR_LIT("source"))) {
        return checkpoint_read_topic(
            text, arena,
            ARRAY_PUSH_LEAN(arena, out->sources, out->sources_count));
    }
    if (str_eq(name, STR_LIT("output"))) {
        return checkpoint_read_topic(
            text, arena,
            ARRAY_PUSH_LEAN(arena, out->outputs, out->outputs_count));
    }
    if (str_eq(name, STR_LIT("pending"))) {
        return out->outputs_count > 0 &&
               checkpoint_read_number(
                   text, 1, INT64_MAX,
                   &out->outputs[out->outputs_count - 1].pending_ms);
    }
    if (str_eq(name, STR_LIT("time"))) {
        return checkpoint_read_number(text, 0, INT64_MAX, &out->state.time_ms);
    }
    return !str_eq(name, STR_LIT("state")) ||
           (uuid_parse(checkpoint_take(&text, ':'), &out->state.id) &&
            checkpoint_read_number(checkpoint_take(&text, ':'), 0, INT64_MAX,
                                   &out->state.keys) &&
            checkpoint_read_number(text, 0, INT64_MAX, &out->state.checksum));
}

const struct checkpoint *checkpoint_read(struct str text, struct arena *arena)
{
    struct checkpoint *out = ARENA_NEW(arena, struct checkpoint);
    bool is_valid =
        str_eq(checkpoint_take(&text, '='), STR_LIT(PIPELINE_CHECKPOINT)) &&
        checkpoint_read_number(checkpoint_take(&text, ' '), 0, INT64_MAX / 2,
                               &out->number);

    while (is_valid && !str_is_null(text)) {
        is_valid =
            checkpoint_read_word(checkpoint_take(&text, ' '), arena, out);
    }
    return is_valid && out->sources_count > 0 ? out : NULL;
}
