/* manifest_core.c - see manifest_core.h. */
#include "tools/backup/manifest_core.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "base/must.h"
#include "metadata/model/topic_config_core.h"
#include <inttypes.h>
#include <stdio.h>

enum {
    MANIFEST_LINE_BYTES = 512,
    MANIFEST_SEGMENT_LINE_BYTES = 96,
    MANIFEST_CHECKSUM_BYTES = 20, /* "checksum 0123456789\n" */
};

#define MANIFEST_CHECKSUM       "checksum %010" PRIu32 "\n"
#define MANIFEST_FILE_BYTES_MAX (INT64_C(1) << 40)

void manifest_fini(struct manifest *manifest)
{
    for (size_t i = 0; i < manifest->count; i++) {
        mem_free(manifest->partitions[i]->name);
        mem_free(manifest->partitions[i]->segments);
        mem_free(manifest->partitions[i]);
    }
    mem_free((void *)manifest->partitions);
    map_fini(&manifest->by_name);
    *manifest = (struct manifest){0};
}

struct manifest_partition *manifest_find(const struct manifest *manifest,
                                         struct str name)
{
    return map_find(&manifest->by_name, name);
}

struct manifest_partition *manifest_add(struct manifest *manifest,
                                        struct str name)
{
    struct manifest_partition *p = MEM_NEW(struct manifest_partition);

    p->name = str_dup(name);
    manifest_clear(p);
    *ARRAY_PUSH_LEAN(NULL, manifest->partitions, manifest->count) = p;
    map_put(&manifest->by_name, name, p);
    return p;
}

struct manifest_partition *
manifest_add_copy(struct manifest *manifest,
                  const struct manifest_partition *other)
{
    struct manifest_partition *p = manifest_add(manifest, str_of(other->name));
    char *name = p->name;

    *p = *other;
    p->name = name;
    p->segments = NULL;
    p->count = 0;
    for (size_t i = 0; i < other->count; i++) {
        *manifest_add_segment(p, 0) = other->segments[i];
    }
    return p;
}

struct manifest_segment *manifest_add_segment(struct manifest_partition *p,
                                              int64_t base)
{
    *ARRAY_PUSH_LEAN(NULL, p->segments, p->count) =
        (struct manifest_segment){base, base, 0, 0};
    return &p->segments[p->count - 1];
}

void manifest_clear(struct manifest_partition *p)
{
    p->count = 0;
    p->unsynced = 0;
    p->start = 0;
    p->end = 0;
    p->compacted = -1;
    p->last_epoch = -1;
    p->last_crc = 0;
}

void manifest_raise_start(struct manifest_partition *p, int64_t start)
{
    size_t gone = 0;

    p->start = MAX(p->start, start);
    p->end = MAX(p->end, p->start);
    while (gone < p->count && p->segments[gone].end <= p->start) {
        gone++;
    }
    if (gone > 0) {
        p->count -= gone;
        p->unsynced = MIN(p->unsynced, p->count);
        memmove(p->segments, p->segments + gone,
                p->count * sizeof(*p->segments));
    }
}

int64_t manifest_partition_bytes(const struct manifest_partition *p)
{
    int64_t bytes = 0;

    for (size_t i = 0; i < p->count; i++) {
        bytes += p->segments[i].bytes;
    }
    return bytes;
}

int64_t manifest_bytes(const struct manifest *manifest)
{
    int64_t bytes = 0;

    for (size_t i = 0; i < manifest->count; i++) {
        bytes += manifest_partition_bytes(manifest->partitions[i]);
    }
    return bytes;
}

int64_t manifest_count_dropped(const struct manifest_partition *p,
                               const struct manifest *later)
{
    const struct manifest_partition *now =
        manifest_find(later, str_of(p->name));
    int64_t shared = now == NULL || !uuid_eq(now->topic_id, p->topic_id)
                         ? 0
                         : MIN(p->end, now->end) - MAX(p->start, now->start);

    return p->end - p->start - MAX(shared, (int64_t)0);
}

/* --- to text --- */

static size_t manifest_encode_partition(const struct manifest_partition *p,
                                        char *into)
{
    char id[UUID_TEXT_BYTES];
    char *at = into;

    uuid_text(p->topic_id, id);
    at += snprintf(at, MANIFEST_LINE_BYTES,
                   "partition %s %s %d %" PRId64 " %" PRId64 " %" PRId64
                   " %" PRId32 " %" PRIu32 " %d\n",
                   p->name, id, (int)p->place, p->start, p->end, p->compacted,
                   p->last_epoch, p->last_crc, p->is_incomplete);
    for (size_t i = 0; i < p->count; i++) {
        const struct manifest_segment *s = &p->segments[i];

        at += snprintf(at, MANIFEST_SEGMENT_LINE_BYTES,
                       "segment %" PRId64 " %" PRId64 " %" PRId64 " %" PRIu32
                       "\n",
                       s->base, s->end, s->bytes, s->crc);
    }
    return (size_t)(at - into);
}

char *manifest_encode(const struct manifest *manifest, size_t *bytes)
{
    size_t room = MANIFEST_LINE_BYTES * (manifest->count + 2);
    char *text;
    size_t at;

    for (size_t i = 0; i < manifest->count; i++) {
        room += MANIFEST_SEGMENT_LINE_BYTES * manifest->partitions[i]->count;
    }
    text = mem_alloc(room);
    at = (size_t)snprintf(
        text, MANIFEST_LINE_BYTES,
        "tidemark backup %d\ncluster %s run %" PRId64 " began %" PRId64
        "\nmeta %" PRId64 " %" PRId64 " %" PRIu32 " %d\n",
        MANIFEST_VERSION, manifest->cluster_id, manifest->run,
        manifest->began_ms, manifest->meta_index, manifest->meta_bytes,
        manifest->meta_crc, (int)manifest->meta_place);
    for (size_t i = 0; i < manifest->count; i++) {
        at += manifest_encode_partition(manifest->partitions[i], text + at);
    }
    at += (size_t)snprintf(text + at, room - at, MANIFEST_CHECKSUM,
                           crc32c(0, text, at));
    *bytes = at;
    return text;
}

/* --- from text --- */

/* After the first fault, its functions give empty words and minimal numbers. */
struct manifest_reader {
    struct str rest;
    size_t line;
    bool is_bad;
};

/* The text up to the given end: a blank or a newline. */
static struct str manifest_word(struct manifest_reader *r, char end)
{
    size_t len = 0;
    struct str word;

    while (len < r->rest.len && r->rest.ptr[len] > ' ') {
        len++;
    }
    r->is_bad |= len == 0 || len == r->rest.len || r->rest.ptr[len] != end;
    if (r->is_bad) {
        return STR_LIT("");
    }
    word = str_sub(r->rest.ptr, len);
    r->rest = str_sub(r->rest.ptr + len + 1, r->rest.len - len - 1);
    return word;
}

static void manifest_expect(struct manifest_reader *r, const char *word)
{
    r->is_bad |= !str_eq(manifest_word(r, ' '), str_of(word));
}

static int64_t manifest_number(struct manifest_reader *r, int64_t min,
                               int64_t max, char end)
{
    int64_t number = 0;

    r->is_bad |= !str_to_i64(manifest_word(r, end), &number) || number < min ||
                 number > max;
    return r->is_bad ? min : number;
}

static enum manifest_place manifest_place(struct manifest_reader *r, char end)
{
    return (enum manifest_place)manifest_number(r, 0, MANIFEST_STAGED_CUT, end);
}

/* A name becomes a path, so it must be a topic's name and a number. */
static bool manifest_is_partition(struct str name)
{
    size_t dash = name.len;
    int64_t number;

    while (dash > 0 && name.ptr[dash - 1] != '-') {
        dash--;
    }
    return dash > 0 && name.len - dash <= 10 &&
           str_to_i64(str_sub(name.ptr + dash, name.len - dash), &number) &&
           topic_name_check(str_sub(name.ptr, dash - 1), NULL) == ERR_NONE;
}

static void manifest_read_segments(struct manifest_reader *r,
                                   struct manifest_partition *p)
{
    int64_t low = 0;

    while (!r->is_bad && r->rest.len > 0 && r->rest.ptr[0] == 's') {
        struct manifest_segment *s = manifest_add_segment(p, 0);

        r->line++;
        manifest_expect(r, "segment");
        s->base = manifest_number(r, low, INT64_MAX - 1, ' ');
        s->end = manifest_number(r, s->base + 1, p->end, ' ');
        s->bytes = manifest_number(r, 1, MANIFEST_FILE_BYTES_MAX, ' ');
        s->crc = (uint32_t)manifest_number(r, 0, UINT32_MAX, '\n');
        r->is_bad |= s->end <= p->start;
        low = MIN(s->end, INT64_MAX - 1);
    }
    r->is_bad |= p->end != MAX(low, p->start);
}

static void manifest_read_partition(struct manifest_reader *r,
                                    struct manifest *out)
{
    struct manifest_partition *p;
    struct str name;

    r->line++;
    manifest_expect(r, "partition");
    name = manifest_word(r, ' ');
    r->is_bad |= !manifest_is_partition(name) || manifest_find(out, name);
    if (r->is_bad) {
        return;
    }
    p = manifest_add(out, name);
    r->is_bad |= !uuid_parse(manifest_word(r, ' '), &p->topic_id);
    p->place = manifest_place(r, ' ');
    p->start = manifest_number(r, 0, INT64_MAX - 1, ' ');
    p->end = manifest_number(r, p->start, INT64_MAX - 1, ' ');
    p->compacted = manifest_number(r, -1, INT64_MAX, ' ');
    p->last_epoch = (int32_t)manifest_number(r, -1, INT32_MAX, ' ');
    p->last_crc = (uint32_t)manifest_number(r, 0, UINT32_MAX, ' ');
    p->is_incomplete = manifest_number(r, 0, 1, '\n') == 1;
    manifest_read_segments(r, p);
}

static void manifest_read_head(struct manifest_reader *r, struct manifest *out)
{
    r->line = 2;
    manifest_expect(r, "cluster");
    r->is_bad |= !str_copy(manifest_word(r, ' '), out->cluster_id,
                           sizeof(out->cluster_id));
    manifest_expect(r, "run");
    out->run = manifest_number(r, 1, INT32_MAX, ' ');
    manifest_expect(r, "began");
    out->began_ms = manifest_number(r, 0, INT64_MAX, '\n');
    r->line += !r->is_bad;
    manifest_expect(r, "meta");
    out->meta_index = manifest_number(r, 0, INT64_MAX, ' ');
    out->meta_bytes = manifest_number(r, 0, MANIFEST_FILE_BYTES_MAX, ' ');
    out->meta_crc = (uint32_t)manifest_number(r, 0, UINT32_MAX, ' ');
    out->meta_place = manifest_place(r, '\n');
}

/* Every version ends with this line, so damage is never taken for a version. */
static bool manifest_has_checksum(struct str text)
{
    char line[MANIFEST_CHECKSUM_BYTES + 1];
    size_t body;

    if (text.len < MANIFEST_CHECKSUM_BYTES) {
        return false;
    }
    body = text.len - MANIFEST_CHECKSUM_BYTES;
    (void)snprintf(line, sizeof(line), MANIFEST_CHECKSUM,
                   crc32c(0, text.ptr, body));
    return memcmp(text.ptr + body, line, MANIFEST_CHECKSUM_BYTES) == 0;
}

enum err manifest_decode(struct str text, struct manifest *out, struct why *why)
{
    struct manifest_reader r = {.line = 1};
    int64_t version;

    must(out->count == 0);
    if (!manifest_has_checksum(text)) {
        return why_set(why, ERR_DAMAGED, "the checksum does not match");
    }
    r.rest = str_sub(text.ptr, text.len - MANIFEST_CHECKSUM_BYTES);
    manifest_expect(&r, "tidemark");
    manifest_expect(&r, "backup");
    version = manifest_number(&r, MANIFEST_VERSION, INT32_MAX, '\n');
    if (version > MANIFEST_VERSION) {
        return why_set(why, ERR_UNSUPPORTED,
                       "the backup has format %d, and this version knows "
                       "format %d: use a newer version of Tidemark",
                       (int)version, MANIFEST_VERSION);
    }
    if (!r.is_bad) {
        manifest_read_head(&r, out);
    }
    while (!r.is_bad && r.rest.len > 0) {
        manifest_read_partition(&r, out);
    }
    if (r.is_bad) {
        manifest_fini(out);
        return why_set(why, ERR_DAMAGED, "line %zu is not valid", r.line);
    }
    return ERR_NONE;
}
