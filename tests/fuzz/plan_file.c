/* plan_file.c - fuzzes saved plans. The bytes are read as a whole file, and
 * then as the body behind a correct checksum, which a fuzzer cannot guess. */
#include "config/plan/plan_file.h"
#include "base/digest.h"
#include "base/memtext.h"
#include "base/must.h"
#include "config/plan/plan_steps.h"
#include "config/plan/policy_json.h"
#include "config/plan/policy_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

/* Uses the plan as `apply FILE` does. */
static void use_plan(const struct plan_file *file)
{
    struct auth auth = {0};
    struct state state = {.cluster_id = "c", .auth = &auth};
    struct arena arena = {0};
    struct memtext text;
    FILE *out = memtext_open(&text);
    struct json steps = jsonwrite_bare(out);
    struct why why;

    (void)!plan_file_check(file, &state, &why);
    fprintf(out, "%.*s%.*s", STR_ARG(file->text), STR_ARG(file->json));
    for (size_t i = 0; i < file->plan.count; i++) {
        const struct plan_item *item = &file->plan.items[i];

        must(plan_step_write(item, out));
        must(item->kind != PLAN_DELETE || item->name.len > 0);
        fputs(item->file, out);
    }
    for (size_t i = 0; i < file->plan.policy.count; i++) {
        const struct policy_item *item = &file->plan.policy.items[i];

        policy_json_write_step(item, &steps);
        fputs(policy_subject(item, &arena).ptr, out);
        fputs(policy_text(item, &arena).ptr, out);
    }
    arena_reset(&arena);
    memtext_free(&text);
}

static void read_plan(struct str bytes)
{
    struct plan_file file;
    struct why why;

    if (plan_file_parse("p", bytes, &file, &why) == ERR_NONE) {
        use_plan(&file);
    }
    plan_file_close(&file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct str body = bytes == 0 ? STR_LIT("") : str_sub(data, bytes);
    uint8_t digest[DIGEST_SHA256_BYTES];
    struct memtext whole;

    read_plan(body);
    digest_sha256(body, digest);
    fputs("tidemark plan 2 ", memtext_open(&whole));
    for (size_t i = 0; i < sizeof(digest); i++) {
        fprintf(whole.out, "%02x", digest[i]);
    }
    fputc('\n', whole.out);
    fwrite(body.ptr, 1, body.len, whole.out);
    read_plan(memtext_get(&whole));
    memtext_free(&whole);
    return 0;
}
