/* state_text.h - all that a state holds, as text: equal states, equal texts. */
#ifndef UNIT_META_STATE_TEXT_H
#define UNIT_META_STATE_TEXT_H

#include "unit/metadata/state/script.h"

#include <stdio.h>
#include <stdlib.h>

enum { STATE_LINES_MAX = 20000 };

struct state_lines {
    struct arena *arena;
    struct str lines[STATE_LINES_MAX];
    size_t count;
};

static inline int state_line_cmp(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

static inline void state_line(struct state_lines *out, struct str line)
{
    must(out->count < STATE_LINES_MAX);
    out->lines[out->count++] = line;
}

static inline void state_topic_lines(struct state_lines *out,
                                     const struct topic *t)
{
    char id[UUID_TEXT_BYTES];

    uuid_text(t->id, id);
    state_line(out, arena_printf(out->arena, "topic %s %s %d %lld %s",
                                 t->name.ptr, id, (int)t->partitions_count,
                                 (long long)t->created_at_ms, t->source.ptr));
    for (int32_t i = 0; i < t->partitions_count; i++) {
        const struct topic_partition *p = &t->partitions[i];
        struct rows rows = {0};

        rows_add(&rows, ROW_PARTITION_PUT);
        rows_text(&rows, t->name);
        rows_i64(&rows, i);
        rows_i64(&rows, p->leader);
        rows_i64(&rows, p->leader_epoch);
        rows_i64(&rows, p->partition_epoch);
        rows_numbers(&rows, p->replicas, p->replicas_count);
        rows_numbers(&rows, p->isr, p->isr_count);
        state_line(out, script_rows_text(&rows, out->arena));
        rows_fini(&rows);
    }
    for (int32_t i = 0; i < t->overrides_count; i++) {
        state_line(out, arena_printf(out->arena, "config %s %s=%s", t->name.ptr,
                                     t->overrides[i].name.ptr,
                                     t->overrides[i].value.ptr));
    }
}

static inline void state_plugin_lines(struct state_lines *out,
                                      const struct state *s)
{
    for (int32_t i = 0; s->plugins != NULL && i < s->plugins->count; i++) {
        const struct plugin_source *p = s->plugins->items[i];

        state_line(out, arena_printf(out->arena, "plugin %s %d %s %s %s %lld",
                                     p->name.ptr, (int)p->generation,
                                     p->kind.ptr, p->version.ptr, p->sha256.ptr,
                                     (long long)p->put_at_ms));
        for (int32_t j = 0; j < p->files_count; j++) {
            state_line(out, arena_printf(out->arena, "file %s %d %d %s '%s'",
                                         p->name.ptr, (int)p->generation,
                                         (int)j, p->files[j].name.ptr,
                                         p->files[j].text.ptr));
        }
    }
}

static inline void state_attachment_line(struct state_lines *out,
                                         const struct topic *t)
{
    const struct attachment *a = t->partitioner;
    char lanes[UUID_TEXT_BYTES];

    uuid_text(t->lanes_id, lanes);
    if (t->serializers != NULL) {
        state_line(
            out, arena_printf(out->arena, "serializers %s %llx %s", t->name.ptr,
                              (unsigned long long)t->serializers->fingerprint,
                              lanes));
    }
    if (a == NULL) {
        return;
    }
    state_line(out,
               arena_printf(
                   out->arena, "attached %s %s %d %d %d %d %s %s %s %llu %lld",
                   t->name.ptr, a->plugin.ptr ? a->plugin.ptr : "null",
                   (int)a->generation, (int)a->mode, (int)a->on_error,
                   (int)a->apply_to, a->options.ptr ? a->options.ptr : "null",
                   a->keep.ptr ? a->keep.ptr : "null", lanes,
                   (unsigned long long)a->index, (long long)a->attached_at_ms));
}

static inline void state_offset_lines(struct state_lines *out,
                                      const struct state *s)
{
    const struct offsets_group *g;
    size_t at = 0;

    while (offsets_next(&s->offsets, &at, &g)) {
        for (int32_t i = 0; i < g->count; i++) {
            const struct topic *t =
                topics_find_id(&s->topics, g->topics[i].topic_id);

            must(t != NULL && g->topics[i].count > 0);
            for (int32_t j = 0; j < g->topics[i].count; j++) {
                const struct offset *o = &g->topics[i].items[j];

                state_line(
                    out,
                    arena_printf(out->arena,
                                 "offset %.*s %s %d: %lld %d %lld %lld '%.*s'",
                                 (int)g->group_id_bytes, g->group_id,
                                 t->name.ptr, (int)o->partition,
                                 (long long)o->offset, (int)o->leader_epoch,
                                 (long long)o->committed_at_ms,
                                 (long long)o->expire_at_ms,
                                 STR_ARG(offset_metadata(o))));
            }
        }
    }
}

static inline void state_group_lines(struct state_lines *out,
                                     const struct state *s)
{
    const struct stored_group *g;
    size_t at = 0;

    while (groups_next(&s->groups, &at, &g)) {
        state_line(out, arena_printf(out->arena, "group %s %d %s %s %s %lld",
                                     g->group_id.ptr, (int)g->generation,
                                     g->protocol_type.ptr,
                                     g->protocol.ptr ? g->protocol.ptr : "null",
                                     g->leader.ptr ? g->leader.ptr : "null",
                                     (long long)g->saved_at_ms));
        for (int32_t i = 0; i < g->members_count; i++) {
            const struct stored_member *m = &g->members[i];

            state_line(out, arena_printf(
                                out->arena, "member %s %d %s %s %s %d %d %s %s",
                                g->group_id.ptr, (int)i, m->member_id.ptr,
                                m->client_id.ptr, m->client_host.ptr,
                                (int)m->session_timeout_ms,
                                (int)m->rebalance_timeout_ms,
                                m->subscription.ptr, m->assignment.ptr));
        }
    }
}

static inline void state_correction_lines(struct state_lines *out,
                                          const struct state *s)
{
    list_each(node, &s->corrections.oldest)
    {
        const struct correction *c =
            container_of(node, struct correction, node);

        must(corrections_find(&s->corrections,
                              str_sub(c->group_id, c->group_id_bytes)) == c);
        state_line(out,
                   arena_printf(out->arena, "correction %s %s %lld %lld",
                                c->group_id, correction_kind_name(c->kind),
                                (long long)c->number, (long long)c->at_ms));
        for (int32_t i = 0; i < c->offsets_count; i++) {
            char id[UUID_TEXT_BYTES];

            uuid_text(c->offsets[i].topic_id, id);
            state_line(out, arena_printf(out->arena, "before %s %d %s %d %lld",
                                         c->group_id, (int)i, id,
                                         (int)c->offsets[i].partition,
                                         (long long)c->offsets[i].before));
        }
    }
}

static inline void state_broker_lines(struct state_lines *out,
                                      const struct state *s)
{
    for (int32_t i = 0; s->brokers != NULL && i < s->brokers->count; i++) {
        const struct broker *b = &s->brokers->items[i];

        state_line(out,
                   arena_printf(out->arena, "broker %d %s %lld %lld",
                                (int)b->id, b->rack.ptr ? b->rack.ptr : "null",
                                (long long)b->epoch,
                                (long long)b->registered_at_ms));
        for (int32_t j = 0; j < b->listeners_count; j++) {
            state_line(out, arena_printf(out->arena, "listener %d %d %s %s:%d",
                                         (int)b->id, (int)j,
                                         b->listeners[j].name.ptr,
                                         b->listeners[j].host.ptr,
                                         (int)b->listeners[j].port));
        }
    }
}

/* In the arena. The index is left out: a refused command moves it too. */
static inline struct str state_text(const struct state *s, struct arena *arena)
{
    struct state_lines *out = ARENA_NEW(arena, struct state_lines);
    struct topic *topic;
    struct writer w;
    size_t at = 0;

    out->arena = arena;
    state_line(out,
               arena_printf(arena, "cluster '%s' %lld schema %d", s->cluster_id,
                            (long long)s->cluster_created_at_ms,
                            (int)s->schema_version));
    state_line(out, arena_printf(arena,
                                 "next id %lld, change %lld, correction %lld, "
                                 "%lld partitions, %lld offsets",
                                 (long long)s->producer_id_next,
                                 (long long)s->topics.history_next,
                                 (long long)s->corrections.next,
                                 (long long)s->topics.partitions_count,
                                 (long long)s->offsets.count));
    for (int i = 0; i < COORDINATOR_SLOTS; i++) {
        state_line(out, arena_printf(arena, "slot %d %d %d", i,
                                     (int)s->coordinators[i].broker_id,
                                     (int)s->coordinators[i].epoch));
    }
    state_line(out,
               arena_printf(arena, "digest %lld", (long long)state_digest(s)));
    state_broker_lines(out, s);
    while (topics_next(&s->topics, &at, &topic)) {
        state_topic_lines(out, topic);
        state_attachment_line(out, topic);
    }
    state_offset_lines(out, s);
    state_group_lines(out, s);
    state_correction_lines(out, s);
    state_plugin_lines(out, s);
    qsort(out->lines, out->count, sizeof(out->lines[0]), state_line_cmp);
    writer_init(&w, arena, 4096);
    for (size_t i = 0; i < out->count; i++) {
        writer_raw(&w, out->lines[i].ptr, out->lines[i].len);
        writer_raw(&w, "\n", 1);
    }
    writer_u8(&w, 0);
    return writer_output(&w);
}

/* Lanes need their topic, attachments need lanes and the plugin: each name has
 * few values, so that most lines find what they need. */
static inline struct str script_random_plugin(const struct state *state,
                                              uint64_t *seed,
                                              struct arena *arena)
{
    const struct plugin_source *newest =
        plugin_sources_find(state->plugins, STR_LIT("p"), 0);
    int last = newest == NULL ? 0 : (int)newest->generation;
    int a = (int)(fixture_random(seed) % 4);
    int n = (int)(fixture_random(seed) % 30);

    switch (fixture_random(seed) %
            (state->schema_version < STATE_SCHEMA_OF_LINEUPS ? 6 : 11)) {
    case 10:
        return arena_printf(arena, "assignors g%d g*:p:%d", a, last);
    case 9:
        return arena_printf(arena, "serializers topic.%d", a);
    case 8:
    case 7:
    case 6:
        return arena_printf(arena, "serializers topic.%d p:%d:%d p:%d:1:%s", a,
                            MAX(1, last - n % 12), n % 8, last,
                            n % 3 == 0 ? "dead_letter" : "drop");
    case 0:
        return arena_printf(arena, "topic __lanes.topic.%d %c %d", a, 'a' + a,
                            n % 3 + 1);
    case 1:
        return arena_printf(arena, "detach %c", 'A' + a);
    case 2:
        return arena_printf(arena, "failed topic.%d %d", a, n);
    case 3:
        return arena_printf(arena, "attach %c p %d shadow", 'A' + a,
                            MAX(1, last - n % 12));
    default:
        return arena_printf(arena, "plugin p %d text-%d%s", last + (n > 0), n,
                            a == 0 ? " library" : "");
    }
}

/* A topic that lives gets another config, or more partitions. */
static inline struct str script_random_change(const struct state *state,
                                              uint64_t *seed,
                                              struct arena *arena)
{
    char letter = (char)('A' + fixture_random(seed) % 4);
    const struct topic *topic =
        topics_find_id(&state->topics, script_uuid(str_sub(&letter, 1)));
    int n = (int)(fixture_random(seed) % 5);

    if (topic != NULL && n < 2 && topic->partitions_count < 20) {
        return arena_printf(arena, "grow %c %d %d", letter,
                            (int)topic->partitions_count, n + 1);
    }
    return n == 2 ? arena_printf(arena, "alter %c retention.ms", letter)
                  : arena_printf(arena, "alter %c retention.ms=%d flush.ms=7",
                                 letter, n);
}

/* One group, as it is or almost. */
static inline struct str script_random_correction(const struct state *state,
                                                  uint64_t *seed,
                                                  struct arena *arena)
{
    static const char *const kinds[] = {"reset", "undo", "delete"};
    struct str text;
    int g = (int)(fixture_random(seed) % 4);
    int n = (int)(fixture_random(seed) % 20);

    text = arena_printf(arena, "correct %s g%d -1",
                        kinds[fixture_random(seed) % ARRAY_COUNT(kinds)], g);
    for (char letter = 'A'; letter <= 'D'; letter++) {
        for (int32_t i = 0; i < 3; i++) {
            const struct offset *offset =
                offsets_find(&state->offsets, arena_printf(arena, "g%d", g),
                             script_uuid(str_sub(&letter, 1)), i);

            if (offset != NULL || n < 2) {
                text = arena_printf(
                    arena, "%.*s %c:%d:%lld:%d", STR_ARG(text), letter, (int)i,
                    offset == NULL ? -1LL : (long long)offset->offset,
                    (int)(fixture_random(seed) % 5) - 1);
            }
        }
    }
    return text;
}

/* A random line; most of them will do something. */
static inline struct str script_random(uint64_t *seed, struct arena *arena)
{
    int a = (int)(fixture_random(seed) % 4);
    int b = (int)(fixture_random(seed) % 3);
    int n = (int)(fixture_random(seed) % 1000);

    switch (fixture_random(seed) % 12) {
    case 0:
        return arena_printf(arena, "topic topic.%d %c %d retention.ms=%d", a,
                            'A' + a, b + 1, n);
    case 1:
        return arena_printf(arena, "topic topic.%d %c %d", a, 'A' + a, b + 1);
    case 2:
        return arena_printf(arena, "untopic %c", 'A' + a);
    case 3:
        return arena_printf(arena, "ids %d %d", b, n + 1);
    case 4:
        return arena_printf(arena, "slot %d %d %d", a, b, n);
    case 5:
        return arena_printf(arena, "group g%d -1 %d m%d:sub:asg n%d", a, n, b,
                            b);
    case 6:
        return arena_printf(arena, "group g%d -1 %d", a, n);
    case 7:
        return b != 0 ? arena_printf(arena, "ungroup g%d -1%s", a,
                                     n % 2 == 0 ? " alice" : "")
                      : arena_printf(arena, "broker %d - h:%d i:%d", a, n, b);
    case 8:
        return arena_printf(arena, "uncommit g%d -1 %c:%d%s", a, 'A' + b, b,
                            n % 2 == 0 ? " by=alice" : "");
    default:
        return arena_printf(arena, "commit g%d -1 %c:%d:%d %c:%d:%d:text%d%s",
                            b, 'A' + a, b, n, 'A' + b, a, n + 1, n,
                            n % 7 == 0 ? " by=bob" : "");
    }
}

#endif
