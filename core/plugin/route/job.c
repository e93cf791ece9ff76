/* job.c - the batch of one client on its way through a lane. */
#include "plugin/route/job.h"

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/mem.h"

enum {
    JOB_CHECKSUM_LEVEL = 12,  /* from it on, all receipts have one */
    JOB_TOMBSTONE_LEVEL = 12, /* and serializers check tombstones */
};

/* The records hold only the differences to the first timestamp. Equal records
 * of another time are not a batch that comes again. */
static uint32_t job_checksum(const struct route_append *asker)
{
    const struct batch_header *header = &asker->source.header;
    uint8_t time[sizeof(header->base_timestamp)];

    if (asker->admission.serial != 0) {
        return batch_records_crc(asker->source.batch, (size_t)header->bytes);
    }
    if (header->producer_id < 0 ||
        route_image(asker->route)->feature_level < JOB_CHECKSUM_LEVEL) {
        return 0;
    }
    bytes_put_u64(time, (uint64_t)header->base_timestamp);
    return crc32c(batch_records_crc(asker->source.batch, (size_t)header->bytes),
                  time, sizeof(time));
}

struct job *job_new(struct lane_host *host, struct route_append *asker,
                    const struct topic *topic, const struct topic *dead_letters,
                    struct plugin_set *plugins)
{
    const struct batch_header *header = &asker->source.header;
    const struct image *image = route_image(asker->route);
    struct job *job = MEM_NEW(struct job);

    job->host = host;
    job->asker = asker;
    job->topic = topic_ref((struct topic *)(uintptr_t)topic);
    if (dead_letters != NULL) {
        job->dead_letters = topic_ref((struct topic *)(uintptr_t)dead_letters);
    }
    job->moment = (struct letter_moment){
        .high_watermark = replica_high_watermark(asker->replica),
        .moves_timestamp = image->feature_level >= STATE_SCHEMA_OF_FEATURES};
    job->awaits_apply =
        image->feature_level < JOB_TOMBSTONE_LEVEL || image->awaits_apply;
    job->plugins = plugins;
    job->decision.generation = (int64_t)MAX(
        lineup_index(topic->serializers),
        topic_has_partitioner(topic) ? topic->partitioner->index : 0);
    job->arena.budget = asker->budget;
    job->batch = (uint8_t *)(uintptr_t)asker->source.batch;
    job->batch_bytes = (uint32_t)header->bytes;
    job->append_time_ms = asker->append_time_ms;
    job->request = (struct lane_request){
        .producer_id = header->producer_id,
        .producer_epoch = header->producer_epoch,
        .base_sequence = header->base_sequence,
        .serial = asker->admission.serial,
        .sender = asker->sender,
        .count = header->record_count,
        .bytes = (uint32_t)header->bytes,
        .crc = asker->source.payload_header.crc,
        .records_crc = job_checksum(asker),
        /* Newer clients know what to do after a rejection (KIP-467). */
        .may_skip = asker->rules.produce_version < REFUSAL_PRODUCE_VERSION,
        .begins_at_zero =
            asker->gate_request != NULL && asker->gate_request->may_add,
        .may_retry_late = asker->may_retry_late,
        .is_detached = !topic_has_plugins(topic),
    };
    list_init(&job->node);
    list_init(&job->result.node);
    list_init(&job->leave.node);
    list_init(&job->written.node);
    return job;
}

void job_free(struct job *job)
{
    plugin_set_unref(job->plugins);
    topic_unref(job->topic);
    topic_unref(job->dead_letters);
    arena_reset(&job->arena);
    mem_free(job);
}

void job_keep_batch(struct job *job)
{
    uint8_t *copy = arena_raw(&job->arena, job->batch_bytes);

    memcpy(copy, job->batch, job->batch_bytes);
    job->batch = copy;
}

void job_take_receipt(struct job *job, const struct lane_effect *cut)
{
    const struct receipt_part *parts = cut->parts;
    int32_t count = cut->parts_count;

    job->decision.memo = arena_str(&job->arena, cut->value);
    job->parts = arena_array(&job->arena, (size_t)count, sizeof(parts[0]));
    job->parts_count = count;
    for (int32_t i = 0; i < count; i++) {
        size_t bytes = (size_t)parts[i].runs_count * sizeof(parts[i].runs[0]);

        job->parts[i] = parts[i];
        job->parts[i].runs = arena_alloc(&job->arena, bytes);
        if (bytes > 0) {
            memcpy(job->parts[i].runs, parts[i].runs, bytes);
        }
    }
}

void job_take_batches(struct job *job, const struct str *batches)
{
    size_t count = (size_t)job->parts_count;

    job->decision.verdict = LANE_SPLIT;
    job->decision.parts = job->parts;
    job->decision.parts_count = job->parts_count;
    job->sends = arena_array(&job->arena, count, sizeof(job->sends[0]));
    for (size_t i = 0; i < count; i++) {
        job->sends[i].job = job;
        job->sends[i].batch = batches[i];
        list_init(&job->sends[i].result.node);
        list_init(&job->sends[i].written.node);
    }
}
