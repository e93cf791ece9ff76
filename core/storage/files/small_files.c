/* small_files.c - reading and writing the small files. */
#include "storage/files/small_files.h"

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "base/must.h"
#include "storage/files/names.h"
#include <inttypes.h>
#include <stdio.h>

enum {
    SMALL_FILES_MAGIC = 0x544d4650, /* "TMFP" */
    SMALL_FILES_SLOT_BYTES = 88,
    SMALL_FILES_SLOT_STRIDE = 512,
    SMALL_FILES_NOTE_AT = 2 * SMALL_FILES_SLOT_STRIDE,
    SMALL_FILES_SLOT_CRC_AT = 60,
    SMALL_FILES_VISIBLE_AT = 64,
    SMALL_FILES_VISIBLE_CRC_AT = 72,
    SMALL_FILES_SUMS_AT = 76,
    SMALL_FILES_SUMS_CRC_AT = 84,
    SMALL_FILES_STATE_MAGIC = 0x544d5053, /* "TMPS" */
    SMALL_FILES_STATE_HEADER_BYTES = 20,
    SMALL_FILES_STATE_BYTES_MAX = 1 << 30,
    SMALL_FILES_TEXT_BYTES_MAX = 4096,
    SMALL_FILES_RANGE_BYTES = 36,
    SMALL_FILES_ENTRY_BYTES = 36,
};

/* It continues the slot's CRC: older versions write only the first 64 bytes. */
static uint32_t small_files_visible_crc(const uint8_t *slot)
{
    return crc32c(bytes_get_u32(slot + SMALL_FILES_SLOT_CRC_AT),
                  slot + SMALL_FILES_VISIBLE_AT, sizeof(int64_t));
}

static uint32_t small_files_sums_crc(const uint8_t *slot)
{
    return crc32c(bytes_get_u32(slot + SMALL_FILES_SLOT_CRC_AT),
                  slot + SMALL_FILES_SUMS_AT, 2 * sizeof(uint32_t));
}

/* 0 magic, 4 enum small_files_seal, 8 number, 16 offset, 24 base, 32 position,
 * 40 first timestamp, 48 created, 56 hole, 60 CRC-32C of the bytes before,
 * 64 visible, 72 its CRC, 76 and 80 the sums of epochs and indexes, 84 their
 * CRC. */
static void small_files_encode_point(const struct small_files_point *point,
                                     uint8_t slot[SMALL_FILES_SLOT_BYTES])
{
    memset(slot, 0, SMALL_FILES_SLOT_BYTES);
    bytes_put_u32(slot, SMALL_FILES_MAGIC);
    bytes_put_u32(slot + 4, point->seal);
    bytes_put_u64(slot + 8, point->number);
    bytes_put_i64(slot + 16, point->offset);
    bytes_put_i64(slot + 24, point->base);
    bytes_put_u64(slot + 32, point->position);
    bytes_put_i64(slot + 40, point->first_timestamp);
    bytes_put_i64(slot + 48, point->created_ms);
    bytes_put_u32(slot + 56, point->hole);
    bytes_put_u32(slot + SMALL_FILES_SLOT_CRC_AT,
                  crc32c(0, slot, SMALL_FILES_SLOT_CRC_AT));
    bytes_put_i64(slot + SMALL_FILES_VISIBLE_AT,
                  MIN(point->visible, point->offset));
    bytes_put_u32(slot + SMALL_FILES_VISIBLE_CRC_AT,
                  small_files_visible_crc(slot));
    bytes_put_u32(slot + SMALL_FILES_SUMS_AT, point->epochs_crc);
    bytes_put_u32(slot + SMALL_FILES_SUMS_AT + 4, point->indexes_crc);
    bytes_put_u32(slot + SMALL_FILES_SUMS_CRC_AT, small_files_sums_crc(slot));
}

static bool small_files_decode_point(const uint8_t *slot,
                                     struct small_files_point *out)
{
    if (bytes_get_u32(slot) != SMALL_FILES_MAGIC ||
        bytes_get_u32(slot + 4) > SMALL_FILES_SEALED ||
        bytes_get_u32(slot + SMALL_FILES_SLOT_CRC_AT) !=
            crc32c(0, slot, SMALL_FILES_SLOT_CRC_AT)) {
        return false;
    }
    out->seal = (enum small_files_seal)bytes_get_u32(slot + 4);
    out->number = bytes_get_u64(slot + 8);
    out->offset = bytes_get_i64(slot + 16);
    out->base = bytes_get_i64(slot + 24);
    out->position = bytes_get_u64(slot + 32);
    out->first_timestamp = bytes_get_i64(slot + 40);
    out->created_ms = bytes_get_i64(slot + 48);
    out->hole = bytes_get_u32(slot + 56);
    if (bytes_get_u32(slot + SMALL_FILES_VISIBLE_CRC_AT) ==
        small_files_visible_crc(slot)) {
        out->visible = bytes_get_i64(slot + SMALL_FILES_VISIBLE_AT);
    }
    if (bytes_get_u32(slot + SMALL_FILES_SUMS_CRC_AT) ==
        small_files_sums_crc(slot)) {
        out->epochs_crc = bytes_get_u32(slot + SMALL_FILES_SUMS_AT);
        out->indexes_crc = bytes_get_u32(slot + SMALL_FILES_SUMS_AT + 4);
    }
    return out->offset >= 0 && out->base >= 0 &&
           out->base <= out->offset - (int64_t)out->hole;
}

int64_t small_files_batches_end(const struct small_files_point *point)
{
    return point->position == 0 ? point->base
                                : point->offset - (int64_t)point->hole;
}

enum err small_files_load_point(struct disk *disk, const char *folder,
                                struct small_files_point *out, struct why *why)
{
    uint8_t bytes[SMALL_FILES_NOTE_AT + SMALL_FILES_SLOT_BYTES] = {0};
    char path[NAMES_PATH_BYTES];
    struct file *file = NULL;
    size_t got = 0;
    enum err err;

    *out = (struct small_files_point){.offset = -1};
    names_join(path, folder, NAMES_POINT);
    err = file_open(disk, path, FILE_READ, &file, why);
    if (err == ERR_NOT_FOUND) {
        return ERR_NONE;
    }
    if (!err) {
        err = file_read(file, 0, bytes, sizeof(bytes), &got, why);
    }
    file_close(file);
    for (size_t at = 0; !err && at < sizeof(bytes);
         at += SMALL_FILES_SLOT_STRIDE) {
        struct small_files_point point = {0};

        if (small_files_decode_point(bytes + at, &point) &&
            (out->offset < 0 || point.number > out->number ||
             (at == SMALL_FILES_NOTE_AT && point.number == out->number))) {
            *out = point;
        }
    }
    return err;
}

void small_files_move_point(struct small_files_point *point, int64_t base)
{
    *point = (struct small_files_point){.offset = base,
                                        .base = base,
                                        .first_timestamp = -1,
                                        .seal = SMALL_FILES_OPEN,
                                        .visible = point->visible,
                                        .number = point->number,
                                        .epochs_crc = point->epochs_crc};
}

void small_files_raise_point(struct small_files_point *point,
                             const struct recover_list *list, int64_t next_base)
{
    int64_t end = recover_list_end(list);

    if (list->count > 0 && (point->offset < 0 || point->base < end)) {
        small_files_move_point(point, next_base == INT64_MAX ? end : next_base);
    }
}

/* Unless it is open. */
static enum err small_files_open_point(struct disk *disk, const char *folder,
                                       struct file **file, struct why *why)
{
    char path[NAMES_PATH_BYTES];

    if (*file != NULL) {
        return ERR_NONE;
    }
    names_join(path, folder, NAMES_POINT);
    return file_open(disk, path, FILE_WRITE, file, why);
}

enum err small_files_write_point(struct disk *disk, const char *folder,
                                 struct file **file,
                                 struct small_files_point *point,
                                 struct why *why)
{
    uint8_t slot[SMALL_FILES_SLOT_BYTES];
    struct iovec part = {slot, sizeof(slot)};
    enum err err = small_files_open_point(disk, folder, file, why);

    if (err) {
        return err;
    }
    point->number++;
    small_files_encode_point(point, slot);
    err = file_write(*file, point->number % 2 * SMALL_FILES_SLOT_STRIDE, &part,
                     1, why);
    point->number -= err != ERR_NONE;
    return err;
}

enum err small_files_sync_point(struct disk *disk, const char *folder,
                                struct file *file,
                                const struct small_files_point *point,
                                struct why *why)
{
    enum err err = file_sync(file, why);

    return err || point->number > 1 ? err : disk_sync_folder(disk, folder, why);
}

enum err small_files_save_point(struct disk *disk, const char *folder,
                                struct file **file,
                                struct small_files_point *point,
                                struct why *why)
{
    enum err err = small_files_write_point(disk, folder, file, point, why);

    if (!err) {
        err = small_files_sync_point(disk, folder, *file, point, why);
        point->number -= err != ERR_NONE;
    }
    return err;
}

enum err small_files_note_point(struct disk *disk, const char *folder,
                                struct file **file,
                                const struct small_files_point *point,
                                struct why *why)
{
    uint8_t slot[SMALL_FILES_SLOT_BYTES];
    struct iovec part = {slot, sizeof(slot)};
    enum err err = small_files_open_point(disk, folder, file, why);

    small_files_encode_point(point, slot);
    return err ? err : file_write(*file, SMALL_FILES_NOTE_AT, &part, 1, why);
}

static const char small_files_start_head[] = "version: 0\nstart_offset: ";
static const char small_files_clean_head[] = "version: 0\nend_offset: ";

/* The offset behind the head; -1: there is no such file. */
static enum err small_files_load_offset(struct disk *disk, const char *folder,
                                        const char *name, const char *head,
                                        int64_t *offset, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    char *bytes = NULL;
    size_t count = 0;
    enum err err;

    *offset = -1;
    names_join(path, folder, name);
    err = disk_read_all(disk, path, SMALL_FILES_TEXT_BYTES_MAX, &bytes, &count,
                        why);
    if (err == ERR_NOT_FOUND) {
        return ERR_NONE;
    }
    if (!err) {
        size_t n = strlen(head);

        if (count <= n + 1 || memcmp(bytes, head, n) != 0 ||
            bytes[count - 1] != '\n' ||
            !str_to_i64(str_sub(bytes + n, count - n - 1), offset) ||
            *offset < 0) {
            *offset = -1;
            err = why_set(why, ERR_CORRUPT, "cannot read \"%s\"", path);
        }
    }
    mem_free(bytes);
    return err;
}

static enum err small_files_save_offset(struct disk *disk, const char *folder,
                                        const char *name, const char *head,
                                        int64_t offset, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    char text[64];
    int n = snprintf(text, sizeof(text), "%s%" PRId64 "\n", head, offset);

    names_join(path, folder, name);
    return disk_replace(disk, path, text, (size_t)n, why);
}

enum err small_files_load_start(struct disk *disk, const char *folder,
                                int64_t *offset, struct why *why)
{
    return small_files_load_offset(disk, folder, NAMES_START,
                                   small_files_start_head, offset, why);
}

enum err small_files_save_start(struct disk *disk, const char *folder,
                                int64_t offset, struct why *why)
{
    return small_files_save_offset(disk, folder, NAMES_START,
                                   small_files_start_head, offset, why);
}

char *small_files_offset_text(const char *name, int64_t offset)
{
    return mem_printf("%s%" PRId64 "\n",
                      strcmp(name, NAMES_START) == 0 ? small_files_start_head
                                                     : small_files_clean_head,
                      offset);
}

int64_t small_files_load_clean(struct disk *disk, const char *folder)
{
    int64_t offset = -1;
    enum err err = small_files_load_offset(
        disk, folder, NAMES_CLEAN, small_files_clean_head, &offset, NULL);

    return err ? -1 : offset;
}

int64_t small_files_load_guessed(struct disk *disk, const char *folder)
{
    int64_t offset = -1;
    enum err err = small_files_load_offset(
        disk, folder, NAMES_GUESSED, small_files_clean_head, &offset, NULL);

    return err ? -1 : offset;
}

enum err small_files_save_guessed(struct disk *disk, const char *folder,
                                  int64_t offset, struct why *why)
{
    return small_files_save_offset(disk, folder, NAMES_GUESSED,
                                   small_files_clean_head, offset, why);
}

/* *is_stored: it is from its own file. */
static enum err small_files_find_purged(struct disk *disk, const char *folder,
                                        int64_t *offset, bool *is_stored,
                                        struct why *why)
{
    enum err err = small_files_load_offset(disk, folder, NAMES_PURGED,
                                           small_files_clean_head, offset, why);

    *is_stored = *offset >= 0;
    if (!*is_stored && err != ERR_LIMIT && err != ERR_DISK) {
        err = small_files_load_offset(disk, folder, NAMES_CLEAN,
                                      small_files_clean_head, offset, why);
    }
    *offset = MAX(*offset, 0);
    return err == ERR_LIMIT || err == ERR_DISK ? err : ERR_NONE;
}

enum err small_files_load_purged(struct disk *disk, const char *folder,
                                 int64_t *offset, struct why *why)
{
    bool is_stored;

    return small_files_find_purged(disk, folder, offset, &is_stored, why);
}

enum err small_files_raise_purged(struct disk *disk, const char *folder,
                                  int64_t offset, struct why *why)
{
    int64_t known;
    bool is_stored;
    enum err err =
        small_files_find_purged(disk, folder, &known, &is_stored, why);

    if (err || (is_stored && known >= offset)) {
        return err;
    }
    return small_files_save_offset(disk, folder, NAMES_PURGED,
                                   small_files_clean_head, MAX(known, offset),
                                   why);
}

enum err small_files_save_clean(struct disk *disk, const char *folder,
                                int64_t offset, struct why *why)
{
    /* Without that file, the new offset would count as purged. */
    enum err err = small_files_raise_purged(disk, folder, 0, why);

    return err ? err
               : small_files_save_offset(disk, folder, NAMES_CLEAN,
                                         small_files_clean_head, offset, why);
}

bool small_files_parse_claim(struct str text, struct uuid *out)
{
    struct str head = STR_LIT("version: 0\ntopic_id: ");
    size_t n = head.len;

    while (text.len > 0 && text.ptr[text.len - 1] == '\n') {
        text.len--;
    }
    return text.len > n && memcmp(text.ptr, head.ptr, n) == 0 &&
           uuid_parse(str_sub(text.ptr + n, text.len - n), out);
}

bool small_files_is_flipped_id(struct uuid id, struct uuid topic_id)
{
    char texts[2][UUID_TEXT_BYTES];
    int bits = 0;

    uuid_text(id, texts[0]);
    uuid_text(topic_id, texts[1]);
    for (size_t i = 0; i < UUID_TEXT_BYTES; i++) {
        bits += __builtin_popcount((uint8_t)(texts[0][i] ^ texts[1][i]));
    }
    return bits == 1;
}

enum err small_files_claim(struct disk *disk, const char *folder,
                           struct uuid topic_id, bool *made, struct uuid *other,
                           struct why *why)
{
    char path[NAMES_PATH_BYTES];
    char id[UUID_TEXT_BYTES];
    char text[64];
    char *bytes = NULL;
    size_t count = 0;
    enum err err;
    int n;

    *made = false;
    *other = (struct uuid){0};
    uuid_text(topic_id, id);
    n = snprintf(text, sizeof(text), "version: 0\ntopic_id: %s\n", id);
    names_join(path, folder, NAMES_METADATA);
    err = disk_read_all(disk, path, SMALL_FILES_TEXT_BYTES_MAX, &bytes, &count,
                        why);
    if (err == ERR_NOT_FOUND ||
        (!err && (!small_files_parse_claim(str_sub(bytes, count), other) ||
                  small_files_is_flipped_id(*other, topic_id)))) {
        *made = true;
        err = small_files_save_bytes(disk, path, str_sub(text, (size_t)n),
                                     SMALL_FILES_UNSYNCED, why);
    } else if (!err && !uuid_eq(*other, topic_id)) {
        err = why_set(why, ERR_EXISTS, "\"%s\" is of another topic than %s",
                      path, id);
    }
    mem_free(bytes);
    return err;
}

enum err small_files_sync(struct disk *disk, const char *folder,
                          const char *name, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    struct file *file = NULL;
    enum err err;

    names_join(path, folder, name);
    err = file_open(disk, path, FILE_READ, &file, why);
    if (err == ERR_NOT_FOUND) {
        return ERR_NONE;
    }
    if (!err) {
        err = file_sync(file, why);
    }
    file_close(file);
    return err;
}

enum err small_files_sync_claim(struct disk *disk, const char *folder,
                                struct why *why)
{
    return small_files_sync(disk, folder, NAMES_METADATA, why);
}

enum err small_files_sync_sibling(struct disk *disk, const char *folder,
                                  struct why *why)
{
    enum err err;

    if (folder == NULL || !disk_exists(disk, folder)) {
        return ERR_NONE;
    }
    err = small_files_sync_claim(disk, folder, why);
    err = err ? err : disk_sync_folder(disk, folder, why);
    err = err ? err : disk_sync_parent(disk, folder, why);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* 0 magic, 4 version = 0, 8 offset, 16 CRC-32C of bytes 0-15 and of those from
 * 20 on, 20 deep bytes. */
static uint32_t small_files_state_crc(const uint8_t *header, const char *bytes,
                                      size_t count)
{
    return crc32c(crc32c(0, header, 16), bytes, count);
}

enum err small_files_load_state(struct disk *disk, const char *path,
                                int64_t *offset, char **bytes, size_t *count,
                                struct why *why)
{
    char *all = NULL;
    size_t n = 0;
    const uint8_t *at;
    enum err err =
        disk_read_all(disk, path, SMALL_FILES_STATE_BYTES_MAX, &all, &n, why);

    if (err) {
        return err;
    }
    at = (const uint8_t *)all;
    if (n < SMALL_FILES_STATE_HEADER_BYTES ||
        bytes_get_u32(at) != SMALL_FILES_STATE_MAGIC ||
        bytes_get_u32(at + 4) != 0 ||
        bytes_get_u32(at + 16) !=
            small_files_state_crc(at, all + SMALL_FILES_STATE_HEADER_BYTES,
                                  n - SMALL_FILES_STATE_HEADER_BYTES)) {
        mem_free(all);
        return why_set(why, ERR_CORRUPT, "cannot read \"%s\"", path);
    }
    *offset = bytes_get_i64(at + 8);
    *count = n - SMALL_FILES_STATE_HEADER_BYTES;
    *bytes = mem_dup(all + SMALL_FILES_STATE_HEADER_BYTES, *count);
    mem_free(all);
    return ERR_NONE;
}

enum err small_files_commit(struct disk *disk, const char *path,
                            struct why *why)
{
    char *beside = mem_printf("%s.tmp", path);
    enum err err = disk_rename(disk, beside, path, why);

    mem_free(beside);
    return err;
}

/* A new file is not truncated: ext4 would then write it out when it closes. */
static enum err small_files_write(struct disk *disk, const char *path,
                                  const struct iovec *parts, int count,
                                  enum small_files_how how, struct why *why)
{
    char *beside = mem_printf("%s.tmp", path);
    struct file *file = NULL;
    enum err err = file_open(disk, beside, FILE_CREATE, &file, why);

    if (err == ERR_EXISTS) {
        err = file_open(disk, beside, FILE_WRITE, &file, why);
        err = err ? err : file_truncate(file, 0, why);
    }
    mem_free(beside);
    if (!err) {
        err = file_write(file, 0, parts, count, why);
    }
    if (!err && how == SMALL_FILES_SYNCED) {
        err = file_sync(file, why);
    }
    err = file_close_written(file, err, why);
    return err || how == SMALL_FILES_STAGED
               ? err
               : small_files_commit(disk, path, why);
}

/* struct iovec is not const, though it is only read from here. */
static struct iovec small_files_part(struct str bytes)
{
    union {
        const char *in;
        char *out;
    } bare = {.in = bytes.ptr};

    return (struct iovec){bare.out, bytes.len};
}

enum err small_files_save_state(struct disk *disk, const char *path,
                                int64_t offset, struct str deep,
                                enum small_files_how how, struct why *why)
{
    uint8_t header[SMALL_FILES_STATE_HEADER_BYTES] = {0};
    struct iovec parts[2] = {{header, sizeof(header)}, small_files_part(deep)};

    bytes_put_u32(header, SMALL_FILES_STATE_MAGIC);
    bytes_put_i64(header + 8, offset);
    bytes_put_u32(header + 16,
                  small_files_state_crc(header, deep.ptr, deep.len));
    return small_files_write(disk, path, parts, deep.len > 0 ? 2 : 1, how, why);
}

enum err small_files_save_bytes(struct disk *disk, const char *path,
                                struct str bytes, enum small_files_how how,
                                struct why *why)
{
    struct iovec part = small_files_part(bytes);

    return small_files_write(disk, path, &part, 1, how, why);
}

/* The header of a state file, with the count as its offset. Then for each
 * range: 0 from, 8 to, 16 base, 24 position, 32 cause. */
enum err small_files_load_damage(struct disk *disk, const char *folder,
                                 struct damage_list *out, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    char *bytes = NULL;
    size_t size = 0;
    int64_t count = 0;
    enum err err;

    out->count = 0;
    names_join(path, folder, NAMES_DAMAGE);
    err = small_files_load_state(disk, path, &count, &bytes, &size, why);
    for (size_t i = 0; !err && i < size / SMALL_FILES_RANGE_BYTES; i++) {
        const uint8_t *at = (uint8_t *)bytes + i * SMALL_FILES_RANGE_BYTES;
        uint32_t cause = bytes_get_u32(at + 32);

        (void)damage_add(out, &(struct log_damage){
                                  .from = bytes_get_i64(at),
                                  .to = bytes_get_i64(at + 8),
                                  .base = bytes_get_i64(at + 16),
                                  .position = bytes_get_u64(at + 24),
                                  .cause = cause < LOG_DAMAGE_CAUSES
                                               ? (enum log_damage_cause)cause
                                               : LOG_DAMAGE_BATCH});
    }
    mem_free(bytes);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* Creates the file, or empties it. Needs no free block. */
static enum err small_files_touch(struct disk *disk, const char *path,
                                  struct why *why)
{
    struct file *file = NULL;
    enum err err = file_open(disk, path, FILE_WRITE, &file, why);

    err = err ? err : file_truncate(file, 0, why);
    file_close(file);
    return err;
}

enum err small_files_save_damage(struct disk *disk, const char *folder,
                                 const struct damage_list *list,
                                 struct why *why)
{
    uint8_t *bytes;
    char path[NAMES_PATH_BYTES];
    enum err err;

    names_join(path, folder, NAMES_DAMAGE);
    if (list->count == 0) {
        err = disk_remove(disk, path, why);
        err = err ? err : disk_sync_folder(disk, folder, why);
        return err == ERR_NOT_FOUND ? ERR_NONE : err;
    }
    bytes = mem_alloc((size_t)list->count * SMALL_FILES_RANGE_BYTES);
    for (uint32_t i = 0; i < list->count; i++) {
        uint8_t *at = bytes + i * SMALL_FILES_RANGE_BYTES;

        bytes_put_i64(at, list->ranges[i].from);
        bytes_put_i64(at + 8, list->ranges[i].to);
        bytes_put_i64(at + 16, list->ranges[i].base);
        bytes_put_u64(at + 24, list->ranges[i].position);
        bytes_put_u32(at + 32, list->ranges[i].cause);
    }
    err = small_files_save_state(
        disk, path, list->count,
        str_sub(bytes, list->count * SMALL_FILES_RANGE_BYTES),
        SMALL_FILES_SYNCED, why);
    mem_free(bytes);
    if (err == ERR_FULL && !small_files_touch(disk, path, NULL)) {
        enum err synced = disk_sync_folder(disk, folder, NULL);

        (void)synced; /* the caller retries in any case */
    }
    return err ? err : disk_sync_folder(disk, folder, why);
}

/* The header of a state file, with clean_end as its offset. Then for each
 * segment: 0 base, 8 end, 16 batches' end, 24 bytes, 32 CRC of the indexes. */
enum err small_files_load_list(struct disk *disk, const char *folder,
                               struct recover_list *out, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    char *bytes = NULL;
    size_t size = 0;
    enum err err;

    *out = (struct recover_list){.clean_end = -1};
    names_join(path, folder, NAMES_SEGMENTS);
    err =
        small_files_load_state(disk, path, &out->clean_end, &bytes, &size, why);
    if (err) {
        return err;
    }
    out->count = (uint32_t)(size / SMALL_FILES_ENTRY_BYTES);
    out->entries = mem_alloc((out->count + 1) * sizeof(out->entries[0]));
    for (size_t i = 0; i < out->count; i++) {
        const uint8_t *at = (uint8_t *)bytes + i * SMALL_FILES_ENTRY_BYTES;

        out->entries[i] =
            (struct recover_listed){.base = bytes_get_i64(at),
                                    .end = bytes_get_i64(at + 8),
                                    .batches_end = bytes_get_i64(at + 16),
                                    .bytes = bytes_get_u64(at + 24),
                                    .indexes = bytes_get_u32(at + 32)};
    }
    mem_free(bytes);
    return ERR_NONE;
}

enum err small_files_save_list(struct disk *disk, const char *folder,
                               const struct recover_list *list, bool sync,
                               struct why *why)
{
    size_t size = (size_t)list->count * SMALL_FILES_ENTRY_BYTES;
    uint8_t *bytes = mem_alloc(size + 1);
    char path[NAMES_PATH_BYTES];
    enum err err;

    for (size_t i = 0; i < list->count; i++) {
        const struct recover_listed *entry = &list->entries[i];
        uint8_t *at = bytes + i * SMALL_FILES_ENTRY_BYTES;

        bytes_put_i64(at, entry->base);
        bytes_put_i64(at + 8, entry->end);
        bytes_put_i64(at + 16, entry->batches_end);
        bytes_put_u64(at + 24, entry->bytes);
        bytes_put_u32(at + 32, entry->indexes);
        sync = sync || entry->batches_end < entry->end;
    }
    names_join(path, folder, NAMES_SEGMENTS);
    err = small_files_save_state(
        disk, path, list->clean_end, str_sub(bytes, size),
        sync ? SMALL_FILES_SYNCED : SMALL_FILES_UNSYNCED, why);
    mem_free(bytes);
    return err;
}

enum err small_files_move_mark(struct disk *disk, const char *folder,
                               int64_t from, int64_t to, struct why *why)
{
    char old[NAMES_PATH_BYTES];
    char new[NAMES_PATH_BYTES];
    enum err err = ERR_NOT_FOUND;

    names_path(old, folder, MAX(from, 0), NAMES_MARK);
    names_path(new, folder, MAX(to, 0), NAMES_MARK);
    if (from >= 0) {
        err = to < 0 ? disk_remove(disk, old, why)
                     : disk_rename(disk, old, new, why);
    }
    if (err != ERR_NOT_FOUND) {
        return err;
    }
    return to < 0 ? ERR_NONE : small_files_touch(disk, new, why);
}
