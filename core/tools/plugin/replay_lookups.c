/* replay_lookups.c - see replay_lookups.h. */
#include "tools/plugin/replay_lookups.h"

#include "metadata/model/pipeline_core.h"
#include "plugin/tm/lookup_table.h"
#include "plugin/tm/sites.h"
#include "tools/cli/cli_schemas.h"
#include "tools/client/client_topic.h"
#include "tools/client/latest.h"
#include "tools/plugin/option_json.h"

enum { LOOKUPS_WAIT_MS = 500 };

struct lookups_load {
    struct processor_lookup *next;
    size_t bytes_left;
};

static void lookups_list_named(const struct args *args,
                               const struct plugin_program *program,
                               struct map *names)
{
    const struct plugin_file *files;
    int32_t files_count = plugin_program_files(program, &files);
    size_t count;
    const char *const *given = args_values(args, "option", &count);
    struct str options = STR_NULL;
    struct sites sites = {0};

    /* kit_chain_open() has checked them. */
    (void)!option_json(given, count, args->arena, &options, &(struct why){""});
    for (int32_t i = 0; i < files_count; i++) {
        sites_add(&sites, files[i].name, files[i].text, args->arena);
    }
    sites_list_topics(&sites, true, options, names);
}

static void lookups_list_declared(const struct kit_chain *chain,
                                  struct map *names)
{
    const struct settings *settings = chain->settings;

    for (size_t i = 0; settings != NULL && i < settings->pipeline_count; i++) {
        const struct settings_pipeline *at = &settings->pipelines[i];

        if (at->absent || !pipeline_has_source(at->pipeline, chain->topic) ||
            !str_eq(at->pipeline->processor.plugin, chain->kits[0].name)) {
            continue;
        }
        for (int32_t j = 0; j < at->pipeline->lookups_count; j++) {
            (void)map_put(names, at->pipeline->lookups[j], names);
        }
    }
}

/* receiver_cb */
static bool lookups_take(void *arg, const struct receiver_record *in)
{
    struct lookups_load *load = arg;

    lookup_table_load(load->next->rows,
                      &(struct lookup_row){in->record->key, in->record->value,
                                           in->partition, in->timestamp_ms,
                                           in->record->headers});
    return lookup_table_bytes(load->next->rows) <= load->bytes_left;
}

static enum err lookups_read(struct cli *cli, struct lookups_load *load,
                             struct str name, struct arena *arena)
{
    struct receiver receiver = {.client = cli->client,
                                .topic = name,
                                .take = lookups_take,
                                .arg = load};
    struct metadata_response_topic *topic;
    enum err err =
        client_topic(cli->client, name, false, arena, &topic, &cli->why);

    if (err == ERR_UNKNOWN_TOPIC_OR_PARTITION ||
        err == ERR_INVALID_TOPIC_EXCEPTION) {
        return ERR_NONE; /* tm.lookup warns if the script reads it */
    }
    err = err ? err
              : latest_place(&receiver, topic, INT64_MAX, false, arena,
                             &cli->why);
    while (!err && !receiver_is_done(&receiver) && !client_stop) {
        err = receiver_poll(&receiver, LOOKUPS_WAIT_MS, &cli->why);
    }
    if (!err && lookup_table_bytes(load->next->rows) > load->bytes_left) {
        err = why_set(&cli->why, ERR_TOO_LARGE,
                      "a replay holds at most %d MiB; `tidemark plan` tries "
                      "the script with a part of it",
                      PIPELINE_MEMORY_BYTES >> 20);
    }
    if (err) {
        return why_wrap(&cli->why, err, "the lookup \"%s\"", name.ptr);
    }
    lookup_table_settle(load->next->rows);
    load->bytes_left -= lookup_table_bytes(load->next->rows);
    load->next->topic = name;
    load->next++;
    return ERR_NONE;
}

enum err replay_lookups_load(struct cli *cli, const struct kit_chain *chain,
                             struct decide *decide,
                             struct schema_lookup *schemas, struct arena *arena)
{
    struct dry_run *run = &decide->dry_run;
    struct lookups_load load = {run->lookups, PIPELINE_MEMORY_BYTES};
    enum err err =
        dry_run_open(run, decide->processor, &decide->context, &cli->why);
    struct map names = {0};
    struct str name;
    size_t at = 0;
    void *value;

    lookups_list_named(cli->args, decide->processor, &names);
    lookups_list_declared(chain, &names);
    while (!err && load.next < run->lookups + DRY_RUN_LOOKUPS_MAX &&
           map_next(&names, &at, &name, &value)) {
        struct schema_lookup *own = &schemas[load.next - run->lookups];

        *own = cli_schemas_begin(cli, arena_str(arena, name));
        load.next->rows->decoder = schema_lookup_decoder(own);
        err = lookups_read(cli, &load, own->topic, arena);
    }
    map_fini(&names);
    return err;
}
