/* live.c - the verbs that tell what a running broker does, and "sync". */
#include "server/admin/live.h"

#include "server/admin/store_verbs.h"
#include "io/net/tls_server.h"
#include "config/settings/settings.h"
#include "server/workers/workers.h"
#include "io/loop/volume.h"

struct json_member live_name_broker(const struct admin_call *call)
{
    return call->names_broker
               ? JSON_NONE
               : JSON_NUMBER("broker",
                             controller_node_id(call->options->controller));
}

struct live_sync {
    struct admin_call *call;
    struct controller_barrier barrier;
    struct db_wait wait;
};

static void live_synced(struct db_wait *wait, enum err err,
                        const struct why *why)
{
    struct admin_call *call = container_of(wait, struct live_sync, wait)->call;

    if (err != ERR_NONE) {
        admin_fail(call, "meta.db is behind: %s", why->text);
    } else {
        admin_done(call);
    }
}

static void live_caught_up(struct controller_barrier *barrier)
{
    struct live_sync *sync = container_of(barrier, struct live_sync, barrier);

    if (barrier->err != ERR_NONE) {
        ADMIN_ROW(sync->call, JSON_BOOL("stale", true));
    }
    controller_wait_db(barrier->controller, &sync->wait);
}

static void live_sync(struct admin_call *call)
{
    struct live_sync *sync = ARENA_NEW(&call->arena, struct live_sync);

    sync->call = call;
    sync->wait.done = live_synced;
    sync->barrier.controller = call->options->controller;
    sync->barrier.done = live_caught_up;
    if (controller_may_lead(call->options->controller)) {
        controller_catch_up(&sync->barrier);
    } else {
        sync->barrier.err = ERR_NOT_CONTROLLER;
        live_caught_up(&sync->barrier);
    }
}

/* A hundred rows: no reason to write them in parts. */
static void live_settings(struct admin_call *call)
{
    const struct admin_options *options = call->options;
    const struct settings *applied = options->applied_settings(options->arg);
    const struct settings_origin *at =
        settings_find_origin(applied, STR_LIT("mirrors"));
    const struct admin_setting mirrors = {
        "mirrors", applied->mirrors_summary, at == NULL ? "default" : "file",
        at == NULL ? NULL : at->file, at == NULL ? 0 : at->line};
    int64_t room_bytes = workers_room_bytes(options->workers);

    /* Only the last row follows SIGHUP. */
    for (size_t i = 0; i <= options->shown_count; i++) {
        const struct admin_setting *setting =
            i < options->shown_count ? &options->shown[i] : &mirrors;

        ADMIN_ROW(call, JSON_WORD("name", setting->name),
                  JSON_WORD("value", setting->value),
                  JSON_WORD("source", setting->source),
                  JSON_WORD("file", setting->file),
                  JSON_NUMBER_OR_NULL("line",
                                      setting->line == 0 ? -1 : setting->line),
                  JSON_IF(room_bytes >= 0 &&
                              strcmp(setting->name, "limits.memory") == 0,
                          JSON_NUMBER("room_bytes", room_bytes)));
    }
    admin_done(call);
}

static void live_declared_configs(struct json *row,
                                  const struct settings_topic *topic)
{
    const struct settings_configs *lists[] = {&topic->configs, &topic->resets};
    struct json names = jsonwrite_array(row, "configs");

    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        for (size_t j = 0; j < lists[i]->count; j++) {
            JSON_ADD(&names, JSON_WORD(NULL, lists[i]->items[j].name));
        }
    }
    jsonwrite_end(&names);
}

static struct json live_declared_begin(const struct admin_call *call,
                                       const char *name, const char *file,
                                       int line, int32_t partitions)
{
    return JSON_BEGIN(call->out, JSON_WORD("topic", name),
                      JSON_WORD("file", file),
                      JSON_NUMBER_OR_NULL("line", line == 0 ? -1 : line),
                      JSON_NUMBER_OR_NULL("partitions", partitions));
}

static void live_declared(struct admin_call *call)
{
    const struct settings *settings =
        call->options->applied_settings(call->options->arg);
    struct str name = admin_text(call, "topic");
    const struct settings_topic *topic = settings_find_topic(settings, name);
    const struct settings_view *view = settings_find_view(settings, name);

    if (!admin_require_topic(call, ACL_DESCRIBE)) {
        return;
    }
    if (view != NULL && !view->absent) {
        struct json row = live_declared_begin(
            call, view->name, view->file, view->line, view->source_partitions);

        JSON_ADD(&row, JSON_RAW("configs", STR_LIT("[]")));
        admin_end_row(call, &row);
    }
    if (topic != NULL && !topic->absent) {
        struct json row = live_declared_begin(call, topic->name, topic->file,
                                              topic->line, topic->partitions);

        live_declared_configs(&row, topic);
        admin_end_row(call, &row);
    }
    admin_done(call);
}

static void live_disks(struct admin_call *call)
{
    const struct admin_options *options = call->options;
    struct disk *disk = loop_env(controller_loop(options->controller))->disk;
    uint64_t size = disk_total_bytes(disk, options->data_folder);
    uint64_t usable = disk_free_bytes(disk, options->data_folder);

    ADMIN_ROW(
        call, JSON_NUMBER("broker_id", controller_node_id(options->controller)),
        JSON_NULL_IF(size > INT64_MAX, JSON_NUMBER("size_bytes", size)),
        JSON_NULL_IF(usable > INT64_MAX, JSON_NUMBER("free_bytes", usable)),
        JSON_NULL_IF(usable > INT64_MAX,
                     JSON_NUMBER("copy_room_bytes",
                                 volume_copy_room(disk, options->data_folder))),
        JSON_NUMBER("headroom_bytes",
                    volume_headroom(disk, options->data_folder)),
        JSON_BOOL("full", usable < options->reserve_bytes));
    admin_done(call);
}

bool live_certificate(const struct admin_options *options, size_t listener,
                      struct tls_server_state *out)
{
    struct env *env;

    if (options->tls == NULL || options->tls[listener] == NULL) {
        return false;
    }
    env = loop_env(controller_loop(options->controller));
    *out = tls_server_state(options->tls[listener], env_wall_ms(env));
    return true;
}

static void live_certificates(struct admin_call *call)
{
    const struct settings *settings = call->options->settings;
    struct tls_server_state state;

    for (size_t i = 0; i < settings->listener_count; i++) {
        const struct settings_listener *listener = &settings->listeners[i];

        if (live_certificate(call->options, i, &state)) {
            ADMIN_ROW(call, JSON_WORD("listener", listener->name),
                      JSON_WORD("file", listener->tls->cert),
                      JSON_NUMBER_OR_NULL(
                          "expires_at",
                          state.expiry.end_ms == 0 ? -1 : state.expiry.end_ms),
                      JSON_BOOL("due", state.is_due));
        }
    }
    admin_done(call);
}

const struct admin_verb admin_live_verbs[] = {
    {"sync",
     "Answers when meta.db holds all that was applied before the request.",
     live_sync, ADMIN_HERE, ADMIN_LOGIN | ADMIN_CONSOLE_READS},
    {"live.partitions",
     "Lists partitions with their offsets, size and times; \"topic\": a text "
     "or an array of texts, all topics without it; \"views\": true adds views, "
     "with the offsets of their sources, and needs \"tiers\": true for tiered "
     "topics.",
     live_partitions, ADMIN_REACHABLE,
     ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"live.members",
     "Lists the members of consumer groups, with their partitions.",
     live_members, ADMIN_CONTROLLER,
     ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"live.rates",
     "Lists how fast groups read their partitions, and how fast these grow; "
     "\"group\": a text, all groups without it.",
     live_rates, ADMIN_REACHABLE,
     ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"live.status",
     "Lists whether groups run and keep up in their partitions; \"group\": a "
     "text, all groups without it.",
     live_status, ADMIN_CAPABLE,
     ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"live.left_offsets",
     "Lists the topics in which the group of a pipeline has offsets, although "
     "no pipeline reads them.",
     live_left_offsets, ADMIN_HERE, ADMIN_PER_ITEM},
    {"live.producers",
     "Lists the idempotent producers that partitions remember; \"topic\": as "
     "for live.partitions.",
     live_producers, ADMIN_ALL,
     ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"live.queues",
     "Lists the queues; \"records\": true adds their open records; "
     "\"group\", \"topic\" and \"partition\": only that queue's first row.",
     live_queues, ADMIN_CAPABLE, ADMIN_PER_ITEM | ADMIN_CONSOLE_READS},
    {"live.pipelines",
     "Lists the pipelines, with each broker's share of their lag, and the "
     "status of their workers.",
     live_pipelines, ADMIN_CAPABLE,
     ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"mirror.topics",
     "Lists a mirror's topics for its worker, if changed since \"index\".",
     mirror_topics_list, ADMIN_UNRELAYED, ADMIN_SUPERUSER},
    {"live.mirrors", "Lists each broker's status of the mirrored topics.",
     live_mirrors, ADMIN_CAPABLE,
     ADMIN_DESCRIBE_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"mirror.check",
     "Compares a \"mirror\" with its source. Repeat it with the answer's "
     "\"round\" and \"term\" until the answer has a \"check\". \"resume\": "
     "also "
     "compares records, and continues the copies that are equal.",
     live_check_mirror, ADMIN_CONTROLLER, ADMIN_ALTER_CLUSTER},
    {"live.problems",
     "Lists damaged files, lost offsets and other faults, each with a remedy.",
     live_problems, ADMIN_REACHABLE,
     ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"live.store",
     "Names each broker's store of tiered storage, its standing, and the bytes "
     "that wait for their upload.",
     live_store, ADMIN_CAPABLE, ADMIN_ALTER_CLUSTER | ADMIN_CONSOLE_READS},
    {"live.certificates",
     "Lists the listeners with TLS, and when their certificates expire.",
     live_certificates, ADMIN_HERE, ADMIN_ALTER_CLUSTER | ADMIN_CONSOLE_READS},
    {"live.audit",
     "Lists the audit log's rows of one \"event\"; \"principal\" and \"since\" "
     "(a time) narrow them, and \"merge\" joins many of the repeated ones.",
     live_audit, ADMIN_ALL,
     ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"live.settings",
     "Lists the settings of the broker, and where each was given.",
     live_settings, ADMIN_HERE,
     ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"live.configs",
     "Lists the configs of topics and views, with their defaults; \"topic\": "
     "as for live.partitions; \"name\": a text, all configs without it.",
     live_configs, ADMIN_HERE,
     ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"live.declared",
     "Has a row if this broker's config declares the \"topic\": its place, its "
     "partitions and the names of its configs.",
     live_declared, ADMIN_UNRELAYED, ADMIN_PER_ITEM | ADMIN_CONSOLE_READS},
    {"live.disks", "Lists the size and the free space of each broker's volume.",
     live_disks, ADMIN_REACHABLE, ADMIN_DESCRIBE_CLUSTER | ADMIN_CONSOLE_READS},
    {"live.space",
     "Lists the bytes that each replica would free, if the \"topic\" were "
     "deleted, or trimmed to the offsets in \"keep\".",
     live_space, ADMIN_CAPABLE, ADMIN_PER_ITEM},
    {"live.connections", "Lists the connections of clients.", live_connections,
     ADMIN_HERE, ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"log.aborted",
     "Lists the aborted transactions in \"count\" offsets from \"offset\" of a "
     "\"partition\" of a \"topic\".",
     log_aborted, ADMIN_HERE, ADMIN_SUPERUSER | ADMIN_OR_JOB},
    {"log.files",
     "Lists the \"folder\" of a partition, or reads \"bytes\" at \"position\" "
     "of its \"file\".",
     log_files, ADMIN_HERE, ADMIN_SUPERUSER | ADMIN_OR_JOB},
    {"log.render",
     "Reads \"bytes\" from \"offset\" of a \"partition\" of a \"topic\", as "
     "its serializers give them to consumers.",
     log_render, ADMIN_HERE, ADMIN_SUPERUSER | ADMIN_OR_JOB},
    {"log.tiered",
     "Reads \"bytes\" from \"offset\" of a \"partition\" of a tiered "
     "\"topic\", or finds its first record \"since\" a time; "
     "\"local_only\": without the store.",
     log_tiered, ADMIN_HERE, ADMIN_SUPERUSER | ADMIN_OR_JOB},
    {"pipeline.checkpoint",
     "Gives the last checkpoint of a \"pipeline\", and the ids of \"topics\".",
     pipeline_checkpoint, ADMIN_HERE, ADMIN_SUPERUSER},
    {"pipeline.accept_loss",
     "On the broker of its worker: lets a \"pipeline\" continue in spite of "
     "the "
     "\"loss\" that live.pipelines shows.",
     pipeline_accept_loss, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"registry.decoder",
     "Gives the schemas of an \"id\", of its other \"versions\" or of a "
     "\"subject\", and whether readers of a \"topic\" decode with them.",
     registry_decoder, ADMIN_HERE, ADMIN_PER_ITEM},
    {0},
};
