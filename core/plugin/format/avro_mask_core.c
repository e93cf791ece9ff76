/* avro_mask_core.c - see avro_mask_core.h. */
#include "plugin/format/avro_mask_core.h"

#define HIDE_NIL_UUID "00000000-0000-0000-0000-000000000000"

/* A branch of a union, or any other type itself. */
struct hide_choice {
    const struct avro_type *type; /* NULL: there is none */
    size_t index;
};

/* The types around a zero. A recursive type must take another branch. */
struct hide_outer {
    const struct avro_type *type;
    const struct hide_outer *next;
};

static struct hide_choice hide_find_kind(const struct avro_type *type,
                                         enum avro_kind kind)
{
    bool is_union = type->kind == AVRO_UNION;

    for (size_t i = 0; i < (is_union ? type->count : 1); i++) {
        const struct avro_type *at = is_union ? type->members[i].type : type;

        if (at->kind == kind && at->logical_id == 0) {
            return (struct hide_choice){at, i};
        }
    }
    return (struct hide_choice){0};
}

/* The branch that takes the rule's text, or else null. */
static struct hide_choice hide_choose(const struct avro_type *type,
                                      const struct mask_rule *rule)
{
    struct hide_choice found = {0};

    if (!str_is_null(rule->text)) {
        found = hide_find_kind(type, AVRO_STRING);
        found = found.type != NULL ? found : hide_find_kind(type, AVRO_BYTES);
    }
    return found.type != NULL ? found : hide_find_kind(type, AVRO_NULL);
}

static void hide_write_avro_text(struct mask *mask, struct str text)
{
    writer_varlong(&mask->out, (int64_t)text.len);
    writer_raw(&mask->out, text.ptr, text.len);
}

/* For all types but records and unions. Java's readers refuse an empty decimal
 * or UUID. */
static void hide_write_plain_zero(struct mask *mask,
                                  const struct avro_type *type)
{
    size_t bytes = type->kind == AVRO_FIXED    ? type->count
                   : type->kind == AVRO_DOUBLE ? sizeof(double)
                   : type->kind == AVRO_FLOAT  ? sizeof(float)
                                               : type->kind != AVRO_NULL;

    if (type->kind == AVRO_BYTES && type->logical == AVRO_DECIMAL) {
        hide_write_avro_text(mask, STR_LIT("\0"));
    } else if (type->kind == AVRO_BYTES &&
               avro_logical_of(type)->kind == LOGICAL_BIG_DECIMAL) {
        hide_write_avro_text(mask, STR_LIT("\2\0\0"));
    } else if (type->kind == AVRO_STRING &&
               avro_logical_of(type)->kind == LOGICAL_UUID) {
        hide_write_avro_text(mask, STR_LIT(HIDE_NIL_UUID));
    } else if (mask_has_room(mask, bytes)) {
        memset(writer_take(&mask->out, bytes), 0, bytes);
    }
}

static bool hide_may_enter(const struct avro_type *type,
                           const struct hide_outer *outer)
{
    int depth = 0;

    for (; outer != NULL && outer->type != type; outer = outer->next) {
        depth++;
    }
    return outer == NULL && depth < FORMAT_DEPTH_MAX;
}

/* False: the type has no zero. */
static bool hide_write_avro_zero(struct mask *mask,
                                 const struct avro_type *type,
                                 const struct hide_outer *outer)
{
    const struct hide_outer own = {type, outer};
    size_t begin = writer_total(&mask->out);
    bool is_valid = mask_has_room(mask, 0);

    if (type->kind == AVRO_RECORD) {
        is_valid = is_valid && hide_may_enter(type, outer);
        for (size_t i = 0; is_valid && i < type->count; i++) {
            mask->steps++;
            is_valid = hide_write_avro_zero(mask, type->members[i].type, &own);
        }
        return is_valid;
    }
    if (type->kind != AVRO_UNION) {
        hide_write_plain_zero(mask, type);
        return is_valid && (type->kind != AVRO_ENUM || type->count > 0) &&
               (type->logical != AVRO_DECIMAL ||
                type->count <= AVRO_DECIMAL_BYTES_MAX);
    }
    mask->steps += type->count;
    for (size_t i = hide_find_kind(type, AVRO_NULL).index;
         is_valid && i < type->count; i++) {
        writer_varlong(&mask->out, (int64_t)i);
        if (hide_write_avro_zero(mask, type->members[i].type, outer)) {
            return true;
        }
        mask->steps += writer_total(&mask->out) - begin;
        mask->out.at = mask->out.start + begin;
    }
    return false;
}

static void hide_write_avro_field(struct mask *mask,
                                  const struct avro_type *type,
                                  const struct mask_rule *rule)
{
    struct hide_choice choice = hide_choose(type, rule);

    mask->is_changed = true;
    if (choice.type == NULL) {
        if (!hide_write_avro_zero(mask, type, NULL)) {
            mask_fail(mask, MASK_NO_ZERO);
        }
        return;
    }
    if (type->kind == AVRO_UNION) {
        writer_varlong(&mask->out, (int64_t)choice.index);
    }
    if (choice.type->kind != AVRO_NULL) {
        hide_write_avro_text(mask, rule->text);
    }
}

/* Writes one block without a size, because the old sizes no longer hold. */
static void hide_write_list(struct mask *mask, struct avro_cursor *cursor,
                            const struct avro_type *type,
                            struct mask_place place)
{
    size_t begin = writer_total(&mask->out);
    struct avro_list list = {0};
    uint64_t count = 0;

    while (mask_has_room(mask, 0) && avro_next(cursor, type, &list)) {
        bool is_map = type->kind == AVRO_MAP;
        struct mask_place item =
            is_map ? mask_step(mask, place, list.key) : place;

        if (item.rule != NULL &&
            (str_is_null(item.rule->text) ||
             hide_choose(type->item, item.rule).type == NULL)) {
            mask->is_changed = true;
            avro_skip(cursor, type->item);
            continue;
        }
        if (is_map) {
            hide_write_avro_text(mask, list.key);
        }
        avro_mask_write(mask, cursor, type->item, item);
        count++;
    }
    if (count > 0) {
        mask_patch(mask, begin, 0, count << 1); /* zigzag */
    }
    writer_u8(&mask->out, 0);
}

void avro_mask_write(struct mask *mask, struct avro_cursor *cursor,
                     const struct avro_type *type, struct mask_place place)
{
    const char *begin = cursor->rest.ptr;

    if (place.rule != NULL) {
        avro_skip(cursor, type);
        hide_write_avro_field(mask, type, place.rule);
    } else if (place.count == 0) {
        avro_skip(cursor, type);
        mask_copy(mask, begin, cursor->rest.ptr);
    } else if (type->kind == AVRO_UNION) {
        type = avro_branch(cursor, type);
        mask_copy(mask, begin, cursor->rest.ptr);
        avro_mask_write(mask, cursor, type, place);
    } else if (type->kind == AVRO_RECORD) {
        if (avro_logical_of(type)->kind == LOGICAL_PACKED) {
            mask_fail(mask, MASK_INTO_BYTES);
        }
        for (size_t i = 0; i < type->count && mask_has_room(mask, 0); i++) {
            avro_mask_write(mask, cursor, type->members[i].type,
                            mask_step(mask, place, type->members[i].name));
        }
    } else if (type->item != NULL) {
        hide_write_list(mask, cursor, type, place);
    } else {
        struct format_scalar scalar = avro_scalar(cursor, type);

        if (type->logical == AVRO_PLAIN && type->kind != AVRO_ENUM) {
            mask_check_scalar(mask, scalar.bytes, type->kind == AVRO_STRING);
        }
        mask_copy(mask, begin, cursor->rest.ptr);
    }
}

struct str avro_mask_name_zero(const struct avro_type *type,
                               const struct mask_rule *rule)
{
    static const char *const names[AVRO_UNION + 1] = {
        [AVRO_BOOLEAN] = "false", [AVRO_BYTES] = "empty",
        [AVRO_STRING] = "empty",  [AVRO_RECORD] = "a record of zeros",
        [AVRO_ARRAY] = "empty",   [AVRO_MAP] = "empty"};

    if (hide_choose(type, rule).type != NULL) {
        return STR_NULL;
    }
    if (type->kind == AVRO_UNION && type->count > 0) {
        type = type->members[0].type;
    }
    if (type->kind == AVRO_ENUM && type->count > 0) {
        return type->members[0].name;
    }
    if (avro_logical_of(type)->kind == LOGICAL_UUID) {
        return STR_LIT(HIDE_NIL_UUID);
    }
    return names[type->kind] == NULL || type->logical == AVRO_DECIMAL
               ? STR_LIT("0")
               : str_of(names[type->kind]);
}
