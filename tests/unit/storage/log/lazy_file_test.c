/* lazy_file_test.c - only so many files of the logs stay open. */
#include "base/must.h"
#include "lib/fixture.h"
#include "storage/log/segment.h"
#include <dirent.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

enum { MOST = 12, FILES = 100 };

static char folder[FIXTURE_PATH_BYTES];
static struct lazy_file files[FILES];

/* Of this process, below the folder of the test. */
static int open_count(void)
{
    DIR *dir = opendir("/proc/self/fd");
    struct dirent *entry;
    int fd = dir == NULL ? -1 : dirfd(dir);
    int count = 0;

    must(fd >= 0);
    while ((entry = readdir(dir)) != NULL) {
        char path[FIXTURE_PATH_BYTES];
        ssize_t length = readlinkat(fd, entry->d_name, path, sizeof(path) - 1);

        path[MAX(length, 0)] = '\0';
        count += strncmp(path, folder, strlen(folder)) == 0;
    }
    closedir(dir);
    return count;
}

static struct lazy_handle *take(struct lazy_file *file)
{
    struct lazy_handle *handle = NULL;

    must(lazy_file_take(file, FILE_WRITE, &handle, NULL) == ERR_NONE);
    return handle;
}

static int set_up(void **state)
{
    fixture_folder(folder);
    for (int i = 0; i < FILES; i++) {
        lazy_file_init(&files[i], disk_real(), folder, i, ".x");
    }
    open_files_limit(MOST);
    return 0;
}

static int tear_down(void **state)
{
    for (int i = 0; i < FILES; i++) {
        lazy_file_fini(&files[i]);
    }
    open_files_limit(0);
    assert_int_equal(open_count(), 0);
    fixture_remove(folder);
    return 0;
}

static void no_more_files_stay_open_than_may(void **state)
{
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < FILES; i++) {
            lazy_handle_unref(take(&files[i]));
            assert_in_range(open_count(), 1, MOST);
        }
    }
}

static void who_has_a_file_keeps_it(void **state)
{
    struct lazy_handle *held = take(&files[0]);
    char byte;
    size_t got;

    for (int i = 1; i < FILES; i++) {
        lazy_handle_unref(take(&files[i]));
    }
    assert_true(lazy_file_is_open(&files[0]));
    assert_int_equal(file_read(held->file, 0, &byte, 1, &got, NULL), ERR_NONE);
    lazy_handle_unref(held);
}

/* The system tells who has a file open that a write of it came to nothing. */
static void a_log_is_not_closed_before_it_was_synced(void **state)
{
    struct iovec part = {"x", 1};
    struct segment *segment = NULL;

    must(segment_create(disk_real(), folder, 1000, &segment, NULL) == ERR_NONE);
    must(segment_write(segment, &part, 1, NULL) == ERR_NONE);
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < FILES; i++) {
            lazy_handle_unref(take(&files[i]));
        }
        assert_true(segment_close_idle(segment));
        assert_true(segment_close_idle(segment));
    }
    must(segment_sync(segment, false, NULL) == ERR_NONE);
    assert_true(segment_close_idle(segment)); /* the sync was a use */
    assert_false(segment_close_idle(segment));
    segment_unref(segment);
}

/* Connections have taken them all: logs give way, whatever their bound is. */
static void a_file_is_opened_though_no_descriptor_is_left(void **state)
{
    struct lazy_handle *handle = NULL;
    struct rlimit limit;
    rlim_t before;
    int others[64];
    int count = 0;

    open_files_limit(0);
    for (int i = 0; i < 10; i++) {
        lazy_handle_unref(take(&files[i]));
    }
    must(getrlimit(RLIMIT_NOFILE, &limit) == 0);
    before = limit.rlim_cur;
    limit.rlim_cur = MIN(limit.rlim_cur, 64);
    must(setrlimit(RLIMIT_NOFILE, &limit) == 0);
    while (count < 64 && (others[count] = dup(0)) >= 0) {
        count++;
    }
    assert_int_equal(lazy_file_take(&files[50], FILE_WRITE, &handle, NULL),
                     ERR_NONE);
    lazy_handle_unref(handle);
    while (count > 0) {
        close(others[--count]);
    }
    limit.rlim_cur = before;
    must(setrlimit(RLIMIT_NOFILE, &limit) == 0);
}

static _Atomic bool enough;

static void *use(void *arg)
{
    uint32_t at = (uint32_t)(uintptr_t)arg;

    while (!atomic_load(&enough)) {
        struct lazy_handle *handle = take(&files[at++ % FILES]);
        uint64_t bytes;

        must(file_size(handle->file, &bytes, NULL) == ERR_NONE);
        lazy_handle_unref(handle);
    }
    return NULL;
}

static void files_that_many_threads_use_are_closed_between_uses(void **state)
{
    pthread_t threads[4];

    atomic_store(&enough, false);
    for (uintptr_t i = 0; i < 4; i++) {
        must(pthread_create(&threads[i], NULL, use, (void *)(i * 7)) == 0);
    }
    for (int i = 0; i < 20000; i++) {
        (void)lazy_file_close_idle(&files[i % FILES]);
    }
    atomic_store(&enough, true);
    for (int i = 0; i < 4; i++) {
        must(pthread_join(threads[i], NULL) == 0);
    }
    assert_in_range(open_count(), 0, MOST + 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(no_more_files_stay_open_than_may,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_has_a_file_keeps_it, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            a_log_is_not_closed_before_it_was_synced, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_file_is_opened_though_no_descriptor_is_left, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            files_that_many_threads_use_are_closed_between_uses, set_up,
            tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
