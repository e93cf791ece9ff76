/* records.c - how fast the table `records` reads a log, beside a plain loop in
 * C over the same bytes.
 *
 *   records FOLDER BYTES       an empty folder, and the size of the log
 *
 * Prints a line for each query and size of value, with tabs between: the query,
 * the size, rows a second of CPU time (the best of five runs), and the ratio to
 * the loop. The loop finds each record and looks at nothing in it. */
#include "base/arena.h"
#include "base/mem.h"
#include "base/must.h"
#include "tools/sql/records.h"
#include "wire/batch.h"
#include <sqlite3.h>
#include <stdio.h>
#include <sys/mman.h>
#include <time.h>

enum { RUNS = 5, BATCH_BYTES = 1000000 };

/* records.py has a bound for each query, in the same order. */
static const char *const queries[] = {
    "select count(*) from records where topic = 't'",
    "select sum(offset) from records where topic = 't'",
    "select offset, timestamp, value from records where topic = 't'",
    ("select count(*) from records where topic = 't' "
     "and value like '%purchase%'"),
    ("select count(*) from records where topic = 't' "
     "and json_extract(value, '$.action') = 'login'"),
};

static int64_t log_bytes;
static int64_t rows; /* in the log */

static double cpu_seconds(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double)now.tv_sec + (double)now.tv_nsec * 1e-9;
}

static uint32_t random_below(uint64_t *state, uint32_t bound)
{
    *state = *state * 6364136223846793005 + 1442695040888963407;
    return (uint32_t)(*state >> 33) % bound;
}

/* A JSON text of so many bytes, different each time. */
static void write_value(char *into, size_t bytes, uint64_t *seed)
{
    static const char *const actions[] = {"login", "logout", "purchase",
                                          "view",  "click",  "search"};
    int n = snprintf(into, bytes, "{\"user\":%u,\"action\":\"%s\",\"note\":\"",
                     random_below(seed, 1000000),
                     actions[random_below(seed, ARRAY_COUNT(actions))]);

    for (size_t i = (size_t)n; i < bytes; i++) {
        into[i] = (char)('a' + (int)random_below(seed, 26));
    }
    into[bytes - 2] = '"';
    into[bytes - 1] = '}';
}

static void write_log(const char *folder, size_t value_bytes)
{
    char *value = mem_alloc(value_bytes);
    char *path = mem_printf("%s/log/t-0", folder);
    uint64_t seed = 1;
    uint64_t position = 0;
    struct file *file = NULL;

    must(disk_make_folder(disk_real(), path, NULL) == ERR_NONE);
    mem_free(path);
    path = mem_printf("%s/log/t-0/%020d.log", folder, 0);
    must(file_open(disk_real(), path, FILE_WRITE, &file, NULL) == ERR_NONE);
    must(file_truncate(file, 0, NULL) == ERR_NONE);
    for (rows = 0; position < (uint64_t)log_bytes;) {
        struct arena arena = {0};
        struct batch_options options = BATCH_OPTIONS;
        struct batch_builder builder;
        struct str out;
        struct iovec part;

        options.base_offset = rows;
        batch_builder_init(&builder, &arena, &options, BATCH_BYTES);
        while (batch_builder_bytes(&builder) + value_bytes < BATCH_BYTES) {
            write_value(value, value_bytes, &seed);
            batch_builder_add(
                &builder,
                &(struct batch_record){.timestamp = 1700000000000 + rows++ / 10,
                                       .value = str_sub(value, value_bytes)});
        }
        must(batch_builder_finish(&builder, &out) == ERR_NONE);
        part = (struct iovec){(void *)(uintptr_t)out.ptr, out.len};
        must(file_write(file, position, &part, 1, NULL) == ERR_NONE);
        position += out.len;
        arena_reset(&arena);
    }
    file_close(file);
    mem_free(path);
    mem_free(value);
}

/* sql_source.ask */
static enum err answer(void *arg, struct str request,
                       void (*row)(void *row_arg, const struct jsontree *row),
                       void *row_arg, struct why *why)
{
    struct arena arena = {0};
    struct jsontree *tree = NULL;
    struct str text =
        arena_printf(&arena,
                     "{\"topic\":\"t\",\"partition\":0,\"log_start\":0,"
                     "\"high_watermark\":%lld}",
                     (long long)rows);

    must(jsontree_parse(text, &arena, &tree, why) == ERR_NONE);
    row(row_arg, tree);
    arena_reset(&arena);
    return ERR_NONE;
}

static uint64_t loop_varint(const uint8_t **at)
{
    uint64_t value = 0;

    for (int shift = 0;; shift += 7) {
        uint8_t byte = *(*at)++;

        value |= (uint64_t)(byte & 127) << shift;
        if (byte < 128) {
            return (value >> 1) ^ (0 - (value & 1));
        }
    }
}

/* Seconds for the least that finds each record. */
static double loop(const char *folder)
{
    char *path = mem_printf("%s/log/t-0/%020d.log", folder, 0);
    struct file *file = NULL;
    uint64_t bytes = 0;
    uint8_t *all;
    double best = 1e9;
    int64_t seen = 0;

    must(file_open(disk_real(), path, FILE_READ, &file, NULL) == ERR_NONE);
    must(file_size(file, &bytes, NULL) == ERR_NONE);
    all = mmap(NULL, bytes, PROT_READ, MAP_SHARED | MAP_POPULATE, file->fd, 0);
    must(all != MAP_FAILED);
    for (int run = 0; run < RUNS; run++) {
        double begin = cpu_seconds();

        for (const uint8_t *batch = all; batch < all + bytes;
             batch += batch_bytes(batch)) {
            const uint8_t *at = batch + BATCH_HEADER_BYTES;

            for (const uint8_t *end = batch + batch_bytes(batch); at < end;) {
                uint64_t length = loop_varint(&at);

                at += length;
                seen++;
            }
        }
        best = MIN(best, cpu_seconds() - begin);
    }
    must(seen == rows * RUNS);
    (void)munmap(all, bytes);
    file_close(file);
    mem_free(path);
    return best;
}

/* Seconds for the query. */
static double query(sqlite3 *db, const char *text)
{
    double best = 1e9;

    for (int run = 0; run < RUNS; run++) {
        sqlite3_stmt *statement = NULL;
        double begin;
        int result;

        must(sqlite3_prepare_v2(db, text, -1, &statement, NULL) == SQLITE_OK);
        begin = cpu_seconds();
        while ((result = sqlite3_step(statement)) == SQLITE_ROW) {
        }
        must(result == SQLITE_DONE);
        best = MIN(best, cpu_seconds() - begin);
        (void)sqlite3_finalize(statement);
    }
    return best;
}

static void measure(const char *folder, size_t value_bytes)
{
    struct sql_source source = {.data_folder = folder, .ask = answer};
    struct records_options options = {.data_folder = folder,
                                      .disk = disk_real()};
    sqlite3 *db = NULL;
    double least;

    write_log(folder, value_bytes);
    least = loop(folder);
    must(sqlite3_open(":memory:", &db) == SQLITE_OK);
    options.partitions = partition_live_open(db, &source);
    must(records_register(db, &options, NULL) == ERR_NONE);
    for (size_t i = 0; i < ARRAY_COUNT(queries); i++) {
        double seconds = query(db, queries[i]);

        printf("%s\t%zu\t%f\t%f\n", queries[i], value_bytes,
               (double)rows / seconds, least / seconds);
    }
    (void)sqlite3_close(db);
    partition_live_close(options.partitions);
}

int main(int count, char **words)
{
    if (count != 3 || !str_to_i64(str_of(words[2]), &log_bytes) ||
        log_bytes < 1) {
        fprintf(stderr, "usage: records FOLDER BYTES\n");
        return 2;
    }
    measure(words[1], 100);
    measure(words[1], 1024);
    return 0;
}
