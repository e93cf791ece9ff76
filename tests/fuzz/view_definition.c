/* view_definition.c - fuzzes the stored form of a view, and with it the checks
 * of a config. The first line is the view, and the rest is a record's key and
 * value. The first line is also read as the definition of a pipeline.
 *
 * A view that was written and loaded again must be the same view. */
#include "base/must.h"
#include "metadata/model/pipeline_check_core.h"
#include "plugin/view/view_read.h"
#include "plugin/view/view_write.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static void check_view(const struct topic_view *view, struct str value,
                       struct arena *arena)
{
    struct str role = STR_LIT("eu");
    struct condition_reader reader =
        condition_reader_of(STR_LIT("User:ann"), &role, 1);
    struct record record = {.key = value, .value = value};
    struct str text = view_write(view, arena);
    struct topic_view again;

    if (text.len > VIEW_BYTES_MAX) {
        return;
    }
    must(view_read(text, arena, &again, NULL) == ERR_NONE);
    must(topic_view_shows(view, &record, &reader) ==
         topic_view_shows(&again, &record, &reader));
    /* The first round may still turn -0.0 into 0. */
    text = view_write(&again, arena);
    must(view_read(text, arena, &again, NULL) == ERR_NONE);
    must(str_eq(view_write(&again, arena), text));
}

static void check_pipeline(struct str definition, struct arena *arena)
{
    struct pipeline pipeline;
    struct why why;

    if (pipeline_read(STR_LIT("p"), definition, arena, &pipeline) &&
        !pipeline_check(&(struct pipeline_graph){0}, &pipeline, &why)) {
        must(pipeline.targets_count <= PIPELINE_TARGETS_MAX);
        must(pipeline.lookups_count <= PIPELINE_LOOKUPS_MAX);
        must(pipeline.sources_count <= PIPELINE_SOURCES_MAX);
        for (int32_t i = 0; i < pipeline.sources_count; i++) {
            must(!pipeline_writes(&pipeline, pipeline.sources[i]));
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    const uint8_t *end = bytes == 0 ? NULL : memchr(data, '\n', bytes);
    size_t first = end == NULL ? bytes : (size_t)(end - data) + 1;
    struct arena arena = {0};
    struct topic_view view;
    struct why why;

    if (!view_read(str_sub(data, first), &arena, &view, &why)) {
        check_view(&view, str_sub(data + first, bytes - first), &arena);
    }
    check_pipeline(str_sub(data, first - (end != NULL)), &arena);
    arena_reset(&arena);
    return 0;
}
