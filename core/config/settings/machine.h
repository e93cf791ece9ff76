/* machine.h - what the machine gives this process. */
#ifndef SETTINGS_MACHINE_H
#define SETTINGS_MACHINE_H

#include <stdint.h>

/* The bytes of memory that this process may use: the smallest of the machine's
 * own memory, the limits of the process (ulimit -v and -d), and those of its
 * control groups and all groups above them, which is how containers and systemd
 * (MemoryMax=, MemoryHigh=) limit a service.
 *
 * root: the folder that holds proc/ and sys/; "" is the system's own. */
uint64_t machine_memory_bytes(const char *root);
/* The limit of the control groups alone; UINT64_MAX: they have none below the
 * machine's memory. */
uint64_t machine_container_bytes(const char *root);
/* The processors that it may use: those that it may run on, or fewer if a
 * control group has a quota (docker run --cpus, CPUQuota=). */
unsigned machine_cpus(const char *root);

#endif
