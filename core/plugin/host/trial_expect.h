/* trial_expect.h - what a test file expects: t.ok, t.eq, t.one_of. Only for
 * files of plugin/host/. */
#ifndef PLUGIN_TRIAL_EXPECT_H
#define PLUGIN_TRIAL_EXPECT_H

#include "plugin/tm/tm.h"

/* All functions of t, up to one without a name (trial.c). */
extern const struct tm_function trial_functions[];

/* t.ok(value [, message]): neither nil nor false; gives the value. */
int trial_expect_ok(lua_State *lua);
/* t.eq(got, wanted [, message]): equal, tables by what is in them. */
int trial_expect_eq(lua_State *lua);
/* t.one_of(got, list [, message]) */
int trial_expect_one_of(lua_State *lua);

#endif
