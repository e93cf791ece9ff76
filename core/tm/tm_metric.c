/* tm_metric.c - tm.metric: numbers that the plugin counts, for the operator.
 *
 * Labels often come from records. Where there are too many of them, they are
 * counted together: an error would send the record elsewhere. */
#include "tm/tm.h"

#include "base/must.h"
#include "tm/luajson.h"
#include "tm/tm_shared.h"
#include <ctype.h>
#include <lauxlib.h>
#include <math.h>

enum { TM_METRIC_BYTES_MAX = 100, TM_LABELS_BYTES_MAX = 1024 };

/* Whether monitoring takes it as a name of a metric or a label. */
static bool tm_metric_is_name(struct str name)
{
    bool is_good = name.len > 0 && name.len <= TM_METRIC_BYTES_MAX &&
                   !isdigit((unsigned char)name.ptr[0]);

    for (size_t i = 0; i < name.len; i++) {
        is_good = is_good && (unsigned char)name.ptr[i] < 0x80 &&
                  (isalnum((unsigned char)name.ptr[i]) || name.ptr[i] == '_');
    }
    return is_good;
}

/* The table of labels at 3 as {region="eu"}, in the output of tm; "": none.
 * MAY_LJMP. */
static struct str tm_metric_labels(lua_State *lua)
{
    const struct str *names = NULL;
    size_t count = 0;

    tm_out_begin(lua);
    if (!lua_isnoneornil(lua, 3)) {
        luaL_checktype(lua, 3, LUA_TTABLE);
        arena_reset(&tm_host_of(lua)->scratch);
        names = luajson_names(lua, 3, &count);
    }
    for (size_t i = 0; i < count; i++) {
        luaL_argcheck(lua, tm_metric_is_name(names[i]), 3,
                      "a label has letters, digits and \"_\"");
        tm_out_add(lua, i == 0 ? STR_LIT("{") : STR_LIT(","));
        tm_out_add(lua, names[i]);
        tm_out_add(lua, STR_LIT("="));
        lua_pushlstring(lua, names[i].ptr, names[i].len);
        lua_rawget(lua, 3);
        luajson_encode_text(lua, tm_check_str(lua, -1));
        lua_pop(lua, 1);
    }
    tm_out_add(lua, count > 0 ? STR_LIT("}") : STR_LIT(""));
    if (tm_host_of(lua)->out.bytes > TM_LABELS_BYTES_MAX) {
        return TM_LABELS_OTHER;
    }
    return str_sub(tm_host_of(lua)->out.ptr, tm_host_of(lua)->out.bytes);
}

static int tm_metric_set(lua_State *lua, enum tm_series_kind kind,
                         double number)
{
    struct tm_shared *shared = tm_host_of(lua)->shared;
    struct str name = tm_check_str(lua, 1);
    struct str labels;
    struct tm_series *series;

    luaL_argcheck(lua, tm_metric_is_name(name), 1,
                  "expected letters, digits and \"_\"");
    luaL_argcheck(lua, isfinite(number), 2, "expected a number that is one");
    labels = tm_metric_labels(lua);
    must(pthread_mutex_lock(&shared->lock) == 0);
    series = tm_shared_series(shared, kind, name, labels);
    if (series != NULL) {
        series->value = kind == TM_GAUGE ? number : series->value + number;
        series->count++;
    }
    must(pthread_mutex_unlock(&shared->lock) == 0);
    if (series == NULL) {
        return luaL_error(lua,
                          "\"%s\" is a metric of another kind, or there are "
                          "more than %d names",
                          name.ptr, TM_SERIES_NAMES_MAX);
    }
    return 0;
}

static int tm_metric_count(lua_State *lua)
{
    double number = luaL_optnumber(lua, 2, 1);

    luaL_argcheck(lua, number >= 0, 2, "a counter only grows");
    return tm_metric_set(lua, TM_COUNTER, number);
}

static int tm_metric_gauge(lua_State *lua)
{
    return tm_metric_set(lua, TM_GAUGE, luaL_checknumber(lua, 2));
}

static int tm_metric_observe(lua_State *lua)
{
    return tm_metric_set(lua, TM_SUMMARY, luaL_checknumber(lua, 2));
}

static const struct tm_function functions[] = {
    {"count", tm_metric_count,
     "(name: string, n?: number, labels?: table<string, string>)",
     "Adds to a counter: 1, where n is not given."},
    {"gauge", tm_metric_gauge,
     "(name: string, value: number, labels?: table<string, string>)",
     "Sets a number that goes up and down."},
    {"observe", tm_metric_observe,
     "(name: string, value: number, labels?: table<string, string>)",
     "Adds a measurement to a sum, and counts it."},
};

const struct tm_module tm_metric = {
    .name = "metric",
    .sentence = "Metrics: at most 64 names, each with 64 sets "
                "of labels. Further sets count as {other=\"true\"}.",
    .functions = functions,
    .count = ARRAY_COUNT(functions),
};
