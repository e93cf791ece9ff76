/* plan_processor.c - tries a pipeline's processor on the latest records.
 *
 * The trial has an empty state, and perhaps only a part of a lookup. A call
 * that depends on either may go better in the worker, so its failure gives no
 * warning. */
#include "config/trial/plan_look_private.h"

#include "base/array.h"
#include "config/trial/plan_formats.h"
#include "config/plan/exposure_core.h"
#include "config/trial/plan_unmatched.h"
#include "config/plan/plan_private.h"
#include "plugin/host/processor.h"
#include "plugin/host/stray_core.h"
#include "plugin/lua/watchdog.h"
#include "plugin/tm/lookup_table.h"
#include "plugin/tm/sites.h"

enum {
    PROBE_STATE_BYTES = 16 << 20,
    PROBE_LOOKUPS_BYTES = 32 << 20,
    PROBE_TIMERS_NS = 500 * 1000 * 1000, /* of all pipelines */
};

/* The faults of some calls. Each text is of the first call that had one. */
struct probe_faults {
    int32_t failed;
    int32_t failed_timers;
    bool is_over_limit;
    bool is_quotable; /* the error is a fixed text of tm.emit */
    const char *lacking_list;
    struct str error;
};

/* Finds the records that a backlog's clock would have passed. */
struct probe_order {
    int32_t partition;
    int64_t *times; /* of its records so far */
    int64_t *dues;  /* the times that they have asked about; 0: none */
    size_t times_count;
    size_t dues_count;
    struct arena arena; /* of these */
    int32_t late;
    int64_t behind_ms; /* the largest gap between a late record and the clock */
};

struct probe {
    const struct pipeline *pipeline;
    struct look_feed feed;
    struct look_plugin plugin;
    bool is_stopped;    /* the trial must end */
    bool lacks_records; /* of a source */
    struct processor *processor;
    struct processor_target targets[PIPELINE_TARGETS_MAX];
    struct processor_lookup lookups[PIPELINE_LOOKUPS_MAX];
    struct target_format formats[PIPELINE_TARGETS_MAX];
    struct lookup_table *loading; /* the lookup that is being read */
    unsigned partial_lookups;     /* a bit for each */
    struct unmatched_side source_sides[PIPELINE_SOURCES_MAX];
    struct unmatched_side lookup_sides[PIPELINE_LOOKUPS_MAX];
    struct unmatched_side *side; /* of the topic that is being read */
    struct decoder decoder;      /* the same */
    struct state_store *state;
    size_t state_bytes_max; /* with the shares of the sources so far */
    struct probe_order order;
    struct str letter_reason; /* the first */
    struct probe_faults certain;
    struct probe_faults if_whole; /* these count if the state is the worker's */
    int32_t failures;             /* of all calls */
    bool may_quote;
    struct plan_run *out;
    struct arena *arena;
};

static bool probe_is_target(const struct pipeline *pipeline, struct str topic)
{
    for (int32_t i = 0; i < pipeline->targets_count; i++) {
        if (str_eq(pipeline->targets[i], topic)) {
            return true;
        }
    }
    return false;
}

/* A pipeline without a processor is tried only for such a target. */
static bool probe_has_registered_target(const struct plan_look *look,
                                        const struct pipeline *pipeline)
{
    struct arena arena = {0};
    bool needs_id = false;

    for (int32_t i = 0; !needs_id && i < pipeline->targets_count; i++) {
        needs_id = plan_formats_of(look, pipeline->targets[i], &arena).needs_id;
    }
    arena_reset(&arena);
    return needs_id;
}

bool plan_processor_is_tried(const struct plan_look *look,
                             const struct plan_item *item)
{
    const struct pipeline *wanted;
    const struct pipeline *now;
    bool differs;

    if (item->kind != PLAN_PIPELINE ||
        (item->pipeline.wanted->processor->count == 0 &&
         !probe_has_registered_target(look, item->pipeline.wanted->pipeline))) {
        return false;
    }
    wanted = item->pipeline.wanted->pipeline;
    now = pipelines_find(look->state.topics.pipelines, item->name);
    differs = now == NULL || item->plugins_count > 0 ||
              now->sources_count != wanted->sources_count ||
              now->targets_count != wanted->targets_count ||
              now->lookups_count != wanted->lookups_count;
    for (int32_t i = 0; !differs && !str_is_null(pipeline_topic_at(now, i));
         i++) {
        differs =
            !str_eq(pipeline_topic_at(now, i), pipeline_topic_at(wanted, i));
    }
    return differs;
}

/* Warns of removed topics that the script's text names, because no sampled
 * record may reach that call. Returns whether it has warned. */
static bool probe_warn_of_removed(const struct pipeline *now, bool is_lookup,
                                  struct plan_item *item, struct arena *arena)
{
    const struct settings_pipeline *wanted = item->pipeline.wanted;
    const struct settings_plugin *plugin = wanted->processor->items;
    int32_t count = is_lookup ? now->lookups_count : now->targets_count;
    size_t before = item->warnings_count;
    struct sites sites = {0};
    struct map named = {0};

    for (int32_t i = 0; i < plugin->spec.files_count; i++) {
        sites_add(&sites, plugin->files[i].name, plugin->files[i].text, arena);
    }
    sites_list_topics(&sites, is_lookup, plugin->spec.options, &named);
    for (int32_t i = 0; i < count; i++) {
        struct str topic = is_lookup ? now->lookups[i] : now->targets[i];
        bool stays = is_lookup ? pipeline_looks_up(wanted->pipeline, topic)
                               : probe_is_target(wanted->pipeline, topic);

        if (!stays && map_find(&named, topic) != NULL) {
            plan_warn(arena, item,
                      arena_printf(arena,
                                   "the script still uses \"%s\": keep it in "
                                   "`%s`, or remove it from the script",
                                   topic.ptr, is_lookup ? "lookup" : "to"));
        }
    }
    map_fini(&named);
    return item->warnings_count > before;
}

static void probe_add_faults(struct probe *probe, struct probe_faults *faults,
                             const struct processor_result *result,
                             bool is_timer, bool is_in_doubt)
{
    const struct processor_notes *notes = &result->notes;

    if (result->outcome != PROCESSOR_DONE &&
        (!is_in_doubt || notes->lacking_list != NULL)) {
        if (faults->failed++ == 0) {
            faults->error = arena_str(probe->arena, result->reason);
            faults->is_quotable = str_eq(result->reason, notes->missing_value);
        }
        if (faults->lacking_list == NULL) {
            faults->lacking_list = notes->lacking_list;
        }
        faults->failed_timers += is_timer;
        faults->is_over_limit |= result->outcome == PROCESSOR_OVER_LIMIT;
    }
}

/* Counts one call. False: the trial must end. */
static bool probe_count(struct probe *probe,
                        const struct processor_result *result, bool is_timer)
{
    bool lacks_row =
        (result->notes.missed_lookups & probe->partial_lookups) != 0;
    struct store_entry change;

    if (result->outcome == PROCESSOR_DEAD_LETTER) {
        if (probe->out->dead_letters++ == 0) {
            probe->letter_reason = arena_str(probe->arena, result->reason);
        }
    } else {
        probe->failures += result->outcome != PROCESSOR_DONE;
        probe_add_faults(probe, &probe->if_whole, result, is_timer, lacks_row);
        probe_add_faults(probe, &probe->certain, result, is_timer,
                         lacks_row || is_timer || result->notes.has_read_state);
    }
    for (int32_t i = 0; i < probe->pipeline->lookups_count; i++) {
        struct unmatched_side *side = &probe->lookup_sides[i];

        side->calls += (result->notes.missed_lookups & 1U << i) != 0;
        side->has_match |= (result->notes.found_lookups & 1U << i) != 0;
    }
    for (int32_t i = 0; i < result->emits_count; i++) {
        const struct batch_record *emit = &result->emits[i].record;
        const struct record record = {.key = emit->key,
                                      .value = emit->value,
                                      .headers = emit->headers_encoded,
                                      .headers_count = emit->headers_count};

        probe->out->emitted[result->emits[i].target]++;
        plan_formats_count(&probe->formats[result->emits[i].target], &record);
    }
    while (store_take_change(probe->state, &change)) {
        /* This frees the deleted keys. */
    }
    return store_bytes(probe->state) <= PROBE_STATE_BYTES &&
           result->outcome != PROCESSOR_OVER_LIMIT &&
           (result->timeouts == 0 || result->outcome != PROCESSOR_FAILED);
}

/* Judges the records of one partition, and forgets them. */
static void probe_check_order(struct probe_order *order)
{
    size_t count = order->times_count;
    int64_t newest_ms = 0;

    for (size_t i = 0; i < count; i++) {
        if (order->dues[i] > 0 && order->dues[i] <= newest_ms) {
            order->late++;
            order->behind_ms =
                MAX(order->behind_ms, newest_ms - order->times[i]);
        }
        if (stray_is_new_time(newest_ms, order->times + i, count - i)) {
            newest_ms = order->times[i];
        }
    }
    arena_reset(&order->arena);
    *order = (struct probe_order){.late = order->late,
                                  .behind_ms = order->behind_ms};
}

static void probe_note_order(struct probe_order *order,
                             const struct processor_input *input,
                             int64_t due_ms)
{
    if (input->partition != order->partition) {
        probe_check_order(order);
        order->partition = input->partition;
    }
    *ARRAY_PUSH_LEAN(&order->arena, order->times, order->times_count) =
        input->timestamp_ms;
    *ARRAY_PUSH_LEAN(&order->arena, order->dues, order->dues_count) = due_ms;
}

static bool probe_take_record(struct look_feed *feed,
                              const struct processor_input *input)
{
    struct probe *probe = container_of(feed, struct probe, feed);
    struct processor_result result;

    probe->out->records++;
    result = processor_on_record(probe->processor, input);
    probe->side->calls += result.outcome == PROCESSOR_DONE;
    unmatched_see_key(probe->side, &probe->decoder, input->record,
                      probe->arena);
    probe_note_order(
        &probe->order, input,
        result.notes.asked_due_ms > 0
            ? processor_due_ms(probe->processor, result.notes.asked_due_ms)
            : 0);
    for (int32_t i = 0; i < result.emits_count; i++) {
        probe->out->keeps_times[result.emits[i].target] |=
            result.emits[i].record.timestamp <= input->timestamp_ms;
    }
    probe->is_stopped = !probe_count(probe, &result, false);
    return !probe->is_stopped &&
           store_bytes(probe->state) <= probe->state_bytes_max;
}

static bool probe_take_copy(struct look_feed *feed,
                            const struct processor_input *input)
{
    struct probe *probe = container_of(feed, struct probe, feed);

    for (int32_t i = 0; i < probe->pipeline->targets_count; i++) {
        plan_formats_count(&probe->formats[i], input->record);
    }
    return true;
}

/* on_due may set new timers for ever, so only one runs for each entry. A join
 * keeps several records in an entry, so it gets one more for each record. */
static void probe_run_timers(struct probe *probe)
{
    int64_t end_ns =
        watchdog_cpu_ns() + PROBE_TIMERS_NS / (int64_t)probe->feed.shares;
    size_t left =
        store_count(probe->state) +
        (pipeline_asks_late(probe->pipeline) ? (size_t)probe->out->records : 0);
    bool goes_on = (plugin_program_manifest(probe->plugin.program)->hooks &
                    PLUGIN_BIT(PLUGIN_ON_DUE)) != 0;
    struct store_entry due;

    while (goes_on && left-- > 0 && watchdog_cpu_ns() < end_ns &&
           store_first_due(probe->state, &due)) {
        struct arena arena = {0};
        struct store_entry deleted = {.key = arena_str(&arena, due.key)};
        struct processor_result result = processor_on_due(
            probe->processor, processor_due_ms(probe->processor, due.due_ms));

        probe->out->timers++;
        goes_on = probe_count(probe, &result, true);
        if (result.outcome != PROCESSOR_DONE) {
            store_load(probe->state, &deleted);
        }
        arena_reset(&arena);
    }
    probe->out->lacks_timers = goes_on && watchdog_cpu_ns() >= end_ns &&
                               store_first_due(probe->state, &due);
}

static bool probe_take_row(struct look_feed *feed,
                           const struct processor_input *input)
{
    struct probe *probe = container_of(feed, struct probe, feed);

    if (!str_is_null(input->record->key)) {
        unmatched_see_key(probe->side, &probe->loading->decoder, input->record,
                          probe->arena);
        lookup_table_load(
            probe->loading,
            &(struct lookup_row){input->record->key, input->record->value,
                                 input->partition, input->timestamp_ms,
                                 input->record->headers});
    }
    return lookup_table_bytes(probe->loading) <=
           (size_t)(PROBE_LOOKUPS_BYTES / probe->pipeline->lookups_count);
}

/* used: NULL if the topic does not exist yet. */
static void probe_load_lookup(struct probe *probe, int32_t place,
                              const struct look_topic *used)
{
    struct str name = probe->pipeline->lookups[place];
    struct look_feed *feed = &probe->feed;
    struct decoder decoder = plan_look_decoder(feed->look, name);
    bool is_partial = false;

    probe->loading = lookup_table_new(decoder);
    probe->side = &probe->lookup_sides[place];
    probe->side->topic = name;
    if (used != NULL) {
        feed->take = probe_take_row;
        plan_matches_feed(feed, used, name);
        is_partial = feed->lacks_older || feed->has_gaps;
        if (feed->has_gaps) { /* its rows may be outdated */
            lookup_table_free(probe->loading);
            probe->loading = lookup_table_new(decoder);
        }
    }
    lookup_table_settle(probe->loading);
    /* People fill a new lookup before the records come that need it. */
    if (lookup_table_bytes(probe->loading) == 0) {
        is_partial |=
            probe->pipeline->starts_at_end || probe->pipeline->is_paused;
    }
    probe->partial_lookups |= (unsigned)is_partial << place;
    probe->lookups[place] = (struct processor_lookup){name, probe->loading};
}

/* The partitions of a topic after the plan; 0: unknown. */
static int32_t probe_count_partitions(const struct plan_look *look,
                                      struct str name)
{
    const struct settings_topic *wanted =
        settings_find_topic(look->settings, name);
    const struct topic *now = topics_find(&look->state.topics, name);
    int32_t count = now == NULL ? 0 : now->partitions_count;

    return wanted == NULL ? count : MAX(count, wanted->partitions);
}

/* False: see sample->why. */
static bool probe_open(struct probe *probe, struct look_sample *sample,
                       const struct settings_plugin *plugin)
{
    const struct pipeline *pipeline = probe->pipeline;
    struct processor_options options = {
        .context = &sample->context,
        .targets = probe->targets,
        .lookups = probe->lookups,
        .targets_count = pipeline->targets_count,
        .lookups_count = pipeline->lookups_count,
        .state = probe->state,
        .memory_bytes = (size_t)2 * (PROBE_STATE_BYTES + PROBE_LOOKUPS_BYTES)};

    for (int32_t i = 0; i < pipeline->targets_count; i++) {
        probe->targets[i] = (struct processor_target){
            pipeline->targets[i],
            probe_count_partitions(sample->look, pipeline->targets[i])};
    }
    sample->context.topic = pipeline->sources[0];
    sample->pipeline = settings_topics_of(pipeline);
    sample->context.principal = probe->feed.user.name;
    if (!plan_sample_open(
            sample, plugin,
            probe_count_partitions(sample->look, sample->used->topic->name),
            &probe->plugin)) {
        return false;
    }
    options.program = probe->plugin.program;
    return processor_open(&options, &probe->processor, &sample->why) ==
           ERR_NONE;
}

/* Whether the worker would build its state from just the sampled records. */
static bool probe_has_whole_state(const struct probe *probe)
{
    const struct state *state = &probe->feed.look->state;
    struct str topic = arena_printf(probe->arena, "%s" PIPELINE_STATE_SUFFIX,
                                    probe->pipeline->name.ptr);

    return !probe->lacks_records && probe->partial_lookups == 0 &&
           !probe->pipeline->starts_at_end && !probe->pipeline->is_paused &&
           topics_find(&state->topics, topic) == NULL &&
           offsets_find_group(&state->offsets, probe->feed.client_id) == NULL;
}

/* NULL: there are no failures, or on_error is meant for them. */
static const char *probe_find_remedy(const struct probe *probe,
                                     const struct probe_faults *faults,
                                     bool stops)
{
    if (faults->lacking_list != NULL) {
        return arena_printf(probe->arena,
                            "the script names a topic that is not in `%s`: add "
                            "it, or correct the script",
                            faults->lacking_list)
            .ptr;
    }
    if (faults->is_over_limit) {
        return "the pipeline would stop: correct the script";
    }
    if (faults->failed - faults->failed_timers == probe->out->records) {
        return "check `from`, or correct the script";
    }
    return stops && faults->failed > 0
               ? "the pipeline would stop: correct the script, or set on_error "
                 "= \"dead_letter\" beside its name"
               : NULL;
}

/* Warns of records that a join or a window would leave out of its results. */
static void probe_warn_of_lacking(const struct probe *probe,
                                  struct plan_item *item)
{
    const struct plan_run *out = probe->out;
    struct arena *arena = probe->arena;

    if (probe->order.late > 0 && !probe->pipeline->starts_at_end) {
        plan_warn(
            arena, item,
            arena_printf(arena,
                         "%d of the last %d records follow newer ones in their "
                         "partition, by up to %lld s, so they may be late and "
                         "miss their results: "
                         "raise `grace`, or load the history in the order of "
                         "its timestamps",
                         probe->order.late, out->records,
                         (long long)(probe->order.behind_ms + 999) / 1000));
    }
    if (out->dead_letters > 0) {
        plan_warn(
            arena, item,
            arena_printf(arena,
                         "%d of the last %d records would be dead letters, and "
                         "miss their results%s%s",
                         out->dead_letters, out->records,
                         probe->may_quote ? "; the first at " : "",
                         probe->may_quote ? probe->letter_reason.ptr : ""));
    }
}

static void probe_warn_of_unmatched(const struct probe *probe,
                                    struct plan_item *item)
{
    const struct unmatched_join join = {
        .sources = probe->source_sides,
        .is_by_key = probe->plugin.asked.count == 0,
        .is_partial = probe->lacks_records || probe->is_stopped,
        .may_quote = probe->may_quote};

    if (plugin_program_manifest(probe->plugin.program)->nests_sources &&
        probe->pipeline->sources_count == 2 && probe->out->emitted[0] == 0) {
        unmatched_warn_of_join(&join, item, probe->arena);
    }
    for (int32_t i = 0; i < probe->pipeline->lookups_count; i++) {
        if ((probe->partial_lookups & 1U << i) == 0 &&
            lookup_table_bytes(probe->lookups[i].rows) > 0) {
            unmatched_warn_of_lookup(&probe->lookup_sides[i], probe->may_quote,
                                     item, probe->arena);
        }
    }
}

static void probe_report(struct probe *probe, struct plan_item *item,
                         bool has_named_topic)
{
    bool is_whole = probe_has_whole_state(probe);
    const struct probe_faults *faults =
        is_whole ? &probe->if_whole : &probe->certain;
    struct str on_error = probe->plugin.words.on_error;
    bool stops = !str_eq(on_error, STR_LIT("skip")) &&
                 !str_eq(on_error, STR_LIT("dead_letter"));
    const char *remedy = probe_find_remedy(probe, faults, stops);
    struct plan_run *out = probe->out;
    struct arena *arena = probe->arena;
    int32_t calls = out->records + out->timers;

    plan_errors_note(&probe->plugin, faults->error);
    out->error = plan_errors_text(
        &probe->plugin, probe->may_quote || faults->is_quotable, arena);
    out->failed = faults->failed;
    out->undecided = probe->failures - faults->failed;
    out->lacks_state = !is_whole && pipeline_has_state(probe->pipeline);
    out->lacks_rows = probe->partial_lookups != 0;
    if (remedy != NULL && !(has_named_topic && faults->lacking_list != NULL)) {
        out->has_warned = true;
        plan_warn(arena, item,
                  arena_printf(
                      arena,
                      "the processor fails in %d of %d calls, first at %s; %s",
                      out->failed, calls, out->error.ptr, remedy));
    }
    if (pipeline_asks_late(probe->pipeline)) {
        probe_warn_of_lacking(probe, item);
    }
    probe_warn_of_unmatched(probe, item);
    plan_paths_warn_of_plugin(&probe->plugin, out->records, item, arena);
}

/* One source after the other, because timers run only at the end. */
static void probe_feed_sources(struct probe *probe,
                               const struct look_inputs *inputs,
                               struct look_sample *sample)
{
    struct look_feed *feed = &probe->feed;

    for (int32_t i = 0;
         !probe->is_stopped && i < probe->pipeline->sources_count; i++) {
        struct str name = probe->pipeline->sources[i];

        probe->state_bytes_max +=
            (size_t)(PROBE_STATE_BYTES / probe->pipeline->sources_count);
        if (inputs->sources[i] == NULL) {
            continue;
        }
        sample->context.topic = name;
        probe->side = &probe->source_sides[i];
        probe->side->topic = name;
        probe->decoder = sample->context.decoder =
            plan_look_decoder(feed->look, inputs->sources[i]->topic->name);
        plan_matches_feed(feed, inputs->sources[i], name);
        probe_check_order(&probe->order);
        probe->lacks_records |= feed->lacks_older || feed->has_gaps;
        if (feed->why.text[0] != '\0') {
            sample->why = feed->why;
        }
    }
}

/* first: a source that exists. */
static void probe_run(struct probe *probe, const struct look_inputs *inputs,
                      const struct look_topic *first, struct plan_item *item,
                      bool has_named_topic)
{
    struct look_sample sample;

    for (int32_t i = 0; i < probe->pipeline->lookups_count; i++) {
        probe_load_lookup(probe, i, inputs->lookups[i]);
        if (probe->lookups[i].rows->half_deleted > 0) {
            plan_warn(probe->arena, item,
                      arena_printf(probe->arena,
                                   LOOKUP_HALF_DELETED
                                   "; " LOOKUP_HALF_DELETED_REMEDY,
                                   STR_ARG(probe->pipeline->lookups[i])));
        }
    }
    sample = plan_sample_begin(probe->feed.look, first);
    probe->state = store_new();
    probe->feed.take = probe_take_record;
    if (probe_open(probe, &sample, item->pipeline.wanted->processor->items)) {
        probe_feed_sources(probe, inputs, &sample);
        probe_run_timers(probe);
    }
    if (probe->out->records > 0) {
        probe_report(probe, item, has_named_topic);
    } else if (sample.why.text[0] != '\0') {
        probe->out->unknown = arena_printf(
            probe->arena, "a plugin does not run here: %s", sample.why.text);
    }
    processor_close(probe->processor);
    plan_sample_close(&probe->plugin);
    plan_sample_end(&sample);
    store_free(probe->state);
    for (int32_t i = 0; i < probe->pipeline->lookups_count; i++) {
        lookup_table_free(probe->lookups[i].rows);
    }
}

static void probe_run_copy(struct probe *probe,
                           const struct look_inputs *inputs)
{
    probe->feed.take = probe_take_copy;
    for (int32_t i = 0; i < probe->pipeline->sources_count; i++) {
        if (inputs->sources[i] != NULL) {
            plan_matches_feed(&probe->feed, inputs->sources[i],
                              probe->pipeline->sources[i]);
        }
    }
}

/* used: may be NULL. */
static void probe_check_rights(struct probe *probe,
                               const struct principal *caller,
                               const struct look_topic *used)
{
    if (used == NULL) {
        return;
    }
    probe->may_quote &=
        plan_errors_may_quote(probe->feed.look, caller, used->topic);
    if (!plan_look_may_read(probe->feed.look, caller, used->topic->name)) {
        probe->out->unknown =
            arena_printf(probe->arena, "you may not read the topic %.*s",
                         STR_ARG(used->topic->name));
    }
}

static void probe_try(struct probe *probe, const struct principal *caller,
                      const struct look_inputs *inputs, struct plan_item *item,
                      bool has_named_topic)
{
    bool has_script = item->pipeline.wanted->processor->count > 0;
    struct principal user = probe->feed.user;
    const struct look_topic *first = NULL;

    for (int32_t i = 0; first == NULL && i < probe->pipeline->sources_count;
         i++) {
        first = inputs->sources[i];
    }
    if (first == NULL) {
        return;
    }
    for (int32_t i = 0; i < probe->pipeline->lookups_count; i++) {
        probe_check_rights(probe, caller, inputs->lookups[i]);
    }
    for (int32_t i = 0; i < probe->pipeline->sources_count; i++) {
        probe_check_rights(probe, caller, inputs->sources[i]);
    }
    probe->feed.user.roles_count = authorizer_roles(
        inputs->after->auth, &user, probe->arena, &probe->feed.user.roles);
    if (str_is_null(probe->out->unknown) && has_script) {
        probe_run(probe, inputs, first, item, has_named_topic);
    } else if (str_is_null(probe->out->unknown)) {
        probe_run_copy(probe, inputs);
    }
    if (has_script &&
        (probe->out->records > 0 || !str_is_null(probe->out->unknown))) {
        item->pipeline.run = probe->out;
    }
}

void plan_processor_try(const struct plan_look *look,
                        const struct principal *caller,
                        const struct look_inputs *inputs, size_t items,
                        struct plan_item *item, struct arena *arena)
{
    const struct pipeline *wanted = item->pipeline.wanted->pipeline;
    const struct pipeline *now =
        pipelines_find(look->state.topics.pipelines, item->name);
    struct str id =
        arena_printf(arena, PIPELINE_ID_PREFIX "%s", item->name.ptr);
    struct principal user = {.name = arena_printf(arena, "User:%s", id.ptr)};
    struct probe probe = {
        .pipeline = wanted,
        .feed = {.look = look,
                 .client_id = id,
                 .user = user,
                 .shares = items * (size_t)(wanted->sources_count +
                                            wanted->lookups_count)},
        .may_quote = true,
        .out = ARENA_NEW(arena, struct plan_run),
        .arena = arena};
    bool has_named_topic = false;

    if (now != NULL && item->pipeline.wanted->processor->count > 0) {
        has_named_topic = probe_warn_of_removed(now, false, item, arena);
        has_named_topic |= probe_warn_of_removed(now, true, item, arena);
    }
    for (int32_t i = 0; i < wanted->targets_count; i++) {
        probe.formats[i] = plan_formats_of(look, wanted->targets[i], arena);
    }
    probe_try(&probe, caller, inputs, item, has_named_topic);
    for (int32_t i = 0; i < wanted->targets_count; i++) {
        plan_formats_warn(&probe.formats[i], item, arena);
    }
}
