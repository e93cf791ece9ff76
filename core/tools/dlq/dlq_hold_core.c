/* dlq_hold_core.c - the rules that hold a dead letter back. */
#include "tools/dlq/dlq_hold_core.h"

static void dlq_latest_raise(struct dlq_latest *latest, int64_t offset,
                             int64_t timestamp)
{
    if (timestamp < 0) {
        timestamp = INT64_MAX; /* unknown, so it may be later than any */
    }
    *latest =
        (struct dlq_latest){.exists = true,
                            .offset = MAX(latest->offset, offset),
                            .timestamp = MAX(latest->timestamp, timestamp)};
}

/* Notes the offsets that are missing below `end`. */
static void dlq_log_skip(struct dlq_log *log, int64_t end, int64_t timestamp)
{
    if (log->next < MIN(log->start, end)) {
        log->next = MIN(log->start, end);
        dlq_latest_raise(&log->expired, log->next - 1, timestamp);
    }
    if (log->next < end) {
        log->next = end;
        dlq_latest_raise(&log->compacted, end - 1, timestamp);
    }
}

void dlq_log_note(struct dlq_log *log, int64_t offset, int64_t timestamp,
                  bool is_replayed)
{
    dlq_log_skip(log, offset, timestamp);
    log->next = offset + 1;
    if (!is_replayed) {
        dlq_latest_raise(&log->stored, offset, timestamp);
    }
}

void dlq_log_note_hidden(struct dlq_log *log, int64_t from, int64_t end,
                         int64_t timestamp)
{
    dlq_log_skip(log, from, timestamp);
    log->next = MAX(log->next, end);
}

void dlq_log_end(struct dlq_log *log, int64_t end)
{
    dlq_log_skip(log, end, INT64_MAX);
}

void dlq_key_note(struct dlq_key *key, int32_t partition, int64_t offset,
                  int64_t timestamp)
{
    dlq_latest_raise(partition == key->partition ? &key->here : &key->elsewhere,
                     offset, timestamp);
}

/* partition: of the records; -1: several. */
static bool dlq_hold_is_later(const struct dlq_latest *records,
                              int32_t partition,
                              const struct dlq_origin *letter)
{
    if (!records->exists || letter->is_of_deleted_topic) {
        return records->exists;
    }
    if (partition == letter->partition && letter->offset >= 0) {
        return records->offset >= letter->offset;
    }
    return records->timestamp >= MIN(letter->timestamp, letter->first_at_ms);
}

static bool dlq_hold_topic_has_later(const struct dlq_hold_topic *topic,
                                     const struct dlq_origin *letter)
{
    for (int32_t p = 0; p < topic->partitions; p++) {
        if (dlq_hold_is_later(&topic->logs[p].stored, p, letter)) {
            return true;
        }
    }
    return false;
}

/* Whether a later tombstone can be gone. Compaction keeps tombstones for
 * delete.retention.ms; retention and DeleteRecords do not. */
static bool dlq_hold_may_miss_tombstone(const struct dlq_hold_topic *topic,
                                        const struct dlq_origin *letter)
{
    bool is_old =
        letter->first_at_ms <= topic->now_ms - topic->delete_retention_ms;

    for (int32_t p = 0; p < topic->partitions; p++) {
        const struct dlq_log *log = &topic->logs[p];

        if (dlq_hold_is_later(&log->expired, p, letter) ||
            (is_old && dlq_hold_is_later(&log->compacted, p, letter))) {
            return true;
        }
    }
    return false;
}

/* A partition of TOPIC.dlq has its letters in order, except that a returned
 * letter lies behind letters that came after it. */
static bool dlq_hold_is_overtaken(const struct dlq_sent *sent,
                                  const struct dlq_origin *letter)
{
    if (!sent->exists) {
        return false;
    }
    if (sent->partition != letter->partition) {
        return sent->timestamp >= letter->timestamp;
    }
    return letter->is_returned &&
           (!sent->is_returned || sent->timestamp > letter->timestamp);
}

struct str dlq_hold_judge(const struct dlq_hold_topic *topic,
                          const struct dlq_origin *letter, bool is_tombstone,
                          struct dlq_key *key)
{
    /* A tombstone outlasts the earlier records of its key. */
    bool is_absent = !key->here.exists && !key->elsewhere.exists;

    if (dlq_hold_is_later(&key->here, key->partition, letter) ||
        dlq_hold_is_later(&key->elsewhere, -1, letter)) {
        return STR_LIT("its key has a later record");
    }
    if (dlq_hold_is_overtaken(&key->sent, letter)) {
        return STR_LIT("a later dead letter with its key was replayed");
    }
    if (letter->key_may_change && dlq_hold_topic_has_later(topic, letter)) {
        return STR_LIT("a serializer may change its key to that of a later "
                       "record");
    }
    if (is_absent && !is_tombstone &&
        dlq_hold_may_miss_tombstone(topic, letter)) {
        return STR_LIT("its key may have been deleted by a later tombstone "
                       "that the topic no longer has");
    }
    key->sent = (struct dlq_sent){.exists = true,
                                  .is_returned = letter->is_returned,
                                  .partition = letter->partition,
                                  .timestamp = letter->timestamp};
    return STR_NULL;
}
