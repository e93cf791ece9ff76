/* libraries.h - shared libraries that are loaded at their first call.
 *
 * OpenSSL, cjose, Snappy and libedit take longer to load than most commands
 * take to run. So on x86-64 the program is linked with stubs in their place
 * (scripts/make/stubs). Callers use the libraries' own headers, as usual. If a
 * call cannot load its library, the process says so and ends. Any thread. */
#ifndef BASE_LIBRARIES_H
#define BASE_LIBRARIES_H

#include "base/base.h"

struct library_function {
    void *_Atomic address; /* to which its stub jumps */
    const char *library;
    const char *name;
};

/* For a stub's first call. Stores the function's address, and returns it. */
void *libraries_find(struct library_function *function);
/* Loads all of them now. Later the process may lack descriptors or memory, a
 * deadline may run, or an upgrade may have replaced their files. A failure is
 * only logged. */
void libraries_load(void);

#endif
