/* db_load_transactions.c - reads the tables of transactions into
 * state->transactions. */
#include "metadata/db/db_private.h"

/* NULL counts as -1. */
static int64_t db_optional(sqlite3_stmt *row, int column)
{
    return sqlite3_column_type(row, column) == SQLITE_NULL
               ? -1
               : sqlite3_column_int64(row, column);
}

static struct txn_producer db_producer(sqlite3_stmt *row, int column)
{
    return (struct txn_producer){db_optional(row, column),
                                 (int16_t)db_optional(row, column + 1)};
}

enum err db_load_transaction(struct db_loader *loader, sqlite3_stmt *row)
{
    struct txn_head head = {.producer = db_producer(row, 1),
                            .serial = sqlite3_column_int64(row, 3),
                            .state = txn_state_of(db_text(row, 4)),
                            .timeout_ms = sqlite3_column_int(row, 5),
                            .started_at_ms = db_optional(row, 6),
                            .updated_at_ms = sqlite3_column_int64(row, 7),
                            .previous = db_producer(row, 8),
                            .writer = db_producer(row, 10),
                            .has_aborted = sqlite3_column_int(row, 12) != 0};

    if (head.state == TXN_STATES || head.producer.id < 0) {
        return db_damaged(loader, "transactions", db_text(row, 0));
    }
    (void)transactions_put(&loader->state->transactions, db_text(row, 0),
                           &head);
    return ERR_NONE;
}

/* Reads the first three columns: transactional id, topic id and partition.
 * NULL: they are damaged. */
static struct transaction *db_txn_place(const struct db_loader *loader,
                                        sqlite3_stmt *row,
                                        struct txn_partition *partition)
{
    partition->index = sqlite3_column_int(row, 2);
    return uuid_parse(db_text(row, 1), &partition->topic_id)
               ? transactions_find(&loader->state->transactions,
                                   db_text(row, 0))
               : NULL;
}

enum err db_load_txn_partition(struct db_loader *loader, sqlite3_stmt *row)
{
    struct txn_partition partition;
    struct transaction *transaction = db_txn_place(loader, row, &partition);

    if (transaction == NULL) {
        return db_damaged(loader, "transaction_partitions", db_text(row, 0));
    }
    (void)transactions_add_partition(&loader->state->transactions, transaction,
                                     partition);
    return ERR_NONE;
}

enum err db_load_txn_offset(struct db_loader *loader, sqlite3_stmt *row)
{
    struct txn_offset offset = {.group_id = db_text(row, 3),
                                .offset = sqlite3_column_int64(row, 4),
                                .leader_epoch = sqlite3_column_int(row, 5),
                                .metadata = db_text(row, 6),
                                .at_ms = sqlite3_column_int64(row, 7),
                                .number = sqlite3_column_int64(row, 8),
                                .is_superseded = sqlite3_column_int(row, 9)};
    struct transaction *transaction =
        db_txn_place(loader, row, &offset.partition);

    if (transaction == NULL || offset.number < 1) {
        return db_damaged(loader, "transaction_offsets", db_text(row, 0));
    }
    (void)transactions_put_offset(&loader->state->transactions, transaction,
                                  &offset);
    return ERR_NONE;
}
