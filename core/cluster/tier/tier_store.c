/* tier_store.c - see tier_store.h. */
#include "cluster/tier/tier_store.h"

#include "base/mem.h"

#include <stdio.h>

struct owner_sink {
    struct store_sink sink;
    char text[OWNER_BYTES];
    size_t bytes;
};

static void tier_set_code(struct store_failure *failure, const char *code)
{
    (void)snprintf(failure->code, sizeof(failure->code), "%s", code);
}

static enum err owner_sink_write(struct store_sink *sink, struct str bytes,
                                 struct why *why)
{
    struct owner_sink *owner = container_of(sink, struct owner_sink, sink);

    if (bytes.len > sizeof(owner->text) - owner->bytes) {
        return why_set(why, ERR_DAMAGED, "it is too long");
    }
    memcpy(owner->text + owner->bytes, bytes.ptr, bytes.len);
    owner->bytes += bytes.len;
    return ERR_NONE;
}

enum err tier_read_owner(struct store_client *client, struct owner *out,
                         struct store_failure *failure)
{
    struct owner_sink sink = {.sink.write = owner_sink_write};
    enum err err = store_get(client, OWNER_NAME, &sink.sink, failure);

    if (err == ERR_DAMAGED ||
        (!err && !owner_decode(str_sub(sink.text, sink.bytes), out))) {
        tier_set_code(failure, "BadOwner");
        return why_set(&failure->why, ERR_DAMAGED,
                       "its object \"" OWNER_NAME
                       "\" is damaged, or is not from Tidemark");
    }
    return err;
}

enum err tier_write_owner(struct store_client *client,
                          const struct owner *owner,
                          struct store_failure *failure)
{
    char text[OWNER_BYTES];

    return store_put_bytes(client, OWNER_NAME, owner_encode(owner, text),
                           failure);
}

enum tier_standing tier_check_owner(struct store_client *client,
                                    const struct owner *own,
                                    struct store_failure *failure)
{
    struct owner found;
    enum err err = tier_read_owner(client, &found, failure);
    enum tier_standing standing;

    if (err == ERR_NOT_FOUND) {
        (void)why_set(&failure->why, err,
                      "it has no object \"" OWNER_NAME "\"");
        return TIER_MISSING;
    }
    if (err) {
        return TIER_AWAY;
    }
    standing = owner_judge(&found, own);
    if (standing != TIER_OWNED) {
        tier_set_code(failure,
                      standing == TIER_FOREIGN ? "OtherStore" : "OtherOwner");
        (void)why_set(&failure->why, ERR_DENIED, "it belongs to cluster %s%s",
                      found.cluster_id,
                      standing == TIER_FOREIGN ? ", and has another store id"
                                               : "");
    }
    return standing;
}

static enum err tier_get_range(struct store_client *client, const char *name,
                               struct store_range range, void *into,
                               struct store_failure *failure)
{
    enum err err = store_get_range(client, name, range, into, failure);

    return err == ERR_NOT_FOUND || err == ERR_TORN
               ? why_set(&failure->why, ERR_DAMAGED, "the object \"%s\" is %s",
                         name, err == ERR_TORN ? "too short" : "missing")
               : err;
}

static enum err tier_get_changed(const char *name, int64_t position,
                                 struct store_failure *failure)
{
    tier_set_code(failure, "BadChecksum");
    return why_set(&failure->why, ERR_DAMAGED,
                   "the object \"%s\" has wrong bytes behind position %lld",
                   name, (long long)position);
}

enum err tier_get_trailer(struct store_client *client,
                          const struct tier_object *object, struct trailer *out,
                          struct store_failure *failure)
{
    struct store_range range = {
        (uint64_t)object->bytes,
        MIN(object->trailer_bytes, (uint32_t)TRAILER_BYTES_MAX)};
    char *bytes = mem_alloc(range.bytes);
    char name[TIER_NAME_BYTES];
    enum err err = tier_get_range(client, tier_object_name(object, name), range,
                                  bytes, failure);

    if (!err && !trailer_decode(out, str_sub(bytes, range.bytes), object)) {
        err = tier_get_changed(name, object->bytes, failure);
    }
    mem_free(bytes);
    return err;
}

enum err tier_get_block(struct store_client *client, struct tier_block_get *get,
                        struct store_failure *failure)
{
    const struct trailer_block *block = get->block;
    char name[TIER_NAME_BYTES];
    enum err err =
        tier_get_range(client, tier_object_name(get->object, name),
                       (struct store_range){block->position, block->bytes},
                       get->bytes, failure);

    if (!err && !trailer_check_block(block, get->bytes, &get->batches)) {
        mem_free(get->batches.items);
        get->batches = (struct block_batches){0};
        err = tier_get_changed(name, block->position, failure);
    }
    return err;
}
