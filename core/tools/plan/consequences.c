/* consequences.c - see consequences.h. */
#include "tools/plan/consequences.h"

#include "tools/cli/print.h"
#include "tools/client/ask.h"
#include "tools/plan/planned.h"

struct consequences_answer {
    struct consequences found;
    struct arena *arena;
};

static enum err consequences_judge(const char *folder,
                                   const struct jsontree *change,
                                   struct consequences_answer *answer,
                                   struct why *why)
{
    struct settings *settings = planned_empty_settings();
    struct plan_look look;
    enum err err = ask_sync(folder, why);

    settings->is_received = ask_is_in_job();
    err = err ? err
              : plan_look_open(&look, folder, settings, &planned_asker, why);
    if (!err) {
        answer->found = plan_judge(&look, change, answer->arena);
        plan_look_close(&look);
    }
    settings_free(settings);
    return err;
}

/* ask()'s row */
static void consequences_take(void *arg, const struct jsontree *row,
                              struct str text)
{
    struct consequences_answer *answer = arg;
    struct str warning = jsontree_member(row, "warning")->text;
    struct consequence *last;

    (void)text;
    if (warning.len > 0) {
        plan_judge_add(&answer->found, jsontree_member(row, "topic")->text,
                       warning, answer->arena);
        last = &answer->found.items[answer->found.count - 1];
        last->needs =
            arena_str(answer->arena, jsontree_member(row, "needs")->text).ptr;
        last->freed_bytes =
            MAX(jsontree_number(row, "freed_bytes"), INT64_C(0));
        last->held_bytes = MAX(jsontree_number(row, "held_bytes"), INT64_C(0));
    }
}

struct consequences
consequences_find(struct cli *cli, struct json_member change, const char *risk)
{
    struct arena *arena = cli->args->arena;
    struct consequences_answer answer = {.arena = arena};
    struct str request =
        JSON_PRINT(arena, JSON_WORD("verb", "consequences"), change);
    struct why why = {""};
    const char *place = cli_place_of_client(cli, &why);
    enum err err = ERR_NOT_FOUND;
    struct jsontree *tree;

    if (place != NULL && ask_is_remote(place)) {
        err = ask(place, request, consequences_take, &answer, &why);
        answer.found.denial =
            err == ERR_DENIED ? arena_str(arena, str_of(why.text)).ptr : NULL;
    } else if (place != NULL) {
        err = jsontree_parse(request, arena, &tree, &why);
        err = err ? err : consequences_judge(place, tree, &answer, &why);
    }
    if (err) {
        answer.found.is_unchecked = true;
        plan_judge_add(&answer.found, STR_NULL,
                       arena_printf(arena, "%s, which could not be checked: %s",
                                    risk, why.text),
                       arena);
    }
    return answer.found;
}

void consequences_print(const struct consequences *found)
{
    struct arena arena = {0};

    fflush(stdout);
    for (size_t i = 0; i < found->count; i++) {
        const struct consequence *at = &found->items[i];

        if (ask_is_in_job()) {
            JSON_ROW(stdout, JSON_TEXT("topic", at->topic),
                     JSON_TEXT("warning", at->text),
                     JSON_OPTIONAL(JSON_WORD("needs", at->needs)),
                     CONSEQUENCE_SPACE(at));
        } else if (at->topic.len > 0) {
            print_warning(arena_printf(&arena, "topic %s: %s", at->topic.ptr,
                                       at->text.ptr)
                              .ptr);
        } else {
            print_warning(at->text.ptr);
        }
    }
    arena_reset(&arena);
}

bool consequences_allow(struct cli *cli, const struct consequences *found)
{
    for (size_t i = 0; i < found->count; i++) {
        const char *flag = found->items[i].needs;

        if (flag != NULL && !args_has(cli->args, flag)) {
            consequences_print(found);
            cli_fail(cli,
                     "nothing was changed, because %s; if you want that, add "
                     "--%s",
                     strcmp(flag, "allow-delete") == 0
                         ? "records could be deleted"
                         : "masked data would get a new reader",
                     flag);
            return false;
        }
    }
    return true;
}

int consequences_in_job(const char *folder, const struct jsontree *change)
{
    struct arena arena = {0};
    struct consequences_answer answer = {.arena = &arena};
    struct cli cli = {0};

    cli_check(&cli, consequences_judge(folder, change, &answer, &cli.why));
    consequences_print(&answer.found);
    arena_reset(&arena);
    return cli_end(&cli);
}
