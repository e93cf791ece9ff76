/* state_checkpoints_core.c - see state_checkpoints_core.h. */
#include "metadata/state/state_checkpoints_core.h"

#include "metadata/model/group_configs_core.h"

/* The default limit of an offset's metadata, so that mirrors can copy it. */
enum { STATE_OFFSET_METADATA_BYTES = 4096 };

struct str state_find_checkpoint(const struct state *state, struct str pipeline)
{
    return group_configs_find(&state->checkpoints, pipeline, STR_LIT(""));
}

void state_put_checkpoint(struct state *state, struct str pipeline,
                          struct str text, struct rows *rows)
{
    if (str_eq(text, state_find_checkpoint(state, pipeline))) {
        return;
    }
    group_configs_put(&state->checkpoints,
                      (struct group_config){pipeline, STR_LIT(""), text});
    if (rows == NULL) {
        return;
    }
    rows_add(rows,
             str_is_null(text) ? ROW_CHECKPOINT_DELETE : ROW_CHECKPOINT_PUT);
    rows_text(rows, pipeline);
    if (!str_is_null(text)) {
        rows_text(rows, text);
    }
}

struct str state_commit_checkpoint(struct state *state,
                                   const struct txn_offset *offset,
                                   struct rows *rows)
{
    struct str name = pipeline_of_group(offset->group_id);
    struct str text = offset->metadata;

    if (state->schema_version < STATE_SCHEMA_OF_CHECKPOINTS ||
        str_is_null(name) ||
        !attachment_matches(STR_LIT(PIPELINE_CHECKPOINT "=*"), text)) {
        return text;
    }
    if (pipelines_find(state->topics.pipelines, name) != NULL) {
        state_put_checkpoint(state, name, text, rows);
    }
    if (text.len > STATE_OFFSET_METADATA_BYTES) {
        text.len = STATE_OFFSET_METADATA_BYTES;
        while (text.len > 0 && text.ptr[text.len] != ' ') {
            text.len--;
        }
    }
    return text;
}

bool state_is_in_checkpoints(const struct state *state,
                             const struct topic *topic)
{
    const struct topics *topics = &state->topics;

    for (int32_t i = 0; state->schema_version >= STATE_SCHEMA_OF_CHECKPOINTS &&
                        i < pipelines_count(topics->pipelines);
         i++) {
        const struct pipeline *pipeline = topics->pipelines->items[i];

        if (pipeline_writes(pipeline, topic->name)) {
            return true;
        }
        for (int32_t j = 0; j < pipeline->sources_count; j++) {
            const struct topic *source =
                topics_find(topics, pipeline->sources[j]);

            if (source != NULL &&
                uuid_eq(topics_resolve(topics, source)->id, topic->id)) {
                return true;
            }
        }
    }
    return false;
}
