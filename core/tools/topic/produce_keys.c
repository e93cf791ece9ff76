/* produce_keys.c - encodes keys as the topic's other producers do.
 *
 * Partitions and compaction compare the bytes of keys, with the schema's id.
 * The registry does not know which version the producers use, but the latest
 * records show it. */
#include "base/registry.h"
#include "metadata/model/acl_core.h"
#include "metadata/model/registry_core.h"
#include "tools/client/client_topic.h"
#include "tools/client/latest.h"
#include "tools/topic/produce_job.h"

enum {
    KEYS_COUNT_MAX = 100,
    KEYS_BYTES_MAX = 64 << 10, /* of a key, and of a partition in a fetch */
    KEYS_WAIT_MS = 100,
    KEYS_PATIENCE_MS = 5000,
};

struct keys_sample {
    struct str keys[KEYS_COUNT_MAX];
    int count;
    int32_t newest_id; /* of the newest key that has an id */
    int64_t newest_ms;
    struct arena arena;
};

static int32_t keys_get_id(struct str key)
{
    return registry_has_prefix(key) ? registry_id(key) : 0;
}

/* receiver_cb */
static bool keys_take(void *arg, const struct receiver_record *in)
{
    struct keys_sample *sample = arg;
    struct str key = in->record->key;

    if (key.len > 0 && key.len <= KEYS_BYTES_MAX) {
        sample->keys[sample->count++] = arena_str(&sample->arena, key);
    }
    if (keys_get_id(key) > 0 && in->timestamp_ms >= sample->newest_ms) {
        sample->newest_id = keys_get_id(key);
        sample->newest_ms = in->timestamp_ms;
    }
    return sample->count < KEYS_COUNT_MAX;
}

/* The sample stays empty if the topic is new, or the user may not read it. It
 * asks for the rights first, because the broker would log a denied fetch. */
static void keys_read(const struct cli *cli, struct keys_sample *sample)
{
    struct receiver receiver = {.client = cli->client,
                                .topic = str_of(cli->args->operands[0]),
                                .partition_bytes = KEYS_BYTES_MAX,
                                .take = keys_take,
                                .arg = sample};
    const struct client_topics wanted = {
        .names = &receiver.topic, .count = 1, .with_rights = true};
    struct metadata_response answer;
    int64_t deadline_ms;
    struct why why;
    enum err err =
        client_metadata(cli->client, &wanted, &sample->arena, &answer, &why);

    if (err || answer.topics_count != 1 || answer.topics->error_code != 0 ||
        (answer.topics->topic_authorized_operations & (1 << ACL_READ)) == 0) {
        return;
    }
    client_sort_partitions(answer.topics);
    err = latest_place(&receiver, answer.topics, KEYS_COUNT_MAX, true,
                       &sample->arena, &why);
    deadline_ms = client_now_ms() + KEYS_PATIENCE_MS;
    while (!err && !receiver_is_done(&receiver) &&
           client_now_ms() < deadline_ms) {
        err = receiver_poll(&receiver, KEYS_WAIT_MS, &why);
    }
}

/* The subject's live version with this id, or 0. */
static int32_t keys_find_version(const struct record_subject *subject,
                                 int32_t id)
{
    const struct registry_version *at;

    for (int32_t i = 0;
         (at = registry_at(subject->registry, REGISTRY_VERSIONS, i)) != NULL;
         i++) {
        if (at->schema_id == id && !at->is_deleted &&
            str_eq(at->subject, subject->name)) {
            return at->version;
        }
    }
    return 0;
}

/* Whether the encoder would give the same bytes for a stored key. */
static bool keys_is_reproduced(struct record_encoder *encoder, struct str key)
{
    const struct registry_schema *schema =
        decoder_find(&(struct decoder){.registry = encoder->key.registry}, key);
    struct batch_record record = {.value = STR_NULL};
    struct arena arena = {0};
    struct why why;
    bool is_same;

    if (encoder->key.newest == NULL) {
        return keys_get_id(key) <= 0;
    }
    is_same = schema != NULL &&
              !decoder_json(schema, key, &arena, &record.key, &why) &&
              !record_encoder_apply(encoder, &record, &why) &&
              str_eq(record.key, key);
    arena_reset(&arena);
    return is_same;
}

void produce_match_keys(struct produce_job *job)
{
    struct record_encoder *encoder = &job->encoder;
    const char *subject = encoder->key.name.ptr;
    struct keys_sample sample = {.newest_ms = INT64_MIN};
    int others = 0;

    keys_read(&job->cli, &sample);
    encoder->key_version = keys_find_version(&encoder->key, sample.newest_id);
    for (int i = 0; i < sample.count; i++) {
        others += !keys_is_reproduced(encoder, sample.keys[i]);
    }
    encoder->has_other_keys = false;
    if (others > 0) {
        fprintf(stderr,
                "warning: the new keys have another schema id or encoding than "
                "%d of the topic's latest %d, so partitions and compaction "
                "treat them as different keys; give all producers the same "
                "version of %s\n",
                others, sample.count, subject);
    } else if (sample.count == 0 && encoder->key.versions > 1) {
        fprintf(stderr,
                "warning: %s has %d versions, and no stored key could be read, "
                "so keys get the newest version that fits; other producers "
                "must use the same version, or their keys differ\n",
                subject, encoder->key.versions);
    }
    arena_reset(&sample.arena);
}
