/* narrow_core.h - the setting `narrow` of a partitioner: chosen producers see
 * only the topic's first partitions.
 *
 * They then send few large batches, and with one partition their records keep
 * their order. The plugin still places the records in all partitions. The
 * setting is a JSON object, or null; each member may be missing:
 *
 *   {"client_ids":["shop*"],"principals":["User:ann"],"partitions":1,
 *    "hash":"crc32"}
 *
 * Pure; any thread. */
#ifndef META_NARROW_CORE_H
#define META_NARROW_CORE_H

#include "base/arena.h"

/* Each text may be null. */
struct narrow_client {
    struct str id;
    struct str principal;
    struct str software; /* as in its ApiVersions request */
};

/* How many partitions the setting lists for the client; 0: it does not name the
 * client. It never names Tidemark's own tools and workers. */
int32_t narrow_listed(struct str narrow, const struct narrow_client *client);

/* A change of the setting must not meet a running client. librdkafka fails the
 * records that it has queued for a partition that leaves its list, and any
 * change moves keys between lanes, which can reorder them. */
struct narrow_change {
    struct str before;
    struct str after;
    struct arena *arena;
    /* Out: the first few of the affected clients, as "\"a\", \"b\"". */
    struct str names;
    int32_t named_count;
    bool has_more;
};

/* Notes a connected client, if the change affects it. */
void narrow_change_meet(struct narrow_change *change,
                        const struct narrow_client *client);
/* Why the change must wait, with the remedy; null: it need not. */
struct str narrow_change_refusal(const struct narrow_change *change);

/* The choice that a client would have made among all partitions, for the
 * records of one batch that the plugin does not place. */
struct narrow_choice {
    int32_t partitions;
    int32_t unkeyed; /* for all records without a key */
    bool is_crc32;   /* otherwise murmur2 */
};

/* Whether the client's keys go by CRC32. */
bool narrow_is_crc32(struct str narrow, bool is_librdkafka);
int32_t narrow_choose(const struct narrow_choice *choice, struct str key);

#endif
