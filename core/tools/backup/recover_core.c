/* recover_core.c - see recover_core.h. Ordinary commands make all changes that
 * they can express; drafts change the partitions. */
#include "tools/backup/recover_core.h"

#include "tools/backup/backup_core.h"
#include "metadata/state/tier_draft_core.h"
#include "metadata/state/schema_ids_core.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/defaults_core.h"
#include "metadata/model/pipeline_core.h"
#include "base/array.h"

#include <stdlib.h>

enum {
    RECOVER_EPOCH_GAP = 1000,
    RECOVER_PARTITIONS_MAX = 1000000,  /* of a topic that is rebuilt */
    RECOVER_AGE_STEP_MS = 3600 * 1000, /* the age of a backup is rounded up */
    /* A restore keeps the retention if no record expires within this time. */
    RECOVER_EXPIRY_NEAR_MS = 24 * 3600 * 1000,
};

struct rewrite {
    struct state *state;
    const struct recover_input *input;
    struct rows *rows;
    struct arena *arena;
    struct recover_report *report;
    struct why *why;
    int32_t term;
    struct str *names; /* of all topics but those of lanes; sorted */
    size_t names_count;
};

int recover_core_compare(const void *a, const void *b)
{
    const struct recover_copy *left = a;
    const struct recover_copy *right = b;
    int order = str_cmp(left->topic, right->topic);

    return order != 0 ? order
                      : (left->partition > right->partition) -
                            (left->partition < right->partition);
}

/* NULL: there is no folder, or it belongs to an earlier topic of that name. */
static const struct recover_copy *rewrite_find_copy(const struct rewrite *r,
                                                    const struct topic *topic,
                                                    int32_t index)
{
    struct recover_copy key = {.topic = topic->name, .partition = index};
    const struct recover_copy *copy =
        r->input->copies_count == 0
            ? NULL
            : bsearch(&key, r->input->copies, r->input->copies_count,
                      sizeof(key), recover_core_compare);

    return copy != NULL && (uuid_is_zero(copy->topic_id) ||
                            uuid_eq(copy->topic_id, topic->id))
               ? copy
               : NULL;
}

static enum err rewrite_apply(struct rewrite *r, const struct command *command)
{
    struct state_entry entry = {.index = r->state->index + 1, .term = r->term};
    struct state_result result = {0};
    struct arena arena = {0};
    enum err err = command_encode(command, r->state->schema_version, &arena,
                                  &entry.command);

    if (err) {
        why_set(r->why, err, "the command \"%s\" is too large",
                command_name(command->type));
    } else {
        err = state_apply(r->state, &entry, r->rows, &result, r->why);
    }
    if (!err && result.err) {
        err = result.err;
        *r->why = result.why;
    }
    if (!err && result.refusals_count > 0 &&
        command->type == COMMAND_CHANGE_TRANSACTIONS) {
        err = why_set(r->why, ERR_INVALID, "a transaction could not be ended");
    }
    state_result_fini(&result);
    arena_reset(&arena);
    return err;
}

/* The broker raises the level further when it starts, if its config allows. */
static enum err rewrite_schema(struct rewrite *r)
{
    enum err err = ERR_NONE;

    while (!err && r->state->schema_version < STATE_SCHEMA_OF_LINEUPS) {
        err = rewrite_apply(
            r, &(struct command){
                   .type = COMMAND_MIGRATE,
                   .migrate = {.schema_version = r->state->schema_version + 1,
                               .at_ms = r->input->now_ms}});
    }
    return err;
}

static enum err rewrite_cluster_id(struct rewrite *r)
{
    struct state *state = r->state;
    struct uuid id = r->input->random;
    struct uuid old;

    memcpy(r->report->old_cluster_id, state->cluster_id,
           sizeof(state->cluster_id));
    if (!r->input->is_restore && uuid_parse(str_of(state->cluster_id), &old)) {
        id = uuid_successor(old, id);
    }
    uuid_text(id, r->report->cluster_id);
    state->cluster_id[0] = '\0';
    return rewrite_apply(
        r, &(struct command){
               .type = COMMAND_INIT_CLUSTER,
               .init_cluster = {.cluster_id = str_of(r->report->cluster_id),
                                .at_ms = r->input->now_ms}});
}

/* The time is a lower bound for a folder that has lost its counter: no cluster
 * gives out an id each millisecond. Even a wrong clock leaves room below the
 * ids of mirrors. */
static enum err rewrite_producer_ids(struct rewrite *r)
{
    int64_t *next = &r->state->producer_id_next;

    *next = MAX(*next + STATE_PRODUCER_ID_GAP,
                MIN(r->input->now_ms, MIRROR_PRODUCER_BITS / 8 * 7));
    return rewrite_apply(
        r, &(struct command){
               .type = COMMAND_ALLOCATE_PRODUCER_IDS,
               .allocate_producer_ids = {.broker_id = r->input->node_id,
                                         .count = 1,
                                         .at_ms = r->input->now_ms}});
}

/* Also for an empty registry, because all its schemas may have been lost. Below
 * its feature level, the broker skips the ids when the level rises. */
static enum err rewrite_schema_ids(struct rewrite *r)
{
    uint32_t random;
    struct command skip;

    memcpy(&random, r->input->random.bytes + 12, sizeof(random));
    skip = schema_ids_skip(r->state, random);
    return r->state->schema_version < REGISTRY_LEVEL ? ERR_NONE
                                                     : rewrite_apply(r, &skip);
}

/* --- topics from folders --- */

/* The id in the folder with the newest epoch; a new id if no folder has one. */
static struct uuid rewrite_adopted_id(const struct rewrite *r,
                                      const struct recover_copy *first,
                                      const struct recover_copy *last)
{
    const struct recover_copy *best = NULL;
    struct uuid made = r->input->random;
    size_t place = (size_t)(first - r->input->copies) + 1;

    for (const struct recover_copy *at = first; at <= last; at++) {
        if (!uuid_is_zero(at->topic_id) &&
            (best == NULL || at->last_epoch > best->last_epoch)) {
            best = at;
        }
    }
    for (size_t i = 0; i < 4; i++) {
        made.bytes[1 + i] ^= (uint8_t)(place >> (8 * i));
    }
    return best != NULL ? best->topic_id : made;
}

/* Its configs are unknown, so it gets those that delete nothing. */
static enum err rewrite_adopt_topic(struct rewrite *r,
                                    const struct recover_copy *first,
                                    const struct recover_copy *last)
{
    struct command_create_topic_config configs[] = {
        {STR_LIT("cleanup.policy"), STR_LIT("delete")},
        {STR_LIT("retention.bytes"), STR_LIT("-1")},
        {STR_LIT("retention.ms"), STR_LIT("-1")}};
    int32_t self = r->input->node_id;
    struct command command = {.type = COMMAND_CREATE_TOPIC};
    struct command_create_topic *c = &command.create_topic;
    struct why refusal;

    *c = (struct command_create_topic){
        .name = first->topic,
        .topic_id = rewrite_adopted_id(r, first, last),
        .partitions = arena_array(r->arena, (size_t)last->partition + 1,
                                  sizeof(*c->partitions)),
        .partitions_count = last->partition + 1,
        .configs = configs,
        .configs_count = ARRAY_COUNT(configs),
        .at_ms = r->input->now_ms,
        .source = STR_LIT("recover")};
    for (int32_t i = 0; i < c->partitions_count; i++) {
        c->partitions[i] =
            (struct command_create_topic_partition){.leader = self,
                                                    .replicas = &self,
                                                    .replicas_count = 1,
                                                    .isr = &self,
                                                    .isr_count = 1};
    }
    if (topics_check(&r->state->topics, c, &refusal) != ERR_NONE) {
        return ERR_NONE; /* the broker sets such folders aside */
    }
    r->report->adopted[r->report->adopted_count++] = first->topic;
    return rewrite_apply(r, &command);
}

static enum err rewrite_adopt(struct rewrite *r)
{
    const struct recover_copy *copies = r->input->copies;
    size_t count = r->input->adopts ? r->input->copies_count : 0;
    enum err err = ERR_NONE;
    size_t first = 0;

    r->report->adopted = arena_array(r->arena, count, sizeof(struct str));
    for (size_t i = 0; !err && i < count; i++) {
        struct str name = copies[i].topic;

        if (i + 1 < count && str_eq(copies[i + 1].topic, name)) {
            continue;
        }
        if (!topic_name_is_reserved(name) &&
            copies[i].partition < RECOVER_PARTITIONS_MAX &&
            topics_find(&r->state->topics, name) == NULL) {
            err = rewrite_adopt_topic(r, &copies[first], &copies[i]);
        }
        first = i + 1;
    }
    return err;
}

/* --- what may be lost --- */

static enum recover_fate rewrite_fate(const struct rewrite *r,
                                      const struct topic_partition *p,
                                      const struct recover_copy *copy)
{
    int32_t self = r->input->node_id;
    bool is_alone = p->replicas_count == 1 && p->replicas[0] == self;
    bool is_complete = r->input->is_restore || is_alone ||
                       broker_ids_have(p->isr, p->isr_count, self) ||
                       broker_ids_have(p->elr, p->elr_count, self);

    if (copy == NULL || (copy->end == 0 && !is_complete)) {
        return is_alone ? RECOVER_EMPTY : RECOVER_OFFLINE;
    }
    if (copy->is_damaged) {
        return RECOVER_DAMAGED;
    }
    if (is_complete && copy->is_older) {
        return RECOVER_OLDER;
    }
    return is_complete ? RECOVER_IN_SYNC : RECOVER_BEHIND;
}

/* The store overrules a copy that ends below it, or that has missed its last
 * leader epoch. */
static void rewrite_describe_tier(const struct tier_partition *tier,
                                  const struct recover_copy *copy,
                                  struct recover_partition *out)
{
    const struct tier_object *last =
        tier_partition_find(tier, tier->tiered_end - 1);

    if (out->end < tier->tiered_end ||
        (last != NULL && copy->last_epoch >= 0 &&
         copy->last_epoch < last->leader_epoch)) {
        out->end = tier->tiered_end;
    } else if (copy->start > tier->tiered_end) {
        out->gap_from = tier->tiered_end;
        out->gap_to = copy->start;
    }
}

static void rewrite_describe(struct rewrite *r, struct str name, int32_t index)
{
    const struct topic *topic = topics_find(&r->state->topics, name);
    const struct topic_partition *p = &topic->partitions[index];
    const struct recover_copy *copy = rewrite_find_copy(r, topic, index);
    struct recover_partition *out =
        &r->report->partitions[r->report->partitions_count++];
    int32_t *others =
        arena_array(r->arena, (size_t)p->replicas_count, sizeof(*others));

    *out = (struct recover_partition){.topic = name,
                                      .index = index,
                                      .fate = rewrite_fate(r, p, copy),
                                      .others = others};
    out->end = out->fate <= RECOVER_EMPTY ? -1 : copy->end;
    if (p->tier != NULL && out->fate != RECOVER_OFFLINE) {
        rewrite_describe_tier(p->tier, copy, out);
    }
    for (int32_t i = 0; i < p->replicas_count; i++) {
        if (p->replicas[i] != r->input->node_id) {
            others[out->others_count++] = p->replicas[i];
        }
    }
}

static int rewrite_compare_names(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

static void rewrite_survey(struct rewrite *r)
{
    const struct topics *topics = &r->state->topics;
    struct topic *topic;

    r->names = arena_array(r->arena, topics_count(topics), sizeof(*r->names));
    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        if (!topic->is_lanes) {
            r->names[r->names_count++] = arena_str(r->arena, topic->name);
        }
    }
    qsort(r->names, r->names_count, sizeof(*r->names), rewrite_compare_names);
    r->report->partitions =
        arena_array(r->arena, (size_t)topics_partitions_count(topics),
                    sizeof(*r->report->partitions));
    for (size_t i = 0; i < r->names_count; i++) {
        int32_t count = topics_find(topics, r->names[i])->partitions_count;

        for (int32_t index = 0; index < count; index++) {
            rewrite_describe(r, r->names[i], index);
        }
    }
}

/* --- partitions --- */

static int32_t rewrite_last_epoch(const struct rewrite *r,
                                  const struct topic *topic, int32_t index)
{
    const struct recover_copy *copy =
        topic == NULL ? NULL : rewrite_find_copy(r, topic, index);

    return copy == NULL ? -1 : copy->last_epoch;
}

/* The journal of a lane is placed and led like its partition. */
static void rewrite_put(struct draft *draft, int32_t index,
                        struct topic_partition p)
{
    p.partition_epoch = draft->partitions[index].partition_epoch + 1;
    p.tier = draft->partitions[index].tier;
    if (p.tier != NULL) {
        p.start = draft->partitions[index].start;
    } else if (draft->is_tiered) {
        p.start = (struct topic_start){true, TOPIC_START_PENDING};
    }
    draft->partitions[index] = p;
    if (draft->lanes != NULL) {
        p.partition_epoch = draft->journals[index].partition_epoch + 1;
        draft->journals[index] = topic_partition_untiered(&p);
    }
}

/* Adds a lost object, so that the objects have no gap. */
static void rewrite_fill_gap(const struct rewrite *r, struct draft *draft,
                             const struct recover_partition *fate)
{
    struct tier_partition *tier = tier_draft_edit(draft, fate->index);
    struct tier_object *lost = tier_object_new(
        tier_partition_at(tier, tier->objects.count - 1), draft->topic->name);

    lost->first_offset = lost->records_end = fate->gap_from;
    lost->end_offset = fate->gap_to;
    lost->bytes = 1;
    lost->oldest_at_ms = -1;
    lost->index = (int64_t)r->state->index;
    lost->state = TIER_LOST;
    tier_draft_write(r->rows, lost);
    tier_partition_insert(tier, tier->objects.count, lost);
    tier_partition_set_spans(tier, NULL, 0);
    tier->tiered_end = fate->gap_to;
    r->state->tier.objects_count++;
}

/* A backup has a gap if retention has passed all objects during its run. A
 * broker has one if its metadata is older than its log. */
static void rewrite_tier(const struct rewrite *r, struct draft *draft,
                         const struct recover_partition *fate)
{
    struct topic_partition *p = &draft->partitions[fate->index];

    if (r->input->is_restore) {
        p->start.offset = backup_stored_end(draft->topic, fate->index);
    }
    if (fate->gap_to == 0) {
        return;
    }
    p->start.offset = fate->gap_to;
    if (r->input->is_restore || !tier_has_objects(p->tier)) {
        tier_draft_raise_start(draft, fate->index, fate->gap_to);
    } else {
        rewrite_fill_gap(r, draft, fate);
    }
}

static void rewrite_lead(struct rewrite *r, struct draft *draft,
                         const struct recover_partition *fate)
{
    const struct topic_partition *old = &draft->partitions[fate->index];
    bool is_noted = r->state->schema_version >= STATE_SCHEMA_OF_FEATURES;
    int32_t epoch = MAX(rewrite_last_epoch(r, draft->topic, fate->index),
                        rewrite_last_epoch(r, draft->lanes, fate->index));

    epoch = MIN(MAX(epoch, old->leader_epoch), INT32_MAX - RECOVER_EPOCH_GAP);
    /* The hand-picked brokers are gone; the number of replicas comes back. */
    if (draft->topic->replication_factor == TOPIC_FACTOR_BY_HAND) {
        draft->replication_factor = (int16_t)MAX(
            draft->replication_factor, topic_partition_target_count(old));
    }
    rewrite_put(draft, fate->index,
                (struct topic_partition){
                    .leader = r->input->node_id,
                    .leader_epoch = epoch + RECOVER_EPOCH_GAP,
                    .forced_epoch = is_noted ? epoch + RECOVER_EPOCH_GAP : 0,
                    .min_insync = 1,
                    .replicas = &r->input->node_id,
                    .replicas_count = 1,
                    .isr = &r->input->node_id,
                    .isr_count = 1});
    if (old->tier != NULL) {
        rewrite_tier(r, draft, fate);
    }
}

static void rewrite_take_offline(struct rewrite *r, struct draft *draft,
                                 const struct recover_partition *fate)
{
    int32_t count = fate->others_count + 1;
    int32_t *replicas = arena_array(r->arena, (size_t)count, sizeof(*replicas));

    if (fate->fate != RECOVER_OFFLINE) {
        return;
    }
    replicas[0] = r->input->node_id;
    memcpy(replicas + 1, fate->others,
           (size_t)fate->others_count * sizeof(*replicas));
    rewrite_put(draft, fate->index,
                (struct topic_partition){
                    .leader = -1,
                    .leader_epoch = draft->partitions[fate->index].leader_epoch,
                    .min_insync = 1,
                    .replicas = replicas,
                    .replicas_count = count,
                    .adding = replicas,
                    .adding_count = 1,
                    .removing = fate->others,
                    .removing_count = fate->others_count});
}

static void rewrite_partitions(struct rewrite *r,
                               void (*edit)(struct rewrite *, struct draft *,
                                            const struct recover_partition *))
{
    const struct recover_partition *fate = r->report->partitions;

    for (size_t i = 0; i < r->names_count; i++) {
        struct state_result result = {.index = r->state->index};
        struct state_step step = {
            .state = r->state, .rows = r->rows, .result = &result};
        struct draft *draft = draft_new(
            &step, topics_find(&r->state->topics, r->names[i]), &result.arena);

        for (int32_t j = 0; j < draft->topic->partitions_count; j++) {
            edit(r, draft, fate++);
        }
        draft_commit(draft);
        state_result_fini(&result);
    }
}

/* --- brokers --- */

static enum err rewrite_change_broker(struct rewrite *r, int32_t id,
                                      enum broker_change change)
{
    return rewrite_apply(
        r, &(struct command){.type = COMMAND_CHANGE_BROKER,
                             .change_broker = {.broker_id = id,
                                               .epoch = -1,
                                               .change = (int8_t)change}});
}

/* The broker adds its listeners when it starts. */
static enum err rewrite_register(struct rewrite *r)
{
    enum err err = rewrite_apply(
        r, &(struct command){.type = COMMAND_REGISTER_BROKER,
                             .register_broker = {.broker_id = r->input->node_id,
                                                 .disk_id = r->input->disk_id,
                                                 .at_ms = r->input->now_ms}});

    return err ? err
               : rewrite_change_broker(r, r->input->node_id,
                                       BROKER_CHANGE_STAY);
}

static enum err rewrite_unregister_others(struct rewrite *r)
{
    enum err err = ERR_NONE;

    while (!err && r->state->brokers->count > 1) {
        const struct broker *all = r->state->brokers->items;

        err = rewrite_change_broker(r, all[all[0].id == r->input->node_id].id,
                                    BROKER_CHANGE_UNREGISTER);
    }
    return err;
}

/* Repeats this broker's report as an incomplete one. So a start with a plain
 * config keeps the defaults of topics. */
static enum err rewrite_defaults(struct rewrite *r)
{
    struct command_report_defaults report = {.broker_id = r->input->node_id};
    struct str name;

    if (!defaults_has_report(r->state->configs, report.broker_id)) {
        return ERR_NONE;
    }
    for (size_t at = 0; !str_is_null(name = defaults_next(&at));) {
        struct str value =
            defaults_of_broker(r->state->configs, report.broker_id, name);

        if (!str_is_null(value)) {
            *ARRAY_PUSH_LEAN(r->arena, report.configs, report.configs_count) =
                (struct command_report_defaults_config){
                    name, arena_str(r->arena, value)};
        }
    }
    return rewrite_apply(r, &(struct command){.type = COMMAND_REPORT_DEFAULTS,
                                              .report_defaults = report});
}

/* --- retention --- */

/* The topic's retention plus the backup's age. The store's copy of the metadata
 * has no time, but it lists the newest object, and the oldest one still. */
static int64_t rewrite_longer_retention(const struct rewrite *r,
                                        const struct topic *topic,
                                        const struct recover_age *age)
{
    struct str name = STR_LIT("retention.ms");
    int64_t retention_ms = topic->settings.retention_ms;
    int64_t began_ms = r->input->ages.began_ms >= 0
                           ? r->input->ages.began_ms
                           : MIN(age->newest_ms, age->oldest_ms + retention_ms);
    int64_t age_ms = MAX(r->input->now_ms - began_ms, (int64_t)0);

    if (str_is_null(topic_find_override(topic, name)) &&
        str_is_null(defaults_in_force(r->state->configs, name, r->arena))) {
        return -1; /* the old config file may have had any default */
    }
    return retention_ms +
           (age_ms / RECOVER_AGE_STEP_MS + 1) * RECOVER_AGE_STEP_MS;
}

/* A dead_letter.retention must rise with its topic. Then a plan shows that, and
 * another change of the serializers does not lower it again. */
static void rewrite_declared_retention(struct rewrite *r,
                                       const struct recover_raise *raise)
{
    struct topics *topics = &r->state->topics;
    struct str name = topic_name_without_dlq(raise->topic);
    struct topic *owner = str_is_null(name) ? NULL : topics_find(topics, name);
    struct lineup next;

    if (owner == NULL || owner->serializers == NULL ||
        owner->serializers->dead_letter_retention_ms <= 0) {
        return;
    }
    next = *owner->serializers;
    next.dead_letter_retention_ms = raise->to_ms;
    rows_add(r->rows, ROW_LINEUP_PUT);
    rows_text(r->rows, name);
    rows_i64(r->rows, (int64_t)next.index);
    rows_i64(r->rows, next.has_dead_letters);
    rows_i64(r->rows, next.dead_letter_retention_ms);
    lineup_unref(topics_put_lineup(topics, name, lineup_new(&next)));
    topic_unref(topics_link(topics, owner));
}

/* Records have aged in the backup, where nobody could read them. */
static enum err rewrite_retention(struct rewrite *r,
                                  const struct recover_age *age)
{
    const struct topic *topic =
        topics_find_id(&r->state->topics, age->topic_id);
    struct command_alter_topic_config config = {.name =
                                                    STR_LIT("retention.ms")};
    struct recover_raise raise = {.from_ms = topic->settings.retention_ms};

    if ((topic->settings.cleanup_policy & TOPIC_CLEANUP_DELETE) == 0 ||
        raise.from_ms < 0 || age->newest_ms < 0 ||
        r->input->now_ms + RECOVER_EXPIRY_NEAR_MS - age->oldest_ms <=
            raise.from_ms) {
        return ERR_NONE;
    }
    raise.topic = arena_str(r->arena, topic->name);
    raise.to_ms = rewrite_longer_retention(r, topic, age);
    config.value = arena_printf(r->arena, "%lld", (long long)raise.to_ms);
    *ARRAY_PUSH_LEAN(r->arena, r->report->raised, r->report->raised_count) =
        raise;
    rewrite_declared_retention(r, &raise);
    return rewrite_apply(
        r, &(struct command){
               .type = COMMAND_ALTER_TOPIC,
               .alter_topic = {.topic_id = age->topic_id,
                               .configs = &config,
                               .configs_count = 1,
                               .at_ms = r->input->now_ms,
                               .source = STR_LIT("restore"),
                               .by.principal = STR_LIT("tidemark restore")}});
}

/* --- offsets of groups --- */

static int rewrite_compare_fates(const void *a, const void *b)
{
    const struct recover_partition *left = a;
    const struct recover_partition *right = b;

    return recover_core_compare(
        &(struct recover_copy){.topic = left->topic, .partition = left->index},
        &(struct recover_copy){.topic = right->topic,
                               .partition = right->index});
}

/* NULL: it is a journal. */
static const struct recover_partition *
rewrite_find_fate(const struct rewrite *r, const struct topic *topic,
                  int32_t index)
{
    const struct recover_partition key = {.topic = topic->name, .index = index};

    return bsearch(&key, r->report->partitions, r->report->partitions_count,
                   sizeof(key), rewrite_compare_fates);
}

static int64_t rewrite_count_backlog(const struct rewrite *r,
                                     const struct offsets_topic *offsets)
{
    const struct topics *topics = &r->state->topics;
    const struct topic *topic =
        topics_resolve(topics, topics_find_id(topics, offsets->topic_id));
    int64_t records = 0;

    for (int32_t i = 0; i < offsets->count; i++) {
        const struct offset *offset = &offsets->items[i];
        const struct recover_partition *p =
            rewrite_find_fate(r, topic, offset->partition);

        if (p != NULL && offset->offset >= 0 && offset->offset < p->end) {
            records += p->end - offset->offset;
        }
    }
    return records;
}

static int rewrite_compare_backlogs(const void *a, const void *b)
{
    return str_cmp(((const struct recover_backlog *)a)->group_id,
                   ((const struct recover_backlog *)b)->group_id);
}

/* A pipeline repeats nothing, because its output is restored with its offsets.
 */
static void rewrite_list_backlogs(struct rewrite *r)
{
    struct recover_report *report = r->report;
    const struct offsets *offsets = &r->state->offsets;
    const struct offsets_group *group;

    report->backlogs = arena_array(r->arena, offsets_group_count(offsets),
                                   sizeof(*report->backlogs));
    for (size_t at = 0; offsets_next(offsets, &at, &group);) {
        struct str id = str_sub(group->group_id, group->group_id_bytes);
        int64_t records = 0;

        for (int32_t i = 0; i < group->count; i++) {
            records += rewrite_count_backlog(r, &group->topics[i]);
        }
        if (records > 0 && str_is_null(pipeline_of_group(id))) {
            report->backlogs[report->backlogs_count++] =
                (struct recover_backlog){arena_str(r->arena, id), records};
        }
    }
    qsort(report->backlogs, report->backlogs_count, sizeof(*report->backlogs),
          rewrite_compare_backlogs);
}

/* An offline partition is cut when an operator elects its leader. */
static void rewrite_offsets(struct rewrite *r)
{
    struct recover_report *report = r->report;
    struct state_result result = {.index = r->state->index};
    struct state_step step = {
        .state = r->state, .rows = r->rows, .result = &result};
    struct cut *cuts =
        arena_array(r->arena, report->partitions_count, sizeof(*cuts));
    size_t count = 0;

    for (size_t i = 0; i < report->partitions_count; i++) {
        const struct recover_partition *p = &report->partitions[i];

        if (p->fate != RECOVER_OFFLINE) {
            cuts[count++] =
                cuts_at(topics_find(&r->state->topics, p->topic)->id, p->index,
                        MAX(p->end, 0));
        }
    }
    report->lowered = cuts_find(r->state, cuts, count, r->arena);
    if (r->input->is_restore) { /* groups return as the backup has them */
        report->lowered.unsure_count = 0;
    }
    cuts_apply(&step, report->lowered, STR_LIT("recover"), r->input->now_ms);
    state_result_fini(&result);
    if (r->input->is_restore) {
        rewrite_list_backlogs(r);
    }
}

/* --- transactions --- */

static enum err rewrite_step(struct rewrite *r, const struct transaction *it,
                             enum txn_step_kind kind)
{
    struct command_change_transactions_step step = {
        .kind = (int8_t)kind,
        .id = it->id,
        .producer_id = it->head.producer.id,
        .epoch = it->head.producer.epoch,
        .serial = it->head.serial,
        .at_ms = r->input->now_ms};

    return rewrite_apply(
        r, &(struct command){
               .type = COMMAND_CHANGE_TRANSACTIONS,
               .change_transactions = {.steps = &step, .steps_count = 1}});
}

/* The open records in a copy that is behind may belong to an earlier, aborted
 * transaction. In a copy that is ahead, they belong to a later one. */
static bool rewrite_may_commit(const struct rewrite *r,
                               const struct transaction *it,
                               const struct topic *topic, int32_t index)
{
    const struct recover_copy *copy = rewrite_find_copy(r, topic, index);

    for (size_t i = 0; copy != NULL && i < copy->ahead_count; i++) {
        if (copy->ahead[i] == it->head.writer.id) {
            return false;
        }
    }
    return rewrite_find_fate(r, topic, index)->fate != RECOVER_BEHIND;
}

/* Takes the partitions out of the commit whose open records must be aborted. */
static void rewrite_narrow_commit(struct rewrite *r, struct transaction *it)
{
    struct transactions *all = &r->state->transactions;
    int32_t count = it->partitions_count;
    struct txn_partition *joined =
        arena_array(r->arena, (size_t)count, sizeof(*joined));

    memcpy(joined, it->partitions, (size_t)count * sizeof(*joined));
    transactions_clear_partitions(all, it);
    rows_add(r->rows, ROW_TXN_PARTITIONS_DELETE);
    rows_text(r->rows, it->id);
    for (int32_t i = 0; i < count; i++) {
        const struct topic *topic =
            topics_find_id(&r->state->topics, joined[i].topic_id);

        if (topic != NULL && !topic->is_lanes &&
            rewrite_may_commit(r, it, topic, joined[i].index) &&
            transactions_add_partition(all, it, joined[i])) {
            rows_add(r->rows, ROW_TXN_PARTITION_PUT);
            rows_text(r->rows, it->id);
            rows_text(r->rows, topic->name);
            rows_uuid(r->rows, topic->id);
            rows_i64(r->rows, joined[i].index);
        }
    }
}

/* A running producer may be in a transaction that has lost records, or that
 * this metadata lacks. It cannot commit once its id is forgotten, and leaders
 * abort its records. A decided commit stays until it has its markers, which a
 * restore has written already. */
static enum err rewrite_transactions(struct rewrite *r)
{
    struct transactions *all = &r->state->transactions;
    struct transaction *it = transactions_next_active(all, NULL);
    struct transaction **active = (struct transaction **)arena_array(
        r->arena, (size_t)all->active_count, sizeof(void *));
    size_t count = 0;
    enum err err = ERR_NONE;

    for (; it != NULL; it = transactions_next_active(all, it)) {
        active[count++] = it;
    }
    for (size_t i = 0; !err && i < count; i++) {
        it = active[i];
        if (it->head.state == TXN_ONGOING) {
            err = rewrite_step(r, it, TXN_STEP_DECIDE);
        }
        if (it->head.state == TXN_PREPARE_COMMIT && !r->input->is_restore) {
            rewrite_narrow_commit(r, it);
        }
        if (!err && txn_state_is_ending(it->head.state) &&
            (it->head.state == TXN_PREPARE_ABORT || r->input->is_restore ||
             it->partitions_count == 0)) {
            err = rewrite_step(r, it, TXN_STEP_COMPLETE);
        }
    }
    while (!err && (it = transactions_next_idle(all, NULL)) != NULL) {
        err = rewrite_step(r, it, TXN_STEP_FORGET);
    }
    return err;
}

/* The backups that took these holds read the old cluster. */
static enum err rewrite_holds(struct rewrite *r)
{
    enum err err = ERR_NONE;
    int64_t id;

    while (!err && (id = backup_holds_oldest(&r->state->holds)) != 0) {
        err = rewrite_apply(r, &(struct command){.type = COMMAND_CHANGE_HOLD,
                                                 .change_hold.id = id});
    }
    return err;
}

/* The logs may end before a barrier, and its apply is gone. */
static enum err rewrite_barriers(struct rewrite *r)
{
    enum err err = ERR_NONE;
    struct topic *topic;

    for (size_t at = 0; !err && topics_next(&r->state->topics, &at, &topic);) {
        const struct order_barrier *barrier = topic->barrier;

        if (!barrier_is_over(barrier)) {
            err = rewrite_apply(
                r, &(struct command){
                       .type = COMMAND_CHANGE_BARRIER,
                       .change_barrier = {
                           .topic_id = topic->id,
                           .change = barrier->change,
                           .phase = barrier->phase == BARRIER_DRAIN
                                        ? BARRIER_EXPIRED
                                        : BARRIER_CANCELLED,
                           .problem =
                               STR_LIT("the cluster was restored or recovered"),
                           .at_ms = barrier->since_ms}});
        }
    }
    return err;
}

/* A broker can be unregistered only while it has no replica, so the offline
 * partitions get theirs back afterwards. */
static enum err rewrite_members(struct rewrite *r)
{
    enum err err = rewrite_register(r);

    if (!err) {
        rewrite_partitions(r, rewrite_lead);
        err = rewrite_unregister_others(r);
    }
    if (!err) {
        rewrite_partitions(r, rewrite_take_offline);
    }
    return err;
}

enum err recover_core_apply(struct state *state,
                            const struct recover_input *input,
                            struct rows *rows, struct arena *arena,
                            struct recover_report *report, struct why *why)
{
    struct rewrite r = {.state = state,
                        .input = input,
                        .rows = rows,
                        .arena = arena,
                        .report = report,
                        .why = why,
                        .term = state->term + 1};
    enum err err = rewrite_schema(&r);

    err = err ? err : rewrite_cluster_id(&r);
    err = err ? err : rewrite_adopt(&r);
    if (err) {
        return err;
    }
    report->has_store = !uuid_is_zero(state->tier.id);
    rewrite_survey(&r);
    err = rewrite_members(&r);
    err = err ? err : rewrite_defaults(&r);
    for (size_t i = 0; !err && i < input->ages.count; i++) {
        err = rewrite_retention(&r, &input->ages.topics[i]);
    }
    err = err ? err : rewrite_holds(&r);
    err = err ? err : rewrite_barriers(&r);
    err = err ? err : rewrite_transactions(&r);
    if (!err) {
        rewrite_offsets(&r);
    }
    err = err ? err : rewrite_producer_ids(&r);
    err = err ? err : rewrite_schema_ids(&r);
    state_store_digest(state, rows);
    return err;
}
