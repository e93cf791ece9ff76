/* plan_matches.c - how many of the latest records a declared view would show.
 *
 * They pass the filter of a fetch, with plugins that are loaded here. These see
 * a reader without a login. A pipeline's trial gets its records the same way,
 * as the pipeline's user. */
#include "config/trial/plan_look_private.h"

#include "plugin/attach/policy.h"
#include "plugin/host/processor.h"
#include "plugin/render/render_filter.h"
#include "plugin/view/view_read.h"

/* The plugins with on_fetch() of the source, or of the view. */
struct matches_chain {
    struct look_plugin plugins[LINEUP_SERIALIZERS_MAX];
    struct chain_member members[LINEUP_SERIALIZERS_MAX + 1]; /* and a codec */
    int32_t count;
    struct plugin_context context;
};

struct matches_job {
    bool compares_legacy; /* for `doctor`, or because the plan ends it */
    struct look_sample sample;
    struct topic_view view;
    struct matches_chain source;
    struct matches_chain own;
    struct look_paths paths;
    struct plan_matches *out;
    bool has_tombstones;    /* among the records */
    struct look_feed *feed; /* in place of `paths` and `out` */
};

static bool matches_open_plugin(struct matches_job *job,
                                struct matches_chain *chain,
                                const struct settings_plugin *plugin)
{
    return (plugin->spec.flags & ATTACHMENT_HAS_ON_FETCH) == 0 ||
           !str_eq(plugin->spec.words.mode, STR_LIT("live")) ||
           plan_sample_open(&job->sample, plugin,
                            job->sample.used->topic->partitions_count,
                            &chain->plugins[chain->count++]);
}

static bool matches_open_declared(struct matches_job *job,
                                  struct matches_chain *chain,
                                  const struct settings_lineup *lineup)
{
    bool is_open = true;

    for (int32_t i = 0; is_open && i < lineup->count; i++) {
        is_open = matches_open_plugin(job, chain, &lineup->items[i]);
    }
    return is_open;
}

static bool matches_open_stored(struct matches_job *job,
                                struct matches_chain *chain,
                                const struct lineup *lineup,
                                struct arena *arena)
{
    bool is_open = true;

    for (int32_t i = 0; is_open && i < lineup_count(lineup); i++) {
        struct settings_plugin stored;

        is_open = plan_sample_declare(&job->sample, &lineup->items[i], arena,
                                      &stored) &&
                  matches_open_plugin(job, chain, &stored);
    }
    return is_open;
}

/* Loads the plugins that the source has after the plan. */
static bool matches_open_source(struct matches_job *job, struct arena *arena)
{
    const struct topic *source = job->sample.used->topic;
    const struct settings_topic *wanted =
        settings_find_topic(job->sample.look->settings, source->name);

    job->source.context = job->sample.context;
    if (wanted != NULL && wanted->serializers != NULL) {
        return matches_open_declared(job, &job->source, wanted->serializers);
    }
    return matches_open_stored(job, &job->source, source->serializers, arena);
}

static bool matches_open_own(struct matches_job *job,
                             const struct plan_item *item)
{
    bool is_open;

    job->sample.context.topic = item->name;
    job->own.context = job->sample.context;
    is_open = matches_open_declared(job, &job->own, item->lineup);
    job->sample.context = job->source.context;
    return is_open;
}

static struct chain_input matches_input(const struct matches_job *job,
                                        struct matches_chain *chain)
{
    for (int32_t i = 0; i < chain->count; i++) {
        chain->members[i] =
            (struct chain_member){.plugin = chain->plugins[i].state,
                                  .hooks = PLUGIN_BIT(PLUGIN_ON_FETCH),
                                  .may_hide = chain == &job->own};
    }
    return (struct chain_input){.members = chain->members,
                                .members_count = chain->count,
                                .context = &chain->context,
                                .partition = job->sample.partition};
}

static int32_t matches_count_failures(const struct chain_input *input)
{
    int32_t count = 0;

    for (int32_t i = 0; i < input->members_count; i++) {
        count += input->members[i].tally.failures;
    }
    return count;
}

static bool matches_has_tombstone(const struct batch_header *header,
                                  struct str batch)
{
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, header, plan_sample_payload(batch));
    while (record_iter_next(&iter, &record)) {
        if (str_is_null(record.value)) {
            return true;
        }
    }
    return false;
}

/* Looks for the view's fields in the records as the source gives them, and as
 * the view shows them, because a plugin may add a field. */
static void matches_find_paths(struct matches_job *job,
                               const struct chain_input *source,
                               const struct batch_header *header,
                               struct str batch, struct str shown)
{
    struct chain_input input =
        plan_sample_input(&job->sample, header, plan_sample_payload(batch));
    struct batch_header shown_header;
    struct chain_result result;
    struct arena arena = {0};

    input.members = source->members;
    input.members_count = source->members_count;
    if (job->paths.count > 0 &&
        chain_fetch(&input, &arena, &result, NULL) == ERR_NONE) {
        plan_paths_find(&job->paths, &input.context->decoder, &result.header,
                        result.payload);
    }
    if (!str_is_null(shown) &&
        batch_header_parse(shown.ptr, shown.len, &shown_header) == ERR_NONE) {
        plan_paths_find(&job->paths, &input.context->decoder, &shown_header,
                        plan_sample_payload(shown));
    }
    arena_reset(&arena);
}

/* Whether `where` and `select` give other records without legacy fields. */
static bool matches_differs_as_legacy(struct render_filter filter,
                                      const struct batch_header *header,
                                      struct str batch, struct arena *arena)
{
    struct topic_view view = *filter.view;
    struct render_filtered old;
    struct render_filtered new;

    filter.view = &view;
    filter.own.members_count = 0; /* they may vary */
    topic_view_set_legacy_fields(&view, true);
    if (render_filter(&filter, batch, header, arena, &old) != ERR_NONE) {
        return false;
    }
    topic_view_set_legacy_fields(&view, false);
    return render_filter(&filter, batch, header, arena, &new) == ERR_NONE &&
           old.end_offset == new.end_offset && !str_eq(old.batch, new.batch);
}

/* peek's each_batch */
static bool matches_take_batch(void *arg, const struct batch_header *stored,
                               struct str payload)
{
    struct matches_job *job = arg;
    struct render_filter filter = {.view = &job->view,
                                   .decoder = job->sample.context.decoder,
                                   .source = matches_input(job, &job->source),
                                   .own = matches_input(job, &job->own),
                                   .last_try_offset = -1};
    struct batch_header header = *stored;
    struct render_filtered filtered;
    struct arena arena = {0};
    struct str batch;

    if (plan_sample_add_codec(&job->sample, stored, &filter.source) &&
        plan_sample_cut(&job->sample, &header, payload, &arena, &batch) &&
        render_filter(&filter, batch, &header, &arena, &filtered) == ERR_NONE) {
        job->has_tombstones |= matches_has_tombstone(&header, batch);
        job->out->records += filtered.scanned_count;
        job->out->shown += filtered.shown_count;
        job->out->failed += filtered.failures +
                            matches_count_failures(&filter.source) +
                            matches_count_failures(&filter.own);
        for (int32_t i = 0; i < job->own.count; i++) {
            plan_errors_note(&job->own.plugins[i],
                             job->own.members[i].tally.failure);
        }
        matches_find_paths(job, &filter.source, &header, batch, filtered.batch);
        job->out->differs_as_legacy |=
            job->compares_legacy &&
            matches_differs_as_legacy(filter, &header, batch, &arena);
        if (filtered.halt != CHAIN_HALT_NONE) {
            job->sample.is_over = true;
            (void)why_set(&job->sample.why, ERR_INVALID,
                          "it ran out of time or memory at offset %lld",
                          (long long)filtered.end_offset);
        }
    }
    arena_reset(&arena);
    return plan_sample_goes_on(&job->sample);
}

static void matches_close(struct matches_chain *chain)
{
    for (int32_t i = 0; i < chain->count; i++) {
        plan_sample_close(&chain->plugins[i]);
    }
}

/* Why the records are not counted; null: they may be. */
static struct str matches_refusal(const struct principal *caller,
                                  const struct plan_look *look,
                                  const struct plan_item *item,
                                  struct arena *arena)
{
    if (!plan_look_may_read(look, caller, item->view.source)) {
        return arena_printf(arena, "you may not read the topic %.*s",
                            STR_ARG(item->view.source));
    }
    return item->view.wanted->view->where.needs_reader
               ? STR_LIT("they depend on the reader")
               : STR_NULL;
}

/* Whether the view has legacy fields after the plan. */
static bool matches_has_legacy_fields(const struct plan_look *look,
                                      const struct plan_item *item)
{
    const struct topic *now = topics_find(&look->state.topics, item->name);

    return look->state.schema_version < FIELDS_LEVEL ||
           (now != NULL && now->has_legacy_fields &&
            str_eq(item->definition, item->definition_now));
}

void plan_matches_count(const struct plan_look *look,
                        const struct principal *caller,
                        const struct look_topic *used, size_t views,
                        struct plan_item *item, struct arena *arena)
{
    const struct topic *now = topics_find(&look->state.topics, item->name);
    struct plan_matches *out = ARENA_NEW(arena, struct plan_matches);
    struct matches_job job = {.sample = plan_sample_begin(look, used),
                              .view = *item->view.wanted->view,
                              .paths = plan_paths_of(look, item, arena),
                              .out = out};

    topic_view_set_legacy_fields(&job.view,
                                 matches_has_legacy_fields(look, item));
    job.compares_legacy = job.view.has_legacy_fields
                              ? look->watch_paths != NULL
                              : now != NULL && now->has_legacy_fields;
    job.view.stops_on_error = false; /* so that all failures are counted */
    out->unknown = matches_refusal(caller, look, item, arena);
    if (str_is_null(out->unknown) && job.sample.records > 0 &&
        matches_open_source(&job, arena) && matches_open_own(&job, item)) {
        plan_sample_read(&job.sample, views, matches_take_batch, &job);
        if (out->differs_as_legacy && !job.view.has_legacy_fields &&
            item->reveals.len == 0) {
            item->reveals = STR_LIT("it begins to find names with dots and "
                                    "schemas in headers, so it may show more");
        }
    }
    if (job.sample.why.text[0] != '\0') {
        out->unknown = arena_printf(arena, "a plugin does not run here: %s",
                                    job.sample.why.text);
    }
    if (out->records > 0 || !str_is_null(out->unknown)) {
        item->view.matches = out;
    }
    if (str_is_null(out->unknown)) {
        plan_paths_warn(&job.paths, out->records, item, arena);
        for (int32_t i = 0; i < job.own.count; i++) {
            /* A view's on_fetch() counts as a mask. */
            plan_errors_warn(&job.own.plugins[i], false, item, arena);
            plan_paths_warn_of_plugin(&job.own.plugins[i], out->records, item,
                                      arena);
        }
    }
    if (job.has_tombstones && job.view.lacks_choice) {
        item->kind = PLAN_ERROR;
        item->why = STR_LIT("its source has tombstones, " TOPIC_VIEW_CHOICE);
    }
    matches_close(&job.source);
    matches_close(&job.own);
    plan_sample_end(&job.sample);
}

/* Loads a view as it is after the plan. */
static bool matches_open_view(struct matches_job *job, struct str name,
                              struct arena *arena)
{
    const struct plan_look *look = job->sample.look;
    const struct settings_view *wanted =
        settings_find_view(look->settings, name);
    const struct topic *now = topics_find(&look->state.topics, name);
    bool is_open = false;

    job->sample.context.topic = name;
    job->own.context = job->sample.context;
    if (wanted != NULL && wanted->serializers != NULL) {
        job->view = *wanted->view;
        is_open = matches_open_declared(job, &job->own, wanted->serializers);
    } else if (now != NULL && view_read_topic(now) != NULL) {
        job->view = *view_read_topic(now);
        is_open = matches_open_stored(job, &job->own, now->serializers, arena);
    }
    job->sample.context = job->source.context;
    return is_open;
}

static void matches_feed_records(struct matches_job *job,
                                 const struct render_filtered *shown)
{
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, &shown->header, shown->payload);
    while (plan_sample_goes_on(&job->sample) &&
           record_iter_next(&iter, &record)) {
        struct processor_input input = {
            .record = &record,
            .partition = job->sample.partition,
            .offset = shown->header.base_offset + record.offset_delta,
            .timestamp_ms = record_timestamp(&shown->header, &record)};

        job->sample.is_over = !job->feed->take(job->feed, &input);
    }
}

/* peek's each_batch */
static bool matches_feed_batch(void *arg, const struct batch_header *stored,
                               struct str payload)
{
    struct matches_job *job = arg;
    struct render_filter filter = {
        .view = &job->view,
        .reader =
            condition_reader_of(job->feed->user.name, job->feed->user.roles,
                                job->feed->user.roles_count),
        .decoder = job->sample.context.decoder,
        .source = matches_input(job, &job->source),
        .own = matches_input(job, &job->own),
        .keeps_failures = str_is_null(job->view.from),
        .form = RENDER_VERDICTS,
        .last_try_offset = -1};
    struct batch_header header = *stored;
    struct render_filtered shown;
    struct arena arena = {0};
    struct str batch;

    filter.source.may_stop = filter.source.needs_values = true;
    for (int32_t i = 0; i < job->source.count; i++) {
        struct attachment settings = {.stage = ATTACHMENT_SERIALIZER};

        if (!attachment_read_words(&job->source.plugins[i].words, &settings,
                                   NULL)) {
            job->source.members[i].on_error =
                policy_member(&settings, true).on_error;
        }
    }
    if (plan_sample_add_codec(&job->sample, stored, &filter.source) &&
        plan_sample_cut(&job->sample, &header, payload, &arena, &batch)) {
        enum err err = render_filter(&filter, batch, &header, &arena, &shown);

        if (!err && shown.shown_count > 0) {
            matches_feed_records(job, &shown);
        }
        job->sample.is_over |= err || shown.halt != CHAIN_HALT_NONE;
    }
    arena_reset(&arena);
    return plan_sample_goes_on(&job->sample);
}

void plan_matches_feed(struct look_feed *feed, const struct look_topic *used,
                       struct str name)
{
    struct matches_job job = {.sample = plan_sample_begin(feed->look, used),
                              .view = {.has_tombstones = true},
                              .feed = feed};
    struct arena arena = {0};
    bool is_open;

    job.sample.context.client_id = feed->client_id;
    job.sample.context.principal = feed->user.name;
    job.sample.context.roles = feed->user.roles;
    job.sample.context.roles_count = feed->user.roles_count;
    is_open = matches_open_source(&job, &arena) &&
              (str_eq(name, used->topic->name) ||
               matches_open_view(&job, name, &arena));
    if (is_open) {
        plan_sample_read(&job.sample, feed->shares, matches_feed_batch, &job);
    }
    feed->lacks_older = job.sample.lacks_older;
    feed->has_gaps = !is_open || job.sample.has_gaps;
    feed->why = job.sample.why;
    matches_close(&job.source);
    matches_close(&job.own);
    plan_sample_end(&job.sample);
    arena_reset(&arena);
}
