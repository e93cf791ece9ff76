/* plugin_errors.c - errors of plugins, from any thread into one command.
 *
 * plugin_errors_note() copies an error and mails it to the control loop, where
 * it waits in a list. plugin_errors_propose() takes the whole list, and not
 * before PERIOD_MS after the last time. At most PLUGIN_ERRORS_MAX are on their
 * way. Those that were sent stay in memory, as many, for whoever asks. */
#include "plugin/attach/plugin_errors.h"

#include "base/mem.h"
#include "base/must.h"
#include <stdatomic.h>

enum {
    PERIOD_MS = 1000,
    TEXT_BYTES_MAX = 1000,
};

struct plugin_errors {
    struct controller *controller;
    struct loop *loop; /* the control loop: outlives the controller */
    struct env *env;
    struct list waiting; /* of struct noted_error */
    struct list sent;    /* in the command under way */
    struct list past;    /* the last ones before these */
    uint32_t past_count;
    _Atomic uint32_t count; /* on their way */
    struct env_timer timer;
    struct controller_change change;
    bool is_changing;
    bool is_timed;
    bool is_stopped;
    int64_t next_ms; /* no command before */
};

struct noted_error {
    struct mail mail;
    struct list node;
    struct plugin_errors *errors;
    struct command_note_plugin_errors_error error;
    struct arena arena;
};

/* Frees the first one. */
static void plugin_errors_drop(struct list *list)
{
    struct noted_error *noted =
        container_of(list_pop(list), struct noted_error, node);

    arena_reset(&noted->arena);
    mem_free(noted);
}

/* These are sent or lost: only the last ones stay in memory. */
static void plugin_errors_pass(struct plugin_errors *errors, struct list *list)
{
    struct list *node;

    while ((node = list_pop(list)) != NULL) {
        list_push(&errors->past, node);
        atomic_fetch_sub(&errors->count, 1);
        if (++errors->past_count > PLUGIN_ERRORS_MAX) {
            plugin_errors_drop(&errors->past);
            errors->past_count--;
        }
    }
}

static void plugin_errors_changed(struct controller_change *change);

static void plugin_errors_propose(struct plugin_errors *errors)
{
    struct controller_change *change = &errors->change;
    struct command_note_plugin_errors *command =
        &change->command.note_plugin_errors;

    errors->next_ms = env_now_ms(errors->env) + PERIOD_MS;
    errors->is_changing = true;
    *change = (struct controller_change){.controller = errors->controller,
                                         .done = plugin_errors_changed};
    change->command.type = COMMAND_NOTE_PLUGIN_ERRORS;
    command->errors = arena_array(&change->arena, PLUGIN_ERRORS_MAX,
                                  sizeof(*command->errors));
    list_move(&errors->waiting, &errors->sent);
    for (struct list *node = errors->sent.next; node != &errors->sent;
         node = node->next) {
        command->errors[command->errors_count++] =
            container_of(node, struct noted_error, node)->error;
    }
    controller_change(change);
}

/* Proposes what waits, now or when it is time. */
static void plugin_errors_look(struct plugin_errors *errors)
{
    int64_t now_ms = env_now_ms(errors->env);

    if (errors->is_stopped) {
        plugin_errors_pass(errors, &errors->waiting);
    }
    if (list_is_empty(&errors->waiting) || errors->is_changing ||
        errors->is_timed) {
        return;
    }
    if (now_ms >= errors->next_ms) {
        plugin_errors_propose(errors);
        return;
    }
    errors->is_timed = true;
    env_timer_set(errors->env, &errors->timer, errors->next_ms - now_ms);
}

/* A command that failed is not repeated: the disk is full, or this is a stop.
 */
static void plugin_errors_changed(struct controller_change *change)
{
    struct plugin_errors *errors =
        container_of(change, struct plugin_errors, change);

    controller_change_end(change);
    plugin_errors_pass(errors, &errors->sent);
    errors->is_changing = false;
    plugin_errors_look(errors);
}

static void plugin_errors_fire(struct env_timer *timer)
{
    struct plugin_errors *errors =
        container_of(timer, struct plugin_errors, timer);

    errors->is_timed = false;
    plugin_errors_look(errors);
}

struct plugin_errors *plugin_errors_open(struct controller *controller)
{
    struct plugin_errors *errors = MEM_NEW(struct plugin_errors);

    errors->controller = controller;
    errors->loop = controller_loop(controller);
    errors->env = loop_env(errors->loop);
    errors->timer.fire = plugin_errors_fire;
    list_init(&errors->waiting);
    list_init(&errors->sent);
    list_init(&errors->past);
    return errors;
}

static void plugin_errors_arrive(struct mail *mail)
{
    struct noted_error *noted = container_of(mail, struct noted_error, mail);

    noted->error.at_ms = env_wall_ms(noted->errors->env);
    list_push(&noted->errors->waiting, &noted->node);
    plugin_errors_look(noted->errors);
}

/* Null stays null. */
static struct str plugin_errors_keep(struct noted_error *noted, struct str text)
{
    return arena_str(&noted->arena,
                     str_sub(text.ptr, MIN(text.len, TEXT_BYTES_MAX)));
}

/* Cuts "FILE:LINE: " off the message. */
static void plugin_errors_place(struct command_note_plugin_errors_error *error)
{
    struct str text = error->message;
    size_t colon = 0;
    size_t end;
    int64_t line;

    while (colon < text.len && text.ptr[colon] != ':') {
        colon++;
    }
    end = colon + 1;
    while (end < text.len && text.ptr[end] >= '0' && text.ptr[end] <= '9') {
        end++;
    }
    if (colon == 0 || end + 1 >= text.len || text.ptr[end] != ':' ||
        text.ptr[end + 1] != ' ' ||
        !str_to_i64(str_sub(text.ptr + colon + 1, end - colon - 1), &line) ||
        line > INT32_MAX) {
        return;
    }
    error->file = str_sub(text.ptr, colon);
    error->line = (int32_t)line;
    error->message = str_sub(text.ptr + end + 2, text.len - end - 2);
}

void plugin_errors_note(struct plugin_errors *errors,
                        const struct plugin_error *error)
{
    struct noted_error *noted;

    if (atomic_fetch_add(&errors->count, 1) >= PLUGIN_ERRORS_MAX) {
        atomic_fetch_sub(&errors->count, 1);
        return;
    }
    noted = MEM_NEW(struct noted_error);
    noted->errors = errors;
    noted->mail.deliver = plugin_errors_arrive;
    noted->error = (struct command_note_plugin_errors_error){
        .topic = plugin_errors_keep(noted, error->topic),
        .partition = error->partition,
        .record = error->record,
        .key = plugin_errors_keep(noted, error->key),
        .offset = error->offset,
        .plugin = plugin_errors_keep(noted, error->plugin),
        .generation = error->generation,
        .client_id = plugin_errors_keep(noted, error->client_id),
        .principal = plugin_errors_keep(noted, error->principal),
        .message = plugin_errors_keep(noted, error->message),
        .count = error->count};
    plugin_errors_place(&noted->error);
    mail_send(errors->loop, &noted->mail);
}

void plugin_errors_each(
    const struct plugin_errors *errors,
    void (*each)(void *arg,
                 const struct command_note_plugin_errors_error *error),
    void *arg)
{
    const struct list *lists[] = {&errors->past, &errors->sent,
                                  &errors->waiting};

    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        for (struct list *node = lists[i]->next; node != lists[i];
             node = node->next) {
            each(arg, &container_of(node, struct noted_error, node)->error);
        }
    }
}

void plugin_errors_stop(struct plugin_errors *errors)
{
    errors->is_stopped = true;
    env_timer_stop(errors->env, &errors->timer);
    errors->is_timed = false;
    plugin_errors_look(errors);
}

void plugin_errors_free(struct plugin_errors *errors)
{
    must(errors->is_stopped && !errors->is_changing);
    plugin_errors_pass(errors, &errors->waiting);
    while (!list_is_empty(&errors->past)) {
        plugin_errors_drop(&errors->past);
    }
    mem_free(errors);
}
