/* console.h - the server of the web console: its files, its logins, and the
 * verbs of admin.sock for a browser.
 *
 * It costs nothing until it listens. Everything here belongs to the control
 * loop. */
#ifndef CONSOLE_CONSOLE_H
#define CONSOLE_CONSOLE_H

#include "server/admin/admin.h"
#include "io/http/http_server.h"

struct settings_listener;

struct console_options {
    struct loop *loop;
    /* Answers /metrics or /health on a declared listener. */
    void (*monitor)(void *arg, struct http_conn *conn, struct str path);
    /* Once: the broker serves its clients, and a console listens. */
    void (*started)(void *arg);
    void *arg;
};

/* console.link */
extern const struct admin_verb console_verbs[];

/* False: the libraries were missing when this program was built. */
bool console_is_built(void);

/* options: copied. Nothing listens yet. */
struct console *console_open(const struct console_options *options);
/* Listens; until console_serve(), calls are told that the broker starts.
 * listener, tls: borrowed. Errors: those of port_listen(). */
MUST_USE enum err console_listen(struct console *console,
                                 const struct settings_listener *listener,
                                 const struct port_listen *port,
                                 struct tls_server *tls, uint16_t *bound_port,
                                 struct why *why);
/* Takes logins and calls from here on. All is borrowed until console_close() is
 * done. admin: NULL is accepted. counts: those of the control loop. */
void console_serve(struct console *console, struct admin *admin,
                   const struct admin_options *verbs,
                   struct request_counts *counts);
/* The broker stops: new calls are refused. */
void console_stop(struct console *console);
/* Ends the calls, and closes the listeners. done: perhaps at once. */
void console_close(struct console *console, void (*done)(void *arg), void *arg);
/* After admin.sock is closed, because console.link uses the struct. */
void console_free(struct console *console);

#endif
