/* verb_request.c - fuzzes request 10000, from its header to the steps of an
 * apply; and the caller that travels with a relayed verb. */
#include "wire/verb_request.h"
#include "server/admin/admin_private.h"
#include "server/admin/steps_read.h"
#include "base/must.h"
#include "wire/envelope.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static void read_line(struct str line, struct arena *arena)
{
    struct plugin_preflight load = {0};
    struct jsontree *tree;
    struct step *steps;
    struct why why;
    size_t count;

    must(memchr(line.ptr, '\n', line.len) == line.ptr + line.len - 1);
    if (jsontree_parse(str_sub(line.ptr, line.len - 1), arena, &tree, &why) ==
            ERR_NONE &&
        tree->kind == JSONTREE_OBJECT) {
        (void)!steps_read(tree, (struct author){0}, arena, &steps, &count,
                          &why);
        (void)!steps_read_load(tree, arena, &load, &why);
    }
}

static void read_caller(const uint8_t *data, size_t bytes, struct arena *arena)
{
    struct admin_caller caller;
    struct reader r;
    struct writer w;

    reader_init(&r, data, bytes);
    if (caller_decode(&r, arena, &caller)) {
        writer_init(&w, arena, bytes);
        caller_encode(&w, &(struct admin_call){.principal = &caller.principal,
                                               .peer = caller.peer});
        must(writer_total(&w) == bytes - reader_left(&r));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct request_header header;
    struct arena arena = {0};
    struct reader r;
    struct str line;

    reader_init(&r, data, bytes);
    if (envelope_read_request(&r, &header) == ERR_NONE &&
        header.request_api_key == VERB_REQUEST_KEY &&
        verb_request_decode(&r, &line) == ERR_NONE && line.len > 0) {
        read_line(line, &arena);
    }
    read_caller(data, bytes, &arena);
    arena_reset(&arena);
    return 0;
}
