/* settings_hints.c - our names for the keys that other tools give a topic. */
#include "config/settings/settings_private.h"

#include <ctype.h>

enum { HINTS_KEY_BYTES = 64 };

struct hint {
    const char *key; /* in small letters, without separators */
    const char *meant;
};

static const struct hint hints_of_fields[] = {
    {"replicas", "replication_factor"},
    {"replica", "replication_factor"},
    {"replication", "replication_factor"},
    {"replicationfactor", "replication_factor"},
    {"numreplicas", "replication_factor"},
    {"copies", "replication_factor"},
    {"rf", "replication_factor"},
    {"partitions", "partitions"},
    {"numpartitions", "partitions"},
    {"partitioncount", "partitions"},
    {"partitionscount", "partitions"},
    {"shards", "partitions"},
    {"owner", "owner"},
    {"team", "owner"},
    {"tidemarkowner", "owner"},
    {"description", "description"},
    {"tidemarkdescription", "description"},
    {"protect", "protect"},
    {"preventdestroy", "protect"},
    {"tidemarkprotect", "protect"},
};

static const struct hint hints_of_configs[] = {
    {"retention", "retention.ms"},
    {"retentiontime", "retention.ms"},
    {"retentionhours", "retention.ms"},
    {"retentiondays", "retention.ms"},
    {"ttl", "retention.ms"},
    {"retentionsize", "retention.bytes"},
    {"cleanup", "cleanup.policy"},
    {"compact", "cleanup.policy"},
    {"compacted", "cleanup.policy"},
    {"compaction", "cleanup.policy"},
    {"compression", "compression.type"},
    {"minisr", "min.insync.replicas"},
    {"mininsync", "min.insync.replicas"},
    {"flush", "tidemark.flush"},
    {"segment", "segment.bytes"},
};

/* Makes retention_ms, retentionMs and retention.ms equal. */
static struct str hints_fold(struct str key, char into[HINTS_KEY_BYTES])
{
    size_t bytes = 0;

    for (size_t i = 0; i < key.len && bytes < HINTS_KEY_BYTES; i++) {
        if (key.ptr[i] != '.' && key.ptr[i] != '_' && key.ptr[i] != '-') {
            into[bytes++] = (char)tolower((unsigned char)key.ptr[i]);
        }
    }
    return str_sub(into, bytes);
}

static const char *hints_find(const struct hint *hints, size_t count,
                              struct str key)
{
    char room[HINTS_KEY_BYTES];
    struct str folded = hints_fold(key, room);

    for (size_t i = 0; i < count; i++) {
        if (str_eq(folded, str_of(hints[i].key))) {
            return hints[i].meant;
        }
    }
    return NULL;
}

const char *settings_hint_field(struct str key)
{
    return hints_find(hints_of_fields, ARRAY_COUNT(hints_of_fields), key);
}

const char *settings_hint_config(struct str key)
{
    char rooms[2][HINTS_KEY_BYTES];
    struct str folded = hints_fold(key, rooms[0]);

    for (size_t i = 0; i < topic_config_count(); i++) {
        const char *name = topic_config_at(i)->name;

        if (str_eq(folded, hints_fold(str_of(name), rooms[1]))) {
            return name;
        }
    }
    return hints_find(hints_of_configs, ARRAY_COUNT(hints_of_configs), key);
}
