/* store_driver.c - calls io/store for the tests of this folder.
 *
 *   store_driver KEY=VALUE...     the keys of `tier`; role is a number
 *
 * Each line of the input is a command, with tabs between its words:
 *
 *   put NAME FILE [BYTES]  BYTES: the body fails from there on
 *   get NAME FILE          the sink fails if the file cannot be written
 *   range NAME FILE POSITION BYTES
 *   delete NAME
 *   crowd NAME             16 threads write, read and delete below NAME
 *   cancel MS              cancels the store after this time
 *
 * Each gets a line with the error, its code and its text. */
#include "io/store/store.h"

#include "base/mem.h"
#include "base/must.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { WORDS_MAX = 5, THREADS = 16, ROUNDS = 10, PIECE_BYTES = 100003 };

static struct store *store;
static pthread_t canceller;
static uint64_t cancel_ms;

static uint64_t number(const char *text)
{
    return strtoull(text, NULL, 10);
}

struct file_body {
    struct store_body body;
    int fd;
    uint64_t fails_at;
    char piece[PIECE_BYTES];
};

static enum err read_piece(struct store_body *body, uint64_t position,
                           struct str *out, struct why *why)
{
    struct file_body *file = container_of(body, struct file_body, body);
    ssize_t count = pread(file->fd, file->piece, PIECE_BYTES, (off_t)position);

    must(count > 0);
    *out = str_sub(file->piece, (size_t)count);
    return position < file->fails_at
               ? ERR_NONE
               : why_set(why, ERR_DAMAGED, "the body has failed");
}

static enum err put(struct store_client *client, char **words,
                    struct store_failure *failure)
{
    static struct file_body file;
    struct stat info;
    enum err err;

    file.fd = open(words[2], O_RDONLY);
    must(file.fd >= 0 && fstat(file.fd, &info) == 0);
    file.body = (struct store_body){(uint64_t)info.st_size, read_piece};
    file.fails_at = words[3] == NULL ? UINT64_MAX : number(words[3]);
    err = store_put(client, words[1], &file.body, failure);
    close(file.fd);
    return err;
}

struct file_sink {
    struct store_sink sink;
    int fd;
};

static enum err write_piece(struct store_sink *sink, struct str bytes,
                            struct why *why)
{
    int fd = container_of(sink, struct file_sink, sink)->fd;

    return write(fd, bytes.ptr, bytes.len) == (ssize_t)bytes.len
               ? ERR_NONE
               : why_set(why, ERR_FULL, "the sink has failed");
}

static enum err get(struct store_client *client, char **words,
                    struct store_failure *failure)
{
    struct file_sink file = {
        {write_piece}, open(words[2], O_WRONLY | O_CREAT | O_TRUNC, 0600)};
    enum err err;

    must(file.fd >= 0);
    if (words[3] == NULL) {
        err = store_get(client, words[1], &file.sink, failure);
    } else {
        struct store_range range = {number(words[3]), number(words[4])};
        char *into = mem_alloc(range.bytes);

        err = store_get_range(client, words[1], range, into, failure);
        must(err || !write_piece(&file.sink, str_sub(into, range.bytes), NULL));
        mem_free(into);
    }
    close(file.fd);
    return err;
}

struct member {
    pthread_t thread;
    char *name;
    enum err err;
    struct store_failure failure;
};

static void *run_member(void *arg)
{
    struct member *m = arg;
    struct store_client *client = store_client_open(store);
    struct store_range range = {0, strlen(m->name)};
    char *into = mem_zalloc(range.bytes + 1);

    for (int i = 0; i < ROUNDS && !m->err; i++) {
        m->err = store_put_bytes(client, m->name, str_of(m->name), &m->failure);
        if (!m->err) {
            m->err = store_get_range(client, m->name, range, into, &m->failure);
        }
        if (!m->err) {
            must(strcmp(into, m->name) == 0);
            m->err = store_delete(client, m->name, &m->failure);
        }
    }
    mem_free(into);
    store_client_close(client);
    return NULL;
}

static enum err crowd(const char *name, struct store_failure *failure)
{
    struct member members[THREADS];
    enum err err = ERR_NONE;

    for (int i = 0; i < THREADS; i++) {
        members[i] = (struct member){.name = mem_printf("%s/%d", name, i)};
        must(pthread_create(&members[i].thread, NULL, run_member,
                            &members[i]) == 0);
    }
    for (int i = 0; i < THREADS; i++) {
        must(pthread_join(members[i].thread, NULL) == 0);
        if (members[i].err) {
            err = members[i].err;
            *failure = members[i].failure;
        }
        mem_free(members[i].name);
    }
    return err;
}

static void *cancel_later(void *arg)
{
    usleep((useconds_t)(cancel_ms * 1000));
    store_cancel(store);
    return NULL;
}

static enum err run(struct store_client *client, char **words,
                    struct store_failure *failure)
{
    if (strcmp(words[0], "put") == 0) {
        return put(client, words, failure);
    }
    if (strcmp(words[0], "delete") == 0) {
        return store_delete(client, words[1], failure);
    }
    if (strcmp(words[0], "crowd") == 0) {
        return crowd(words[1], failure);
    }
    if (strcmp(words[0], "cancel") == 0) {
        cancel_ms = number(words[1]);
        must(pthread_create(&canceller, NULL, cancel_later, NULL) == 0);
        return ERR_NONE;
    }
    return get(client, words, failure);
}

static const char *option(char **args, const char *key)
{
    for (; *args != NULL; args++) {
        if (strncmp(*args, key, strlen(key)) == 0) {
            return *args + strlen(key);
        }
    }
    return NULL;
}

int main(int count, char **args)
{
    const char *role = option(args, "role=");
    struct store_client *client;
    char line[4096];

    signal(SIGPIPE, SIG_IGN);
    store = store_open(&(struct store_options){
        .folder = option(args, "folder="),
        .url = option(args, "url="),
        .region = option(args, "region="),
        .access_key = option(args, "access_key="),
        .secret_key = option(args, "secret_key="),
        .ca = option(args, "ca="),
        .role = role == NULL ? STORE_ROLE_NONE : (enum store_role)number(role),
        .role_url = option(args, "role_url=")});
    client = store_client_open(store);
    while (fgets(line, sizeof(line), stdin) != NULL) {
        struct store_failure failure = {0};
        char *words[WORDS_MAX];
        char *rest = line;
        enum err err;

        line[strcspn(line, "\n")] = '\0';
        for (int i = 0; i < WORDS_MAX; i++) {
            words[i] = strsep(&rest, "\t");
        }
        err = run(client, words, &failure);
        printf("%s\t%s\t%s\n", err_name(err), failure.code, failure.why.text);
        fflush(stdout);
    }
    must(cancel_ms == 0 || pthread_join(canceller, NULL) == 0);
    store_client_close(client);
    store_close(store);
    return 0;
}
