/* txn_ledger_core.h - the transactions that hold a log's last stable offset:
 * the open ones, and those whose marker is not below the high watermark yet.
 * It follows the batches that are written, and is stored with the producers'
 * state. Pure. */
#ifndef ABORTS_TXN_LEDGER_CORE_H
#define ABORTS_TXN_LEDGER_CORE_H

#include "storage/producer/open_txns_core.h"
#include "base/str.h"

struct ended_txn {
    int64_t first_offset;
    int64_t marker_offset;
    uint64_t position; /* as in struct open_txn */
};

/* What the log's .txnindex files held when the ledger was stored. A start
 * checks the files that no seal covers against it. */
struct aborts_proof {
    int64_t end;  /* behind the last abort's marker; 0: there is no abort */
    uint32_t crc; /* of the file that has this abort, up to there */
};

#define ABORTS_NO_PROOF ((struct aborts_proof){.end = INT64_MAX})

/* Zero is the ledger of a log without transactions. */
struct txn_ledger {
    struct open_txns open;
    int64_t markers_end; /* behind the last marker; 0: there is none */
    struct aborts_proof proof;
    /* Private. Both offsets ascend: a transaction inside another is left out.
     */
    struct ended_txn *ended;
    uint32_t ended_from;
    uint32_t ended_to;
    uint32_t ended_capacity;
};

/* Frees its memory; it is zero again. */
void txn_ledger_fini(struct txn_ledger *ledger);

/* Whether the log has ever had a transaction. */
static inline bool txn_ledger_is_used(const struct txn_ledger *ledger)
{
    return ledger->markers_end > 0 || ledger->open.count > 0;
}

/* open_txns_note_data(), for a batch at this position of its segment. */
void txn_ledger_note_data(struct txn_ledger *ledger, int64_t producer_id,
                          int16_t producer_epoch, int64_t base_offset,
                          uint64_t position);
/* open_txns_note_marker(). The transaction stays until it is released. */
bool txn_ledger_note_marker(struct txn_ledger *ledger, int64_t producer_id,
                            int64_t offset, struct aborted_txn *ended);
/* Forgets the transactions whose markers are below the high watermark. */
void txn_ledger_release(struct txn_ledger *ledger, int64_t high_watermark);
/* The first offset of the oldest transaction; INT64_MAX: there is none. */
int64_t txn_ledger_first_unstable(const struct txn_ledger *ledger,
                                  uint64_t *position);
/* The segments were rewritten. */
void txn_ledger_forget_positions(struct txn_ledger *ledger);

/* The stored form, which lacks the open transactions. It has no bytes until the
 * first marker. Otherwise: int32 -1, int64 markers_end, int64 and int32 of the
 * proof, int32 count, and that many pairs of int64 first and marker offset. */
size_t txn_ledger_bytes(const struct txn_ledger *ledger);
void txn_ledger_encode(const struct txn_ledger *ledger, uint8_t *out);
/* Takes the stored form, if there is one, off the front of *bytes. out: zero.
 * False: the bytes are wrong, and out is still zero. */
bool txn_ledger_decode(struct str *bytes, struct txn_ledger *out);

#endif
