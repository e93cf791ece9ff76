/* watchdog.h - interrupts a script that takes too long, at no cost to one that
 * does not.
 *
 * A thread that runs a script says when it wants to check its time. Nothing in
 * the script counts: one other thread sleeps until the earliest of these times,
 * and sends SIGUSR2 to a thread that is due.
 * If the script is late, it gets an error between two instructions (vm.c).
 *
 * Any thread. */
#ifndef SCRIPT_WATCHDOG_H
#define SCRIPT_WATCHDOG_H

#include <stdint.h>

/* This thread's processor time so far. Costs a system call. */
int64_t watchdog_cpu_ns(void);
/* The monotonic clock, which usually needs no system call. */
int64_t watchdog_now_ns(void);
/* The processor time, with at most one system call in 0.1 ms. It can be that
 * much ahead. */
int64_t watchdog_guess_cpu_ns(int64_t now_ns);
/* Calls interrupt(arg) on this thread, from a signal handler, after delay_ns of
 * real time and each millisecond from then on. It can also come too early. One
 * call at a time for each thread. */
void watchdog_begin(int64_t now_ns, int64_t delay_ns,
                    void (*interrupt)(void *arg), void *arg);
/* No interrupt comes any more. */
void watchdog_end(void);
/* Between these calls, the host prepares data for a script, and may block:
 * no interrupt comes, and watchdog_cpu_ns() does not count the time. */
void watchdog_pause(void);
void watchdog_resume(void);

#endif
