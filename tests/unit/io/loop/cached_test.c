/* Reads that must not wait, against the real kernel. */
#include "io/loop/cached.h"

#include "io/loop/file.h"
#include "lib/fixture.h"
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PIECE = 1 << 20, PIECES = 12 };

static char folder[FIXTURE_PATH_BYTES];
static char piece[PIECE];
static struct file *file;
static bool refuses_nowait;

ssize_t preadv2(int fd, const struct iovec *parts, int count, off_t position,
                int flags)
{
    errno = EOPNOTSUPP;
    return refuses_nowait
               ? -1
               : syscall(SYS_preadv2, fd, parts, count, position, 0L, flags);
}

static int set_up(void **state)
{
    char path[FIXTURE_PATH_BYTES + 8];

    fixture_folder(folder);
    (void)snprintf(path, sizeof(path), "%s/f", folder);
    assert_int_equal(file_open(disk_real(), path, FILE_WRITE, &file, NULL), 0);
    for (uint64_t i = 0; i < PIECES; i++) {
        assert_int_equal(
            file_write(file, i * PIECE, &(struct iovec){piece, PIECE}, 1, NULL),
            0);
    }
    cached_next_turn();
    return 0;
}

static int tear_down(void **state)
{
    file_close(file);
    fixture_remove(folder);
    return 0;
}

static enum err read_piece(uint64_t at)
{
    return file_read_whole(file, at * PIECE, piece, PIECE, NULL);
}

static void a_turn_reads_a_bounded_number_of_bytes(void **state)
{
    uint64_t count = 0;

    cached_begin();
    while (read_piece(count) == ERR_NONE) {
        count++;
    }
    assert_false(cached_end());
    assert_int_equal(count, CACHED_TURN_BYTES / PIECE);
    cached_begin_unlimited();
    assert_int_equal(read_piece(0), ERR_NONE);
    assert_true(cached_end());
    cached_next_turn();
    cached_begin();
    assert_int_equal(read_piece(0), ERR_NONE);
    assert_true(cached_end());
}

static void all_reads_after_a_miss_fail(void **state)
{
    cached_begin();
    assert_int_equal(read_piece(PIECES), ERR_DISK);
    assert_int_equal(read_piece(0), ERR_DISK);
    assert_false(cached_end());
    assert_int_equal(read_piece(0), ERR_NONE);
}

static void a_range_counts_only_with_its_last_byte(void **state)
{
    for (int i = 0; i < 2; i++) {
        refuses_nowait = i == 0;
        assert_true(cached_has(file->fd, 1, (size_t)PIECES * PIECE - 1));
        assert_false(cached_has(file->fd, 1, (size_t)PIECES * PIECE));
    }
}

static void bytes_are_fresh_for_one_turn(void **state)
{
    uint64_t end = (uint64_t)PIECES * PIECE;

    cached_note_fresh(file->fd, end, end + 10);
    assert_true(cached_has(file->fd, end, 10));
    assert_false(cached_has(file->fd, end, 11));
    cached_next_turn();
    assert_false(cached_has(file->fd, end, 10));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_turn_reads_a_bounded_number_of_bytes),
        cmocka_unit_test(all_reads_after_a_miss_fail),
        cmocka_unit_test(a_range_counts_only_with_its_last_byte),
        cmocka_unit_test(bytes_are_fresh_for_one_turn),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
