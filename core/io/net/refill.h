/* refill.h - the next bytes of a socket's output, when they belong to a file
 * and have left the page cache.
 *
 * A reader thread copies them into memory, where they cannot be evicted again.
 * NULL stands for no refill, except in refill_bytes(). */
#ifndef NET_REFILL_H
#define NET_REFILL_H

#include "io/net/conn.h"

struct budget;
struct refill;

/* Reads the start of the range, and calls wake in a later turn. The file may be
 * closed meanwhile. budget: NULL for a link. Its heartbeats wait for the read,
 * so that read gets an extra thread if all are busy. */
struct refill *refill_start(struct part range, struct budget *budget,
                            void (*wake)(void *arg), void *arg);
/* Whether wake is still to come. */
bool refill_is_running(const struct refill *refill);
/* After wake: the bytes that have not left. Empty: the read has failed. */
struct str refill_bytes(const struct refill *refill);
/* So many of its bytes have left. Drops the refill after the last byte. */
void refill_advance(struct refill **refill, size_t bytes);
/* Frees it, cancels wake, and sets it to NULL. */
void refill_drop(struct refill **refill);

#endif
