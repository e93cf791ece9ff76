/* checkpoint_core.h - the checkpoint of a pipeline, and its text.
 *
 * The text is a line of words. A reader skips words that it does not know.
 *
 *   checkpoint=NUMBER          comes first, and rises with each commit
 *   state=ID:KEYS:CHECKSUM     the state's topic and its entries
 *   time=MS                    the highest time of an entry that has been due
 *   source=ID:COUNT[:MARKS]    one for each source: the next offsets to read
 *   output=ID:COUNT[:MARKS]    one for each target and NAME.dlq: lower bounds
 *                              of their ends
 *   pending=MS                 after an output: the lowest timestamp that the
 *                              present timers can write to it
 *
 * ID is a topic's id. MARKS has an OFFSET@EPOCH for each of COUNT partitions,
 * between commas; an unknown mark is empty. Pure. */
#ifndef MODEL_CHECKPOINT_CORE_H
#define MODEL_CHECKPOINT_CORE_H

#include "base/uuid.h"
#include "metadata/model/pipeline_core.h"

/* The log reached `offset` before any leader epoch above `epoch` began. */
struct checkpoint_mark {
    int64_t offset; /* -1: unknown */
    int32_t epoch;  /* -1: unknown */
};

#define CHECKPOINT_NO_MARK ((struct checkpoint_mark){-1, -1})

struct checkpoint_topic {
    struct uuid id;
    /* Not stored: the id of the topic that a mirror has copied into it. */
    struct uuid origin;
    int32_t count;
    struct checkpoint_mark *marks; /* NULL: they were left out */
    int64_t pending_ms;            /* 0: none */
};

struct checkpoint_state {
    struct uuid id; /* zero: there is no state */
    int64_t keys;
    int64_t checksum;
    int64_t time_ms; /* 0: no entry has been due */
};

struct checkpoint {
    int64_t number;
    struct checkpoint_state state;
    struct checkpoint_topic *sources;
    struct checkpoint_topic *outputs;
    int32_t sources_count;
    int32_t outputs_count;
};

/* has_positions: with the marks of the sources. Leaves out the marks of a topic
 * if the text would exceed bytes_max, which must be at least 8 KiB. */
struct str checkpoint_write(const struct checkpoint *checkpoint,
                            bool has_positions, size_t bytes_max,
                            struct arena *arena);
/* NULL: the text is null or malformed. */
const struct checkpoint *checkpoint_read(struct str text, struct arena *arena);

#endif
