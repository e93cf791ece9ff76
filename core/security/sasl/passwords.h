/* passwords.h - the keys that a login is checked against.
 *
 * An unknown user gets keys too, which match no password. Their salt is the
 * same at each try and on each broker, and its form and the iterations are
 * those of a stored user. So a client cannot tell such a user from a wrong
 * password. Any thread. */
#ifndef SASL_PASSWORDS_H
#define SASL_PASSWORDS_H

#include "base/scram.h"
#include "metadata/state/image.h"

enum { PASSWORDS_MAX = 2 };

/* The password that a connection has logged in with. */
struct password_id {
    enum scram_mechanism mechanism;
    int64_t number; /* 0: none */
};

/* A user's password for one mechanism, and the one that --keep-old has kept.
 * Both have the same salt and iterations. */
struct passwords {
    struct scram_keys keys[PASSWORDS_MAX];
    int64_t numbers[PASSWORDS_MAX]; /* 0: these keys are made up */
};

/* Always fills out. Errors, for the log: ERR_RESOURCE_NOT_FOUND (the user is
 * unknown or has no such password), and those of seal_open_password(). */
enum err passwords_find(const struct image *image, struct str user,
                        enum scram_mechanism mechanism, struct passwords *out,
                        struct why *why);
/* The wall-clock time at which logins with this password end. INT64_MAX: no end
 * is set. */
int64_t passwords_end_ms(const struct image *image, struct str user,
                         struct password_id id);

#endif
