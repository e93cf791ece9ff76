/* backup_manifest.c - fuzzes the manifest of a backup: one that is accepted
 * names no path outside the backup, and can be written and read again. */
#include "tools/backup/manifest_core.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "base/must.h"
#include <stdio.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct manifest manifest = {0};
    struct manifest again = {0};
    char *text = mem_alloc(bytes + 32);
    size_t count = bytes;

    if (manifest_decode(str_sub(data, bytes), &manifest, NULL) == ERR_NONE) {
        manifest_fini(&manifest);
    }
    /* The checksum is added, or no input would get past it. */
    memcpy(text, data, bytes);
    count += (size_t)snprintf(text + bytes, 32, "checksum %010u\n",
                              crc32c(0, data, bytes));
    if (manifest_decode(str_sub(text, count), &manifest, NULL) == ERR_NONE) {
        for (size_t i = 0; i < manifest.count; i++) {
            must(strchr(manifest.partitions[i]->name, '/') == NULL);
        }
        mem_free(text);
        text = manifest_encode(&manifest, &count);
        must(manifest_decode(str_sub(text, count), &again, NULL) == ERR_NONE);
        must(again.count == manifest.count &&
             manifest_bytes(&again) == manifest_bytes(&manifest));
    }
    manifest_fini(&manifest);
    manifest_fini(&again);
    mem_free(text);
    return 0;
}
