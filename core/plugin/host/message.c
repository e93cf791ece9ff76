/* message.c - keeps the messages of a plugin and takes them apart. */
#include "plugin/host/message.h"

#include "base/text.h"
#include <ctype.h>

enum { MESSAGE_STORE_BYTES_MAX = 8 << 20 };

struct message message_split(struct str whole)
{
    static const char mark[] = ".lua:";
    const char *end = whole.ptr + whole.len;
    const char *at = memmem(whole.ptr, whole.len, mark, sizeof(mark) - 1);
    struct message out = {.text = whole};
    int32_t line = 0;

    if (at == NULL) {
        return out;
    }
    at += sizeof(mark) - 1;
    out.file = str_sub(whole.ptr, (size_t)(at - whole.ptr) - 1);
    if (at < end && *at == ' ' &&
        memchr(out.file.ptr, ' ', out.file.len) == NULL) {
        out.text = str_sub(at + 1, (size_t)(end - at) - 1);
        return out;
    }
    while (at < end && isdigit((unsigned char)*at) && line < INT32_MAX / 10) {
        line = line * 10 + (*at++ - '0');
    }
    if (end - at < 2 || at[0] != ':' || at[1] != ' ') {
        return (struct message){.text = whole}; /* the text has ".lua:" */
    }
    out.line = line;
    out.text = str_sub(at + 2, (size_t)(end - at) - 2);
    return out;
}

struct str message_keep(struct message_store *store, struct str text)
{
    char *copy;

    text.len = MIN(text.len, (size_t)MESSAGE_BYTES_MAX);
    if (text.len > 0 && str_eq(text, store->last)) {
        return store->last;
    }
    if (store->bytes > MESSAGE_STORE_BYTES_MAX) {
        return STR_LIT("the batch has too many bad records to explain each");
    }
    store->bytes += text.len;
    copy = arena_alloc(store->arena, text.len + 1);
    for (size_t at = 0; at < text.len;) {
        size_t bytes = text_character(str_sub(text.ptr + at, text.len - at));

        if (bytes == 0 || (uint8_t)text.ptr[at] < ' ') {
            copy[at++] = '?';
        } else {
            memcpy(copy + at, text.ptr + at, bytes);
            at += bytes;
        }
    }
    store->last = str_sub(copy, text.len);
    return store->last;
}

void message_count(struct message_group **list, struct arena *arena,
                   struct message_group failure)
{
    for (int i = 0; *list != NULL; i++, list = &(*list)->next) {
        bool is_same = str_eq((*list)->reason, failure.reason);

        if (is_same || i == MESSAGE_GROUPS_MAX) {
            (*list)->is_mixed |= !is_same;
            (*list)->count++;
            return;
        }
    }
    failure.key = arena_str(arena, failure.key);
    failure.count = 1;
    *list = ARENA_NEW(arena, struct message_group);
    **list = failure;
}
