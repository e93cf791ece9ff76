/* format_core.c - paths, varints and floats for both readers. */
#include "plugin/format/format_core.h"

#include "base/jsonpath.h"

struct str format_path_next(struct str *path)
{
    const char *dot = memchr(path->ptr, '.', path->len);
    struct str name = *path;

    if (dot == NULL) {
        *path = STR_NULL;
        return name;
    }
    name.len = (size_t)(dot - name.ptr);
    *path = str_sub(dot + 1, path->len - name.len - 1);
    return name;
}

struct str format_path_next_key(struct str *path, bool is_last)
{
    struct str rest = *path;
    struct jsonpath_step step = jsonpath_take(&rest);

    if (!step.is_quoted || step.is_bracketed || step.name.len == 0 ||
        memchr(step.name.ptr, '.', step.name.len) == NULL) {
        if (!is_last) {
            return format_path_next(path);
        }
        step.name = *path;
        rest.len = 0;
    }
    *path = rest.len == 0 ? STR_NULL : rest;
    return step.name;
}

enum err format_path_begin(struct str *path, struct why *why)
{
    int names = 1;

    for (size_t i = 0; i < path->len; i++) {
        if (path->ptr[i] == '.' && ++names > FORMAT_DEPTH_MAX) {
            return why_set(why, ERR_INVALID, "a path has at most %d names",
                           FORMAT_DEPTH_MAX);
        }
    }
    if (path->len == 0) {
        *path = STR_NULL;
    }
    return ERR_NONE;
}

bool format_path_index(struct str name, int64_t *out)
{
    return str_to_i64(name, out) && name.ptr[0] != '-';
}

struct str format_join(const struct format_memory *memory, struct str scope,
                       struct str name)
{
    size_t before = scope.len == 0 ? 0 : scope.len + 1;
    char *joined = memory->take(memory->arg, before + name.len + 1);

    if (before > 0) {
        memcpy(joined, scope.ptr, scope.len);
        joined[scope.len] = '.';
    }
    if (name.len > 0) {
        memcpy(joined + before, name.ptr, name.len);
    }
    return str_sub(joined, before + name.len);
}

bool format_varint(struct str *in, uint64_t *out)
{
    enum { LAST = 9 }; /* this byte has room for one bit */
    uint64_t bits = 0;

    for (size_t i = 0; i < in->len; i++) {
        uint8_t byte = (uint8_t)in->ptr[i];

        if (i == LAST && byte > 1) {
            return false;
        }
        bits |= (uint64_t)(byte & 0x7f) << (7 * i);
        if (byte < 0x80) {
            *in = str_sub(in->ptr + i + 1, in->len - i - 1);
            *out = bits;
            return true;
        }
    }
    return false;
}

bool format_bytes(struct str *in, uint64_t count, struct str *out)
{
    if (count > in->len) {
        return false;
    }
    *out = str_sub(in->ptr, count);
    *in = str_sub(in->ptr + count, in->len - count);
    return true;
}

bool format_fixed(struct str *in, size_t count, uint64_t *out)
{
    struct str bytes;

    if (!format_bytes(in, count, &bytes)) {
        return false;
    }
    *out = 0;
    for (size_t i = 0; i < count; i++) {
        *out |= (uint64_t)(uint8_t)bytes.ptr[i] << (8 * i);
    }
    return true;
}

struct format_scalar format_float(uint64_t bits, size_t count)
{
    struct format_scalar out = {.kind = FORMAT_FLOAT};
    uint32_t low = (uint32_t)bits;
    float small;

    if (count == sizeof(small)) {
        memcpy(&small, &low, sizeof(small));
        out.number = small;
        out.is_single = true;
    } else {
        memcpy(&out.number, &bits, sizeof(bits));
    }
    return out;
}
