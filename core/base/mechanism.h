/* mechanism.h - the SASL mechanisms, for settings, logins and the client. */
#ifndef BASE_MECHANISM_H
#define BASE_MECHANISM_H

#include "base/str.h"

enum mechanism {
    MECHANISM_SCRAM_SHA_256,
    MECHANISM_SCRAM_SHA_512,
    MECHANISM_PLAIN,
    MECHANISM_OAUTHBEARER,
    MECHANISM_COUNT,
};

/* A set of mechanisms is a uint32_t of these bits. */
#define MECHANISM_BIT(mechanism) (UINT32_C(1) << (mechanism))

/* "SCRAM-SHA-256". */
static inline const char *mechanism_name(enum mechanism mechanism)
{
    static const char *const names[MECHANISM_COUNT] = {
        "SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"};

    return names[mechanism];
}

/* The same for reports of logins, where MECHANISM_COUNT is a certificate. */
static inline const char *mechanism_login_name(enum mechanism mechanism)
{
    return mechanism == MECHANISM_COUNT ? "certificate"
                                        : mechanism_name(mechanism);
}

/* MECHANISM_COUNT: the name is unknown. */
static inline enum mechanism mechanism_find(struct str name)
{
    int at = 0;

    while (at < MECHANISM_COUNT &&
           !str_eq(name, str_of(mechanism_name((enum mechanism)at)))) {
        at++;
    }
    return (enum mechanism)at;
}

#endif
