/* Images: whole, shared, read on all loops, let go when nobody looks. */
#include "unit/metadata/state/state_text.h"

#include "lib/simenv.h"
#include "metadata/state/image.h"
#include "io/loop/loop.h"
#include <time.h>

struct world {
    struct state state;
    struct rows rows;
    struct arena arena;
    struct images *images;
};

static void world_init(struct world *w, struct env *env)
{
    struct topic_settings defaults;

    *w = (struct world){0};
    topic_settings_init(&defaults);
    state_init(&w->state, &defaults);
    w->images = images_open(env, &w->state);
}

static void world_say(struct world *w, const char *line)
{
    struct state_result result;
    uint64_t index = w->state.index + 1;

    assert_int_equal(
        state_apply(
            &w->state,
            &(struct state_entry){index, 1, script_encode(line, 1, &w->arena)},
            &w->rows, &result, NULL),
        ERR_NONE);
    images_apply(w->images, &w->state, &result);
    state_result_fini(&result);
    rows_clear(&w->rows, 4096);
    arena_reset(&w->arena);
}

static void world_fini(struct world *w)
{
    state_fini(&w->state);
    rows_fini(&w->rows);
    arena_reset(&w->arena);
}

static void count_topic(struct topic *topic, void *arg)
{
    assert_true(topic->partitions_count > 0);
    (*(int *)arg)++;
}

static int count_topics(const struct image *image)
{
    int count = 0;

    image_each_topic(image, count_topic, &count);
    return count;
}

static void set_flag(void *arg)
{
    *(bool *)arg = true;
}

struct sim_world {
    struct world w;
    struct simclock clock;
    struct simenv *sim;
};

static void sim_init(struct sim_world *s)
{
    simclock_init(&s->clock, 1);
    s->sim = simenv_open(&s->clock, disk_real());
    world_init(&s->w, simenv_env(s->sim));
}

static void sim_fini(struct sim_world *s)
{
    bool closed = false;

    images_close(s->w.images, set_flag, &closed);
    assert_true(simclock_run_until_set(&s->clock, &closed, 60000));
    world_fini(&s->w);
    simenv_close(s->sim);
    simclock_fini(&s->clock);
}

static void an_image_shows_what_the_state_has(void **unused)
{
    struct sim_world s;
    const struct image *image;
    const struct topic *topic;

    sim_init(&s);
    assert_null(image_find_topic(images_current(s.w.images), STR_LIT("t")));
    assert_string_equal(images_current(s.w.images)->cluster_id, "");
    world_say(&s.w, "migrate 1");
    world_say(&s.w, "cluster AAAAAAAAAAAAAAAAAAAAAA");
    world_say(&s.w, "broker 1 - h:9092");
    world_say(&s.w, "slots 1 4");
    world_say(&s.w, "topic t A 3 retention.ms=9");
    image = images_current(s.w.images);
    topic = image_find_topic(image, STR_LIT("t"));
    assert_string_equal(image->cluster_id, "AAAAAAAAAAAAAAAAAAAAAA");
    assert_int_equal(image->index, 5);
    assert_int_equal(image->controller_id, -1);
    assert_int_equal(image->coordinators[63].epoch, 4);
    assert_int_equal(brokers_find(image->brokers, 1)->listeners[0].port, 9092);
    assert_int_equal(topic->settings.retention_ms, 9);
    assert_int_equal(topic->partitions_count, 3);
    assert_ptr_equal(image_find_topic_id(image, script_uuid(STR_LIT("A"))),
                     topic);
    assert_null(image_find_topic_id(image, script_uuid(STR_LIT("B"))));
    assert_null(image_find_topic(image, STR_NULL));
    assert_int_equal(image->topics_count, 1);
    assert_int_equal(image->partitions_count, 3);
    assert_true(str_eq(topic_find_override(topic, STR_LIT("retention.ms")),
                       STR_LIT("9")));
    assert_true(str_is_null(topic_find_override(topic, STR_LIT("flush.ms"))));
    sim_fini(&s);
}

static void an_image_that_is_kept_does_not_change(void **unused)
{
    struct sim_world s;
    const struct image *before;
    const struct image *after;

    sim_init(&s);
    world_say(&s.w, "migrate 1");
    world_say(&s.w, "topic t A 1");
    world_say(&s.w, "topic u B 1");
    before = image_ref(images_current(s.w.images));
    world_say(&s.w, "untopic A");
    world_say(&s.w, "topic v C 1");
    after = images_current(s.w.images);
    assert_true(simclock_run_until_idle(&s.clock, 60000));
    assert_non_null(image_find_topic(before, STR_LIT("t")));
    assert_null(image_find_topic(before, STR_LIT("v")));
    assert_null(image_find_topic(after, STR_LIT("t")));
    assert_non_null(image_find_topic(after, STR_LIT("v")));
    assert_ptr_equal(image_find_topic(before, STR_LIT("u")),
                     image_find_topic(after, STR_LIT("u")));
    assert_int_equal(count_topics(before), 2);
    assert_int_equal(count_topics(after), 2);
    image_unref(before);
    sim_fini(&s);
}

static void what_an_image_does_not_show_makes_no_new_one(void **unused)
{
    struct sim_world s;
    const struct image *before;

    sim_init(&s);
    world_say(&s.w, "migrate 1");
    world_say(&s.w, "topic t A 1");
    before = images_current(s.w.images);
    world_say(&s.w, "commit g -1 A:0:1");
    world_say(&s.w, "group g -1 1");
    world_say(&s.w, "topic t B 1"); /* refused */
    assert_ptr_equal(images_current(s.w.images), before);
    images_set_controller(s.w.images, -1);
    assert_ptr_equal(images_current(s.w.images), before);
    images_set_controller(s.w.images, 3);
    assert_int_equal(images_current(s.w.images)->controller_id, 3);
    assert_int_equal(images_current(s.w.images)->topics_count, 1);
    world_say(&s.w, "topic u C 1");
    assert_int_equal(images_current(s.w.images)->controller_id, 3);
    sim_fini(&s);
}

/* Against the state itself, which has another structure. */
static void ten_thousand_topics_come_and_go(void **unused)
{
    enum { TOPICS = 10000 };
    struct sim_world s;
    struct timespec start;
    struct timespec end;
    uint64_t seed = 5;
    char *there = calloc(TOPICS, 1);
    int expected = 0;

    sim_init(&s);
    world_say(&s.w, "migrate 1");
    clock_gettime(CLOCK_MONOTONIC, &start);
    for (int i = 0; i < TOPICS * 2; i++) {
        int which = i < TOPICS ? i : (int)(fixture_random(&seed) % TOPICS);
        struct command c = {.type = COMMAND_CREATE_TOPIC};
        struct command_create_topic_partition p = {.leader = -1};
        struct state_result result;
        struct str bytes;
        int32_t one[] = {1};

        p.replicas = one;
        p.replicas_count = 1;
        p.isr = one;
        p.isr_count = 1;
        c.create_topic.name = arena_printf(&s.w.arena, "topic-%d", which);
        memcpy(c.create_topic.topic_id.bytes, &which, sizeof(which));
        c.create_topic.topic_id.bytes[15] = 1;
        c.create_topic.partitions = &p;
        c.create_topic.partitions_count = 1;
        if (there[which]) {
            c = (struct command){.type = COMMAND_DELETE_TOPIC};
            memcpy(c.delete_topic.topic_id.bytes, &which, sizeof(which));
            c.delete_topic.topic_id.bytes[15] = 1;
        }
        there[which] = !there[which];
        expected += there[which] ? 1 : -1;
        assert_int_equal(
            command_encode(&c, STATE_SCHEMA_VERSION, &s.w.arena, &bytes),
            ERR_NONE);
        assert_int_equal(
            state_apply(&s.w.state,
                        &(struct state_entry){s.w.state.index + 1, 1, bytes},
                        &s.w.rows, &result, NULL),
            ERR_NONE);
        assert_int_equal(result.err, ERR_NONE);
        images_apply(s.w.images, &s.w.state, &result);
        state_result_fini(&result);
        rows_clear(&s.w.rows, 4096);
        arena_reset(&s.w.arena);
        (void)simclock_step(&s.clock);
    }
    clock_gettime(CLOCK_MONOTONIC, &end);
    print_message("20,000 images of up to 10,000 topics: %.0f ms\n",
                  (double)(end.tv_sec - start.tv_sec) * 1e3 +
                      (double)(end.tv_nsec - start.tv_nsec) / 1e6);
    for (int i = 0; i < TOPICS; i++) {
        struct str name = arena_printf(&s.w.arena, "topic-%d", i);
        const struct topic *topic =
            image_find_topic(images_current(s.w.images), name);

        assert_ptr_equal(topic, topics_find(&s.w.state.topics, name));
        assert_int_equal(topic != NULL, there[i]);
    }
    assert_int_equal(count_topics(images_current(s.w.images)), expected);
    free(there);
    sim_fini(&s);
}

/* More topics under one hash than a leaf has room for: the keyed hash makes
 * this unlikely, not impossible. */
static bool trie_match(const struct topic *topic, const void *arg)
{
    return (const void *)topic == arg;
}

static void topics_of_one_hash_are_told_apart(void **unused)
{
    struct topic_settings defaults;
    struct topic_trie *root = NULL;
    struct topic *topics[50];

    topic_settings_init(&defaults);
    for (int i = 0; i < 50; i++) {
        struct topic_trie *before = root;

        topics[i] = topic_new(&(struct topic_parts){.name = STR_LIT("t"),
                                                    .source = STR_LIT("s"),
                                                    .defaults = &defaults});
        root =
            topic_trie_put(before, UINT64_MAX - (uint64_t)(i % 2), topics[i]);
        topic_trie_unref(before);
    }
    for (int i = 0; i < 50; i++) {
        struct topic_trie *before = root;
        uint64_t hash = UINT64_MAX - (uint64_t)(i % 2);

        assert_ptr_equal(topic_trie_find(root, hash, trie_match, topics[i]),
                         topics[i]);
        assert_null(topic_trie_find(root, hash ^ 1, trie_match, topics[i]));
        root = topic_trie_remove(before, hash, topics[i]);
        topic_trie_unref(before);
        assert_null(topic_trie_find(root, hash, trie_match, topics[i]));
        topic_unref(topics[i]);
    }
    assert_null(root);
}

/* Readers on other loops while topics come and go; for the thread sanitizer. */
enum { READERS = 3, READS = 2000 };

struct reader_loop {
    struct mail mail;
    struct loop *loop;
    struct threads *all;
    const struct image *kept;
    int reads;
};

struct threads {
    struct loops *loops;
    struct world w;
    struct reader_loop readers[READERS];
    struct mail ended;
    _Atomic int reading;
    int says;
    bool closed;
};

static void threads_stop(void *arg)
{
    loops_stop(arg);
}

static void threads_end(struct mail *mail)
{
    struct threads *t = container_of(mail, struct threads, ended);

    t->closed = true;
    images_close(t->w.images, threads_stop, t->loops);
}

/* Looks, keeps an image for some turns, looks again. */
static void reader_turn(struct mail *mail)
{
    struct reader_loop *r = container_of(mail, struct reader_loop, mail);
    const struct image *image = images_current(r->all->w.images);

    assert_int_equal(image->topics_count, count_topics(image));
    if (r->reads % 7 == 0) {
        image_unref(r->kept);
        r->kept = image_ref(image);
    }
    if (r->kept != NULL) {
        assert_int_equal(r->kept->topics_count, count_topics(r->kept));
    }
    if (++r->reads < READS) {
        mail_send(r->loop, &r->mail);
        return;
    }
    image_unref(r->kept);
    if (atomic_fetch_sub(&r->all->reading, 1) == 1) {
        r->all->ended.deliver = threads_end;
        mail_send(loops_at(r->all->loops, 0), &r->all->ended);
    }
}

struct writer_loop {
    struct mail mail;
    struct threads *all;
};

static struct writer_loop writing;

static void threads_say(struct mail *mail)
{
    struct threads *t = container_of(mail, struct writer_loop, mail)->all;
    char line[32];
    int which = t->says % 20;

    if (t->closed || atomic_load(&t->reading) == 0) {
        return;
    }
    if (t->says++ / 20 % 2 == 0) {
        snprintf(line, sizeof(line), "topic t%d %c 1", which, 'A' + which);
    } else {
        snprintf(line, sizeof(line), "untopic %c", 'A' + which);
    }
    world_say(&t->w, line);
    mail_send(loops_at(t->loops, 0), &writing.mail);
}

static void threads_start(void *arg)
{
    struct threads *t = arg;

    world_init(&t->w, loop_env(loops_at(t->loops, 0)));
    world_say(&t->w, "migrate 1");
    atomic_store(&t->reading, READERS);
    for (unsigned i = 0; i < READERS; i++) {
        t->readers[i] = (struct reader_loop){.mail.deliver = reader_turn,
                                             .loop = loops_at(t->loops, i + 1),
                                             .all = t};
        mail_send(t->readers[i].loop, &t->readers[i].mail);
    }
    writing = (struct writer_loop){.mail.deliver = threads_say, .all = t};
    mail_send(loops_at(t->loops, 0), &writing.mail);
}

static void all_loops_read_while_one_writes(void **unused)
{
    struct threads t = {0};

    assert_int_equal(loops_open(READERS + 1, 1, &t.loops, NULL), ERR_NONE);
    loops_run(t.loops, threads_start, &t);
    loops_close(t.loops);
    assert_true(t.says > 10);
    world_fini(&t.w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_image_shows_what_the_state_has),
        cmocka_unit_test(an_image_that_is_kept_does_not_change),
        cmocka_unit_test(what_an_image_does_not_show_makes_no_new_one),
        cmocka_unit_test(ten_thousand_topics_come_and_go),
        cmocka_unit_test(topics_of_one_hash_are_told_apart),
        cmocka_unit_test(all_loops_read_while_one_writes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
