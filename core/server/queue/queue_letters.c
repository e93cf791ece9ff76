/* queue_letters.c - reads the dead records, builds one batch of letters on a
 * view thread, and delivers it. */
#include "server/queue/queue_letters.h"

#include "io/loop/view_work.h"
#include "plugin/route/delivery.h"
#include "plugin/route/letter_core.h"

#define LETTERS_REMEDY ": name another in the group's " QUEUE_LETTER_TOPIC

enum { LETTERS_BYTES = 1 << 20 };

struct letters_run {
    struct queue_letters *letters;
    struct queue_read read;
    struct letter_queue form;
    size_t plain_bytes_max;
    size_t bytes_max;
    struct work work;
    struct delivery delivery;
    int64_t end; /* behind the letters of the batch */
    bool is_delivering;
    bool is_cancelled;
};

static void letters_finish(struct letters_run *run, enum err err)
{
    struct queue_letters *letters = run->letters;

    letters->run = NULL;
    letters->err = err;
    letters->end = err ? 0 : run->end;
    letters->done(letters);
}

/* Sets the letter's reason. The first two texts are Kafka's. A plugin's reason
 * may quote the record, so only a letter that has the record gets it. */
static void letters_explain(struct letters_run *run, int64_t offset)
{
    static const char *const texts[] = {
        [QUEUE_DEATH_LIMIT] = "Offset delivery count exceeded the threshold.",
        [QUEUE_DEATH_REJECTED] = "Offset rejected by client.",
        [QUEUE_DEATH_VERDICT] = "Offset rejected by the router.",
        [QUEUE_DEATH_FAILURE] = "A plugin failed for this offset."};
    const struct queue_dead *dead = &run->letters->dead;
    int32_t at = queue_ranges_find(dead->ranges, offset);

    run->form.single.offset = offset;
    run->form.deliveries = dead->ranges.items[at].deliveries;
    run->form.single.cause.reason =
        !run->form.has_record || dead->reasons[at].len == 0
            ? str_of(texts[dead->ranges.items[at].death])
            : dead->reasons[at];
}

/* Adds the letters that fit into max.message.bytes, but at least one. */
static void letters_add(struct letters_run *run, struct batch_builder *builder)
{
    struct str rest = str_sub(run->read.rendered, run->read.range.bytes);
    struct batch_header header;

    while (!batch_header_parse(rest.ptr, rest.len, &header)) {
        size_t bytes = (size_t)header.bytes;
        struct record_iter iter;
        struct record record;

        record_iter_init(
            &iter, &header,
            str_sub(rest.ptr + BATCH_HEADER_BYTES, bytes - BATCH_HEADER_BYTES));
        while (record_iter_next(&iter, &record)) {
            struct batch_record letter;

            letters_explain(run, header.base_offset + record.offset_delta);
            run->form.single.timestamp_ms = record_timestamp(&header, &record);
            letter = letter_of_queue(&run->form, record, &run->letters->arena);
            /* BATCH_HEADER_BYTES is an upper bound for a record's overhead. */
            if (builder->record_count > 0 &&
                (run->form.is_too_large ||
                 batch_builder_bytes(builder) + BATCH_HEADER_BYTES +
                         letter.key.len + letter.value.len +
                         letter.headers_encoded.len >
                     run->plain_bytes_max)) {
                run->end = run->form.single.offset;
                return;
            }
            batch_builder_add(builder, &letter);
        }
        rest = str_sub(rest.ptr + bytes, rest.len - bytes);
    }
}

/* A single letter may exceed max.message.bytes, but no log takes more than a
 * segment at once. Such a letter goes without its record. */
static void letters_build(struct work *work)
{
    struct letters_run *run = container_of(work, struct letters_run, work);
    struct batch_builder builder;

    do {
        batch_builder_init(&builder, &run->letters->arena, &BATCH_OPTIONS,
                           run->read.range.bytes);
        letters_add(run, &builder);
        run->form.is_too_large =
            letter_finish(&builder, run->plain_bytes_max, run->bytes_max,
                          &run->delivery.batch) != ERR_NONE;
    } while (run->form.is_too_large);
}

static void letters_delivered(struct delivery *delivery)
{
    struct letters_run *run =
        container_of(delivery, struct letters_run, delivery);

    letters_finish(run, why_set(&run->letters->why, delivery->err,
                                "could not write to the dead-letter topic "
                                "(%s): see `tidemark cluster status`",
                                err_name(delivery->err)));
}

static void letters_deliver(struct work *work)
{
    struct letters_run *run = container_of(work, struct letters_run, work);
    const struct route *route = run->letters->options->route;
    struct delivery *delivery = &run->delivery;

    if (run->is_cancelled || delivery->to.leader < 0) {
        delivery->err =
            run->is_cancelled ? ERR_CANCELLED : ERR_LEADER_NOT_AVAILABLE;
        letters_delivered(delivery);
        return;
    }
    run->is_delivering = true;
    delivery->to.via = delivery_choose_via(route, delivery->to.leader);
    delivery->done = letters_delivered;
    delivery_start(route, delivery);
}

static void letters_read(struct queue_read *read)
{
    struct letters_run *run = container_of(read, struct letters_run, read);

    run->end = read->found.end;
    if (read->store_offset >= 0) {
        letters_finish(
            run,
            why_set(&run->letters->why, read->err ? read->err : ERR_LOADING,
                    "could not read the dead records from " QUEUE_STORE_WAIT
                    ": see `tidemark cluster status`"));
    } else if (read->err || read->waits_for != NULL) {
        letters_finish(
            run, why_set(&run->letters->why, read->err ? read->err : ERR_BUSY,
                         "could not read the dead records (%s%s): see "
                         "`tidemark cluster status`",
                         read->err ? "" : "the queue waits for ",
                         read->err ? err_name(read->err) : read->waits_for));
    } else if (read->range.bytes == 0) {
        letters_finish(run, ERR_NONE);
    } else {
        run->work = (struct work){.run = letters_build,
                                  .done = letters_deliver,
                                  .key = (uint64_t)(uintptr_t)run};
        view_work_submit(loop_current(), &run->work);
    }
}

static enum err letters_find_target(struct letters_run *run,
                                    const struct topic *source)
{
    struct queue_letters *letters = run->letters;
    bool is_own = run->form.has_notes;
    struct str name =
        is_own ? arena_printf(&letters->arena, "%s.dlq", source->name.ptr)
               : letters->settings->letter_topic;
    const struct topic *target =
        image_find_topic(controller_image(letters->options->controller), name);
    int32_t index = letters->place->partition;
    const char *problem = NULL;

    if (name.len > TOPIC_NAME_BYTES_MAX) {
        return why_set(&letters->why, ERR_INVALID_CONFIG,
                       "the name of TOPIC.dlq is too long" LETTERS_REMEDY);
    }
    if (target == NULL) {
        problem = "does not exist: create it";
    } else if (target == source || topic_check_writable(target, NULL)) {
        problem = "is read-only, or the queue reads it" LETTERS_REMEDY;
    } else if ((target->settings.cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0) {
        problem = "is compacted, and would lose letters" LETTERS_REMEDY;
    } else if (is_own && index >= target->partitions_count) {
        problem = "has fewer partitions than its topic: add partitions";
    } else if (!is_own && !target->settings.takes_dead_letters) {
        problem = "needs errors.deadletterqueue.group.enable=true";
    } else if (!is_own && topic_has_plugins(target)) {
        problem = "has plugins" LETTERS_REMEDY;
    }
    if (problem != NULL) {
        return why_set(&letters->why, ERR_INVALID_CONFIG,
                       "the dead-letter topic \"%.*s\" %s", STR_ARG(name),
                       problem);
    }
    index %= target->partitions_count;
    run->delivery.to = (struct delivery_target){
        .topic_id = target->id,
        .partition = index,
        .leader = target->partitions[index].leader,
        .leader_epoch = target->partitions[index].leader_epoch};
    run->bytes_max =
        MIN((size_t)target->settings.segment_bytes, (size_t)LETTER_BYTES_MAX);
    run->plain_bytes_max =
        MIN((size_t)target->settings.max_message_bytes, run->bytes_max);
    return ERR_NONE;
}

static void letters_describe(struct letters_run *run,
                             const struct queue_source *source)
{
    struct queue_letters *letters = run->letters;
    const struct topic *topic = source->topic;
    int32_t flags = topic->serializers == NULL ? 0 : topic->serializers->flags;
    bool is_own = str_is_null(letters->settings->letter_topic);
    bool is_masked =
        source->named != topic || (flags & ATTACHMENT_HAS_ON_FETCH) != 0;

    /* Dead records are read without masks. So if the source has a view or a
     * mask, only TOPIC.dlq gets the record, and not a topic that the group has
     * chosen. */
    run->form = (struct letter_queue){
        .single = {.topic = arena_str(&letters->arena, topic->name),
                   .partition = letters->place->partition,
                   .now_ms = env_stamp_now(loop_env(loop_current())),
                   .cause.stage = STR_LIT("queue")},
        .topic_id = topic->id,
        .named = arena_str(&letters->arena, source->named->name),
        .group = letters->place->group_id,
        .has_notes = is_own,
        .has_record =
            is_own || (letters->settings->copies_record && !is_masked),
        .keys_may_change = (flags & ATTACHMENT_ALLOWS_KEY_CHANGE) != 0};
}

void queue_letters_start(struct queue_letters *letters)
{
    struct letters_run *run = ARENA_NEW(&letters->arena, struct letters_run);
    struct queue_read *read = &run->read;
    struct queue_source source;
    enum err err;

    letters->run = run;
    run->letters = letters;
    *read = (struct queue_read){.options = letters->options,
                                .place = letters->place,
                                .settings = letters->settings,
                                .kind = QUEUE_READ_DEAD,
                                .wanted = letters->dead.ranges,
                                .max_bytes = LETTERS_BYTES,
                                .whole_first = true,
                                .arena = &letters->arena,
                                .done = letters_read,
                                .store_offset = -1};
    read->err = queue_source_find(letters->options, letters->place, &source);
    if (read->err) {
        letters_read(read);
        return;
    }
    letters_describe(run, &source);
    err = letters_find_target(run, source.topic);
    run->end = replica_start_offset(source.replica);
    if (err || read->wanted.items[0].first < run->end) {
        letters_finish(run, err);
    } else if (queue_read_start(read)) {
        letters_read(read);
    }
}

void queue_letters_cancel(struct queue_letters *letters)
{
    if (letters->run != NULL && letters->run->is_delivering) {
        delivery_cancel(&letters->run->delivery);
    } else if (letters->run != NULL) {
        letters->run->is_cancelled = true;
    }
}
