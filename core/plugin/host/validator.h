/* validator.h - lets the encoder check JSON against a registered JSON Schema,
 * with the built-in Lua libraries of the serializer `schema`. One thread. */
#ifndef PLUGIN_VALIDATOR_H
#define PLUGIN_VALIDATOR_H

#include "plugin/format/encoder.h"

struct lua_State;
struct validator;

/* Provides TM_SCHEMA_VALIDATOR in a state whose globals no script has changed
 * yet. The libraries are loaded at its first call. MAY_LJMP. */
void validator_install(struct lua_State *lua);

/* For callers without a Lua state. */
struct validator *validator_open(void);
/* validator: NULL is accepted. */
void validator_close(struct validator *validator);
/* An encoder's `prepare`; arg is the validator. Errors: ERR_INVALID, ERR_LIMIT.
 */
MUST_USE enum err validator_prepare(void *arg, const struct registry *registry,
                                    const struct registry_schema *schema,
                                    struct encoder_value *value,
                                    struct why *why);

#endif
