/* losses_core.c - the texts of a loss follow its struct. */
#include "metadata/model/losses_core.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include <stdlib.h>

/* A full table shrinks to this size, so that it is sorted only rarely. */
enum { LOSSES_KEPT = LOSSES_MAX / 10 * 9 };

const char *const loss_causes[LOSS_CAUSES] = {
    "unknown", "retention", "trim", "reset", "old_output", "client"};

static int losses_compare_places(const struct offset_place *a,
                                 const struct offset_place *b)
{
    int order = str_cmp(a->topic_name, b->topic_name);

    order = order != 0 ? order : str_cmp(a->group_id, b->group_id);
    order = order != 0 ? order : uuid_cmp(a->topic_id, b->topic_id);
    return order != 0 ? order : a->partition - b->partition;
}

static int losses_compare(const void *item, const void *key)
{
    const struct loss *a = item;
    const struct loss *b = key;
    int order = losses_compare_places(&a->place, &b->place);

    return order != 0 ? order : (a->first > b->first) - (a->end <= b->first);
}

int32_t losses_seek(const struct sorted_list *list,
                    const struct offset_place *place, int64_t offset)
{
    return sorted_list_seek(list, losses_compare,
                            &(struct loss){.place = *place, .first = offset});
}

const struct loss *losses_at(const struct sorted_list *list, int32_t index,
                             const struct offset_place *place)
{
    const struct loss *item = sorted_list_at(list, index);

    return item != NULL && losses_compare_places(&item->place, place) == 0
               ? item
               : NULL;
}

void losses_load(struct sorted_list *list, const struct loss *loss)
{
    const struct offset_place *place = &loss->place;
    const int64_t numbers[] = {place->partition, loss->first,
                               loss->end,        loss->at_ms,
                               loss->cause,      loss->accepted_at_ms};
    struct loss *copy = sorted_list_item_new(
        sizeof(*copy) + place->group_id.len + place->topic_name.len + 2);
    struct str *texts[] = {&copy->place.group_id, &copy->place.topic_name};
    char *at = (char *)(copy + 1);
    uint64_t h = 0;

    *copy = *loss;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        fingerprint_text(&h, *texts[i]);
        texts[i]->ptr = memcpy(at, texts[i]->ptr, texts[i]->len);
        at += texts[i]->len + 1;
    }
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++) {
        fingerprint_int(&h, numbers[i]);
    }
    fingerprint_uuid(&h, place->topic_id);
    sorted_list_insert(list, losses_seek(list, place, loss->first), copy, h);
}

void losses_add_key(struct rows *rows, enum row_kind kind,
                    const struct offset_place *place)
{
    rows_add(rows, kind);
    rows_text(rows, place->group_id);
    rows_uuid(rows, place->topic_id);
    rows_i64(rows, place->partition);
}

static void losses_remove(struct sorted_list *list, int32_t index,
                          struct rows *rows)
{
    const struct loss *loss = sorted_list_at(list, index);

    losses_add_key(rows, ROW_LOSS_DELETE, &loss->place);
    rows_i64(rows, loss->first);
    sorted_list_remove(list, index);
}

/* other: may be NULL. */
static bool losses_are_alike(const struct loss *loss, const struct loss *other)
{
    return other != NULL && other->cause == loss->cause &&
           (other->accepted_at_ms == LOSS_OPEN) ==
               (loss->accepted_at_ms == LOSS_OPEN);
}

/* Inserts a copy with these offsets, if there are any. No row may have them. */
static void losses_insert(struct sorted_list *list, struct loss loss,
                          int64_t first, int64_t end, struct rows *rows)
{
    int32_t next = losses_seek(list, &loss.place, first);

    if (first >= end) {
        return;
    }
    loss.first = first;
    loss.end = end;
    for (int32_t i = next; i >= next - 1; i--) {
        const struct loss *other = losses_at(list, i, &loss.place);

        if (losses_are_alike(&loss, other) &&
            (other->first == end || other->end == first)) {
            loss.first = MIN(loss.first, other->first);
            loss.end = MAX(loss.end, other->end);
            loss.at_ms = MAX(loss.at_ms, other->at_ms);
            loss.accepted_at_ms =
                MAX(loss.accepted_at_ms, other->accepted_at_ms);
            losses_remove(list, i, rows);
        }
    }
    losses_load(list, &loss);
    losses_add_key(rows, ROW_LOSS_PUT, &loss.place);
    rows_text(rows, loss.place.topic_name);
    rows_i64(rows, loss.first);
    rows_i64(rows, loss.end);
    rows_text(rows, str_of(loss_causes[loss.cause]));
    rows_i64(rows, loss.at_ms);
    rows_i64(rows, loss.accepted_at_ms);
}

static int losses_compare_ages(const void *left, const void *right)
{
    const struct loss *a = left;
    const struct loss *b = right;

    return a->at_ms == b->at_ms ? losses_compare(a, b)
                                : (a->at_ms > b->at_ms) - (a->at_ms < b->at_ms);
}

static void losses_drop_oldest(struct sorted_list *list, bool drops_open,
                               struct rows *rows)
{
    int32_t count = list->count;
    struct loss *all = mem_alloc((size_t)count * sizeof(*all));

    for (int32_t i = 0; i < count; i++) {
        all[i] = *(const struct loss *)sorted_list_at(list, i);
    }
    qsort(all, (size_t)count, sizeof(*all), losses_compare_ages);
    for (int32_t i = 0; i < count && list->count > LOSSES_KEPT; i++) {
        if (drops_open || all[i].accepted_at_ms != LOSS_OPEN) {
            losses_remove(list, losses_seek(list, &all[i].place, all[i].first),
                          rows);
        }
    }
    mem_free(all);
}

static void losses_shrink(struct sorted_list *list, struct rows *rows)
{
    losses_drop_oldest(list, false, rows);
    for (int32_t i = list->count - 1; i > 0 && list->count > LOSSES_KEPT; i--) {
        const struct loss *loss = sorted_list_item_ref(sorted_list_at(list, i));
        const struct loss *before = losses_at(list, i - 1, &loss->place);

        if (losses_are_alike(loss, before)) {
            losses_insert(list, *loss, before->end, loss->first, rows);
        }
        sorted_list_item_unref(loss);
    }
    losses_drop_oldest(list, true, rows);
}

static void losses_bound(struct sorted_list *list, struct rows *rows)
{
    if (list->count > LOSSES_MAX) {
        losses_shrink(list, rows);
    }
}

void losses_add(struct sorted_list *list, const struct loss *loss,
                struct rows *rows)
{
    for (int64_t first = loss->first, next; first < loss->end; first = next) {
        const struct loss *known = losses_at(
            list, losses_seek(list, &loss->place, first), &loss->place);

        next = known == NULL ? loss->end : known->end;
        losses_insert(list, *loss, first,
                      known == NULL ? next : MIN(known->first, loss->end),
                      rows);
    }
    losses_bound(list, rows);
}

void losses_withdraw(struct sorted_list *list, const struct loss *part,
                     struct rows *rows)
{
    for (int64_t first = part->first; first < part->end;) {
        int32_t index = losses_seek(list, &part->place, first);
        const struct loss *found = losses_at(list, index, &part->place);
        struct loss old;

        if (found == NULL || found->first >= part->end) {
            break;
        }
        old = *found;
        old.place = part->place;
        first = old.end;
        if (part->cause != LOSS_RESET || old.cause == LOSS_RESET) {
            losses_remove(list, index, rows);
            losses_insert(list, old, old.first, part->first, rows);
            losses_insert(list, old, part->end, old.end, rows);
        }
    }
    losses_bound(list, rows);
}

/* It walks backwards, because a merge moves the later rows. */
void losses_accept(struct sorted_list *list, const struct loss *until,
                   struct rows *rows)
{
    for (int32_t i = list->count - 1; i >= 0; i--) {
        const struct loss *old = sorted_list_item_ref(sorted_list_at(list, i));
        struct loss accepted = *old;

        if (old->accepted_at_ms == LOSS_OPEN && old->first < until->end &&
            old->place.partition == until->place.partition &&
            str_eq(old->place.topic_name, until->place.topic_name)) {
            accepted.accepted_at_ms = until->accepted_at_ms;
            losses_remove(list, i, rows);
            losses_insert(list, *old, until->end, old->end, rows);
            losses_insert(list, accepted, old->first, MIN(old->end, until->end),
                          rows);
        }
        sorted_list_item_unref(old);
    }
    losses_bound(list, rows);
}

/* Cuts the mark and a number off the end of the text. */
static bool losses_cut_number(struct str *text, struct str mark, int64_t *out)
{
    size_t at = text->len;

    while (at > 0 && text->ptr[at - 1] >= '0' && text->ptr[at - 1] <= '9') {
        at--;
    }
    if (at < mark.len ||
        !str_eq(str_sub(text->ptr + at - mark.len, mark.len), mark) ||
        !str_to_i64(str_sub(text->ptr + at, text->len - at), out)) {
        return false;
    }
    text->len = at - mark.len;
    return true;
}

struct loss_gap losses_read_gap(struct str metadata)
{
    struct loss_gap gap = {0};

    return losses_cut_number(&metadata, STR_LIT("-"), &gap.end) &&
                   losses_cut_number(&metadata, STR_LIT(LOSS_GAP_MARK),
                                     &gap.first) &&
                   gap.first < gap.end
               ? gap
               : (struct loss_gap){0};
}
