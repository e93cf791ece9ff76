/* plugin_mask.c - fuzzes the masks of Avro and Protobuf.
 *
 * The input is a schema, paths, a value and perhaps a header that names its
 * schema, with "|||" between them. Commas divide the paths; every second path
 * is removed. A masked value must fit its schema, and must not change when it
 * is masked again. */
#include "base/must.h"
#include "plugin/format/masker.h"
#include "wire/record_edit.h"

enum { RULES_MAX = 8, BYTES_MAX = 1 << 16 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

/* Takes the text up to the separator, or all of it, off the input. */
static struct str take(struct str *input, struct str separator)
{
    const char *at =
        memmem(input->ptr, input->len, separator.ptr, separator.len);
    struct str part =
        at == NULL ? *input : str_sub(input->ptr, (size_t)(at - input->ptr));
    size_t used = MIN(part.len + separator.len, input->len);

    *input = str_sub(input->ptr + used, input->len - used);
    return part;
}

static struct masker_job with_value(struct masker_job job, struct record record,
                                    struct arena *arena)
{
    struct decoder_found found =
        decoder_identify(job.decoder, &record, SCHEMA_VALUE, arena);

    job.value = found.bytes;
    job.added_bytes = found.added_bytes;
    return job;
}

static void mask_twice(const struct registry_schema *schema,
                       struct masker_job job, struct record record,
                       struct arena *arena)
{
    struct masker masker = {0};
    struct str once;
    struct str twice;
    struct why why;

    job = with_value(job, record, arena);
    if (masker_run(&masker, &job, arena, &once, &why) == ERR_NONE) {
        record.value = once;
        job = with_value(job, record, arena);
        job.bytes_max *= 2;
        if (decoder_check(schema, job.value, &why)) {
            /* A zero can pass the decoder's limits, which clients lack. */
            must(strstr(why.text, "too many parts") != NULL ||
                 strstr(why.text, "nested") != NULL);
        } else {
            must(masker_run(&masker, &job, arena, &twice, &why) == ERR_NONE);
            must(str_eq(once, twice));
        }
    }
    masker_fini(&masker);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct str input = str_sub(data, bytes);
    struct str form = take(&input, STR_LIT("|||"));
    struct str paths = take(&input, STR_LIT("|||"));
    struct record record = {.value = take(&input, STR_LIT("|||"))};
    const struct registry_schema schema = {
        .id = 1,
        .type = form.len > 0 && form.ptr[0] == '\n' ? REGISTRY_PROTOBUF
                                                    : REGISTRY_AVRO,
        .fingerprint = form,
        .text = form,
        .form = form};
    struct registry *registry = registry_draft(NULL);
    const struct decoder decoder = {.registry = registry};
    struct mask_rule rules[RULES_MAX];
    struct masker_job job = {
        .decoder = &decoder, .rules = rules, .bytes_max = BYTES_MAX};
    struct arena arena = {0};
    struct writer value;

    for (; paths.len > 0 && job.count < RULES_MAX; job.count++) {
        rules[job.count] =
            (struct mask_rule){take(&paths, STR_LIT(",")),
                               job.count % 2 == 0 ? STR_LIT("***") : STR_NULL};
    }
    registry_put_schema(registry, &schema);
    if (input.len > 0) {
        record_edit_add_header(&record, schema_header_name(SCHEMA_VALUE), input,
                               &arena);
    } else {
        writer_init(&value, &arena, REGISTRY_PREFIX_BYTES + record.value.len);
        writer_u8(&value, 0);
        writer_i32(&value, schema.id);
        writer_raw(&value, record.value.ptr, record.value.len);
        record.value = writer_output(&value);
    }
    mask_twice(&schema, job, record, &arena);
    registry_unref(registry);
    arena_reset(&arena);
    return 0;
}
