/* dlq_verb.c - dlq list, and the output that the commands of dlq share. */
#include "tools/dlq/dlq_verb.h"

#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/dlq/dlq_topic.h"
#include "tools/plugin/shown.h"
#include "metadata/model/topic_config_core.h"
#include "wire/record_edit.h"
#include <stdlib.h>

static int dlq_verb_compare(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

/* The operands, or else all topics of dead letters. */
static enum err dlq_verb_find_names(const struct args *args,
                                    struct client *client, struct str **names,
                                    size_t *count, struct why *why)
{
    struct metadata_response all = {0};
    enum err err = ERR_NONE;

    if (args->operand_count == 0) {
        err = client_metadata(client, &(struct client_topics){.count = -1},
                              args->arena, &all, why);
    }
    if (err) {
        return err;
    }
    *names =
        arena_array(args->arena, args->operand_count + (size_t)all.topics_count,
                    sizeof(**names));
    for (size_t i = 0; i < args->operand_count; i++) {
        (*names)[(*count)++] = str_of(args->operands[i]);
    }
    for (int32_t i = 0; i < all.topics_count; i++) {
        if (!all.topics[i].is_internal &&
            !str_is_null(topic_name_without_dlq(all.topics[i].name))) {
            (*names)[(*count)++] = all.topics[i].name;
        }
    }
    qsort(*names, *count, sizeof(**names), dlq_verb_compare);
    return ERR_NONE;
}

static void dlq_verb_add_row(const struct args *args, struct dlq_topic *dlq,
                             struct print_table *table)
{
    int64_t waiting = dlq_topic_count_waiting(dlq);
    int64_t replayed = dlq_topic_count_replayed(dlq);

    if (args_has(args, "json")) {
        JSON_ROW(stdout, JSON_TEXT("topic", dlq->topic),
                 JSON_NUMBER("waiting", waiting),
                 JSON_NUMBER("replayed", replayed));
        return;
    }
    print_table_add(table, (struct str[]){dlq->topic,
                                          print_number(args->arena, waiting),
                                          print_number(args->arena, replayed)});
}

int dlq_verb_list(const struct args *args)
{
    struct print_table table = {.arena = args->arena,
                                .titles = {"TOPIC", "WAITING", "REPLAYED"},
                                .columns = 3};
    struct dlq_topic unopened = {0};
    struct cli cli = {.args = args};
    struct str *names = NULL;
    size_t count = 0;

    if (dlq_topic_connect(&cli, &unopened)) {
        cli_check(&cli, dlq_verb_find_names(args, cli.client, &names, &count,
                                            &cli.why));
    }
    for (size_t i = 0; i < count; i++) {
        struct dlq_topic dlq = unopened;

        if (cli_check(&cli, dlq_topic_open(&dlq, names[i], &cli.why))) {
            dlq_verb_add_row(args, &dlq, &table);
        }
        dlq_topic_close(&dlq);
    }
    if (table.first != NULL) {
        print_table_out(&table, stdout);
    } else if (cli_is_ok(&cli) && !args_has(args, "json")) {
        puts("No topic keeps dead letters.");
    }
    return cli_end(&cli);
}

void dlq_verb_write_json(struct json *row, int32_t partition, int64_t offset,
                         const struct batch_record *record,
                         struct schema_lookup *schemas, size_t bytes_max)
{
    struct arena arena = {0};
    const struct record stored = record_edit_of(record, &arena);
    struct record decoded = schema_lookup_decode(schemas, &stored);

    JSON_ADD(row, JSON_NUMBER("partition", partition),
             JSON_NUMBER("offset", offset),
             JSON_NUMBER("timestamp", record->timestamp));
    shown_record(row, record, bytes_max);
    record_json_write_decoded(row, &stored, &decoded, bytes_max);
    arena_reset(&arena);
}

void dlq_verb_print_line(const char *title, struct str text)
{
    if (!str_is_null(text)) {
        printf("  %-8s", title);
        print_field(stdout, text);
        fputc('\n', stdout);
    }
}

void dlq_verb_print(struct str reason, const struct batch_record *record,
                    struct schema_lookup *schemas)
{
    struct arena arena = {0};
    const struct record stored = record_edit_of(record, &arena);
    struct record decoded = schema_lookup_decode(schemas, &stored);

    dlq_verb_print_line("reason", reason);
    dlq_verb_print_line("key", decoded.key);
    for (int32_t i = 0; i < record->headers_count; i++) {
        fputs("  header  ", stdout);
        print_field(stdout, record->headers[i].key);
        fputc('=', stdout);
        print_field(stdout, record->headers[i].value);
        fputc('\n', stdout);
    }
    dlq_verb_print_line("value", str_is_null(record->value) ? STR_LIT("(null)")
                                                            : decoded.value);
    fputc('\n', stdout);
    arena_reset(&arena);
}
