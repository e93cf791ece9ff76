/* dlq_reasons_verb.c - dlq reasons: counts waiting dead letters by reason. Only
 * reads. */
#include "cli/cli_private.h"
#include "cli/print.h"
#include "cli_plugin/dlq_letter_core.h"
#include "cli_plugin/dlq_queue.h"
#include "cli_plugin/dlq_reason_core.h"
#include "cli_plugin/dlq_verb.h"
#include <inttypes.h>

enum { REASONS_LETTERS_MAX = 100000, REASONS_BYTES_MAX = 128 << 20 };

struct reasons {
    struct dlq_groups groups;
    int64_t read;
    size_t bytes;
    int64_t waiting;
};

/* receiver_cb */
static bool reasons_take(void *arg, const struct receiver_record *in)
{
    struct reasons *reasons = arg;
    const struct record *letter = in->record;

    dlq_groups_add(&reasons->groups, dlq_letter_note(letter, "reason"),
                   dlq_letter_time(letter, in->timestamp_ms));
    reasons->bytes += letter->key.len + letter->value.len + letter->headers.len;
    return ++reasons->read < REASONS_LETTERS_MAX &&
           reasons->bytes < REASONS_BYTES_MAX;
}

static void reasons_print_json(const struct reasons *reasons)
{
    for (int32_t i = 0; i < reasons->groups.count; i++) {
        const struct dlq_group *group = &reasons->groups.items[i];

        fputs("{\"reason\":", stdout);
        print_json_text(stdout,
                        str_sub(group->pattern.text, group->pattern.bytes));
        printf(",\"letters\":%" PRId64 ",\"first_at\":%" PRId64
               ",\"last_at\":%" PRId64 "}\n",
               group->letters, group->first_at_ms, group->last_at_ms);
    }
    printf("{\"waiting\":%" PRId64 ",\"read\":%" PRId64 ",\"others\":%" PRId64
           "}\n",
           reasons->waiting, reasons->read, reasons->groups.others);
}

static void reasons_print(const struct reasons *reasons, struct arena *arena)
{
    struct print_table table = {
        .arena = arena, .titles = {"LETTERS", "LAST", "REASON"}, .columns = 3};
    char time[PRINT_TIME_BYTES];

    if (reasons->read == 0) {
        puts("No dead letters are waiting.");
        return;
    }
    for (int32_t i = 0; i < reasons->groups.count; i++) {
        const struct dlq_group *group = &reasons->groups.items[i];

        print_table_add(
            &table,
            (struct str[]){
                print_number(arena, group->letters),
                arena_str(arena, str_of(print_time(group->last_at_ms, time))),
                str_sub(group->pattern.text, group->pattern.bytes)});
    }
    print_table_out(&table, stdout);
    if (reasons->groups.others > 0) {
        printf("Letters with other reasons: %s.\n",
               print_number(arena, reasons->groups.others).ptr);
    }
    if (reasons->read < reasons->waiting) {
        printf("Read only %s of %s letters; --since reads the newer ones.\n",
               print_number(arena, reasons->read).ptr,
               print_number(arena, reasons->waiting).ptr);
    }
}

int dlq_verb_reasons(const struct args *args)
{
    struct reasons *reasons = ARENA_NEW(args->arena, struct reasons);
    struct dlq_visitor visitor = {.take = reasons_take, .arg = reasons};
    struct dlq_queue queue = {0};
    struct why why = {{0}};
    int code = ARGS_MISUSED;
    enum err err;

    if (!dlq_queue_read_since(args, &queue.since_ms) ||
        !cli_connect(args, &queue.client, &code)) {
        return code;
    }
    err = dlq_queue_open(&queue, str_of(args->operands[0]), &why);
    err = err ? err : dlq_queue_walk(&queue, &visitor, &why);
    if (!err) {
        reasons->waiting = visitor.has_enough ? dlq_queue_count_waiting(&queue)
                                              : reasons->read;
        if (args_has(args, "json")) {
            reasons_print_json(reasons);
        } else {
            reasons_print(reasons, args->arena);
        }
    }
    dlq_queue_close(&queue);
    client_close(queue.client);
    return err ? cli_failed(&why) : ARGS_DONE;
}
