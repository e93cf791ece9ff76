/* cluster_cuts.c - see cluster_cuts.h. */
#include "tools/cluster/cluster_cuts.h"

#include "base/jsonwrite.h"
#include "tools/cli/print.h"

enum { CUTS_ROWS_SHOWN = 20 };

void cluster_cuts_write(struct cut_positions positions)
{
    for (size_t i = 0; i < positions.count; i++) {
        const struct cut_position *it = &positions.items[i];

        JSON_ROW(stdout, JSON_WORD("kind", "offset"),
                 JSON_BYTES("group", it->place.group_id),
                 JSON_TEXT("topic", it->place.topic_name),
                 JSON_NUMBER("partition", it->place.partition),
                 JSON_NUMBER("from", it->from), JSON_NUMBER("to", it->to),
                 JSON_WORD("reader", cuts_reader_name(it->reader)),
                 JSON_NUMBER("records", it->from - it->to));
    }
}

void cluster_cuts_print(struct cut_positions positions, FILE *out)
{
    struct arena arena = {0};
    struct print_table table = {.arena = &arena,
                                .titles = {"GROUP", "TOPIC", "PARTITION",
                                           "COMMITTED", "LOWERED TO", "RECORDS",
                                           "READER"},
                                .columns = 7};

    for (size_t i = 0; i < MIN(positions.count, (size_t)CUTS_ROWS_SHOWN); i++) {
        const struct cut_position *it = &positions.items[i];
        struct str cells[] = {it->place.group_id,
                              it->place.topic_name,
                              arena_printf(&arena, "%d", it->place.partition),
                              arena_printf(&arena, "%lld", (long long)it->from),
                              arena_printf(&arena, "%lld", (long long)it->to),
                              print_number(&arena, it->from - it->to),
                              str_of(cuts_reader_name(it->reader))};

        print_table_add(&table, cells);
    }
    if (positions.count > 0) {
        fputs("These readers have passed records that are lost. They go back, "
              "so that they\nread the records that take those offsets:\n",
              out);
        print_table_out(&table, out);
    }
    if (positions.count > CUTS_ROWS_SHOWN) {
        fprintf(out, "and %zu more: --json prints all\n",
                positions.count - CUTS_ROWS_SHOWN);
    }
    arena_reset(&arena);
}
