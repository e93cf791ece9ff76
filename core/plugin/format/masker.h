/* masker.h - hides fields of a registered Avro or Protobuf value, which keeps
 * its format and schema id. One thread at a time. */
#ifndef FORMAT_MASKER_H
#define FORMAT_MASKER_H

#include "base/map.h"
#include "plugin/format/decoder.h"
#include "plugin/format/mask_names.h"

/* Remembers the paths of rules in each schema, until the registry changes.
 * Zero is valid; ends with masker_fini(). */
struct masker {
    struct map known;
    struct map shared; /* for mask_names_find() */
    size_t keys_bytes;
    struct arena arena;
};

struct masker_job {
    const struct decoder *decoder;
    struct str value;
    size_t added_bytes; /* see decoder_found; the result lacks them */
    const struct mask_rule *rules;
    size_t count;
    size_t bytes_max;     /* of the result */
    bool is_of_any_topic; /* a processor also has values from lookups */
    bool is_hurried;      /* give ERR_BUSY instead of reading schemas */
};

void masker_fini(struct masker *masker);

/* out: in the arena, or the value itself if nothing is hidden.
 * Errors: ERR_NOT_FOUND (the value is not Avro or Protobuf of a known schema),
 *         ERR_INVALID (it cannot be masked), ERR_BUSY. why quotes no data. */
MUST_USE enum err masker_run(struct masker *masker,
                             const struct masker_job *job, struct arena *arena,
                             struct str *out, struct why *why);

/* The fields that a rule hides in the value. For JSON, and after an error, that
 * is only the rule's own path. Borrows the rule; valid until the next call. */
struct mask_names masker_names(struct masker *masker,
                               const struct decoder *decoder, struct str value,
                               const struct mask_rule *rule);

#endif
