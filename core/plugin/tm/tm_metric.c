/* tm_metric.c - tm.metric: numbers that the plugin counts, for the operator.
 *
 * Labels often come from records. Where there are too many of them, they are
 * counted together: an error would send the record elsewhere. */
#include "plugin/tm/tm.h"

#include "base/must.h"
#include "base/text.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/tm_shared.h"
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

/* Pushes the value with U+FFFD for each NUL and each byte that is not UTF-8.
 * /metrics cannot show these, so values that differ only in them must count as
 * one series. MAY_LJMP. */
static struct str tm_metric_clean(lua_State *lua, struct str value)
{
    luaL_Buffer clean;

    luaL_buffinit(lua, &clean);
    for (size_t i = 0; i < MIN(value.len, TM_LABELS_BYTES_MAX);) {
        size_t bytes = text_character(str_sub(value.ptr + i, value.len - i));

        if (bytes == 0 || value.ptr[i] == '\0') {
            luaL_addstring(&clean, "\xef\xbf\xbd");
        } else {
            luaL_addlstring(&clean, value.ptr + i, bytes);
        }
        i += MAX(bytes, 1);
    }
    luaL_pushresult(&clean);
    return tm_check_str(lua, -1);
}

/* Adds a label to the output. Prometheus takes an empty label for no label, so
 * that is left out. MAY_LJMP. */
static void tm_metric_add_label(lua_State *lua, struct str name)
{
    int top = lua_gettop(lua);
    struct str value;

    lua_pushlstring(lua, name.ptr, name.len);
    lua_rawget(lua, 3);
    value = tm_check_str(lua, -1);
    if (!text_is_utf8(value) || memchr(value.ptr, '\0', value.len) != NULL) {
        value = tm_metric_clean(lua, value);
    }
    if (value.len > 0) {
        tm_out_add(lua, str_of(tm_host_of(lua)->out.bytes == 0 ? "{" : ","));
        tm_out_add(lua, name);
        tm_out_add(lua, STR_LIT("="));
        luajson_encode_text(lua, value);
    }
    lua_settop(lua, top);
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
        tm_metric_add_label(lua, names[i]);
    }
    tm_out_add(lua, str_of(tm_host_of(lua)->out.bytes > 0 ? "}" : ""));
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

static const struct tm_function metric_functions[] = {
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
    .functions = metric_functions,
    .count = ARRAY_COUNT(metric_functions),
};
