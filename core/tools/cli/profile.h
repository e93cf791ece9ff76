/* profile.h - which saved cluster and login a command uses.
 *
 * The first rule that applies decides:
 * 1. --profile NAME. With --server too, its login goes to that server. With
 *    --data it is misuse.
 * 2. --data: no profile.
 * 3. The default profile: TIDEMARK_PROFILE, else that of `profile use`. With
 *    --server it counts only if it lists all of these servers, so its login
 *    never goes to another cluster by accident.
 *
 * If the broker of the config runs, a script may mean that broker rather than
 * the profile of `profile use`. The command then names the profile even without
 * a terminal, and refuses --yes. */
#ifndef CLI_PROFILE_H
#define CLI_PROFILE_H

#include "base/args.h"
#include "tools/client/client.h"

struct profile {
    const char *name;
    const char *servers; /* as client_open() takes them */
    struct credentials credentials;
};

/* out: in the arena of args, with --server as its servers if that was given;
 * NULL if the command uses no profile.
 * Returns ARGS_DONE, or the exit code after it has printed the reason. */
MUST_USE int profile_choose(const struct args *args,
                            const struct profile **out);
/* The same for a command whose --config names a broker on this machine. That
 * option then comes before the default profile, as --data does. */
MUST_USE int profile_choose_unless_config(const struct args *args,
                                          const struct profile **out);

/* Opens a client with the servers and credentials of the profile, which must
 * outlive it. Ctrl-C stops it. Errors: those of client_open(). */
MUST_USE enum err profile_connect(const struct profile *profile,
                                  struct client **out, struct why *why);

#endif
