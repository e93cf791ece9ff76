/* meta.db: what it says, when it says it, and what it survives. */
#include "unit/metadata/state/replication.h"
#include "unit/metadata/state/state_text.h"

#include "lib/simenv.h"
#include "metadata/db/db_private.h"
#include "metadata/db/meta.h"
#include "io/loop/loop.h"
#include <signal.h>
#include <sqlite3.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

/* One node's metadata on virtual time; the file is a real one. */
struct node {
    char folder[FIXTURE_PATH_BYTES];
    char path[FIXTURE_PATH_BYTES + 16];
    struct simclock clock;
    struct simenv *sim;
    struct meta *meta;
    uint64_t wal_bytes;
    struct arena arena;
    bool closed;
    bool failed;
    struct why why;
    struct db_checkpoint checkpoint;
    bool checkpointed;
    enum err checkpoint_err;
    struct db_wait wait;
    bool waited;
    enum err wait_err;
    struct str command; /* for node_apply() */
    struct str changes;
};

static void node_failed(void *arg, const struct why *why)
{
    struct node *n = arg;

    n->failed = true;
    n->why = *why;
}

static enum err node_try_open(struct node *n)
{
    struct topic_settings defaults;
    struct meta_options options = {.path = n->path,
                                   .defaults = &defaults,
                                   .wal_bytes = n->wal_bytes,
                                   .failed = node_failed,
                                   .arg = n};

    topic_settings_init(&defaults);
    return meta_open(simenv_env(n->sim), &options, &n->meta, &n->why);
}

static void node_open(struct node *n)
{
    assert_int_equal(node_try_open(n), ERR_NONE);
}

static void node_init(struct node *n, uint64_t seed)
{
    *n = (struct node){0};
    fixture_folder(n->folder);
    snprintf(n->path, sizeof(n->path), "%s/meta.db", n->folder);
    simclock_init(&n->clock, seed);
    n->sim = simenv_open(&n->clock, disk_real());
}

static void node_closed(void *arg)
{
    struct node *n = arg;

    n->closed = true;
}

static void node_call_close(void *arg)
{
    struct node *n = arg;

    meta_close(n->meta, node_closed, n);
}

static void node_close(struct node *n)
{
    n->closed = false;
    simenv_run(n->sim, node_call_close, n);
    assert_true(simclock_run_until_set(&n->clock, &n->closed, 60000));
    n->meta = NULL;
}

static void node_fini(struct node *n)
{
    if (n->meta != NULL) {
        node_close(n);
    }
    simenv_close(n->sim);
    simclock_fini(&n->clock);
    fixture_remove(n->folder);
    arena_reset(&n->arena);
}

static void node_apply(void *arg)
{
    struct node *n = arg;

    meta_apply(n->meta, meta_applied(n->meta) + 1, 3, n->command);
}

static void node_echo(void *arg, struct str command)
{
    struct node *n = arg;

    n->command = command;
    simenv_run(n->sim, node_apply, n);
}

static struct str node_encode(struct node *n, const char *line)
{
    return script_encode(line, (int64_t)(meta_applied(n->meta) + 1) * 1000,
                         &n->arena);
}

static void node_say(struct node *n, const char *line)
{
    node_echo(n, node_encode(n, line));
}

static void node_rest(struct node *n)
{
    assert_true(simclock_run_until_idle(&n->clock, 60000));
}

static const char *const node_first[] = {
    "migrate 1",
    "cluster AAAAAAAAAAAAAAAAAAAAAA",
    "slots 1 1",
    "broker 1 - 127.0.0.1:9092 localhost:9093",
};

static void node_begin(struct node *n)
{
    for (size_t i = 0; i < ARRAY_COUNT(node_first); i++) {
        node_say(n, node_first[i]);
    }
}

static void node_checkpoint_done(struct db_checkpoint *checkpoint, enum err err)
{
    struct node *n = container_of(checkpoint, struct node, checkpoint);

    n->checkpointed = true;
    n->checkpoint_err = err;
}

static void node_call_checkpoint(void *arg)
{
    struct node *n = arg;

    meta_checkpoint(n->meta, &n->checkpoint);
}

static enum err node_checkpoint(struct node *n)
{
    n->checkpointed = false;
    n->checkpoint.done = node_checkpoint_done;
    simenv_run(n->sim, node_call_checkpoint, n);
    assert_true(simclock_run_until_set(&n->clock, &n->checkpointed, 60000));
    return n->checkpoint_err;
}

static void node_wait_done(struct db_wait *wait, enum err err,
                           const struct why *why)
{
    struct node *n = container_of(wait, struct node, wait);

    n->waited = true;
    n->wait_err = err;
    n->why = *why;
}

static void node_call_wait(void *arg)
{
    struct node *n = arg;

    meta_wait_db(n->meta, &n->wait);
}

/* Waits until the tables have all; gives how that ended. */
static enum err node_wait(struct node *n)
{
    n->waited = false;
    n->wait.done = node_wait_done;
    simenv_run(n->sim, node_call_wait, n);
    assert_true(simclock_run_until_set(&n->clock, &n->waited, 60000));
    return n->wait_err;
}

/* Somebody with the sqlite3 tool. */
static sqlite3 *reader_open(const char *path)
{
    sqlite3 *sql;

    assert_int_equal(sqlite3_open(path, &sql), SQLITE_OK);
    return sql;
}

static void reader_exec(sqlite3 *sql, const char *text)
{
    assert_int_equal(sqlite3_exec(sql, text, NULL, NULL, NULL), SQLITE_OK);
}

/* Rows as "a|b|c\n". */
static struct str reader_ask(sqlite3 *sql, const char *query,
                             struct arena *arena)
{
    struct str text = STR_LIT("");
    sqlite3_stmt *s;

    assert_int_equal(sqlite3_prepare_v2(sql, query, -1, &s, NULL), SQLITE_OK);
    while (sqlite3_step(s) == SQLITE_ROW) {
        for (int i = 0; i < sqlite3_column_count(s); i++) {
            const char *cell = (const char *)sqlite3_column_text(s, i);

            text = arena_printf(arena, "%.*s%s%s", STR_ARG(text),
                                i == 0 ? "" : "|", cell ? cell : "");
        }
        text = arena_printf(arena, "%.*s\n", STR_ARG(text));
    }
    sqlite3_finalize(s);
    return text;
}

static void node_expect(struct node *n, const char *query, const char *rows)
{
    sqlite3 *sql = reader_open(n->path);

    assert_string_equal(reader_ask(sql, query, &n->arena).ptr, rows);
    sqlite3_close(sql);
}

static void everybody_can_ask_while_it_runs(void **unused)
{
    struct node n;

    node_init(&n, 1);
    node_open(&n);
    node_say(&n, "migrate 1");
    node_say(&n, "cluster AAAAAAAAAAAAAAAAAAAAAA");
    node_say(&n, "broker 1 r1 127.0.0.1:9092 localhost:9093");
    node_say(&n, "slot 5 1 1");
    node_say(&n, "topic orders A 2 retention.ms=5000");
    node_say(&n, "commit g -1 A:0:42:note A:1:43");
    node_say(&n, "group g -1 3 m1:sub:asg m2");
    node_say(&n, "ids 1 1000");
    node_rest(&n);
    node_expect(&n, "select * from offsets",
                "g|orders|0|42|-1|note|6000|\ng|orders|1|43|-1||6000|\n");
    node_expect(&n, "select * from topics",
                "orders|QUFBQUFBQUFBQUFBQUFBQQ|2|5000|test\n");
    node_expect(&n, "select * from topic_configs",
                "orders|retention.ms|5000\n");
    node_expect(&n, "select * from partitions",
                "orders|0|1|0|0|[1]|[1]\norders|1|1|0|0|[1]|[1]\n");
    node_expect(&n, "select * from brokers",
                "1|r1|SUlJSUlJSUlJSUlJSUlJSQ|3|3000\n");
    node_expect(&n, "select * from broker_listeners",
                "1|0|PLAINTEXT|127.0.0.1|9092\n1|1|PLAINTEXT|localhost|9093\n");
    node_expect(&n, "select * from groups", "g|3|consumer|range|m1|7000\n");
    node_expect(&n, "select * from group_members",
                "g|m1||client|/127.0.0.1|6000|60000|sub|asg|0\n"
                "g|m2||client|/127.0.0.1|6000|60000|||1\n");
    node_expect(&n, "select * from producer_ids", "1|0|1000|8000\n");
    node_expect(&n, "select * from coordinators", "5|1|1\n");
    node_expect(&n, "select * from config_history",
                "1|5000|5|orders|retention.ms||5000|test\n");
    node_expect(&n, "select * from cluster", "1|AAAAAAAAAAAAAAAAAAAAAA|2000\n");
    node_expect(&n, "select * from migrations", "1|1000\n");
    node_expect(&n, "select * from applied", "1|8|3\n");
    node_expect(&n, "select * from readable_offsets limit 1",
                "g|orders|0|42|-1|note|1970-01-01T00:00:06.000Z|\n");
    node_expect(&n, "select * from readable_topics",
                "orders|QUFBQUFBQUFBQUFBQUFBQQ|2|1970-01-01T00:00:05.000Z|"
                "test\n");
    node_expect(&n, "select group_id, members from readable_groups", "g|2\n");
    node_expect(&n, "select at from readable_config_history",
                "1970-01-01T00:00:05.000Z\n");
    node_expect(&n, "pragma user_version", "1\n");
    node_fini(&n);
}

static void a_file_that_was_closed_opens_where_it_was(void **unused)
{
    struct node n;
    struct str before;

    node_init(&n, 2);
    node_open(&n);
    assert_int_equal(meta_applied(n.meta), 0);
    node_begin(&n);
    node_say(&n, "topic t A 2 retention.ms=5000");
    node_say(&n, "commit g -1 A:0:42:note");
    node_say(&n, "group g -1 3 m1:sub:asg m2");
    before = state_text(meta_state(n.meta), &n.arena);
    node_close(&n);
    node_open(&n);
    assert_int_equal(meta_applied(n.meta), 7);
    assert_int_equal(meta_state(n.meta)->term, 3);
    assert_string_equal(state_text(meta_state(n.meta), &n.arena).ptr,
                        before.ptr);
    assert_int_equal(image_find_topic(meta_image(n.meta), STR_LIT("t"))
                         ->settings.retention_ms,
                     5000);
    node_fini(&n);
}

/* All that a turn applies goes into one transaction, behind its back. */
static void node_apply_three(void *arg)
{
    struct node *n = arg;

    n->command = node_encode(n, "topic t A 1");
    node_apply(n);
    n->command = node_encode(n, "commit g -1 A:0:1");
    node_apply(n);
    n->command = node_encode(n, "commit g -1 A:0:2");
    node_apply(n);
}

static void the_commands_of_a_turn_are_one_transaction(void **unused)
{
    struct node n;
    sqlite3 *sql;
    int64_t before;

    node_init(&n, 3);
    node_open(&n);
    node_begin(&n);
    node_rest(&n);
    sql = reader_open(n.path);
    assert_string_equal(
        reader_ask(sql, "select log_index from applied", &n.arena).ptr, "4\n");
    before = n.clock.now_us;
    simenv_run(n.sim, node_apply_three, &n);
    do {
        struct str seen =
            reader_ask(sql, "select log_index from applied", &n.arena);

        assert_true(str_eq(seen, STR_LIT("4\n")) ||
                    str_eq(seen, STR_LIT("7\n")));
    } while (simclock_step(&n.clock));
    assert_string_equal(
        reader_ask(sql, "select \"offset\" from offsets", &n.arena).ptr, "2\n");
    assert_true(n.clock.now_us - before <= 21000);
    sqlite3_close(sql);
    node_fini(&n);
}

/* Groups that commit without a pause cost a transaction now and then. */
static void transactions_begin_ten_milliseconds_apart(void **unused)
{
    enum { COMMITS = 1000 };
    struct node n;
    sqlite3 *sql;
    const char *last = "4\n";
    int transactions = 0;
    int64_t before;

    node_init(&n, 3);
    node_open(&n);
    node_begin(&n);
    n.command = node_encode(&n, "topic t A 1");
    simenv_run(n.sim, node_apply, &n);
    node_rest(&n);
    sql = reader_open(n.path);
    before = n.clock.now_us;
    n.command = node_encode(&n, "commit g -1 A:0:1");
    for (int i = 0; i < COMMITS; i++) {
        simenv_run(n.sim, node_apply, &n);
        (void)simclock_step(&n.clock);
        if (i % 10 == 0) {
            const char *seen =
                reader_ask(sql, "select log_index from applied", &n.arena).ptr;

            transactions += strcmp(seen, last) != 0 ? 1 : 0;
            last = seen;
        }
    }
    assert_in_range(transactions, 1, 2 + (n.clock.now_us - before) / 10000);
    node_rest(&n);
    assert_string_equal(
        reader_ask(sql, "select log_index from applied", &n.arena).ptr,
        "1005\n");
    sqlite3_close(sql);
    node_fini(&n);
}

/* A long reader sees its moment, delays nobody, and only holds back the
 * checkpoint, which says so. */
static void a_reader_that_stays_holds_back_only_the_checkpoint(void **unused)
{
    struct node n;
    sqlite3 *sql;

    node_init(&n, 4);
    node_open(&n);
    node_begin(&n);
    node_say(&n, "topic t A 1");
    node_rest(&n);
    assert_int_equal(node_checkpoint(&n), ERR_NONE);
    assert_int_equal(n.checkpoint.index, 5);
    sql = reader_open(n.path);
    reader_exec(sql, "begin");
    reader_ask(sql, "select * from offsets", &n.arena);
    for (int i = 0; i < 50; i++) {
        node_say(&n, "commit g -1 A:0:1");
        node_rest(&n);
    }
    assert_int_equal(node_checkpoint(&n), ERR_BUSY);
    assert_string_equal(
        reader_ask(sql, "select count(*) from offsets", &n.arena).ptr, "0\n");
    node_expect(&n, "select count(*) from offsets", "1\n");
    reader_exec(sql, "commit");
    assert_int_equal(node_checkpoint(&n), ERR_NONE);
    assert_int_equal(n.checkpoint.index, 55);
    sqlite3_close(sql);
    node_fini(&n);
}

/* A query of our own can block two checkpoints in a row. */
static void only_a_reader_that_stays_is_reported(void **unused)
{
    struct node n;
    sqlite3 *sql;

    node_init(&n, 4);
    n.wal_bytes = 1; /* the least */
    node_open(&n);
    node_begin(&n);
    node_say(&n, "topic t A 1");
    node_rest(&n);
    sql = reader_open(n.path);
    for (int round = 0; round < 2; round++) {
        reader_exec(sql, "begin");
        reader_ask(sql, "select * from offsets", &n.arena);
        for (int i = 0; i < 50; i++) {
            node_say(&n, "commit g -1 A:0:1");
            simclock_run_for_ms(&n.clock, 200);
            assert_false(meta_db_wal(n.meta).is_held);
        }
        simclock_run_for_ms(&n.clock, 20000);
        assert_true(meta_db_wal(n.meta).is_held);
        reader_exec(sql, "commit");
        node_rest(&n);
        assert_false(meta_db_wal(n.meta).is_held);
    }
    sqlite3_close(sql);
    node_fini(&n);
}

static void a_writer_from_outside_only_delays(void **unused)
{
    struct node n;
    sqlite3 *sql;

    node_init(&n, 5);
    node_open(&n);
    node_begin(&n);
    node_rest(&n);
    sql = reader_open(n.path);
    reader_exec(sql, "begin immediate");
    node_say(&n, "topic t A 1");
    simclock_run_for_ms(&n.clock, 100);
    assert_false(n.failed);
    node_expect(&n, "select count(*) from topics", "0\n");
    assert_int_equal(node_checkpoint(&n), ERR_BUSY); /* says so, waits not */
    assert_false(n.failed);
    reader_exec(sql, "commit");
    node_rest(&n);
    node_expect(&n, "select count(*) from topics", "1\n");
    assert_int_equal(node_checkpoint(&n), ERR_NONE);
    assert_int_equal(n.checkpoint.index, 5);
    /* At a stop it is not waited for: the quorum's log has the command. */
    reader_exec(sql, "begin immediate");
    node_say(&n, "topic u B 1");
    node_close(&n);
    sqlite3_close(sql);
    node_open(&n);
    assert_int_equal(meta_applied(n.meta), 5);
    node_fini(&n);
}

/* SQLite calls this an error of the disk, as it does with a quota. */
/* Also what is applied while the disk thread writes. */
static void a_wait_ends_when_readers_see_all_that_was_applied(void **unused)
{
    struct node n;
    sqlite3 *sql;

    node_init(&n, 6);
    node_open(&n);
    assert_int_equal(node_wait(&n), ERR_NONE); /* nothing was */
    node_begin(&n);
    node_say(&n, "topic t A 1");
    for (int i = 0; i < 50; i++) {
        char applied[16];

        node_say(&n, "commit g -1 A:0:1");
        for (int step = 0; step < i % 5; step++) {
            (void)simclock_step(&n.clock);
        }
        node_say(&n, "commit g -1 A:0:2");
        assert_int_equal(node_wait(&n), ERR_NONE);
        snprintf(applied, sizeof(applied), "%d\n", 5 + 2 * (i + 1));
        node_expect(&n, "select log_index from applied", applied);
    }
    sql = reader_open(n.path);
    reader_exec(sql, "begin immediate");
    node_say(&n, "commit g -1 A:0:3");
    assert_int_equal(node_wait(&n), ERR_BUSY);
    assert_non_null(strstr(n.why.text, "locked"));
    reader_exec(sql, "commit");
    assert_int_equal(node_wait(&n), ERR_NONE);
    sqlite3_close(sql);
    node_fini(&n);
}

static void a_file_that_may_not_grow_only_delays(void **unused)
{
    struct node n;
    struct rlimit whole;
    struct rlimit none;

    assert_true(signal(SIGXFSZ, SIG_IGN) != SIG_ERR);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &whole), 0);
    none = (struct rlimit){.rlim_cur = 1, .rlim_max = whole.rlim_max};
    node_init(&n, 14);
    node_open(&n);
    node_begin(&n);
    node_rest(&n);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &none), 0);
    node_say(&n, "topic t A 1");
    simclock_run_for_ms(&n.clock, 1000);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &whole), 0);
    assert_false(n.failed);
    node_expect(&n, "select count(*) from topics", "0\n");
    node_rest(&n);
    node_expect(&n, "select count(*) from topics", "1\n");
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &none), 0);
    assert_int_equal(node_checkpoint(&n), ERR_FULL);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &whole), 0);
    assert_int_equal(node_checkpoint(&n), ERR_NONE);
    assert_false(n.failed);
    node_fini(&n);
}

static void a_table_that_fails_ends_the_node(void **unused)
{
    struct node n;
    sqlite3 *sql;

    node_init(&n, 6);
    node_open(&n);
    node_begin(&n);
    node_rest(&n);
    sql = reader_open(n.path);
    reader_exec(sql, "drop table topics");
    node_say(&n, "topic t A 1");
    n.checkpoint.done = node_checkpoint_done;
    simenv_run(n.sim, node_call_checkpoint, &n);
    node_rest(&n);
    assert_true(n.failed);
    assert_true(n.checkpointed);
    assert_int_not_equal(n.checkpoint_err, ERR_NONE);
    assert_non_null(strstr(n.why.text, "no such table: topics"));
    sqlite3_close(sql);
    node_fini(&n);
}

/* The first schema had a min.insync.replicas=1 of the broker's own for each
 * topic: in the tables, and in commands that they do not have yet. */
static void a_config_that_nobody_set_is_gone_after_an_upgrade(void **unused)
{
    struct node n;
    sqlite3 *sql;

    node_init(&n, 10);
    node_open(&n);
    node_begin(&n);
    node_say(&n, "topic a A 1");
    node_say(&n, "topic b B 1 min.insync.replicas=2");
    node_close(&n);
    sql = reader_open(n.path);
    reader_exec(sql, "insert into topic_configs values "
                     "('a', 'min.insync.replicas', '1')");
    sqlite3_close(sql);
    node_open(&n);
    node_say(&n, "topic c C 1 min.insync.replicas=1");
    node_say(&n, "migrate 2");
    node_say(&n, "topic d D 1 min.insync.replicas=1");
    node_rest(&n);
    node_expect(&n, "select * from topic_configs order by topic",
                "b|min.insync.replicas|2\nd|min.insync.replicas|1\n");
    for (const char *name = "abcd"; *name != '\0'; name++) {
        const struct topic *topic =
            image_find_topic(meta_image(n.meta), str_sub(name, 1));

        assert_int_equal(topic->overrides_count, *name == 'b' || *name == 'd');
        assert_int_equal(topic->partitions[0].min_insync, 1);
    }
    node_fini(&n);
}

/* From the first schema to this one. */
static void node_upgrade(struct node *n)
{
    node_say(n, "migrate 2");
    node_say(n, "migrate 3");
    node_say(n, "migrate 4");
    node_say(n, "migrate 5");
}

static void plugins_and_who_asked_for_them_are_tables(void **unused)
{
    struct node n;

    node_init(&n, 15);
    node_open(&n);
    node_begin(&n);
    node_say(&n, "topic old O 1");
    node_upgrade(&n);
    node_say(&n, "topic t A 2 retention.ms=5000 by=alice");
    node_say(&n, "topic __lanes.t B 2");
    node_say(&n, "plugin p 1 first lib");
    node_say(&n, "plugin p 2 second");
    node_say(&n, "attach A p 1 shadow");
    node_say(&n, "failed t 70");
    node_say(&n, "failed t 70");
    node_say(&n, "untopic O carol");
    node_rest(&n);
    node_expect(&n, "select * from topics where name = 't'",
                "t|QUFBQUFBQUFBQUFBQUFBQQ|2|10000|test|alice||10.0.0.7:5||\n");
    node_expect(&n, "select topic, by_principal from config_history",
                "t|alice\n");
    node_expect(&n, "select * from plugins",
                "p|1|0|partitioner|1.0.0|5a5a|12000||||config.lua|7\n"
                "p|2|1|partitioner|1.0.0|5a5a|13000||||config.lua|7\n");
    node_expect(&n, "select * from plugin_files",
                "p|1|0|p.lua|first\np|1|1|lib/l.lua|lib\n"
                "p|2|0|p.lua|second\n");
    node_expect(&n, "select * from plugin_attachments",
                "t|partitioner|p|1|shadow|keep|keyed|{\"n\":1}|{}|14000|14|"
                "User:bob||||\n");
    node_expect(&n,
                "select min(number), max(number), count(*) from plugin_errors",
                "41|140|100\n");
    node_expect(&n, "select * from plugin_errors where number > 138",
                "139|16000|t|1|68|p|1|c||p.lua|3|oops|1\n"
                "140|16000|t|1||p|1|c||p.lua||oops|1\n");
    node_expect(&n, "select * from deleted_topics",
                "17|old|T09PT09PT09PT09PT09PTw|1|17000|carol||||\n");
    node_expect(&n, "select name, generation, topics from readable_plugins",
                "p|2|t\n");
    node_say(&n, "detach A");
    node_rest(&n);
    node_expect(&n, "select plugin, generation, mode from plugin_attachments",
                "||\n");
    node_say(&n, "untopic A");
    node_rest(&n);
    node_expect(&n, "select count(*) from plugin_attachments", "0\n");
    node_expect(&n, "select count(*) from topics", "0\n");
    node_fini(&n);
}

/* All rows of a command say who asked, no other row changes, and only the last
 * ten thousand stay. */
static void groups_that_were_deleted_are_a_table(void **unused)
{
    struct node n;
    sqlite3 *sql;

    node_init(&n, 16);
    node_open(&n);
    node_begin(&n);
    node_upgrade(&n);
    node_say(&n, "topic t A 3");
    node_say(&n, "commit g -1 A:0:5 A:1:6 A:2:7");
    node_say(&n, "uncommit g -1 A:1 by=alice");
    node_say(&n, "ungroup g -1 bob");
    node_rest(&n);
    node_expect(&n, "select * from deleted_groups",
                "1|11|g|t|1|6|11000|alice||10.0.0.7:5||\n"
                "2|12|g|t|0|5|12000|bob||||\n"
                "3|12|g|t|2|7|12000|bob||||\n"
                "4|12|g||||12000|bob||||\n");
    sql = reader_open(n.path);
    reader_exec(sql, "insert into deleted_groups (number, log_index, group_id, "
                     "deleted_at) values (10002, 11, 'h', 11000)");
    sqlite3_close(sql);
    node_say(&n, "commit g -1 A:0:5");
    node_say(&n, "ungroup g -1 carol");
    node_rest(&n);
    node_expect(&n, "select number, group_id, by_principal from deleted_groups",
                "10002|h|\n10003|g|carol\n10004|g|carol\n");
    node_fini(&n);
}

/* Whoever changed the offsets of groups, and from what. Only the last hundred
 * thousand rows stay, and a correction that has lost one is forgotten, before a
 * restart as after it. */
static void offsets_that_somebody_changed_are_a_table(void **unused)
{
    struct node n;
    const struct corrections *corrections;
    sqlite3 *sql;

    node_init(&n, 17);
    node_open(&n);
    node_begin(&n);
    node_upgrade(&n);
    node_say(&n, "topic t A 3");
    node_say(&n, "commit g -1 A:0:5 A:1:6");
    node_say(&n, "commit g -1 A:0:0 A:1:6 A:2:0 by=bob");
    node_say(&n, "correct reset g -1 A:0:0:7");
    node_say(&n, "correct reset h -1 A:0:-1:7 A:1:-1:7");
    node_rest(&n);
    node_expect(&n, "select * from offsets_history",
                "1|1|11|11000|reset|client|g|t|QUFBQUFBQUFBQUFBQUFBQQ|0|5|0|"
                "bob||10.0.0.7:5||\n"
                "2|1|11|11000|reset|client|g|t|QUFBQUFBQUFBQUFBQUFBQQ|2||0|"
                "bob||10.0.0.7:5||\n"
                "3|3|12|12000|reset|cli|g|t|QUFBQUFBQUFBQUFBQUFBQQ|0|0|7|"
                "alice||||\n"
                "4|4|13|13000|reset|cli|h|t|QUFBQUFBQUFBQUFBQUFBQQ|0||7|"
                "alice||||\n"
                "5|4|13|13000|reset|cli|h|t|QUFBQUFBQUFBQUFBQUFBQQ|1||7|"
                "alice||||\n");
    node_close(&n);
    sql = reader_open(n.path);
    reader_exec(sql, "update offsets_history set number = number + 99990, "
                     "change = change + 99990 where group_id = 'h'");
    sqlite3_close(sql);
    node_open(&n);
    corrections = &meta_state(n.meta)->corrections;
    assert_int_equal(corrections_find(corrections, STR_LIT("g"))->offsets_count,
                     1);
    node_say(&n, "correct undo h -1 A:0:7:1 A:1:7:1 A:2:-1:1");
    node_say(&n, "correct undo h -1 A:0:1:2 A:1:1:2 A:2:1:2");
    node_say(&n, "correct undo i -1 A:0:-1:2 A:1:-1:2 A:2:-1:2");
    node_rest(&n);
    node_expect(&n,
                "select min(number), max(number), count(*) "
                "from offsets_history",
                "99994|100004|11\n");
    assert_null(corrections_find(corrections, STR_LIT("g")));
    assert_int_equal(corrections_find(corrections, STR_LIT("h"))->offsets_count,
                     3);
    node_fini(&n);
}

static void a_command_from_the_future_ends_the_node(void **unused)
{
    struct node n;

    node_init(&n, 7);
    node_open(&n);
    node_say(&n, "migrate 99");
    assert_true(n.failed);
    assert_non_null(strstr(n.why.text, "cannot apply the command at index 1"));
    assert_non_null(strstr(n.why.text, "the cluster moves to 99"));
    node_fini(&n);
}

static void write_file(const char *path, const char *bytes, size_t count)
{
    FILE *f = fopen(path, "wb");

    assert_non_null(f);
    assert_int_equal(fwrite(bytes, 1, count, f), count);
    fclose(f);
}

static void files_that_are_not_ours_are_refused(void **unused)
{
    struct node n;
    sqlite3 *sql;
    char garbage[8192];

    node_init(&n, 8);
    memset(garbage, 'x', sizeof(garbage));
    write_file(n.path, garbage, sizeof(garbage));
    assert_int_equal(node_try_open(&n), ERR_DAMAGED);
    unlink(n.path);

    sql = reader_open(n.path);
    reader_exec(sql, "create table recipes(name)");
    assert_int_equal(node_try_open(&n), ERR_INVALID);
    assert_non_null(strstr(n.why.text, "is another program's database"));
    reader_exec(sql, "pragma application_id = 0x5469646d; "
                     "pragma user_version = 99");
    assert_int_equal(node_try_open(&n), ERR_UNSUPPORTED);
    assert_non_null(strstr(n.why.text, "has schema 99, this version knows"));
    reader_exec(sql, "begin exclusive");
    assert_int_equal(node_try_open(&n), ERR_BUSY);
    sqlite3_close(sql);

    snprintf(n.path, sizeof(n.path), "%s/no/meta.db", n.folder);
    assert_int_equal(node_try_open(&n), ERR_DENIED);
    node_fini(&n);
}

/* Rows that we never write: each is found, and the file refused. */
static void rows_that_cannot_be_are_damage(void **unused)
{
    static const char *const damages[] = {
        "update topics set topic_id = 'x' where name = 't'",
        "update topics set partitions = 0",
        "update topics set partitions = 3",
        "update topics set partitions = 1",
        "update topics set name = 'a/b' where name = 't'",
        "update partitions set partition = 7 where partition = 1",
        "update partitions set replicas = '[1,]'",
        "update partitions set replicas = '[]x'",
        "update partitions set isr = '1'",
        "update partitions set isr = '[99999999999]'",
        "delete from topics",
        "update brokers set incarnation = 'x'",
        "update cluster set cluster_id = 'x'",
        "update coordinators set slot = 64 where slot = 1",
        "update plugin_attachments set generation = 2",
        "update plugin_attachments set mode = 'x'",
        "delete from plugin_files",
        "delete from topics where name = '__lanes.t'",
        "insert into topics values ('t_t', 'QkJCQkJCQkJCQkJCQkJCQg', 1, 1, "
        "'s', null, null, null, null, null);"
        "insert into topics values ('t.t', 'Q0NDQ0NDQ0NDQ0NDQ0NDQw', 1, 1, "
        "'s', null, null, null, null, null);"
        "insert into partitions values ('t.t', 0, 1, 1, 1, '[1]', '[1]');"
        "insert into partitions values ('t_t', 0, 1, 1, 1, '[1]', '[1]');",
    };

    for (size_t i = 0; i < ARRAY_COUNT(damages); i++) {
        struct node n;
        sqlite3 *sql;

        node_init(&n, 9);
        node_open(&n);
        node_begin(&n);
        node_upgrade(&n);
        node_say(&n, "topic t A 2");
        node_say(&n, "topic __lanes.t L 2");
        node_say(&n, "plugin p 1 text");
        node_say(&n, "attach A p 1 live");
        node_say(&n, "commit g -1 A:0:1");
        node_close(&n);
        sql = reader_open(n.path);
        reader_exec(sql, damages[i]);
        sqlite3_close(sql);
        assert_int_equal(node_try_open(&n), ERR_DAMAGED);
        node_fini(&n);
    }
}

/* What a kill leaves: the file and its WAL; a power failure may take what was
 * not synced, which is the WAL. */
static void copy_file(const char *from, const char *to)
{
    FILE *in = fopen(from, "rb");
    FILE *out;
    char bytes[65536];
    size_t count;

    unlink(to);
    if (in == NULL) {
        return;
    }
    out = fopen(to, "wb");
    assert_non_null(out);
    while ((count = fread(bytes, 1, sizeof(bytes), in)) > 0) {
        assert_int_equal(fwrite(bytes, 1, count, out), count);
    }
    fclose(in);
    fclose(out);
}

static void node_copy(const struct node *from, struct node *to, bool lost_wal)
{
    char in[FIXTURE_PATH_BYTES + 32];
    char out[FIXTURE_PATH_BYTES + 32];

    copy_file(from->path, to->path);
    if (lost_wal) {
        return;
    }
    snprintf(in, sizeof(in), "%s-wal", from->path);
    snprintf(out, sizeof(out), "%s-wal", to->path);
    copy_file(in, out);
}

/* At any moment, the files are some prefix of the commands; the rest, applied
 * again from there, makes the same state. The prefix never ends before the
 * last checkpoint. */
static void killed_at_any_moment_it_makes_up_for_the_rest(void **unused)
{
    enum { LINES = 400 };
    static const char *lines[LINES];
    uint64_t seed = 11;

    for (int round = 0; round < 12; round++) {
        struct node n;
        struct node copy;
        struct str all;
        uint64_t safe = 0;
        int count = 4;
        int stop = (int)(fixture_random(&seed) % LINES);

        node_init(&n, seed);
        node_init(&copy, seed);
        node_open(&n);
        node_begin(&n);
        while (count < LINES) {
            if (count < 8) {
                lines[count] =
                    arena_printf(&n.arena, "migrate %d", count - 2).ptr;
            } else if (count == LINES / 2) {
                lines[count] = "migrate 6";
            } else if (count == LINES / 2 + 30) {
                lines[count] = "migrate 7";
            } else if (fixture_random(&seed) % 3 == 0) {
                lines[count] =
                    script_random_plugin(meta_state(n.meta), &seed, &n.arena)
                        .ptr;
            } else if (fixture_random(&seed) % 5 == 0) {
                lines[count] = script_random_correction(meta_state(n.meta),
                                                        &seed, &n.arena)
                                   .ptr;
            } else if (fixture_random(&seed) % 6 == 0) {
                lines[count] =
                    script_random_change(meta_state(n.meta), &seed, &n.arena)
                        .ptr;
            } else {
                lines[count] = script_random(&seed, &n.arena).ptr;
            }
            node_say(&n, lines[count++]);
            for (uint64_t i = fixture_random(&seed) % 5; i > 0; i--) {
                (void)simclock_step(&n.clock);
            }
            if (count == stop) {
                node_copy(&n, &copy, round % 3 == 2);
            }
            if (count < stop && fixture_random(&seed) % 50 == 0 &&
                node_checkpoint(&n) == ERR_NONE) {
                safe = n.checkpoint.index;
            }
        }
        all = state_text(meta_state(n.meta), &n.arena);
        node_open(&copy);
        assert_true(meta_applied(copy.meta) >= safe);
        assert_true(meta_applied(copy.meta) <= (uint64_t)MAX(stop, 4));
        for (uint64_t i = meta_applied(copy.meta); i < LINES; i++) {
            node_say(&copy, i < 4 ? node_first[i] : lines[i]);
        }
        assert_string_equal(state_text(meta_state(copy.meta), &n.arena).ptr,
                            all.ptr);
        node_close(&copy);
        node_open(&copy);
        assert_string_equal(state_text(meta_state(copy.meta), &n.arena).ptr,
                            all.ptr);
        node_fini(&copy);
        node_fini(&n);
    }
}

/* The node gets every command of the world. */
static void node_join(struct node *n, struct world *w)
{
    node_init(n, 1);
    node_open(n);
    *w = (struct world){.echo = node_echo, .echo_arg = n};
    world_init(w, 5);
    world_create(w, 2, "123", 3);
    world_say(w, "topic __lanes.t L 2");
}

static void elections_and_moves_are_read_back_from_the_tables(void **unused)
{
    for (uint64_t round = 1; round <= 4; round++) {
        uint64_t seed = round;
        struct world w;
        struct node n;

        node_join(&n, &w);
        for (int i = 1; i <= 300; i++) {
            world_shake(&w, &seed);
            assert_ptr_equal(
                image_find_topic(meta_image(n.meta), STR_LIT("t")),
                topics_find(&meta_state(n.meta)->topics, STR_LIT("t")));
            if (i % 25 == 0) {
                node_close(&n);
                node_open(&n);
                assert_string_equal(
                    state_text(meta_state(n.meta), &n.arena).ptr,
                    state_text(&w.state, &n.arena).ptr);
            }
        }
        world_fini(&w);
        node_fini(&n);
    }
}

/* Each start compares the digest with that of the tables. */
static void a_group_changes_member_by_member_and_changes_its_type(void **unused)
{
    static const char *const steps[][2] = {
        {"group g -1 4 m:sub:asg n", "classic 4 m,n"},
        {"delta g -1 5 m:T:0 o p q", "consumer 5 m5,o5,p5,q5"},
        {"delta g -1 6 -o -x p:T:1", "consumer 6 m5,q5,p6"},
        {"delta g 99 7 -m", "consumer 6 m5,q5,p6"}, /* fenced */
        {"delta g -1 7 -p -m r:X:0 r:T:0", "consumer 7 q5,r7"},
        {"untopic T", "consumer 7 q5,r7"},
        {"delta g -1 8 whole r:T:0", "consumer 8 r8"},
        {"delta g -1 9 -r", "consumer 9 -"},
        {"group g -1 10 m", "classic 10 m"},
        {"delta g -1 11 n", "consumer 11 n11"},
    };
    struct world w;
    struct node n;

    node_join(&n, &w);
    world_say(&w, "migrate 7");
    world_say(&w, "migrate 8");
    for (size_t i = 0; i < ARRAY_COUNT(steps); i++) {
        world_say(&w, steps[i][0]);
        node_close(&n);
        node_expect(&n,
                    "select type || ' ' || generation || ' ' || (select "
                    "ifnull(group_concat(member_id || ifnull(epoch, '')), '-') "
                    "from group_members) from groups",
                    arena_printf(&n.arena, "%s\n", steps[i][1]).ptr);
        node_open(&n);
        assert_string_equal(state_text(meta_state(n.meta), &n.arena).ptr,
                            state_text(&w.state, &n.arena).ptr);
    }
    world_say(&w, "ungroup g -1");
    node_rest(&n);
    node_expect(&n, "select * from groups", "");
    node_expect(&n, "select * from group_members", "");
    assert_int_equal(w.state.groups.digest, 0);
    world_say(&w, "delta g -1 1 m");
    node_close(&n);
    node_expect(&n, "update group_members set record = x'00'", "");
    assert_int_equal(node_try_open(&n), ERR_DAMAGED);
    world_fini(&w);
    node_fini(&n);
}

static void a_member_of_a_cluster_refuses_edited_tables(void **unused)
{
    static const char *const edits[] = {
        "update partitions set isr = '[1,2]'",
        "update brokers set leaving = 1",
        "insert into topic_configs values ('t', 'retention.ms', '1')",
        "delete from offsets",
        "delete from group_members",
        "update plugin_files set text = 'other'",
    };

    for (size_t i = 0; i < ARRAY_COUNT(edits); i++) {
        struct world w;
        struct node n;

        node_join(&n, &w);
        world_say(&w, "commit g -1 T:0:5");
        world_say(&w, "group g -1 1 m:sub:asg");
        world_say(&w, "plugin p 1 text");
        node_close(&n);
        node_expect(&n, edits[i], "");
        assert_int_equal(node_try_open(&n), ERR_DAMAGED);
        assert_non_null(strstr(n.why.text, "was edited or damaged"));
        world_fini(&w);
        node_fini(&n);
    }
}

/* A WAL that nobody asks to be moved is moved anyhow. */
static void the_wal_does_not_grow_without_end(void **unused)
{
    struct node n;
    char wal[FIXTURE_PATH_BYTES + 32];
    FILE *f;
    long bytes;

    node_init(&n, 12);
    node_open(&n);
    node_begin(&n);
    node_say(&n, "topic t A 1");
    for (int i = 0; i < 4000; i++) {
        node_say(&n, "commit g -1 A:0:1:text");
        node_rest(&n);
        arena_reset(&n.arena);
    }
    snprintf(wal, sizeof(wal), "%s-wal", n.path);
    f = fopen(wal, "rb");
    assert_non_null(f);
    fseek(f, 0, SEEK_END);
    bytes = ftell(f);
    fclose(f);
    assert_in_range(bytes, 1, 6 * 1024 * 1024);
    node_fini(&n);
}

static double milliseconds(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

/* How fast is printed; nothing depends on it. */
static void a_hundred_thousand_offsets_are_written_and_read_back(void **unused)
{
    struct node n;
    char line[256];
    double start;
    double written;
    double closed;

    node_init(&n, 14);
    node_open(&n);
    node_begin(&n);
    node_say(&n, "topic t A 10");
    start = milliseconds();
    for (int i = 0; i < 10000; i++) {
        snprintf(line, sizeof(line),
                 "commit group-%d -1 A:0:%d A:1:1 A:2:1 A:3:1 A:4:1 A:5:1 "
                 "A:6:1 A:7:1 A:8:1 A:9:1",
                 i, i);
        node_say(&n, line);
        arena_reset(&n.arena);
        (void)simclock_step(&n.clock);
    }
    node_rest(&n);
    written = milliseconds();
    assert_int_equal(meta_state(n.meta)->offsets.count, 100000);
    node_close(&n);
    closed = milliseconds();
    node_open(&n);
    print_message("100,000 offsets written in %.0f ms, read in %.0f ms\n",
                  written - start, milliseconds() - closed);
    assert_int_equal(meta_state(n.meta)->offsets.count, 100000);
    assert_int_equal(state_find_offset(meta_state(n.meta),
                                       STR_LIT("group-9999"), STR_LIT("t"), 0)
                         ->offset,
                     9999);
    node_fini(&n);
}

/* On real threads: commits of many turns, a reader on its own thread's
 * connection in between, a checkpoint, a stop. For the thread sanitizer. */
struct live {
    char path[FIXTURE_PATH_BYTES + 16];
    struct loops *loops;
    struct meta *meta;
    struct mail mail;
    struct db_checkpoint checkpoint;
    int said;
    bool failed;
};

static void live_failed(void *arg, const struct why *why)
{
    struct live *l = arg;

    l->failed = true;
}

static void live_closed(void *arg)
{
    struct live *l = arg;

    loops_stop(l->loops);
}

static void live_checkpointed(struct db_checkpoint *checkpoint, enum err err)
{
    struct live *l = container_of(checkpoint, struct live, checkpoint);

    assert_int_equal(err, ERR_NONE);
    assert_int_equal(checkpoint->index, l->said);
    meta_close(l->meta, live_closed, l);
}

static void live_say(struct live *l, const char *line)
{
    struct arena arena = {0};

    l->said++;
    meta_apply(l->meta, (uint64_t)l->said, 1,
               script_encode(line, l->said, &arena));
    assert_int_equal(meta_result(l->meta, (uint64_t)l->said)->err, ERR_NONE);
    arena_reset(&arena);
}

static void live_turn(struct mail *mail)
{
    struct live *l = container_of(mail, struct live, mail);

    for (int i = 0; i < 20; i++) {
        live_say(l, "commit g -1 A:0:1:text A:1:2");
    }
    if (l->said < 2000) {
        mail_send(loops_at(l->loops, 0), &l->mail);
    } else {
        l->checkpoint.done = live_checkpointed;
        meta_checkpoint(l->meta, &l->checkpoint);
    }
}

static void live_start(void *arg)
{
    struct live *l = arg;
    struct topic_settings defaults;
    struct meta_options options = {.path = l->path,
                                   .defaults = &defaults,
                                   .failed = live_failed,
                                   .arg = l};

    topic_settings_init(&defaults);
    assert_int_equal(
        meta_open(loop_env(loops_at(l->loops, 0)), &options, &l->meta, NULL),
        ERR_NONE);
    live_say(l, "migrate 1");
    live_say(l, "topic t A 2");
    l->mail.deliver = live_turn;
    mail_send(loops_at(l->loops, 0), &l->mail);
}

static void it_works_on_real_threads_too(void **unused)
{
    char folder[FIXTURE_PATH_BYTES];
    struct live l = {0};
    struct arena arena = {0};
    sqlite3 *sql;

    fixture_folder(folder);
    snprintf(l.path, sizeof(l.path), "%s/meta.db", folder);
    assert_int_equal(loops_open(2, 2, &l.loops, NULL), ERR_NONE);
    loops_run(l.loops, live_start, &l);
    loops_close(l.loops);
    assert_false(l.failed);
    sql = reader_open(l.path);
    assert_string_equal(
        reader_ask(sql,
                   "select count(*) from offsets, applied where log_index "
                   ">= 2000",
                   &arena)
            .ptr,
        "2\n");
    sqlite3_close(sql);
    arena_reset(&arena);
    fixture_remove(folder);
}

static char *read_text(const char *path, struct arena *arena)
{
    FILE *f = fopen(path, "rb");
    char *text = arena_alloc(arena, 1 << 18);

    assert_non_null(f);
    text[fread(text, 1, (1 << 18) - 1, f)] = '\0';
    fclose(f);
    return text;
}

/* Changes as text, the newest first, but for what the topic began with. */
static bool note_change(void *arg, const struct db_change *change)
{
    struct node *n = arg;

    n->changes = arena_printf(&n->arena, "%.*s%.*s %.*s=%.*s by %.*s\n",
                              STR_ARG(n->changes), STR_ARG(change->topic),
                              STR_ARG(change->name), STR_ARG(change->new_value),
                              STR_ARG(change->by.principal));
    return !str_eq(change->new_value, STR_LIT("7"));
}

static void another_program_reads_the_state_while_the_node_writes(void **unused)
{
    struct topic_settings defaults;
    struct state state;
    struct node n;
    struct db *db;

    node_init(&n, 1);
    assert_int_equal(db_open_reader(n.path, &db, &n.why), ERR_DENIED);
    assert_int_not_equal(access(n.path, F_OK), 0);
    node_open(&n);
    node_begin(&n);
    node_say(&n, "migrate 2");
    node_say(&n, "migrate 3");
    node_say(&n, "topic orders A 2 retention.ms=6");
    node_say(&n, "alter A retention.ms=7 by=User:ann");
    node_say(&n, "alter A retention.ms=8 by=User:bob");
    node_rest(&n);
    topic_settings_init(&defaults);
    state_init(&state, &defaults);
    assert_int_equal(db_open_reader(n.path, &db, &n.why), ERR_NONE);
    assert_int_equal(db_load(db, &state, &n.why), ERR_NONE);
    assert_int_equal(state.index, meta_applied(n.meta));
    assert_int_equal(
        topics_find(&state.topics, STR_LIT("orders"))->settings.retention_ms,
        8);
    node_say(&n, "alter A retention.ms=9 by=User:eve");
    node_rest(&n);
    assert_false(n.failed);
    n.changes = STR_LIT("");
    assert_int_equal(db_each_change(db, note_change, &n, &n.why), ERR_NONE);
    assert_string_equal(n.changes.ptr, "orders retention.ms=9 by User:eve\n"
                                       "orders retention.ms=8 by User:bob\n"
                                       "orders retention.ms=7 by User:ann\n");
    db_abandon(db);
    state_fini(&state);
    node_fini(&n);
}

/* Whether a row below this heading of core/docs/reference/sql.md names the
 * column in its first cell. */
static bool section_has_column(const char *heading, const char *column,
                               struct arena *arena)
{
    const char *end = strstr(heading + 1, "\n#");
    struct str quoted = arena_printf(arena, "`%s`", column);

    for (const char *row = strstr(heading, "\n| ");
         row != NULL && (end == NULL || row < end);
         row = strstr(row + 1, "\n| ")) {
        if (memmem(row, (size_t)(strstr(row, " | ") - row), quoted.ptr,
                   quoted.len) != NULL) {
            return true;
        }
    }
    return false;
}

static void every_column_is_documented(void **unused)
{
    struct node n;
    sqlite3 *sql;
    sqlite3_stmt *s;
    char *readme;

    node_init(&n, 13);
    node_open(&n);
    node_begin(&n);
    node_upgrade(&n);
    node_rest(&n);
    readme = read_text("core/docs/reference/sql.md", &n.arena);
    sql = reader_open(n.path);
    assert_int_equal(
        sqlite3_prepare_v2(sql,
                           "select m.name, c.name from sqlite_schema m, "
                           "pragma_table_info(m.name) c "
                           "where m.type in ('table', 'view') "
                           "order by m.name, c.cid",
                           -1, &s, NULL),
        SQLITE_OK);
    while (sqlite3_step(s) == SQLITE_ROW) {
        const char *table = (const char *)sqlite3_column_text(s, 0);
        const char *column = (const char *)sqlite3_column_text(s, 1);
        char *heading =
            strstr(readme, arena_printf(&n.arena, "\n### `%s`", table).ptr);

        if (heading == NULL) {
            fail_msg("core/docs/reference/sql.md says nothing of table %s",
                     table);
        }
        if (!section_has_column(heading, column, &n.arena)) {
            fail_msg("core/docs/reference/sql.md says nothing of %s.%s", table,
                     column);
        }
    }
    sqlite3_finalize(s);
    sqlite3_close(sql);
    node_fini(&n);
}

static void every_kind_of_row_has_a_statement_for_its_cells(void **state)
{
    struct node n;
    sqlite3 *sql;

    node_init(&n, 13);
    node_open(&n);
    node_begin(&n);
    for (int i = 2; i <= STATE_SCHEMA_VERSION; i++) {
        node_say(&n, arena_printf(&n.arena, "migrate %d", i).ptr);
    }
    node_rest(&n);
    sql = reader_open(n.path);
    for (int kind = 0; kind < ROW_KIND_COUNT; kind++) {
        sqlite3_stmt *s;

        if (sqlite3_prepare_v2(sql, db_statement(kind), -1, &s, NULL)) {
            fail_msg("schema/rows.sql: %s: %s", row_kind_name(kind),
                     sqlite3_errmsg(sql));
        }
        assert_int_equal(sqlite3_bind_parameter_count(s), row_kind_cells(kind));
        sqlite3_finalize(s);
    }
    sqlite3_close(sql);
    node_fini(&n);
}

static enum err install_err;
static struct why install_why;

static void node_copied(struct db_copy *copy)
{
    assert_int_equal(copy->err, ERR_NONE);
}

static void node_installed(struct meta_install *install, enum err err,
                           const struct why *why)
{
    install_err = err;
    install_why = *why;
}

static enum err node_install(struct node *n, const char *path, uint64_t index)
{
    struct meta_install install = {
        .path = path, .index = index, .done = node_installed};

    install_err = ERR_TIMEOUT;
    meta_install(n->meta, &install);
    node_rest(n);
    return install_err;
}

static void a_copy_replaces_all_tables_or_none(void **unused)
{
    struct db_copy copy = {.done = node_copied};
    struct node from;
    struct node to;
    sqlite3 *sql;

    node_init(&from, 1);
    node_open(&from);
    node_begin(&from);
    node_say(&from, "topic new A 2 retention.ms=5000");
    node_say(&from, "commit g -1 A:0:42:note");
    node_rest(&from);
    copy.path = arena_printf(&from.arena, "%s/it's a copy", from.folder).ptr;
    meta_copy(from.meta, &copy);
    node_rest(&from);
    node_init(&to, 2);
    node_open(&to);
    node_begin(&to);
    node_say(&to, "topic old B 1");
    assert_int_equal(node_install(&to, copy.path, copy.index + 1), ERR_DAMAGED);
    sql = reader_open(to.path);
    reader_exec(sql, "begin immediate");
    assert_int_equal(node_install(&to, copy.path, copy.index), ERR_BUSY);
    assert_non_null(strstr(install_why.text, "locked"));
    node_expect(&to, "select name from topics", "old\n");
    reader_exec(sql, "commit; begin; select * from topics");
    assert_int_equal(node_install(&to, copy.path, copy.index), ERR_NONE);
    assert_null(image_find_topic(meta_image(to.meta), STR_LIT("old")));
    assert_non_null(image_find_topic(meta_image(to.meta), STR_LIT("new")));
    node_expect(&to, "pragma journal_mode", "wal\n");
    sqlite3_close(sql);
    node_say(&from, "topic next C 1");
    node_say(&to, "topic next C 1");
    node_close(&to);
    node_open(&to);
    assert_string_equal(state_text(meta_state(to.meta), &to.arena).ptr,
                        state_text(meta_state(from.meta), &to.arena).ptr);
    node_fini(&from);
    node_fini(&to);
}

/* Applies a line, and gives the result. */
static const struct state_result *node_try(struct node *n, const char *line)
{
    node_say(n, line);
    return meta_result(n->meta, meta_applied(n->meta));
}

static const struct topic *node_shown(struct node *n, const char *name)
{
    return image_find_topic(meta_image(n->meta), str_of(name));
}

/* With the topic t, the plugin p, and t's view v. */
static void node_begin_with_view(struct node *n)
{
    node_init(n, 1);
    node_open(n);
    node_begin(n);
    for (int i = 2; i <= STATE_SCHEMA_OF_FEATURES; i++) {
        node_say(n, arena_printf(&n->arena, "migrate %d", i).ptr);
    }
    node_say(n, "topic t A 2");
    node_say(n, "plugin p 1 one");
    assert_int_equal(node_try(n, "view v V t first p:1:2")->err, ERR_NONE);
}

static void node_restart_unchanged(struct node *n)
{
    int64_t digest = state_digest(meta_state(n->meta));

    node_close(n);
    node_open(n);
    assert_int_equal(state_digest(meta_state(n->meta)), digest);
}

static void a_view_and_its_serializers_change_in_one_image(void **unused)
{
    const struct state_result *result;
    struct node n;

    node_begin_with_view(&n);
    assert_int_equal(lineup_count(node_shown(&n, "v")->serializers), 1);
    assert_false(topic_awaits_lanes(node_shown(&n, "v")));
    result = node_try(&n, "view v W t second");
    assert_int_equal(result->changes_count, 1);
    assert_string_equal(result->topic_before->view_definition.ptr, "first");
    assert_int_equal(lineup_count(result->topic_before->serializers), 1);
    assert_ptr_equal(node_shown(&n, "v"), result->topic_after);
    node_say(&n, "view bare B t third");
    node_restart_unchanged(&n);
    assert_true(uuid_eq(node_shown(&n, "v")->id, script_uuid(STR_LIT("V"))));
    assert_string_equal(node_shown(&n, "v")->view_definition.ptr, "second");
    assert_int_equal(lineup_count(node_shown(&n, "v")->serializers), 0);
    assert_int_equal(lineup_index(node_shown(&n, "bare")->serializers),
                     meta_applied(n.meta));
    node_expect(&n,
                "select old_value, new_value from config_history "
                "where topic = 'v' and name = 'view'",
                "|first\nfirst|second\n");
    node_fini(&n);
}

#define FLOW(from, to) " {\"from\":\"" from "\",\"to\":[\"" to "\"]} "

/* Adds the topic u, and the pipeline x from v to u, which has state. */
static void node_begin_with_pipeline(struct node *n)
{
    node_begin_with_view(n);
    node_say(n, "migrate 9");
    node_say(n, "topic u U 1");
    node_say(n, "topic x.state S 1 cleanup.policy=compact "
                "tidemark.flush=commit max.message.bytes=2000000");
    node_say(n, "plugin q 1 one");
    assert_int_equal(
        node_try(n, "pipeline x" FLOW("v", "u") "q:1:32:skip")->err, ERR_NONE);
}

static const struct pipeline *node_pipeline(struct node *n)
{
    return pipelines_find(meta_image(n->meta)->pipelines, STR_LIT("x"));
}

static void a_pipeline_gets_a_new_index_only_with_a_change(void **unused)
{
    struct node n;
    uint64_t index;

    node_begin_with_pipeline(&n);
    index = meta_applied(n.meta);
    for (int i = 2; i <= PLUGIN_GENERATIONS_KEPT + 2; i++) {
        node_say(&n, arena_printf(&n.arena, "plugin q %d text", i).ptr);
    }
    node_say(&n, "pipeline x" FLOW("v", "u") "q:1:32:skip");
    node_say(&n, "pipeline a" FLOW("t", "u"));
    node_restart_unchanged(&n);
    assert_ptr_equal(meta_image(n.meta)->pipelines->items[1],
                     node_pipeline(&n));
    assert_int_equal(node_pipeline(&n)->index, index);
    assert_int_equal(node_pipeline(&n)->processor.on_error, ATTACHMENT_SKIP);
    assert_non_null(image_find_plugin(meta_image(n.meta), STR_LIT("q"), 1));
    node_say(&n, "pipeline x" FLOW("v", "u") "q:3:32:skip");
    assert_int_equal(node_pipeline(&n)->index, meta_applied(n.meta));
    assert_null(image_find_plugin(meta_image(n.meta), STR_LIT("q"), 1));
    node_say(&n, "pipeline x {\"state\":\"absent\"}");
    assert_null(node_pipeline(&n));
    node_restart_unchanged(&n);
    node_expect(&n, "select topic from plugin_attachments", "v\n");
    node_fini(&n);
}

static void commands_that_would_break_a_pipeline_are_refused(void **unused)
{
    static const char *const cases[][2] = {
        {"pipeline y" FLOW("u", "t"),
         "u -> pipeline y -> t -> view v -> pipeline x -> u"},
        {"pipeline y" FLOW("x.state", "t"), "cycle"},
        {"serializers u p:1:1:dead_letter", "u -> u.dlq -> pipeline back"},
        {"pipeline y" FLOW("t", "v"), "is a view"},
        {"pipeline y" FLOW("t", "x.state"), "holds the state"},
        {"pipeline y" FLOW("t", "lost"), "does not exist"},
        {"pipeline y" FLOW("t", "u") "q:1:32:stop", "cannot hold the state"},
        {"pipeline y" FLOW("t", "u") "q:1:0:stop q:1:0:stop", "only one"},
        {"pipeline v" FLOW("t", "u"), "belongs to a topic"},
        {"pipeline v {\"state\":\"absent\"}", "no pipeline"},
        {"pipeline y {\"from\":\"t\"}", "malformed"},
        {"pipeline y {\"from\":\"t\",\"to\":[\"u\"]", "malformed"},
        {"topic x X 1", "name of a pipeline"},
        {"view x X t text", "name of a pipeline"},
        {"serializers x", "name of a pipeline"},
        {"untopic V", "uses it"},
        {"untopic U", "uses it"},
        {"untopic S", "paused = true"},
        {"grow S 1 1", "holds the state"},
        {"alter S cleanup.policy", "holds the state"},
        {"alter S tidemark.flush=async", "holds the state"},
        {"alter S max.message.bytes=1000", "holds the state"},
        {"topic z.state Z 1", "holds the state"},
        {"serializers x.state p:1:1", "holds the state"},
    };
    struct node n;
    int64_t digest;

    node_begin_with_pipeline(&n);
    /* It would fit with this broker's defaults, but not with another's. */
    node_say(&n, "topic y.state Y 1 cleanup.policy=compact");
    node_say(&n, "pipeline z" FLOW("t", "u") "q:1:32:stop");
    node_say(&n, "topic u.dlq D 1");
    node_say(&n, "pipeline back" FLOW("u.dlq", "t"));
    digest = state_digest(meta_state(n.meta));
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const char *why = node_try(&n, cases[i][0])->why.text;

        if (strstr(why, cases[i][1]) == NULL) {
            fail_msg("%s: %s", cases[i][0], why);
        }
        assert_int_equal(state_digest(meta_state(n.meta)), digest);
    }
    node_restart_unchanged(&n);
    node_fini(&n);
}

static void a_view_has_offsets_in_the_partitions_of_its_source(void **unused)
{
    struct node n;

    node_begin_with_view(&n);
    assert_int_equal(node_try(&n, "commit g 1 V:1:5 V:2:6")->refusals_count, 1);
    assert_int_equal(node_try(&n, "grow A 2 1")->changes_count, 2);
    assert_int_equal(node_try(&n, "commit g 1 V:2:6 A:0:7")->refusals_count, 0);
    node_restart_unchanged(&n);
    node_expect(&n, "select name, partitions, view_of from topics",
                "t|3|\nv|3|t\n");
    node_expect(&n, "select count(*) from offsets where topic = 'v'", "2\n");
    assert_int_equal(node_try(&n, "untopic V")->err, ERR_NONE);
    node_restart_unchanged(&n);
    node_expect(&n, "select topic from offsets", "t\n");
    node_expect(&n, "select name from deleted_topics", "v\n");
    node_say(&n, "topic v C 1");
    assert_null(node_shown(&n, "v")->serializers);
    assert_int_equal(node_try(&n, "untopic A")->err, ERR_NONE);
    node_fini(&n);
}

static void a_view_drops_the_codec_that_a_deleted_topic_left(void **unused)
{
    struct node n;

    node_begin_with_view(&n);
    node_say(&n, "serializers old p:1:4");
    assert_int_equal(node_try(&n, "view old O t text")->err, ERR_NONE);
    node_restart_unchanged(&n);
    assert_false(topic_has_plugins(node_shown(&n, "old")));
    node_fini(&n);
}

static void refused_changes_of_views_leave_no_trace(void **unused)
{
    static const struct {
        const char *line;
        enum err err;
    } cases[] = {
        {"view t X t text", ERR_TOPIC_ALREADY_EXISTS},
        {"view a_b X t text", ERR_INVALID_TOPIC_EXCEPTION},
        {"view t.dlq X t text", ERR_INVALID_TOPIC_EXCEPTION},
        {"view __lanes.t X t text", ERR_INVALID_TOPIC_EXCEPTION},
        {"view x X missing text", ERR_UNKNOWN_TOPIC_OR_PARTITION},
        {"view x X __lanes.a.b text", ERR_UNKNOWN_TOPIC_OR_PARTITION},
        {"view x X v text", ERR_INVALID_CONFIG},
        {"view x A t text", ERR_INVALID_REQUEST},
        {"view v V a.b text", ERR_INVALID_CONFIG},
        {"view v V t text p:1:4", ERR_INVALID_CONFIG},
        {"view v V t text p:1:2:dead_letter", ERR_INVALID_CONFIG},
        {"serializers v p:1:4", ERR_INVALID_CONFIG},
        {"topic v X 1", ERR_TOPIC_ALREADY_EXISTS},
        {"topic x V 1", ERR_INVALID_REQUEST},
        {"topic __lanes.v X 2", ERR_INVALID_REQUEST},
        {"alter V retention.ms=1", ERR_UNKNOWN_TOPIC_ID},
        {"grow V 0 1", ERR_UNKNOWN_TOPIC_ID},
        {"attach V p 1 live", ERR_INVALID_REQUEST},
        {"untopic A", ERR_POLICY_VIOLATION},
    };
    struct node n;
    int64_t digest;

    node_begin_with_view(&n);
    node_say(&n, "topic a.b B 1");
    node_say(&n, "topic __lanes.a.b L 1");
    digest = state_digest(meta_state(n.meta));
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_string_equal(err_name(node_try(&n, cases[i].line)->err),
                            err_name(cases[i].err));
        assert_int_equal(state_digest(meta_state(n.meta)), digest);
    }
    node_restart_unchanged(&n);
    node_fini(&n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_copy_replaces_all_tables_or_none),
        cmocka_unit_test(everybody_can_ask_while_it_runs),
        cmocka_unit_test(a_file_that_was_closed_opens_where_it_was),
        cmocka_unit_test(the_commands_of_a_turn_are_one_transaction),
        cmocka_unit_test(transactions_begin_ten_milliseconds_apart),
        cmocka_unit_test(a_reader_that_stays_holds_back_only_the_checkpoint),
        cmocka_unit_test(only_a_reader_that_stays_is_reported),
        cmocka_unit_test(a_writer_from_outside_only_delays),
        cmocka_unit_test(a_wait_ends_when_readers_see_all_that_was_applied),
        cmocka_unit_test(a_file_that_may_not_grow_only_delays),
        cmocka_unit_test(a_table_that_fails_ends_the_node),
        cmocka_unit_test(a_config_that_nobody_set_is_gone_after_an_upgrade),
        cmocka_unit_test(plugins_and_who_asked_for_them_are_tables),
        cmocka_unit_test(groups_that_were_deleted_are_a_table),
        cmocka_unit_test(offsets_that_somebody_changed_are_a_table),
        cmocka_unit_test(a_command_from_the_future_ends_the_node),
        cmocka_unit_test(files_that_are_not_ours_are_refused),
        cmocka_unit_test(rows_that_cannot_be_are_damage),
        cmocka_unit_test(killed_at_any_moment_it_makes_up_for_the_rest),
        cmocka_unit_test(elections_and_moves_are_read_back_from_the_tables),
        cmocka_unit_test(a_group_changes_member_by_member_and_changes_its_type),
        cmocka_unit_test(a_member_of_a_cluster_refuses_edited_tables),
        cmocka_unit_test(a_view_and_its_serializers_change_in_one_image),
        cmocka_unit_test(a_view_has_offsets_in_the_partitions_of_its_source),
        cmocka_unit_test(a_view_drops_the_codec_that_a_deleted_topic_left),
        cmocka_unit_test(refused_changes_of_views_leave_no_trace),
        cmocka_unit_test(a_pipeline_gets_a_new_index_only_with_a_change),
        cmocka_unit_test(commands_that_would_break_a_pipeline_are_refused),
        cmocka_unit_test(the_wal_does_not_grow_without_end),
        cmocka_unit_test(a_hundred_thousand_offsets_are_written_and_read_back),
        cmocka_unit_test(it_works_on_real_threads_too),
        cmocka_unit_test(another_program_reads_the_state_while_the_node_writes),
        cmocka_unit_test(every_column_is_documented),
        cmocka_unit_test(every_kind_of_row_has_a_statement_for_its_cells),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
