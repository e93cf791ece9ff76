/* local_address.c - the address of a Unix socket in a folder. */
#include "io/net/local_address.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum err local_address_open(const char *folder, const char *name,
                            struct local_address *out, struct why *why)
{
    char *path = out->address.sun_path;
    size_t room = sizeof(out->address.sun_path);

    *out =
        (struct local_address){.address.sun_family = AF_UNIX, .folder_fd = -1};
    if ((size_t)snprintf(path, room, "%s/%s", folder, name) < room) {
        return ERR_NONE;
    }
    out->folder_fd = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (out->folder_fd < 0) {
        return why_set(why,
                       errno == ENOENT   ? ERR_NOT_FOUND
                       : errno == EACCES ? ERR_DENIED
                                         : ERR_SYSTEM,
                       "could not open folder \"%s\": %s", folder,
                       strerror(errno));
    }
    snprintf(path, room, "/proc/self/fd/%d/%s", out->folder_fd, name);
    return ERR_NONE;
}

void local_address_close(struct local_address *address)
{
    if (address->folder_fd >= 0) {
        close(address->folder_fd);
        address->folder_fd = -1;
    }
}
