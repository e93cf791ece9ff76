/* history_sample_core.c - see history_sample_core.h. */
#include "server/metrics/history_sample_core.h"

#include "base/map.h"
#include "base/mem.h"
#include "server/metrics/history_report_core.h"

/* All counters of a younger broker count as the growth of one sample. */
enum { SAMPLE_YOUNG_MS = 3 * HISTORY_STEP_MS };

/* The last report of a broker. */
struct history_baseline {
    int32_t broker;
    struct history_report_head head;
    struct map topics; /* id -> its counters, in the arena */
    struct arena arena;
    struct history_baseline *next;
};

/* An item that the reports are added to. */
struct sample_sum {
    struct history_item item;
    int32_t partitions;
    int64_t led;
};

struct sample_builder {
    struct history_sampler *sampler;
    struct arena *arena;
    struct map sums; /* history_key_bytes() -> struct sample_sum */
    struct history_sample sample;
};

const char *history_metric_name(enum history_kind kind, int metric)
{
    static const char *const names[HISTORY_KINDS][HISTORY_METRICS] = {
        [HISTORY_TOPIC] = {[HISTORY_RECORDS_IN] = "records_in_per_second",
                           [HISTORY_BYTES_IN] = "bytes_in_per_second",
                           [HISTORY_RECORDS_OUT] = "records_out_per_second",
                           [HISTORY_BYTES_OUT] = "bytes_out_per_second"},
        [HISTORY_GROUP] = {[HISTORY_LAG] = "lag",
                           [HISTORY_BEHIND_MS] = "behind_ms",
                           [HISTORY_PRODUCED] = "produced_per_second",
                           [HISTORY_CONSUMED] = "consumed_per_second"}};

    return names[kind][metric];
}

/* A topic's name cannot contain a slash. */
struct str history_key_bytes(const struct history_key *key, struct arena *arena)
{
    struct writer w;

    if (key->kind == HISTORY_TOPIC) {
        return key->topic;
    }
    writer_init(&w, arena, key->topic.len + 1 + key->group_id.len);
    writer_raw(&w, key->topic.ptr, key->topic.len);
    writer_u8(&w, '/');
    writer_raw(&w, key->group_id.ptr, key->group_id.len);
    return writer_output(&w);
}

void history_values_add(struct history_values *sum, enum history_kind kind,
                        const struct history_values *more)
{
    for (int i = 0; i < HISTORY_METRICS; i++) {
        if (kind != HISTORY_GROUP || i != HISTORY_BEHIND_MS) {
            sum->of[i] += more->of[i];
        } else if (isnan(more->of[i]) || more->of[i] > sum->of[i]) {
            sum->of[i] = more->of[i];
        }
    }
}

static bool sample_is_zero(const struct history_values *values)
{
    return values->of[0] == 0 && values->of[1] == 0 && values->of[2] == 0 &&
           values->of[3] == 0;
}

static struct sample_sum *sample_add(struct sample_builder *builder,
                                     const struct history_key *key,
                                     const struct history_values *values)
{
    struct str bytes = history_key_bytes(key, builder->arena);
    struct sample_sum *sum = map_find(&builder->sums, bytes);

    if (sum == NULL) {
        sum = ARENA_NEW(builder->arena, struct sample_sum);
        sum->item.key = *key;
        (void)map_put(&builder->sums, bytes, sum);
    }
    history_values_add(&sum->item.values, key->kind, values);
    return sum;
}

static void sample_add_group(struct sample_builder *builder,
                             const struct history_report_line *line)
{
    struct sample_sum *sum = sample_add(builder, &line->key, &line->values);

    sum->partitions = MAX(sum->partitions, line->partitions);
    sum->led += line->led;
    builder->sample.is_idle &= line->values.of[HISTORY_PRODUCED] == 0 &&
                               line->values.of[HISTORY_CONSUMED] == 0;
}

/* before: NULL stands for zeros. A counter falls when a replica has moved to
 * another broker; that counts as no growth. */
static void sample_add_topic(struct sample_builder *builder,
                             const struct history_report_line *line,
                             const int64_t *before, int64_t elapsed_ms)
{
    struct history_values rates = {0};

    for (int i = 0; i < HISTORY_METRICS; i++) {
        int64_t growth = line->counters[i] - (before == NULL ? 0 : before[i]);

        rates.of[i] = (float)MAX(growth, (int64_t)0) * 1000 / (float)elapsed_ms;
    }
    if (!sample_is_zero(&rates)) {
        (void)sample_add(builder, &line->key, &rates);
        builder->sample.is_idle = false;
    }
}

/* baseline: NULL is accepted. */
static void sample_free_baseline(struct history_baseline *baseline)
{
    if (baseline != NULL) {
        map_fini(&baseline->topics);
        arena_reset(&baseline->arena);
        mem_free(baseline);
    }
}

/* Takes the broker's baseline out of the sampler. NULL: this run has none. */
static struct history_baseline *
sample_take_baseline(struct history_sampler *sampler, int32_t broker,
                     int64_t run)
{
    struct history_baseline **at = &sampler->baselines;
    struct history_baseline *found;

    while (*at != NULL && (*at)->broker != broker) {
        at = &(*at)->next;
    }
    found = *at;
    if (found == NULL) {
        return NULL;
    }
    *at = found->next;
    if (found->head.run != run) {
        sample_free_baseline(found);
        return NULL;
    }
    return found;
}

/* The time in which the counters have grown; 0: unknown. */
static int64_t sample_elapsed_ms(const struct history_sampler *sampler,
                                 const struct history_baseline *before,
                                 int64_t uptime_ms)
{
    if (before == NULL) {
        return uptime_ms > SAMPLE_YOUNG_MS
                   ? 0
                   : MAX(uptime_ms, (int64_t)HISTORY_STEP_MS);
    }
    return sampler->has_skipped
               ? HISTORY_STEP_MS
               : MAX(uptime_ms - before->head.uptime_ms, (int64_t)0);
}

/* Adds the lines, and notes their counters in `after`. False: it lacks some. */
static bool sample_add_lines(struct sample_builder *builder, struct reader *r,
                             const struct history_baseline *before,
                             struct history_baseline *after)
{
    int64_t elapsed_ms =
        sample_elapsed_ms(builder->sampler, before, after->head.uptime_ms);
    bool is_whole[HISTORY_KINDS] = {true, true};
    bool *is_known = builder->sample.is_known;
    struct history_report_line line;

    while (history_report_read_line(r, &line)) {
        struct str id = str_sub(&line.topic_id, sizeof(line.topic_id));

        if (line.is_cut) {
            is_whole[line.key.kind] = false;
        } else if (line.key.kind == HISTORY_GROUP) {
            sample_add_group(builder, &line);
        } else {
            (void)map_put(
                &after->topics, id,
                memcpy(arena_raw(&after->arena, sizeof(line.counters)),
                       line.counters, sizeof(line.counters)));
            if (elapsed_ms > 0) {
                sample_add_topic(builder, &line,
                                 before == NULL ? NULL
                                                : map_find(&before->topics, id),
                                 elapsed_ms);
            }
        }
    }
    is_known[HISTORY_TOPIC] &=
        !r->failed && is_whole[HISTORY_TOPIC] && elapsed_ms > 0;
    is_known[HISTORY_GROUP] &= !r->failed;
    builder->sample.lacks_groups |= !is_whole[HISTORY_GROUP];
    return !r->failed && is_whole[HISTORY_TOPIC];
}

static void sample_add_report(struct sample_builder *builder,
                              const struct history_answer *answer)
{
    struct history_sampler *sampler = builder->sampler;
    struct history_baseline *after = MEM_NEW(struct history_baseline);
    struct history_baseline *before;
    struct reader r;

    reader_init(&r, answer->report.ptr, answer->report.len);
    after->broker = answer->broker;
    after->head = history_report_read_head(&r);
    before = sample_take_baseline(sampler, answer->broker, after->head.run);
    if (sample_add_lines(builder, &r, before, after)) {
        after->next = sampler->baselines;
        sampler->baselines = after;
    } else {
        sample_free_baseline(after);
    }
    sample_free_baseline(before);
}

/* During a change of leader, no broker or two may report a partition. */
static void sample_list_items(struct sample_builder *builder)
{
    struct history_sample *sample = &builder->sample;
    struct str bytes;
    void *value;

    sample->items = arena_array(builder->arena, map_count(&builder->sums),
                                sizeof(*sample->items));
    for (size_t at = 0; map_next(&builder->sums, &at, &bytes, &value);) {
        struct sample_sum *sum = value;

        if (sum->led != sum->partitions) {
            sum->item.values = HISTORY_UNKNOWN;
        }
        if (sample->is_known[sum->item.key.kind] &&
            (!sample_is_zero(&sum->item.values) ||
             (sample->lacks_groups && sum->item.key.kind == HISTORY_GROUP))) {
            sample->items[sample->count++] = sum->item;
        }
    }
}

struct history_sample history_sampler_add(struct history_sampler *sampler,
                                          const struct history_answer *answers,
                                          size_t count, struct arena *arena)
{
    struct sample_builder builder = {
        .sampler = sampler,
        .arena = arena,
        .sample = {.is_known = {true, true}, .is_idle = true}};

    for (size_t i = 0; i < count; i++) {
        if (str_is_null(answers[i].report)) {
            /* The others still tell which groups lack its partitions. */
            builder.sample.is_known[HISTORY_TOPIC] = false;
        } else {
            sample_add_report(&builder, &answers[i]);
        }
    }
    sample_list_items(&builder);
    builder.sample.is_idle &= builder.sample.is_known[HISTORY_TOPIC];
    sampler->has_skipped = false;
    map_fini(&builder.sums);
    return builder.sample;
}

void history_sampler_fini(struct history_sampler *sampler)
{
    while (sampler->baselines != NULL) {
        struct history_baseline *first = sampler->baselines;

        sampler->baselines = first->next;
        sample_free_baseline(first);
    }
}
