/* configs_live.c - see configs_live.h.
 *
 * A query keeps each answer of the broker. A join looks up one topic after
 * another, so after a few of them it asks for all topics at once. SQLite checks
 * all conditions again. */
#include "tools/sql/configs_live.h"

#include "base/array.h"
#include "base/jsonwrite.h"
#include "base/map.h"
#include "base/mem.h"
#include "metadata/model/label_core.h"
#include "metadata/model/topic_config_core.h"
#include "tools/sql/filter.h"
#include "tools/sql/permit.h"

#include <sqlite3.h>

#define CONFIGS_TABLE "effective_configs"

/* The first two are the key. A plan has a bit for each that the query gives. */
enum { CONFIGS_TOPIC, CONFIGS_NAME, CONFIGS_KEYS, CONFIGS_COLUMNS = 4 };

enum { CONFIGS_SINGLE_TOPICS_MAX = 16 };

struct configs_row {
    const char *of[CONFIGS_COLUMNS]; /* NULL: the value is NULL */
};

struct configs_answer {
    struct configs_row *rows; /* sorted by topic */
    size_t count;
};

struct configs_live {
    const struct time_context *context;
    struct arena arena; /* all from here on is of one query */
    struct map answers; /* "TOPIC NAME" -> struct configs_answer */
    struct map texts;   /* each text of the rows, once */
    struct configs_answer *filling;
    int single_topics; /* requests that named a topic */
};

struct configs_vtab {
    sqlite3_vtab vtab;
    struct configs_live *live;
};

struct configs_cursor {
    sqlite3_vtab_cursor cursor;
    const struct configs_answer *answer;
    size_t at;
    size_t end;
};

/* ---- questions to the broker ---- */

static const char *configs_keep_text(struct configs_live *live, struct str text)
{
    const char *kept = map_find(&live->texts, text);

    if (kept == NULL) {
        kept = arena_str(&live->arena, text).ptr;
        (void)map_put(&live->texts, text, (void *)(uintptr_t)kept);
    }
    return kept;
}

static void configs_take_row(void *arg, const struct jsontree *row)
{
    static const char *const members[] = {"topic", "name", "value", "source"};
    struct configs_live *live = arg;
    struct configs_row kept = {0};

    if (!filter_shows_config(live->context->viewer, ACL_TOPIC,
                             jsontree_member(row, "topic")->text,
                             label_is(jsontree_member(row, "name")->text))) {
        return;
    }
    for (size_t i = 0; i < CONFIGS_COLUMNS; i++) {
        struct str text = jsontree_member(row, members[i])->text;

        kept.of[i] = str_is_null(text) ? NULL : configs_keep_text(live, text);
    }
    *ARRAY_PUSH_LEAN(&live->arena, live->filling->rows, live->filling->count) =
        kept;
}

/* Gives an answer that has the wanted rows, and perhaps those of other topics.
 * topic, name: valid names, or "" for all. */
static enum err configs_find(struct configs_live *live, const char *topic,
                             const char *name,
                             const struct configs_answer **out, struct why *why)
{
    const struct sql_source *source = live->context->source;
    char key[2 * (TOPIC_NAME_BYTES_MAX + 1)];

    if (live->single_topics == CONFIGS_SINGLE_TOPICS_MAX) {
        topic = "";
    }
    snprintf(key, sizeof(key), "%s %s", topic, name);
    *out = map_find(&live->answers, str_of(key));
    if (*out != NULL) {
        return ERR_NONE;
    }
    live->single_topics += topic[0] != '\0';
    *out = live->filling = ARENA_NEW(&live->arena, struct configs_answer);
    (void)map_put(&live->answers, str_of(key), live->filling);
    return source->ask(
        source->arg,
        JSON_PRINT(&live->arena, JSON_WORD("verb", "live.configs"),
                   JSON_IF(topic[0] != '\0', JSON_WORD("topic", topic)),
                   JSON_IF(name[0] != '\0', JSON_WORD("name", name))),
        configs_take_row, live, why);
}

/* ---- scans ---- */

/* The column that a condition compares exactly; CONFIGS_KEYS: none of use. */
static int configs_key_of(sqlite3_index_info *info, int i)
{
    const struct sqlite3_index_constraint *it = &info->aConstraint[i];

    return it->usable && it->op == SQLITE_INDEX_CONSTRAINT_EQ &&
                   it->iColumn >= 0 && it->iColumn < CONFIGS_KEYS &&
                   sqlite3_stricmp(sqlite3_vtab_collation(info, i), "binary") ==
                       0
               ? it->iColumn
               : CONFIGS_KEYS;
}

static int configs_choose(sqlite3_vtab *vtab, sqlite3_index_info *info)
{
    int count = 0;

    (void)vtab;
    info->estimatedRows = 40000;
    for (int key = 0; key < CONFIGS_KEYS; key++) {
        for (int i = 0; i < info->nConstraint; i++) {
            if (configs_key_of(info, i) == key) {
                info->aConstraintUsage[i].argvIndex = ++count;
                info->idxNum |= 1 << key;
                info->estimatedRows /= key == CONFIGS_TOPIC ? 1000 : 40;
                break;
            }
        }
    }
    info->estimatedCost = (double)info->estimatedRows;
    return SQLITE_OK;
}

/* Moves the cursor to the rows of this topic. */
static void configs_narrow(struct configs_cursor *cursor, const char *topic)
{
    const struct configs_row *rows = cursor->answer->rows;

    while (cursor->at < cursor->end) {
        size_t middle = cursor->at + (cursor->end - cursor->at) / 2;

        if (strcmp(rows[middle].of[CONFIGS_TOPIC], topic) < 0) {
            cursor->at = middle + 1;
        } else {
            cursor->end = middle;
        }
    }
    while (cursor->end < cursor->answer->count &&
           strcmp(rows[cursor->end].of[CONFIGS_TOPIC], topic) == 0) {
        cursor->end++;
    }
}

static int configs_begin(sqlite3_vtab_cursor *it, int plan, const char *unused,
                         int count, sqlite3_value **values)
{
    struct configs_cursor *cursor = (struct configs_cursor *)it;
    struct configs_live *live = ((struct configs_vtab *)it->pVtab)->live;
    struct filter *filter = live->context->filter;
    const char *keys[CONFIGS_KEYS] = {"", ""};
    struct why why;
    enum err err = filter == NULL
                       ? ERR_NONE
                       : filter_admit(filter, CONFIGS_TABLE, false, &why);

    (void)unused;
    (void)count;
    cursor->at = cursor->end = 0;
    for (int key = 0; key < CONFIGS_KEYS && !err; key++) {
        if ((plan & (1 << key)) == 0) {
            continue;
        }
        /* The names of configs follow the rules for topics too. */
        keys[key] = (const char *)sqlite3_value_text(*values++);
        if (keys[key] == NULL || topic_name_check(str_of(keys[key]), &why)) {
            return SQLITE_OK;
        }
    }
    err = err ? err
              : configs_find(live, keys[CONFIGS_TOPIC], keys[CONFIGS_NAME],
                             &cursor->answer, &why);
    if (err) {
        sqlite3_free(it->pVtab->zErrMsg);
        it->pVtab->zErrMsg = sqlite3_mprintf("%s", why.text);
        return SQLITE_ERROR;
    }
    cursor->end = cursor->answer->count;
    if (keys[CONFIGS_TOPIC][0] != '\0') {
        configs_narrow(cursor, keys[CONFIGS_TOPIC]);
    }
    return SQLITE_OK;
}

static int configs_next(sqlite3_vtab_cursor *it)
{
    ((struct configs_cursor *)it)->at++;
    return SQLITE_OK;
}

static int configs_eof(sqlite3_vtab_cursor *it)
{
    const struct configs_cursor *cursor = (struct configs_cursor *)it;

    return cursor->at >= cursor->end;
}

static int configs_column(sqlite3_vtab_cursor *it, sqlite3_context *result,
                          int column)
{
    const struct configs_cursor *cursor = (struct configs_cursor *)it;

    sqlite3_result_text(result, cursor->answer->rows[cursor->at].of[column], -1,
                        SQLITE_STATIC);
    return SQLITE_OK;
}

static int configs_open(sqlite3_vtab *vtab, sqlite3_vtab_cursor **out)
{
    (void)vtab;
    *out = &MEM_NEW(struct configs_cursor)->cursor;
    return SQLITE_OK;
}

static int configs_close(sqlite3_vtab_cursor *it)
{
    mem_free(it);
    return SQLITE_OK;
}

/* ---- the table ---- */

/* SQLite connects again after a change of the schema, within a user's query. */
static int configs_connect(sqlite3 *db, void *arg, int count,
                           const char *const *words, sqlite3_vtab **out,
                           char **error)
{
    struct configs_live *live = arg;
    struct permit *permit = live->context->permit;
    bool was_ours = permit->is_ours;
    struct configs_vtab *table;
    int rc;

    (void)count;
    (void)words;
    (void)error;
    permit->is_ours = true;
    rc = sqlite3_declare_vtab(
        db, "create table " CONFIGS_TABLE " (topic text, name text, "
            "value text, source text, primary key (topic, name)) "
            "without rowid");
    permit->is_ours = was_ours;
    if (rc != SQLITE_OK) {
        return rc;
    }
    (void)sqlite3_vtab_config(db, SQLITE_VTAB_INNOCUOUS);
    table = MEM_NEW(struct configs_vtab);
    table->live = live;
    *out = &table->vtab;
    return SQLITE_OK;
}

static int configs_disconnect(sqlite3_vtab *vtab)
{
    mem_free(vtab);
    return SQLITE_OK;
}

static const sqlite3_module configs_module = {
    .xCreate = configs_connect,
    .xConnect = configs_connect,
    .xBestIndex = configs_choose,
    .xDisconnect = configs_disconnect,
    .xDestroy = configs_disconnect,
    .xOpen = configs_open,
    .xClose = configs_close,
    .xFilter = configs_begin,
    .xNext = configs_next,
    .xEof = configs_eof,
    .xColumn = configs_column,
};

struct configs_live *configs_live_open(const struct time_context *context)
{
    struct configs_live *live = MEM_NEW(struct configs_live);

    live->context = context;
    return live;
}

enum err configs_live_register(sqlite3 *db, struct configs_live *live,
                               struct why *why)
{
    int rc = sqlite3_create_module(db, CONFIGS_TABLE, &configs_module, live);

    rc = rc ? rc
            : sqlite3_exec(db,
                           "create virtual table temp." CONFIGS_TABLE
                           " using " CONFIGS_TABLE,
                           NULL, NULL, NULL);
    return rc == SQLITE_OK
               ? ERR_NONE
               : why_set(why, ERR_DISK, "could not make the table %s: %s",
                         CONFIGS_TABLE, sqlite3_errmsg(db));
}

void configs_live_forget(struct configs_live *live)
{
    if (live != NULL) {
        map_fini(&live->answers);
        map_fini(&live->texts);
        arena_reset(&live->arena);
        *live = (struct configs_live){.context = live->context};
    }
}

void configs_live_close(struct configs_live *live)
{
    configs_live_forget(live);
    mem_free(live);
}
