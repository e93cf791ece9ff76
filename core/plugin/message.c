/* message.c - takes a message of Lua apart. */
#include "plugin/message.h"

#include <ctype.h>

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
