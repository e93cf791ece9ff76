/* groups_core.c - see groups_core.h. Each member has a block of its own for its
 * texts. When one leaves a consumer group, the last member takes its place. */
#include "metadata/model/groups_core.h"

#include "base/array.h"
#include "base/fingerprint.h"
#include "base/mem.h"
#include "base/must.h"

enum { STORED_RECORD_VERSION = 0 };

const char *group_type_name(enum group_type type)
{
    static const char *const names[] = {[GROUP_TYPE_CLASSIC] = "classic",
                                        [GROUP_TYPE_CONSUMER] = "consumer",
                                        [GROUP_TYPE_SHARE] = "share"};

    return names[type];
}

struct str stored_record_write(const struct command_member_record *record,
                               struct arena *arena)
{
    struct writer w;

    writer_init(&w, arena, 256);
    writer_i16(&w, STORED_RECORD_VERSION);
    command_member_record_encode(&w, STORED_RECORD_VERSION, record);
    must(!w.failed);
    return writer_output(&w);
}

bool stored_record_read(struct str bytes, struct arena *arena,
                        struct command_member_record *out)
{
    struct reader r;

    reader_init(&r, bytes.ptr, bytes.len);
    if (reader_i16(&r) != STORED_RECORD_VERSION) {
        return false;
    }
    command_member_record_decode(&r, arena, STORED_RECORD_VERSION, out);
    return reader_finish(&r) == ERR_NONE;
}

/* ---- fingerprints ---- */

static uint64_t stored_head_fingerprint(const struct stored_group *group)
{
    uint64_t h = 0;

    fingerprint_text(&h, group->group_id);
    fingerprint_int(&h, group->generation);
    fingerprint_text(&h, group->protocol_type);
    fingerprint_text(&h, group->protocol);
    fingerprint_text(&h, group->leader);
    fingerprint_int(&h, group->saved_at_ms);
    if (group->type != GROUP_TYPE_CLASSIC) {
        fingerprint_int(&h, group->topics_digest);
        fingerprint_int(&h, group->assignor_digest);
    }
    return h;
}

static void stored_member_mix(uint64_t *h, const struct stored_member *m)
{
    fingerprint_text(h, m->member_id);
    fingerprint_text(h, m->instance_id);
    fingerprint_text(h, m->client_id);
    fingerprint_text(h, m->client_host);
    fingerprint_int(h, m->session_timeout_ms);
    fingerprint_int(h, m->rebalance_timeout_ms);
    fingerprint_text(h, m->subscription);
    fingerprint_text(h, m->assignment);
}

/* A member of a consumer group is a term of its own in the digest. */
static uint64_t stored_member_fingerprint(const struct stored_group *group,
                                          const struct stored_member *m)
{
    uint64_t h = 0;

    fingerprint_text(&h, group->group_id);
    stored_member_mix(&h, m);
    fingerprint_int(&h, m->epoch);
    fingerprint_text(&h, m->record);
    return h;
}

static uint64_t stored_group_fingerprint(const struct stored_group *group)
{
    uint64_t h = stored_head_fingerprint(group);

    for (int32_t i = 0; i < group->members_count; i++) {
        if (group->type != GROUP_TYPE_CLASSIC) {
            h += stored_member_fingerprint(group, &group->members[i]);
        } else {
            stored_member_mix(&h, &group->members[i]);
        }
    }
    return h;
}

/* ---- one group ---- */

/* Moves the texts into one new block, which it returns. Each ends with NUL. */
static void *stored_copy_texts(struct str *const *texts, size_t count)
{
    size_t bytes = count;
    char *block;
    char *at;

    for (size_t i = 0; i < count; i++) {
        bytes += texts[i]->len;
    }
    at = block = mem_alloc(bytes);
    for (size_t i = 0; i < count; i++) {
        if (!str_is_null(*texts[i])) {
            texts[i]->ptr = memcpy(at, texts[i]->ptr, texts[i]->len);
            at += texts[i]->len;
            *at++ = '\0';
        }
    }
    return block;
}

static void stored_group_set_head(struct stored_group *group,
                                  const struct stored_group *head)
{
    struct stored_group next = *head;
    struct str *const texts[] = {&next.group_id, &next.protocol_type,
                                 &next.protocol, &next.leader};

    next.texts = stored_copy_texts(texts, ARRAY_COUNT(texts));
    next.members = group->members;
    next.members_count = group->members_count;
    next.members_capacity = group->members_capacity;
    next.places = group->places;
    mem_free(group->texts);
    *group = next;
}

struct stored_group *stored_group_new(const struct stored_group *head)
{
    struct stored_group *group = MEM_NEW(struct stored_group);

    stored_group_set_head(group, head);
    return group;
}

static void stored_group_free(struct stored_group *group)
{
    for (int32_t i = 0; i < group->members_count; i++) {
        mem_free(group->members[i].texts);
    }
    map_fini(&group->places);
    mem_free(group->members);
    mem_free(group->texts);
    mem_free(group);
}

static struct stored_member stored_member_copy(struct stored_member m)
{
    struct str *const texts[] = {&m.member_id,   &m.instance_id,  &m.client_id,
                                 &m.client_host, &m.subscription, &m.assignment,
                                 &m.record};

    m.texts = stored_copy_texts(texts, ARRAY_COUNT(texts));
    return m;
}

static void stored_group_note_place(struct stored_group *group, int32_t place)
{
    (void)map_put(&group->places, group->members[place].member_id,
                  (void *)(intptr_t)(place + 1));
}

/* -1: the consumer group has no such member. */
static int32_t stored_group_place(const struct stored_group *group,
                                  struct str member_id)
{
    return (int32_t)(intptr_t)map_find(&group->places, member_id) - 1;
}

void stored_group_add(struct stored_group *group,
                      const struct stored_member *member)
{
    *ARRAY_PUSH(NULL, group->members, group->members_count,
                group->members_capacity) = stored_member_copy(*member);
    if (group->type != GROUP_TYPE_CLASSIC) {
        stored_group_note_place(group, group->members_count - 1);
    }
}

/* ---- rows ---- */

static void stored_group_row(const struct stored_group *group,
                             struct rows *rows)
{
    bool has_epochs = group->type != GROUP_TYPE_CLASSIC;

    rows_add(rows, has_epochs ? ROW_GROUP_CHANGE : ROW_GROUP_PUT);
    rows_text(rows, group->group_id);
    rows_i64(rows, group->generation);
    rows_text(rows, group->protocol_type);
    rows_text(rows, group->protocol);
    rows_text(rows, group->leader);
    rows_i64(rows, group->saved_at_ms);
    if (has_epochs) {
        rows_text(rows, str_of(group_type_name(group->type)));
        rows_i64(rows, group->topics_digest);
        rows_i64(rows, group->assignor_digest);
    }
}

static void stored_member_row(const struct stored_group *group, int32_t place,
                              struct rows *rows)
{
    const struct stored_member *m = &group->members[place];
    bool has_epochs = group->type != GROUP_TYPE_CLASSIC;

    rows_add(rows, has_epochs ? ROW_MEMBER_CHANGE : ROW_MEMBER_PUT);
    rows_text(rows, group->group_id);
    rows_text(rows, m->member_id);
    rows_text(rows, m->instance_id);
    rows_text(rows, m->client_id);
    rows_text(rows, m->client_host);
    rows_i64(rows, m->session_timeout_ms);
    rows_i64(rows, m->rebalance_timeout_ms);
    rows_blob(rows, m->subscription);
    rows_blob(rows, m->assignment);
    rows_i64(rows, place);
    if (has_epochs) {
        rows_i64(rows, m->epoch);
        rows_blob(rows, m->record);
    }
}

/* ---- all groups ---- */

void groups_fini(struct groups *groups)
{
    size_t at = 0;
    struct str key;
    void *group;

    while (map_next(&groups->by_id, &at, &key, &group)) {
        stored_group_free(group);
    }
    map_fini(&groups->by_id);
}

size_t groups_count(const struct groups *groups)
{
    return map_count(&groups->by_id);
}

const struct stored_group *groups_find(const struct groups *groups,
                                       struct str group_id)
{
    return map_find(&groups->by_id, group_id);
}

bool groups_is_share(const struct groups *groups, struct str group_id)
{
    const struct stored_group *group = groups_find(groups, group_id);

    return group != NULL && group->type == GROUP_TYPE_SHARE;
}

bool groups_next(const struct groups *groups, size_t *at,
                 const struct stored_group **out)
{
    struct str key;
    void *group;

    if (!map_next(&groups->by_id, at, &key, &group)) {
        return false;
    }
    *out = group;
    return true;
}

/* Frees a group that has left the map. The row in `groups` stays. */
static void groups_drop(struct groups *groups, struct stored_group *group,
                        struct rows *rows)
{
    if (rows != NULL && group->members_count > 0) {
        rows_add(rows, ROW_MEMBERS_DELETE);
        rows_text(rows, group->group_id);
    }
    groups->digest -= stored_group_fingerprint(group);
    stored_group_free(group);
}

void groups_put(struct groups *groups, struct stored_group *group,
                struct rows *rows)
{
    struct stored_group *before =
        map_put(&groups->by_id, group->group_id, group);

    if (before != NULL) {
        groups_drop(groups, before, rows);
    }
    groups->digest += stored_group_fingerprint(group);
    if (rows != NULL) {
        stored_group_row(group, rows);
        for (int32_t i = 0; i < group->members_count; i++) {
            stored_member_row(group, i, rows);
        }
    }
}

static void groups_remove_member(struct groups *groups,
                                 struct stored_group *group,
                                 struct str member_id, struct rows *rows)
{
    int32_t place = stored_group_place(group, member_id);

    if (place < 0) {
        return;
    }
    groups->digest -= stored_member_fingerprint(group, &group->members[place]);
    (void)map_remove(&group->places, member_id);
    mem_free(group->members[place].texts);
    if (place < --group->members_count) {
        group->members[place] = group->members[group->members_count];
        stored_group_note_place(group, place);
        stored_member_row(group, place, rows);
    }
    rows_add(rows, ROW_MEMBER_REMOVE);
    rows_text(rows, group->group_id);
    rows_i64(rows, group->members_count);
}

static void groups_put_member(struct groups *groups, struct stored_group *group,
                              const struct stored_member *member,
                              struct rows *rows)
{
    int32_t place = stored_group_place(group, member->member_id);

    if (place < 0) {
        place = group->members_count;
        stored_group_add(group, member);
    } else {
        groups->digest -=
            stored_member_fingerprint(group, &group->members[place]);
        mem_free(group->members[place].texts);
        group->members[place] = stored_member_copy(*member);
    }
    groups->digest += stored_member_fingerprint(group, member);
    stored_member_row(group, place, rows);
}

void groups_change(struct groups *groups, const struct stored_change *change,
                   struct rows *rows)
{
    struct stored_group *group =
        map_find(&groups->by_id, change->head.group_id);

    /* The group was deleted while its last member's leave was on its way. */
    if (group == NULL && !change->is_whole && change->members_count == 0) {
        return;
    }
    if (group == NULL || group->type != change->head.type || change->is_whole) {
        group = stored_group_new(&change->head);
        groups_put(groups, group, rows);
    } else {
        groups->digest -= stored_head_fingerprint(group);
        stored_group_set_head(group, &change->head);
        groups->digest += stored_head_fingerprint(group);
        stored_group_row(group, rows);
    }
    for (int32_t i = 0; i < change->left_count; i++) {
        groups_remove_member(groups, group, change->left[i], rows);
    }
    for (int32_t i = 0; i < change->members_count; i++) {
        groups_put_member(groups, group, &change->members[i], rows);
    }
}

bool groups_delete(struct groups *groups, struct str group_id,
                   struct rows *rows)
{
    struct stored_group *group = map_remove(&groups->by_id, group_id);

    if (group == NULL) {
        return false;
    }
    groups_drop(groups, group, rows);
    rows_add(rows, ROW_GROUP_DELETE);
    rows_text(rows, group_id);
    return true;
}
