/* signals.c - see signals.h. */
#include "server/broker/signals.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

/* Whether this session has a terminal that is still open. */
static bool signals_has_terminal(void)
{
    int fd = open("/dev/tty", O_RDONLY | O_NOCTTY | O_CLOEXEC);

    if (fd >= 0) {
        close(fd);
    }
    return fd >= 0;
}

/* Unless somebody handles it already: settings with plugins were read, and it
 * ends a plugin that takes too long (plugin/lua/watchdog.c). */
static void signals_ignore_usr2(void)
{
    struct sigaction now;

    if (sigaction(SIGUSR2, NULL, &now) == 0 && now.sa_handler == SIG_DFL) {
        (void)signal(SIGUSR2, SIG_IGN);
    }
}

void signals_prepare(struct signals *signals)
{
    signals->has_terminal = signals_has_terminal();
    signals->has_nohup = signal(SIGHUP, SIG_IGN) == SIG_IGN;
    (void)signal(SIGUSR1, SIG_IGN);
    signals_ignore_usr2();
    (void)signal(SIGXFSZ, SIG_IGN);
}

void signals_restore(const struct signals *signals)
{
    /* exec() keeps an ignored signal, and resets a handled one. */
    if (signals->has_nohup) {
        (void)signal(SIGHUP, SIG_IGN);
    }
}

bool signals_lost_terminal(const struct signals *signals)
{
    return signals->has_terminal && !signals->has_nohup &&
           !signals_has_terminal();
}

void signals_block(void)
{
    sigset_t mask;

    sigemptyset(&mask);
    sigaddset(&mask, SIGHUP);
    sigaddset(&mask, SIGUSR1);
    (void)pthread_sigmask(SIG_BLOCK, &mask, NULL);
}
