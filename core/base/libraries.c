/* libraries.c - see libraries.h. */
#include "base/libraries.h"

#include "base/trace.h"
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

/* Ends with a null name. A program without stubs does not have it. */
extern struct library_function library_functions[] __attribute__((weak));

/* False: it has logged why not. */
static bool libraries_resolve(struct library_function *function,
                              enum trace_level level)
{
    void *library = dlopen(function->library, RTLD_NOW);
    void *address = library == NULL ? NULL : dlsym(library, function->name);

    if (address == NULL) {
        trace(level,
              "cannot load a library: %s; if it is missing or damaged, install "
              "the package that has %s",
              dlerror(), function->library);
        return false;
    }
    function->address = address;
    return true;
}

void *libraries_find(struct library_function *function)
{
    int number = errno;

    if (!libraries_resolve(function, TRACE_ERROR)) {
        _exit(1);
    }
    errno = number;
    return function->address;
}

static void libraries_find_all(void)
{
    const char *failed = "";

    for (struct library_function *function = library_functions;
         function != NULL && function->name != NULL; function++) {
        if (strcmp(function->library, failed) != 0 &&
            !libraries_resolve(function, TRACE_WARN)) {
            failed = function->library;
        }
    }
}

void libraries_load(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, libraries_find_all);
}
