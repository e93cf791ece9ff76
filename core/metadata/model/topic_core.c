/* topic_core.c - one block: the struct, then its arrays by falling alignment,
 * then its texts. */
#include "metadata/model/topic_core.h"

#include "base/mem.h"
#include "base/must.h"
#include "metadata/model/brokers_core.h"
#include "metadata/model/label_core.h"
#include "metadata/model/mirror_core.h"
#include "base/fingerprint.h"

/* Where the next piece of the block goes. */
struct topic_room {
    struct topic_partition *partitions;
    struct topic_override *overrides;
    struct attachment *attachments;
    int32_t *numbers;
    char *texts;
};

static size_t topic_numbers_count(const struct topic_parts *parts)
{
    size_t count = 0;

    for (int32_t i = 0; i < parts->partitions_count; i++) {
        count += (size_t)parts->partitions[i].replicas_count;
        count += (size_t)parts->partitions[i].isr_count;
        count += (size_t)parts->partitions[i].elr_count;
        count += (size_t)parts->partitions[i].adding_count;
        count += (size_t)parts->partitions[i].removing_count;
        count += (size_t)parts->partitions[i].damaged_count;
        count += (size_t)parts->partitions[i].conflicting_count;
    }
    return count;
}

static size_t topic_attachment_texts_bytes(const struct attachment *a)
{
    return a == NULL ? 0
                     : a->plugin.len + 1 + a->options.len + 1 + a->keep.len +
                           1 + a->narrow.len + 1 + a->keep_order.len + 1 +
                           a->active_partitions.len + 1;
}

static size_t topic_texts_bytes(const struct topic_parts *parts)
{
    size_t bytes = parts->name.len + 1 + parts->source.len + 1 +
                   parts->view_of.len + 1 + parts->view_definition.len + 1;

    for (int32_t i = 0; i < parts->overrides_count; i++) {
        bytes += parts->overrides[i].name.len + 1;
        bytes += parts->overrides[i].value.len + 1;
    }
    return bytes + topic_attachment_texts_bytes(parts->partitioner) +
           topic_attachment_texts_bytes(parts->shadow);
}

static struct topic *topic_alloc(const struct topic_parts *parts,
                                 struct topic_room *room)
{
    size_t partitions =
        (size_t)parts->partitions_count * sizeof(struct topic_partition);
    size_t overrides =
        (size_t)parts->overrides_count * sizeof(struct topic_override);
    size_t attachments =
        (parts->partitioner == NULL ? 0 : sizeof(struct attachment)) +
        (parts->shadow == NULL ? 0 : sizeof(struct attachment));
    size_t numbers = topic_numbers_count(parts) * sizeof(int32_t);
    struct topic *topic =
        mem_zalloc(sizeof(*topic) + partitions + overrides + attachments +
                   numbers + topic_texts_bytes(parts));
    char *at = (char *)(topic + 1);

    room->partitions = (void *)at;
    room->overrides = (void *)(at + partitions);
    at += partitions + overrides;
    room->attachments = (void *)at;
    room->numbers = (void *)(at + attachments);
    room->texts = at + attachments + numbers;
    return topic;
}

/* Null stays null. */
static struct str topic_keep_text(struct topic_room *room, struct str s)
{
    char *at = room->texts;

    if (str_is_null(s)) {
        return s;
    }
    if (s.len > 0) {
        memcpy(at, s.ptr, s.len);
    }
    room->texts += s.len + 1;
    return str_sub(at, s.len);
}

static const int32_t *topic_keep_numbers(struct topic_room *room,
                                         const int32_t *numbers, int32_t count)
{
    int32_t *at = room->numbers;

    if (count > 0) {
        memcpy(at, numbers, (size_t)count * sizeof(*numbers));
    }
    room->numbers += count;
    return at;
}

/* There are few: by insertion. */
static void topic_keep_overrides(struct topic_room *room,
                                 const struct topic_parts *parts)
{
    for (int32_t i = 0; i < parts->overrides_count; i++) {
        struct topic_override override = {
            .name = topic_keep_text(room, parts->overrides[i].name),
            .value = topic_keep_text(room, parts->overrides[i].value),
        };
        int32_t at = i;

        while (at > 0 &&
               str_cmp(room->overrides[at - 1].name, override.name) > 0) {
            room->overrides[at] = room->overrides[at - 1];
            at--;
        }
        room->overrides[at] = override;
    }
}

static const struct attachment *
topic_keep_partitioner(struct topic_room *room, const struct attachment *from)
{
    struct attachment *partitioner = room->attachments;

    if (from == NULL) {
        return NULL;
    }
    room->attachments++;
    *partitioner = *from;
    partitioner->plugin = topic_keep_text(room, from->plugin);
    partitioner->options = topic_keep_text(room, from->options);
    partitioner->keep = topic_keep_text(room, from->keep);
    partitioner->narrow = topic_keep_text(room, from->narrow);
    partitioner->keep_order = topic_keep_text(room, from->keep_order);
    partitioner->active_partitions =
        topic_keep_text(room, from->active_partitions);
    return partitioner;
}

struct topic *topic_new(const struct topic_parts *parts)
{
    struct topic_room room;
    struct topic *topic = topic_alloc(parts, &room);

    atomic_init(&topic->refs, 1);
    topic->id = parts->id;
    topic->incarnation = parts->incarnation;
    topic->replication_factor = parts->replication_factor;
    topic->created_at_ms = parts->created_at_ms;
    topic->name = topic_keep_text(&room, parts->name);
    topic->source = topic_keep_text(&room, parts->source);
    topic->view_of = topic_keep_text(&room, parts->view_of);
    topic->view_definition = topic_keep_text(&room, parts->view_definition);
    topic->has_legacy_fields = parts->has_legacy_fields;
    atomic_init(&topic->parsed, NULL);
    topic->partitions = room.partitions;
    topic->writable_count = 0;
    topic->partitions_count = parts->partitions_count;
    for (int32_t i = 0; i < parts->partitions_count; i++) {
        struct topic_partition *p = &room.partitions[i];

        *p = parts->partitions[i];
        p->tier = tier_partition_ref(p->tier);
        topic->writable_count += topic_partition_is_writable(p);
        p->replicas = topic_keep_numbers(&room, p->replicas, p->replicas_count);
        p->isr = topic_keep_numbers(&room, p->isr, p->isr_count);
        p->elr = topic_keep_numbers(&room, p->elr, p->elr_count);
        p->adding = topic_keep_numbers(&room, p->adding, p->adding_count);
        p->removing = topic_keep_numbers(&room, p->removing, p->removing_count);
        p->damaged = topic_keep_numbers(&room, p->damaged, p->damaged_count);
        p->conflicting =
            topic_keep_numbers(&room, p->conflicting, p->conflicting_count);
    }
    topic_keep_overrides(&room, parts);
    topic->overrides = room.overrides;
    topic->overrides_count = parts->overrides_count;
    topic->partitioner = topic_keep_partitioner(&room, parts->partitioner);
    topic->shadow = topic_keep_partitioner(&room, parts->shadow);
    topic->active_count =
        attachment_active_count(topic->partitioner, topic->partitions_count);
    topic->serializers = lineup_ref(parts->serializers);
    topic->barrier = barrier_ref(parts->barrier);
    topic->lanes_id = parts->lanes_id;
    topic->is_lanes = topic_name_is_lanes(parts->name);
    topic->settings = *parts->defaults;
    /* Compaction would drop a journal's receipts, which have no key. */
    if (topic->is_lanes) {
        topic->settings.cleanup_policy = TOPIC_CLEANUP_DELETE;
    }
    topic_override_settings(topic, &topic->settings);
    /* A default of a config file can ask for both, which no check has seen. */
    if (topic->settings.is_tiered) {
        topic->settings.cleanup_policy &= ~(int64_t)TOPIC_CLEANUP_COMPACT;
    }
    topic->settings.mirror = topic_mirror(topic).state;
    topic_settings_settle(&topic->settings,
                          parts->partitions_count == 0
                              ? 0
                              : parts->partitions[0].replicas_count -
                                    parts->partitions[0].adding_count);
    return topic;
}

struct topic_parts topic_parts_of(const struct topic *topic,
                                  const struct topic_settings *defaults)
{
    return (struct topic_parts){.name = topic->name,
                                .id = topic->id,
                                .incarnation = topic->incarnation,
                                .source = topic->source,
                                .created_at_ms = topic->created_at_ms,
                                .partitions = topic->partitions,
                                .partitions_count = topic->partitions_count,
                                .overrides = topic->overrides,
                                .overrides_count = topic->overrides_count,
                                .partitioner = topic->partitioner,
                                .shadow = topic->shadow,
                                .serializers = topic->serializers,
                                .barrier = topic->barrier,
                                .lanes_id = topic->lanes_id,
                                .defaults = defaults,
                                .view_of = topic->view_of,
                                .view_definition = topic->view_definition,
                                .has_legacy_fields = topic->has_legacy_fields,
                                .replication_factor =
                                    topic->replication_factor};
}

struct topic *topic_ref(struct topic *topic)
{
    uint32_t before =
        atomic_fetch_add_explicit(&topic->refs, 1, memory_order_relaxed);

    must(before > 0);
    return topic;
}

void topic_unref(struct topic *topic)
{
    if (topic != NULL &&
        atomic_fetch_sub_explicit(&topic->refs, 1, memory_order_acq_rel) == 1) {
        struct topic_parsed *parsed = atomic_load(&topic->parsed);

        if (parsed != NULL) {
            arena_reset(&parsed->arena);
            mem_free(parsed);
        }
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            tier_partition_unref(topic->partitions[i].tier);
        }
        lineup_unref(topic->serializers);
        barrier_unref(topic->barrier);
        mem_free(topic);
    }
}

struct mirror_config topic_mirror(const struct topic *topic)
{
    return mirror_config_parse(
        topic_find_override(topic, STR_LIT(TOPIC_MIRROR)));
}

enum err topic_check_mirror(const struct topic *topic, struct why *why)
{
    return topic == NULL || !mirror_is_read_only(topic->settings.mirror)
               ? ERR_NONE
               : why_set(why, ERR_POLICY_VIOLATION, MIRROR_READ_ONLY,
                         STR_ARG(topic_mirror(topic).name));
}

enum err topic_check_writable(const struct topic *topic, struct why *why)
{
    return topic_is_view(topic) ? why_set(why, ERR_POLICY_VIOLATION,
                                          "it is a view, which is read-only: "
                                          "use its source topic instead")
                                : topic_check_mirror(topic, why);
}

struct str topic_find_override(const struct topic *topic, struct str name)
{
    for (int32_t i = 0; i < topic->overrides_count; i++) {
        if (str_eq(topic->overrides[i].name, name)) {
            return topic->overrides[i].value;
        }
    }
    return STR_NULL;
}

bool topic_is_protected(const struct topic *topic)
{
    return !str_is_null(topic_find_override(topic, STR_LIT(LABEL_PROTECT)));
}

enum err topic_check_protection(const struct topic *topic,
                                const struct topic_settings *after,
                                struct why *why)
{
    return topic_is_protected(topic) &&
                   topic_settings_keep_less(&topic->settings, after)
               ? why_set(why, ERR_POLICY_VIOLATION,
                         "this could delete records, and " LABEL_PROTECTED)
               : ERR_NONE;
}

struct str topic_show_plugins(const struct topic *topic, struct str name,
                              struct arena *arena)
{
    if (str_eq(name, STR_LIT("tidemark.serializers"))) {
        return lineup_text(topic == NULL ? NULL : topic->serializers, arena);
    }
    if (!str_eq(name, STR_LIT("tidemark.partitioner"))) {
        return STR_NULL;
    }
    return topic != NULL && topic_has_partitioner(topic)
               ? topic->partitioner->plugin
               : STR_LIT("");
}

void topic_override_settings(const struct topic *topic,
                             struct topic_settings *settings)
{
    for (int32_t i = 0; i < topic->overrides_count; i++) {
        enum err ignored = topic_config_set(settings, topic->overrides[i].name,
                                            topic->overrides[i].value, NULL);

        (void)ignored;
    }
}

bool topic_has_replica_on(const struct topic *topic, int32_t broker_id)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct topic_partition *p = &topic->partitions[i];

        if (broker_ids_have(p->replicas, p->replicas_count, broker_id)) {
            return true;
        }
    }
    return false;
}

static uint64_t topic_partition_fingerprint(uint64_t h,
                                            const struct topic_partition *p)
{
    fingerprint_int(&h, p->leader);
    fingerprint_int(&h, p->leader_epoch);
    fingerprint_int(&h, p->partition_epoch);
    fingerprint_int(&h, p->min_insync);
    fingerprint_ids(&h, p->replicas, p->replicas_count);
    fingerprint_ids(&h, p->isr, p->isr_count);
    fingerprint_ids(&h, p->elr, p->elr_count);
    fingerprint_ids(&h, p->adding, p->adding_count);
    fingerprint_ids(&h, p->removing, p->removing_count);
    fingerprint_int(&h, p->move_bytes_per_second);
    if (p->awaited.kind != TOPIC_AWAITS_NOTHING) {
        fingerprint_int(&h, p->awaited.kind);
        fingerprint_int(&h, p->awaited.broker_id);
        fingerprint_int(&h, p->awaited.disk_id);
    }
    if (p->damaged_count > 0) {
        fingerprint_ids(&h, p->damaged, p->damaged_count);
    }
    if (topic_partition_had_loss(p)) {
        fingerprint_ids(&h, p->conflicting, p->conflicting_count);
        fingerprint_int(&h, p->conflict_from);
        fingerprint_int(&h, p->conflict_to);
        fingerprint_int(&h, p->forced_epoch);
    }
    if (p->start.is_shared) {
        fingerprint_int(&h, p->start.offset);
    }
    if (p->tier != NULL) {
        fingerprint_int(&h, (int64_t)tier_partition_fingerprint(p->tier));
    }
    return h;
}

uint64_t topic_fingerprint(const struct topic *topic)
{
    uint64_t h = 0;

    fingerprint_text(&h, topic->name);
    fingerprint_uuid(&h, topic->id);
    fingerprint_text(&h, topic->source);
    fingerprint_int(&h, topic->created_at_ms);
    fingerprint_int(&h, topic->replication_factor);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        h = topic_partition_fingerprint(h, &topic->partitions[i]);
    }
    for (int32_t i = 0; i < topic->overrides_count; i++) {
        fingerprint_text(&h, topic->overrides[i].name);
        fingerprint_text(&h, topic->overrides[i].value);
    }
    if (topic_is_view(topic)) {
        fingerprint_text(&h, topic->view_of);
        fingerprint_text(&h, topic->view_definition);
    }
    if (topic_is_view(topic) && !topic->has_legacy_fields) {
        fingerprint_int(&h, FIELDS_LEVEL);
    }
    if (topic->barrier != NULL) {
        fingerprint_int(&h, (int64_t)barrier_fingerprint(topic->barrier));
    }
    if (topic->shadow != NULL) {
        h = attachment_fingerprint(h, topic->shadow);
    }
    return topic->partitioner == NULL
               ? h
               : attachment_fingerprint(h, topic->partitioner);
}

int64_t topic_sum_epochs(const struct topic *topic)
{
    int64_t sum = 0;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        sum += (int64_t)topic->partitions[i].leader_epoch + 1;
    }
    return sum;
}
