/* rewrite_words.c - columns that hold one of a few words, and the warning for
 * such a word in another spelling. An unknown word gets no warning: a newer
 * broker may have it. */
#include "tools/sql/rewrite_private.h"

#include <ctype.h>
#include <sqlite3.h>

static const char words_of_groups[] =
    "Stable Empty PreparingRebalance CompletingRebalance Assigning Reconciling";
static const char words_of_plugins[] =
    "partitioner shadow_partitioner serializer assignor processor router codec";
static const char words_of_sources[] =
    "client auto config.lua plugin delete cli broker promote";

/* The first row that matches counts. A "+" is a blank within a word. */
static const struct {
    const char *table; /* a pattern for GLOB */
    const char *column;
    const char *words;
} words_of_columns[] = {
    {"*groups", "state", words_of_groups},
    {"members", "state", words_of_groups},
    {"transactions", "state",
     "Empty Ongoing PrepareCommit PrepareAbort CompleteCommit CompleteAbort"},
    {"queue_*", "state", "ready held delayed blocked failed dead"},
    {"lag_status", "status", "ok new falling+behind stalled stopped"},
    {"brokers", "state", "live stopping fenced"},
    {"mirrors", "state", "copying waiting stopped promoted"},
    {"pipelines", "state", "starting running failing paused waiting"},
    {"alerts", "state", "pending firing failed"},
    {"tier_objects", "state", "uploading stored lost deleting"},
    {"*groups", "type", "classic consumer share"},
    {"*groups", "protocol_type", "consumer connect share"},
    {"schema*", "type", "AVRO PROTOBUF JSON"},
    {"plugin*", "mode", "live shadow guard"},
    {"security", "mode", "enforce audit off"},
    {"s*", "mode", "READWRITE READONLY IMPORT"},
    {"*", "compatibility",
     "NONE BACKWARD BACKWARD_TRANSITIVE FORWARD FORWARD_TRANSITIVE FULL "
     "FULL_TRANSITIVE"},
    {"*", "normalize", "true false"},
    {"*plugins", "kind", words_of_plugins},
    {"*", "stage", words_of_plugins},
    {"*", "on_error",
     "keep murmur2 reject dead_letter mark drop pass stop skip fallback"},
    {"*", "on_fetch_error", "null mark pass"},
    {"*", "apply_to", "all keyed unkeyed"},
    {"*offsets_history", "kind", "reset undo delete growth"},
    {"effective_configs", "source", "topic cluster broker default"},
    {"*topics", "source", words_of_sources},
    {"*_history", "source", words_of_sources},
    {"*", "cause", "retention trim client reset old_output unknown"},
    {"*", "codec", "none gzip snappy lz4 zstd"},
    {"*", "event", "login login_failed denied would_deny change query"},
    {"*", "resource_type", "topic group transactional_id cluster user"},
    {"*", "pattern_type", "literal prefixed"},
    {"*", "permission", "allow deny"},
    {"*", "operation",
     "all read write create delete alter describe cluster_action "
     "describe_configs alter_configs idempotent_write"},
    {"*", "mechanism",
     "PLAIN SCRAM-SHA-256 SCRAM-SHA-512 OAUTHBEARER certificate"},
    {"*", "metric",
     "records_in_per_second bytes_in_per_second records_out_per_second "
     "bytes_out_per_second lag behind_ms produced_per_second "
     "consumed_per_second"},
    {"*_configs", "value",
     "true false compact delete CreateTime LogAppendTime"},
};

const char *words_of_column(const char *table, const char *name)
{
    for (size_t i = 0; i < ARRAY_COUNT(words_of_columns); i++) {
        if (strcmp(words_of_columns[i].column, name) == 0 &&
            sqlite3_strglob(words_of_columns[i].table, table) == 0) {
            return words_of_columns[i].words;
        }
    }
    return NULL;
}

/* Whether the two have the same letters and digits, in any case. */
static bool words_are_alike(const char *text, struct str word)
{
    for (size_t at = 0;; at++, text++) {
        text += strspn(text, "_- ");
        at += at < word.len && strchr("_- ", word.ptr[at]) != NULL;
        if (at == word.len || tolower((unsigned char)*text) !=
                                  tolower((unsigned char)word.ptr[at])) {
            return at == word.len && *text == '\0';
        }
    }
}

void words_compare(struct rewrite *r, const struct term *term,
                   const struct term *other)
{
    const char *text = rewrite_string(r, other);
    const char *at = term->type.words;

    while (text != NULL && at != NULL && *at != '\0' && !r->has_collation) {
        struct str word = arena_str(r->arena, str_sub(at, strcspn(at, " ")));
        char *blank = strchr((char *)word.ptr, '+');

        if (blank != NULL) {
            *blank = ' ';
        }
        if (words_are_alike(text, word) && !str_eq(word, str_of(text))) {
            rewrite_warn(r, arena_printf(r->arena,
                                         "this column never has the value "
                                         "'%.40s'; write '%.*s'",
                                         text, STR_ARG(word))
                                .ptr);
        }
        at += word.len + (at[word.len] == ' ');
    }
}
