/* audit.h - the audit log of this broker: logins, denials, changes and queries.
 *
 * Events gather in memory, and a disk thread writes them to data/audit.db a
 * second later. Until the first event there is no file and no timer. */
#ifndef AUDIT_AUDIT_H
#define AUDIT_AUDIT_H

#include "security/audit/audit_db.h"
#include "io/loop/loop.h"

struct audit;

enum { AUDIT_KIND_BYTES = 32 << 20 }; /* of each kind of event, in the file */

struct audit_options {
    struct loop *loop; /* the control loop */
    const char *data_folder;
    int64_t retention_ms;
    uint64_t reserve_bytes; /* with less free space, events wait in memory */
};

/* Takes only memory. */
struct audit *audit_open(const struct audit_options *options);
/* Writes the waiting events, and frees all. Nothing may be recorded or read any
 * more. done: perhaps within this call. Control loop. */
void audit_close(struct audit *audit, void (*done)(void *arg), void *arg);

/* Copies the event; never waits for the disk. audit: NULL is accepted. Any
 * thread. */
void audit_record(struct audit *audit, const struct audit_event *event);

/* Caller's memory, in use until done; then arena_reset() the page's arena, or
 * read the next page with the same struct. */
struct audit_read {
    struct audit_page page;
    void (*done)(struct audit_read *read); /* later, on the control loop */
    enum err err;                          /* out: of audit_db_read() */
    struct why why;

    struct audit *audit; /* private from here on */
    struct work work;
};

/* Reads a page. The first page waits until the events so far are written.
 * Control loop. */
void audit_read(struct audit *audit, struct audit_read *read);

#endif
