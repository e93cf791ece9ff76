/* splits_core.c - counts badly split batches, and words the advice. */
#include "plugin/attach/splits_core.h"

enum { SPLITS_SAMPLE_BATCHES = 4096 };

/* The settings of a family of clients. */
struct splits_family {
    const char *software; /* a part of the name that its clients announce */
    const char *murmur2;  /* NULL: it has no single setting for this hash */
    const char *crc32;
    const char *batching;
};

/* The last one matches every client. kafka-python 2 announces no name. */
static const struct splits_family splits_families[] = {
    {"rdkafka", "partitioner=murmur2_random", "partitioner=consistent_random",
     "linger.ms"},
    {"confluent-kafka", "partitioner=murmur2_random",
     "partitioner=consistent_random", "linger.ms"},
    {"apache-kafka-java", NULL, NULL, "linger.ms and batch.size"},
    {"kafka-python", NULL, NULL, "linger_ms and batch_size"},
    {"", NULL, NULL,
     "the linger time and the batch size (linger_ms and batch_size in "
     "kafka-python)"},
};

bool splits_is_bad(int32_t records, int32_t parts)
{
    return parts >= SPLITS_PARTS_MIN && records / parts < SPLITS_RECORDS_ENOUGH;
}

static bool splits_are_old(const struct splits *splits, int64_t now_ms)
{
    return now_ms - splits->last_ms >= SPLITS_FORGET_MS;
}

/* Follows a sample of the senders, which is renewed from time to time. */
static void splits_note_sender(struct splits *splits,
                               const struct splits_batch *batch)
{
    size_t at = 0;

    if (splits->batches % SPLITS_SAMPLE_BATCHES == 0) {
        memset(splits->senders, 0, sizeof(splits->senders));
    }
    while (at < SPLITS_SENDERS && splits->senders[at].id != batch->sender &&
           splits->senders[at].id != 0) {
        at++;
    }
    if (at == SPLITS_SENDERS) {
        return;
    }
    if (splits->senders[at].id != 0 &&
        splits->senders[at].lane != batch->lane) {
        splits->switches++;
        splits->steady_batches = 0;
    } else if (++splits->steady_batches == SPLITS_STEADY_BATCHES) {
        splits->switches = 0;
    }
    splits->senders[at].id = batch->sender;
    splits->senders[at].lane = batch->lane;
}

void splits_note(struct splits *splits, const struct splits_batch *batch)
{
    if (splits_are_old(splits, batch->now_ms)) {
        *splits = (struct splits){0};
    }
    splits->batches++;
    splits_note_sender(splits, batch);
    splits->records += batch->records;
    splits->parts += batch->parts;
    splits->last_ms = MAX(splits->last_ms, batch->now_ms);
    splits->hash = batch->hash;
    str_copy(batch->client_id, splits->client_id, sizeof(splits->client_id));
    str_copy(batch->software, splits->software, sizeof(splits->software));
}

static struct str splits_remedy(const struct splits *splits,
                                struct arena *arena)
{
    const struct splits_family *family = splits_families;
    bool is_murmur2 = splits->hash == SPLITS_MURMUR2;
    /* Many libraries have their name in the default client id. */
    const char *name =
        splits->software[0] != 0 ? splits->software : splits->client_id;
    const char *setting;

    while (strstr(name, family->software) == NULL) {
        family++;
    }
    if (splits->hash == SPLITS_NO_HASH) {
        return arena_printf(arena,
                            "raise %s in that client, so that its batches are "
                            "larger",
                            family->batching);
    }
    setting = is_murmur2 ? family->murmur2 : family->crc32;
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

struct splits_advice splits_advise(const struct splits *splits, int64_t now_ms,
                                   struct arena *arena)
{
    if (splits->parts < SPLITS_REPORT_PARTS || splits_are_old(splits, now_ms)) {
        return (struct splits_advice){STR_NULL, STR_NULL, false};
    }
    return (struct splits_advice){
        arena_printf(
            arena,
            "the partitioner split %lld recent batches into small "
            "parts, which is slow: %.1f parts for each batch, %.1f "
            "records for each part; the last came from client "
            "\"%s\" (%s); this advice stays for %d minutes after the last such "
            "batch",
            (long long)splits->batches,
            (double)splits->parts / (double)splits->batches,
            (double)splits->records / (double)splits->parts, splits->client_id,
            splits->software[0] != 0 ? splits->software : "unknown library",
            SPLITS_FORGET_MS / 60000),
        splits_remedy(splits, arena), splits->switches >= SPLITS_SWITCHES_MIN};
}
