/* Topic configs and names: what is taken, and how a refusal reads. */
#include "lib/fixture.h"

#include "metadata/model/topic_config_core.h"

static enum err set(struct topic_settings *s, const char *name,
                    const char *value, struct why *why)
{
    return topic_config_set(s, str_of(name), str_of(value), why);
}

static void a_topic_that_says_nothing_has_the_defaults(void **unused)
{
    struct topic_settings s;

    topic_settings_init(&s);
    assert_int_equal(s.segment_bytes, 1073741824);
    assert_int_equal(s.retention_ms, 604800000);
    assert_int_equal(s.retention_bytes, -1);
    assert_int_equal(s.max_message_bytes, 1048588);
    assert_int_equal(s.flush, TOPIC_FLUSH_COMMIT);
    assert_int_equal(s.flush_messages, INT64_MAX);
    assert_int_equal(s.cleanup_policy, TOPIC_CLEANUP_DELETE);
    assert_int_equal(s.timestamp_type, TOPIC_CREATE_TIME);
    assert_int_equal(s.timestamp_after_ms_max, 3600000);
    assert_int_equal(s.compression_type, TOPIC_COMPRESSION_PRODUCER);
}

static void
a_majority_of_the_replicas_is_in_sync_unless_it_is_set(void **unused)
{
    static const int32_t majorities[] = {[1] = 1, [2] = 2, [3] = 2, [5] = 3};

    for (int32_t replicas = 1; replicas <= 5; replicas++) {
        struct topic_settings s;

        topic_settings_init(&s);
        if (majorities[replicas] != 0) {
            topic_settings_settle(&s, replicas);
            assert_int_equal(s.min_insync_replicas, majorities[replicas]);
        }
        assert_int_equal(set(&s, "min.insync.replicas", "1", NULL), ERR_NONE);
        topic_settings_settle(&s, replicas);
        assert_int_equal(s.min_insync_replicas, 1);
    }
}

/* Kafka stores them for topics that are not compacted, too. */
static void configs_of_compaction_are_checked_and_kept(void **unused)
{
    static const struct {
        const char *name, *value, *text;
    } cases[] = {
        {"delete.retention.ms", "100", "100"},
        {"min.compaction.lag.ms", "60000", "60000"},
        {"max.compaction.lag.ms", "86400000", "86400000"},
        {"min.cleanable.dirty.ratio", "0.01", "0.01"},
        {"min.cleanable.dirty.ratio", "0.29999999999999999", "0.3"},
        {"min.cleanable.dirty.ratio", "1", "1.0"},
        {"min.cleanable.dirty.ratio", ".5", "0.5"},
        {"min.cleanable.dirty.ratio", "0", "0.0"},
        {"min.cleanable.dirty.ratio", "1.0E-4", "0.0001"},
        {"min.cleanable.dirty.ratio", "+0.001e+2f", "0.1"},
        {"min.cleanable.dirty.ratio", "1000000000e-9", "1.0"},
        {"min.cleanable.dirty.ratio", "1e-300", "0.0"},
        {"cleanup.policy", "", ""},
        {"segment.jitter.ms", "5", "5"},
        {"preallocate", "True", "true"},
        {"unclean.leader.election.enable", "true", "true"},
    };
    struct arena arena = {0};
    struct topic_settings s;
    struct why why;

    topic_settings_init(&s);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_int_equal(set(&s, cases[i].name, cases[i].value, NULL),
                         ERR_NONE);
        assert_true(
            str_eq(topic_config_text(topic_config_find(str_of(cases[i].name)),
                                     &s, &arena),
                   str_of(cases[i].text)));
    }
    assert_int_equal(topic_settings_check(&s, NULL), ERR_NONE);
    assert_int_equal(set(&s, "max.compaction.lag.ms", "59999", NULL), ERR_NONE);
    assert_int_equal(topic_settings_check(&s, &why), ERR_INVALID_CONFIG);
    assert_string_equal(why.text, "min.compaction.lag.ms (60000) is above "
                                  "max.compaction.lag.ms (59999)");
    arena_reset(&arena);
}

static void the_table_is_sorted_and_finds_each(void **unused)
{
    for (size_t i = 0; i < topic_config_count(); i++) {
        const struct topic_config *c = topic_config_at(i);

        assert_ptr_equal(topic_config_find(str_of(c->name)), c);
        assert_true(i == 0 ||
                    strcmp(topic_config_at(i - 1)->name, c->name) < 0);
        assert_true(c->about != NULL && c->fixed == (c->fixed_text != NULL));
    }
    assert_null(topic_config_find(STR_LIT("")));
    assert_null(topic_config_find(STR_LIT("zzz")));
}

/* What DescribeConfigs shows can be given back to CreateTopics. */
static void every_default_is_accepted_as_it_is_shown(void **unused)
{
    struct topic_settings defaults;
    struct topic_settings again;
    struct arena arena = {0};
    struct why why;

    topic_settings_init(&defaults);
    topic_settings_settle(&defaults, 1);
    topic_settings_init(&again);
    for (size_t i = 0; i < topic_config_count(); i++) {
        const struct topic_config *c = topic_config_at(i);
        struct str text = topic_config_text(c, &defaults, &arena);

        assert_int_equal(topic_config_set(&again, str_of(c->name), text, &why),
                         ERR_NONE);
    }
    assert_memory_equal(&defaults, &again, sizeof(defaults));
    arena_reset(&arena);
}

static void values_become_numbers(void **unused)
{
    struct topic_settings s;
    struct arena arena = {0};

    topic_settings_init(&s);
    assert_int_equal(set(&s, "segment.bytes", "1048576", NULL), ERR_NONE);
    assert_int_equal(set(&s, "retention.ms", " +5 ", NULL), ERR_NONE);
    assert_int_equal(set(&s, "retention.bytes", "-1", NULL), ERR_NONE);
    assert_int_equal(set(&s, "compression.type", "zstd", NULL), ERR_NONE);
    assert_int_equal(set(&s, "message.timestamp.type", "LogAppendTime", NULL),
                     ERR_NONE);
    assert_int_equal(set(&s, "tidemark.flush", "async", NULL), ERR_NONE);
    assert_int_equal(set(&s, "preallocate", "FALSE", NULL), ERR_NONE);
    assert_int_equal(set(&s, "cleanup.policy", "compact", NULL), ERR_NONE);
    assert_int_equal(s.cleanup_policy, TOPIC_CLEANUP_COMPACT);
    assert_int_equal(set(&s, "cleanup.policy", "delete , compact", NULL),
                     ERR_NONE);
    assert_int_equal(s.cleanup_policy,
                     TOPIC_CLEANUP_DELETE | TOPIC_CLEANUP_COMPACT);
    assert_true(
        str_eq(topic_config_text(topic_config_find(STR_LIT("cleanup.policy")),
                                 &s, &arena),
               STR_LIT("compact,delete")));
    assert_int_equal(set(&s, "cleanup.policy", "delete", NULL), ERR_NONE);
    assert_int_equal(s.cleanup_policy, TOPIC_CLEANUP_DELETE);
    assert_int_equal(s.segment_bytes, 1048576);
    assert_int_equal(s.retention_ms, 5);
    assert_int_equal(s.compression_type, TOPIC_COMPRESSION_ZSTD);
    assert_int_equal(s.timestamp_type, TOPIC_LOG_APPEND_TIME);
    assert_int_equal(s.flush, TOPIC_FLUSH_ASYNC);
    assert_true(
        str_eq(topic_config_text(topic_config_find(STR_LIT("compression.type")),
                                 &s, &arena),
               STR_LIT("zstd")));
    assert_int_equal(set(NULL, "retention.ms", "7", NULL), ERR_NONE);
    arena_reset(&arena);
}

static void a_refusal_names_the_config_and_the_reason(void **unused)
{
    static const struct {
        const char *name, *value, *text;
    } cases[] = {
        {"retention.mss", "5",
         "unknown topic config \"retention.mss\": did you mean "
         "\"retention.ms\"?"},
        {"colour", "5", "unknown topic config \"colour\""},
        {"retention.ms", "7d", "retention.ms=7d: must be a whole number"},
        {"retention.ms", "", "retention.ms=: must be a whole number"},
        {"retention.ms", "-2", "retention.ms=-2: must be at least -1"},
        {"retention.ms", "+-2", "retention.ms=+-2: must be a whole number"},
        {"segment.bytes", "1048575",
         "segment.bytes=1048575: must be at least 1048576"},
        {"segment.bytes", "2147483648",
         "segment.bytes=2147483648: must be at most 2147483647"},
        {"min.insync.replicas", "0",
         "min.insync.replicas=0: must be at least 1"},
        {"compression.gzip.level", "10",
         "compression.gzip.level=10: must be at most 9"},
        {"compression.type", "rar",
         "compression.type=rar: must be one of producer, uncompressed, gzip, "
         "snappy, lz4, zstd"},
        {"tidemark.flush", "never",
         "tidemark.flush=never: must be one of commit, async"},
        {"cleanup.policy", "squeeze",
         "cleanup.policy=squeeze: must be delete, compact, or both with a "
         "comma "
         "between them"},
        {"cleanup.policy", "compact,",
         "cleanup.policy=compact,: must be delete, compact, or both with a "
         "comma between them"},
        {"remote.storage.enable", "yes",
         "remote.storage.enable=yes: must be one of false, true"},
        {"tidemark.partitioner", "by-country",
         "tidemark.partitioner cannot be set as a config: set partitioner for "
         "the topic in config.lua"},
        {"preallocate", "yes", "preallocate=yes: must be one of false, true"},
        {"min.cleanable.dirty.ratio", "1.1",
         "min.cleanable.dirty.ratio=1.1: must be a number from 0 to 1, such "
         "as 0.5"},
        {"min.cleanable.dirty.ratio", "half",
         "min.cleanable.dirty.ratio=half: must be a number from 0 to 1, such "
         "as 0.5"},
        {"min.cleanable.dirty.ratio", "99999999999999999999999999",
         "min.cleanable.dirty.ratio=99999999999999999999999999: must be a "
         "number from 0 to 1, such as 0.5"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct topic_settings s;
        struct topic_settings before;
        struct why why;

        topic_settings_init(&s);
        before = s;
        assert_int_equal(set(&s, cases[i].name, cases[i].value, &why),
                         ERR_INVALID_CONFIG);
        assert_string_equal(why.text, cases[i].text);
        assert_memory_equal(&s, &before, sizeof(s));
    }
    assert_int_equal(
        topic_config_set(NULL, STR_LIT("retention.ms"), STR_NULL, NULL),
        ERR_INVALID_CONFIG);
}

static void names_of_topics_are_kafkas(void **unused)
{
    char name[TOPIC_NAME_BYTES_MAX + 1];
    static const char *const good[] = {"a", "A.b_c-9", "...", "__x"};
    static const char *const bad[] = {"",    ".",    "..",       "a b",
                                      "a/b", "a\tb", "\xc3\xa9", "a:b"};

    for (size_t i = 0; i < ARRAY_COUNT(good); i++) {
        assert_int_equal(topic_name_check(str_of(good[i]), NULL), ERR_NONE);
    }
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++) {
        assert_int_equal(topic_name_check(str_of(bad[i]), NULL),
                         ERR_INVALID_TOPIC_EXCEPTION);
    }
    memset(name, 'x', sizeof(name));
    assert_int_equal(topic_name_check(str_sub(name, 249), NULL), ERR_NONE);
    assert_int_equal(topic_name_check(str_sub(name, 250), NULL),
                     ERR_INVALID_TOPIC_EXCEPTION);
    assert_int_equal(topic_name_check(STR_LIT("a\0b"), NULL),
                     ERR_INVALID_TOPIC_EXCEPTION);
}

static void some_names_are_reserved(void **unused)
{
    assert_true(topic_name_is_reserved(STR_LIT("__consumer_offsets")));
    assert_true(topic_name_is_reserved(STR_LIT("__transaction_state")));
    assert_true(topic_name_is_reserved(STR_LIT("__share_group_state")));
    assert_true(topic_name_is_reserved(STR_LIT("__cluster_metadata")));
    assert_true(topic_name_is_reserved(STR_LIT("__lanes.orders")));
    assert_false(topic_name_is_reserved(STR_LIT("__lanes")));
    assert_false(topic_name_is_reserved(STR_LIT("orders")));
}

static void new_values_suit_clients_and_older_brokers(void **state)
{
    struct arena arena = {0};
    const struct topic_config_change client = {.is_by_client = true};
    const struct topic_config_change mixed = {.has_older_brokers = true,
                                              .arena = &arena};
    struct str gzip = STR_LIT("compression.gzip.level");
    struct str policy = STR_LIT("cleanup.policy");
    struct str ratio = STR_LIT("min.cleanable.dirty.ratio");
    struct str size = STR_LIT("retention.bytes");
    struct str value = STR_LIT("0");

    assert_int_equal(topic_config_admit(&client, gzip, &value, NULL),
                     ERR_INVALID_CONFIG);
    assert_int_equal(topic_config_admit(&mixed, gzip, &value, NULL), ERR_NONE);
    value = STR_LIT("");
    assert_int_equal(topic_config_admit(&client, policy, &value, NULL),
                     ERR_NONE);
    assert_int_equal(topic_config_admit(&mixed, policy, &value, NULL),
                     ERR_INVALID_CONFIG);
    value = STR_LIT("1.0E-4");
    assert_int_equal(topic_config_admit(&mixed, ratio, &value, NULL), ERR_NONE);
    assert_true(str_eq(value, STR_LIT("0.0001")));
    value = STR_LIT("-5\r\n");
    assert_int_equal(topic_config_admit(&client, size, &value, NULL), ERR_NONE);
    assert_true(str_eq(value, STR_LIT("-5")));
    assert_int_equal(topic_config_admit(&mixed, size, &value, NULL), ERR_NONE);
    assert_true(str_eq(value, STR_LIT("-1")));
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_values_suit_clients_and_older_brokers),
        cmocka_unit_test(a_topic_that_says_nothing_has_the_defaults),
        cmocka_unit_test(
            a_majority_of_the_replicas_is_in_sync_unless_it_is_set),
        cmocka_unit_test(configs_of_compaction_are_checked_and_kept),
        cmocka_unit_test(the_table_is_sorted_and_finds_each),
        cmocka_unit_test(every_default_is_accepted_as_it_is_shown),
        cmocka_unit_test(values_become_numbers),
        cmocka_unit_test(a_refusal_names_the_config_and_the_reason),
        cmocka_unit_test(names_of_topics_are_kafkas),
        cmocka_unit_test(some_names_are_reserved),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
