/* protobuf_standard_core.c - see protobuf_standard_core.h.
 *
 * All these files are proto3. test_standard_types.py compares the tables with
 * the descriptors of googleapis-common-protos and confluent-kafka. */
#include "plugin/format/protobuf_standard_core.h"

#include "plugin/format/protobuf_schema_core.h"

// clang-format off
#define NAME(text) {(text), sizeof(text) - 1}
#define VALUE(n, text) {.name = NAME(text), .number = (n), .position = (n)}
#define FIELD(n, text, ...) \
    {.name = NAME(text), .number = (n), .position = (n) - 1, \
     .kind = PROTOBUF_##__VA_ARGS__}
#define CHILD(n, text, ...) \
    FIELD(n, text, MESSAGE, .has_presence = true, .type = &__VA_ARGS__)
#define TYPE(text, ...) \
    .name = NAME(text), .fields = (struct protobuf_field[]){__VA_ARGS__}, \
    .count = sizeof((struct protobuf_field[]){__VA_ARGS__}) / \
             sizeof(struct protobuf_field)

/* The members of a oneof share the address of its name. */
static const char time_offset[] = "time_offset";
static const char phone_kind[] = "kind";

/* The types that others refer to. They come first in the table. */
enum {
    DECIMAL, DECIMAL_TEXT, DURATION, TIMESTAMP, FLOAT_VALUE, TIME_ZONE,
    SHORT_CODE, PARAMS, RULE,
};

static const struct protobuf_type types[] = {
    [DECIMAL] = {.logical_id = LOGICAL_ID_DECIMAL,
        TYPE("confluent.type.Decimal",
        FIELD(1, "value", BYTES), FIELD(2, "precision", UINT32),
        FIELD(3, "scale", INT32))},
    [DECIMAL_TEXT] = {TYPE("google.type.Decimal", FIELD(1, "value", STRING))},
    [DURATION] = {.logical_id = LOGICAL_ID_DURATION,
        TYPE("google.protobuf.Duration",
        FIELD(1, "seconds", INT64), FIELD(2, "nanos", INT32))},
    [TIMESTAMP] = {.logical_id = LOGICAL_ID_TIMESTAMP,
        TYPE("google.protobuf.Timestamp",
        FIELD(1, "seconds", INT64), FIELD(2, "nanos", INT32))},
    [FLOAT_VALUE] = {.logical_id = LOGICAL_ID_FLOAT_VALUE,
        TYPE("google.protobuf.FloatValue",
        FIELD(1, "value", FLOAT))},
    [TIME_ZONE] = {TYPE("google.type.TimeZone",
        FIELD(1, "id", STRING), FIELD(2, "version", STRING))},
    [SHORT_CODE] = {TYPE("google.type.PhoneNumber.ShortCode",
        FIELD(1, "region_code", STRING), FIELD(2, "number", STRING))},
    [PARAMS] = {.is_map_entry = true, TYPE("confluent.Meta.ParamsEntry",
        FIELD(1, "key", STRING), FIELD(2, "value", STRING))},
    [RULE] = {TYPE("confluent.Rule",
        FIELD(1, "name", STRING), FIELD(2, "doc", STRING),
        FIELD(3, "expr", STRING), FIELD(4, "sql", STRING))},
    {TYPE("confluent.Meta",
        FIELD(1, "doc", STRING),
        CHILD(2, "params", types[PARAMS], .is_repeated = true),
        FIELD(3, "tags", STRING, .is_repeated = true),
        CHILD(4, "rules", types[RULE], .is_repeated = true))},
    {.logical_id = LOGICAL_ID_VARIANT, TYPE("confluent.type.Variant",
        FIELD(1, "metadata", BYTES), FIELD(2, "value", BYTES))},
    {.is_enum = true, TYPE("google.type.CalendarPeriod",
        VALUE(0, "CALENDAR_PERIOD_UNSPECIFIED"), VALUE(1, "DAY"),
        VALUE(2, "WEEK"), VALUE(3, "FORTNIGHT"), VALUE(4, "MONTH"),
        VALUE(5, "QUARTER"), VALUE(6, "HALF"), VALUE(7, "YEAR"))},
    {TYPE("google.type.Color",
        FIELD(1, "red", FLOAT), FIELD(2, "green", FLOAT),
        FIELD(3, "blue", FLOAT), CHILD(4, "alpha", types[FLOAT_VALUE]))},
    {.logical_id = LOGICAL_ID_DATE, TYPE("google.type.Date",
        FIELD(1, "year", INT32), FIELD(2, "month", INT32),
        FIELD(3, "day", INT32))},
    {.oneofs_count = 1, TYPE("google.type.DateTime",
        FIELD(1, "year", INT32), FIELD(2, "month", INT32),
        FIELD(3, "day", INT32), FIELD(4, "hours", INT32),
        FIELD(5, "minutes", INT32), FIELD(6, "seconds", INT32),
        FIELD(7, "nanos", INT32),
        CHILD(8, "utc_offset", types[DURATION], .oneof = NAME(time_offset)),
        CHILD(9, "time_zone", types[TIME_ZONE], .oneof = NAME(time_offset)))},
    {.is_enum = true, TYPE("google.type.DayOfWeek",
        VALUE(0, "DAY_OF_WEEK_UNSPECIFIED"), VALUE(1, "MONDAY"),
        VALUE(2, "TUESDAY"), VALUE(3, "WEDNESDAY"), VALUE(4, "THURSDAY"),
        VALUE(5, "FRIDAY"), VALUE(6, "SATURDAY"), VALUE(7, "SUNDAY"))},
    {TYPE("google.type.Expr",
        FIELD(1, "expression", STRING), FIELD(2, "title", STRING),
        FIELD(3, "description", STRING), FIELD(4, "location", STRING))},
    {TYPE("google.type.Fraction",
        FIELD(1, "numerator", INT64), FIELD(2, "denominator", INT64))},
    {TYPE("google.type.Interval",
        CHILD(1, "start_time", types[TIMESTAMP]),
        CHILD(2, "end_time", types[TIMESTAMP]))},
    {TYPE("google.type.LatLng",
        FIELD(1, "latitude", DOUBLE), FIELD(2, "longitude", DOUBLE))},
    {TYPE("google.type.LocalizedText",
        FIELD(1, "text", STRING), FIELD(2, "language_code", STRING))},
    {TYPE("google.type.Money",
        FIELD(1, "currency_code", STRING), FIELD(2, "units", INT64),
        FIELD(3, "nanos", INT32))},
    {.is_enum = true, TYPE("google.type.Month",
        VALUE(0, "MONTH_UNSPECIFIED"), VALUE(1, "JANUARY"),
        VALUE(2, "FEBRUARY"), VALUE(3, "MARCH"), VALUE(4, "APRIL"),
        VALUE(5, "MAY"), VALUE(6, "JUNE"), VALUE(7, "JULY"), VALUE(8, "AUGUST"),
        VALUE(9, "SEPTEMBER"), VALUE(10, "OCTOBER"), VALUE(11, "NOVEMBER"),
        VALUE(12, "DECEMBER"))},
    {.oneofs_count = 1, TYPE("google.type.PhoneNumber",
        FIELD(1, "e164_number", STRING, .has_presence = true,
              .oneof = NAME(phone_kind)),
        CHILD(2, "short_code", types[SHORT_CODE], .oneof = NAME(phone_kind)),
        FIELD(3, "extension", STRING))},
    {TYPE("google.type.PostalAddress",
        FIELD(1, "revision", INT32), FIELD(2, "region_code", STRING),
        FIELD(3, "language_code", STRING), FIELD(4, "postal_code", STRING),
        FIELD(5, "sorting_code", STRING),
        FIELD(6, "administrative_area", STRING), FIELD(7, "locality", STRING),
        FIELD(8, "sublocality", STRING),
        FIELD(9, "address_lines", STRING, .is_repeated = true),
        FIELD(10, "recipients", STRING, .is_repeated = true),
        FIELD(11, "organization", STRING))},
    {TYPE("google.type.Quaternion",
        FIELD(1, "x", DOUBLE), FIELD(2, "y", DOUBLE), FIELD(3, "z", DOUBLE),
        FIELD(4, "w", DOUBLE))},
    {TYPE("google.type.TimeOfDay",
        FIELD(1, "hours", INT32), FIELD(2, "minutes", INT32),
        FIELD(3, "seconds", INT32), FIELD(4, "nanos", INT32))},
};
// clang-format on

const struct protobuf_type *
protobuf_standard_find(const struct protobuf_field *field)
{
    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        enum protobuf_kind kind =
            types[i].is_enum ? PROTOBUF_ENUM : PROTOBUF_MESSAGE;

        /* A schema that was sent as text does not know the kind. */
        if ((field->kind == kind || field->kind == PROTOBUF_UNDEFINED) &&
            str_eq(field->type_name, types[i].name)) {
            return &types[i];
        }
    }
    return NULL;
}

bool protobuf_is_standard(const struct protobuf_type *type)
{
    return (uintptr_t)type - (uintptr_t)types < sizeof(types);
}

bool protobuf_is_decimal_text(const struct protobuf_field *field)
{
    return field == types[DECIMAL_TEXT].fields;
}
