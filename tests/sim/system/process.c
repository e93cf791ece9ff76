/* process.c - starts and ends copies of the program.
 *
 * All copies share its code. Its global variables lie in one section, whose
 * content is exchanged when another process runs. */
#include "sim/system/system_private.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ARGUMENTS_MAX = 64 };

/* The script `link` defines these. */
extern char __start_program_globals[], __stop_program_globals[];
int program_main(int argc, char **argv);

struct system sys;
struct process *current;

static struct process processes[PROCESSES_MAX]; /* the first is the world */
static struct process *resident; /* its globals are in the section */
static char *initial_globals;
static size_t globals_bytes;

void process_enter(struct process *process)
{
    current = process;
    if (process == resident || process == &processes[0]) {
        return;
    }
    if (resident != NULL) {
        memcpy(resident->globals, __start_program_globals, globals_bytes);
    }
    memcpy(__start_program_globals, process->globals, globals_bytes);
    resident = process;
}

static void process_init(struct process *process, struct machine *machine)
{
    *process = (struct process){.machine = machine};
    list_init(&process->threads);
    memory_reset(&process->memory, (size_t)(process - processes));
    process->globals = memory_take(&process->memory, globals_bytes);
    memcpy(process->globals, initial_globals, globals_bytes);
}

static void process_end(struct process *process, int status)
{
    process->program->status = status;
    process->program->process = NULL;
    process->program = NULL;
    if (resident == process) {
        resident = NULL;
    }
    descriptors_close_all(process);
    threads_end(process);
}

static void process_exit(int status)
{
    process_end(current, status);
}
REPLACE(_exit, process_exit);
REPLACE(exit, process_exit);

static void process_abort(void)
{
    sys.aborted(current->program);
}
REPLACE(abort, process_abort);

static void *process_main(void *arg)
{
    char *words[ARGUMENTS_MAX] = {"tidemark"};
    char *rest = arg;
    int count = 1;

    while (rest != NULL) {
        must(count + 1 < ARGUMENTS_MAX);
        words[count++] = strsep(&rest, " ");
    }
    process_exit(program_main(count, words));
    return NULL;
}

void program_start(struct program *program, const char *arguments)
{
    struct process *process = &processes[1];
    size_t bytes = strlen(arguments) + 1;

    while (process->program != NULL) {
        process++;
        must(process < processes + PROCESSES_MAX);
    }
    process_init(process, program->machine);
    process->program = program;
    program->process = process;
    program->machine->is_off = false;
    thread_start(
        process, process_main,
        memcpy(memory_take(&process->memory, bytes), arguments, bytes));
}

static int process_sigaction(int number, const struct sigaction *action,
                             struct sigaction *before)
{
    if (before != NULL) {
        *before = (struct sigaction){.sa_handler = current->handlers[number]};
    }
    if (action != NULL) {
        current->handlers[number] = action->sa_handler;
    }
    return 0;
}
REPLACE(sigaction, process_sigaction);

static void *process_handle_signal(void *arg)
{
    int number = (int)(intptr_t)arg;

    if (current->handlers[number] == SIG_DFL) {
        process_exit(128 + number);
    } else if (current->handlers[number] != SIG_IGN) {
        current->handlers[number](number);
    }
    return NULL;
}

void program_signal(struct program *program, int number)
{
    if (program->process != NULL && number == SIGKILL) {
        process_end(program->process, PROCESS_KILLED);
    } else if (program->process != NULL) {
        thread_start(program->process, process_handle_signal,
                     (void *)(intptr_t)number);
    }
}

void machine_cut_power(struct machine *machine)
{
    machine->is_off = true;
    for (int i = 1; i < PROCESSES_MAX; i++) {
        if (processes[i].program != NULL && processes[i].machine == machine) {
            process_end(&processes[i], PROCESS_KILLED);
        }
    }
    simdisk_crash(machine->disk, simclock_random(&sys.clock));
}

void world_thread_start(void *(*run)(void *arg), void *arg)
{
    thread_start(&processes[0], run, arg);
}

static ssize_t process_print(void *real_stream, const char *text, size_t bytes)
{
    if (current == NULL || current->program == NULL) {
        return (ssize_t)fwrite(text, 1, bytes, real_stream);
    }
    for (size_t i = 0; i < bytes; i++) {
        if (text[i] == '\n') {
            current->line[current->line_bytes] = '\0';
            current->line_bytes = 0;
            current->program->print(current->program, current->line);
        } else if (current->line_bytes + 1 < sizeof(current->line)) {
            current->line[current->line_bytes++] = text[i];
        }
    }
    return (ssize_t)bytes;
}

void system_open(uint64_t seed)
{
    globals_bytes =
        (uintptr_t)__stop_program_globals - (uintptr_t)__start_program_globals;
    initial_globals = mem_dup(__start_program_globals, globals_bytes);
    simclock_init(&sys.clock, seed);
    for (int id = 0; id < MACHINES_MAX; id++) {
        sys.machines[id] =
            (struct machine){.id = id, .disk = simdisk_open(), .sync_us = 1000};
    }
    clearenv();
    setenv("TZ", "UTC0", 1);
    stdout = stderr = fopencookie(
        stderr, "w", (cookie_io_functions_t){.write = process_print});
    setvbuf(stdout, NULL, _IONBF, 0);
    memory_open();
    threads_open();
    process_init(&processes[0], &sys.machines[0]);
}
