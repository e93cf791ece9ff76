/* tm_shared.h - what the states of a plugin have in common: tm.kv, tm.metric.
 * Only for files that use Lua.
 *
 * One for all threads and for all generations of a plugin on this node; gone
 * with the process. Counted; any thread. Nothing here calls Lua, which would
 * leave the lock by a jump. */
#ifndef TM_TM_SHARED_H
#define TM_TM_SHARED_H

#include "base/list.h"
#include "base/map.h"

#include <pthread.h>

enum {
    TM_KV_BYTES_MAX = 1 << 20, /* keys, values, and what they cost */
    TM_KV_ENTRY_BYTES = 128,   /* counted for each, beside its text */
    TM_SERIES_NAMES_MAX = 64,
    TM_SERIES_LABELS_MAX = 64, /* sets of labels for each name */
};

/* An entry of tm.kv. */
struct tm_entry {
    struct list node; /* the oldest first */
    int64_t until_ms; /* INT64_MAX: for ever */
    int64_t number;   /* where the text is null */
    struct str text;  /* behind the key */
    struct str key;
};

enum tm_series_kind { TM_COUNTER, TM_GAUGE, TM_SUMMARY };

/* One name of tm.metric with one set of labels. */
struct tm_series {
    struct list node;
    enum tm_series_kind kind;
    double value; /* of a summary: the sum */
    uint64_t count;
    struct str name;
    struct str labels; /* {region="eu"}, or "" */
};

struct tm_shared {
    struct asked *asked; /* borrowed; NULL: the program is not watched */
    uint32_t refs;
    pthread_mutex_t lock; /* for all that follows, and refs */
    struct map entries;
    struct list oldest;
    size_t bytes;
    struct map series_by_text; /* name and labels */
    struct map names;          /* how many series a name has */
    struct list series;
};

struct tm_shared *tm_shared_new(void);
struct tm_shared *tm_shared_ref(struct tm_shared *shared);
/* shared: NULL is accepted. */
void tm_shared_unref(struct tm_shared *shared);

/* The calling thread holds the lock. The entry stays until the next put. NULL:
 * there is none, or its time is over. */
struct tm_entry *tm_shared_find(struct tm_shared *shared, struct str key,
                                int64_t now_ms);
/* Replaces. text: null: number is the value. The oldest entries leave where
 * there is no room. False: it could never fit. */
bool tm_shared_put(struct tm_shared *shared, struct str key, struct str text,
                   int64_t number, int64_t until_ms);
void tm_shared_remove(struct tm_shared *shared, struct str key);

/* Stands for all sets of labels for which a name has no room. */
#define TM_LABELS_OTHER STR_LIT("{other=\"true\"}")

/* The lock is held. NULL: there are too many names, or it is of another kind.
 */
struct tm_series *tm_shared_series(struct tm_shared *shared,
                                   enum tm_series_kind kind, struct str name,
                                   struct str labels);

#endif
