/* tier_claim_verb.c - `tidemark tier claim`: shows the broker's preview, asks,
 * and claims. server/admin/claim_verb.c is the other end. */
#include "base/streams.h"
#include "base/units.h"
#include "tools/cli/print.h"
#include "tools/client/ask.h"
#include "tools/cluster/cluster_verb.h"
#include "tools/cluster/ops_commands.h"

#include <unistd.h>

struct claimer {
    struct cluster_verb job;
    struct arena *arena;
    bool is_bar_shown;
    struct str address;
    struct str action;
    struct str owner;
};

static void claimer_warn(const struct claimer *c, struct str text)
{
    if (c->job.is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "warning"), JSON_TEXT("text", text));
    } else {
        print_warning(text.ptr);
    }
}

static struct str claimer_text(const struct claimer *c,
                               const struct jsontree *row, const char *name)
{
    return arena_str(c->arena, jsontree_member(row, name)->text);
}

static void claimer_tell_owner(const struct claimer *c,
                               const struct jsontree *row)
{
    long long later = jsontree_number(row, "later_objects");
    struct str problem = claimer_text(c, row, "metadata_problem");

    claimer_warn(
        c, STR_LIT("stop the former owner first. Its uploads since the backup "
                   "or the recovery stay in the store: this cluster does not "
                   "know them, so it neither reads nor deletes them"));
    if (later > 0) {
        claimer_warn(
            c, arena_printf(
                   c->arena,
                   "the former owner's metadata is newer: it lists %lld more "
                   "object%s, with %s. To get these records, do not claim the "
                   "store, but run `tidemark restore --from-tier`",
                   later, later == 1 ? "" : "s",
                   units_size_about(c->arena,
                                    jsontree_number(row, "later_bytes"))));
    } else if (problem.len > 0) {
        claimer_warn(c, arena_printf(c->arena,
                                     "the former owner's metadata may be "
                                     "newer, but the store does not tell: %s",
                                     problem.ptr));
    }
}

static void claimer_tell_objects(const struct claimer *c,
                                 const struct jsontree *row)
{
    long long objects = jsontree_number(row, "objects");
    long long missing = jsontree_number(row, "missing_objects");
    long long unread = jsontree_number(row, "unread_objects");

    if (missing > 0) {
        claimer_warn(c, arena_printf(c->arena,
                                     "missing or damaged objects: %lld of "
                                     "%lld. Readers stop there, until you put "
                                     "them back or run `tidemark cluster "
                                     "accept-loss`",
                                     missing, objects));
    }
    if (unread > 0) {
        claimer_warn(c, arena_printf(c->arena,
                                     "objects that could not be checked: %lld "
                                     "of %lld. Run `tidemark cluster verify` "
                                     "later",
                                     unread, objects));
    }
    if (missing + unread == 0 && !c->job.is_json) {
        printf("No object is missing; this cluster lists %lld.\n", objects);
    }
}

static void claimer_tell(struct claimer *c, const struct jsontree *row)
{
    bool is_taken = str_eq(c->action, STR_LIT("take"));

    if (str_eq(c->action, STR_LIT("none"))) {
        if (!c->job.is_json) {
            printf("This cluster owns the store %s already.\n", c->address.ptr);
        }
        return;
    }
    if (!c->job.is_json) {
        printf(is_taken ? "The store %s belongs to cluster %s.\n"
                        : "In the store %s, the object \"owner\" is %s.\n",
               c->address.ptr, c->owner.ptr);
        fflush(stdout);
    }
    if (str_eq(c->action, STR_LIT("new"))) {
        claimer_warn(c, STR_LIT("this begins a new store, and forgets all "
                                "objects of the old one. If the store is only "
                                "not mounted, mount it instead"));
        return;
    }
    claimer_tell_objects(c, row);
    fflush(stdout);
    if (is_taken) {
        claimer_tell_owner(c, row);
    } else {
        claimer_warn(c, STR_LIT("the store has this cluster's records, but no "
                                "longer says which cluster owns it. If this "
                                "cluster is a restored copy, and its original "
                                "still runs, claim the store there"));
    }
}

static void claimer_take(void *arg, const struct jsontree *row, struct str line)
{
    struct claimer *c = arg;
    struct str kind = jsontree_member(row, "kind")->text;

    if (c->is_bar_shown) {
        streams_clear_line();
        c->is_bar_shown = false;
    }
    if (c->job.is_json) {
        printf("%.*s\n", (int)strcspn(arena_str(c->arena, line).ptr, "\n"),
               line.ptr);
    } else if (str_eq(kind, STR_LIT("object"))) {
        print_warning(claimer_text(c, row, "text").ptr);
    } else if (str_eq(kind, STR_LIT("progress")) && isatty(STDERR_FILENO)) {
        fprintf(stderr, "checked %lld of %lld objects",
                (long long)jsontree_number(row, "checked"),
                (long long)jsontree_number(row, "objects"));
        c->is_bar_shown = true;
    }
    if (str_eq(kind, STR_LIT("store"))) {
        c->address = claimer_text(c, row, "address");
        c->action = claimer_text(c, row, "action");
        c->owner = claimer_text(c, row, "owner");
        claimer_tell(c, row);
    }
}

static enum err claimer_run(struct claimer *c)
{
    struct cli *cli = &c->job.cli;
    enum err err = ask_sync(cli->place, &cli->why);

    err = err ? err
              : ask(cli->place, STR_LIT("{\"verb\":\"tier.claim\"}"),
                    claimer_take, c, &cli->why);
    if (err || str_eq(c->action, STR_LIT("none")) ||
        !cluster_agree(cli, "claim the store?")) {
        return err;
    }
    err = ask_change(cli->place,
                     JSON_GROUP(JSON_WORD("verb", "tier.claim"),
                                JSON_TEXT("owner", c->owner)),
                     NULL, NULL, &cli->why);
    if (!err && c->job.is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "claimed"));
    } else if (!err) {
        printf("This cluster owns the store now.\n");
    }
    return err;
}

int tier_verb_claim(const struct args *args)
{
    struct claimer c = {.job.cli.args = args, .arena = args->arena};

    return cluster_begin(&c.job) ? cluster_end(&c.job, claimer_run(&c))
                                 : cli_end(&c.job.cli);
}
