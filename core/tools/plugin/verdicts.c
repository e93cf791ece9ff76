/* verdicts.c - sums up a plugin's decisions. */
#include "tools/plugin/verdicts.h"

#include "tools/cli/print.h"

void verdicts_add(struct verdicts *verdicts, const struct decision *decision)
{
    verdicts->records++;
    verdicts->sent_bytes += (int64_t)decision->given.value.len;
    verdicts->stored_bytes += (int64_t)decision->stored_bytes;
    verdicts->moved += decision->to != decision->from;
    for (enum decide_part part = 0; part < DECIDE_PARTS; part++) {
        verdicts->changed[part] += decision->is_changed[part];
    }
    if (decision->route != NULL) {
        verdicts->with_key += decision->route->key_hash != 0;
        verdicts->with_at += decision->route->at_ms > 0;
        verdicts->with_to += !str_is_null(decision->route->text);
    }
    if (decision->why == NULL && !str_is_null(decision->withheld) &&
        verdicts->withheld++ == 0) {
        why_set(&verdicts->first_withheld, ERR_INVALID, "%.*s",
                STR_ARG(decision->withheld));
    }
    if (decision->why != NULL) {
        verdicts->failed++;
    } else if (verdicts->fates[decision->fate]++ == 0 &&
               decision->reason != NULL) {
        why_set(&verdicts->reasons[decision->fate], ERR_INVALID, "%s",
                decision->reason);
    }
}

/* Prints a line for each other part than the value that changes. */
static void verdicts_print_parts(const struct verdicts *verdicts,
                                 struct arena *arena)
{
    for (enum decide_part part = 0; part < DECIDE_PARTS; part++) {
        if (part != DECIDE_VALUE && verdicts->changed[part] > 0) {
            printf("%s: changed in %s records%s\n", decide_part_name(part),
                   print_number(arena, verdicts->changed[part]).ptr,
                   part == DECIDE_KEY ? "; this " VERDICTS_KEY_NOTE : "");
        }
    }
    if (verdicts->moved > 0) {
        printf("partition: changed for %s records\n",
               print_number(arena, verdicts->moved).ptr);
    }
}

void verdicts_print(const struct verdicts *verdicts, const char *error,
                    struct arena *arena)
{
    struct print_table table = {
        .arena = arena,
        .titles = {"verdict", "records", "first reason"},
        .columns = 3};

    if (verdicts->is_of_router) {
        printf("of %s records, %s got `key`, %s `at` and %s `to`\n",
               print_number(arena, verdicts->records).ptr,
               print_number(arena, verdicts->with_key).ptr,
               print_number(arena, verdicts->with_at).ptr,
               print_number(arena, verdicts->with_to).ptr);
    } else {
        printf("%s of %s values would reach consumers changed\n"
               "values: %s bytes sent, %s bytes stored\n",
               print_number(arena, verdicts->changed[DECIDE_VALUE]).ptr,
               print_number(arena, verdicts->records).ptr,
               print_number(arena, verdicts->sent_bytes).ptr,
               print_number(arena, verdicts->stored_bytes).ptr);
    }
    if (verdicts->withheld > 0) {
        printf("withheld: %s cannot be masked; the first reason: ",
               print_number(arena, verdicts->withheld).ptr);
        print_field(stdout, str_of(verdicts->first_withheld.text));
        fputc('\n', stdout);
    }
    verdicts_print_parts(verdicts, arena);
    fputc('\n', stdout);
    for (enum chain_fate fate = 0; fate < CHAIN_FATES; fate++) {
        if (fate == CHAIN_KEEP || verdicts->fates[fate] > 0) {
            print_table_add(
                &table,
                (struct str[]){str_of(chain_fate_name(fate)),
                               print_number(arena, verdicts->fates[fate]),
                               str_of(verdicts->reasons[fate].text)});
        }
    }
    if (verdicts->failed > 0) {
        print_table_add(&table,
                        (struct str[]){STR_LIT("error"),
                                       print_number(arena, verdicts->failed),
                                       str_of(error)});
    }
    print_table_out(&table, stdout);
}

void verdicts_write_json(struct json *row, const struct verdicts *verdicts,
                         const char *error)
{
    struct json fates;

    JSON_ADD(
        row, JSON_NUMBER("records", verdicts->records),
        JSON_IF(verdicts->is_of_router,
                JSON_OBJECT("routes", JSON_NUMBER("key", verdicts->with_key),
                            JSON_NUMBER("at", verdicts->with_at),
                            JSON_NUMBER("to", verdicts->with_to))),
        JSON_NUMBER("changed", verdicts->changed[DECIDE_VALUE]),
        JSON_NUMBER("sent_bytes", verdicts->sent_bytes),
        JSON_NUMBER("stored_bytes", verdicts->stored_bytes),
        JSON_NUMBER("failed", verdicts->failed),
        JSON_WORD("error", verdicts->failed == 0 ? NULL : error),
        JSON_NUMBER("changed_keys", verdicts->changed[DECIDE_KEY]),
        JSON_NUMBER("changed_headers", verdicts->changed[DECIDE_HEADERS]),
        JSON_NUMBER("changed_timestamps", verdicts->changed[DECIDE_TIMESTAMP]),
        JSON_NUMBER("moved", verdicts->moved),
        JSON_IF(verdicts->withheld > 0,
                JSON_NUMBER("withheld", verdicts->withheld)));
    fates = jsonwrite_object(row, "verdicts");
    for (enum chain_fate fate = 0; fate < CHAIN_FATES; fate++) {
        JSON_ADD(&fates,
                 JSON_NUMBER(chain_fate_name(fate), verdicts->fates[fate]));
    }
    jsonwrite_end(&fates);
}

void verdicts_print_refused(const struct verdicts *verdicts,
                            struct arena *arena)
{
    for (enum chain_fate fate = CHAIN_DEAD_LETTER; fate < CHAIN_FATES; fate++) {
        if (verdicts->fates[fate] > 0) {
            printf("%s got tm.%s, the first one at ",
                   print_number(arena, verdicts->fates[fate]).ptr,
                   chain_fate_name(fate));
            print_field(stdout, str_of(verdicts->reasons[fate].text));
            fputc('\n', stdout);
        }
    }
}

void verdicts_write_refused_json(struct json *row,
                                 const struct verdicts *verdicts)
{
    int64_t rejected = verdicts->fates[CHAIN_REJECT];
    int64_t diverted = verdicts->fates[CHAIN_DEAD_LETTER];

    if (rejected + diverted > 0) {
        JSON_ADD(row,
                 JSON_OBJECT("verdicts", JSON_NUMBER("dead_letter", diverted),
                             JSON_NUMBER("reject", rejected)));
    }
}
