/* advice_core.c - words the advice on lost order and on split batches. */
#include "plugin/attach/advice_core.h"

#include "metadata/model/pipeline_core.h"
#include "wire/own_clients.h"

/* The settings of a family of clients. */
struct advice_family {
    const char *software; /* a part of the name that its clients announce */
    const char *murmur2;  /* NULL: it has no single setting for this hash */
    const char *crc32;
    const char *batching;
    const char *narrow; /* the settings beside the client id */
};

/* The last one matches every client. kafka-python 2 announces no name. */
static const struct advice_family advice_families[] = {
    {"rdkafka", "partitioner=murmur2_random", "partitioner=consistent_random",
     "linger.ms", "enable.idempotence=true"},
    {"confluent-kafka", "partitioner=murmur2_random",
     "partitioner=consistent_random", "linger.ms", "enable.idempotence=true"},
    {"apache-kafka-java", NULL, NULL, "linger.ms and batch.size",
     "batch.size=500000"},
    {"kafka-python", NULL, NULL, "linger_ms and batch_size",
     "batch_size=500000"},
    {"aiokafka", NULL, NULL, "linger_ms and max_batch_size",
     "enable_idempotence=True and max_batch_size=500000"},
    {"", NULL, NULL,
     "the linger time and the batch size (linger_ms and batch_size in "
     "kafka-python)",
     "idempotence, and batches of up to 500 KB"},
};

/* Many libraries have their name in the default client id. */
static const struct advice_family *advice_find_family(const char *software,
                                                      const char *client_id)
{
    const struct advice_family *family = advice_families;

    while (strstr(software[0] != 0 ? software : client_id, family->software) ==
           NULL) {
        family++;
    }
    return family;
}

/* Whether config.lua can declare the plugin by its name alone. */
static bool advice_is_bare(const struct attachment *plugin)
{
    return str_eq(plugin->options, STR_LIT("{}")) &&
           str_eq(plugin->keep, STR_LIT("{}")) &&
           plugin->on_error == ATTACHMENT_REJECT &&
           plugin->apply_to == ATTACHMENT_ALL &&
           !attachment_matches(STR_LIT("inline:*"), plugin->plugin);
}

/* The setting for a new client id. It has the client's hash unless that is the
 * default, or the keys that the plugin does not place would move. */
static struct str advice_setting(struct str id, enum splits_hash hash,
                                 const struct advice_family *family,
                                 struct arena *arena)
{
    bool is_librdkafka = family->murmur2 != NULL;
    bool is_default = hash == SPLITS_NO_HASH ||
                      hash == (is_librdkafka ? SPLITS_CRC32 : SPLITS_MURMUR2);

    return arena_printf(arena, "narrow = { client_ids = { \"%s\" }%s }", id.ptr,
                        is_default      ? ""
                        : is_librdkafka ? ", hash = \"murmur2\""
                                        : ", hash = \"crc32\"");
}

/* The client id is new, because a running producer must keep its partitions. */
static struct str advice_narrow(const struct advice_facts *facts,
                                const char *software, const char *client_id,
                                enum splits_hash hash, struct arena *arena)
{
    const struct advice_family *family =
        advice_find_family(software, client_id);
    const struct attachment *plugin = facts->plugin;
    struct str id = arena_printf(arena, "%.*s-producer", STR_ARG(facts->topic));
    struct str deploy;
    struct str edit;

    if (str_eq(id, str_of(client_id))) {
        id = arena_printf(arena, "%s-2", id.ptr);
    }
    deploy = arena_printf(
        arena, "deploy the producer with the client id %s, and with %s", id.ptr,
        family->narrow);
    if (attachment_list_matches(plugin->narrow, STR_LIT("client_ids"), id)) {
        return deploy;
    }
    edit = advice_setting(id, hash, family, arena);
    if (!str_is_null(plugin->narrow)) {
        edit = arena_printf(arena, "list \"%s\" in narrow.client_ids", id.ptr);
    } else if (advice_is_bare(plugin)) {
        edit = arena_printf(arena, "write partitioner = { \"%.*s\", %s }",
                            STR_ARG(plugin->plugin), edit.ptr);
    } else {
        edit = arena_printf(arena, "add %s to the partitioner", edit.ptr);
    }
    return arena_printf(
        arena,
        "in config.lua, %s for this topic, and run `tidemark apply`; then %s",
        edit.ptr, deploy.ptr);
}

static bool advice_is_own(const char *software)
{
    return strcmp(software, OWN_CLIENT_CLI) == 0;
}

/* `narrow` never names Tidemark's own clients. */
static struct str advice_order_remedy(const struct advice_facts *facts,
                                      const struct spread_client *client,
                                      struct arena *arena)
{
    if (!advice_is_own(client->software)) {
        return advice_narrow(facts, client->software, client->id, client->hash,
                             arena);
    }
    return arena_printf(
        arena,
        "give the records that belong together the same key; or, if the "
        "partitioner never returns nil, %s",
        attachment_matches(STR_LIT(PIPELINE_ID_PREFIX "*"), str_of(client->id))
            ? "let the processor emit with partition = 0"
            : "send them with --partition 0");
}

/* The setting of the client that makes its parts larger. */
static struct str advice_tuning(const struct splits *splits,
                                struct arena *arena)
{
    const struct advice_family *family =
        advice_find_family(splits->software, splits->client_id);
    bool is_murmur2 = splits->hash == SPLITS_MURMUR2;
    const char *setting = is_murmur2 ? family->murmur2 : family->crc32;

    if (splits->hash == SPLITS_NO_HASH || splits->is_narrow) {
        return arena_printf(arena,
                            "raise %s in that client, so that its batches are "
                            "larger",
                            family->batching);
    }
    if (setting != NULL) {
        return arena_printf(arena,
                            "set %s in that client, so that it sends each "
                            "record to the right partition",
                            setting);
    }
    return arena_printf(arena,
                        "let that client choose partitions as %s does by "
                        "default (%s of the key), or raise %s in it",
                        is_murmur2 ? "Kafka's Java client" : "librdkafka",
                        is_murmur2 ? "murmur2" : "CRC32", family->batching);
}

static const char *advice_library(const char *software)
{
    return software[0] != 0 ? software : "unknown library";
}

static struct str advice_splits(const struct splits *splits,
                                struct arena *arena)
{
    return arena_printf(
        arena,
        "the partitioner split %lld recent batches into small parts, which is "
        "slow: %.1f parts for each batch, %.1f records for each part; the last "
        "came from client \"%s\" (%s)",
        (long long)splits->batches,
        (double)splits->parts / (double)splits->batches,
        (double)splits->records / (double)splits->parts, splits->client_id,
        advice_library(splits->software));
}

static struct str advice_disorder(const struct spread_client *client,
                                  struct arena *arena)
{
    return arena_printf(
        arena,
        "client \"%s\" (%s) sends to several partitions at once, so the "
        "records "
        "that the partitioner brings together arrive out of order",
        client->id, advice_library(client->software));
}

static struct str advice_finish(struct str problem, struct arena *arena)
{
    return str_is_null(problem)
               ? problem
               : arena_printf(arena,
                              "%s; this advice stays for %d minutes after the "
                              "last such batch",
                              problem.ptr, SPLITS_FORGET_MS / 60000);
}

static struct advice advice_on_splits(const struct advice_facts *facts,
                                      struct arena *arena)
{
    const struct splits *splits = facts->splits;
    struct advice advice = {.problem = advice_splits(splits, arena),
                            .remedy = advice_tuning(splits, arena),
                            .is_spread =
                                facts->spread->is_spread && !splits->is_narrow};
    bool is_tuning_best = splits->hash != SPLITS_NO_HASH; /* no splits at all */
    struct str narrow;

    if (advice.is_spread && !advice_is_own(splits->software)) {
        narrow = advice_narrow(facts, splits->software, splits->client_id,
                               SPLITS_NO_HASH, arena);
        advice.remedy = arena_printf(
            arena, "%s; or %s", is_tuning_best ? advice.remedy.ptr : narrow.ptr,
            is_tuning_best ? narrow.ptr : advice.remedy.ptr);
    }
    return advice;
}

struct advice advice_give(const struct advice_facts *facts, struct arena *arena)
{
    const struct spread *spread = facts->spread;
    struct advice advice = {0};

    if (splits_are_costly(facts->splits, facts->now_ms)) {
        advice = advice_on_splits(facts, arena);
    }
    if (spread_is_recent(&spread->disordered, facts->now_ms)) {
        advice.problem = arena_printf(
            arena, "%s%s%.*s", advice_disorder(&spread->disordered, arena).ptr,
            str_is_null(advice.problem) ? "" : "; also, ",
            STR_ARG(advice.problem));
        advice.remedy = advice_order_remedy(facts, &spread->disordered, arena);
        advice.is_spread = true;
    } else if (spread_is_recent(&spread->suspect, facts->now_ms)) {
        advice.suspects = spread_list_suspects(spread, facts->now_ms, arena);
        advice.suspect_problem =
            advice_finish(advice_disorder(&spread->suspect, arena), arena);
        advice.suspect_remedy =
            advice_order_remedy(facts, &spread->suspect, arena);
    }
    advice.problem = advice_finish(advice.problem, arena);
    return advice;
}
