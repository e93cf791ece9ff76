/* logical_core.c - see logical_core.h. */
#include "plugin/format/logical_core.h"

#include "base/date.h"
#include "base/jsonscan.h"
#include <inttypes.h>
#include <stdio.h>

/* The starts of the years 1, 10000, 2000 and 2100, in seconds since 1970. */
#define LOGICAL_FIRST        INT64_C(-62135596800)
#define LOGICAL_END          INT64_C(253402300800)
#define LOGICAL_LIKELY_FIRST INT64_C(946684800)
#define LOGICAL_LIKELY_END   INT64_C(4102444800)

// clang-format off
#define GOOGLE "google.protobuf."
#define WRAPPER(name) GOOGLE name "Value", LOGICAL_WRAPPER, .part = "value"

/* The names of messages have a dot, and those of Avro's types have none. */
const struct logical_type logical_types[] = {
    {.name = ""},
    [LOGICAL_ID_UNKNOWN] = {"", .kind = LOGICAL_UNKNOWN},
    [LOGICAL_ID_DECIMAL] = {"decimal", .kind = LOGICAL_DECIMAL},
    [LOGICAL_ID_DATE] = {"google.type.Date", LOGICAL_DATE, .part = "year"},
    [LOGICAL_ID_TIMESTAMP] = {GOOGLE "Timestamp", LOGICAL_TIMESTAMP,
        .has_zone = true, .unit_ns = LOGICAL_SECOND_NS, .part = "seconds"},
    [LOGICAL_ID_DURATION] = {GOOGLE "Duration", LOGICAL_DURATION,
        .part = "seconds"},
    [LOGICAL_ID_FLOAT_VALUE] = {WRAPPER("Float")},
    [LOGICAL_ID_VARIANT] = {"confluent.type.Variant", .kind = LOGICAL_PACKED},
    {WRAPPER("Double")}, {WRAPPER("Int32")}, {WRAPPER("Int64")},
    {WRAPPER("UInt32")}, {WRAPPER("UInt64")}, {WRAPPER("Bool")},
    {WRAPPER("String"), .text_number = 1},
    {WRAPPER("Bytes"), .text_number = 1},
    {GOOGLE "Any", .kind = LOGICAL_PACKED},
    {GOOGLE "FieldMask", .kind = LOGICAL_FIELD_MASK},
    {GOOGLE "Struct", .kind = LOGICAL_STRUCT},
    {GOOGLE "Value", LOGICAL_VALUE, .text_number = 3},
    {GOOGLE "ListValue", .kind = LOGICAL_LIST},

    {"big-decimal", .kind = LOGICAL_BIG_DECIMAL},
    {"uuid", .kind = LOGICAL_UUID},
    {"variant", .kind = LOGICAL_PACKED},
    {"date", LOGICAL_COUNT, .is_int = true, .unit_ns = LOGICAL_DAY_NS},
    {"time-millis", LOGICAL_TIME_OF_DAY, .is_int = true, .unit_ns = 1000000},
    {"time-micros", LOGICAL_TIME_OF_DAY, .unit_ns = 1000},
    {"timestamp-millis", LOGICAL_COUNT, .has_zone = true, .unit_ns = 1000000},
    {"timestamp-micros", LOGICAL_COUNT, .has_zone = true, .unit_ns = 1000},
    {"timestamp-nanos", LOGICAL_COUNT, .has_zone = true, .unit_ns = 1},
    {"local-timestamp-millis", LOGICAL_COUNT, .unit_ns = 1000000},
    {"local-timestamp-micros", LOGICAL_COUNT, .unit_ns = 1000},
    {"local-timestamp-nanos", LOGICAL_COUNT, .unit_ns = 1},
};
// clang-format on

const size_t logical_types_count = ARRAY_COUNT(logical_types);

static const struct {
    const char *name;
    int64_t ns;
} logical_units[] = {{"seconds", LOGICAL_SECOND_NS},
                     {"milliseconds", 1000000},
                     {"microseconds", 1000},
                     {"nanoseconds", 1}};

static uint8_t logical_find(struct str name, bool is_message)
{
    for (size_t id = LOGICAL_ID_DECIMAL; id < logical_types_count; id++) {
        const char *own = logical_types[id].name;

        if (str_eq(name, str_of(own)) &&
            is_message == (strchr(own, '.') != NULL)) {
            return (uint8_t)id;
        }
    }
    return 0;
}

uint8_t logical_find_avro(struct str name)
{
    uint8_t id = logical_find(name, false);

    return id == 0 ? LOGICAL_ID_UNKNOWN : id;
}

uint8_t logical_find_protobuf(struct str name)
{
    uint8_t id = logical_find(name, true);

    /* A schema's own type of that name is an ordinary message. */
    return id == LOGICAL_ID_DATE ? 0 : id;
}

struct str logical_advise_path(const struct logical_type *type, struct str path,
                               struct arena *arena)
{
    return arena_printf(arena,
                        "\"%.*s\" is a %s, which is read as an object; write "
                        "\"%.*s.%s\"",
                        STR_ARG(path), type->name, STR_ARG(path), type->part);
}

/* A count of days is clamped far outside the years 1 to 9999. */
static struct logical_time logical_split(int64_t count, int64_t unit_ns)
{
    int64_t per_second = LOGICAL_SECOND_NS / unit_ns;
    int64_t rest;

    if (per_second == 0) {
        count = MIN(count, INT32_MAX);
        return (struct logical_time){.seconds = MAX(count, INT32_MIN) *
                                                (unit_ns / LOGICAL_SECOND_NS)};
    }
    rest = count % per_second;
    return (struct logical_time){
        count / per_second - (rest < 0),
        (int32_t)((rest < 0 ? rest + per_second : rest) * unit_ns)};
}

bool logical_is_in_range(const struct logical_type *type, int64_t count)
{
    int64_t seconds = logical_split(count, type->unit_ns).seconds;

    return type->kind == LOGICAL_TIME_OF_DAY
               ? seconds >= 0 && seconds < LOGICAL_DAY_NS / LOGICAL_SECOND_NS
               : seconds >= LOGICAL_FIRST && seconds < LOGICAL_END;
}

const char *logical_guess_unit(const struct logical_type *type, int64_t count)
{
    for (size_t i = 0; i < ARRAY_COUNT(logical_units); i++) {
        int64_t ns = logical_units[i].ns;
        int64_t seconds = logical_split(count, ns).seconds;

        if (type->kind == LOGICAL_TIME_OF_DAY
                ? count >= 0 && count < LOGICAL_DAY_NS / ns
                : seconds >= LOGICAL_LIKELY_FIRST &&
                      seconds < LOGICAL_LIKELY_END) {
            return ns == type->unit_ns ? NULL : logical_units[i].name;
        }
    }
    return NULL;
}

const char *logical_unit_name(const struct logical_type *type)
{
    for (size_t i = 0; i < ARRAY_COUNT(logical_units); i++) {
        if (logical_units[i].ns == type->unit_ns) {
            return logical_units[i].name;
        }
    }
    return "days";
}

static bool logical_read_part(struct str json, const char *name, int64_t *out)
{
    return str_to_i64(jsonscan_get(json, str_of(name)).text, out);
}

static bool logical_read_date(struct str json, struct logical_time *out)
{
    int64_t year;
    int64_t month;
    int64_t day;
    struct date date;
    char text[64];

    if (!logical_read_part(json, "year", &year) || year == 0 ||
        !logical_read_part(json, "month", &month) ||
        !logical_read_part(json, "day", &day)) {
        return false;
    }
    snprintf(text, sizeof(text), "%04" PRId64 "-%02" PRId64 "-%02" PRId64, year,
             month, day);
    if (!date_parse(text, &date)) {
        return false;
    }
    *out = (struct logical_time){.seconds = date.ms / 1000};
    return true;
}

bool logical_read_time(const struct logical_type *type, struct str json,
                       struct logical_time *out)
{
    int64_t number;

    if (type->kind == LOGICAL_DATE) {
        return logical_read_date(json, out);
    }
    if (type->kind == LOGICAL_TIMESTAMP) {
        if (!logical_read_part(json, "nanos", &number) || number < 0 ||
            number >= LOGICAL_SECOND_NS) {
            return false;
        }
        out->nanos = (int32_t)number;
        return logical_read_part(json, "seconds", &out->seconds);
    }
    if (type->unit_ns == 0 || !str_to_i64(json, &number)) {
        return false;
    }
    *out = logical_split(number, type->unit_ns);
    return true;
}
