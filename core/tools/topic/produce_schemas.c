/* produce_schemas.c - the schemas of the topic that `produce` writes to. */
#include "plugin/format/encoder.h"
#include "plugin/format/protobuf_write_core.h"
#include "tools/cli/cli_schemas.h"
#include "tools/topic/produce_job.h"

/* The field for a whole key or value. The cache has room for both schemas, and
 * gets no others before the header is read. If a schema cannot be loaded, the
 * encoder says so at the first row. */
static struct csv_field produce_load_field(const struct record_subject *subject,
                                           struct str message,
                                           struct arena *arena)
{
    const struct registry_schema *schema = subject->newest;
    const struct loaded_schema *loaded;
    struct jsontree *form;

    if (schema == NULL || schema->type == REGISTRY_JSON) {
        return schema == NULL ||
                       jsontree_parse(schema->form, arena, &form, NULL)
                   ? (struct csv_field){.type = CSV_UNTYPED}
                   : csv_field_of_json(form);
    }
    loaded = schema_cache_load_detailed(subject->registry, schema);
    if (loaded->fault != NULL) {
        return (struct csv_field){.is_binary = true};
    }
    return schema->type == REGISTRY_AVRO
               ? csv_field_of_avro(loaded->avro)
               : csv_field_of_protobuf(
                     protobuf_write_find(&loaded->protobuf, message));
}

static struct str produce_default_message(const struct record_subject *subject,
                                          struct arena *arena)
{
    return encoder_default_message(subject->registry, subject->name,
                                   subject->newest, arena);
}

static void produce_load_fields(struct produce_job *job)
{
    const struct record_encoder *encoder = &job->encoder;
    struct arena *arena = job->cli.args->arena;
    struct str key = produce_default_message(&encoder->key, arena);
    struct str value = str_is_null(encoder->message)
                           ? produce_default_message(&encoder->value, arena)
                           : encoder->message;

    /* Older versions may have filled the cache. Then the first round empties
     * it, and the second one finds room for both schemas. */
    for (int round = 0; round < 2; round++) {
        job->csv.record.value.field =
            produce_load_field(&encoder->value, value, arena);
        job->csv.record.key.field =
            produce_load_field(&encoder->key, key, arena);
    }
}

static enum err produce_open_encoder(struct produce_job *job, struct why *why)
{
    const struct args *args = job->cli.args;
    struct record_encoder *encoder = &job->encoder;
    struct schema_lookup lookup =
        cli_schemas_begin(&job->cli, str_of(args->operands[0]));
    struct decoder decoder = schema_lookup_decoder(&lookup);
    enum err err;

    lookup.is_required = true;
    encoder->message = str_of(args_value(args, "message"));
    encoder->is_text = job->csv.input != NULL;
    err = record_encoder_open(encoder, &decoder, lookup.topic, &job->input,
                              args->arena, why);
    if (lookup.err) {
        err = schema_lookup_check(&lookup, why);
    } else if (lookup.is_off) {
        err = why_set(why, ERR_INVALID,
                      "--encode: topic \"%s\" has tidemark.decode=false, so "
                      "its readers do not use this cluster's schema ids; use a "
                      "client of its own registry, or remove that config",
                      args->operands[0]);
    }
    schema_lookup_fini(&lookup);
    if (!err && encoder->is_text) {
        produce_load_fields(job);
    }
    return err;
}

/* Refuses plain JSON if TOPIC-value is Avro or Protobuf, or with `is_strict`
 * any schema. A broker that cannot be asked has no schemas. */
static enum err produce_check_format(struct produce_job *job, bool is_strict,
                                     struct why *why)
{
    const char *topic = job->cli.args->operands[0];
    struct str name = arena_printf(job->cli.args->arena, "%s-value", topic);
    struct schema_lookup lookup = cli_schemas_begin(&job->cli, str_of(topic));
    struct decoder decoder = schema_lookup_decoder(&lookup);
    const struct registry_schema *schema =
        record_encoder_find(&decoder, name, false).newest;
    enum err err = ERR_NONE;

    if (schema != NULL && !lookup.is_off &&
        (is_strict || schema->type != REGISTRY_JSON)) {
        err = why_set(why, ERR_INVALID,
                      "topic \"%s\" has a schema (%s, %s), and its "
                      "deserializers cannot read plain JSON: add --encode",
                      topic, name.ptr, registry_type_name(schema->type));
    }
    schema_lookup_fini(&lookup);
    return err;
}

enum err produce_find_schemas(struct produce_job *job, struct why *why)
{
    return args_has(job->cli.args, "encode")
               ? produce_open_encoder(job, why)
               : produce_check_format(job, false, why);
}

void produce_warn_of_format(struct produce_job *job, bool has_failed)
{
    const struct sender_report *report = sender_report(job->sender);
    bool is_refused =
        has_failed || job->refused + report->dead_letters + report->dropped > 0;
    struct why why;

    /* A serializer that changes the records may be encoding them. With
     * --acks 0, the broker does not report that. */
    if (job->sends_plain_json && !report->is_changed &&
        !str_eq(str_of(args_value(job->cli.args, "acks")), STR_LIT("0")) &&
        produce_check_format(job, is_refused, &why)) {
        fprintf(stderr, "warning: %s\n", why.text);
    }
    job->sends_plain_json = false;
}
