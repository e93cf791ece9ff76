/* installed.h - what `make install` puts beside this program.
 *
 * The program is PREFIX/bin/tidemark, and PREFIX/share/tidemark holds the
 * plugins that come with it. The config of the service is
 * /etc/tidemark/config.lua where PREFIX is /usr or /usr/local, else
 * PREFIX/etc/tidemark/config.lua. All is found from where the program is, so
 * that an installed tree can be moved. A program that runs where it was built,
 * or was copied without its folder in share, is not installed.
 *
 * Any thread. */
#ifndef RUN_INSTALLED_H
#define RUN_INSTALLED_H

#include "base/base.h"

struct installed {
    const char *plugins; /* a folder */
    const char *config;  /* a file, which may have been removed */
};

/* Of this program; NULL: it is not installed. The first call decides, since an
 * upgrade replaces the program's file while it runs. */
const struct installed *installed_find(void);

/* Of a program with this path, from mem_. False: its path does not end in
 * /bin/NAME. */
MUST_USE bool installed_paths(const char *program, char **plugins,
                              char **config);

#endif
