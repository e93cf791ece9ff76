/* checker_core.c - see checker_core.h. It finds these forms:
 *
 *   on_produce = function(record) ... end
 *   function plugin.on_produce(record) ... end */
#include "plugin/attach/checker_core.h"

#include "plugin/lua/lexer.h"

static bool checker_is_any(const struct lexer *at, const char *const *words)
{
    while (*words != NULL && !lexer_is_word(at, *words)) {
        words++;
    }
    return *words != NULL;
}

#define CHECKER_IS(at, ...)                                                    \
    checker_is_any(at, (const char *const[]){__VA_ARGS__, NULL})

/* Moves from `tm` to the last token of the call. False: it is no verdict. */
static bool checker_skip_verdict(struct lexer *at)
{
    int depth = 0;

    lexer_next(at);
    if (!lexer_is_sign(at, '.')) {
        return false;
    }
    lexer_next(at);
    if (!CHECKER_IS(at, "reject", "dead_letter", "drop", "mark")) {
        return false;
    }
    do {
        lexer_next(at);
        depth += lexer_is_sign(at, '(') - lexer_is_sign(at, ')');
    } while (depth > 0 && at->kind != LEXER_END);
    return true;
}

/* at: a `return`. */
static bool checker_returns_no_change(struct lexer at)
{
    lexer_next(&at);
    if (lexer_is_word(&at, "tm")) {
        if (!checker_skip_verdict(&at)) {
            return false;
        }
        lexer_next(&at);
    } else if (lexer_is_word(&at, "nil")) {
        lexer_next(&at);
    }
    return lexer_is_sign(&at, ';') ||
           CHECKER_IS(&at, "end", "else", "elseif", "until");
}

/* at: in the head of a function. */
static bool checker_function_checks(struct lexer at)
{
    int depth = 1; /* of blocks */
    int inner = 0; /* the depth of a function within it; 0: none is open */

    while (depth > 0 && at.kind != LEXER_END) {
        lexer_next(&at);
        if (CHECKER_IS(&at, "function", "if", "do", "repeat")) {
            depth++;
            inner =
                inner == 0 && lexer_is_word(&at, "function") ? depth : inner;
        } else if (CHECKER_IS(&at, "end", "until")) {
            inner = inner == depth ? 0 : inner;
            depth--;
        } else if (inner == 0 && lexer_is_word(&at, "return") &&
                   !checker_returns_no_change(at)) {
            return false;
        }
    }
    return depth == 0;
}

/* at: the name of the hook. is_head: it follows `function`. */
static bool checker_hook_checks(struct lexer at, bool is_head)
{
    lexer_next(&at);
    if (is_head) {
        return checker_function_checks(at);
    }
    if (!lexer_is_sign(&at, '=')) {
        return false;
    }
    lexer_next(&at);
    return lexer_is_word(&at, "function") && checker_function_checks(at);
}

bool checker_only_checks(const struct plugin_source_file *files, int32_t count)
{
    bool is_found = false;

    for (int32_t i = 0; i < count; i++) {
        bool is_head = false;
        struct lexer at;

        lexer_init(&at, files[i].text);
        for (lexer_next(&at); at.kind != LEXER_END; lexer_next(&at)) {
            is_head = lexer_is_word(&at, "function") ||
                      (is_head && !lexer_is_sign(&at, '('));
            if (at.kind == LEXER_SIGN ||
                !str_eq(at.text, STR_LIT("on_produce"))) {
                continue;
            }
            if (!checker_hook_checks(at, is_head)) {
                return false;
            }
            is_found = true;
        }
    }
    return is_found;
}
