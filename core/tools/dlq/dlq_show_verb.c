/* dlq_show_verb.c - dlq show. For a page, it also tries a fix on each letter.
 * Only reads. */
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/dlq/dlq_fix.h"
#include "tools/dlq/dlq_letter_core.h"
#include "tools/dlq/dlq_topic.h"
#include "tools/dlq/dlq_reason_core.h"
#include "tools/dlq/dlq_verb.h"
#include "tools/plugin/shown.h"
#include "tools/plugin/tryout.h"
#include <inttypes.h>

enum { DLQ_SHOWN = 20 }; /* for people and pages, without --count */

struct dlq_show {
    struct cli cli;
    const struct jsontree *request; /* of a page; NULL: it is a command */
    bool is_json;
    struct str pattern; /* of --reason; null: all letters are shown */
    struct dlq_pattern pattern_room;
    struct dlq_fix fix;
    struct tryout tryout;
    int64_t limit;
    int64_t shown;
};

/* Adds the member "fixed". */
static void dlq_show_write_fixed(struct json *row, struct dlq_show *show,
                                 const struct receiver_record *in,
                                 struct arena *arena)
{
    struct dlq_fixed fixed = dlq_fix_apply(&show->fix, in, arena);
    struct json object = jsonwrite_object(row, "fixed");

    show->tryout.overruns += fixed.is_overrun;
    dlq_verb_write_json(&object, in->partition, in->offset, &fixed.record,
                        &show->fix.schemas, SHOWN_FOR_PAGES_BYTES);
    JSON_ADD(&object, JSON_WORD("action", dlq_fate_name(fixed.fate)),
             JSON_TEXT("reason", fixed.reason));
    tryout_write_log(&object, &show->tryout);
    jsonwrite_end(&object);
}

/* The group of a queue's letter, with the record's history; or null. */
static struct str dlq_show_group(const struct record *letter, struct str group,
                                 struct arena *arena)
{
    struct str offset = dlq_letter_note(letter, "errors.offset");
    struct str count = dlq_letter_note(letter, "errors.delivery.count");

    return group.len == 0
               ? STR_NULL
               : arena_printf(arena, "%.*s (offset %.*s, deliveries %.*s)",
                              STR_ARG(group), STR_ARG(offset), STR_ARG(count));
}

static void dlq_show_print(struct dlq_show *show,
                           const struct receiver_record *in)
{
    static const char *const notes[] = {"topic",     "stage",  "plugin",
                                        "version",   "reason", "client_id",
                                        "principal", "held"};
    struct arena arena = {0};
    struct batch_record record =
        dlq_letter_strip(in->record, in->timestamp_ms, &arena);
    int64_t at_ms = dlq_letter_time(in->record, in->timestamp_ms);
    struct str group = dlq_letter_note(in->record, "errors.group");
    size_t bytes_max =
        show->request == NULL ? RECORD_JSON_WHOLE : SHOWN_FOR_PAGES_BYTES;
    char time[PRINT_TIME_BYTES];

    if (show->is_json) {
        struct json row = JSON_BEGIN(stdout, JSON_NONE);

        dlq_verb_write_json(&row, in->partition, in->offset, &record,
                            &show->fix.schemas, bytes_max);
        for (size_t i = 0; i < ARRAY_COUNT(notes); i++) {
            struct str note = dlq_letter_note(in->record, notes[i]);

            note.len = MIN(note.len, bytes_max);
            JSON_ADD(&row, JSON_TEXT(notes[i], note));
        }
        JSON_ADD(&row, JSON_NUMBER("at", at_ms),
                 JSON_IF(group.len > 0, JSON_TEXT("group", group)));
        if (show->fix.kit.plugin != NULL) {
            dlq_show_write_fixed(&row, show, in, &arena);
        }
        jsonwrite_end_row(&row);
    } else {
        printf("partition %" PRId32 ", offset %" PRId64 ", %s\n", in->partition,
               in->offset, print_time(at_ms, time));
        dlq_verb_print_line(
            "client", group.len > 0 ? STR_NULL
                                    : dlq_letter_note(in->record, "client_id"));
        dlq_verb_print_line("group", dlq_show_group(in->record, group, &arena));
        dlq_verb_print_line("held", dlq_letter_note(in->record, "held"));
        dlq_verb_print(dlq_letter_note(in->record, "reason"), &record,
                       &show->fix.schemas);
    }
    arena_reset(&arena);
}

/* receiver_cb */
static bool dlq_show_take(void *arg, const struct receiver_record *in)
{
    struct dlq_show *show = arg;
    struct dlq_pattern room;

    if (!str_is_null(show->pattern) &&
        !str_eq(show->pattern,
                dlq_pattern_of(dlq_letter_note(in->record, "reason"), &room))) {
        return true;
    }
    if (show->request != NULL && !tryout_admit(&show->tryout, in->record)) {
        return false;
    }
    dlq_show_print(show, in);
    return ++show->shown < show->limit && !ferror(stdout);
}

static void dlq_show_walk(struct dlq_show *show, struct dlq_topic *dlq)
{
    struct dlq_visitor visitor = {.take = dlq_show_take, .arg = show};
    bool is_filtered = !str_is_null(show->pattern);
    int64_t more;

    if (!cli_check(&show->cli, dlq_topic_walk(dlq, &visitor, &show->cli.why)) ||
        show->is_json) {
        return;
    }
    more = visitor.has_enough && !is_filtered
               ? dlq_topic_count_waiting(dlq) - show->shown
               : 0;
    if (show->shown == 0) {
        puts(is_filtered ? "No waiting dead letter has this reason."
                         : "No dead letters are waiting.");
    } else if (more > 0) {
        printf("%s more; raise --count to see them.\n",
               print_number(show->cli.args->arena, more).ptr);
    }
}

static void dlq_show_try_fix(struct dlq_show *show, struct dlq_topic *dlq)
{
    show->fix.kit.logs_all = true;
    tryout_begin(&show->tryout);
    if (dlq_fix_open_sent(&show->fix, &show->cli, show->request, dlq->topic,
                          dlq->partitions)) {
        dlq_show_walk(show, dlq);
    }
    dlq_fix_close(&show->fix);
    tryout_end(&show->tryout);
}

int dlq_verb_show_sent(const struct args *args, const struct jsontree *request)
{
    struct dlq_show show = {.cli.args = args,
                            .request = request,
                            .is_json = args_has(args, "json")};
    struct dlq_topic dlq = {.with_replayed = args_has(args, "all")};
    struct cli *cli = &show.cli;

    if (args_has(args, "reason")) {
        show.pattern = dlq_pattern_of(str_of(args_value(args, "reason")),
                                      &show.pattern_room);
    }
    show.limit = cli_number(
        cli, "count", 1, request == NULL ? INT64_MAX : TRYOUT_RECORDS_MAX,
        show.is_json && request == NULL ? INT64_MAX : DLQ_SHOWN);
    if (dlq_topic_connect(cli, &dlq) &&
        cli_check(cli,
                  dlq_topic_open(&dlq, str_of(args->operands[0]), &cli->why))) {
        show.fix.schemas = cli_schemas_begin(cli, dlq.topic);
        (request == NULL ? dlq_show_walk : dlq_show_try_fix)(&show, &dlq);
        cli_schemas_end(cli, &show.fix.schemas);
    }
    dlq_topic_close(&dlq);
    return cli_end(cli);
}

int dlq_verb_show(const struct args *args)
{
    return dlq_verb_show_sent(args, NULL);
}
