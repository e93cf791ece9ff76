/* seal_key.c - the file holds the key's bytes and nothing else. */
#include "metadata/model/seal_key.h"

#include "base/bytes.h"
#include "base/digest.h"
#include "base/mem.h"

struct seal_key seal_key_of(struct str bytes)
{
    uint8_t digest[DIGEST_SHA256_BYTES];
    struct seal_key key = {0};

    if (bytes.len == SEAL_KEY_BYTES) {
        digest_hmac_sha256(bytes, STR_LIT("tidemark seal id"), digest);
        key.id = (int64_t)(bytes_get_u64(digest) >> 1 | 1);
        memcpy(key.bytes, bytes.ptr, bytes.len);
    }
    return key;
}

enum err seal_key_read(struct disk *disk, const char *folder, int64_t id,
                       struct seal_key *out, struct why *why)
{
    char *path = mem_printf("%s/" SEAL_KEY_FILE, folder);
    char *bytes = NULL;
    size_t count = 0;
    enum err err =
        disk_read_all(disk, path, SEAL_KEY_BYTES, &bytes, &count, why);

    *out = seal_key_of(str_sub(bytes, err == ERR_NONE ? count : 0));
    if (err == ERR_NOT_FOUND) {
        why_set(why, err, "\"%s\" is missing", path);
    } else if (err == ERR_TOO_LARGE ||
               (err == ERR_NONE && (out->id != id || id == 0))) {
        *out = (struct seal_key){0};
        err = why_set(why, ERR_DAMAGED,
                      "\"%s\" is damaged, or belongs to another cluster", path);
    }
    mem_free(bytes);
    mem_free(path);
    return err;
}

enum err seal_key_write(struct disk *disk, const char *folder,
                        const struct seal_key *key, struct why *why)
{
    char *path = mem_printf("%s/" SEAL_KEY_FILE, folder);
    enum err err =
        disk_replace(disk, path, key->bytes, sizeof(key->bytes), why);

    mem_free(path);
    return err;
}
