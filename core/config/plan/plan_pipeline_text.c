/* plan_pipeline_text.c - the changes of a pipeline, in words. */
#include "config/plan/plan_text.h"

#include "base/units.h"
#include "config/plan/plan_private.h"
#include "plugin/lua/value.h"

#include <inttypes.h>

/* Appends "LABEL TEXT" to a list. */
static struct str plan_append(struct str list, const char *label,
                              struct str text, struct arena *arena)
{
    return arena_printf(arena, "%s%s%s %.*s", list.ptr,
                        list.len > 0 ? ", " : "", label, STR_ARG(text));
}

/* "a + b", or "none" */
static struct str plan_names_text(const struct str *names, int32_t count,
                                  struct arena *arena)
{
    struct str text = count == 0 ? STR_LIT("none") : names[0];

    for (int32_t i = 1; i < count; i++) {
        text = arena_printf(arena, "%s + %s", text.ptr, names[i].ptr);
    }
    return text;
}

static const char *const plan_pipeline_keys[] = {
    "from", "to", "lookup", "open", "start", "paused", "memory"};

/* out: a value for each key. An empty definition gives the defaults. */
static void plan_pipeline_values(struct str definition, struct arena *arena,
                                 struct str *out)
{
    struct pipeline p;
    bool is_valid = pipeline_read(STR_NULL, definition, arena, &p);

    *out++ = is_valid ? plan_names_text(p.sources, p.sources_count, arena)
                      : STR_LIT("");
    *out++ = is_valid ? plan_names_text(p.targets, p.targets_count, arena)
                      : STR_LIT("");
    *out++ = plan_names_text(p.lookups, is_valid ? p.lookups_count : 0, arena);
    *out++ = plan_names_text(p.open, is_valid ? p.open_count : 0, arena);
    *out++ = str_of(p.starts_at_end ? "end" : "first");
    *out++ = str_of(p.is_paused ? "true" : "false");
    *out = str_of(units_size_text(arena, p.memory_bytes));
}

struct str plan_pipeline_text(struct str before, struct str after,
                              struct arena *arena)
{
    struct str from[ARRAY_COUNT(plan_pipeline_keys)];
    struct str to[ARRAY_COUNT(plan_pipeline_keys)];
    struct str text = STR_LIT("");

    plan_pipeline_values(str_is_null(before) ? text : before, arena, from);
    plan_pipeline_values(after, arena, to);
    for (size_t i = 0; i < ARRAY_COUNT(plan_pipeline_keys); i++) {
        if (!str_eq(from[i], to[i])) {
            text = plan_append(
                text, plan_pipeline_keys[i],
                str_is_null(before)
                    ? to[i]
                    : arena_printf(arena, "%s -> %s", from[i].ptr, to[i].ptr),
                arena);
        }
    }
    return text;
}

/* Appends ", 3 LABEL", unless the count is 0. */
static struct str plan_append_count(struct str text, int32_t count,
                                    const char *label, struct arena *arena)
{
    return count == 0
               ? text
               : arena_printf(arena, "%s, %d %s", text.ptr, count, label);
}

/* "tried on the last 3 records: 2 to items, 0 to large, 1 failed" */
static struct str plan_run_text(const struct plan_run *run,
                                const struct pipeline *pipeline,
                                struct arena *arena)
{
    struct str text;

    if (!str_is_null(run->unknown)) {
        return arena_printf(arena, "not tried: %s",
                            value_escape(arena, run->unknown).ptr);
    }
    text = arena_printf(arena, "tried on the last %d record%s%s%s%s",
                        run->records, run->records == 1 ? "" : "s",
                        run->lacks_state ? ", from an empty state" : "",
                        run->lacks_rows ? ", with incomplete lookups" : "",
                        run->lacks_timers ? ", with only some timers" : "");
    for (int32_t i = 0; i < pipeline->targets_count; i++) {
        text = arena_printf(arena, "%s%s %" PRId64 " to %s", text.ptr,
                            i == 0 ? ":" : ",", run->emitted[i],
                            pipeline->targets[i].ptr);
    }
    text = plan_append_count(text, run->dead_letters, "to its dead letters",
                             arena);
    text = plan_append_count(text, run->undecided, "undecided", arena);
    text = plan_append_count(text, run->failed, "failed", arena);
    return run->failed == 0 || run->has_warned
               ? text
               : arena_printf(arena, "%s, first at %s", text.ptr,
                              value_escape(arena, run->error).ptr);
}

struct str plan_pipeline_item_text(const struct plan_item *item,
                                   struct arena *arena)
{
    const struct pipeline *wanted = item->pipeline.wanted->pipeline;
    const struct attachment *now = lineup_at(item->lineup_now, 0);
    struct str text =
        plan_pipeline_text(item->definition_now, item->definition, arena);

    if (item->plugins_count > 0) {
        text = plan_append(text, "processor", plan_plugin_text(item, arena),
                           arena);
    }
    if (now != NULL && pipeline_has_state(wanted) &&
        (now->flags & ATTACHMENT_HAS_STATE) != 0 &&
        !str_eq(now->plugin, wanted->processor.plugin)) {
        text = arena_printf(arena, "%s; keeps the state of %s", text.ptr,
                            now->plugin.ptr);
    }
    if (item->why.len > 0) {
        text = arena_printf(arena, "%s%s%s", text.ptr, text.len > 0 ? "; " : "",
                            item->why.ptr);
    } else if (item->pipeline.backlog >= 0) {
        text = arena_printf(
            arena, "%s; reads a backlog of %" PRId64 " record%s", text.ptr,
            item->pipeline.backlog, item->pipeline.backlog == 1 ? "" : "s");
    }
    if (item->pipeline.committed_count > 0) {
        text =
            arena_printf(arena, "%s%ssets " TOPIC_COMMITTED_ONLY " on %s",
                         text.ptr, text.len > 0 ? "; " : "",
                         plan_names_text(item->pipeline.committed,
                                         item->pipeline.committed_count, arena)
                             .ptr);
    }
    if (item->pipeline.run != NULL) {
        text =
            arena_printf(arena, "%s; %s", text.ptr,
                         plan_run_text(item->pipeline.run, wanted, arena).ptr);
    }
    return text;
}
