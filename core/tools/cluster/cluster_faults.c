/* cluster_faults.c - see cluster_faults.h. */
#include "tools/cluster/cluster_faults.h"

#include "tools/client/ask.h"
#include "base/jsonwrite.h"
#include "base/map.h"
#include <string.h>

struct faults {
    struct cluster_view *view;
    int32_t broker; /* that is being asked */
    bool is_live;   /* that broker */
    bool has_full_disk;
    struct map seen; /* texts */
    struct cluster_problem *first;
    struct cluster_problem **end;
};

bool cluster_faults_is_hindrance(const struct cluster_problem *problem)
{
    return str_eq(problem->kind, STR_LIT("disk")) ||
           str_eq(problem->kind, STR_LIT("stall"));
}

static void faults_add(struct faults *faults, struct cluster_problem problem)
{
    if (!faults->is_live && !cluster_faults_is_hindrance(&problem)) {
        return;
    }
    faults->has_full_disk |= str_eq(problem.cause, STR_LIT("full"));
    if (map_find(&faults->seen, problem.text) == NULL) {
        *faults->end = ARENA_NEW(&faults->view->arena, struct cluster_problem);
        **faults->end = problem;
        map_put(&faults->seen, problem.text, *faults->end);
        faults->end = &(*faults->end)->next;
    }
}

static struct str faults_text(const struct faults *faults,
                              const struct jsontree *row, const char *name)
{
    const struct jsontree *member = jsontree_member(row, name);

    return member->kind == JSONTREE_NULL
               ? STR_NULL
               : arena_str(&faults->view->arena, member->text);
}

static void faults_take(void *arg, const struct jsontree *row, struct str text)
{
    struct faults *faults = arg;

    (void)text;
    faults_add(
        faults,
        (struct cluster_problem){
            .text = faults_text(faults, row, "text"),
            .remedy = faults_text(faults, row, "remedy"),
            .kind = faults_text(faults, row, "problem"),
            .cause = faults_text(faults, row, "cause"),
            .topic = faults_text(faults, row, "topic"),
            .partition = (int32_t)jsontree_number(row, "partition"),
            .broker = faults->broker,
            .other_broker = (int32_t)jsontree_number(row, "other_broker"),
            .first_offset = jsontree_number(row, "first_offset"),
            .last_offset = jsontree_number(row, "last_offset"),
            .is_fatal = jsontree_member(row, "fatal")->whole != 0});
}

/* An older version has no such verb; the status names it with the levels. */
static void faults_ask(struct faults *faults, int32_t broker)
{
    struct arena *arena = &faults->view->arena;
    struct why why;
    enum err err;

    faults->broker = broker;
    err = ask(faults->view->folder,
              JSON_PRINT(arena, JSON_WORD("verb", "live.problems"),
                         JSON_NUMBER("broker", broker)),
              faults_take, faults, &why);
    if (err && err != ERR_UNKNOWN_VERB) {
        faults_add(
            faults,
            (struct cluster_problem){
                .text = arena_printf(
                    arena, "broker %d did not report the state of its files",
                    broker),
                .remedy = STR_LIT(
                    "ask again; if it still does not answer, "
                    "it may be stalled: check its disk, its CPU and its log"),
                .kind = STR_LIT("unknown"),
                .broker = broker,
                .first_offset = -1,
                .last_offset = -1});
    }
}

/* One full disk also holds transactions open on the other brokers. */
static void faults_drop_old_transactions(struct cluster_problem **at)
{
    while (*at != NULL) {
        if (str_eq((*at)->cause, STR_LIT("old"))) {
            *at = (*at)->next;
        } else {
            at = &(*at)->next;
        }
    }
}

struct cluster_problem *cluster_faults_read(struct cluster_view *view)
{
    const struct brokers *brokers = view->state.brokers;
    struct faults faults = {.view = view, .end = &faults.first};

    for (int32_t i = 0; view->is_running && i < brokers->count; i++) {
        const struct broker *broker = &brokers->items[i];

        faults.is_live =
            broker->id == view->self ||
            (view->controller >= 0 && broker->state == BROKER_LIVE);
        if (faults.is_live ||
            cluster_view_member(view, broker->id).is_reachable) {
            faults_ask(&faults, broker->id);
        }
    }
    if (faults.has_full_disk) {
        faults_drop_old_transactions(&faults.first);
    }
    map_fini(&faults.seen);
    return faults.first;
}
