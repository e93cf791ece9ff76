/* mask_core.c - see mask_core.h. */
#include "plugin/format/mask_core.h"

/* Compares the rest of a path with a name; 0 if it begins with the name. */
static int mask_compare(struct str path, size_t offset, struct str name)
{
    return str_cmp(str_sub(path.ptr + offset, MIN(path.len - offset, name.len)),
                   name);
}

struct mask_place mask_step(const struct mask *mask, struct mask_place from,
                            struct str name)
{
    size_t end = from.offset + name.len;
    struct mask_place to = {.offset = end + 1};
    size_t low = 0;

    for (size_t high = from.count; low < high;) {
        size_t middle = (low + high) / 2;

        if (mask_compare(from.paths[middle].path, from.offset, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    for (; low < from.count &&
           mask_compare(from.paths[low].path, from.offset, name) == 0;
         low++) {
        const struct mask_path *at = &from.paths[low];
        const struct mask_rule *rule = &mask->rules[at->rule];

        if (at->path.len == end) {
            to.rule =
                to.rule == NULL || str_is_null(rule->text) ? rule : to.rule;
        } else if (at->path.ptr[end] == '.' && to.count++ == 0) {
            to.paths = at;
        }
    }
    return to;
}

void mask_fail(struct mask *mask, const char *fault)
{
    if (mask->fault == NULL) {
        mask->fault = fault;
    }
}

bool mask_has_room(struct mask *mask, size_t bytes)
{
    if (writer_total(&mask->out) + mask->steps + bytes > mask->bytes_max) {
        mask_fail(mask, "the masked value would be too large");
    }
    return mask->fault == NULL;
}

void mask_check_scalar(struct mask *mask, struct str bytes, bool is_string)
{
    if (bytes.len > 0 && !is_string) {
        mask_fail(mask, MASK_INTO_BYTES);
    } else if (bytes.len > 0 && memchr(bytes.ptr, '{', bytes.len) != NULL) {
        mask_fail(mask, "an object is encoded as a string");
    }
}

void mask_patch(struct mask *mask, size_t position, size_t bytes,
                uint64_t number)
{
    enum { VARINT_BYTES_MAX = 10 };
    struct writer *out = &mask->out;
    size_t end = writer_total(out);
    uint8_t varint[VARINT_BYTES_MAX];
    size_t width;

    writer_uvarlong(out, number);
    width = writer_total(out) - end;
    memcpy(varint, out->start + end, width);
    memmove(out->start + position + width, out->start + position + bytes,
            end - position - bytes);
    memcpy(out->start + position, varint, width);
    out->at -= bytes;
}
