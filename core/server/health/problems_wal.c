/* problems_wal.c - reports a reader that keeps the WAL of meta.db growing. */
#include "server/health/problems.h"

#include "base/units.h"

void problems_find_held_wal(struct problems *problems)
{
    const struct problems_options *options = problems->options;
    struct arena *arena = problems->arena;
    struct db_wal wal = controller_db_wal(options->controller);

    if (!wal.is_held) {
        return;
    }
    problems_add(
        problems,
        &(struct problem){
            .kind = PROBLEM_WAL,
            .text = arena_printf(
                arena,
                "a program keeps a read transaction open on meta.db of broker "
                "%d: its WAL has %s and grows until the disk is full",
                controller_node_id(options->controller),
                units_size_about(arena, wal.bytes)),
            .remedy = arena_printf(arena,
                                   "close that program's cursor, or end it; "
                                   "`fuser -v '%s/meta.db'` names it",
                                   options->data_folder)});
}
