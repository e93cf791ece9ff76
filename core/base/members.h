/* members.h - reads the members of a JSON object strictly: one that is unknown,
 * missing or of another type is an error.
 *
 * The functions take a member each. After the first error they do nothing and
 * give zero or null, so that a reader is a list of them with one look at the
 * error at its end. Pure; texts are borrowed from the tree. */
#ifndef ADMIN_MEMBERS_H
#define ADMIN_MEMBERS_H

#include "base/jsontree.h"
#include "base/uuid.h"

enum { MEMBERS_MAX = 24 }; /* that a reader may ask for */

/* An object that is being read. Set what is not private. */
struct members {
    const struct jsontree *object;
    struct arena *arena;
    const char *path; /* "steps[3]": for errors */
    struct why *why;  /* may be NULL */
    enum err err;     /* out: ERR_INVALID; why names the member */

    const struct jsontree *taken[MEMBERS_MAX]; /* private from here on */
    size_t taken_count;
};

/* "steps[3].NAME: expected ..." */
void members_refuse(struct members *members, const char *name,
                    const char *expected);
/* The member of any kind; NULL: there is none. */
const struct jsontree *members_find(struct members *members, const char *name);
/* The member if it is of that kind; NULL: refused. */
const struct jsontree *members_kind(struct members *members, const char *name,
                                    enum jsontree_kind kind,
                                    const char *expected);
struct str members_text(struct members *members, const char *name);
struct str members_text_or_null(struct members *members, const char *name);
/* The member, or in its place one with "_base64" behind its name: bytes that
 * are not UTF-8. */
struct str members_bytes(struct members *members, const char *name);
int64_t members_number(struct members *members, const char *name, int64_t min,
                       int64_t max);
bool members_bool(struct members *members, const char *name);
/* Refuses the members that nobody took. */
void members_end(struct members *members);

/* An object inside of another one. Ends with members_leave(). */
struct members members_enter(const struct members *outer,
                             const struct jsontree *object, const char *name);
void members_leave(struct members *outer, struct members *inner);

/* How many children an array or an object has. parent: NULL has none. */
size_t members_count(const struct jsontree *parent);

#endif
