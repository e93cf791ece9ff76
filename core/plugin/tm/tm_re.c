/* tm_re.c - tm.re: Lua's patterns; and tm.glob. */
#include "plugin/tm/tm.h"

#include "plugin/lua/pattern.h"
#include "plugin/lua/vm.h"
#include <lauxlib.h>

static int tm_re_escape(lua_State *lua)
{
    struct str text = tm_check_str(lua, 1);

    tm_out_begin(lua);
    for (size_t i = 0; i < text.len; i++) {
        char c = text.ptr[i];

        if (c != '\0' && strchr("^$()%.[]*+-?", c) != NULL) {
            tm_out_add(lua, STR_LIT("%"));
        }
        *tm_out_room(lua, 1) = c;
    }
    tm_out_push(lua);
    return 1;
}

static const struct tm_function re_functions[] = {
    {"find", pattern_find,
     "(text: string, pattern: string, init?: integer, plain?: boolean): "
     "integer?, integer?, string?",
     "string.find: where the pattern is, and what its brackets hold."},
    {"match", pattern_match,
     "(text: string, pattern: string, init?: integer): string?, string?",
     "string.match: what the pattern's brackets hold, or all of it."},
    {"gmatch", pattern_gmatch,
     "(text: string, pattern: string): fun(): string, string",
     "string.gmatch: goes over all places where the pattern is."},
    {"gsub", pattern_gsub,
     "(text: string, pattern: string, replacement: string|table|function, n?: "
     "integer): string, integer",
     "string.gsub: the text with the pattern replaced, and how often."},
    {"escape", tm_re_escape, "(text: string): string",
     "A pattern that matches this text and nothing else."},
};

const struct tm_module tm_re = {
    .name = "re",
    .sentence = "Lua patterns, as in the string library.",
    .functions = re_functions,
    .count = ARRAY_COUNT(re_functions),
};

/* "*" stands for any text, "?" for one byte. Where the text does not fit, the
 * last "*" takes one byte more: the ones before it need not be tried again. */
static int tm_glob_match(lua_State *lua)
{
    struct str pattern = tm_check_str(lua, 1);
    struct str text = tm_check_str(lua, 2);
    size_t star = SIZE_MAX; /* behind the last "*" */
    size_t taken = 0;       /* where its text ends */
    size_t at = 0;
    size_t p = 0;

    for (unsigned steps = 1; at < text.len; steps++) {
        if (steps % 1024 == 0) {
            vm_check_deadline(lua);
        }
        if (p < pattern.len && pattern.ptr[p] == '*') {
            star = ++p;
            taken = at;
        } else if (p < pattern.len &&
                   (pattern.ptr[p] == '?' || pattern.ptr[p] == text.ptr[at])) {
            p++;
            at++;
        } else if (star != SIZE_MAX) {
            p = star;
            at = ++taken;
        } else {
            break;
        }
    }
    while (p < pattern.len && pattern.ptr[p] == '*') {
        p++;
    }
    lua_pushboolean(lua, at == text.len && p == pattern.len);
    return 1;
}

static const struct tm_function own_functions[] = {
    {"glob", tm_glob_match, "(pattern: string, text: string): boolean",
     "Whether all of the text fits: \"*\" is any text, \"?\" any byte."},
};

const struct tm_module tm_own = {
    .name = "",
    .sentence = "The plugin library: see plugins/LIBRARY.md.",
    .functions = own_functions,
    .count = ARRAY_COUNT(own_functions),
};
