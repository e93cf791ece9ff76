/* dlq_reasons_verb.c - dlq reasons: counts waiting dead letters by reason. Only
 * reads. */
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/dlq/dlq_letter_core.h"
#include "tools/dlq/dlq_topic.h"
#include "tools/dlq/dlq_reason_core.h"
#include "tools/dlq/dlq_verb.h"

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

        JSON_ROW(stdout,
                 JSON_TEXT("reason",
                           str_sub(group->pattern.text, group->pattern.bytes)),
                 JSON_NUMBER("letters", group->letters),
                 JSON_NUMBER("first_at", group->first_at_ms),
                 JSON_NUMBER("last_at", group->last_at_ms));
    }
    JSON_ROW(stdout, JSON_NUMBER("waiting", reasons->waiting),
             JSON_NUMBER("read", reasons->read),
             JSON_NUMBER("others", reasons->groups.others));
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
    struct dlq_topic dlq = {0};
    struct cli cli = {.args = args};

    if (dlq_topic_connect(&cli, &dlq) &&
        cli_check(&cli,
                  dlq_topic_open(&dlq, str_of(args->operands[0]), &cli.why)) &&
        cli_check(&cli, dlq_topic_walk(&dlq, &visitor, &cli.why))) {
        reasons->waiting =
            visitor.has_enough ? dlq_topic_count_waiting(&dlq) : reasons->read;
        if (args_has(args, "json")) {
            reasons_print_json(reasons);
        } else {
            reasons_print(reasons, args->arena);
        }
    }
    dlq_topic_close(&dlq);
    return cli_end(&cli);
}
