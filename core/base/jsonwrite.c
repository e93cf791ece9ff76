/* jsonwrite.c - writes JSON. */
#include "base/jsonwrite.h"
#include "base/base64.h"
#include "base/text.h"
#include <inttypes.h>

/* The number of leading ASCII characters that need no escape. */
static size_t jsonwrite_plain(struct str text)
{
    size_t i = 0;

    while (i < text.len && text.ptr[i] >= 0x20 && text.ptr[i] < 0x7f &&
           text.ptr[i] != '"' && text.ptr[i] != '\\') {
        i++;
    }
    return i;
}

void jsonwrite_text(FILE *out, struct str text)
{
    if (str_is_null(text)) {
        fputs("null", out);
        return;
    }
    fputc('"', out);
    for (size_t i = 0; i < text.len;) {
        struct str rest = str_sub(text.ptr + i, text.len - i);
        size_t plain = jsonwrite_plain(rest);
        size_t bytes = plain > 0 ? plain : text_character(rest);
        unsigned char c = (unsigned char)text.ptr[i];

        if (bytes == 0) {
            fputs("\\ufffd", out);
            bytes = 1;
        } else if (c == '"' || c == '\\') {
            fprintf(out, "\\%c", c);
        } else if (c == '\n') {
            fputs("\\n", out);
        } else if (c == '\t') {
            fputs("\\t", out);
        } else if (c < 0x20 || c == 0x7f) {
            fprintf(out, "\\u%04x", c);
        } else {
            fwrite(text.ptr + i, 1, bytes, out);
        }
        i += bytes;
    }
    fputc('"', out);
}

void jsonwrite_bytes(FILE *out, const char *name, struct str bytes)
{
    bool is_text = str_is_null(bytes) || text_utf8(bytes) == bytes.len;

    fprintf(out, is_text ? "\"%s\":" : "\"%s_base64\":\"", name);
    if (is_text) {
        jsonwrite_text(out, bytes);
    } else {
        base64_write(out, bytes);
        fputc('"', out);
    }
}

static void jsonwrite_children(FILE *out, const struct jsontree *tree)
{
    for (const struct jsontree *at = tree->first; at != NULL; at = at->next) {
        if (tree->kind == JSONTREE_OBJECT) {
            jsonwrite_text(out, at->name);
            fputc(':', out);
        }
        jsonwrite_tree(out, at);
        if (at->next != NULL) {
            fputc(',', out);
        }
    }
}

/* The depth is that of the text which was read, and jansson bounds that. */
void jsonwrite_tree(FILE *out, const struct jsontree *tree)
{
    switch (tree->kind) {
    case JSONTREE_NULL:
    case JSONTREE_REAL:
        fputs("null", out);
        break;
    case JSONTREE_BOOL:
        fputs(tree->whole != 0 ? "true" : "false", out);
        break;
    case JSONTREE_WHOLE:
        fprintf(out, "%" PRId64, tree->whole);
        break;
    case JSONTREE_TEXT:
        jsonwrite_text(out, tree->text);
        break;
    case JSONTREE_ARRAY:
        fputc('[', out);
        jsonwrite_children(out, tree);
        fputc(']', out);
        break;
    case JSONTREE_OBJECT:
        fputc('{', out);
        jsonwrite_children(out, tree);
        fputc('}', out);
        break;
    }
}
