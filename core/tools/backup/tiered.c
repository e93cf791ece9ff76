/* tiered.c - see tiered.h. */
#include "tools/backup/tiered.h"

#include "base/units.h"
#include "cluster/tier/tier_meta.h"
#include "metadata/model/seal_key.h"
#include "tools/client/ask.h"

static int64_t tiered_count_bytes(const struct state *state)
{
    struct topic *topic;
    int64_t bytes = 0;

    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            const struct tier_partition *tier = topic->partitions[i].tier;

            bytes += tier == NULL ? 0 : tier->bytes;
        }
    }
    return bytes;
}

/* A row of live.store. */
static void tiered_take_standing(void *arg, const struct jsontree *row,
                                 struct str line)
{
    struct str standing = jsontree_member(row, "standing")->text;

    (void)line;
    *(bool *)arg |=
        str_eq(standing, str_of(tier_standing_name(TIER_OWNED))) ||
        str_eq(standing, str_of(tier_standing_name(TIER_READ_ONLY)));
}

enum err tiered_check_store(const struct state *state, const char *data_folder,
                            struct why *why)
{
    bool is_readable = tiered_count_bytes(state) == 0;
    enum err err = is_readable
                       ? ERR_NONE
                       : ask(data_folder, STR_LIT("{\"verb\":\"live.store\"}"),
                             tiered_take_standing, &is_readable, why);

    return err || is_readable
               ? err
               : why_set(why, ERR_NOT_FOUND,
                         "no broker can read the store of tiered storage, so "
                         "the earlier backup may have the last copy of "
                         "uploaded records. It is unchanged: see `tidemark "
                         "cluster status`, or name a new folder");
}

void tiered_note_backup(const struct state *state, const struct report *report)
{
    int64_t bytes = tiered_count_bytes(state);
    struct arena arena = {0};

    if (bytes > 0) {
        report->note(
            report->arg, false, "store",
            arena_printf(&arena,
                         "the backup depends on the store of tiered storage: "
                         "it lists %s of uploaded records, and has no copy of "
                         "them. It is whole for tier.keep_deleted after it "
                         "began; then the cluster may have deleted some",
                         units_size_about(&arena, bytes))
                .ptr);
    }
    arena_reset(&arena);
}

enum err tiered_fetch_meta(const struct store_options *options,
                           const char *path, struct state *state,
                           struct why *why)
{
    struct store *store = store_open(options);
    struct store_client *client = store_client_open(store);
    struct store_failure failure = {0};
    struct owner owner;
    enum err err = tier_read_owner(client, &owner, &failure);

    if (err == ERR_NOT_FOUND) {
        (void)why_set(&failure.why, err,
                      "it has no object \"" OWNER_NAME "\": check `tier` in "
                      "the config, and that the store is mounted");
    }
    err = err ? err : tier_get_meta(client, &owner, path, state, &failure);
    if (err) {
        (void)why_set(why, err, "could not restore from the store %s: %s",
                      store_address(store), failure.why.text);
    }
    store_client_close(client);
    store_close(store);
    return err;
}

static void tiered_note_topic(const struct topic *topic,
                              const struct report *report,
                              struct report_summary *summary)
{
    int32_t empty = 0;
    struct why text;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct tier_partition *tier = topic->partitions[i].tier;

        empty += !tier_has_objects(tier);
        if (tier_has_objects(tier)) {
            summary->bytes += tier->bytes;
            summary->newest_ms = MAX(
                summary->newest_ms,
                tier_partition_at(tier, tier->objects.count - 1)->newest_at_ms);
        }
    }
    summary->partitions += topic->partitions_count;
    summary->lacking += empty;
    if (empty == topic->partitions_count) {
        report->note(report->arg, false, topic->name.ptr,
                     topic->settings.is_tiered
                         ? "the topic is empty, because the store's copy of "
                           "the metadata lists no uploaded records of it"
                         : "the topic is empty, because it is not tiered");
    } else if (empty > 0) {
        (void)why_set(&text, ERR_NONE,
                      "the store's copy of the metadata lists no records of %d "
                      "of its %d partitions, so these are empty",
                      empty, topic->partitions_count);
        report->note(report->arg, false, topic->name.ptr, text.text);
    }
}

void tiered_note_restore(const struct state *state, const struct report *report,
                         struct report_summary *summary)
{
    struct topic *topic;

    report->note(report->arg, false, "store",
                 "records that were not uploaded before the last copy of the "
                 "metadata are lost, and new records reuse their offsets. So "
                 "transactions may be incomplete");
    if (state->auth->seal_id != 0) {
        report->note(report->arg, false, SEAL_KEY_FILE,
                     "the store never has this file, so no password will work "
                     "until the data folder has a copy from a broker or a "
                     "backup. Without one, use `tidemark user "
                     "forget-passwords`");
    }
    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        if (!topic->is_lanes) {
            tiered_note_topic(topic, report, summary);
        }
    }
}
