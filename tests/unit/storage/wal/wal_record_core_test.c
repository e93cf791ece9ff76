/* wal_record_core_test.c - every flipped bit and every cut of a small file. */
#include "base/mem.h"
#include "lib/fixture.h"
#include "storage/wal/wal_record_core.h"

enum { SALT = 0x1234567, RECORDS_MAX = 8, PAYLOAD = 5 };

static struct {
    uint8_t bytes[1024];
    size_t ends[RECORDS_MAX + 1]; /* of the first n records */
    int count;
    size_t written;
    size_t damaged_bytes;
} file;

static int set_up(void **state)
{
    memset(&file, 0, sizeof(file));
    return 0;
}

static struct wal_record record_of(enum wal_kind kind, int number)
{
    return (struct wal_record){
        .kind = kind,
        .name = STR_LIT("t-0"),
        .topic_id = {{9, 8}},
        .point = {number + 1, 1, 70, -1, 4, 5, 6},
        .batches = str_sub("hello", kind == WAL_APPEND ? PAYLOAD : 0)};
}

static void add_record(const struct wal_record *record)
{
    size_t at = file.ends[file.count];
    size_t head = wal_record_head_bytes(record);

    wal_record_encode(record, file.bytes + at);
    memcpy(file.bytes + at + head, record->batches.ptr, record->batches.len);
    file.ends[++file.count] = at + head + record->batches.len;
}

static void end_write(void)
{
    wal_records_seal(file.bytes + file.written,
                     file.ends[file.count] - file.written, SALT,
                     (uint32_t)file.written);
    file.written = file.ends[file.count];
}

/* One write. kinds: 'a' for an append, 'f' for a WAL_FORGET. */
static void write_records(const char *kinds)
{
    for (; *kinds != '\0'; kinds++) {
        struct wal_record record =
            record_of(*kinds == 'a' ? WAL_APPEND : WAL_FORGET, file.count);

        add_record(&record);
    }
    end_write();
}

/* The records in the first bytes, as one bit for each. */
static unsigned read_records(size_t bytes, uint64_t salt)
{
    char *copy = mem_dup(file.bytes, bytes);
    struct wal_reader reader;
    struct wal_record record;
    unsigned found = 0;

    wal_reader_init(&reader, str_sub(copy, bytes), salt);
    while (wal_reader_next(&reader, &record)) {
        unsigned bit = 1U << (record.point.offset - 1);

        assert_true(bit > found);
        found |= bit;
    }
    assert_false(wal_reader_next(&reader, &record));
    file.damaged_bytes = reader.damaged_bytes;
    mem_free(copy);
    return found;
}

/* Flips each bit of the record in turn. */
static void expect_after_flips(int number, unsigned found, bool is_damage)
{
    size_t from = file.ends[number];
    size_t to = file.ends[number + 1];

    for (size_t bit = 8 * from; bit < 8 * to; bit++) {
        file.bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
        assert_int_equal(read_records(sizeof(file.bytes), SALT), found);
        assert_int_equal(file.damaged_bytes, is_damage ? to - from : 0);
        file.bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
    }
}

static void a_record_keeps_all_fields(void **state)
{
    struct wal_record put = record_of(WAL_APPEND, 1);
    struct wal_reader reader;
    struct wal_record got;

    add_record(&put);
    end_write();
    wal_reader_init(&reader, str_sub(file.bytes, file.written), SALT);
    assert_true(wal_reader_next(&reader, &got));
    assert_int_equal(got.kind, WAL_APPEND);
    assert_true(str_eq(got.name, put.name) && str_eq(got.batches, put.batches));
    assert_true(uuid_eq(got.topic_id, put.topic_id));
    assert_memory_equal(&got.point, &put.point,
                        offsetof(struct wal_point, epochs_crc));
    assert_int_equal(got.point.epochs_crc, 6);
}

static void a_cut_file_has_its_whole_records(void **state)
{
    int whole = 0;

    write_records("aa");
    write_records("ffa");
    for (size_t bytes = 0; bytes <= file.written; bytes++) {
        whole += bytes == file.ends[whole + 1];
        assert_int_equal(read_records(bytes, SALT), (1U << whole) - 1);
        assert_int_equal(file.damaged_bytes, 0);
    }
}

static void a_flipped_bit_before_a_later_write_is_damage(void **state)
{
    write_records("aa");
    write_records("a");
    write_records("a");
    for (int i = 0; i < 3; i++) {
        expect_after_flips(i, 0xfU & ~(1U << i), true);
    }
}

static void a_flipped_bit_in_the_last_write_is_a_torn_tail(void **state)
{
    write_records("a");
    write_records("aaa");
    for (int i = 1; i < 4; i++) {
        expect_after_flips(i, (1U << i) - 1, false);
    }
}

/* Otherwise one bit would bring back the records that a truncation has cut. */
static void a_forget_counts_even_behind_a_torn_record(void **state)
{
    write_records("a");
    write_records("affa");
    expect_after_flips(1, 0x0d, false);
    expect_after_flips(2, 0x0b, false);
}

static void records_with_another_salt_are_not_read(void **state)
{
    write_records("aa");
    write_records("f");
    assert_int_equal(read_records(sizeof(file.bytes), SALT + 2), 0);
    assert_int_equal(file.damaged_bytes, 0);
}

static void a_record_cannot_point_outside_its_segment(void **state)
{
    struct wal_record bad[9];

    for (size_t i = 0; i < ARRAY_COUNT(bad); i++) {
        bad[i] = record_of(WAL_APPEND, 0);
    }
    bad[0].name = STR_LIT("");
    bad[1].name = STR_LIT("..");
    bad[2].name = STR_LIT(".");
    bad[3].name = STR_LIT("../t-0");
    bad[4].name = str_sub("t\0", 2);
    bad[5].point.base = -1;
    bad[6].point.position = PAYLOAD - 1;
    bad[7].point.position = UINT64_C(1) << 32;
    bad[8].point.base = 2;
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++) {
        set_up(state);
        add_record(&bad[i]);
        end_write();
        assert_int_equal(read_records(file.written, SALT), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_record_keeps_all_fields, set_up),
        cmocka_unit_test_setup(a_cut_file_has_its_whole_records, set_up),
        cmocka_unit_test_setup(a_flipped_bit_before_a_later_write_is_damage,
                               set_up),
        cmocka_unit_test_setup(a_flipped_bit_in_the_last_write_is_a_torn_tail,
                               set_up),
        cmocka_unit_test_setup(a_forget_counts_even_behind_a_torn_record,
                               set_up),
        cmocka_unit_test_setup(records_with_another_salt_are_not_read, set_up),
        cmocka_unit_test_setup(a_record_cannot_point_outside_its_segment,
                               set_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
