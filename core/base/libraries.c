/* libraries.c - see libraries.h. */
#include "base/libraries.h"

#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

/* Ends with a null name. A program without stubs does not have it. */
extern struct library_function library_functions[] __attribute__((weak));

void *libraries_find(struct library_function *function)
{
    int number = errno;
    void *library = dlopen(function->library, RTLD_NOW);
    void *address = library == NULL ? NULL : dlsym(library, function->name);

    if (address == NULL) {
        (void)fprintf(stderr,
                      "tidemark: cannot load a library: %s; install the "
                      "package that has %s\n",
                      dlerror(), function->library);
        _exit(1);
    }
    function->address = address;
    errno = number;
    return address;
}

static void libraries_find_all(void)
{
    for (struct library_function *function = library_functions;
         function != NULL && function->name != NULL; function++) {
        (void)libraries_find(function);
    }
}

void libraries_load(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, libraries_find_all);
}
