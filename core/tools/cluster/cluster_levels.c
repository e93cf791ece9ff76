/* cluster_levels.c - see cluster_levels.h. */
#include "tools/cluster/cluster_levels.h"

#include "base/jsonwrite.h"
#include "tools/client/ask.h"

#include <stdio.h>

/* A reason to hold back the level. */
struct levels_reason {
    const char *name;
    const char *text; /* follows "broker N" */
    const char *remedy;
};

static const struct levels_reason levels_reasons[] = {
    {"program", "runs an older version", "upgrade it"},
    {"absent", "is not running, or does not answer",
     "start it with the new version, or remove it with `tidemark cluster "
     "leave`"},
    {"setting", "sets cluster.max_feature_level",
     "when no broker needs to go back, remove the setting and restart it"},
};

static void levels_take(void *arg, const struct jsontree *row, struct str text)
{
    struct cluster_levels *levels = arg;

    (void)text;
    if (levels->count < CLUSTER_MEMBERS_MAX) {
        levels->brokers[levels->count++] = (struct cluster_level){
            .id = (int32_t)jsontree_number(row, "id"),
            .supported = (int32_t)jsontree_number(row, "supported_level"),
            .version =
                arena_str(levels->arena, jsontree_member(row, "version")->text),
            .hold =
                arena_str(levels->arena, jsontree_member(row, "hold")->text)};
    }
}

struct cluster_levels cluster_levels_read(struct cluster_view *view)
{
    struct cluster_levels levels = {
        .arena = &view->arena,
        .level = view->state.schema_version,
        .brokers = arena_array(&view->arena, CLUSTER_MEMBERS_MAX,
                               sizeof(struct cluster_level))};

    if (view->is_running) {
        (void)!ask(view->folder, STR_LIT("{\"verb\":\"cluster.levels\"}"),
                   levels_take, &levels, NULL);
    }
    return levels;
}

struct cluster_level cluster_levels_find(const struct cluster_levels *levels,
                                         int32_t id)
{
    for (int32_t i = 0; i < levels->count; i++) {
        if (levels->brokers[i].id == id) {
            return levels->brokers[i];
        }
    }
    return (struct cluster_level){.id = id, .supported = -1};
}

static bool levels_could_rise(const struct cluster_levels *levels)
{
    for (int32_t i = 0; i < levels->count; i++) {
        if (levels->brokers[i].supported > levels->level) {
            return true;
        }
    }
    return false;
}

/* NULL: the broker does not hold back the level. */
static const struct levels_reason *
levels_reason_of(const struct cluster_level *broker)
{
    for (size_t i = 0; i < ARRAY_COUNT(levels_reasons); i++) {
        if (str_eq(broker->hold, str_of(levels_reasons[i].name))) {
            return &levels_reasons[i];
        }
    }
    return NULL;
}

void cluster_levels_print_holds(const struct cluster_levels *levels,
                                bool is_json)
{
    int32_t count = levels_could_rise(levels) ? levels->count : 0;
    bool has_printed = false;

    for (int32_t i = 0; i < count; i++) {
        const struct cluster_level *broker = &levels->brokers[i];
        const struct levels_reason *reason = levels_reason_of(broker);

        if (reason != NULL && is_json) {
            JSON_ROW(stdout, JSON_WORD("kind", "level_hold"),
                     JSON_NUMBER("broker", broker->id),
                     JSON_WORD("reason", reason->name),
                     JSON_WORD("remedy", reason->remedy));
        } else if (reason != NULL) {
            printf("The feature level stays at %d, because broker %d %s.\n"
                   "  -> %s\n",
                   levels->level, broker->id, reason->text, reason->remedy);
            has_printed = true;
        }
    }
    if (has_printed) {
        fputc('\n', stdout);
    }
}
