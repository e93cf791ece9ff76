/* throttle.c - see throttle.h. */
#include "cluster/replica/throttle.h"

/* A survey of one image. */
struct throttle_survey {
    struct throttle_senders *senders;
    const struct brokers *brokers;
};

/* Of two rates; 0 is none. */
static int64_t throttle_lower(int64_t a, int64_t b)
{
    return a > 0 && b > 0 ? MIN(a, b) : MAX(a, b);
}

static int32_t throttle_place(const struct brokers *brokers,
                              const struct broker *broker)
{
    return (int32_t)((broker - brokers->items) % THROTTLE_BROKERS);
}

static void throttle_note_sender(const struct throttle_survey *survey,
                                 const struct topic_partition *p, int32_t id)
{
    const struct broker *leader = brokers_find(survey->brokers, p->leader);
    const struct broker *follower = brokers_find(survey->brokers, id);

    if (leader != NULL && follower != NULL &&
        broker_ids_have(p->replicas, p->replicas_count, id) &&
        !broker_ids_have(p->isr, p->isr_count, id)) {
        survey->senders->leaders[throttle_place(survey->brokers, follower)] |=
            (uint64_t)1 << throttle_place(survey->brokers, leader);
    }
}

static void throttle_survey_topic(struct topic *topic, void *arg)
{
    struct str list = topic_find_override(topic, STR_LIT(THROTTLE_FOLLOWERS));
    int32_t all =
        throttle_config_list_is_all(list) ? topic->partitions_count : 0;
    int32_t partition;
    int32_t broker;

    for (int32_t i = 0; i < all; i++) {
        const struct topic_partition *p = &topic->partitions[i];

        for (int32_t j = 0; j < p->replicas_count; j++) {
            throttle_note_sender(arg, p, p->replicas[j]);
        }
    }
    while (throttle_config_list_next(&list, &partition, &broker)) {
        if (partition < topic->partitions_count) {
            throttle_note_sender(arg, &topic->partitions[partition], broker);
        }
    }
}

/* How many leaders send to this follower under its throttle; at least 1. */
static int throttle_count_senders(struct throttle_senders *senders,
                                  const struct image *image, int32_t place)
{
    struct throttle_survey survey = {senders, image->brokers};

    if (senders->index != image->index) {
        *senders = (struct throttle_senders){.index = image->index};
        image_each_topic(image, throttle_survey_topic, &survey);
    }
    return MAX(__builtin_popcountll(senders->leaders[place]), 1);
}

/* The broker's rate if the topic's list names its replica, else 0. */
static int64_t throttle_listed_rate(const struct topic *topic,
                                    int32_t partition,
                                    const struct broker *broker,
                                    enum throttle_rate rate)
{
    struct str name = rate == THROTTLE_LEADER ? STR_LIT(THROTTLE_LEADERS)
                                              : STR_LIT(THROTTLE_FOLLOWERS);

    return broker != NULL && broker->throttles[rate] > 0 &&
                   throttle_config_list_has(topic_find_override(topic, name),
                                            partition, broker->id)
               ? broker->throttles[rate]
               : 0;
}

void throttle_update(struct throttle *throttle,
                     struct throttle_senders *senders,
                     const struct image *image, const struct topic *topic,
                     int32_t partition, int32_t follower)
{
    const struct broker *to = brokers_find(image->brokers, follower);
    const struct topic_partition *p;
    int64_t rate;

    if (throttle->index == image->index) {
        return;
    }
    *throttle = (struct throttle){.index = image->index};
    if (topic == NULL || partition >= topic->partitions_count) {
        return;
    }
    p = &topic->partitions[partition];
    throttle->leader_rate = throttle_lower(
        broker_ids_have(p->adding, p->adding_count, follower)
            ? p->move_bytes_per_second
            : 0,
        throttle_listed_rate(topic, partition,
                             brokers_find(image->brokers, p->leader),
                             THROTTLE_LEADER));
    rate = throttle_listed_rate(topic, partition, to, THROTTLE_FOLLOWER);
    if (rate > 0) {
        throttle->follower_place = throttle_place(image->brokers, to);
        rate /=
            throttle_count_senders(senders, image, throttle->follower_place);
        throttle->follower_rate = MAX(rate, (int64_t)1);
    }
}

int64_t throttle_rate(const struct throttle *throttle)
{
    return throttle_lower(throttle->leader_rate, throttle->follower_rate);
}

/* A higher rate shortens the wait that a lower one has caused. */
static bool throttle_clock_allows(struct throttle_clock *clock, int64_t rate,
                                  int64_t now_us, int64_t burst_us)
{
    int64_t old_us = atomic_load(&clock->at_us);
    int64_t old_rate = atomic_load(&clock->rate);
    int64_t at_us = MAX(old_us, now_us - burst_us);

    if (rate == 0) {
        return true;
    }
    if (at_us > now_us && rate > old_rate) {
        at_us = now_us + (int64_t)((double)(at_us - now_us) * (double)old_rate /
                                   (double)rate);
        atomic_store(&clock->rate, rate);
    }
    (void)atomic_compare_exchange_strong(&clock->at_us, &old_us, at_us);
    return at_us <= now_us;
}

bool throttle_allows(const struct throttle *throttle,
                     struct throttle_clocks *clocks, int64_t now_us,
                     int64_t burst_us)
{
    return throttle_clock_allows(&clocks->leader, throttle->leader_rate, now_us,
                                 burst_us) &&
           throttle_clock_allows(&clocks->followers[throttle->follower_place],
                                 throttle->follower_rate, now_us, burst_us);
}

static void throttle_clock_charge(struct throttle_clock *clock, int64_t rate,
                                  int64_t bytes)
{
    if (rate > 0) {
        atomic_store(&clock->rate, rate);
        atomic_fetch_add(&clock->at_us, bytes * 1000000 / rate);
    }
}

void throttle_charge(const struct throttle *throttle,
                     struct throttle_clocks *clocks, int64_t bytes)
{
    throttle_clock_charge(&clocks->leader, throttle->leader_rate, bytes);
    throttle_clock_charge(&clocks->followers[throttle->follower_place],
                          throttle->follower_rate, bytes);
}
