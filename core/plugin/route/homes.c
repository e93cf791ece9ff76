/* homes.c - brings the parts of one lane to the leaders of their homes.
 *
 * A timer watches the homes that are paused or wait for another broker. It
 * notices new leaders and ends pauses, and does not run otherwise.
 *
 * A topic has as many homes as the square of its partitions. So a home is in
 * memory only while it has parts in flight, or until a success after a failure.
 * Homes have their own table, because base/map.h would hash and copy a key for
 * nearly every part.
 */
#include "plugin/route/homes.h"

#include "base/mem.h"
#include "base/trace.h"

enum {
    HOMES_WATCH_MS = 25,       /* also the first pause */
    HOMES_PAUSE_MS_MAX = 1000, /* pauses double up to this */
    HOMES_BUCKETS_MIN = 8,
};

struct home {
    struct home *next; /* in its bucket */
    struct homes *homes;
    struct receipt_home address;
    struct delivery_target to; /* of the parts in flight, or of the last */
    struct list flight;
    struct list watched;
    int64_t pause_ms; /* the last pause; 0 after a success */
    int64_t resume_at_ms;
    bool is_paused;
};

struct homes {
    struct homes_options options;
    struct home **buckets;  /* by partition */
    uint32_t buckets_count; /* a power of two */
    uint32_t count;
    struct home *checked; /* by the timer just now; may be NULL */
    struct list watched;
    struct env_timer timer;
};

const struct topic *homes_find_dead_letters(const struct image *image,
                                            const struct topic *topic,
                                            int32_t partition)
{
    char room[TOPIC_NAME_BYTES_MAX];
    struct str name = topic == NULL
                          ? STR_NULL
                          : topic_name_of_dead_letters(topic->name, room);
    const struct topic *found =
        str_is_null(name) ? NULL : image_find_topic(image, name);

    return found != NULL && partition < found->partitions_count ? found : NULL;
}

/* The link to the home, or the null link at the end of its bucket. */
static struct home **homes_find(const struct homes *homes,
                                struct receipt_home address)
{
    struct home **at = &homes->buckets[(uint32_t)address.partition &
                                       (homes->buckets_count - 1)];

    while (*at != NULL && !receipt_home_eq((*at)->address, address)) {
        at = &(*at)->next;
    }
    return at;
}

static void homes_grow(struct homes *homes)
{
    struct home **old = homes->buckets;
    uint32_t old_count = homes->buckets_count;

    homes->buckets_count = MAX(2 * old_count, (uint32_t)HOMES_BUCKETS_MIN);
    homes->buckets = mem_zalloc(homes->buckets_count * sizeof(struct home *));
    for (uint32_t i = 0; i < old_count; i++) {
        while (old[i] != NULL) {
            struct home *home = old[i];

            old[i] = home->next;
            home->next = NULL;
            *homes_find(homes, home->address) = home;
        }
    }
    mem_free(old);
}

static void home_forget_maybe(struct home *home)
{
    if (home != NULL && list_is_empty(&home->flight) && !home->is_paused &&
        home->pause_ms == 0 && home != home->homes->checked) {
        *homes_find(home->homes, home->address) = home->next;
        home->homes->count--;
        list_remove(&home->watched);
        mem_free(home);
    }
}

/* The home's leader according to the metadata; -1 if it has none, or if this
 * lane was replaced. So no lane writes to a newer leader than its successor
 * knows of, and the successor can trust a home that reports a missing part.
 * False: the home's topic was deleted, and nothing takes its place. */
static bool home_locate(const struct home *home, struct delivery_target *to)
{
    const struct delivery_target *lane = &home->homes->options.lane;
    const struct image *image = route_image(home->homes->options.route);
    const struct topic *own = image_find_topic_id(image, lane->topic_id);
    const struct topic *topic =
        uuid_is_zero(home->address.topic)
            ? own
            : homes_find_dead_letters(image, own, home->address.partition);

    *to = (struct delivery_target){
        .partition = home->address.partition, .leader = -1, .leader_epoch = -1};
    if (own != NULL && topic != NULL &&
        to->partition < topic->partitions_count &&
        own->partitions[lane->partition].leader_epoch == lane->leader_epoch) {
        to->topic_id = topic->id;
        to->leader = topic->partitions[to->partition].leader;
        to->leader_epoch = topic->partitions[to->partition].leader_epoch;
    }
    return topic != NULL || (own != NULL && topic_has_dead_letters(own));
}

/* With nothing in flight after its pause, a home needs a new batch to show that
 * it works again. */
static bool home_keeps_failing(const struct home *home)
{
    return home != NULL && home->pause_ms == HOMES_PAUSE_MS_MAX &&
           (home->is_paused || !list_is_empty(&home->flight));
}

bool homes_takes_writes(const struct homes *homes, struct receipt_home address)
{
    const struct image *image = route_image(homes->options.route);
    const struct topic *topic =
        image_find_topic_id(image, homes->options.lane.topic_id);
    const struct topic_partition *partition;

    if (!uuid_is_zero(address.topic)) {
        topic = homes_find_dead_letters(image, topic, address.partition);
    }
    if (topic == NULL || address.partition >= topic->partitions_count) {
        return true; /* homes_send() deals with a deleted home */
    }
    partition = &topic->partitions[address.partition];
    return topic_partition_is_writable(partition) &&
           brokers_is_live(image->brokers, partition->leader) &&
           !home_keeps_failing(*homes_find(homes, address));
}

static void home_watch(struct home *home)
{
    struct homes *homes = home->homes;

    if (list_is_empty(&homes->watched)) {
        env_timer_set(homes->options.env, &homes->timer, HOMES_WATCH_MS);
    }
    list_remove(&home->watched);
    list_push(&homes->watched, &home->watched);
}

static void home_pause(struct home *home)
{
    if (home->is_paused) {
        return;
    }
    home->is_paused = true;
    home->pause_ms = home->pause_ms == 0
                         ? HOMES_WATCH_MS
                         : MIN(2 * home->pause_ms, (int64_t)HOMES_PAUSE_MS_MAX);
    home->resume_at_ms = env_now_ms(home->homes->options.env) + home->pause_ms;
    home_watch(home);
}

/* Takes parts back from a former leader, and ends the pause when it is due. */
static void home_check(struct home *home)
{
    const struct homes_options *options = &home->homes->options;
    struct delivery_target to;

    (void)home_locate(home, &to);
    if (to.leader != home->to.leader) {
        list_each_safe(node, &home->flight)
        {
            delivery_cancel(
                &container_of(node, struct homes_part, node)->delivery);
        }
    }
    if (to.leader_epoch != home->to.leader_epoch) {
        home->pause_ms = 0;
        home->resume_at_ms = 0;
    }
    if (!list_is_empty(&home->flight) ||
        (home->is_paused && env_now_ms(options->env) < home->resume_at_ms)) {
        home_watch(home);
    } else if (home->is_paused) {
        home->is_paused = false;
        options->ready(options->arg, home->address);
    }
}

static void homes_check(struct env_timer *timer)
{
    struct homes *homes = container_of(timer, struct homes, timer);
    struct list due;
    struct list *node;

    list_init(&due);
    list_move(&homes->watched, &due);
    /* NOLINTNEXTLINE(*StackAddressEscape): the local list ends empty */
    while ((node = list_pop(&due)) != NULL) {
        struct home *home = container_of(node, struct home, watched);

        homes->checked = home;
        home_check(home);
        homes->checked = NULL;
        home_forget_maybe(home);
    }
}

static void homes_delivered(struct delivery *delivery)
{
    struct homes_part *part =
        container_of(delivery, struct homes_part, delivery);
    struct home *home = part->home;

    list_remove(&part->node);
    part->err = delivery->err;
    part->result = lane_part_result_of(delivery->err, part->serial);
    if (home != NULL && part->result == LANE_PART_BUSY) {
        home_pause(home);
    } else if (home != NULL && part->result == LANE_PART_STORED) {
        home->pause_ms = 0;
    }
    home_forget_maybe(home);
    part->done(part);
}

static void homes_probed(struct delivery *delivery)
{
    struct homes_part *part =
        container_of(delivery, struct homes_part, delivery);
    struct home *home = part->home;

    list_remove(&part->node);
    part->probe =
        (struct lane_probe){.result = LANE_PROBE_ANSWERED,
                            .epoch = delivery->last.epoch,
                            .last_sequence = delivery->last.last_sequence,
                            .since_ms = delivery->last.since_ms};
    if (delivery->err == ERR_UNSUPPORTED_VERSION) {
        part->probe.result = LANE_PROBE_UNSUPPORTED;
    } else if (delivery->err) {
        part->probe.result = LANE_PROBE_BUSY;
        if (home != NULL) {
            home_pause(home);
        }
    }
    home_forget_maybe(home);
    part->done(part);
}

static void homes_written(struct delivery *delivery)
{
    struct homes_part *part =
        container_of(delivery, struct homes_part, delivery);

    part->written(part);
}

static struct home *homes_find_or_add(struct homes *homes,
                                      struct receipt_home address)
{
    struct home **at = homes_find(homes, address);
    struct home *home = *at;

    if (home == NULL) {
        home = MEM_NEW(struct home);
        home->homes = homes;
        home->address = address;
        list_init(&home->flight);
        list_init(&home->watched);
        *at = home;
        if (++homes->count > homes->buckets_count) {
            homes_grow(homes);
        }
    }
    return home;
}

/* Makes `to` the target of the home's next delivery. False: the home is paused,
 * because it has no leader or deliveries in flight take another way. */
static bool home_aim(struct home *home, struct delivery_target to)
{
    to.via = delivery_choose_via(home->homes->options.route, to.leader);
    if (!home->is_paused && list_is_empty(&home->flight)) {
        home->to = to;
    }
    if (home->is_paused || to.leader < 0 || to.via != home->to.via ||
        to.leader_epoch != home->to.leader_epoch) {
        home_pause(home);
        return false;
    }
    return true;
}

/* Whether the address names a deleted TOPIC.dlq, and the target its successor.
 */
static bool home_was_replaced(const struct home *home)
{
    return !uuid_is_zero(home->address.topic) &&
           !uuid_eq(home->address.topic, home->to.topic_id);
}

static void home_deliver(struct home *home, struct homes_part *part)
{
    const struct homes_options *options = &home->homes->options;

    part->home = home;
    part->delivery.to = home->to;
    list_push(&home->flight, &part->node);
    if (home->to.leader != options->lane.leader) {
        home_watch(home);
    }
    delivery_start(options->route, &part->delivery);
}

/* Only the newest parts of a home can linger. */
void homes_release_own(struct homes *homes)
{
    struct receipt_home address = {.partition = homes->options.lane.partition};
    struct home *own = *homes_find(homes, address);

    if (own != NULL && !list_is_empty(&own->flight) &&
        delivery_is_lingering(
            &container_of(own->flight.prev, struct homes_part, node)
                 ->delivery)) {
        delivery_release(homes->options.route);
    }
}

void homes_send(struct homes *homes, struct receipt_home address,
                struct str batch, struct homes_part *part)
{
    bool is_own = uuid_is_zero(address.topic) &&
                  address.partition == homes->options.lane.partition;
    bool is_urgent = is_own && !part->is_one_of_many;
    struct delivery_target to;
    struct home *home;

    if (is_urgent) {
        homes_release_own(homes);
    }
    home = homes_find_or_add(homes, address);
    if (!home_locate(home, &to)) {
        if (!uuid_is_zero(address.topic)) {
            trace(TRACE_WARN, "discarded dead letters that were on their way "
                              "when their topic was deleted");
        }
        part->result = LANE_PART_DELETED;
        part->done(part);
        return;
    }
    if (!home_aim(home, to)) {
        part->result = LANE_PART_BUSY;
        part->done(part);
        return;
    }
    if (home_was_replaced(home) && part->serial != 0) {
        part->result = LANE_PART_LOST;
        part->done(part);
        return;
    }
    if (home_was_replaced(home)) {
        /* The part's numbers belong to the deleted topic. */
        cut_number((uint8_t *)(uintptr_t)batch.ptr,
                   &(struct cut_producer){.id = -1});
    }
    part->delivery = (struct delivery){.batch = batch,
                                       .serial = part->serial,
                                       .wait = is_urgent ? DELIVERY_AT_ONCE
                                                         : DELIVERY_WITH_PARTS,
                                       .written = is_own ? homes_written : NULL,
                                       .done = homes_delivered};
    home_deliver(home, part);
}

void homes_probe(struct homes *homes, struct receipt_home address,
                 int64_t producer_id, struct homes_part *part)
{
    struct home *home = homes_find_or_add(homes, address);
    struct delivery_target to;
    bool exists = home_locate(home, &to);

    if (exists && !home_aim(home, to)) {
        part->probe.result = LANE_PROBE_BUSY;
        part->done(part);
    } else if (!exists || home_was_replaced(home)) {
        part->probe.result = LANE_PROBE_DELETED;
        part->done(part);
    } else {
        part->delivery =
            (struct delivery){.producer_id = producer_id, .done = homes_probed};
        home_deliver(home, part);
    }
}

struct homes *homes_open(const struct homes_options *options)
{
    struct homes *homes = MEM_NEW(struct homes);

    homes->options = *options;
    homes->timer.fire = homes_check;
    list_init(&homes->watched);
    homes_grow(homes);
    return homes;
}

static void home_free(struct home *home)
{
    struct list *node;

    while ((node = list_pop(&home->flight)) != NULL) {
        struct homes_part *part = container_of(node, struct homes_part, node);

        part->home = NULL;
        delivery_cancel(&part->delivery);
    }
    mem_free(home);
}

void homes_close(struct homes *homes)
{
    const struct route *route = homes->options.route;

    env_timer_stop(homes->options.env, &homes->timer);
    for (uint32_t i = 0; i < homes->buckets_count; i++) {
        while (homes->buckets[i] != NULL) {
            struct home *home = homes->buckets[i];

            homes->buckets[i] = home->next;
            home_free(home);
        }
    }
    mem_free(homes->buckets);
    mem_free(homes);
    delivery_release(route);
}
